// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the commits behind a deploy: a set of objects that Flux or Argo CD changed together. A ConfigMap or a Service
 * has no revisions, so the times of the changes are matched with the history of the application that deployed them.
 */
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

/** The deploy whose commits are searched for. */
export interface DeployQuery {
  readonly deploy: GitDeploy;
  /** The time of its first change. `deploy.time` is that of its last. */
  readonly firstMs: UnixMs;
  /** The objects come from a planned revert, and not only from the suspect changes. */
  readonly isPlanned: boolean;
}

type Named = GitDeploy['workload'];

const kindAndName = ({ kind, name }: Named): string => `${kind}/${name}`;

/**
 * Returns the changed keys of a ConfigMap, if all of them are known. Each entry of `fields` begins with a path such as
 * `data.KEY`. A list of fields that has reached its limit may have been cut.
 */
const changedKeysOf = (object: Named, suspects: readonly IncidentChange[]): { keys?: string[] } => {
  const paths = suspects
    .filter((each) => kindAndName(each) === kindAndName(object))
    .flatMap(({ fields }) => fields);
  const keys = paths.flatMap(
    // Captures `app.yaml` from `data.app.yaml` or `binaryData.app.yaml`, up to a space or the end of the entry.
    (each) => /^(?:data|binaryData)\.([\w.-]{1,240})(?: |$)/.exec(each)?.[1] ?? [],
  );
  const isComplete = keys.length === paths.length && keys.length < CHANGE_LIMITS.fields;
  return isComplete && keys.length > 0 ? { keys: [...new Set(keys)] } : {};
};

/**
 * Returns what Git may have changed, and when: the objects of the planned revert, or else a suspected ConfigMap or
 * Service. The result is `undefined` if Git has changed none of them.
 */
export const deployQuery = (
  { spec, status }: Incident,
  planned?: PlannedRevert,
): DeployQuery | undefined => {
  const suspects = status?.changes?.filter(({ suspect }) => suspect) ?? [];
  const isFromGit = ({ type, manager = '', time }: IncidentChange): boolean =>
    (type === 'ConfigMap' || type === 'Service') && GIT_MANAGERS.has(manager) && time !== undefined;
  // Only the first suspect counts: the others may be from an earlier, good commit.
  const firstSuspectFromGit = suspects.slice(0, 1).filter(isFromGit);
  // An empty manager counts too, because nothing records who has deleted an object or a field.
  const plannedFromGit = planned?.objects.filter(
    ({ manager }) => manager === '' || GIT_MANAGERS.has(manager),
  );
  const objects =
    plannedFromGit?.map(({ object: { kind, name }, kinds }) => ({
      kind,
      name,
      ...(kinds.includes('Replicas') && { replicas: true }),
    })) ?? firstSuspectFromGit.map(({ kind, name }) => ({ kind, name }));
  if (objects.length === 0) return undefined;
  // The deploy ends with its latest change. A deletion that was found by polling has no exact time: the revert's object
  // has the earliest possible one, and the suspect the latest. So the suspects' times stand in if the plan has no end.
  const suspectedMs = suspects
    .filter((each) => objects.map(kindAndName).includes(kindAndName(each)))
    .map(({ time = '' }) => Date.parse(time) || 0);
  const lastMs = Math.max(
    planned?.lastMs ?? Math.max(...suspectedMs),
    ...(plannedFromGit ?? []).map(({ atMs }) => atMs),
  );
  // Commits in quick succession look like one deploy, but those before the first change that is restored are good. So
  // the deploy begins with that change. Deletions, which have no manager, are left out because their time is inexact.
  const firstMs = Math.min(
    lastMs,
    ...(plannedFromGit ?? []).flatMap(({ manager, atMs }) => (manager === '' ? [] : atMs)),
  );
  const { kind, name } = planned?.workload ?? spec.subject.workload;
  const deploy = {
    workload: { kind, name },
    time: timeText(lastMs),
    objects: objects
      .map((each) => ({ ...each, ...changedKeysOf(each, suspects) }))
      .sort((a, b) => (kindAndName(a) < kindAndName(b) ? -1 : 1)),
  };
  return { deploy, firstMs, isPlanned: planned !== undefined };
};

/**
 * Finds the application that deploys the objects: that of the first object that has one. A deleted object cannot name
 * its application, so the workload's is assumed. Returns `none` if Git did not deploy them, and `unknown` if a read
 * failed.
 */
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
    const read = await readApplication(ports, raw.value, argocdNamespace);
    if (read.kind === 'unknown') return 'unknown';
    return typeof read.value === 'string' ? 'none' : read.value;
  };
  const gone: object[] = [];
  for (const object of objects) {
    const application = await applicationOf(object);
    if (application === 'gone') gone.push(stubOf({ ...object, namespace }));
    else if (application !== 'none') return application;
  }
  const application = gone.length > 0 ? await applicationOf(workload) : 'none';
  if (typeof application === 'string') return application === 'gone' ? 'none' : application;
  // An object that the application still lists was deleted by hand, and not by a commit.
  return gone.some((each) => lists(application, application.raw, each)) ? 'none' : application;
};

/** Finds the good and the bad commit of a deploy in the history of its application. */
const findDeploy = async (
  ports: ReadPorts,
  { workload: { ref }, argocdNamespace, earlier, corrected = (origin) => origin }: ReleaseQuery,
  { deploy, firstMs }: DeployQuery,
) => {
  const application = await readDeployer(ports, deploy, ref, argocdNamespace);
  if (typeof application === 'string') return application;
  const times = { previousMs: 0, firstMs, lastMs: Date.parse(deploy.time) };
  const origin = corrected(await readOrigin(ports, application, times, argocdNamespace));
  const objectNames = deploy.objects.map(kindAndName);
  // A deploy continues an earlier bad one if they share an object, and no good commit is known between them.
  const sharesObject = earlier?.release.deploy?.objects.some((each) =>
    objectNames.includes(kindAndName(each)),
  );
  const hasGoodCommitBetween =
    origin.goodRevision !== undefined && origin.goodRevision !== earlier?.release.badRevision;
  const continuesEarlier = sharesObject && !hasGoodCommitBetween;
  return earlier && continuesEarlier
    ? originAfter(ports, origin, earlier, { workload: ref, isReused: true })
    : origin;
};

/**
 * Finds the source of an Incident. The deploy is preferred if a revert is planned for it, or if no release has made the
 * suspect change. Otherwise the result is that of {@link findRelease}.
 */
export const findSource = async (
  ports: ReadPorts,
  query: ReleaseQuery,
  candidate: DeployQuery | undefined,
): ReturnType<typeof findRelease> => {
  const release = await findRelease(ports, query);
  const hasRelease = typeof release !== 'string';
  if (candidate === undefined || release === 'unknown') return release;
  if (hasRelease && !candidate.isPlanned) return release;
  const origin = await findDeploy(ports, query, candidate);
  if (origin === 'unknown') return origin;
  // A deploy that is only suspected is named only if its bad commit is known.
  if (origin === 'none' || (origin.badRevision === undefined && !candidate.isPlanned))
    return release;
  const { deploy } = candidate;
  // If the workload itself is one of the deploy's objects, the source also shows the changes of its template.
  const hasTemplate =
    hasRelease && deploy.objects.map(kindAndName).includes(kindAndName(query.workload.ref));
  const { templateHash, changes } = hasTemplate ? release : { templateHash: '', changes: [] };
  const source: IncidentSource = { ...origin, deploy, templateHash, changes };
  const revert = revertCommand(source);
  return { ...source, ...(revert !== undefined && { revert }) };
};
