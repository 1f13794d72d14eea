// SPDX-License-Identifier: Apache-2.0
/** Describes what a release changed in the pod template, for a user who has to find that in a manifest. */
import { type GitRelease, MAX_LISTED, MAX_SOURCE_PATCH } from '../../../api/incident-source.ts';
import { maskedTemplate } from '../../../kubernetes/objects/masked-template.ts';
import { at, textAt } from '../../../kubernetes/objects/raw-json.ts';
import { maskedPatch } from '../actions/rollback/masked-patch.ts';
import { difference } from '../diagnose/release/difference.ts';
import type { Revision } from '../diagnose/release/last-healthy.ts';

type Change = GitRelease['changes'][number];

const MAX_TEXT = 256;

const isTree = (value: unknown): value is object => typeof value === 'object' && value !== null;

/**
 * Returns the members of an object or a list, by their step in a path: `.image` for a field, `[web]` for a list item.
 * Items such as containers, variables and volumes are matched by name, as their positions may differ. The result is
 * `null` for a value that is compared whole: a scalar, or a list without unique names.
 */
const membersOf = (value: unknown): ReadonlyMap<string, unknown> | null => {
  if (!isTree(value)) return null;
  if (!Array.isArray(value))
    return new Map(Object.entries(value).map(([key, each]) => [`.${key}`, each]));
  const named = new Map(value.map((each) => [`[${textAt(each, 'name')}]`, each]));
  // An item without a name has the key `[]`.
  const hasUniqueNames = named.size === value.length && !named.has('[]');
  return hasUniqueNames ? named : null;
};

const textOf = (value: unknown): string =>
  (typeof value === 'string' ? value : JSON.stringify(value)).slice(0, MAX_TEXT);

/** One field in both templates. The real values are compared, but only the masked ones are shown. */
type Versions = Readonly<Record<'good' | 'bad' | 'shownGood' | 'shownBad', unknown>>;

const mapVersions = <T>(versions: Versions, pick: (value: unknown) => T) => ({
  good: pick(versions.good),
  bad: pick(versions.bad),
  shownGood: pick(versions.shownGood),
  shownBad: pick(versions.shownBad),
});

/** Descends through both versions of a field as far as they have members, and lists what differs there. */
const changesOf = (versions: Versions, field: string): readonly Change[] => {
  const { good, bad, shownGood, shownBad } = versions;
  if (difference(good, bad).length === 0) return [];
  const members = mapVersions(versions, membersOf);
  if (members.good && members.bad) {
    const keys = new Set([...members.good.keys(), ...members.bad.keys()]);
    return [...keys].flatMap((key) => {
      const member = {
        good: members.good?.get(key),
        bad: members.bad?.get(key),
        shownGood: members.shownGood?.get(key),
        shownBad: members.shownBad?.get(key),
      };
      return changesOf(member, `${field}${key}`);
    });
  }
  return [
    {
      // Drops the dot with which every path begins.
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
  const templates = {
    good: good.template,
    bad: bad.template,
    shownGood: maskedTemplate(good.template),
    shownBad: maskedTemplate(bad.template),
  };
  const changes = ['spec', 'metadata']
    .flatMap((part) =>
      changesOf(
        mapVersions(templates, (each) => at(each, part)),
        `.${part}`,
      ),
    )
    .slice(0, MAX_LISTED);
  const operations = patchBack(good, bad);
  // A patch with values that must be masked is not stored. The plugin rebuilds it from the good revision.
  // `maskedPatch` returns its argument itself if there is nothing to mask.
  const hasSensitiveValues = maskedPatch(operations, good) !== operations;
  if (hasSensitiveValues) return { changes, goodTemplateHash: good.hash };
  const patch = JSON.stringify(operations);
  return { changes, ...(patch.length <= MAX_SOURCE_PATCH && { patch }) };
};
