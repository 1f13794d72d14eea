// SPDX-License-Identifier: Apache-2.0
/** Turns a suspect change of an Incident into the proposal to revert it. No I/O. */
import type { Incident } from '../../../api/incident.ts';
import type { IncidentChange } from '../../../api/incident-changes.ts';
import {
  changeClause,
  changeText,
  isEdit,
  isOwnChange,
  isRestartOnly,
  type ObservedChange,
} from '../../../base/domain/change.ts';
import type { WorkloadRef } from '../../../base/domain/entity.ts';
import {
  type ChangedObject,
  MAX_REVERTED,
  type RevertProposal,
} from '../../../base/domain/revert.ts';
import { keyOf } from '../../../kubernetes/cache/changes/reach.ts';
import type { ClusterState } from '../../../kubernetes/cache/cluster-state.ts';
import { configMapsOf } from '../../../kubernetes/objects/configuration.ts';
import { nameList } from '../../safety/object-names.ts';
import { ADAPTERS } from '../actions/revert/adapters.ts';
import { isSameChange, rowOf } from '../changes/rows.ts';
import type { HealthyVersions } from './healthy-versions.ts';

/** One `helm upgrade` or `kubectl apply` writes its objects within this time. */
const TOGETHER_MS = 10_000;
const MAX_SUMMARY = 400;

interface Sources {
  readonly state: Pick<ClusterState, 'changes' | 'pods' | 'podsOf'>;
  readonly versions: Pick<HealthyVersions, 'before'>;
}

const isRelease = ({ kind, operation }: ObservedChange): boolean =>
  kind === 'Template' && operation === 'Updated';

/** A restart, an ordinary scaling or a new object can stay when what came with it is undone. A new NetworkPolicy suggests a quarantine. */
const matters = (change: ObservedChange): boolean =>
  (isEdit(change) || change.kind === 'NetworkPolicy') &&
  !isOwnChange(change) &&
  !isRestartOnly(change) &&
  !['Flag', 'Node'].includes(change.kind) &&
  (change.kind !== 'Replicas' || change.fields[0]?.to === '0');

const sourceOf = ({ kind, object }: ObservedChange): string => `${kind} ${keyOf(object)}`;

const pathsOf = (changes: readonly ObservedChange[]): readonly string[] =>
  changes.flatMap(({ fields }) => fields.map(({ path }) => path));

/** Of a large ConfigMap the log knows only that `data` has changed. */
const isOfSingleKeys = ({ kind, operation, fields }: ObservedChange): boolean =>
  kind === 'ConfigMap' &&
  operation === 'Updated' &&
  fields.length > 0 &&
  fields.every(({ path }) => path.includes('.'));

/** @param own the changes of one object, one of each kind @returns `undefined` if they cannot be reverted */
const changedObject = (
  { state, versions }: Sources,
  own: readonly ObservedChange[],
): ChangedObject | undefined => {
  const [{ object, manager, atMs, earliestMs = atMs }] = own as [ObservedChange];
  const healthy = versions.before(object, atMs);
  if (healthy === undefined) return undefined;
  const manifest: unknown = JSON.parse(healthy.manifest);
  const later = state.changes
    .in(object.namespace, atMs)
    .filter((each) => own.some((one) => sourceOf(one) === sourceOf(each) && each.atMs > one.atMs))
    .filter((each) => !isRestartOnly(each));
  const keptPaths = pathsOf(later);
  const isUntouched =
    later.length === 0 ||
    ([...own, ...later].every(isOfSingleKeys) &&
      !pathsOf(own).some((path) => keptPaths.includes(path)));
  if (!isUntouched || !own.every((each) => ADAPTERS[each.kind]?.accepts(each, manifest)))
    return undefined;
  const [kinds, snapshot] = [own.map(({ kind }) => kind), state.changes.snapshot(object)];
  return { object, kinds, manager, atMs: earliestMs, healthy, snapshot, keptPaths };
};

const doubtsAbout = (
  { state }: Sources,
  { object, healthy }: ChangedObject,
  workload: WorkloadRef,
): readonly string[] => {
  if (object.kind !== 'ConfigMap') return [];
  const own = new Set(state.podsOf(workload.uid).map(({ facts }) => facts.uid));
  const others = state
    .pods(workload.namespace)
    .filter((pod) => !own.has(pod.facts.uid) && configMapsOf([pod]).includes(object.name))
    .map(({ facts }) => facts.name);
  return [
    others.length > 0 &&
      `other pods read ${object.name} and are not restarted: ${nameList(others)}`,
    !healthy.isLoaded && `no container has started with the previous version of ${object.name}`,
  ].filter((each) => each !== false);
};

/** An unknown manager links nothing, and these commands of kubectl change one object at a time. */
const isOfSameDeploy = (change: ObservedChange, { manager }: ObservedChange): boolean =>
  change.manager === manager && !['', 'kubectl-edit', 'kubectl-patch'].includes(manager);

/** Returns the newest change of each object that was written with a suspect; none if one belongs to another workload. */
const madeWith = (
  { state }: Sources,
  suspect: ObservedChange,
  workload: WorkloadRef,
): readonly ObservedChange[] => {
  const reached = new Set(state.changes.of(workload, 0).map(sourceOf));
  // A poll finds the deletion of a ConfigMap late.
  const fromMs = (suspect.earliestMs ?? suspect.atMs) - TOGETHER_MS;
  const near = state.changes
    .in(workload.namespace, fromMs)
    .filter(({ atMs, earliestMs = atMs }) => earliestMs <= suspect.atMs + TOGETHER_MS)
    .filter((each) => reached.has(sourceOf(each)) || isOfSameDeploy(each, suspect))
    .filter((each) => !isRelease(each) || matters(each));
  const newest = [...new Map([suspect, ...near].map((each) => [sourceOf(each), each])).values()];
  const together = newest.filter(matters);
  return together.every((each) => reached.has(sourceOf(each))) ? together : [];
};

/** Changes that were made together are reverted together or not at all. A release alone is left to `rollback`. */
export const proposalFor = (
  sources: Sources,
  { status }: Incident,
  row: IncidentChange,
  workload: WorkloadRef,
): RevertProposal | undefined => {
  const suspect = sources.state.changes
    .of(workload, 0)
    .findLast((change) => matters(change) && isSameChange(rowOf({ change, workload }), row));
  const together = suspect === undefined ? [] : madeWith(sources, suspect, workload);
  const byObject = Map.groupBy(together, ({ object }) => keyOf(object));
  const objects = [...byObject.values()].flatMap((own) => changedObject(sources, own) ?? []);
  // No trigger of a rollback sees Ready pods that a Service no longer reaches.
  const isForRollback = together.every(isRelease) && status?.outage?.service === undefined;
  if (
    objects.length === 0 ||
    isForRollback ||
    objects.length < byObject.size ||
    objects.length > MAX_REVERTED
  )
    return undefined;
  const rivals = (status?.changes ?? []).filter(
    (each) => each.suspect && each.type !== 'Flag' && !byObject.has(keyOf(each)),
  );
  // New pods must find their configuration.
  const rankOf = ({ object }: ChangedObject): number => Number(object.kind === workload.kind);
  return {
    objects: objects.sort((a, b) => rankOf(a) - rankOf(b)),
    summary: together.map(changeText).join(' and ').slice(0, MAX_SUMMARY),
    doubts: [
      ...rivals.map((each) => `it may also be because ${changeClause({ ...each, fields: [] })}`),
      ...objects.flatMap((each) => doubtsAbout(sources, each, workload)),
    ],
  };
};
