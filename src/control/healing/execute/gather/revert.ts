// SPDX-License-Identifier: Apache-2.0
/** Reads what a revert needs besides the common facts: its values, its objects as they are now, and its Incident. */

import { type Fact, known, unknown } from '../../../../base/domain/actions/fact.ts';
import type { ChangedObject, RevertProposal } from '../../../../base/domain/actions/revert.ts';
import { snapshotOf } from '../../../../kubernetes/objects/changes/snapshot.ts';
import { at, listAt } from '../../../../kubernetes/objects/raw-json.ts';
import { SCALERS } from '../../../../kubernetes/objects/replica-owner.ts';
import { bothFacts, mapFact, type ReadPorts, readList, readObject } from '../../../gather/reads.ts';
import type { GatheredFacts } from '../../../safety/gathered-facts.ts';
import { autoscalerOf, placeOf } from '../../actions/revert/adapters.ts';
import {
  editOf,
  isDeleted,
  type ObjectEdit,
  type Reversal,
  type RevertFacts,
  type Side,
} from '../../actions/revert/edits.ts';
import { INCIDENTS, movedProblems, problemsIn } from '../../actions/revert/outcome.ts';
import { takenBack } from '../../actions/revert/take-back.ts';
import { type StoreOptions, ValueStore } from '../../actions/revert/value-store.ts';
import { dependentsOf, isShared } from '../../diagnose/changes/dependents.ts';
import type { ActionFacts } from '../action.ts';
import type { ExecutionPorts } from '../executor-ports.ts';
import type { GatherRequest } from './action-facts.ts';

/** An edit that the change log has not seen may be a fix. */
const isAsLogged = ({ object, snapshot, mayBePruned }: ChangedObject, live: unknown): boolean =>
  mayBePruned || snapshot === (live ? snapshotOf(placeOf(object).resource, live) : undefined);

const isAutoscaled = (
  { object, replicas }: ChangedObject,
  autoscalers: readonly unknown[],
): boolean => replicas !== undefined && autoscalerOf(object, autoscalers) !== undefined;

/** Leaves out what is already as it was, and the replicas of an autoscaler. */
const editsFor = (
  changed: ChangedObject,
  live: unknown,
  autoscalers: readonly unknown[],
): readonly ObjectEdit[] => {
  if (changed.mayBePruned && live !== null) return [];
  const edit = editOf(
    {
      ...changed,
      kinds: changed.kinds.filter(
        (kind) => kind !== 'Replicas' || !isAutoscaled(changed, autoscalers),
      ),
    },
    live,
  );
  return isDeleted(edit) || edit.fields.length > 0 ? [edit] : [];
};

const reversalOf = async (
  ports: ReadPorts,
  { objects, ...texts }: RevertProposal,
  live: readonly unknown[],
): Promise<Fact<Reversal>> => {
  if (!objects.every((each, at) => isAsLogged(each, live[at])))
    return unknown('the changed objects: they have just changed again');
  const scaled = objects.find(({ replicas }) => replicas !== undefined);
  const autoscalers = scaled
    ? await readList(ports, { ...SCALERS[0].place, namespace: scaled.object.namespace })
    : known([], 0, 'the plan');
  return mapFact(autoscalers, (all) => ({
    ...texts,
    doubts: [
      ...texts.doubts,
      ...objects
        .filter((each) => isAutoscaled(each, all))
        .map(({ object }) => ({
          reason: 'PartialUndo' as const,
          text: `the replicas of ${object.name} are left to its autoscaler`,
        })),
    ],
    edits: objects.flatMap((each, at) => editsFor(each, live[at], all)),
  }));
};

/** Adds the facts of its further workloads. One that is gone is left out, which ends the request. */
export const withOtherWorkloads = (
  input: Fact<ActionFacts>,
  others: readonly {
    readonly input: Fact<ActionFacts>;
    readonly facts: Pick<GatheredFacts, 'workload'>;
  }[],
): Fact<ActionFacts> =>
  (input.kind === 'known' && input.value.revert ? others : [])
    .filter(({ facts: { workload } }) => workload.kind === 'unknown' || workload.value !== null)
    .reduce(
      (all, other) =>
        bothFacts(all, other.input, (own, next) => ({
          ...own,
          others: [...(own.others ?? []), next],
        })),
      input,
    );

type Ports = ReadPorts & Pick<ExecutionPorts, 'changes'>;

/** Another workload may be deployed while the request waits. */
const dependentsNow = (
  { changes, clock }: Ports,
  { edits, workloads = [], failing = [] }: Reversal,
) => {
  const shared = edits
    .filter((each) => isShared(each.object) && !isDeleted(each))
    .map(({ object, atMs, fields }) => {
      const ofPorts = fields.find(({ path }) => path.join('.') === 'spec.ports');
      const portsOf = (side: Side) => listAt(ofPorts, side).map((each) => String(at(each, 'port')));
      return {
        object,
        atMs,
        fields: fields.map(({ path }) => ({ path: path.join('.') })),
        ports: portsOf('changed').filter((port) => !portsOf('healthy').includes(port)),
      };
    });
  return changes
    ? dependentsOf(shared, [...workloads, ...failing], { changes, nowMs: clock.wallMs() })
    : [];
};

export const readRevertFacts = async (
  ports: Ports,
  options: StoreOptions,
  { plan, recordName }: GatherRequest,
): Promise<Fact<RevertFacts> | undefined> => {
  const { namespace } = plan.target.workload;
  const store = await ValueStore.require(ports, options);
  if (store.kind === 'unknown') return store;
  const stored = plan.revert?.takesBack
    ? takenBack(plan.revert, store.value.get({ namespace, name: plan.revert.takesBack.name }))
    : store.value.get({ namespace, name: recordName ?? '' });
  const objects = stored?.edits ?? plan.revert?.objects;
  if (objects === undefined) return undefined;
  const places = [
    { ...INCIDENTS, namespace, name: plan.incident },
    ...objects.map(({ object }) => placeOf(object)),
  ];
  const values: unknown[] = [];
  for (const read of await Promise.all(places.map((place) => readObject(ports, place)))) {
    if (read.kind === 'unknown') return read;
    values.push(read.value);
  }
  const [incident, ...read] = values;
  const found = stored
    ? known(stored, 0, 'the Secret')
    : await reversalOf(ports, plan.revert as RevertProposal, read);
  if (found.kind === 'unknown') return found;
  const reversal = found.value;
  const live = reversal.edits.map(
    (edit) => read[objects.findIndex(({ object }) => object === edit.object)],
  );
  const [digest, { key }] = [store.value.digest(reversal), store.value];
  const own = problemsIn(incident);
  const others =
    incident && own.length === 0
      ? await readList(ports, { ...INCIDENTS, namespace })
      : known([], store.observedAtMs, 'the Incident');
  return mapFact(others, (all) => ({
    ...reversal,
    dependents: [...(reversal.dependents ?? []), ...dependentsNow(ports, reversal)],
    live,
    digest,
    key,
    problems: [...own, ...movedProblems(all, plan.target.workload.uid, incident)],
  }));
};
