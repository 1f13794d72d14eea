// SPDX-License-Identifier: Apache-2.0
/**
 * Whose change one file of a commit is. An object says that by its name. Elsewhere, as in Helm values or a
 * kustomization, the change is the workload's if it wrote a value of the bad template. Pure.
 */
import type { GitRelease } from '../../../api/incident-source.ts';
import { textAt } from '../../../kubernetes/objects/raw-json.ts';
import { type Edit, type EditedDocument, editsBetween } from './edits.ts';
import {
  isReleased,
  type Neighbourhood,
  namedAfter,
  objectText,
  type Placement,
} from './neighbours.ts';

/** The workload, and what the release did to its template. */
export interface Subject extends Neighbourhood, Pick<GitRelease, 'changes' | 'deploy'> {}

/** What one file's change is about. */
export interface Finding {
  /** It changes the workload. */
  readonly isOwn: boolean;
  /** It accounts for the bad template. */
  readonly isCause: boolean;
  /** No workload of another namespace can be meant. */
  readonly isCertain: boolean;
  /** What else it changes. */
  readonly others: readonly string[];
  /** It changes which files a kustomization includes. */
  readonly isStructural: boolean;
}

/** The finding for a file that says nothing about its owner. */
export const NOTHING: Finding = {
  isOwn: false,
  isCause: false,
  isCertain: false,
  others: [],
  isStructural: false,
};

const IMAGE_KEY = /^(images?|(new|image_?)?tag|digest|newName|repository)$/i;
const INCLUDES = ['resources', 'bases', 'components'];

const foreign = (what: string): Finding => ({ ...NOTHING, others: [what] });

/** A parameter of Argo CD has its path in its name, and its value in `value`. */
const wordsOf = ({ keys }: Edit): readonly string[] =>
  (keys.at(-1) === 'value' ? keys.slice(0, -1) : keys).flatMap((key) => key.split('.'));

const isImage = (edit: Edit): boolean =>
  IMAGE_KEY.test(wordsOf(edit).at(-1) ?? '') && !edit.value.includes('{{');

/** Returns whether a text is a reference to an image, or its repository, tag or digest. */
const isPartOf = (image: string, text: string): boolean =>
  ['/', ':', ':v', '@'].some((before) =>
    [':', '@'].some((after) => `/${image}@`.includes(`${before}${text}${after}`)),
  );

const wroteBadValue = (edit: Edit, { changes }: Subject): boolean => {
  const value = edit.value.split('=').at(-1) ?? '';
  if (!edit.isAdded || value === '') return false;
  // Images that are built together get the same tag.
  const repository = ['newName', 'repository', ...(edit.keys.includes('images') ? ['name'] : [])]
    .map((field) => textAt(edit.parent, field))
    .find(Boolean);
  return changes.some(({ field, bad = '' }) =>
    field.endsWith('.image')
      ? isPartOf(bad, value) && (repository === undefined || isPartOf(bad, repository))
      : bad === edit.value || bad === value || (isImage(edit) && bad.includes(`${value}"`)),
  );
};

const isInclude = ({ keys }: Edit): boolean => keys.length === 1 && INCLUDES.includes(keys.join());

const ofEdit = (edit: Edit, subject: Subject): Finding => {
  const words = isInclude(edit) ? [edit.value] : wordsOf(edit);
  const named = words.map((word) => namedAfter(word, subject)).filter((each) => each !== undefined);
  const [neighbour] = named.some((each) => subject.own.includes(each)) ? [] : named;
  if (neighbour !== undefined) return foreign(objectText(neighbour));
  if (wroteBadValue(edit, subject))
    return { ...NOTHING, isOwn: true, isCause: true, isCertain: named.length > 0 };
  // The changes are those of one template, but a revert may restore several.
  const isRestored =
    subject.deploy && subject.own.length > 1 && (named.length > 0 || subject.others.length === 0);
  if (isRestored)
    return { ...NOTHING, isOwn: true, isCertain: named.length > 0, isStructural: isInclude(edit) };
  if (edit.isAdded && isImage(edit)) return foreign(`the image at ${edit.keys.join('.')}`);
  return { ...NOTHING, isStructural: isInclude(edit) };
};

const joined = (all: readonly Finding[]): Finding => ({
  isOwn: all.some(({ isOwn }) => isOwn),
  isCause: all.some(({ isCause }) => isCause),
  isCertain: all.some(({ isCertain }) => isCertain),
  others: [...new Set(all.flatMap(({ others }) => others))],
  isStructural: all.some(({ isStructural }) => isStructural),
});

const ofWorkload = (document: EditedDocument, subject: Subject): Finding => {
  const { kind, name, namespace, edits } = document;
  const own = subject.own.find((each) => each.kind === kind && each.name.includes(name));
  const rivals = subject.others.filter((each) => each.kind === kind && each.name.includes(name));
  // Kustomize may have added a prefix or a suffix to the name.
  const isMeant =
    own !== undefined &&
    (own.name === name ||
      (rivals.every((each) => each.name.length >= own.name.length) &&
        edits.some((each) => wroteBadValue(each, subject))));
  if (!isMeant) return foreign(objectText(document));
  return {
    ...NOTHING,
    isOwn: true,
    isCause: edits.some(({ keys }) => keys[0] === 'spec' && keys[1] !== 'replicas'),
    isCertain:
      namespace === own.namespace || rivals.every((each) => each.namespace === own.namespace),
  };
};

/** A base often says `default`, and leaves the namespace to an overlay. */
const isLeftOpen = (namespace: string, { others }: Subject): boolean =>
  namespace === '' ||
  (namespace === 'default' && others.every((each) => each.namespace !== namespace));

const ofDocument = (
  document: EditedDocument,
  subject: Subject,
  { neighbour }: Placement,
): Finding => {
  const { kind, name, edits } = document;
  const namespace = kind === 'Namespace' ? name : document.namespace;
  const isHome = subject.own.some((each) => each.namespace === namespace);
  if (!isHome && !isLeftOpen(namespace, subject))
    return foreign(name === '' ? `namespace ${namespace}` : objectText(document));
  if (subject.deploy?.objects.some((each) => each.kind === kind && each.name === name))
    return { ...NOTHING, isOwn: true, isCause: true, isCertain: isHome };
  if (name !== '' && isReleased(kind)) return ofWorkload(document, subject);
  const named = namedAfter(name, subject) ?? neighbour;
  if (named !== undefined && !subject.own.includes(named))
    return foreign(objectText(name === '' ? named : document));
  const found = joined(edits.map((each) => ofEdit(each, subject)));
  return {
    ...found,
    isOwn: found.isOwn || named !== undefined,
    isCertain: found.isCertain || isHome,
  };
};

/** Judges the change of a file; `null` if it is too large. An absent file is empty. */
export const findingOf = (
  before: string,
  after: string,
  subject: Subject,
  placement: Placement,
): Finding | null => {
  const documents = editsBetween(before, after);
  if (documents === null) return null;
  const found = joined(documents.map((each) => ofDocument(each, subject, placement)));
  return { ...found, isCertain: found.isCertain || placement.isOwn };
};
