// SPDX-License-Identifier: Apache-2.0
/** Turns the scope of a revert into its proposal, or into the reason why there is no way back. No I/O. */

import type { IncidentChange } from '../../../../api/incident-changes.ts';
import { because, present } from '../../../../base/domain/actions/approval-case.ts';
import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import {
  type ChangedObject,
  MAX_REVERTED,
  type RevertProposal,
} from '../../../../base/domain/actions/revert.ts';
import { protectingMark } from '../../../../base/domain/cluster/marks.ts';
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
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import { healableIn } from '../../../../kubernetes/cache/targets.ts';
import { configMapsOf, usesOf } from '../../../../kubernetes/objects/configuration.ts';
import { nameList } from '../../../safety/object-names.ts';
import {
  blamedIn,
  dependentsOf,
  dependentsText,
  isCreatedBy,
  sharedEdits,
} from '../../diagnose/changes/dependents.ts';
import { isMaintenanceSwitch } from '../../execute/shared/deploy/maintenance.ts';
import { ADAPTERS } from './adapters.ts';
import { changesAddress, decisionsIn, nameOf, pathsOf } from './changed-objects.ts';
import { changesOwnWorkload, hasNewImage, isSame, matters, type Scope } from './scope.ts';

const MAX_SUMMARY = 400;

/** A new chart version in the labels of pods, or a checksum, changes nothing by itself. */
const changesBehaviour = (scope: Scope, change: ObservedChange): boolean => {
  if (change.kind === 'Replicas' && !matters(change))
    return (
      scope.isSuspect(change) &&
      addedReplicas(change) < 0 &&
      (change.origin !== undefined || change.manager.endsWith('-apply'))
    );
  const isCosmetic =
    change.kind === 'Template' &&
    change.fields.length > 0 &&
    pathsOf([change]).every((path) =>
      /metadata\.(labels.*(chart|version)$|annotations.*checksum)/.test(path),
    ) &&
    scope.context.symptoms.every(({ outage }) => outage?.service === undefined);
  return matters(change) && !isCosmetic;
};

const isTarget = ({ context }: Scope, { ref }: WorkloadFacts): boolean =>
  healableIn(context.targets).some((each) => each.ref.uid === ref.uid);

/** Another reader of a restored ConfigMap is restarted if it has started with the edit, and a restart costs it nothing. */
const isRestarted = (scope: Scope, workload: WorkloadFacts): boolean => {
  const reaching = scope.reaching(workload);
  const edit = reaching.find(
    (each) =>
      each.loadedMs !== undefined &&
      matters(each) &&
      scope.changes.some((one) => isSame(one, each)),
  );
  return (
    edit !== undefined &&
    (workload.createdAtMs ?? 0) < edit.atMs - 1_000 &&
    !reaching.some(
      (each) =>
        each.kind === 'Template' &&
        matters(each) &&
        each.atMs > edit.atMs &&
        !scope.changes.some((one) => isSame(one, each)),
    ) &&
    (scope.isAtFault(workload) ||
      workload.readyReplicas === 0 ||
      workload.rollout?.strategy === 'RollingUpdate')
  );
};

const otherReaders = (
  scope: Scope,
  { object, mayBePruned }: ChangedObject,
  workloads: readonly WorkloadFacts[],
) => {
  if (object.kind !== 'ConfigMap' || mayBePruned) return false;
  const own = new Set(
    workloads.flatMap((each) => scope.podsOf(each).map(({ facts }) => facts.uid)),
  );
  const others = scope.context.state
    .pods(object.namespace)
    .filter((pod) => !own.has(pod.facts.uid) && configMapsOf([pod]).includes(object.name))
    .map(({ facts }) => facts.name);
  return (
    others.length > 0 &&
    `other pods read ${object.name} and are not restarted; none is known to need the new values: ${nameList(others)}`
  );
};

const withdrawnPages = ({ context }: Scope): string | false => {
  const status = context.symptoms.find(({ outage }) => hasLostPages(outage))?.outage?.status;
  return (
    status !== undefined &&
    `requests get status ${status}: if the deploy was meant to remove these pages, move them or put them behind a login, the revert publishes them again`
  );
};

/** Open connections outlast a wrong port, but a proxy follows the Service at once. */
const cutsOffRequests = ({ context: { state, symptoms }, first }: Scope, service = ''): boolean =>
  symptoms.some(({ detector }) => detector === 'ErrorRate') ||
  state.routes
    .in(first.ref.namespace)
    .some(({ backends }) => backends.some((each) => each.service === service));

/** Like the check `CannotStart` of a rollback. A registry that does not respond fails the previous image too. */
const isNamedByKubernetes = (scope: Scope): boolean => {
  const { suspect, first, context } = scope;
  const isExact = ({ reason, service, doubt }: Outage): boolean =>
    doubt === undefined &&
    (reason === 'ConfigMissing' ||
      (reason === 'ImageUnavailable' && context.cause?.release?.isImageMissing === true) ||
      (['ServicePort', 'RouteBackend'].includes(reason) && cutsOffRequests(scope, service)));
  return (
    suspect.check === 'LeadsToReason' &&
    context.symptoms.some(
      (each) => subjectKey(each) === first.ref.uid && each.outage && isExact(each.outage),
    )
  );
};

const failingIn = ({ suspect, context }: Scope) => blamedIn(context.weighed, suspect);

/** The refusal for the workloads that would stay, and have come to depend on what goes back. */
const forDependents = (scope: Scope, nowMs: UnixMs) => {
  const { state, versions } = scope.context;
  const goingBack = scope.changes
    .filter((each) => each.kind === 'Template' && matters(each))
    .map(({ object }) => keyOf(object));
  const dependents = dependentsOf(sharedEdits(scope.changes), [...failingIn(scope), ...goingBack], {
    changes: state.changes,
    incidents: state.incidents(scope.first.ref.namespace),
    versions,
    nowMs,
  });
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

/** Why the revert is refused, although each object could be restored. */
const obstacleIn = (
  scope: Scope,
  workloads: readonly WorkloadFacts[],
  left: readonly ObservedChange[],
): string | undefined => {
  const foreign = workloads.find((each) => !isTarget(scope, each));
  if (foreign)
    return `${foreign.ref.kind} ${foreign.ref.name} would have to go back too, and is no target of the policy`;
  const database = workloads.find(
    (each) =>
      each !== scope.first &&
      scope.changes.some((one) => changesOwnWorkload(one, each) && hasNewImage(one)) &&
      scope
        .podsOf(each)
        .some(
          ({ facts }) =>
            facts.writableVolume &&
            facts.phase !== 'Pending' &&
            facts.createdAtMs > scope.suspected.fromMs - 1_000,
        ),
  );
  if (database)
    return `${database.ref.name} would have to go back too, and its new image may have converted the data on its volume`;
  const deleted = left.find(
    (each) =>
      each.kind === 'Template' &&
      isRemoval(each) &&
      scope.context.state.changes.snapshot(each.object) === undefined &&
      (scope.isSuspect(each) ||
        workloads.some((one) => scope.needs(one).hosts.has(each.object.name))),
  );
  if (deleted) return `${nameOf(deleted)} was deleted, and a revert creates no workload`;
  const isCrashing = scope
    .podsOf(scope.first)
    .some(({ facts }) =>
      facts.containers.some(
        ({ lastTermination }) => (lastTermination?.finishedAtMs ?? 0) > scope.suspected.fromMs,
      ),
    );
  const maintenance = scope.changes
    .flatMap(({ fields }) => fields)
    .find(({ path, how }) => how !== 'removed' && isMaintenanceSwitch(path));
  return maintenance && !isCrashing
    ? `${maintenance.path} looks like the switch of a maintenance mode, so the failures are taken as intended`
    : undefined;
};

/** New pods must find their configuration, and the suspect's are the most urgent. A Service that has changed with its pods keeps the present ones until then. */
const inOrder = (scope: Scope, objects: readonly ChangedObject[]): readonly ChangedObject[] => {
  const followsPods = scope.suspect.change.kind !== 'Service' && scope.changes.some(changesAddress);
  const rankOf = ({ object }: ChangedObject): number => {
    if (object.kind !== 'ConfigMap' && object.kind !== 'Service')
      return changesOwnWorkload({ object }, scope.first) ? 2 : 3;
    if (keyOf(object) === keyOf(scope.suspect.change.object)) return 0;
    return object.kind === 'Service' && followsPods ? 4 : 1;
  };
  return objects.toSorted((a, b) => rankOf(a) - rankOf(b));
};

const described = (scope: Scope): Pick<RevertProposal, 'summary' | 'deploy'> => {
  const [first = scope.suspected, last = first] = [scope.deploys[0], scope.deploys.at(-1)];
  const [{ manager, origin, toMs }, count] = [last, scope.deploys.length];
  const changes = scope.changes.filter((each) => matters(each) || scope.isSuspect(each));
  const summary = changes.map(changeText).join(' and ').slice(0, MAX_SUMMARY);
  // `kubectl scale` has the same field manager as a server-side apply.
  if (
    !isDeployTool(manager) ||
    (manager === 'kubectl' && changes.every(({ kind }) => kind === 'Replicas'))
  )
    return { summary };
  const lead = `${count > 1 ? `${count} deploys` : 'the deploy'} ${origin ? 'of' : 'by'} ${deployName(last)}`;
  return {
    deploy: { manager, origin, fromMs: first.fromMs, toMs, count },
    summary:
      origin || changes.length > 1 ? `${lead} changed ${nameList(changes.map(nameOf))}` : summary,
  };
};

/** Returns `undefined` if there is nothing to undo, or someone is already at it. @param rows the suspects of the Incident */
export const proposalFor = (
  scope: Scope,
  rows: readonly IncidentChange[],
  nowMs: UnixMs,
): RevertProposal | undefined => {
  if (ADAPTERS[scope.suspect.change.kind] === undefined) return undefined;
  const decisions = decisionsIn(scope);
  const causes = scope.changes.filter((each) => changesBehaviour(scope, each));
  if (causes.length === 0 || decisions.some(({ isOutdated }) => isOutdated)) return undefined;
  const found = decisions.flatMap(({ changed }) => changed ?? []);
  const workloads = [...scope.workloads].filter((each) => {
    const own = found.find((one) => changesOwnWorkload(one, each));
    if (each === scope.first || (own && !own.checksums)) return true;
    return (
      isTarget(scope, each) &&
      protectingMark(each) === null &&
      (own !== undefined || isRestarted(scope, each))
    );
  });
  const objects = found.filter(
    (each) => !each.checksums || workloads.some((one) => changesOwnWorkload(each, one)),
  );
  const keys = new Set(objects.map(({ object }) => keyOf(object)));
  const left = scope.deploys
    .flatMap(({ changes }) => changes)
    .filter((each) => matters(each) && !keys.has(keyOf(each.object)));
  const count = new Set([...keys, ...workloads.slice(1).map(({ ref }) => keyOf(ref))]).size;
  const texts = described(scope);
  const refusal = decisions.find((each) => each.refusal)?.refusal;
  if (refusal === undefined && !causes.some(({ object }) => keys.has(keyOf(object))))
    return undefined;
  const harmful = forDependents(scope, nowMs);
  if (harmful) return { ...texts, objects: [], doubts: [], ...harmful };
  const obstacle =
    count > MAX_REVERTED
      ? `${count} objects would have to go back, and a revert writes at most ${MAX_REVERTED}`
      : (obstacleIn(scope, workloads, left) ?? refusal);
  if (obstacle !== undefined) return { ...texts, objects: [], doubts: [], refusal: obstacle };
  const secrets = usesOf(workloads.flatMap((each) => scope.podsOf(each))).flatMap(
    ({ kind, name }) => (kind === 'Secret' ? name : []),
  );
  return {
    ...texts,
    objects: inOrder(scope, objects),
    workloads: workloads.map(({ ref }) => keyOf(ref)),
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
      ...rows
        .filter((each) => !keys.has(keyOf(each)))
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
