// SPDX-License-Identifier: Apache-2.0
/**
 * Reports when a reverted value is written again, as the next deploy does. Nothing fails until a container starts with
 * that value, so no trigger would fire. The report is an Event and `status.changeReturned` of the HealingAction.
 */

import type { HealingAction } from '../../../../../api/healing-action.ts';
import type { WrittenField } from '../../../../../api/revert.ts';
import { timeText } from '../../../../../base/domain/runtime/clock.ts';
import type { Task } from '../../../../../base/domain/runtime/tasks.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import { phaseOf, recordPatch } from '../../../../../kubernetes/objects/healing-action.ts';
import { readObject } from '../../../../gather/reads.ts';
import type { HealingPorts } from '../../../ports.ts';
import { placeOf } from './adapters.ts';
import { checksumAt, fieldsText, hasReturned } from './fields.ts';
import { type StoreOptions, ValueStore } from './value-store.ts';

const SWEEP_MS = 10_000;
const MAX_FIELDS_TEXT = 400;
const MAX_MESSAGE = 1024;

type Ports = Pick<HealingPorts, 'state' | 'cluster' | 'clock' | 'events' | 'leadership'>;

/** The fields whose return is reported. A checksum is left out, since it only follows from its ConfigMap. */
const fieldsOf = ({ spec }: HealingAction): readonly WrittenField[] =>
  spec.revert?.fields?.filter(({ path }) => !checksumAt(path)) ?? [];

/** Whether a revert has ended with all its writes done, and no return has been reported yet. */
const isInEffect = (record: HealingAction): boolean =>
  record.spec.revert?.fields !== undefined &&
  ['Succeeded', 'Inconclusive', 'Failed'].includes(phaseOf(record)) &&
  record.status?.doneAt?.length === record.spec.intents.length &&
  record.status.changeReturned === undefined;

/** Reads the objects of one revert, and reports the values that are back. Returns false if it has to be tried again. */
const reportReturnedValues = async (
  ports: Ports,
  options: StoreOptions,
  record: HealingAction,
): Promise<boolean> => {
  const { namespace, name } = record.metadata;
  const store = await ValueStore.require(ports, options);
  if (store.kind === 'unknown') return false;
  const returned: WrittenField[] = [];
  for (const fields of Map.groupBy(fieldsOf(record), keyOf).values()) {
    const live = await readObject(ports, placeOf({ ...(fields[0] as WrittenField), namespace }));
    if (live.kind === 'unknown') return false;
    returned.push(
      ...fields.filter((each) => hasReturned(each, namespace, live.value, store.value.key)),
    );
  }
  if (returned.length === 0) return true;
  const { workload } = record.spec;
  const message =
    `the change to ${fieldsText(returned, MAX_FIELDS_TEXT)} came back after HealingAction ${name} had reverted it, so ${workload.name} may fail again, at the latest when its pods restart: unless that is intended, correct the manifest and deploy it`.slice(
      0,
      MAX_MESSAGE,
    );
  const changeReturned = { time: timeText(ports.clock.wallMs()), message };
  const reply = await ports.cluster.send(recordPatch(record, { changeReturned }));
  if (reply.kind !== 'ok') return false;
  ports.events.emit({
    type: 'Warning',
    reason: 'RevertedChangeReturned',
    action: 'revert',
    note: message,
    regarding: { ...workload, namespace },
  });
  return true;
};

/** Returns a source of tasks. An object is read only when the log of changes has seen a new version of it. */
export const returnedValueTasks = (ports: Ports, options: StoreOptions) => {
  const { state, clock, leadership } = ports;
  // By UID of the HealingAction: the versions of its objects that were last checked in full, and when to check again.
  const lastChecks = new Map<string, { readonly versions?: string; readonly dueMs: number }>();
  return (): readonly Task[] => {
    if (!options.revertSecret) return [];
    const records = new Map(
      state
        .actions()
        .filter(isInEffect)
        .map((each) => [each.metadata.uid, each]),
    );
    for (const uid of lastChecks.keys()) if (!records.has(uid)) lastChecks.delete(uid);
    return [...records].flatMap(([uid, record]) => {
      const { namespace } = record.metadata;
      const last = lastChecks.get(uid);
      if (clock.monoMs() < (last?.dueMs ?? -Infinity) || leadership.epoch(namespace) === null)
        return [];
      const run = async (): Promise<void> => {
        const dueMs = clock.monoMs() + SWEEP_MS;
        const snapshots = [
          ...new Set(
            fieldsOf(record).map((each) => state.changes.snapshot({ ...each, namespace })),
          ),
        ].join();
        // Uninstalling a workload deletes its objects, which must not be reported as a deletion that came back.
        const workloadExists = state
          .workloads(namespace)
          .some(({ ref }) => ref.uid === record.spec.workload.uid);
        const isDone =
          snapshots === last?.versions ||
          (workloadExists && (await reportReturnedValues(ports, options, record)));
        // After an incomplete check no versions are remembered, so that the next one reads the objects again.
        lastChecks.set(uid, { dueMs, ...(isDone && { versions: snapshots }) });
      };
      return { namespace, run };
    });
  };
};
