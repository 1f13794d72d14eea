// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether one workload is unavailable. It reads no clock and does no I/O. Each call of `look` collects
 * findings from the workload's Services, routes and pods, and picks one. An outage begins when findings have lasted
 * for `CONFIRMATION_MS`, and ends when the workload has been healthy for `CALM_MS`.
 *
 * A finding is one reason why the workload does not serve. "Recalled" values come from its open Incident. A scan is a
 * single evaluation without earlier rounds; it sets `evaluation.past`.
 */

import { type IncidentOutage, OUTAGE_LIMITS } from '../../../../api/unavailable.ts';
import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import { getsTraffic } from '../../../../base/domain/actions/healing.ts';
import {
  isOnEachNode,
  PROGRESS_DEADLINE_MS,
} from '../../../../base/domain/cluster/workload-kinds.ts';
import { isBatch } from '../../../../base/domain/cluster/workloads/batch.ts';
import { isProgramFailure } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { withoutNumbers } from '../../../../kubernetes/client/write-status.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { CHANGED_MS, explainsGap, mayBreak } from './after-change.ts';
import { Evictions, hasEnded } from './evictions.ts';
import type { Evaluation, Finding } from './finding.ts';
import { missingPodsFinding } from './missing-pods.ts';
import { leftOnStoppedNodes } from './pod-nodes.ts';
import { PodWatch, type WorkloadContext } from './pod-watch.ts';
import { RouteWatch } from './routes.ts';
import { evaluateRuns, type RunsResult } from './runs.ts';
import { isGated } from './scheduling.ts';
import { ServiceWatch } from './services.ts';
import { stoppedFinding, type WithChanges } from './stopped.ts';

/** A workload that has been available for this long has recovered. */
const CALM_MS = 30_000;
/** Findings must last this long before an outage begins, so that a brief error in a slow start opens no Incident. */
const CONFIRMATION_MS = 10_000;
/** Replaces `CONFIRMATION_MS` for a finding that follows a change. */
const CONFIRMATION_AFTER_CHANGE_MS = CONFIRMATION_MS / 2;

/** The reasons of Incidents that name a Service without blaming it. */
const ROUTE_REASONS: readonly unknown[] = ['RouteBackend', 'ScaledToZero', 'ResponsesStopped'];

/** The result of one evaluation. */
export interface AvailabilityVerdict {
  /** `waiting` neither begins nor ends an Incident. */
  readonly state: 'available' | 'waiting' | 'unavailable';
  readonly ready: number;
  /** Present while it is unavailable. */
  readonly finding?: Finding;
  /** When its last outage ended, if this process saw that. */
  readonly endedMs?: UnixMs | undefined;
  /** For a Job or CronJob: the text that replaces the count of Ready replicas. */
  readonly note?: string;
}

/** What an open Incident records of the workload. A restarted operator continues the outage from it. */
export interface Recalled
  extends Pick<IncidentOutage, 'service' | 'reason' | 'message'>,
    Pick<Finding, 'object' | 'advice'> {
  readonly sinceMs: UnixMs;
}

/** A workload, and what else is known about it in one round. */
type WatchInput = WithChanges & {
  readonly state: Pick<ClusterState, 'podsOf' | 'runsOf'>;
  /** Set if the workload's good responses have stopped. Any other finding comes first. */
  readonly stop?: { readonly finding: Finding; readonly seenMs: UnixMs } | undefined;
  /** The reason in the workload's open Incident. `recalled` is the Service that this Incident names. */
  readonly recalledReason?: string | undefined;
};

interface Pods {
  /** The pods that have not ended. */
  readonly pods: readonly ObservedPod[];
  /** Those that are Ready and get traffic. */
  readonly serving: readonly ObservedPod[];
}

interface OpenOutage {
  readonly sinceMs: UnixMs;
  finding?: Finding;
  /** When the workload was last seen unhealthy. */
  seenMs: UnixMs;
  /** The lowest desired count since the last finding. */
  replicas?: number;
}

/**
 * Returns whether a finding only repeats the previous one, whose message is then kept. The kubelet alternates between
 * an error and a back-off that says less.
 */
const repeats = (previous: Finding, next: Finding): boolean => {
  if (previous.pods?.[0]?.uid !== next.pods?.[0]?.uid) return false;
  if (previous.reason === 'ContainerNotCreated' && next.cites === 'StartError') return true;
  if (previous.reason !== next.reason) return false;
  if (next.cites === 'ImagePullBackOff') return true;
  return (
    next.service === undefined && withoutNumbers(previous.message) === withoutNumbers(next.message)
  );
};

/**
 * Returns whether a failing pod counts although the workload has all its replicas Ready. A fault that only Events show
 * (a missing volume or mounted config) counts at once. Other faults count only after the rollout's progress deadline,
 * because the triggers of a rollback see them too.
 */
const blocksRollout = (
  { reason, sinceMs, container }: Finding,
  { progressDeadlineMs = PROGRESS_DEADLINE_MS }: WorkloadFacts,
  nowMs: UnixMs,
): boolean => {
  const lacksMountedConfig = reason === 'ConfigMissing' && container === undefined;
  if (reason === 'VolumeUnavailable' || lacksMountedConfig) return true;
  const hasKnownCause =
    reason === 'KilledByProbe' || (reason !== 'NodeLost' && !isProgramFailure(reason));
  return hasKnownCause && nowMs - sinceMs >= progressDeadlineMs;
};

/** Prefers a present fault to a latent one, then a cause outside the program, then the reason already reported. */
const mostRelevant = (
  findings: readonly Finding[],
  previous: Finding | undefined,
): Finding | undefined =>
  findings.toSorted(
    (a, b) =>
      Number(a.isLatent ?? false) - Number(b.isLatent ?? false) ||
      Number(isProgramFailure(a.reason)) - Number(isProgramFailure(b.reason)) ||
      Number(a.reason !== previous?.reason) - Number(b.reason !== previous?.reason),
  )[0];

export class WorkloadWatch {
  readonly #services = new ServiceWatch();
  readonly #routes = new RouteWatch();
  readonly #evictions = new Evictions();
  readonly #pods = new PodWatch(this.#evictions);
  /** Since when pods have been missing. `podUids` lists the pods that exist; any change to it restarts the wait. */
  #shortage: { readonly podUids: string; readonly sinceMs: UnixMs } | undefined;
  /** Since when every evaluation has had a finding. */
  #findingsSinceMs: UnixMs | undefined;
  /** The workload has been seen serving since it was last scaled to zero. */
  #hasServed = false;
  /** When the objects last showed a fault. */
  #lastFaultMs: UnixMs = 0;
  /** Since when the workload has had no Ready pod, or a broken Service or route. */
  #downSinceMs: UnixMs | undefined;
  /** Set from when the workload is found unavailable until it has recovered. */
  #outage: OpenOutage | undefined;
  /** When an outage was last seen doing harm. After the recovery, this is the end of that outage. */
  #endedMs: UnixMs | undefined;

  constructor(recalled: Recalled | undefined, nowMs: UnixMs) {
    this.#outage = recalled && { sinceMs: recalled.sinceMs, seenMs: nowMs };
  }

  /** Evaluates the workload once, and updates what is remembered for the next round. */
  look(input: WatchInput, evaluation: Evaluation): AvailabilityVerdict {
    const { state, workload } = input;
    const { nowMs, past } = evaluation;
    // A scan evaluates only once, so it cannot wait for a confirmation.
    if (past) this.#findingsSinceMs = Number.NEGATIVE_INFINITY;
    if (isBatch(workload.ref)) {
      const runs = evaluateRuns(state, workload, evaluation, this.#outage?.sinceMs);
      return this.#batchVerdict(runs, evaluation);
    }
    const allPods = past?.pods ?? state.podsOf(workload.ref.uid);
    const pods = allPods.filter(({ facts }) => !hasEnded(facts));
    const onStoppedNodes = leftOnStoppedNodes(workload, pods, evaluation).length;
    this.#evictions.follow(allPods);
    this.#pods.follow(pods, evaluation);
    const serving = pods.filter((pod) => this.#isServing(workload, pod));
    this.#pods.learn(serving, nowMs);
    const ready = serving.length;
    const desired = workload.desiredReplicas;
    if (desired === 0) return { ...this.#scaledToZeroVerdict(input, evaluation), ready };

    // A pod of a DaemonSet stays on a node that is tainted later. It must not make up for a pod that is missing.
    const countedReady = isOnEachNode(workload.ref.kind)
      ? Math.min(ready, workload.readyReplicas)
      : ready;
    // A queue holds gated pods back on purpose, so they count as healthy while another pod serves.
    const gated =
      ready === 0 ? 0 : pods.filter((pod) => isGated(pod) && !pod.facts.deleting).length;
    const { findings, isHealthy } = this.#findings(
      input,
      { pods, serving, lacksReplicas: countedReady < desired },
      evaluation,
    );
    const healthy = isHealthy ? countedReady + gated + onStoppedNodes : 0;
    this.#followOutage(healthy, desired, nowMs);
    const verdict = this.#verdict(findings, healthy >= desired, nowMs);
    return { ...verdict, ready, endedMs: this.#endedMs };
  }

  #isServing(workload: WorkloadFacts, pod: ObservedPod): boolean {
    const { facts } = pod;
    return (
      facts.ready && !facts.deleting && getsTraffic(workload, facts) && !this.#pods.isCrashing(pod)
    );
  }

  /** Runs every check. `isHealthy`: there is no finding, and no broken Service or route is pending either. */
  #findings(
    input: WatchInput,
    { pods, serving, lacksReplicas }: Pods & { readonly lacksReplicas: boolean },
    evaluation: Evaluation,
  ): { readonly findings: readonly Finding[]; readonly isHealthy: boolean } {
    const { workload } = input;
    const route = this.#routes.look({ ...input, pods }, evaluation);
    // An Incident about a route names a Service too, but does not blame that Service's selector or ports.
    const recalled = ROUTE_REASONS.includes(input.recalledReason) ? undefined : input.recalled;
    const service = this.#services.look({ ...input, recalled, pods: serving }, evaluation) ?? route;
    const hasNoReadyPod = serving.length === 0;
    const isDown = hasNoReadyPod || service !== null;
    const isRelevant = (finding: Finding): boolean =>
      lacksReplicas ||
      evaluation.past !== undefined ||
      blocksRollout(finding, workload, evaluation.nowMs);
    const findings = [
      ...this.#afterChange({ ...input, recalled }, { pods, serving, isDown }, evaluation),
      service === 'pending' ? null : service,
      this.#evictions.loop(evaluation),
      this.#missingPods(workload, pods, evaluation),
      ...this.#failingPods(workload, pods, { isDown: hasNoReadyPod }, evaluation).filter(
        isRelevant,
      ),
    ].filter((each) => each !== null);
    const isFaulty = findings.length > 0 || service !== null;
    findings.push(...this.#stoppedResponses(input, isFaulty, evaluation));
    return { findings, isHealthy: service === null && findings.length === 0 };
  }

  /** Stopped responses count only some time after any other fault, because telemetry shows a recovery late. */
  #stoppedResponses(
    { stop }: WatchInput,
    isFaulty: boolean,
    { nowMs }: Evaluation,
  ): readonly Finding[] {
    if (isFaulty) this.#lastFaultMs = nowMs;
    return stop && stop.seenMs > this.#lastFaultMs + CALM_MS ? [stop.finding] : [];
  }

  /** Ends the open outage once the workload has been healthy for long enough. */
  #followOutage(healthy: number, desired: number, nowMs: UnixMs): void {
    const outage = this.#outage;
    if (outage === undefined) return;
    // An autoscaler often adds pods after an outage. Their start is no part of it.
    outage.replicas = Math.min(outage.replicas ?? desired, desired);
    if (healthy < outage.replicas) this.#endedMs = nowMs;
    if (healthy < desired) outage.seenMs = nowMs;
    if (nowMs - outage.seenMs >= CALM_MS) this.#outage = undefined;
  }

  #scaledToZeroVerdict(
    input: WatchInput,
    evaluation: Evaluation,
  ): Omit<AvailabilityVerdict, 'ready'> {
    this.#shortage = undefined;
    this.#hasServed = false;
    this.#downSinceMs = undefined;
    const recalled = input.recalledReason === 'ScaledToZero' ? input.recalled : undefined;
    const finding = stoppedFinding({ ...input, recalled }, evaluation);
    if (finding === null) this.#outage = undefined;
    return this.#verdict(finding ? [finding] : [], true, evaluation.nowMs);
  }

  /** Runs the checks again with the shorter wait `afterChange`, if a total outage follows a change. */
  #afterChange(
    input: WatchInput,
    { pods, serving, isDown }: Pods & { readonly isDown: boolean },
    evaluation: Evaluation,
  ): readonly Finding[] {
    const { workload, changesSince } = input;
    const { nowMs, afterChangeMs: afterMs } = evaluation;
    this.#hasServed ||= !isDown;
    this.#downSinceMs = isDown ? (this.#downSinceMs ?? nowMs) : undefined;
    if (afterMs === undefined || this.#downSinceMs === undefined) return [];
    const changes = (changesSince?.(this.#downSinceMs - CHANGED_MS) ?? []).filter((each) =>
      mayBreak(each, this.#hasServed),
    );
    const isChanged = changes.length > 0;
    const withShorterWait = { ...evaluation, afterMs };
    // A new pod may take twice as long to start as the previous pods did, including the wait `afterMs`.
    const { usualStartMs } = this.#pods;
    const startMs =
      usualStartMs === undefined ? undefined : Math.max(0, 2 * usualStartMs - afterMs);
    const startAllowances = {
      doubtfulStartMs: startMs ?? 0,
      firstStartMs: explainsGap(workload, changes, this.#downSinceMs) ? undefined : startMs,
    };
    const results =
      serving.length > 0
        ? [this.#services.look({ ...input, pods: serving }, withShorterWait)]
        : [
            this.#missingPods(workload, pods, withShorterWait),
            ...this.#failingPods(workload, pods, { isDown, ...startAllowances }, withShorterWait),
          ];
    // The shorter wait applies only to findings that are certain, and that a change can have caused.
    return results.flatMap((each) => {
      if (each === null || each === 'pending' || each.doubt || each.reason === 'NodeLost')
        return [];
      // Secrets are not watched, so their deletion is no recorded change. A workload that has served had its Secrets.
      const isDeleted = this.#hasServed && each.reason === 'ConfigMissing';
      return isChanged || isDeleted ? { ...each, followsChange: true } : [];
    });
  }

  #batchVerdict({ finding, isWell, note }: RunsResult, { nowMs }: Evaluation): AvailabilityVerdict {
    // A recovery needs confirmation too: the Events behind a finding may not have been read yet.
    const isConfirmed = nowMs - (this.#outage?.seenMs ?? 0) >= CONFIRMATION_MS;
    if (!finding && isWell && isConfirmed) this.#outage = undefined;
    // The previous message must not be kept, because the Job that it names may have been deleted.
    if (this.#outage && finding?.reason === 'JobFailed') delete this.#outage.finding;
    return { ...this.#verdict(finding ? [finding] : [], isWell, nowMs), ready: 0, note };
  }

  /** Picks the finding to report, and opens an outage or continues the open one. */
  #verdict(
    findings: readonly Finding[],
    isWell: boolean,
    nowMs: UnixMs,
  ): Omit<AvailabilityVerdict, 'ready'> {
    const previous = this.#outage?.finding;
    const best = mostRelevant(findings, previous);
    if (best === undefined) {
      this.#findingsSinceMs = undefined;
      return { state: isWell && !this.#outage ? 'available' : 'waiting' };
    }
    this.#findingsSinceMs ??= nowMs;
    const confirmationMs = best.followsChange ? CONFIRMATION_AFTER_CHANGE_MS : CONFIRMATION_MS;
    if (!this.#outage && nowMs - this.#findingsSinceMs < confirmationMs)
      return { state: 'waiting' };
    const sinceMs = this.#outage?.sinceMs ?? best.sinceMs;
    const message = best.message.slice(0, OUTAGE_LIMITS.message).toWellFormed();
    const finding =
      previous && repeats(previous, best)
        ? { ...previous, pods: best.pods ?? [] }
        : { ...best, sinceMs, message };
    this.#outage = { sinceMs, finding, seenMs: nowMs };
    this.#endedMs = nowMs;
    return { state: 'unavailable', finding };
  }

  #failingPods(
    workload: WorkloadFacts,
    pods: readonly ObservedPod[],
    context: WorkloadContext,
    evaluation: Evaluation,
  ): readonly Finding[] {
    const history = { hasOutage: this.#outage !== undefined, hasServed: this.#hasServed };
    return this.#pods.findings(workload, pods, { ...context, ...history }, evaluation);
  }

  /**
   * Finds that the workload has fewer pods than it should. This includes a rollout whose new pods the API server
   * refuses, because no pod then exists that another trigger could evaluate.
   */
  #missingPods(
    workload: WorkloadFacts,
    pods: readonly ObservedPod[],
    evaluation: Evaluation,
  ): Finding | null {
    const { desiredReplicas, readyReplicas, createFailure, observedGeneration } = workload;
    const staying = pods.filter(({ facts }) => !facts.deleting);
    // The status must agree, because the watch of pods may lag behind.
    const isMissing =
      createFailure !== undefined ||
      (observedGeneration > 0 && Math.max(staying.length, readyReplicas) < desiredReplicas);
    // The controller may be waiting for a pod that is not Ready. That pod then gets the finding.
    if (!isMissing || staying.some(({ facts }) => !facts.ready)) {
      this.#shortage = undefined;
      return null;
    }
    const uids = pods.map(({ facts }) => facts.uid).join();
    if (this.#shortage?.podUids !== uids)
      this.#shortage = { podUids: uids, sinceMs: evaluation.nowMs };
    const deadlineMs = workload.progressDeadlineMs ?? PROGRESS_DEADLINE_MS;
    const { kind, name } = workload.ref;
    const sinceMs = evaluation.past?.changedAtMs(kind, name) ?? this.#shortage.sinceMs;
    return missingPodsFinding(workload, { sinceMs, deadlineMs, pods }, evaluation);
  }
}
