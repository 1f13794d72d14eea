// SPDX-License-Identifier: Apache-2.0
/** Describes what a release changed, for a user who has to find that in a manifest. Pure. */
import { type GitRelease, MAX_LISTED, MAX_SOURCE_PATCH } from '../../../api/incident-source.ts';
import { maskedTemplate } from '../../../kubernetes/objects/masked-template.ts';
import { at, textAt } from '../../../kubernetes/objects/raw-json.ts';
import { maskedPatch } from '../actions/rollback/masked-patch.ts';
import { difference } from '../diagnose/release/difference.ts';
import type { Revision } from '../diagnose/release/last-healthy.ts';

type Change = GitRelease['changes'][number];

const MAX_TEXT = 256;

const isTree = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** Containers, variables and volumes are matched by name, as their positions may differ. */
const membersOf = (value: unknown): ReadonlyMap<string, unknown> | null => {
  if (!isTree(value)) return null;
  if (!Array.isArray(value))
    return new Map(Object.entries(value).map(([key, each]) => [`.${key}`, each]));
  const named = new Map(value.map((each) => [`[${textAt(each, 'name')}]`, each]));
  return named.size === value.length && !named.has('[]') ? named : null;
};

const textOf = (value: unknown): string =>
  (typeof value === 'string' ? value : JSON.stringify(value)).slice(0, MAX_TEXT);

/** @param forms the good and the bad value, which are compared, then their masked forms, which are shown */
const changesOf = (forms: readonly unknown[], field: string): readonly Change[] => {
  const [good, bad, shownGood, shownBad] = forms;
  if (difference(good, bad).length === 0) return [];
  const members = forms.map(membersOf);
  const [before, after] = members;
  if (before && after)
    return [...new Set([...before.keys(), ...after.keys()])].flatMap((key) =>
      changesOf(
        members.map((each) => each?.get(key)),
        `${field}${key}`,
      ),
    );
  return [
    {
      field: field.slice(1, MAX_TEXT),
      ...(good !== undefined && { good: textOf(shownGood) }),
      ...(bad !== undefined && { bad: textOf(shownBad) }),
    },
  ];
};

export const patchBack = (good: Revision, bad: Revision) =>
  difference(bad.template, good.template, '/spec/template');

/** Lists the changed fields, those of the pod's spec first, and builds the patch that undoes them. */
export const templateChanges = (
  good: Revision,
  bad: Revision,
): Pick<GitRelease, 'changes' | 'patch' | 'goodTemplateHash'> => {
  const templates = [good.template, bad.template];
  const forms = [...templates, ...templates.map(maskedTemplate)];
  const changes = ['spec', 'metadata']
    .flatMap((part) =>
      changesOf(
        forms.map((each) => at(each, part)),
        `.${part}`,
      ),
    )
    .slice(0, MAX_LISTED);
  const operations = patchBack(good, bad);
  if (maskedPatch(operations, good) !== operations) return { changes, goodTemplateHash: good.hash };
  const patch = JSON.stringify(operations);
  return { changes, ...(patch.length <= MAX_SOURCE_PATCH && { patch }) };
};
