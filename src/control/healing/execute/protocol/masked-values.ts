// SPDX-License-Identifier: Apache-2.0
/** Reads the values that a record has masked. Every drive does so, and they stay in its memory. */
import type { HealingAction } from '../../../../api/healing-action.ts';
import { readList } from '../../../gather/reads.ts';
import { readWorkload } from '../../../gather/workloads.ts';
import type { Action, Intent, Masking } from '../action.ts';
import type { DriverPorts } from './driver.ts';
import { doneTimes } from './record.ts';

const RETRY_MS = 5_000;

/** Returns `null` if it cannot be read now. Without the permission it is empty, so that the record ends. */
const readSource = async (
  ports: DriverPorts,
  { source }: Masking,
  { metadata, spec }: HealingAction,
) => {
  const workload = await readWorkload(ports, { ...spec.workload, namespace: metadata.namespace });
  if (workload.kind === 'unknown') return null;
  if (workload.value === null) return [];
  const list = await readList(ports, source(workload.value), true);
  return list.kind === 'known' ? list.value : null;
};

/** Returns whether a masked write is still to be sent. */
export const hasMaskedValues = ({ masking }: Action, record: HealingAction): boolean =>
  record.spec.mode !== 'DryRun' &&
  record.spec.intents.slice(doneTimes(record).length).some((each) => masking?.isMasked(each));

/** Returns the action with the values of a record; `null`: try again. */
export const withMaskedValues = async (
  ports: DriverPorts,
  record: HealingAction,
  signal: AbortSignal,
): Promise<Action | null> => {
  const { action, clock } = ports;
  const { masking } = action;
  if (masking === undefined) return action;
  const list = await readSource(ports, masking, record);
  if (list === null) return clock.sleep(RETRY_MS, signal).then(() => null);
  const unmasked = (intent: Intent): Intent =>
    masking.isMasked(intent) ? masking.unmask(intent, list, record.spec.workload.uid) : intent;
  return {
    ...action,
    request: (intent, ...rest) => ({
      ...action.request(unmasked(intent), ...rest),
      ...(masking.isMasked(intent) && { isConfidential: true }),
    }),
    probe: (intent, object) => action.probe(unmasked(intent), object),
  };
};
