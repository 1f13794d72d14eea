// SPDX-License-Identifier: Apache-2.0
/** Turns a suspect change of an Incident into the proposal to revert it. No I/O. */

import type { Incident } from '../../../../api/incident.ts';
import type { IncidentChange } from '../../../../api/incident-changes.ts';
import {
  changeClause,
  changeText,
  fieldText,
  isEdit,
  isOwnChange,
  isRestartOnly,
  type ObservedChange,
} from '../../../../base/domain/change.ts';
import type { WorkloadRef } from '../../../../base/domain/entity.ts';
import {
  type ChangedObject,
  MAX_REVERTED,
  type RevertProposal,
} from '../../../../base/domain/revert.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { configMapsOf } from '../../../../kubernetes/objects/configuration.ts';
import { nameList } from '../../../safety/object-names.ts';
import { isSameChange, rowOf } from '../../diagnose/changes/rows.ts';
import { DEPLOY_MS, isDeployTool, isSameDeploy } from '../../execute/shared/deploy/halves.ts';
import { ADAPTERS, isRevertibleWorkload } from './adapters.ts';
import { checksumAt } from './fields.ts';
import type { HealthyVersions } from './healthy-versions.ts';

const CREDENTIAL = /passw|pass$|pwd|secret|token|credential|key$/i;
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

/**
 * A variable changes only when its container starts, so a sound edit may be missing from the healthy version. It stays
 * if a Ready pod has started with it, or if it may have rotated a password. Any other may be the real cause.
 */
const earlierEdits = (
  { state }: Sources,
  changed: ChangedObject,
  together: readonly ObservedChange[],
  workload: WorkloadRef,
) => {
  const isOwn = ({ object }: ObservedChange): boolean => keyOf(object) === keyOf(changed.object);
  const own = together.filter(isOwn);
  const starts = state
    .podsOf(workload.uid)
    .flatMap(({ facts }) => (facts.ready ? facts.createdAtMs : []));
  const edits = state.changes
    .in(workload.namespace, changed.healthy.sinceMs)
    .filter((each) => isOwn(each) && isOfSingleKeys(each) && !isOwnChange(each))
    .filter(({ atMs }) => own.every(isOfSingleKeys) && atMs < changed.atMs);
  const lastEdits = new Map(
    edits.flatMap(({ fields, atMs }) => fields.map(({ path }) => [path, atMs] as const)),
  );
  const paths = [...lastEdits.keys()].filter(
    (path) => ![...pathsOf(own), ...changed.keptPaths].includes(path),
  );
  const { kept = [], undone = [] } = Object.groupBy(paths, (path) =>
    CREDENTIAL.test(path) ||
    starts.some(
      (ms) => ms > (lastEdits.get(path) ?? 0) - 1_000 && ms < changed.atMs - DEPLOY_MS.usual,
    )
      ? 'kept'
      : 'undone',
  );
  return {
    changed: { ...changed, keptPaths: [...changed.keptPaths, ...kept] },
    doubts: [
      undone.length > 0 && `an earlier edit of ${nameList(undone)} is undone too`,
      kept.length > 0 && `an earlier edit of ${nameList(kept)} stays`,
    ].filter((each) => each !== false),
  };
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

/** Returns the newest change of each object that was written with a suspect: those that reach the workload, and others. */
const madeWith = (
  { state }: Sources,
  suspect: ObservedChange,
  workload: WorkloadRef,
  suspects: readonly IncidentChange[],
) => {
  const reached = new Set(state.changes.of(workload, 0).map(sourceOf));
  // A poll finds the deletion of a ConfigMap late.
  const fromMs = suspect.earliestMs ?? suspect.atMs;
  const isNear = ({ atMs, earliestMs = atMs }: ObservedChange): boolean =>
    atMs >= fromMs - DEPLOY_MS.usual && earliestMs <= suspect.atMs + DEPLOY_MS.usual;
  const isOtherSuspect = (change: ObservedChange): boolean =>
    sourceOf(change) !== sourceOf(suspect) &&
    isSameDeploy(change, suspect) &&
    suspects.some((row) =>
      isSameChange(rowOf({ change: { ...change, effectiveMs: null }, workload }), row),
    );
  const near = state.changes
    .in(workload.namespace, fromMs - DEPLOY_MS.slow)
    .filter((each) => isNear(each) || isOtherSuspect(each))
    .filter((each) => reached.has(sourceOf(each)) || isSameDeploy(each, suspect, Infinity))
    .filter((each) => !isRelease(each) || matters(each));
  const newest = [...new Map([suspect, ...near].map((each) => [sourceOf(each), each])).values()];
  const { together = [], foreign = [] } = Object.groupBy(newest.filter(matters), (each) =>
    reached.has(sourceOf(each)) ? 'together' : 'foreign',
  );
  return { together, foreign };
};

/** The changes that the same deploy has made to the workload itself, and that do not matter on their own. */
const besides = (
  { state }: Sources,
  together: readonly ObservedChange[],
  workload: WorkloadRef,
): readonly ObservedChange[] =>
  state.changes
    .of(workload, 0)
    .filter(
      (each) =>
        keyOf(each.object) === keyOf(workload) &&
        !matters(each) &&
        together.some(
          (one) =>
            one.kind === 'ConfigMap' &&
            isSameDeploy(each, one) &&
            each.atMs >= one.atMs - DEPLOY_MS.usual,
        ),
    );

/**
 * If the checksum stayed, the next deploy would write the bad value again and start no pod, so that nothing fails until
 * all pods are replaced.
 */
const checksumsOf = (
  { state, versions }: Sources,
  changes: readonly ObservedChange[],
): readonly ChangedObject[] => {
  const checksums = pathsOf(changes).filter((path) => checksumAt(path) === 'ConfigMap');
  return changes.slice(0, 1).flatMap(({ object, manager, atMs }) => {
    if (checksums.length === 0 || !isRevertibleWorkload(object.kind)) return [];
    // Without a healthy version the annotation is removed, which the next deploy notices as well.
    const healthy = versions.before(object, atMs) ?? { manifest: '{}', sinceMs: 0, isLoaded: true };
    return {
      object,
      kinds: ['Template'],
      manager,
      atMs,
      healthy,
      snapshot: state.changes.snapshot(object),
      keptPaths: [],
      checksums,
    };
  });
};

const summaryOf = (changes: readonly ObservedChange[]): string =>
  changes.map(changeText).join(' and ').slice(0, MAX_SUMMARY);

/** A proposal that is refused with the command of the deploy's own tool. */
const leftToOwner = (
  suspect: ObservedChange,
  left: readonly Pick<ObservedChange, 'object'>[],
): RevertProposal | undefined => {
  const names = left
    .filter(({ object }) => keyOf(object) !== keyOf(suspect.object))
    .map(({ object }) => `${object.kind} ${object.name}`);
  return names.length > 0 && isDeployTool(suspect.manager) && !isRelease(suspect)
    ? {
        objects: [],
        summary: summaryOf([suspect]),
        doubts: [],
        leftOut: { what: nameList([...new Set(names)]), manager: suspect.manager },
      }
    : undefined;
};

/** Changes that were made together are reverted together or not at all. A release alone is left to `rollback`. */
export const proposalFor = (
  sources: Sources,
  { status }: Incident,
  suspect: ObservedChange,
  workload: WorkloadRef,
): RevertProposal | undefined => {
  if (!matters(suspect)) return undefined;
  const suspects = status?.changes?.filter((each) => each.suspect && each.type !== 'Flag') ?? [];
  const { together, foreign } = madeWith(sources, suspect, workload, suspects);
  // No trigger of a rollback sees Ready pods that a Service no longer reaches.
  if (together.length === 0 || (together.every(isRelease) && status?.outage?.service === undefined))
    return undefined;
  const byObject = Map.groupBy(together, ({ object }) => keyOf(object));
  const found = [...byObject.values()]
    .flatMap((own) => changedObject(sources, own) ?? [])
    .map((each) => earlierEdits(sources, each, together, workload));
  const minor = besides(sources, together, workload);
  const objects = [
    ...found.map(({ changed }) => changed),
    ...(byObject.has(keyOf(workload)) ? [] : checksumsOf(sources, minor)),
  ];
  const left = [
    ...foreign,
    ...together.filter(
      (each) => !objects.some(({ object }) => keyOf(object) === keyOf(each.object)),
    ),
    ...objects.slice(MAX_REVERTED),
  ];
  // Once the suspect was changed again, the owner's command would undo that fix.
  if (left.length > 0) return changedObject(sources, [suspect]) && leftToOwner(suspect, left);
  const staying = minor
    .flatMap(({ fields }) => fields)
    .filter(({ path }) => path === 'spec.replicas' || checksumAt(path) === 'Secret');
  // New pods must find their configuration.
  const rankOf = ({ object }: ChangedObject): number => Number(object.kind === workload.kind);
  return {
    objects: objects.sort((a, b) => rankOf(a) - rankOf(b)),
    summary: summaryOf(together),
    doubts: [
      ...found.flatMap(({ doubts }) => doubts),
      ...staying.map((each) => `the same deploy changed ${fieldText(each)}, which stays`),
      ...suspects
        .filter((each) => !objects.some(({ object }) => keyOf(object) === keyOf(each)))
        .map((each) => `it may also be because ${changeClause({ ...each, fields: [] })}`),
      ...objects.flatMap((each) => doubtsAbout(sources, each, workload)),
    ],
  };
};
