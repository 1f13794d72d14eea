// SPDX-License-Identifier: Apache-2.0
/**
 * Extracts what matters for concurrency from a SQL statement, and skips what it cannot read. It is not a full parser:
 * SDKs truncate and mask statements, and a parser for each dialect would reject those.
 */
import { fingerprint } from '../../core/statement-fingerprint.ts';
import type { Guard, StatementForm } from './observed.ts';
import { sqlTokens, type Token } from './sql-tokens.ts';

/** A statement, and the values by which it selects or creates rows. */
export interface ParsedStatement {
  readonly form: StatementForm;
  readonly values: ReadonlyMap<string, Pick<Token, 'type' | 'text' | 'position'>>;
}

const EFFECTS: ReadonlyMap<string, StatementForm['effect']> = new Map([
  ['select', 'read'],
  ...['insert', 'update', 'delete', 'merge', 'replace', 'upsert'].map((w) => [w, 'write'] as const),
  ['begin', 'begin'],
  ['start', 'begin'],
  ['commit', 'commit'],
  ['end', 'commit'],
  ['rollback', 'rollback'],
  ['abort', 'rollback'],
]);
const OTHER_OPERATIONS =
  /^(?:set|show|lock|call|exec|execute|savepoint|release|create|alter|drop|truncate)$/;
/** Matched against the unquoted words of a statement. */
const GUARDS: readonly (readonly [Guard, RegExp])[] = [
  [
    'row-lock',
    /\bfor (?:no key )?(?:update|share)\b|\block in share mode|^lock |\b(?:upd|x|hold)lock\b/,
  ],
  ['advisory-lock', /\b(?:pg_(?:try_)?advisory_(?:xact_)?lock|get_lock\b|sp_getapplock)/],
  ['isolation', /\bisolation level (?:repeatable read|serializable|snapshot)/],
  ['atomic', /\bon (?:conflict|duplicate key)\b|^(?:insert (?:or )?ignore|merge|replace|upsert)\b/],
];
const CLAUSE_ENDS =
  /^(?:where|from|order|group|having|limit|offset|fetch|for|returning|output|union)$/;
const COMPARISONS = /^(?:=|<|>|<=|>=|<>|!=|in|is|between|like)$/;
const MAX_TABLES = 8;
const MAX_COLUMNS = 32;

type Tokens = readonly Token[];

const is = (token: Token | undefined, text: string): boolean =>
  token?.text === text && (token.type === 'word' || token.type === 'sign');
const isName = (token: Token | undefined): token is Token =>
  token?.type === 'word' || token?.type === 'name';
const isValue = (token: Token | undefined): token is Token =>
  token?.type === 'literal' || token?.type === 'parameter';

/** True for the verb of a statement, but not for the UPDATE in FOR UPDATE or DO UPDATE. */
const isVerb = (tokens: Tokens, at: number): boolean =>
  tokens[at]?.type === 'word' &&
  /^(?:select|insert|update|delete|merge)$/.test(tokens[at].text) &&
  !['for', 'do', 'key'].some((word) => is(tokens[at - 1], word));

/** Finds the main verb. After WITH that is the first that writes, or else the outer SELECT. */
const verbOf = (tokens: Tokens): number => {
  const first = tokens.findIndex(({ type }) => type === 'word');
  if (!is(tokens[first], 'with')) return first;
  const verbs = [...tokens.keys()].filter((at) => isVerb(tokens, at));
  const isOuter = (at: number): boolean => tokens[at]?.depth === tokens[first]?.depth;
  return verbs.find((at) => !is(tokens[at], 'select')) ?? verbs.find(isOuter) ?? first;
};

/** Returns the position of the last part of a name such as `"shop"."items"`. */
const lastPart = (tokens: Tokens, first: number): number => {
  let at = first;
  while (is(tokens[at + 1], '.') && isName(tokens[at + 2])) at += 2;
  return at;
};

/** Reads `a x, b AS y`. A name before a parenthesis is a function, unless columns follow as in an INSERT. */
const tableList = (tokens: Tokens, keyword: number): string[] => {
  const tables: string[] = [];
  let at = keyword + 1;
  while (is(tokens[at], 'only') || is(tokens[at], 'table')) at += 1;
  while (isName(tokens[at]) && tables.length < MAX_TABLES) {
    at = lastPart(tokens, at);
    if (is(tokens[at + 1], '(') && !is(tokens[keyword], 'into')) break;
    tables.push(tokens[at]!.text);
    const comma = [1, 2, 3].find((ahead) => !isName(tokens[at + ahead]));
    if (comma === undefined || !is(tokens[at + comma], ',') || !is(tokens[keyword], 'from')) break;
    if (tokens.slice(at + 1, at + comma).some(({ text }) => CLAUSE_ENDS.test(text))) break;
    at += comma + 1;
  }
  return tables;
};

const tablesOf = (tokens: Tokens, verb: number): string[] => {
  // A FROM in parentheses without a verb belongs to a function such as EXTRACT.
  const hasVerb: boolean[] = [];
  const [written, others]: [string[], string[]] = [[], []];
  for (const [at, token] of tokens.entries()) {
    if (is(token, '(')) hasVerb[token.depth + 1] = false;
    const isStart = isVerb(tokens, at) || at === verb;
    if (isStart) hasVerb[token.depth] = true;
    const namesTable =
      token.type === 'word' &&
      (isStart ? /^(?:update|lock)$/ : /^(?:from|join|into)$/).test(token.text) &&
      hasVerb[token.depth] === true &&
      !is(tokens[at - 1], 'distinct');
    if (namesTable) (at >= verb ? written : others).push(...tableList(tokens, at));
  }
  return [...new Set([...written, ...others])].slice(0, MAX_TABLES);
};

/** Returns the tokens of the main statement's clause that begins with a keyword. */
const clause = (tokens: Tokens, verb: number, keyword: string): Tokens => {
  const depth = tokens[verb]?.depth ?? 0;
  const start = tokens.findIndex(
    (each, at) => at >= verb && each.depth === depth && is(each, keyword),
  );
  if (start < 0) return [];
  const rest = tokens.slice(start + 1);
  const end = rest.findIndex(
    (each) =>
      each.depth < depth ||
      (each.depth === depth &&
        (is(each, ';') || (each.type === 'word' && CLAUSE_ENDS.test(each.text)))),
  );
  return end < 0 ? rest : rest.slice(0, end);
};

/** Splits at the commas that are not in parentheses. */
const items = (tokens: Tokens): Tokens[] => {
  const all: Token[][] = [[]];
  for (const token of tokens) {
    if (is(token, ',') && token.depth === tokens[0]?.depth) all.push([]);
    else all.at(-1)?.push(token);
  }
  return all;
};

const inParentheses = (tokens: Tokens, open: number): Tokens => {
  if (!is(tokens[open], '(')) return [];
  const end = tokens.findIndex(({ depth }, at) => at > open && depth <= tokens[open]!.depth);
  return tokens.slice(open + 1, end < 0 ? undefined : end);
};

/** Reads the single value in `= ?` or `IN (?)`. */
const comparedValue = (where: Tokens, operator: number): Token | undefined => {
  if (is(where[operator], '=')) return where[operator + 1];
  const list = is(where[operator], 'in') ? inParentheses(where, operator + 1) : [];
  return list.length === 1 ? list[0] : undefined;
};

const readWhere = (where: Tokens): { columns: string[]; values: Map<string, Token> } => {
  const columns = new Set<string>();
  const values = new Map<string, Token>();
  for (const [at, token] of where.entries()) {
    const next = where[at + 1];
    if (!isName(token) || is(token, 'not') || columns.size >= MAX_COLUMNS) continue;
    if (next === undefined || !is(next, next.text) || !COMPARISONS.test(next.text)) continue;
    columns.add(token.text);
    const value = comparedValue(where, at + 1);
    if (isValue(value)) values.set(token.text, value);
  }
  // With OR, no value identifies the row.
  return {
    columns: [...columns],
    values: where.some((each) => is(each, 'or')) ? new Map() : values,
  };
};

const readSelected = (list: Tokens): string[] => {
  const names = new Set(list.flatMap((each) => (isName(each) || is(each, '*') ? each.text : [])));
  return names.size > MAX_COLUMNS ? ['*'] : [...names];
};

const readAssignments = (set: Tokens): { columns: string[]; isRelative: boolean } => {
  const columns: string[] = [];
  let isRelative = false;
  for (const item of items(set)) {
    const at = lastPart(item, 0);
    const column = item[at];
    if (!isName(column) || !is(item[at + 1], '=')) continue;
    columns.push(column.text);
    isRelative ||= item.slice(at + 2).some((each) => isName(each) && each.text === column.text);
  }
  return { columns: columns.slice(0, MAX_COLUMNS), isRelative };
};

const readInsert = (tokens: Tokens, verb: number): Map<string, Token | undefined> => {
  const after = (text: string): number =>
    tokens.findIndex((each, at) => at > verb && is(each, text));
  const [open, keyword] = [after('('), after('values')];
  if (keyword >= 0 && keyword < open) return new Map();
  const row = keyword < 0 ? [] : items(inParentheses(tokens, keyword + 1));
  const columns = items(inParentheses(tokens, open)).slice(0, MAX_COLUMNS);
  return new Map(
    columns.flatMap(([name], at) => (isName(name) ? [[name.text, row[at]?.[0]]] : [])),
  );
};

/** Reads one statement. Returns `null` if it does not begin like SQL. */
export const parseSql = (statement: string): ParsedStatement | null => {
  const tokens = sqlTokens(statement);
  const verb = verbOf(tokens);
  const word = tokens[verb]?.text ?? '';
  if (!EFFECTS.has(word) && !OTHER_OPERATIONS.test(word)) return null;
  const words = tokens.flatMap(({ type, text }) => (type === 'word' ? text : [])).join(' ');
  const where = readWhere(clause(tokens, verb, 'where'));
  const set = readAssignments(word === 'update' ? clause(tokens, verb, 'set') : []);
  const inserted = word === 'insert' ? readInsert(tokens, verb) : new Map<string, undefined>();
  for (const [column, value] of inserted) if (isValue(value)) where.values.set(column, value);
  const guards = GUARDS.flatMap(([guard, pattern]) =>
    pattern.test(words) || (guard === 'atomic' && set.isRelative) ? guard : [],
  );
  const operation = word.toUpperCase();
  // ROLLBACK TO SAVEPOINT leaves the transaction open.
  const isPartial = /^rollback (?:\w+ )?to\b/.test(words);
  return {
    form: {
      text: fingerprint(statement, operation),
      operation,
      effect: isPartial ? 'other' : (EFFECTS.get(word) ?? 'other'),
      tables: tablesOf(tokens, verb),
      guards,
      conditions: where.columns,
      selected: word === 'select' ? readSelected(clause(tokens, verb, 'select')) : [],
      assigned: [...set.columns, ...inserted.keys()],
    },
    values: where.values,
  };
};
