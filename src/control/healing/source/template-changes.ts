// SPDX-License-Identifier: Apache-2.0
/** Describes what a release changed in the pod template, for a user who has to find that in a manifest. */
import { type GitRelease, MAX_LISTED, MAX_SOURCE_PATCH } from '../../../api/incident-source.ts';
import { maskedTemplate } from '../../../kubernetes/objects/masked-template.ts';
import { partsOf, valuesAt } from '../../../kubernetes/objects/parts.ts';
import { at } from '../../../kubernetes/objects/raw-json.ts';
import { maskedPatch } from '../actions/undo/rollback/masked-patch.ts';
import { difference } from '../diagnose/release/difference.ts';
import type { Revision } from '../diagnose/release/last-healthy.ts';

const MAX_TEXT = 256;

const textOf = (value: unknown): string =>
  (typeof value === 'string' ? value : JSON.stringify(value)).slice(0, MAX_TEXT);

export const patchBack = (good: Revision, bad: Revision) =>
  difference(bad.template, good.template, '/spec/template');

/** Lists the changed fields, those of the pod's spec first, and builds the patch that undoes them. */
export const templateChanges = (
  good: Revision,
  bad: Revision,
): Pick<GitRelease, 'changes' | 'patch' | 'goodTemplateHash'> => {
  // The real values are compared, but only the masked ones are shown.
  const shown = ({ template }: Revision, path: string): string =>
    textOf(valuesAt(path, { path: '', value: maskedTemplate(template) })[0] ?? null);
  const changes = ['spec', 'metadata']
    .flatMap((part) => partsOf(part, at(bad.template, part), at(good.template, part)))
    .slice(0, MAX_LISTED)
    .map(({ path, healthy, changed }) => ({
      field: path.slice(0, MAX_TEXT),
      ...(healthy !== undefined && { good: shown(good, path) }),
      ...(changed !== undefined && { bad: shown(bad, path) }),
    }));
  const operations = patchBack(good, bad);
  // A patch with values that must be masked is not stored. The plugin rebuilds it from the good revision.
  // `maskedPatch` returns its argument itself if there is nothing to mask.
  const hasSensitiveValues = maskedPatch(operations, good) !== operations;
  if (hasSensitiveValues) return { changes, goodTemplateHash: good.hash };
  const patch = JSON.stringify(operations);
  return { changes, ...(patch.length <= MAX_SOURCE_PATCH && { patch }) };
};
