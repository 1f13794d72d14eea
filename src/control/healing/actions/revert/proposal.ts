// SPDX-License-Identifier: Apache-2.0
/**
 * Turns the scope of a revert into a proposal: the objects to restore in their order, the workloads that take part, and
 * the doubts for an approver. If there is no way back, the proposal has a refusal instead of objects.
 */

import type { IncidentChange } from '../../../../api/incident-changes.ts';
import { because, present } from '../../../../base/domain/actions/approval-case.ts';
import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import {
  type ChangedObject,
  MAX_REVERTED,
  type RevertProposal,
} from '../../../../base/domain/actions/revert.ts';
import { protectingMark } from '../../../../base/domain/cluster/marks.ts';
import { isRestorable } from '../../../../base/domain/cluster/restorable-kinds.ts';
import {
  changeClause,
  changeText,
  isRemoval,
  type ObservedChange,
} from '../../../../base/domain/diagnosis/change.ts';
import { addedReplicas } from '../../../../base/domain/diagnosis/changes/outage-fit.ts';
import { deployName, isDeployTool } from '../../../../base/domain/diagnosis/deploy.ts';
import { subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { hasLostPages, type Outage } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { BACKLOG } from '../../../../base/domain/telemetry/queue.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import { configMapsOf, usesOf } from '../../../../kubernetes/objects/configuration.ts';
import { nameList } from '../../../safety/object-names.ts';
import { Peers } from '../../detect/investigate/peers.ts';
import {
  blamedIn,
  dependentsOf,
  dependentsText,
  isCreatedBy,
  sharedEdits,
} from '../../diagnose/changes/dependents.ts';
import { isMaintenanceSwitch } from '../../execute/shared/deploy/maintenance.ts';
import { ROUNDING_MS } from '../../execute/shared/deploy/timestamps.ts';
import { changesAddress, decisionsIn, nameOf, pathsOf } from './changed-objects.ts';
import { changesWorkload, hasNewImage, isTarget, needsUndo, type Scope } from './scope.ts';

const MAX_SUMMARY = 400;

/**
 * Whether a change could cause a fault by itself. An ordinary scaling can only if it is a suspect scale-down from a
 * manifest. A new chart version in the pods' labels, or a checksum, cannot, unless a Service has an outage: its
 * selector may use that label.
 */
export const changesBehaviour = (scope: Scope, change: ObservedChange): boolean => {
  if (change.kind === 'Replicas' && !needsUndo(change)) {
    const isFromManifest = change.origin !== undefined || change.manager.endsWith('-apply');
    return scope.isSuspect(change) && addedReplicas(change) < 0 && isFromManifest;
  }
  const isCosmetic =
    change.kind === 'Template' &&
    change.fields.length > 0 &&
    pathsOf([change]).every((path) =>
      // A label whose name ends in `chart` or `version`, or an annotation with `checksum` in its name.
      /metadata\.(labels.*(chart|version)$|annotations.*checksum)/.test(path),
    ) &&
    scope.context.symptoms.every(({ outage }) => outage?.service === undefined);
  return needsUndo(change) && !isCosmetic;
};

/**
 * Whether another workload that reads a restored ConfigMap is restarted too. It must have started with the edit, and
 * have run in its present version without it. And the restart must cost nothing: the workload fails already, or
 * replaces its pods one by one.
 */
const isRestarted = (scope: Scope, workload: WorkloadFacts): boolean => {
  const reaching = scope.reaching(workload);
  const edit = reaching.find(
    (each) => each.loadedMs !== undefined && needsUndo(each) && scope.has(each),
  );
  if (edit === undefined) return false;
  const existedBefore = (workload.createdAtMs ?? 0) < edit.atMs - ROUNDING_MS;
  const keepsLaterRelease = reaching.some(
    (each) =>
      each.kind === 'Template' && needsUndo(each) && each.atMs > edit.atMs && !scope.has(each),
  );
  // A workload that was created or released since the edit may need the new values.
  if (!existedBefore || keepsLaterRelease) return false;
  return (
    scope.isAtFault(workload) ||
    workload.readyReplicas === 0 ||
    workload.rollout?.strategy === 'RollingUpdate'
  );
};

/** Warns of pods outside the revert that read a restored ConfigMap. */
const otherReaders = (
  scope: Scope,
  { object, mayBePruned }: ChangedObject,
  workloads: readonly WorkloadFacts[],
) => {
  if (object.kind !== 'ConfigMap' || mayBePruned) return false;
  const revertedPods = new Set(
    workloads.flatMap((each) => scope.podsOf(each).map(({ facts }) => facts.uid)),
  );
  const others = scope.context.state
    .pods(object.namespace)
    .filter((pod) => !revertedPods.has(pod.facts.uid) && configMapsOf([pod]).includes(object.name))
    .map(({ facts }) => facts.name);
  return (
    others.length > 0 &&
    `other pods read ${object.name} and are not restarted; none is known to need the new values: ${nameList(others)}`
  );
};

/** Warns that pages which now respond with an error status may have been removed or denied on purpose. */
const withdrawnPages = ({ context }: Scope): string | false => {
  const { outage } = context.symptoms.find((each) => hasLostPages(each.outage)) ?? {};
  const { status } = outage?.shift ?? outage ?? {};
  return (
    status !== undefined &&
    `requests get status ${status}: if the deploy was meant to deny them, or to remove or move these pages, the undo lets them through again`
  );
};

/**
 * Whether a wrong port of a Service is known to fail requests. Open connections outlast the change, so it may do no
 * harm yet. It does if errors are measured, or if a route leads to the Service, since a proxy follows the change at
 * once.
 */
const cutsOffRequests = ({ context: { state, symptoms }, first }: Scope, service = ''): boolean =>
  symptoms.some(({ detector }) => detector === 'ErrorRate') ||
  state.routes
    .in(first.ref.namespace)
    .some(({ backends }) => backends.some((each) => each.service === service));

/**
 * Whether Kubernetes itself reports why the workload is down, and the suspect leads to exactly that reason. For a
 * failed pull, the image must be missing: a registry that does not respond fails the previous image too.
 */
const isNamedByKubernetes = (scope: Scope): boolean => {
  const { suspect, first, context } = scope;
  const isExact = ({ reason, service, doubt }: Outage): boolean => {
    if (doubt !== undefined) return false;
    if (reason === 'ConfigMissing') return true;
    if (reason === 'ImageUnavailable') return context.cause?.release?.isImageMissing === true;
    return ['ServicePort', 'RouteBackend'].includes(reason) && cutsOffRequests(scope, service);
  };
  return (
    suspect.check === 'LeadsToReason' &&
    context.symptoms.some(
      (each) => subjectKey(each) === first.ref.uid && each.outage && isExact(each.outage),
    )
  );
};

/** The workloads that the diagnosis blames, as `Kind/name`. */
const failingIn = ({ suspect, context }: Scope) => blamedIn(context.weighed, suspect);

/** The refusal for the workloads that would stay, and have come to depend on what goes back. */
const refusalForDependents = (scope: Scope, nowMs: UnixMs) => {
  const { state, versions } = scope.context;
  const goingBack = scope.changes
    .filter((each) => each.kind === 'Template' && needsUndo(each))
    .map(({ object }) => keyOf(object));
  const dependents = dependentsOf(sharedEdits(scope.changes), [...failingIn(scope), ...goingBack], {
    changes: state.changes,
    incidents: state.incidents(scope.first.ref.namespace),
    versions,
    nowMs,
  });
  // Whether the dependents came with the undone deploys, so that the deploy tool's own undo covers them.
  const ownsDependents = dependents.every((dependent) => {
    const last = scope.log.findLast(
      (each) => each.kind === 'Template' && keyOf(each.object) === keyOf(dependent.workload),
    );
    return last
      ? scope.isDeployed(last)
      : scope.deploys.some((each) => isCreatedBy(dependent, each));
  });
  const refusal = dependentsText(dependents);
  return refusal && { refusal, dependents, ownsDependents };
};

/** Whether the deploy has given a workload a new image, and a new pod has run on a writable volume. */
const mayHaveConvertedData = (scope: Scope, workload: WorkloadFacts): boolean =>
  scope.changes.some((each) => changesWorkload(each, workload) && hasNewImage(each)) &&
  scope
    .podsOf(workload)
    .some(
      ({ facts }) =>
        facts.writableVolume &&
        facts.phase !== 'Pending' &&
        facts.createdAtMs > scope.suspected.fromMs - ROUNDING_MS,
    );

const isWorkloadDeletion = ({ context }: Scope, change: ObservedChange): boolean =>
  change.kind === 'Template' &&
  isRemoval(change) &&
  context.state.changes.snapshot(change.object) === undefined;

const hasCrashedSinceDeploy = (scope: Scope): boolean =>
  scope
    .podsOf(scope.first)
    .flatMap(({ facts }) => facts.containers)
    .some(({ lastTermination }) => (lastTermination?.finishedAtMs ?? 0) > scope.suspected.fromMs);

/**
 * Says why the revert is refused as a whole, even if each object could be restored.
 * @param leftChanges the changes of the undone deploys that would stay
 */
const obstacleIn = (
  scope: Scope,
  workloads: readonly WorkloadFacts[],
  leftChanges: readonly ObservedChange[],
): string | undefined => {
  const nonTarget = workloads.find((each) => !isTarget(scope, each));
  if (nonTarget)
    return `${nonTarget.ref.kind} ${nonTarget.ref.name} would have to go back too, and is no target of the policy`;
  // The first workload and its twins are not refused here: the preconditions check their data more exactly.
  const database = workloads.find(
    (each) =>
      each !== scope.first && !scope.isChangedAlike(each) && mayHaveConvertedData(scope, each),
  );
  if (database)
    return `${database.ref.name} would have to go back too, and its new image may have converted the data on its volume`;
  const isNeeded = (change: ObservedChange): boolean =>
    scope.isSuspect(change) ||
    workloads.some((each) => scope.needs(each).hosts.has(change.object.name));
  const deleted = leftChanges.find((each) => isWorkloadDeletion(scope, each) && isNeeded(each));
  if (deleted) return `${nameOf(deleted)} was deleted, and a revert creates no workload`;
  const maintenance = scope.changes
    .flatMap(({ fields }) => fields)
    .find(({ path, how }) => how !== 'removed' && isMaintenanceSwitch(path));
  // A maintenance mode rejects requests, but crashes no pod. So after a crash, the setting is treated like any other.
  return maintenance && !hasCrashedSinceDeploy(scope)
    ? `${maintenance.path} looks like the switch of a maintenance mode, so the failures are taken as intended`
    : undefined;
};

/**
 * New pods must find their configuration, so that goes first, and the suspect's pods are the most urgent. A Service
 * that has changed together with its pods goes last, so that it selects the present pods until then.
 */
const WRITE_ORDER = {
  suspectConfiguration: 0,
  configuration: 1,
  firstWorkload: 2,
  otherWorkload: 3,
  serviceAfterPods: 4,
} as const;

const inOrder = (scope: Scope, objects: readonly ChangedObject[]): readonly ChangedObject[] => {
  const followsPods = scope.suspect.change.kind !== 'Service' && scope.changes.some(changesAddress);
  const rankOf = ({ object }: ChangedObject): number => {
    if (object.kind !== 'ConfigMap' && object.kind !== 'Service')
      return changesWorkload({ object }, scope.first)
        ? WRITE_ORDER.firstWorkload
        : WRITE_ORDER.otherWorkload;
    if (keyOf(object) === keyOf(scope.suspect.change.object))
      return WRITE_ORDER.suspectConfiguration;
    return object.kind === 'Service' && followsPods
      ? WRITE_ORDER.serviceAfterPods
      : WRITE_ORDER.configuration;
  };
  return objects.toSorted((a, b) => rankOf(a) - rankOf(b));
};

/** Summarizes what is undone. `deploy` is set only if a deploy tool made the change, and not for an edit by hand. */
const describeDeploy = (scope: Scope): Pick<RevertProposal, 'summary' | 'deploy'> => {
  const first = scope.deploys[0] ?? scope.suspected;
  const last = scope.deploys.at(-1) ?? first;
  const { manager, origin, toMs } = last;
  const count = scope.deploys.length;
  const changes = scope.changes.filter((each) => needsUndo(each) || scope.isSuspect(each));
  const summary = changes.map(changeText).join(' and ').slice(0, MAX_SUMMARY);
  // `kubectl scale` has the same field manager as a server-side apply.
  const isScaledByHand = manager === 'kubectl' && changes.every(({ kind }) => kind === 'Replicas');
  if (!isDeployTool(manager) || isScaledByHand) return { summary };
  const subject = `${count > 1 ? `${count} deploys` : 'the deploy'} ${origin ? 'of' : 'by'} ${deployName(last)}`;
  return {
    deploy: { manager, origin, fromMs: first.fromMs, toMs, count },
    summary:
      origin || changes.length > 1
        ? `${subject} changed ${nameList(changes.map(nameOf))}`
        : summary,
  };
};

/**
 * Whether a workload of the scope is part of the revert. The first always is, and so is one whose template or replicas
 * go back. One that would only be restarted, or get its checksums back, is left out if it is protected or no target.
 */
const takesPart = (
  scope: Scope,
  workload: WorkloadFacts,
  restorable: readonly ChangedObject[],
): boolean => {
  if (workload === scope.first) return true;
  const changed = restorable.find((each) => changesWorkload(each, workload));
  if (changed && !changed.checksums) return true;
  if (!isTarget(scope, workload) || protectingMark(workload) !== null) return false;
  return changed !== undefined || isRestarted(scope, workload);
};

/** Names the workers that are twins or have a backlog. No request fails while their pods are stopped: their work only waits. */
const workersAmong = (scope: Scope, workloads: readonly WorkloadFacts[]) => {
  const behind = scope.context.symptoms
    .filter(({ detector }) => detector === BACKLOG)
    .map(subjectKey);
  const workers = workloads
    .filter((each) => scope.isChangedAlike(each) || behind.includes(each.ref.uid))
    .filter(({ ref }) => {
      const peers = new Peers(scope.context.state, ref.namespace);
      const peer = peers.find(ref.uid);
      return peer !== undefined && peers.isWorker(peer);
    });
  return workers.length > 0 && { workers: workers.map(({ ref }) => keyOf(ref)) };
};

/**
 * Builds the proposal, or one with a refusal if there is no way back. Returns `undefined` if a revert is beside the
 * point: the suspect is of a kind that is never written, no possible cause would go back, or someone has changed a
 * suspect again.
 * @param rows the suspects of the Incident
 */
export const proposalFor = (
  scope: Scope,
  rows: readonly IncidentChange[],
  nowMs: UnixMs,
): RevertProposal | undefined => {
  if (!isRestorable(scope.suspect.change.object.kind)) return undefined;
  const decisions = decisionsIn(scope);
  const causes = scope.changes.filter((each) => changesBehaviour(scope, each));
  if (causes.length === 0 || decisions.some(({ isOutdated }) => isOutdated)) return undefined;

  // Select the workloads that take part, and the objects to restore.
  const restorable = decisions.flatMap(({ changed }) => changed ?? []);
  const workloads = [...scope.workloads].filter((each) => takesPart(scope, each, restorable));
  const objects = restorable.filter(
    (each) => !each.checksums || workloads.some((one) => changesWorkload(each, one)),
  );
  const restoredKeys = new Set(objects.map(({ object }) => keyOf(object)));
  const left = scope.deploys
    .flatMap(({ changes }) => changes)
    .filter((each) => needsUndo(each) && !restoredKeys.has(keyOf(each.object)));
  // Each further workload counts as a write too, since it may be restarted.
  const writeCount = new Set([...restoredKeys, ...workloads.slice(1).map(({ ref }) => keyOf(ref))])
    .size;
  const texts = describeDeploy(scope);

  // Check whether there is a way back.
  const refusal = decisions.find((each) => each.refusal)?.refusal;
  // Nothing that could be the cause would go back, as when it has been restored already. That is not worth a refusal.
  if (refusal === undefined && !causes.some(({ object }) => restoredKeys.has(keyOf(object))))
    return undefined;
  // This refusal comes first, because the others advise undoing the deploy by hand, which would break the dependents.
  const dependentsRefusal = refusalForDependents(scope, nowMs);
  if (dependentsRefusal) return { ...texts, objects: [], doubts: [], ...dependentsRefusal };
  const obstacle =
    writeCount > MAX_REVERTED
      ? `${writeCount} objects would have to go back, and a revert writes at most ${MAX_REVERTED}`
      : (obstacleIn(scope, workloads, left) ?? refusal);
  if (obstacle !== undefined) return { ...texts, objects: [], doubts: [], refusal: obstacle };

  // Propose the revert, with what the approver has to weigh.
  const secrets = usesOf(workloads.flatMap((each) => scope.podsOf(each))).flatMap(
    ({ kind, name }) => (kind === 'Secret' ? name : []),
  );
  return {
    ...texts,
    objects: inOrder(scope, objects),
    workloads: workloads.map(({ ref }) => keyOf(ref)),
    ...workersAmong(scope, workloads),
    failing: failingIn(scope),
    suspects: rows.map(keyOf),
    ...(isNamedByKubernetes(scope) && { isNamedByKubernetes: true as const }),
    doubts: present([
      because('MayBeIntended', withdrawnPages(scope)),
      because(
        'PartialUndo',
        left.length > 0 && `it leaves ${nameList(left.map(nameOf))}, which the same deploy changed`,
      ),
      ...decisions.flatMap(({ doubts = [] }) => doubts),
      // Each suspect that stays may be the real cause. A newly created ConfigMap is not, as it acts only through a
      // template.
      ...rows
        .filter((each) => !restoredKeys.has(keyOf(each)))
        .filter(({ type, operation }) => type !== 'ConfigMap' || operation !== 'Created')
        .map((each) =>
          because('OtherCause', `it may also be because ${changeClause({ ...each, fields: [] })}`),
        ),
      ...objects.map((each) => because('PartialUndo', otherReaders(scope, each, workloads))),
    ]),
    notes:
      texts.deploy && secrets.length > 0
        ? [`Secret ${nameList(secrets)} may have changed too, and is neither read nor restored`]
        : [],
  };
};
