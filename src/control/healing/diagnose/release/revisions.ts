// SPDX-License-Identifier: Apache-2.0
/** The templates that a workload has had, and the one to return to. */

import { restoresTemplate } from '../../../../base/domain/actions/action-traits.ts';
import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import {
  collectionOf,
  hasOrdinals,
  isUndoneByAbort,
  workloadKind,
} from '../../../../base/domain/cluster/workload-kinds.ts';
import { DEPLOYMENTS } from '../../../../base/domain/cluster/workloads/deployment.ts';
import { ARGO_HASH, argoTemplateOf } from '../../../../kubernetes/objects/argo-rollout.ts';
import { controllerOf } from '../../../../kubernetes/objects/pod-facts.ts';
import {
  at,
  countAt,
  listAt,
  textAt,
  textsAt,
  timeAt,
} from '../../../../kubernetes/objects/raw-json.ts';
import { managersOf } from '../../../../kubernetes/objects/replica-owner.ts';
import type { Place } from '../../../gather/reads.ts';
import { labelled } from '../../../gather/workloads.ts';
import { difference, type PatchOperation, rebased } from './difference.ts';
import type { VerdictFacts } from './facts.ts';
import { furtherBack, type HealthFacts, type Revision, revisionBefore } from './last-healthy.ts';
import type { Undo } from './undo.ts';

/** What `kubectl rollout history` shows of a revision. */
export const CHANGE_CAUSE = 'kubernetes.io/change-cause';

const NO_PREVIOUS = 'has no previous revision (see `revisionHistoryLimit`)';

/** The source and target revisions of a rollback, and the patch between them. */
export interface RollbackPlan {
  /** The workload as the API server returned it. */
  readonly raw: unknown;
  /** The object that has the template: the workload, or the Deployment of its `workloadRef`. */
  readonly holder: unknown;
  readonly isAbort?: true;
  /** Another revision than `to` may have been the stable one. */
  readonly isGuess?: boolean;
  readonly from: Revision;
  readonly to: Revision;
  /** The revision that the fault began with, if more than the last release is undone. That needs approval. */
  readonly beganWith?: Revision;
  /** All revisions that the workload keeps, newest first. */
  readonly revisions: readonly Revision[];
  readonly changes: readonly PatchOperation[];
}

/** The objects that planning a rollback needs. */
export const reads = ({
  ref: { kind, namespace, name },
  podLabels,
  argo,
}: WorkloadFacts): Record<string, Place> & { readonly revisions: Place } => ({
  workload: { ...collectionOf(kind), namespace, name },
  ...(argo?.workloadRef?.kind === DEPLOYMENTS.kind && {
    holder: { ...collectionOf(DEPLOYMENTS.kind), namespace, name: argo.workloadRef.name },
    siblings: { ...collectionOf(kind), namespace },
  }),
  revisions: {
    group: 'apps',
    version: 'v1',
    namespace,
    isWhole: true,
    ...labelled(podLabels),
    resource: workloadKind(kind)?.revisions ?? 'replicasets',
  },
});

/** Removes what a controller adds to its copy of the template. */
const asWritten = (template: unknown): unknown => {
  const { 'pod-template-hash': _, ...labels } = textsAt(template, 'metadata', 'labels');
  return {
    metadata: { ...(at(template, 'metadata') as object), labels },
    spec: at(template, 'spec'),
  };
};

const revisionOf = (raw: unknown): Revision => {
  const [annotations, labels] = [
    textsAt(raw, 'metadata', 'annotations'),
    textsAt(raw, 'metadata', 'labels'),
  ];
  // A workload that was converted from the other kind may still carry that one's annotation.
  const annotated =
    annotations[
      `${ARGO_HASH in labels ? 'rollout.argoproj.io' : 'deployment.kubernetes.io'}/revision`
    ];
  return {
    number: countAt(raw, Number(annotated), 'revision'),
    hash:
      labels['pod-template-hash'] ??
      labels[ARGO_HASH] ??
      labels['controller-revision-hash'] ??
      textAt(raw, 'metadata', 'name'),
    createdAtMs: timeAt(raw, 'metadata', 'creationTimestamp') ?? Number.NaN,
    replicas: countAt(raw, 0, 'spec', 'replicas'),
    scaledAtMs: Math.max(
      0,
      ...managersOf(raw, 'replicas').map((each) => timeAt(each, 'time') ?? 0),
    ),
    isReused: Object.keys(annotations).some((name) => name.endsWith('/revision-history')),
    template:
      ARGO_HASH in labels
        ? argoTemplateOf(raw)
        : asWritten(at(at(raw, 'data') ?? raw, 'spec', 'template')),
    changeCause: annotations[CHANGE_CAUSE],
  };
};

/** Picks the revisions of a workload from a list of ReplicaSets or ControllerRevisions; newest first. */
export const revisionsOf = (list: readonly unknown[], workloadUid: string): readonly Revision[] =>
  list
    .filter((each) => controllerOf(each)?.uid === workloadUid)
    .map(revisionOf)
    .filter(({ number, template }) => number > 0 && at(template, 'spec') !== undefined)
    .toSorted((a, b) => b.number - a.number);

/**
 * The revision before a promoted one may be a canary that was aborted, and a Rollout does not record which was stable.
 * That one still had pods when the release began, and was scaled down last.
 */
const lastStable = (from: Revision, revisions: readonly Revision[]) => {
  const previous = revisions.filter((each) => each !== from);
  const running = previous
    .filter(({ replicas, scaledAtMs }) => replicas > 0 || scaledAtMs >= from.createdAtMs)
    .toSorted((a, b) => b.replicas - a.replicas || b.scaledAtMs - a.scaledAtMs);
  const isFirst = previous.length === 1 && from.number === 2;
  return { to: running[0] ?? previous[0], isGuess: running.length !== 1 && !isFirst };
};

/** The last stable revision may have had the fault already. */
const stableBeforeFault = (from: Revision, revisions: readonly Revision[], facts: HealthFacts) => {
  const last = lastStable(from, revisions);
  const beganWith = from.isReused ? undefined : furtherBack(revisions, facts)?.beganWith;
  if (beganWith === undefined || beganWith.number > (last.to?.number ?? 0)) return last;
  return { ...lastStable(beganWith, revisions.slice(revisions.indexOf(beganWith))), beganWith };
};

/** An abort is preferred: the controller then rolls back by itself, and GitOps tools do not manage a status. */
const planForArgo = (
  raw: unknown,
  referenced: unknown,
  revisions: readonly Revision[],
  facts: HealthFacts,
): RollbackPlan | string => {
  const [from, stable] = ['currentPodHash', 'stableRS'].map((field) =>
    revisions.find(({ hash }) => hash === textAt(raw, 'status', field)),
  );
  if (at(raw, 'status', 'abort') === true) return 'is already aborted';
  if (from === undefined || stable === undefined) return 'has no stable revision';
  const holder = referenced ?? raw;
  const plan = { raw, holder, from, revisions };
  if (from !== stable) {
    const changes: PatchOperation[] = [{ op: 'add', path: '/status/abort', value: true }];
    // A pending full promotion overrides an abort (argo-rollouts#4461).
    if (at(raw, 'status', 'promoteFull') === true)
      changes.push({ op: 'remove', path: '/status/promoteFull' });
    return { ...plan, to: stable, isAbort: true, changes };
  }
  if (at(raw, 'spec', 'workloadRef') !== undefined && holder === raw)
    return 'has a `workloadRef` that is not an existing Deployment: revert the template there';
  const { to, ...how } = stableBeforeFault(from, revisions, {
    ...facts,
    read: { workload: holder },
  });
  if (to === undefined) return NO_PREVIOUS;
  const written = at(holder, 'spec', 'template');
  const restored = rebased(written, from.template, to.template);
  return { ...plan, to, ...how, changes: difference(written, restored, '/spec/template') };
};

/** The command that brings a workload to one of its revisions. */
export const undoCommand = (
  { kind, name, namespace }: WorkloadFacts['ref'],
  { number }: Revision,
): string =>
  `kubectl ${isUndoneByAbort(kind) ? 'argo rollouts undo ' : `rollout undo ${kind.toLowerCase()}/`}${name} -n ${namespace} --to-revision=${number}`;

/** The controller copies the Deployment's annotations to the ReplicaSet that it returns to. */
const changeCauseBack = (raw: unknown, to: Revision): readonly PatchOperation[] => {
  const annotations = at(raw, 'metadata', 'annotations');
  const path = `/metadata/annotations/${CHANGE_CAUSE.replace('/', '~1')}`;
  return annotations === undefined
    ? []
    : difference(at(annotations, CHANGE_CAUSE), to.changeCause, path);
};

/**
 * Without a `rollingUpdate` section a StatefulSet recreates a pod from `status.currentRevision`, which is the bad
 * one once its rollout has finished. The default partition, written out, makes it use the template.
 */
const recreateFromTemplate = (raw: unknown, to: Revision): readonly PatchOperation[] => {
  const strategy = at(raw, 'spec', 'updateStrategy');
  return textAt(strategy, 'type') === 'RollingUpdate' &&
    at(strategy, 'rollingUpdate') === undefined &&
    textAt(raw, 'status', 'currentRevision') !== to.hash
    ? [{ op: 'add', path: '/spec/updateStrategy/rollingUpdate', value: { partition: 0 } }]
    : [];
};

type Records = Partial<Pick<VerdictFacts, 'history' | 'record'>>;

/** Returns whether an earlier rollback has left a revision. Nothing else shows that a StatefulSet is back at one. */
export const wasRolledBack = (revision: Revision, { history = [], record }: Records): boolean =>
  history.some(
    ({ name, action, phase, actedAtMs, createdAtMs }) =>
      restoresTemplate(action) &&
      name !== record?.name &&
      phase !== 'Blocked' &&
      actedAtMs !== null &&
      createdAtMs >= revision.createdAtMs,
  );

/** Plans the rollback, or returns why there is none, as a clause about the workload. */
export const planRollback = ({
  read = {},
  workload: { ref, update },
  peers = [],
  ...records
}: Pick<VerdictFacts, 'read'> &
  HealthFacts &
  Records & { readonly workload: Pick<WorkloadFacts, 'ref'> & Partial<WorkloadFacts> }):
  | RollbackPlan
  | string => {
  const raw = at(read, 'workload');
  const revisions = revisionsOf(listAt(read, 'revisions'), ref.uid);
  if (isUndoneByAbort(ref.kind))
    return planForArgo(raw, at(read, 'holder'), revisions, { ...records, peers });
  const [newest, ...previous] = revisions;
  const before = newest && revisionBefore(newest, revisions);
  if (newest === undefined || before === undefined) return NO_PREVIOUS;
  const isReused =
    newest.isReused ||
    wasRolledBack(newest, records) ||
    previous.some(({ createdAtMs }) => createdAtMs > newest.createdAtMs);
  // Pods below a partition are old on purpose.
  const further =
    isReused || update?.partition ? undefined : furtherBack(revisions, { ...records, read, peers });
  const to = further?.to ?? before;
  const changes = [
    ...difference(at(raw, 'spec', 'template'), to.template, '/spec/template'),
    ...(hasOrdinals(ref.kind) ? recreateFromTemplate(raw, to) : changeCauseBack(raw, to)),
  ];
  // The ReplicaSet of a release that comes again is older than its rollout, which only its pods date.
  const isAgain = isReused && newest.createdAtMs > to.createdAtMs;
  const started = peers
    .filter(({ templateHash, deleting }) => isAgain && templateHash === newest.hash && !deleting)
    .map(({ createdAtMs }) => createdAtMs);
  const createdAtMs =
    started.length === 0 ? newest.createdAtMs : started.reduce((a, b) => Math.min(a, b));
  const from = { ...newest, isReused, createdAtMs };
  return { raw, holder: raw, from, to, revisions, changes, ...further };
};

/** The revisions between the present one and the one that a rollback returns to, newest first. */
export const skippedBy = ({
  from,
  to,
  revisions,
}: Pick<RollbackPlan, 'from' | 'to' | 'revisions'>): readonly Revision[] =>
  revisions.filter(({ number }) => number > to.number && number < from.number);

export const undoOf = (
  { from, to, raw, revisions }: RollbackPlan,
  facts: Pick<Undo, 'nowMs' | 'workload' | 'peers' | 'release' | 'deploy' | 'rawTarget'>,
): Undo => ({
  ...facts,
  raw,
  from: from.template,
  to: to.template,
  fromMs: from.createdAtMs,
  previousMs: to.createdAtMs,
  skipped: skippedBy({ from, to, revisions }).map(({ template, createdAtMs }, index, all) => ({
    from: template,
    fromMs: createdAtMs,
    untilMs: (all[index - 1] ?? from).createdAtMs,
  })),
  isNew: ({ templateHash }) => templateHash === from.hash,
});
