// SPDX-License-Identifier: Apache-2.0
/**
 * Widens the data in a line from single words to phrases. A name, an address or a sentence that a person wrote has known
 * words too, and only the unknown ones beside them show what they are.
 */
import { DROPPED } from './context.ts';
import { isFailureWord } from './vocabulary.ts';

/** A token, as it would be shown alone. */
export interface Piece {
  readonly text: string;
  /**
   * `Word`, `Grammar` and `Ambiguous` are in the vocabulary, while `Unknown` and `Pronoun` are words that are not.
   * `Code` is a name, a
   * place or an amount of the program. `Value` is data that says nothing about its neighbors, such as an id.
   */
  readonly role: 'Word' | 'Grammar' | 'Ambiguous' | 'Unknown' | 'Pronoun' | 'Code' | 'Value';
}

export interface PlacedPiece extends Piece {
  /** The spaces and punctuation before it. */
  readonly gap: string;
  /** The kind of label that it follows. */
  readonly label: 'Text' | 'TextOrError' | undefined;
}

const CLAUSE_BREAK = /[,;|()[\]=]|[:.!?] | - /;
/** Free text goes on after a comma or a full stop. */
const WITHIN_TEXT = /^(?:[,.!?]+| -) $/;
/** A clause that reports no failure is data if at least this share of its words is unknown. */
const MAX_UNKNOWN_SHARE = 1 / 3;

const isUnknown = ({ role }: Piece): boolean => role === 'Unknown' || role === 'Pronoun';
const isPronoun = ({ role }: Piece): boolean => role === 'Pronoun';
const reportsFailure = ({ text }: Piece): boolean =>
  /Error|Exception|^E[A-Z]{4}|^[45]\d\d$/.test(text) || isFailureWord(text);

const clausesOf = (pieces: readonly PlacedPiece[]): readonly (readonly PlacedPiece[])[] => {
  const clauses: PlacedPiece[][] = [];
  for (const piece of pieces) {
    const last = clauses.at(-1);
    if (last === undefined || piece.label !== undefined || CLAUSE_BREAK.test(piece.gap))
      clauses.push([piece]);
    else last.push(piece);
  }
  return clauses;
};

/** Drops the ambiguous words around an unknown one, and the known words between two that are close. */
const withPhrasesDropped = (clause: readonly PlacedPiece[]): readonly string[] => {
  const isData = clause.map(isUnknown);
  const spread = (at: number, from: number): void => {
    const piece = clause[at];
    if (piece?.role === 'Ambiguous' && isData[from] && !isFailureWord(piece.text))
      isData[at] = true;
  };
  for (const at of clause.keys()) spread(at, at - 1);
  for (const at of [...clause.keys()].reverse()) spread(at, at + 1);
  const isEnclosed = (piece: Piece, at: number): boolean =>
    isData[at - 1] === true && isData[at + 1] === true && !reportsFailure(piece);
  return clause.map((piece, at) => (isData[at] || isEnclosed(piece, at) ? DROPPED : piece.text));
};

/** What precedes a clause. `Unknown` is an unknown word and a colon, which may be a label. */
type Label = PlacedPiece['label'] | 'Unknown';

const isData = (clause: readonly PlacedPiece[], label: Label): boolean => {
  if (label === 'Text' || clause.some(isPronoun)) return true;
  const unknown = clause.filter(isUnknown).length;
  if (unknown === 0 && label === undefined) return false;
  const hasFailure = clause.some(reportsFailure);
  if (label === 'TextOrError') return !hasFailure || unknown > 0;
  if (hasFailure) return false;
  const words = clause.filter(({ role }) => role !== 'Grammar' && role !== 'Value');
  return label === 'Unknown' || unknown >= MAX_UNKNOWN_SHARE * words.length;
};

/** Of a clause that is data, only the verb of `search for * failed` stays, and code that follows no label. */
const droppedClause = (clause: readonly PlacedPiece[], label: Label): readonly string[] =>
  clause.map(({ text, role }, at) => {
    const isVerdict = at > 0 && at === clause.length - 1 && text === 'failed';
    return isVerdict || (role === 'Code' && (label ?? 'Unknown') === 'Unknown') ? text : DROPPED;
  });

/** Joins the pieces of a text, without the phrases and clauses that are data. */
export const joined = (pieces: readonly PlacedPiece[]): string => {
  let result = '';
  /** The label of the last clause, if that was data and may go on. */
  let open: Label;
  let previous: Piece | undefined;
  for (const clause of clausesOf(pieces)) {
    const [{ gap = '', label: own = undefined } = {}] = clause;
    const followsUnknown = gap === ': ' && previous !== undefined && isUnknown(previous);
    const inherited: Label = WITHIN_TEXT.test(gap) ? open : undefined;
    const label: Label = own ?? (followsUnknown ? 'Unknown' : inherited);
    const isDropped = isData(clause, label);
    const texts = isDropped ? droppedClause(clause, label) : withPhrasesDropped(clause);
    result += clause.map((piece, at) => piece.gap + texts[at]).join('');
    const isText = label === 'Text' || clause.some(isPronoun);
    open = isDropped ? label : undefined;
    if (isText) open = 'TextOrError';
    previous = clause.at(-1);
  }
  return result;
};
