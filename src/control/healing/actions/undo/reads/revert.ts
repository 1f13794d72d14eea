// SPDX-License-Identifier: Apache-2.0
/** Reads what a revert needs besides the common facts: its values, its objects as they are now, and its Incident. */

import { type Fact, known, unknown } from '../../../../../base/domain/actions/fact.ts';
import type { ChangedObject, RevertProposal } from '../../../../../base/domain/actions/revert.ts';
import { snapshotOf } from '../../../../../kubernetes/objects/changes/snapshot.ts';
import { at, listAt } from '../../../../../kubernetes/objects/raw-json.ts';
import {
  bothFacts,
  mapFact,
  type ReadPorts,
  readList,
  readObject,
} from '../../../../gather/reads.ts';
import type { GatheredFacts } from '../../../../safety/gathered-facts.ts';
import { dependentsOf, isShared } from '../../../diagnose/changes/dependents.ts';
import type { ActionFacts } from '../../../execute/action.ts';
import type { ExecutionPorts } from '../../../execute/executor-ports.ts';
import type { GatherRequest } from '../../../execute/gather/action-facts.ts';
import { isHeld, placeOf } from '../revert/adapters.ts';
import {
  editOf,
  isDeleted,
  type ObjectEdit,
  type Reversal,
  type RevertFacts,
  type Side,
} from '../revert/edits.ts';
import { INCIDENTS, movedProblems, problemsIn } from '../revert/outcome.ts';
import { takenBack } from '../revert/take-back.ts';
import { type StoreOptions, ValueStore } from '../revert/value-store.ts';

/** Returns whether the live object is as the change log last saw it. An edit that the log has not seen may be a fix. */
const isAsLogged = ({ object, snapshot, mayBePruned }: ChangedObject, live: unknown): boolean => {
  // The log has no snapshot of such a ConfigMap to compare with.
  if (mayBePruned) return true;
  const liveSnapshot = live ? snapshotOf(placeOf(object).resource, live) : undefined;
  return snapshot === liveSnapshot;
};

/** Returns the edit that restores an object, if it needs one. A held autoscaler is left alone. */
const editsFor = (changed: ChangedObject, live: unknown): readonly ObjectEdit[] => {
  // The ConfigMap was listed only in case it had been pruned. It still exists, so there is nothing to restore.
  if (changed.mayBePruned && live !== null) return [];
  const edit = editOf(changed, live);
  return !isHeld(live) && (isDeleted(edit) || edit.fields.length > 0) ? [edit] : [];
};

/** Computes the edits of a proposed revert. `live` has the current state of each of its objects, in the same order. */
const reversalOf = (
  { objects, ...texts }: RevertProposal,
  live: readonly unknown[],
): Fact<Reversal> => {
  if (!objects.every((changed, index) => isAsLogged(changed, live[index])))
    return unknown('the changed objects: they have just changed again');
  const held = objects
    .filter((_, index) => isHeld(live[index]))
    .map(({ object }) => ({
      reason: 'PartialUndo' as const,
      text: `${object.kind} ${object.name} stays as it is, because a ReplicaHold has raised its minimum`,
    }));
  const edits = objects.flatMap((changed, index) => editsFor(changed, live[index]));
  return known({ ...texts, doubts: [...texts.doubts, ...held], edits }, 0, 'the plan');
};

/** Adds the facts of a revert's further workloads. A workload that is gone is left out, which ends the request. */
export const withOtherWorkloads = (
  input: Fact<ActionFacts>,
  others: readonly {
    readonly input: Fact<ActionFacts>;
    readonly facts: Pick<GatheredFacts, 'workload'>;
  }[],
): Fact<ActionFacts> => {
  if (input.kind === 'unknown' || !input.value.revert) return input;
  let combined: Fact<ActionFacts> = input;
  for (const other of others) {
    const { workload } = other.facts;
    if (workload.kind === 'known' && workload.value === null) continue;
    combined = bothFacts(combined, other.input, (facts, next) => ({
      ...facts,
      others: [...(facts.others ?? []), next],
    }));
  }
  return combined;
};

type Ports = ReadPorts & Pick<ExecutionPorts, 'changes'>;

/** Finds other workloads that depend on the changed values now. One may have been deployed while the request waited. */
const dependentsNow = (
  { changes, clock }: Ports,
  { edits, workloads = [], failing = [] }: Reversal,
) => {
  const shared = edits
    .filter((each) => isShared(each.object) && !isDeleted(each))
    .map(({ object, atMs, fields }) => {
      const portsField = fields.find(({ path }) => path.join('.') === 'spec.ports');
      const portsOf = (side: Side) =>
        listAt(portsField, side).map((each) => String(at(each, 'port')));
      return {
        object,
        atMs,
        fields: fields.map(({ path }) => ({ path: path.join('.') })),
        // The ports that the deploy has added to a Service, and that the revert would remove again.
        ports: portsOf('changed').filter((port) => !portsOf('healthy').includes(port)),
      };
    });
  return changes
    ? dependentsOf(shared, [...workloads, ...failing], { changes, nowMs: clock.wallMs() })
    : [];
};

/** Reads the facts of a revert. Returns `undefined` if it has neither stored values nor a proposal. */
export const readRevertFacts = async (
  ports: Ports,
  options: StoreOptions,
  { plan, recordName }: GatherRequest,
): Promise<Fact<RevertFacts> | undefined> => {
  const { namespace } = plan.target.workload;
  const store = await ValueStore.require(ports, options);
  if (store.kind === 'unknown') return store;
  // A plan may take an earlier revert back. Its values then come from that revert's entry in the Secret.
  const stored = plan.revert?.takesBack
    ? takenBack(plan.revert, store.value.get({ namespace, name: plan.revert.takesBack.name }))
    : store.value.get({ namespace, name: recordName ?? '' });
  const objects = stored?.edits ?? plan.revert?.objects;
  if (objects === undefined) return undefined;

  // Read the Incident and each object that the revert changes.
  const places = [
    { ...INCIDENTS, namespace, name: plan.incident },
    ...objects.map(({ object }) => placeOf(object)),
  ];
  const values: unknown[] = [];
  for (const read of await Promise.all(places.map((place) => readObject(ports, place)))) {
    if (read.kind === 'unknown') return read;
    values.push(read.value);
  }
  const [incident, ...liveObjects] = values;

  // A recorded revert keeps its stored edits. For a new one they are computed from the live objects.
  const reversalFact = stored
    ? known(stored, 0, 'the Secret')
    : reversalOf(plan.revert as RevertProposal, liveObjects);
  if (reversalFact.kind === 'unknown') return reversalFact;
  const reversal = reversalFact.value;
  // An object that needs no edit has none, so the live objects are lined up with the edits again.
  const live = reversal.edits.map(
    (edit) => liveObjects[objects.findIndex(({ object }) => object === edit.object)],
  );
  const digest = store.value.digest(reversal);
  const { key } = store.value;
  const problems = problemsIn(incident);
  // If the Incident lists no problems, they may have moved to another Incident.
  const otherIncidents =
    incident && problems.length === 0
      ? await readList(ports, { ...INCIDENTS, namespace })
      : known([], store.observedAtMs, 'the Incident');
  return mapFact(otherIncidents, (incidents) => ({
    ...reversal,
    dependents: [...(reversal.dependents ?? []), ...dependentsNow(ports, reversal)],
    live,
    digest,
    key,
    problems: [...problems, ...movedProblems(incidents, plan.target.workload.uid, incident)],
  }));
};
