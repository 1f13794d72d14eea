// SPDX-License-Identifier: Apache-2.0
/**
 * Manages the values of a revert in the operator's Secret. `storeValues` saves them before the HealingAction is
 * created, `withStoredValues` loads them to carry it out, and `valuePruning` keeps them as history for a day.
 */

import type { HealingAction } from '../../../../../api/healing-action.ts';
import type { ManualRemedy } from '../../../../../base/domain/actions/verdict.ts';
import type { Task } from '../../../../../base/domain/runtime/tasks.ts';
import { isOpen, phaseOf } from '../../../../../kubernetes/objects/healing-action.ts';
import type { ReadPorts } from '../../../../gather/reads.ts';
import type { Refusal } from '../../../../safety/guard-table.ts';
import { undoWhole } from '../../../diagnose/changes/owner-command.ts';
import type { Action, ActionFacts } from '../../../execute/action.ts';
import type { DriverPorts } from '../../../execute/protocol/driver.ts';
import { iso, statusPatch } from '../../../execute/protocol/state.ts';
import type { HealingPorts } from '../../../ports.ts';
import { editsOf, type RevertInput, undoneByHelm, workloadsOf } from './pods.ts';
import { MAX_JSON_BYTES, packed, type Slot, spaceForRequest } from './secret-shares.ts';
import { DEPLOYS, KEPT_MS, type StoreOptions, ValueStore } from './value-store.ts';
import { stepOfOwner } from './way-back.ts';

/** The time between two prunings, and the time that the watch gets to show the HealingAction of a new entry. */
const PRUNE_MS = 60_000;
/** After this time any shard deletes an entry, since no shard owns a deleted namespace. */
const ORPHANED_MS = 30 * 86_400_000;
const RETRY_MS = 5_000;
/** How often a write is retried after a conflict. Conflicts are normal, since all namespaces share one Secret. */
const MAX_CONFLICTS = 3;

const refused = (facts: RevertInput, why: string): Refusal & { readonly remedy?: ManualRemedy } => {
  const step = stepOfOwner(facts);
  return {
    reason: 'NoWayBack',
    message: `${facts.revert?.summary}, but ${why}. To go back, ${undoWhole(step)}`,
    ...(step && { remedy: { step, isRequired: false } }),
  };
};

/** Words the decoded size: four characters of base64 stand for three bytes. */
const kibOf = (base64Length: number): string => `${((0.75 * base64Length) / 1024).toFixed(1)} KiB`;

/** Stores the values of a revert, and retries after a conflict. Returns a refusal if that fails. */
const put = async (
  ports: ReadPorts,
  options: StoreOptions,
  facts: RevertInput,
  conflicts = 0,
): Promise<Refusal | null> => {
  if (facts.revert === undefined) return null;
  const store = await ValueStore.require(ports, options);
  if (store.kind === 'unknown') return { reason: 'FactMissing', message: store.missing };
  // The first three are dropped, since they are read or computed again for each check. The digest key has its own
  // entry.
  const { live: _, digest: __, problems: ___, key: digestKey, ...reversal } = facts.revert;
  const { namespace } = facts.workload.ref;
  const { name } = facts.record;
  const helmChanges = reversal.helm && workloadsOf(facts).flatMap(undoneByHelm);
  const entry = {
    ...reversal,
    ...(helmChanges && { helmChanges }),
    edits: editsOf(facts),
    storedMs: facts.nowMs,
  };
  const bytes = packed(entry)?.length;
  if (bytes === undefined)
    return refused(facts, `the previous and present values exceed ${MAX_JSON_BYTES / 2 ** 20} MiB`);
  // An entry of the same name is about to be replaced, so it takes no space.
  const others = store.value
    .slots()
    .filter((each) => each.namespace !== namespace || each.name !== name);
  if (bytes > spaceForRequest(others, namespace))
    return refused(
      facts,
      `the values take ${kibOf(bytes)}, more than is left of this namespace's share of the operator's Secret`,
    );
  const failure = await store.value.update([{ namespace, name, entry }], digestKey);
  if (failure === null) return null;
  return failure.isConflict && conflicts < MAX_CONFLICTS
    ? put(ports, options, facts, conflicts + 1)
    : { reason: 'FactMissing', message: `the values could not be stored: ${failure.message}` };
};

/** Returns why the action cannot be recorded; `null`: it can. */
export const storeValues = (
  ports: ReadPorts,
  options: StoreOptions,
  facts: ActionFacts,
): Promise<Refusal | null> => put(ports, options, facts as RevertInput);

/**
 * Whether the stored values must be loaded to carry on. A dry run writes nothing, and a verification has written all.
 */
export const needsValues = ({ withValues }: Action, record: HealingAction): boolean =>
  withValues !== undefined && record.spec.mode !== 'DryRun' && phaseOf(record) !== 'Verifying';

/**
 * Returns the action with the stored values of a HealingAction, or `null` after a pause if they cannot be read. If the
 * values are lost, it also ends the HealingAction.
 */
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
  // The Secret could be read, so the values are lost for good. After a failed read, the caller only tries again.
  if (store.kind === 'known') {
    const hasBegun = record.status?.steps !== undefined;
    const ending = {
      phase: hasBegun ? 'Failed' : 'Blocked',
      reason: 'NoWayBack',
      message: `the operator's Secret no longer has the values${hasBegun ? ', so the revert may be incomplete: compare `spec.revert.objects` with your manifests' : ''}`,
      finishedAt: iso(clock.wallMs()),
    } as const;
    await cluster.send(statusPatch(record, { epoch, holder: leadership.identity }, ending));
  }
  await clock.sleep(RETRY_MS, signal);
  return null;
};

type PruningPorts = Pick<HealingPorts, 'state' | 'cluster' | 'clock' | 'leadership'>;

/** Returns when an entry expires: 0 for at once, and `undefined` if it belongs to an open request, or may. */
const expiryOf = (
  { state, clock, leadership }: PruningPorts,
  { namespace, name, storedMs, expiresMs }: Slot,
): number | undefined => {
  const leadsNamespace = leadership.epoch(namespace) !== null;
  if (name === DEPLOYS) {
    const isNamespaceGone = leadsNamespace && !state.namespace(namespace);
    return isNamespaceGone ? 0 : (expiresMs ?? 0);
  }
  const record = state.actions(namespace).find(({ metadata }) => metadata.name === name);
  if (record === undefined) {
    // The values are stored before their HealingAction is created, so a new entry may have none yet. The leader of the
    // namespace waits briefly for it. Any other shard cannot be sure that there is none, and waits much longer.
    const graceMs = leadsNamespace ? PRUNE_MS : ORPHANED_MS;
    return clock.wallMs() - storedMs < graceMs ? expiresMs : 0;
  }
  if (isOpen(record)) return undefined;
  return (Date.parse(record.status?.finishedAt ?? '') || storedMs) + KEPT_MS;
};

/** Returns a source of the task that turns the values of ended records into history, and deletes what has expired. */
export const valuePruning = (ports: PruningPorts, options: StoreOptions) => {
  const { clock } = ports;
  let dueMs = -Infinity;
  const run = async (): Promise<void> => {
    dueMs = clock.monoMs() + PRUNE_MS;
    const store = await ValueStore.require(ports, options);
    if (store.kind === 'unknown') return;
    const updates = store.value.slots().flatMap((slot) => {
      const expiresMs = expiryOf(ports, slot);
      if (expiresMs === undefined) return [];
      const isKept = expiresMs > clock.wallMs();
      if (isKept && expiresMs === slot.expiresMs) return [];
      // An entry that is kept is written again with its expiry, which makes it history. `undefined` deletes any other.
      const entry = isKept ? store.value.get(slot) : undefined;
      return { ...slot, entry: entry && { ...entry, expiresMs } };
    });
    await store.value.update(updates);
  };
  return (): readonly Task[] =>
    options.revertSecret && clock.monoMs() >= dueMs
      ? [{ namespace: options.operatorNamespace, run }]
      : [];
};
