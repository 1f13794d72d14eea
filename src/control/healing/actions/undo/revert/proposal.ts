// SPDX-License-Identifier: Apache-2.0
/**
 * Turns the scope of a revert into a proposal: the objects to restore in their order, the workloads that take part, and
 * the doubts for an approver. If there is no way back, the proposal has a refusal instead of objects.
 */

import type { IncidentChange } from '../../../../../api/incident-changes.ts';
import {
  because,
  type Clauses,
  present,
} from '../../../../../base/domain/actions/approval-case.ts';
import type { WorkloadFacts } from '../../../../../base/domain/actions/healing.ts';
import {
  type ChangedObject,
  MAX_REVERTED,
  type RevertProposal,
} from '../../../../../base/domain/actions/revert.ts';
import { protectingMark } from '../../../../../base/domain/cluster/marks.ts';
import { isRestorable, isRoute } from '../../../../../base/domain/cluster/restorable-kinds.ts';
import {
  changeClause,
  changeText,
  isRemoval,
  type ObservedChange,
} from '../../../../../base/domain/diagnosis/change.ts';
import { addedReplicas } from '../../../../../base/domain/diagnosis/changes/outage-fit.ts';
import { deployName, isDeployTool } from '../../../../../base/domain/diagnosis/deploy.ts';
import { subjectKey } from '../../../../../base/domain/evidence/evidence.ts';
import { hasLostPages, type Outage } from '../../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../../base/domain/runtime/clock.ts';
import { BACKLOG } from '../../../../../base/domain/telemetry/queue.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import { configMapsOf, usesOf } from '../../../../../kubernetes/objects/configuration.ts';
import { nameList } from '../../../../safety/object-names.ts';
import { Peers } from '../../../detect/investigate/peers.ts';
import { failingIn, obstacleForHelm, obstacleIn, refusalForDependents } from '../obstacles.ts';
import { ROUNDING_MS } from '../timestamps.ts';
import {
  changesAddress,
  decisionsIn,
  nameOf,
  pathsOf,
  type RevertDecision,
} from './changed-objects.ts';
import { throughHelm } from './helm-proposal.ts';
import { changesWorkload, isTarget, needsUndo, type Scope } from './scope.ts';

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
    `the requests that get status ${status} are let through again, although the deploy may be meant to deny them, or to remove or move their pages`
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

/**
 * New pods must find their configuration, so that goes first, and the suspect's pods are the most urgent. A Service
 * that has changed together with its pods follows them, so that it selects the present pods until then. A route goes
 * last, once its Service is back.
 */
const WRITE_ORDER = {
  suspectConfiguration: 0,
  configuration: 1,
  firstWorkload: 2,
  otherWorkload: 3,
  serviceAfterPods: 4,
  route: 5,
} as const;

const inOrder = (scope: Scope, objects: readonly ChangedObject[]): readonly ChangedObject[] => {
  const followsPods = scope.suspect.change.kind !== 'Service' && scope.changes.some(changesAddress);
  const rankOf = ({ object }: ChangedObject): number => {
    if (isRoute(object.kind)) return WRITE_ORDER.route;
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
  const changes = scope.changes.filter(
    (each) => (needsUndo(each) && each.kind !== 'Release') || scope.isSuspect(each),
  );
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

/** Says which workload the deploys have deleted, if it is a suspect or a restored workload calls it. */
const deletedWorkload = (scope: Scope, workloads: readonly WorkloadFacts[]) => {
  const deleted = scope.deployed.find(
    (change) =>
      change.kind === 'Template' &&
      isRemoval(change) &&
      scope.context.state.changes.snapshot(change.object) === undefined &&
      (scope.isSuspect(change) ||
        workloads.some((each) => scope.needs(each).hosts.has(change.object.name))),
  );
  return deleted
    ? {
        refusal: `${nameOf(deleted)} was deleted, and a revert creates no workload`,
        unrestorable: keyOf(deleted.object),
      }
    : {};
};

/** Warns of each suspect that stays. A newly created ConfigMap is none, as it acts only through a template. */
const otherCauses = (rows: readonly IncidentChange[], restoredKeys: ReadonlySet<string>) =>
  rows
    .filter((each) => !restoredKeys.has(keyOf(each)))
    .filter(({ type, operation }) => type !== 'ConfigMap' || operation !== 'Created')
    .map((each) =>
      because('OtherCause', `it may also be because ${changeClause({ ...each, fields: [] })}`),
    );

/**
 * Whether an undo is about this kind of suspect. A NetworkPolicy or a quota is a decision of its own, and what no
 * writer restores by itself counts only as a part of a deploy.
 */
const isUndoable = ({ suspect: { change }, suspected }: Scope): boolean =>
  isRestorable(change.object.kind) ||
  (['Secret', 'Release', 'Settings'].includes(change.kind) && isDeployTool(suspected.manager));

/** What a proposal is built from, whoever writes. */
interface Draft {
  readonly scope: Scope;
  /** The suspects of the Incident. */
  readonly rows: readonly IncidentChange[];
  readonly decisions: readonly RevertDecision[];
  readonly workloads: readonly WorkloadFacts[];
  readonly objects: readonly ChangedObject[];
}

const keysOf = (all: readonly Pick<ChangedObject, 'object'>[]): ReadonlySet<string> =>
  new Set(all.map(({ object }) => keyOf(object)));

const refused = (scope: Scope, why: Pick<RevertProposal, 'refusal'>): RevertProposal => ({
  ...describeDeploy(scope),
  objects: [],
  doubts: [],
  ...why,
});

const proposed = ({ scope, rows, workloads, objects }: Draft, doubts: Clauses): RevertProposal => ({
  ...describeDeploy(scope),
  objects: inOrder(scope, objects),
  workloads: workloads.slice(0, MAX_REVERTED).map(({ ref }) => keyOf(ref)),
  ...workersAmong(scope, workloads),
  failing: failingIn(scope),
  suspects: rows.map(keyOf),
  doubts: present([because('MayBeIntended', withdrawnPages(scope)), ...doubts]),
});

const byPatches = (draft: Draft): RevertProposal => {
  const { scope, rows, decisions, workloads, objects } = draft;
  const restored = keysOf(objects);
  const left = scope.deployed.filter(
    (each) => scope.mayMatter(each) && !restored.has(keyOf(each.object)),
  );
  const proposal = proposed(draft, [
    because(
      'PartialUndo',
      left.length > 0 && `it leaves ${nameList(left.map(nameOf))}, which the same deploy changed`,
    ),
    ...decisions.flatMap(({ doubts = [] }) => doubts),
    ...otherCauses(rows, restored),
    ...objects.map((each) => because('PartialUndo', otherReaders(scope, each, workloads))),
  ]);
  const secrets = usesOf(workloads.flatMap((each) => scope.podsOf(each))).flatMap(
    ({ kind, name }) => (kind === 'Secret' ? name : []),
  );
  // kube-state-metrics shows the revisions of Helm and the changes of Secrets alike.
  const maySecretsHaveChanged = proposal.deploy && !scope.suspected.helm && secrets.length > 0;
  return {
    ...proposal,
    ...(isNamedByKubernetes(scope) && { isNamedByKubernetes: true as const }),
    notes: [
      objects.filter((each) => !each.checksums && !each.mayBePruned).length > 1 &&
        'the changes that were sound go back too',
      maySecretsHaveChanged &&
        `Secret ${nameList(secrets)} may have changed too, and is neither read nor restored`,
    ].filter((each) => typeof each === 'string'),
  };
};

/** @param why what keeps our patches from restoring the revision, which is the refusal if Helm cannot either */
const byHelm = (draft: Draft, why: string, nowMs: UnixMs): RevertProposal => {
  const { scope, rows, decisions, objects } = draft;
  const deployed = keysOf(scope.deployed);
  const warnings = decisions.flatMap(({ doubts = [] }) => present(doubts));
  const proposal = proposed(draft, [
    ...warnings.filter(({ reason }) => reason !== 'PartialUndo'),
    ...otherCauses(rows, deployed),
  ]);
  const unrestorable = scope.deployed
    .map(({ object }) => object)
    .filter((object) => decisions.some((each) => each.unrestorable === keyOf(object)));
  // Helm takes back only its own writes, and nothing that has been changed again since.
  const isEnough =
    decisions.every((each) => !each.refusal || deployed.has(each.unrestorable ?? '')) &&
    scope.changes.every((each) => scope.isDeployed(each) || !changesBehaviour(scope, each));
  const request = isEnough && throughHelm(proposal, scope.deployed, unrestorable);
  if (!request) return refused(scope, { refusal: why });
  const dependents = refusalForDependents(scope, scope.deployed, nowMs);
  if (dependents) return refused(scope, dependents);
  const obstacle = obstacleForHelm(scope, objects);
  return obstacle ? refused(scope, { refusal: `${why}, and ${obstacle}` }) : request;
};

/**
 * Builds the proposal for our patches, or else for the approver's `helm`, or else one with a refusal. Returns
 * `undefined` if an undo is beside the point: no possible cause would go back, or someone has changed a suspect again.
 */
export const proposalFor = (
  scope: Scope,
  rows: Draft['rows'],
  nowMs: UnixMs,
): RevertProposal | undefined => {
  if (!isUndoable(scope)) return undefined;
  const ofObjects = decisionsIn(scope);
  const causes = scope.changes.filter((each) => changesBehaviour(scope, each));
  if (causes.length === 0 || ofObjects.some(({ isOutdated }) => isOutdated)) return undefined;

  const restorable = ofObjects.flatMap(({ changed }) => changed ?? []);
  const workloads = [...scope.workloads].filter((each) => takesPart(scope, each, restorable));
  const objects = restorable.filter(
    (each) => !each.checksums || workloads.some((one) => changesWorkload(each, one)),
  );
  const decisions: readonly RevertDecision[] = [deletedWorkload(scope, workloads), ...ofObjects];
  const restored = keysOf(objects);
  const gap = decisions.find((each) => each.refusal)?.refusal;
  // Nothing that could be the cause would go back, as when it has been restored already. That is not worth a refusal.
  if (!gap && !causes.some(({ object }) => restored.has(keyOf(object)))) return undefined;

  // This refusal comes first, because the others advise undoing the deploy by hand, which would break the dependents.
  const dependents = refusalForDependents(scope, scope.changes, nowMs);
  if (dependents) return refused(scope, dependents);
  const obstacle = obstacleIn(scope, workloads);
  if (obstacle) return refused(scope, { refusal: obstacle });

  const draft = { scope, rows, decisions, workloads, objects };
  // Each further workload counts as a write too, since it may be restarted.
  const { size } = new Set([...restored, ...workloads.slice(1).map(({ ref }) => keyOf(ref))]);
  if (size <= MAX_REVERTED) return gap ? byHelm(draft, gap, nowMs) : byPatches(draft);
  const tooMany = `${size} objects would have to go back, and a revert writes at most ${MAX_REVERTED}`;
  return byHelm({ ...draft, objects: [] }, tooMany, nowMs);
};
