// SPDX-License-Identifier: Apache-2.0
/** The life of a revert's values: stored before its record, loaded to drive it, and deleted once it has ended. */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Task } from '../../../../base/domain/tasks.ts';
import { isOpen, phaseOf } from '../../../../kubernetes/objects/healing-action.ts';
import type { ReadPorts } from '../../../gather/reads.ts';
import type { Refusal } from '../../../safety/guard-table.ts';
import type { Action, ActionFacts } from '../../execute/action.ts';
import type { DriverPorts } from '../../execute/protocol/driver.ts';
import { iso, statusPatch } from '../../execute/protocol/state.ts';
import type { HealingPorts } from '../../ports.ts';
import { editsOf } from './pods.ts';
import { type StoreOptions, ValueStore } from './value-store.ts';

/** Also the time for the watch to show a new record. */
const PRUNE_MS = 60_000;
/** After this time any shard deletes an entry, since a deleted namespace has none. */
const ORPHANED_MS = 30 * 86_400_000;
const RETRY_MS = 5_000;

/** Returns why the action cannot be recorded; `null`: it can. */
export const storeValues = async (
  ports: ReadPorts,
  options: StoreOptions,
  facts: ActionFacts,
): Promise<Refusal | null> => {
  const { revert, record, workload, nowMs } = facts;
  if (revert === undefined) return null;
  const store = await ValueStore.require(ports, options);
  return store.kind === 'unknown'
    ? { reason: 'FactMissing', message: store.missing }
    : store.value.put(
        { namespace: workload.ref.namespace, name: record.name },
        { ...revert, edits: editsOf(facts) },
        nowMs,
      );
};

export const needsValues = ({ withValues }: Action, record: HealingAction): boolean =>
  withValues !== undefined && record.spec.mode !== 'DryRun' && phaseOf(record) !== 'Verifying';

/** Returns the action with the values of a record; `null` if they cannot be read. If they are lost, it ends the record. */
export const withStoredValues = async (
  ports: DriverPorts,
  options: StoreOptions,
  record: HealingAction,
  signal: AbortSignal,
): Promise<Action | null> => {
  const { action, cluster, clock, epoch, leadership } = ports;
  const store = await ValueStore.read(ports, options);
  const values = store.kind === 'known' ? store.value?.get(record.metadata) : undefined;
  if (values !== undefined) return { ...action, ...action.withValues?.(values) };
  if (store.kind === 'known') {
    const isBegun = record.status?.steps !== undefined;
    const ending = {
      phase: isBegun ? 'Failed' : 'Blocked',
      reason: 'NoWayBack',
      message: `the operator's Secret no longer has the values${isBegun ? ', so the revert may be incomplete: compare `spec.revert.objects` with your manifests' : ''}`,
      finishedAt: iso(clock.wallMs()),
    } as const;
    await cluster.send(statusPatch(record, { epoch, holder: leadership.identity }, ending));
  }
  await clock.sleep(RETRY_MS, signal);
  return null;
};

/** Returns a source of the task that deletes the values of ended records. */
export const valuePruning = (
  ports: Pick<HealingPorts, 'state' | 'cluster' | 'clock' | 'leadership'>,
  options: StoreOptions,
) => {
  const { state, clock, leadership } = ports;
  let dueMs = -Infinity;
  const run = async (): Promise<void> => {
    dueMs = clock.monoMs() + PRUNE_MS;
    const store = await ValueStore.read(ports, options);
    if (store.kind === 'unknown') return;
    await store.value?.prune(({ namespace, name }, storedMs) => {
      const record = state.actions(namespace).find(({ metadata }) => metadata.name === name);
      if (record !== undefined) return isOpen(record);
      const isOurs = leadership.epoch(namespace) !== null;
      return clock.wallMs() - storedMs < (isOurs ? PRUNE_MS : ORPHANED_MS);
    });
  };
  return (): readonly Task[] =>
    options.revertSecret && clock.monoMs() >= dueMs
      ? [{ namespace: options.operatorNamespace, run }]
      : [];
};
