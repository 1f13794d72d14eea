// SPDX-License-Identifier: Apache-2.0
/**
 * The Argo Rollouts controller with a canary that has no traffic router.
 * Source: argo-rollouts 1.10, rollout/canary.go and utils/replicaset/canary.go.
 *
 * Left out: blue-green, `workloadRef`, `restartAt`, the progress deadline, and AnalysisRuns as objects.
 */
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { available, boundsOf, revisionOf, sum, wanted } from './deployments.ts';
import {
  type Api,
  isOwnedBy,
  type Json,
  noteWrite,
  ownedBy,
  REPLICA_SETS,
  ROLLOUT_HASH,
  ROLLOUT_REVISION,
  ROLLOUTS,
  templateHashOf,
  timestamp,
} from './objects.ts';

const CONTROLLER = { manager: 'rollouts-controller', fieldsV1: { 'f:spec': { 'f:replicas': {} } } };

/** Returns whether a Rollout is on its way to a new stable revision. */
export const isInCanary = ({ status }: ModelObject): boolean =>
  status?.stableRS !== status?.currentPodHash && !status.abort;

/** The pods of the canary and of the stable revision that come closest to the weight of the current step. */
const splitOf = (rollout: ModelObject): readonly [number, number] => {
  const { replicas, strategy } = rollout.spec;
  const { abort, currentStepIndex, stableRS, currentPodHash } = rollout.status;
  const { steps } = strategy.canary;
  if (abort && stableRS !== currentPodHash) return [0, replicas];
  if (currentStepIndex >= steps.length || replicas === 0) return [replicas, 0];
  const share =
    steps.slice(0, currentStepIndex + 1).findLast((step: Json) => step.setWeight).setWeight / 100;
  const totals = boundsOf(rollout).surge > 0 ? [replicas, replicas + 1] : [replicas];
  const errorOf = ([canary, stable]: readonly [number, number]) =>
    Math.abs(canary / (canary + stable) - share);
  const [best = [0, replicas] as const] = totals
    .flatMap((total) =>
      [Math.ceil(share * replicas), Math.floor(share * replicas)].map(
        (canary) => [canary, total - canary] as const,
      ),
    )
    .filter((counts) => !counts.includes(0))
    .sort((one, other) => errorOf(one) - errorOf(other));
  return best;
};

/** Gives the template a ReplicaSet with the next revision. Only a return to the stable one skips the steps. */
const begin = (api: Api, rollout: ModelObject, sets: readonly ModelObject[], hash: string) => {
  const [{ server }, { metadata, spec }] = [api, rollout];
  const annotations = { [ROLLOUT_REVISION]: String(Math.max(0, ...sets.map(revisionOf)) + 1) };
  const place = { name: `${metadata.name}-${hash}`, namespace: metadata.namespace ?? '' };
  const labels = { ...spec.template.metadata.labels, [ROLLOUT_HASH]: hash };
  server.update(REPLICA_SETS, place, (set) => {
    const history = String(revisionOf(set));
    set.metadata.annotations = { ...annotations, [`${ROLLOUT_REVISION}-history`]: history };
  });
  if (server.find(REPLICA_SETS, place) === undefined)
    server.put(REPLICA_SETS, {
      apiVersion: 'apps/v1',
      kind: 'ReplicaSet',
      metadata: { ...place, labels, annotations, ownerReferences: ownedBy(rollout) },
      spec: {
        replicas: 0,
        selector: { matchLabels: { ...spec.selector.matchLabels, [ROLLOUT_HASH]: hash } },
        template: { ...spec.template, metadata: { ...spec.template.metadata, labels } },
      },
      status: { replicas: 0 },
    });
  server.update(ROLLOUTS, metadata, (next) => {
    const { abort: _, abortedAt: _at, pauseConditions: _pause, ...kept } = next.status ?? {};
    const { stableRS = hash } = kept;
    const currentStepIndex = stableRS === hash ? spec.strategy.canary.steps.length : 0;
    next.metadata.annotations = { ...next.metadata.annotations, ...annotations };
    next.status = {
      ...kept,
      stableRS,
      currentPodHash: hash,
      currentStepIndex,
      canary: {},
      promoteFull: undefined,
    };
  });
};

/** Moves one ReplicaSet towards its goal, within `maxSurge` and `maxUnavailable`. */
const scale = (api: Api, rollout: ModelObject, goals: ReadonlyMap<ModelObject, number>): void => {
  const [sets, { surge, unavailable }] = [[...goals.keys()], boundsOf(rollout)];
  const free = Math.max(0, rollout.spec.replicas + surge - sum(sets, wanted));
  const spare = Math.max(0, sum(sets, available) - rollout.spec.replicas + unavailable);
  for (const [set, goal] of goals) {
    const replicas = Math.max(Math.min(goal, wanted(set) + free), available(set) - spare);
    if (replicas === wanted(set)) continue;
    api.server.update(REPLICA_SETS, set.metadata, (next) => {
      next.spec.replicas = replicas;
      next.metadata.generation += 1;
      noteWrite(next, CONTROLLER, api.clock.wallMs());
    });
    return;
  }
};

/** Ends the current step when it is done, and promotes the canary after the last one. */
const advance = ({ spec, status }: ModelObject, isScaled: boolean, nowMs: number): void => {
  const step = spec.strategy.canary.steps[status.currentStepIndex];
  if (status.promoteFull && step) {
    status.currentStepIndex = spec.strategy.canary.steps.length;
    status.pauseConditions = undefined;
  } else if (step?.pause) {
    status.pauseConditions ??= [{ reason: 'CanaryPauseStep', startTime: timestamp(nowMs) }];
    if (nowMs < Date.parse(status.pauseConditions[0].startTime) + 1_000 * step.pause.duration)
      return;
    status.pauseConditions = undefined;
    status.currentStepIndex += 1;
  } else if (isScaled && step) status.currentStepIndex += 1;
  else if (isScaled) [status.stableRS, status.promoteFull] = [status.currentPodHash, undefined];
};

const phaseOf = (rollout: ModelObject): string => {
  const { abort, pauseConditions, replicas, updatedReplicas, readyReplicas } = rollout.status;
  if (abort) return 'Degraded';
  if (pauseConditions) return 'Paused';
  const isWhole = [replicas, updatedReplicas, readyReplicas].every(
    (count = 0) => count === rollout.spec.replicas,
  );
  return isWhole && !isInCanary(rollout) ? 'Healthy' : 'Progressing';
};

/** Takes the next step of a Rollout whose template has this hash, and writes its status. */
export const syncRollout = (api: Api, rollout: ModelObject, hash: string): void => {
  const sets = api.server.peek(REPLICA_SETS).filter((set) => isOwnedBy(set, rollout));
  if (rollout.status?.currentPodHash !== hash) {
    begin(api, rollout, sets, hash);
    return;
  }
  const [canary, stable] = splitOf(rollout);
  const counts = { [rollout.status.stableRS]: stable, [hash]: canary };
  const goals = new Map(sets.map((set) => [set, counts[templateHashOf(set)!] ?? 0]));
  scale(api, rollout, goals);
  const isScaled = [...goals].every(([set, goal]) => available(set) === goal);
  api.server.update(ROLLOUTS, rollout.metadata, (next) => {
    const [{ metadata, spec, status }, nowMs] = [next, api.clock.wallMs()];
    if (isInCanary(next)) advance(next, isScaled, nowMs);
    if (status.abort) {
      status.abortedAt ??= timestamp(nowMs);
      [status.currentStepIndex, status.pauseConditions] = [0, undefined];
    }
    const isAnalysed = spec.strategy.canary.analysis && isInCanary(next) && !status.promoteFull;
    const run = { name: `${metadata.name}-${hash}-${revisionOf(next)}`, status: 'Running' };
    Object.assign(status, {
      observedGeneration: String(metadata.generation),
      replicas: sum(sets, (set) => set.status.replicas) || undefined,
      updatedReplicas:
        sets.find((set) => templateHashOf(set) === hash)?.status.replicas || undefined,
      readyReplicas: sum(sets, available) || undefined,
      availableReplicas: sum(sets, available) || undefined,
      controllerPause: status.pauseConditions && true,
      canary: isAnalysed ? { currentBackgroundAnalysisRunStatus: run } : {},
    });
    status.phase = phaseOf(next);
  });
};
