// SPDX-License-Identifier: Apache-2.0
/** Finds the commits of a deploy by the times of its changes, since a ConfigMap or a Service has no revisions. */
import type { Incident } from '../../../api/incident.ts';
import { CHANGE_LIMITS, type IncidentChange } from '../../../api/incident-changes.ts';
import type { GitDeploy, IncidentSource } from '../../../api/incident-source.ts';
import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import { timeText, type UnixMs } from '../../../base/domain/runtime/clock.ts';
import { GIT_MANAGERS } from '../../../kubernetes/objects/replica-owner.ts';
import { type ReadPorts, readIfPermitted } from '../../gather/reads.ts';
import { type Application, lists, readApplication } from '../../gitops/application.ts';
import { originAfter } from '../../gitops/next-release.ts';
import { readOrigin } from '../../gitops/read-release.ts';
import { revertCommand } from '../../gitops/source-text.ts';
import { placeOf, stubOf } from '../../gitops/suspension.ts';
import type { PlannedRevert } from '../plan/planned-revert.ts';
import { findRelease, type ReleaseQuery } from './find-release.ts';

export interface DeployQuery {
  readonly deploy: GitDeploy;
  readonly firstMs: UnixMs;
  /** These are the objects of a revert, and not only the suspects. */
  readonly isPlanned: boolean;
}

type Named = GitDeploy['workload'];

const keyOf = ({ kind, name }: Named): string => `${kind}/${name}`;

/** A row of a ConfigMap has no values, so each field begins with its path. A full list may have been cut. */
const keysOf = (object: Named, suspects: readonly IncidentChange[]): { keys?: string[] } => {
  const paths = suspects
    .filter((each) => keyOf(each) === keyOf(object))
    .flatMap(({ fields }) => fields);
  const keys = paths.flatMap(
    (each) => /^(?:data|binaryData)\.([\w.-]{1,240})(?: |$)/.exec(each)?.[1] ?? [],
  );
  const isComplete = keys.length === paths.length && keys.length < CHANGE_LIMITS.fields;
  return isComplete && keys.length > 0 ? { keys: [...new Set(keys)] } : {};
};

/** Returns what Git may have changed: the objects of the planned revert, or else a suspected ConfigMap or Service. */
export const deployQuery = (
  { spec, status }: Incident,
  planned?: PlannedRevert,
): DeployQuery | undefined => {
  const suspects = status?.changes?.filter(({ suspect }) => suspect) ?? [];
  const isFromGit = ({ type, manager = '', time }: IncidentChange): boolean =>
    (type === 'ConfigMap' || type === 'Service') && GIT_MANAGERS.has(manager) && time !== undefined;
  // Other suspects may be from an earlier, good commit.
  const rows = suspects.slice(0, 1).filter(isFromGit);
  // Nothing records who has deleted an object or a field.
  const changed = planned?.objects.filter(
    ({ manager }) => manager === '' || GIT_MANAGERS.has(manager),
  );
  const objects =
    changed?.map(({ object: { kind, name }, kinds }) => ({
      kind,
      name,
      ...(kinds.includes('Replicas') && { replicas: true }),
    })) ?? rows.map(({ kind, name }) => ({ kind, name }));
  if (objects.length === 0) return undefined;
  // Of a deletion that a poll has found, the revert has the earliest possible time, and the suspect the latest.
  const suspectedMs = suspects
    .filter((each) => objects.map(keyOf).includes(keyOf(each)))
    .map(({ time = '' }) => Date.parse(time) || 0);
  const lastMs = Math.max(
    planned?.lastMs ?? Math.max(...suspectedMs),
    ...(changed ?? []).map(({ atMs }) => atMs),
  );
  // Commits in quick succession look like one deploy. Those before the first restored change are good.
  const firstMs = Math.min(
    lastMs,
    ...(changed ?? []).flatMap(({ manager, atMs }) => (manager === '' ? [] : atMs)),
  );
  const { kind, name } = planned?.workload ?? spec.subject.workload;
  const deploy = {
    workload: { kind, name },
    time: timeText(lastMs),
    objects: objects
      .map((each) => ({ ...each, ...keysOf(each, suspects) }))
      .sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1)),
  };
  return { deploy, firstMs, isPlanned: planned !== undefined };
};

/** An object that is gone names no application, so that of the workload is taken. */
const readDeployer = async (
  ports: ReadPorts,
  { objects, workload }: GitDeploy,
  { namespace }: WorkloadRef,
  argocdNamespace: string,
): Promise<Application | 'none' | 'unknown'> => {
  const applicationOf = async (object: Named) => {
    const raw = await readIfPermitted(ports, placeOf({ ...object, namespace }));
    if (raw.kind === 'unknown') return 'unknown';
    if (raw.value === null) return 'gone';
    const found = await readApplication(ports, raw.value, argocdNamespace);
    if (found.kind === 'unknown') return 'unknown';
    return typeof found.value === 'string' ? 'none' : found.value;
  };
  const gone: object[] = [];
  for (const object of objects) {
    const found = await applicationOf(object);
    if (found === 'gone') gone.push(stubOf({ ...object, namespace }));
    else if (found !== 'none') return found;
  }
  const found = gone.length > 0 ? await applicationOf(workload) : 'none';
  if (typeof found === 'string') return found === 'gone' ? 'none' : found;
  // What it still lists was deleted by hand, and not by a commit.
  return gone.some((each) => lists(found, found.raw, each)) ? 'none' : found;
};

const findDeploy = async (
  ports: ReadPorts,
  { workload: { ref }, argocdNamespace, earlier, corrected = (origin) => origin }: ReleaseQuery,
  { deploy, firstMs }: DeployQuery,
) => {
  const application = await readDeployer(ports, deploy, ref, argocdNamespace);
  if (typeof application === 'string') return application;
  const times = { previousMs: 0, firstMs, lastMs: Date.parse(deploy.time) };
  const origin = corrected(await readOrigin(ports, application, times, argocdNamespace));
  const keys = deploy.objects.map(keyOf);
  const isSequel =
    earlier?.release.deploy?.objects.some((each) => keys.includes(keyOf(each))) &&
    [undefined, earlier.release.badRevision].includes(origin.goodRevision);
  return earlier && isSequel
    ? originAfter(ports, origin, earlier, { workload: ref, isReused: true })
    : origin;
};

/** As {@link findRelease}, but a planned revert goes first, and a suspect that no release has made gets its own commit. */
export const findSource = async (
  ports: ReadPorts,
  query: ReleaseQuery,
  changed: DeployQuery | undefined,
): ReturnType<typeof findRelease> => {
  const release = await findRelease(ports, query);
  const isFound = typeof release !== 'string';
  if (changed === undefined || release === 'unknown' || (isFound && !changed.isPlanned))
    return release;
  const origin = await findDeploy(ports, query, changed);
  if (origin === 'unknown') return origin;
  if (origin === 'none' || (origin.badRevision === undefined && !changed.isPlanned)) return release;
  const { deploy } = changed;
  const hasTemplate = isFound && deploy.objects.map(keyOf).includes(keyOf(query.workload.ref));
  const { templateHash, changes } = hasTemplate ? release : { templateHash: '', changes: [] };
  const source: IncidentSource = { ...origin, deploy, templateHash, changes };
  const revert = revertCommand(source);
  return { ...source, ...(revert !== undefined && { revert }) };
};
