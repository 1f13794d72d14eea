// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps secrets out of the patch that a HealingAction records. The values of variables, arguments and confidential
 * annotations are masked, and are read from the revision again when the patch is sent.
 *
 * The masked patch names that revision in a JSON Patch `test` that always fails. So the API server refuses the patch if
 * it is sent still masked.
 */

import { MASK } from '../../../../../base/domain/text/redaction/rule.ts';
import {
  maskedChangeCause,
  maskedTemplate,
} from '../../../../../kubernetes/objects/masked-template.ts';
import {
  difference,
  hasChange,
  type PatchOperation,
  valueAt,
} from '../../../diagnose/release/difference.ts';
import type { Revision } from '../../../diagnose/release/last-healthy.ts';
import {
  CHANGE_CAUSE,
  planRollback,
  reads,
  revisionsOf,
} from '../../../diagnose/release/revisions.ts';
import type { Intent, Masking } from '../../../execute/action.ts';

type Patch = readonly PatchOperation[];

const VALUES_FROM = '/valuesFromRevision';

/** Whether this is the failing `test`, whose value is the hash of the revision that has the masked values. */
const isReference = ({ path }: PatchOperation): boolean => path === VALUES_FROM;

/** Puts a template where the paths of the patch expect it. */
const asWorkload = (template: unknown, changeCause: string) => ({
  metadata: { annotations: { [CHANGE_CAUSE]: changeCause } },
  spec: { template },
});

const formsOf = ({ template, changeCause = '' }: Revision) => ({
  plain: asWorkload(template, changeCause),
  masked: asWorkload(maskedTemplate(template), maskedChangeCause(changeCause)),
});

/**
 * Masks the values of a patch. Returns the same patch if it has nothing to mask.
 * @param to the revision that the patch restores
 */
export const maskedPatch = (patch: Patch, to: Revision): Patch => {
  const { plain, masked } = formsOf(to);
  const result = patch.map((each) => {
    const hidden = { ...each, value: valueAt(masked, each.path) };
    // If the unmasked revision has the same value, masking changes nothing here, and the operation is kept as it is.
    return hasChange(plain, hidden) ? each : hidden;
  });
  return result.every((each, index) => each === patch[index])
    ? patch
    : [...result, { op: 'test', path: VALUES_FROM, value: to.hash }];
};

/**
 * Whether `recorded` is `plain` with some values masked: wherever the two differ, `recorded` has the start of the plain
 * text, followed by the mask. Masking `plain` again and comparing would not do, since the version of Homeostat that
 * wrote the record may have masked other values.
 */
const isMaskOf = (recorded: unknown, plain: unknown): boolean =>
  difference(recorded, plain).every(({ path, value }) => {
    const shown = valueAt(recorded, path);
    return (
      typeof shown === 'string' &&
      typeof value === 'string' &&
      shown.endsWith(MASK) &&
      value.startsWith(shown.slice(0, -MASK.length))
    );
  });

/** Fills the masked values in. If the revision is gone or was edited, only the failing `test` is returned. */
const unmaskedPatch = (patch: Patch, revisions: readonly Revision[]): Patch => {
  const references = patch.filter(isReference);
  const to = revisions.find(({ hash }) => hash === references[0]?.value);
  if (to === undefined) return references;
  const plain = asWorkload(to.template, to.changeCause ?? '');
  const hidden = patch.filter(({ value = null }) => JSON.stringify(value).includes(MASK));
  if (!hidden.every((each) => isMaskOf(each.value, valueAt(plain, each.path)))) return references;
  return patch
    .filter((each) => !isReference(each))
    .map((each) => (hidden.includes(each) ? { ...each, value: valueAt(plain, each.path) } : each));
};

const patchOf = ({ body = '[]' }: Intent): Patch => JSON.parse(body);

export const masking: Masking = {
  mask: (intent, facts) => {
    if (intent.verb !== 'revert') return intent;
    const plan = planRollback(facts);
    return typeof plan === 'string'
      ? intent
      : { ...intent, body: JSON.stringify(maskedPatch(patchOf(intent), plan.to)) };
  },
  isMasked: ({ verb, body = '' }) => verb === 'revert' && body.includes(`"path":"${VALUES_FROM}"`),
  source: (workload) => reads(workload).revisions,
  unmask: (intent, list, workloadUid) => ({
    ...intent,
    body: JSON.stringify(unmaskedPatch(patchOf(intent), revisionsOf(list, workloadUid))),
  }),
};
