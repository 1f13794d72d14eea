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
import { isProgramFailure, RESPONSES_STOPPED } from '../../../../base/domain/evidence/outage.ts';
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
export const CALM_MS = 30_000;
/** Findings must last this long before an outage begins, so that a brief error in a slow start opens no Incident. */
const CONFIRMATION_MS = 10_000;
/** Replaces `CONFIRMATION_MS` for a finding that follows a change. */
const CONFIRMATION_AFTER_CHANGE_MS = CONFIRMATION_MS / 2;

/** An only pod that restarts may leave its route without a good response for this long, however fast it once started. */
const RESTART_GAP_MS = 40_000;

/** The reasons of Incidents that name a Service without blaming it. */
const ROUTE_REASONS: readonly unknown[] = [
  'RouteBackend',
  'ScaledToZero',
  'ResponsesStopped',
  'ResponsesShifted',
];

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
  extends Pick<IncidentOutage, 'service' | 'reason' | 'message' | 'shift'>,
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
  /** When the workload last had a finding, or fewer healthy pods than it should have now. */
  seenMs: UnixMs;
  /** The lowest desired count of replicas since the last finding. Pods beyond it were added after the outage. */
  replicas?: number;
}

/**
 * Returns whether a finding only repeats the previous one, whose message is then kept. The kubelet alternates between
 * an error and a back-off that says less.
 */
const repeats = (previous: Finding, next: Finding): boolean => {
  if (previous.pods?.[0]?.uid !== next.pods?.[0]?.uid) return false;
  // A container that cannot be created is also reported as a crash with `StartError`. That is the same fault.
  if (previous.reason === 'ContainerNotCreated' && next.cites === 'StartError') return true;
  if (previous.reason !== next.reason) return false;
  if (next.cites === 'ImagePullBackOff') return true;
  // Changed numbers, such as counts, are no news. For a Service they are, since they may be ports.
  return (
    next.service === undefined && withoutNumbers(previous.message) === withoutNumbers(next.message)
  );
};

/**
 * Returns whether a failing pod counts although the workload has all its replicas Ready, as when the new pod of a
 * rollout fails beside the old ones.
 * - A missing volume or mounted config counts at once, because only Events show it and no other trigger reads them.
 * - Other known causes count after the progress deadline. Until then they are left to the triggers of a rollback.
 * - A lost node never counts, nor does a program that just crashes or stays unready.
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

/** The analysis has confirmed a stop already. */
const confirmationOf = ({ reason, followsChange }: Finding): number => {
  if (reason === RESPONSES_STOPPED) return 0;
  return followsChange ? CONFIRMATION_AFTER_CHANGE_MS : CONFIRMATION_MS;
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
    // A scan evaluates only once and cannot wait for a confirmation, so its findings count as having always been there.
    if (past) this.#findingsSinceMs = Number.NEGATIVE_INFINITY;
    if (isBatch(workload.ref)) {
      const runs = evaluateRuns(state, workload, evaluation, this.#outage?.sinceMs);
      return this.#batchVerdict(runs, evaluation);
    }
    const allPods = past?.pods ?? state.podsOf(workload.ref.uid);
    const pods = allPods.filter(({ facts }) => !hasEnded(facts));
    const onStoppedNodes = leftOnStoppedNodes(workload, pods, evaluation).length;
    // Update the memory of the pods first: `#isServing` asks it which of them are in a crash loop.
    this.#evictions.follow(allPods);
    this.#pods.follow(pods, evaluation);
    const serving = pods.filter((pod) => this.#isServing(workload, pod));
    this.#pods.learn(serving, nowMs);
    const ready = serving.length;
    const desired = workload.desiredReplicas;
    if (desired === 0) return { ...this.#scaledToZeroVerdict(input, evaluation), ready };

    // A pod of a DaemonSet stays on a node that is tainted later, although it is no longer desired. It must not make up
    // for a missing pod, so the count in the DaemonSet's status, which leaves it out, is the upper limit.
    const countedReady = isOnEachNode(workload.ref.kind)
      ? Math.min(ready, workload.readyReplicas)
      : ready;
    // A queue holds gated pods back on purpose, so they count as healthy while another pod serves.
    const gated =
      ready === 0 ? 0 : pods.filter((pod) => isGated(pod) && !pod.facts.deleting).length;
    const { findings, isHealthy } = this.#runChecks(
      input,
      { pods, serving, lacksReplicas: countedReady < desired },
      evaluation,
    );
    // Ready pods are of no use while there is a fault such as a broken Service, so none of them counts then.
    const healthyPods = isHealthy ? countedReady + gated + onStoppedNodes : 0;
    // This comes before the verdict, which is `available` only if no outage is open any more.
    this.#trackRecovery(healthyPods, desired, nowMs);
    const verdict = this.#verdict(findings, healthyPods >= desired, nowMs);
    return { ...verdict, ready, endedMs: this.#endedMs };
  }

  #isServing(workload: WorkloadFacts, pod: ObservedPod): boolean {
    const { facts } = pod;
    return (
      facts.ready && !facts.deleting && getsTraffic(workload, facts) && !this.#pods.isCrashing(pod)
    );
  }

  /**
   * Runs every check, each of which also updates what it remembers.
   * @returns `isHealthy`: there is no finding, and no broken Service or route is waiting to become one
   */
  #runChecks(
    input: WatchInput,
    { pods, serving, lacksReplicas }: Pods & { readonly lacksReplicas: boolean },
    evaluation: Evaluation,
  ): { readonly findings: readonly Finding[]; readonly isHealthy: boolean } {
    const { workload } = input;
    const routeFault = this.#routes.look({ ...input, pods }, evaluation);
    // The Service in an open Incident is held to stricter checks, since it is known to have been broken. That is not
    // true if the Incident is about a route, which only names the Service.
    const blamedService = ROUTE_REASONS.includes(input.recalledReason) ? undefined : input.recalled;
    // What keeps requests from reaching the pods: a finding, `pending` if it has not lasted yet, or `null`.
    const accessFault =
      this.#services.look({ ...input, recalled: blamedService, pods: serving }, evaluation) ??
      routeFault;
    const hasNoReadyPod = serving.length === 0;
    const hasAccessFault = accessFault !== null;
    const isCutOff = hasNoReadyPod || hasAccessFault;
    const isScan = evaluation.past !== undefined;
    // While all replicas are Ready, a failing pod is an extra one, as in a rollout. A scan reports it anyway.
    const isRelevant = (finding: Finding): boolean =>
      lacksReplicas || isScan || blocksRollout(finding, workload, evaluation.nowMs);
    // The order breaks ties in `mostRelevant`. Findings after a change come first, because they are confirmed sooner.
    const findings = [
      ...this.#findingsAfterChange(
        { ...input, recalled: blamedService },
        { pods, serving, isDown: isCutOff },
        evaluation,
      ),
      accessFault === 'pending' ? null : accessFault,
      this.#evictions.loop(evaluation),
      this.#missingPods(workload, pods, evaluation),
      ...this.#failingPods(workload, pods, { isDown: hasNoReadyPod }, evaluation).filter(
        isRelevant,
      ),
    ].filter((each) => each !== null);
    const isFaulty = findings.length > 0 || hasAccessFault;
    findings.push(...this.#stoppedResponses(input, isFaulty, evaluation));
    return { findings, isHealthy: !hasAccessFault && findings.length === 0 };
  }

  /**
   * Returns the finding that good responses have stopped, and remembers when the objects last showed a fault. Such a
   * fault stops the responses too, and telemetry shows the recovery late. So the stop counts only if it is still seen
   * `CALM_MS` after that fault.
   */
  #stoppedResponses(
    { stop }: WatchInput,
    isFaulty: boolean,
    { nowMs }: Evaluation,
  ): readonly Finding[] {
    if (isFaulty) this.#lastFaultMs = nowMs;
    return stop && stop.seenMs > this.#lastFaultMs + CALM_MS ? [stop.finding] : [];
  }

  /**
   * Updates the two times of an open outage, and closes it after `CALM_MS` with all desired pods healthy. `#endedMs` is
   * the end that is reported, and `seenMs` is when the calm began.
   */
  #trackRecovery(healthyPods: number, desired: number, nowMs: UnixMs): void {
    const outage = this.#outage;
    if (outage === undefined) return;
    // An autoscaler often adds pods after an outage, say from 2 to 5. The harm ends when 2 are healthy, so the reported
    // end uses the lowest desired count. The outage is closed only when all 5 are.
    outage.replicas = Math.min(outage.replicas ?? desired, desired);
    if (healthyPods < outage.replicas) this.#endedMs = nowMs;
    if (healthyPods < desired) outage.seenMs = nowMs;
    if (nowMs - outage.seenMs >= CALM_MS) this.#outage = undefined;
  }

  /** Forgets the workload's past, since it will start anew. It is unavailable only if requests still arrive for it. */
  #scaledToZeroVerdict(
    input: WatchInput,
    evaluation: Evaluation,
  ): Omit<AvailabilityVerdict, 'ready'> {
    this.#shortage = undefined;
    this.#hasServed = false;
    this.#downSinceMs = undefined;
    // An open Incident keeps this finding alive only if it is about the scaling itself.
    const blamedService = input.recalledReason === 'ScaledToZero' ? input.recalled : undefined;
    const finding = stoppedFinding({ ...input, recalled: blamedService }, evaluation);
    if (finding === null) this.#outage = undefined;
    return this.#verdict(finding ? [finding] : [], true, evaluation.nowMs);
  }

  /**
   * Reports a total outage sooner if it follows a change or a new pod, by running the checks again with the shorter wait
   * `afterChange`. It also updates `#hasServed` and `#downSinceMs`, so it must be called in every round.
   * `isCutOff` means that no pod is Ready, or that a broken Service or route keeps requests from the pods.
   */
  #findingsAfterChange(
    input: WatchInput,
    { pods, serving, isDown: isCutOff }: Pods & { readonly isDown: boolean },
    evaluation: Evaluation,
  ): readonly Finding[] {
    const { workload, changesSince } = input;
    const { nowMs, afterChangeMs } = evaluation;
    this.#hasServed ||= !isCutOff;
    this.#downSinceMs = isCutOff ? (this.#downSinceMs ?? nowMs) : undefined;
    if (afterChangeMs === undefined || this.#downSinceMs === undefined) return [];
    const changes = (changesSince?.(this.#downSinceMs - CHANGED_MS) ?? []).filter((each) =>
      mayBreak(each, this.#hasServed),
    );
    const hasRecentChange = changes.length > 0;
    // A pod that was only replaced is no change. It counts like one while the requests of its route are being lost.
    const isReplacementOverdue =
      nowMs - this.#downSinceMs >= RESTART_GAP_MS &&
      (input.stoppedRoutes?.() ?? []).some(
        ({ sign, sinceMs }) =>
          sign !== 'none' && pods.every(({ facts }) => facts.createdAtMs >= sinceMs - CALM_MS),
      );
    const withShorterWait = { ...evaluation, afterMs: afterChangeMs };
    // How long a new template takes to start is not known, so it gets twice the time of the previous one. The check of
    // a pod adds the wait `afterChangeMs` to that time, so it is subtracted here.
    const { usualStartMs } = this.#pods;
    const allowedStartMs =
      usualStartMs === undefined ? undefined : Math.max(0, 2 * usualStartMs - afterChangeMs);
    const startAllowances = {
      // For a pod whose probe uses a port that it does not declare. Without a previous start, it gets no extra time.
      doubtfulStartMs: allowedStartMs ?? 0,
      // For any other pod. If the update strategy itself causes the gap, as Recreate does, the outage is expected, and
      // `undefined` leaves the pod the long default time.
      firstStartMs: explainsGap(workload, changes, this.#downSinceMs) ? undefined : allowedStartMs,
    };
    // With serving pods, the fault lies in front of them. Routes apply the shorter wait themselves, in `RouteWatch`.
    const results =
      serving.length > 0
        ? [this.#services.look({ ...input, pods: serving }, withShorterWait)]
        : [
            this.#missingPods(workload, pods, withShorterWait),
            ...this.#failingPods(
              workload,
              pods,
              { isDown: isCutOff, ...startAllowances },
              withShorterWait,
            ),
          ];
    // The shorter wait applies only to findings that are certain, and that a change can have caused. A lost node is
    // never due to a change of the workload.
    return results.flatMap((each) => {
      if (each === null || each === 'pending' || each.doubt || each.reason === 'NodeLost')
        return [];
      // Secrets are not watched, so no change is recorded when one is deleted. But a workload that has served had its
      // config, so config that is missing now must have been deleted.
      const wasConfigDeleted = this.#hasServed && each.reason === 'ConfigMissing';
      const isOverdue = isReplacementOverdue && each.reason === 'NotReady';
      return hasRecentChange || wasConfigDeleted || isOverdue
        ? { ...each, followsChange: true }
        : [];
    });
  }

  /** Returns the verdict for a Job or CronJob, and closes its outage once it has recovered. */
  #batchVerdict({ finding, isWell, note }: RunsResult, { nowMs }: Evaluation): AvailabilityVerdict {
    // A recovery needs confirmation too: the Events behind a finding may not have been read yet.
    const isConfirmed = nowMs - (this.#outage?.seenMs ?? 0) >= CONFIRMATION_MS;
    if (!finding && isWell && isConfirmed) this.#outage = undefined;
    // `#verdict` keeps the previous message if only its numbers differ. The names of a CronJob's Jobs differ only in
    // numbers, and the previous Job may have been deleted, so its finding is dropped first.
    if (this.#outage && finding?.reason === 'JobFailed') delete this.#outage.finding;
    return { ...this.#verdict(finding ? [finding] : [], isWell, nowMs), ready: 0, note };
  }

  /**
   * Picks the finding to report, and opens an outage or continues the open one. Without a finding, or before the
   * findings are confirmed, the outage is left as it is.
   */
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
    if (!this.#outage && nowMs - this.#findingsSinceMs < confirmationOf(best))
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
   * Finds that the workload has fewer pods than it should, and remembers since when. This includes a rollout whose new
   * pods the API server refuses, because no pod then exists that another trigger could evaluate.
   */
  #missingPods(
    workload: WorkloadFacts,
    pods: readonly ObservedPod[],
    evaluation: Evaluation,
  ): Finding | null {
    const { desiredReplicas, readyReplicas, createFailure, observedGeneration } = workload;
    const staying = pods.filter(({ facts }) => !facts.deleting);
    // The watch of pods may lag behind, so the workload's status must show too few pods as well. A generation of 0
    // means that its controller has not written that status yet.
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
