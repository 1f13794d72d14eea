// SPDX-License-Identifier: Apache-2.0
/**
 * A HealingAction does not store sensitive values that another object of the cluster already has: its intents are
 * masked. Each drive reads those values again before it starts, and keeps them only in memory.
 */
import type { HealingAction } from '../../../../api/healing-action.ts';
import { readList } from '../../../gather/reads.ts';
import { readWorkload } from '../../../gather/workloads.ts';
import type { Action, Intent, Masking } from '../action.ts';
import type { DriverPorts } from './driver.ts';
import { doneTimes } from './record.ts';

const RETRY_MS = 5_000;

/**
 * Reads the list that has the values; `null` if that fails now. If the workload is gone or the permission is missing, a
 * retry would not help. The list is empty then, so that the API server refuses the write and the record ends.
 */
const readSource = async (
  ports: DriverPorts,
  { source }: Masking,
  { metadata, spec }: HealingAction,
) => {
  const workload = await readWorkload(ports, { ...spec.workload, namespace: metadata.namespace });
  if (workload.kind === 'unknown') return null;
  if (workload.value === null) return [];
  // `true`: a list that is forbidden or does not exist counts as empty.
  const list = await readList(ports, source(workload.value), true);
  return list.kind === 'known' ? list.value : null;
};

/** Returns whether a masked write is still to be sent. */
export const hasMaskedValues = ({ masking }: Action, record: HealingAction): boolean =>
  record.spec.mode !== 'DryRun' &&
  record.spec.intents.slice(doneTimes(record).length).some((each) => masking?.isMasked(each));

/** Returns a copy of the action that unmasks each intent; `null`, after a pause, if the values cannot be read. */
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
