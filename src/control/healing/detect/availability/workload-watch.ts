// SPDX-License-Identifier: Apache-2.0
/** Decides whether one workload is unavailable. It reads no clock and does no I/O. */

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
import type { Port } from '../../../../kubernetes/objects/pod-ports.ts';
import { CHANGED_MS, explainsGap, mayBreak } from './after-change.ts';
import { Evictions, hasEnded } from './evictions.ts';
import type { Evaluation, Finding } from './finding.ts';
import { missingPodsFinding } from './missing-pods.ts';
import { type PodContext, podFinding, startedAtMs } from './pod-findings.ts';
import { leftOnStoppedNodes, withNodes } from './pod-nodes.ts';
import { RouteWatch } from './routes.ts';
import { evaluateRuns, type RunsResult } from './runs.ts';
import { isGated } from './scheduling.ts';
import { ServiceWatch } from './services.ts';
import { stoppedFinding, type WithChanges } from './stopped.ts';

/** A pod that has been Ready for this long has started, and a workload that has been available has recovered. */
const CALM_MS = 30_000;
/** A pod that has long been starting may still meet a passing error, so a reason must last this long itself. */
const CONFIRMATION_MS = 10_000;
/** A pod that took longer has probably lost its readiness in between. */
const LONGEST_START_MS = 1_800_000;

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
  /** Stands for the number of Ready replicas, if the workload runs to completion. */
  readonly note?: string;
}

/** What an open Incident records of the workload. */
export interface Recalled
  extends Pick<IncidentOutage, 'service' | 'reason' | 'message'>,
    Pick<Finding, 'object' | 'advice'> {
  readonly sinceMs: UnixMs;
}

type Given = WithChanges & {
  readonly state: Pick<ClusterState, 'podsOf' | 'runsOf'>;
  /** Its good responses have stopped. Every other finding says more. */
  readonly stop?: { readonly finding: Finding; readonly seenMs: UnixMs } | undefined;
  readonly recalledReason?: string | undefined;
};

/** A pod that is not Ready, or has only just become so, as it was when that was first seen. */
interface Unsettled {
  readonly sinceMs: UnixMs;
  readonly restarts: number;
}

const restartsOf = ({ facts }: ObservedPod): number =>
  facts.containers.reduce((most, { restartCount }) => Math.max(most, restartCount), 0);

/** The kubelet alternates between an error and a back-off that says less. */
const isSameNews = (before: Finding, now: Finding): boolean =>
  before.pods?.[0]?.uid === now.pods?.[0]?.uid &&
  ((before.reason === now.reason &&
    (now.cites === 'ImagePullBackOff' ||
      (now.service === undefined &&
        withoutNumbers(before.message) === withoutNumbers(now.message)))) ||
    (before.reason === 'ContainerNotCreated' && now.cites === 'StartError'));

/**
 * Whether a pod counts although all replicas are Ready. What only its Events show does so at once. The triggers of a
 * rollback see the rest, so that waits until the rollout has missed its deadline.
 */
const blocksRollout = (
  { reason, sinceMs, container }: Finding,
  { progressDeadlineMs = PROGRESS_DEADLINE_MS }: WorkloadFacts,
  nowMs: UnixMs,
): boolean => {
  if (reason === 'VolumeUnavailable' || (reason === 'ConfigMissing' && container === undefined))
    return true;
  const isNamed =
    reason === 'KilledByProbe' || (reason !== 'NodeLost' && !isProgramFailure(reason));
  return isNamed && nowMs - sinceMs >= progressDeadlineMs;
};

export class WorkloadWatch {
  readonly #services = new ServiceWatch();
  readonly #routes = new RouteWatch();
  readonly #evictions = new Evictions();
  #unsettled = new Map<string, Unsettled>();
  #usualStart: { readonly template: string; readonly ms: number } | undefined;
  #provenPorts: readonly Port[] = [];
  #vacancy: { readonly pods: string; readonly sinceMs: UnixMs } | undefined;
  #overdueSinceMs: UnixMs | undefined;
  #hasServed = false;
  /** When the objects last showed a fault. */
  #faultyMs: UnixMs = 0;
  /** Since when no request may have reached it. */
  #downSinceMs: UnixMs | undefined;
  /** From when it is found unavailable until it has recovered. */
  #outage:
    | { readonly sinceMs: UnixMs; finding?: Finding; seenMs: UnixMs; replicas?: number }
    | undefined;
  #endedMs: UnixMs | undefined;

  constructor(recalled: Recalled | undefined, nowMs: UnixMs) {
    this.#outage = recalled && { sinceMs: recalled.sinceMs, seenMs: nowMs };
  }

  look(given: Given, evaluation: Evaluation): AvailabilityVerdict {
    const { state, workload } = given;
    if (evaluation.past) this.#overdueSinceMs = Number.NEGATIVE_INFINITY;
    if (isBatch(workload.ref))
      return this.#ofRuns(
        evaluateRuns(state, workload, evaluation, this.#outage?.sinceMs),
        evaluation,
      );
    const all = evaluation.past?.pods ?? state.podsOf(workload.ref.uid);
    const pods = all.filter(({ facts }) => !hasEnded(facts));
    const off = leftOnStoppedNodes(workload, pods, evaluation);
    this.#evictions.follow(all);
    this.#follow(pods, evaluation);
    const serving = pods.filter(
      (each) =>
        each.facts.ready &&
        !each.facts.deleting &&
        getsTraffic(workload, each.facts) &&
        !this.#isCrashing(each),
    );
    this.#learn(serving, evaluation.nowMs);
    const ready = serving.length;
    if (workload.desiredReplicas === 0) return { ...this.#ofStopped(given, evaluation), ready };
    // A pod of a DaemonSet stays on a node that is tainted later, and makes up for no other.
    const counted = isOnEachNode(workload.ref.kind) ? workload.readyReplicas : ready;
    const gated =
      ready === 0 ? 0 : pods.filter((each) => isGated(each) && !each.facts.deleting).length;
    const isShort = Math.min(ready, counted) < workload.desiredReplicas;
    const route = this.#routes.look({ ...given, pods }, evaluation);
    // The Service that an Incident blames for its route is not thereby suspect itself.
    const recalled = ROUTE_REASONS.includes(given.recalledReason) ? undefined : given.recalled;
    const service = this.#services.look({ ...given, recalled, pods: serving }, evaluation) ?? route;
    const isDown = ready === 0 || service !== null;
    const findings = [
      ...this.#afterChange({ ...given, recalled }, { pods, serving, isDown }, evaluation),
      service === 'pending' ? null : service,
      this.#evictions.loop(evaluation),
      this.#ofMissing(workload, pods, evaluation),
      ...this.#ofPods(workload, pods, { isDown: ready === 0 }, evaluation).filter(
        (each) => isShort || evaluation.past || blocksRollout(each, workload, evaluation.nowMs),
      ),
    ].filter((each) => each !== null);
    findings.push(...this.#ofStop(given, findings.length > 0 || service !== null, evaluation));
    const healthy =
      service === null && findings.length === 0 ? Math.min(ready, counted) + gated + off.length : 0;
    const isWell = healthy >= workload.desiredReplicas;
    this.#followOutage(healthy, workload.desiredReplicas, evaluation.nowMs);

    const verdict = this.#verdict(findings, isWell, evaluation.nowMs);
    return { ...verdict, ready, endedMs: this.#endedMs };
  }

  /** Telemetry shows the end of another fault late, which must not look like a fix that has failed. */
  #ofStop({ stop }: Given, isFaulty: boolean, { nowMs }: Evaluation): readonly Finding[] {
    if (isFaulty) this.#faultyMs = nowMs;
    return stop && stop.seenMs > this.#faultyMs + CALM_MS ? [stop.finding] : [];
  }

  #followOutage(healthy: number, desired: number, nowMs: UnixMs): void {
    const outage = this.#outage;
    if (outage === undefined) return;
    // An autoscaler often adds pods after an outage. Their start is no part of it.
    outage.replicas = Math.min(outage.replicas ?? desired, desired);
    if (healthy < outage.replicas) this.#endedMs = nowMs;
    if (healthy < desired) outage.seenMs = nowMs;
    if (nowMs - outage.seenMs >= CALM_MS) this.#outage = undefined;
  }

  #ofStopped(given: Given, evaluation: Evaluation): Omit<AvailabilityVerdict, 'ready'> {
    [this.#vacancy, this.#hasServed, this.#downSinceMs] = [undefined, false, undefined];
    const recalled = given.recalledReason === 'ScaledToZero' ? given.recalled : undefined;
    const finding = stoppedFinding({ ...given, recalled }, evaluation);
    if (finding === null) this.#outage = undefined;
    return this.#verdict(finding ? [finding] : [], true, evaluation.nowMs);
  }

  /** Looks again with the shorter wait, if a total outage follows a change. */
  #afterChange(
    given: Given,
    {
      pods,
      serving,
      isDown,
    }: Record<'pods' | 'serving', readonly ObservedPod[]> & { isDown: boolean },
    evaluation: Evaluation,
  ): readonly Finding[] {
    const { workload, changesSince } = given;
    const { nowMs, afterChangeMs: afterMs } = evaluation;
    this.#hasServed ||= !isDown;
    this.#downSinceMs = isDown ? (this.#downSinceMs ?? nowMs) : undefined;
    if (afterMs === undefined || this.#downSinceMs === undefined) return [];
    const changes = (changesSince?.(this.#downSinceMs - CHANGED_MS) ?? []).filter((each) =>
      mayBreak(each, this.#hasServed),
    );
    const isChanged = changes.length > 0;
    const sooner = { ...evaluation, afterMs };
    // The new pods are measured against the previous ones, and the wait counts towards their start.
    const startMs = this.#usualStart && Math.max(0, 2 * this.#usualStart.ms - afterMs);
    const starts = {
      doubtfulStartMs: startMs ?? 0,
      firstStartMs: explainsGap(workload, changes, this.#downSinceMs) ? undefined : startMs,
    };
    const found =
      serving.length > 0
        ? [this.#services.look({ ...given, pods: serving }, sooner)]
        : [
            this.#ofMissing(workload, pods, sooner),
            ...this.#ofPods(workload, pods, { isDown, ...starts }, sooner),
          ];
    return found.flatMap((each) => {
      if (each === null || each === 'pending' || each.doubt || each.reason === 'NodeLost')
        return [];
      // Secrets are not watched, but one that a workload had and now lacks was deleted.
      const isDeleted = this.#hasServed && each.reason === 'ConfigMissing';
      return isChanged || isDeleted ? { ...each, followsChange: true } : [];
    });
  }

  #ofRuns({ finding, isWell, note }: RunsResult, { nowMs }: Evaluation): AvailabilityVerdict {
    // The Events behind a finding may not have been read yet.
    if (!finding && isWell && nowMs - (this.#outage?.seenMs ?? 0) >= CONFIRMATION_MS)
      this.#outage = undefined;
    // The Job that the last finding names may have been deleted.
    if (this.#outage && finding?.reason === 'JobFailed') delete this.#outage.finding;
    return { ...this.#verdict(finding ? [finding] : [], isWell, nowMs), ready: 0, note };
  }

  #verdict(
    findings: readonly Finding[],
    isWell: boolean,
    nowMs: UnixMs,
  ): Omit<AvailabilityVerdict, 'ready'> {
    const before = this.#outage?.finding;
    const rank = ({ reason, isLatent = false }: Finding): number =>
      4 * Number(isLatent) +
      2 * Number(isProgramFailure(reason)) +
      Number(reason !== before?.reason);
    const [first] = findings.toSorted((a, b) => rank(a) - rank(b));
    this.#overdueSinceMs = first && (this.#overdueSinceMs ?? nowMs);
    if (first === undefined) return { state: isWell && !this.#outage ? 'available' : 'waiting' };
    const confirmationMs = first.followsChange ? CONFIRMATION_MS / 2 : CONFIRMATION_MS;
    if (!this.#outage && nowMs - (this.#overdueSinceMs ?? nowMs) < confirmationMs)
      return { state: 'waiting' };
    const sinceMs = this.#outage?.sinceMs ?? first.sinceMs;
    const finding =
      before && isSameNews(before, first)
        ? { ...before, pods: first.pods ?? [] }
        : {
            ...first,
            sinceMs,
            message: first.message.slice(0, OUTAGE_LIMITS.message).toWellFormed(),
          };
    this.#outage = { sinceMs, finding, seenMs: nowMs };
    this.#endedMs = nowMs;
    return { state: 'unavailable', finding };
  }

  #follow(pods: readonly ObservedPod[], { nowMs, past }: Evaluation): void {
    const unsettled = pods.filter(({ readySinceMs }) => nowMs - (readySinceMs ?? nowMs) < CALM_MS);
    this.#unsettled = new Map(
      unsettled.map((pod) => [
        pod.facts.uid,
        this.#unsettled.get(pod.facts.uid) ?? {
          sinceMs: pod.trouble?.sinceMs ?? nowMs,
          restarts: restartsOf(pod),
        },
      ]),
    );
    for (const [uid, sinceMs] of past?.crashingSinceMs ?? [])
      this.#unsettled.set(uid, { sinceMs, restarts: Number.NEGATIVE_INFINITY });
  }

  /** Without a readiness probe, a pod in a crash loop is Ready for a moment after each start. */
  #isCrashing(pod: ObservedPod): boolean {
    const before = this.#unsettled.get(pod.facts.uid);
    return (
      before !== undefined &&
      (pod.obstacle?.reason === 'CrashLoopBackOff' || restartsOf(pod) - before.restarts >= 2)
    );
  }

  #learn(serving: readonly ObservedPod[], nowMs: UnixMs): void {
    const [newest] = serving.toSorted((a, b) => b.facts.createdAtMs - a.facts.createdAtMs);
    if (newest === undefined) return;
    // A pod is Ready for a while even if its liveness probe never passes.
    const hasSurvived = nowMs - (startedAtMs(newest) ?? nowMs) >= LONGEST_START_MS;
    this.#provenPorts = (newest.ports?.probed ?? [])
      .filter(({ probe }) => hasSurvived || probe !== 'livenessProbe')
      .map(({ port }) => port);
    const template = newest.facts.templateHash;
    const times = serving
      .filter(({ facts }) => facts.templateHash === template)
      .map((pod) => (pod.readySinceMs ?? 0) - (startedAtMs(pod) ?? pod.facts.createdAtMs))
      .filter((ms) => ms < LONGEST_START_MS);
    if (times.length > 0)
      this.#usualStart = { template, ms: times.reduce((most, ms) => Math.max(most, ms), 0) };
  }

  /** Evaluates the oldest pod of each template and state, which keeps the reads of Events few. */
  #ofPods(
    workload: WorkloadFacts,
    pods: readonly ObservedPod[],
    known: Pick<PodContext, 'isDown' | 'firstStartMs' | 'doubtfulStartMs'>,
    evaluation: Evaluation,
  ): readonly Finding[] {
    const { ref, progressDeadlineMs = PROGRESS_DEADLINE_MS } = workload;
    const off = leftOnStoppedNodes(workload, pods, evaluation);
    // A scheduling gate is a fault only if it keeps a workload down that has been serving.
    const isInterrupted = known.isDown && (this.#hasServed || this.#outage !== undefined);
    // A pod that is Ready again will soon have crashed or settled, so no outage begins with it meanwhile.
    const { nowMs, past } = evaluation;
    const troubled = pods
      .filter((pod) => !off.includes(pod))
      .filter(
        (pod) =>
          this.#outage ||
          past ||
          pod.trouble ||
          nowMs - (pod.readySinceMs ?? nowMs) < CONFIRMATION_MS,
      )
      .filter(
        (pod) =>
          !isGated(pod) ||
          (isInterrupted && pods.every((each) => isGated(each) || each.facts.deleting)),
      )
      .flatMap((pod) => {
        const isCrashing = !pod.facts.deleting && this.#isCrashing(pod);
        const since = isCrashing ? this.#unsettled.get(pod.facts.uid) : pod.trouble;
        return since === undefined ? [] : [{ pod, isCrashing, sinceMs: since.sinceMs }];
      })
      // A node that is being removed shuts down with the pods of its DaemonSets.
      .filter(
        ({ pod, sinceMs }) =>
          !isOnEachNode(ref.kind) ||
          pod.trouble?.state !== 'NodeLost' ||
          evaluation.nowMs - sinceMs >= evaluation.nodeWithinMs,
      )
      .sort((a, b) => a.sinceMs - b.sinceMs || a.pod.facts.name.localeCompare(b.pod.facts.name));
    const alike = Map.groupBy(
      troubled,
      ({ pod, isCrashing }) => `${pod.facts.templateHash} ${isCrashing || pod.trouble?.state}`,
    );
    // If several revisions fail, the newest is the one to fix.
    const newestMs = (same: typeof troubled): number =>
      pods.reduce(
        (ms, { facts }) =>
          facts.templateHash === same[0]?.pod.facts.templateHash
            ? Math.max(ms, facts.createdAtMs)
            : ms,
        0,
      );
    return [...alike.values()]
      .sort((a, b) => newestMs(b) - newestMs(a))
      .flatMap((same) => {
        const { pod, ...oldest } = same[0] as (typeof same)[number];
        const usual = this.#usualStart;
        const context = {
          ...oldest,
          ...known,
          deadlineMs: progressDeadlineMs,
          usualStartMs: usual?.template === pod.facts.templateHash ? usual.ms : undefined,
          provenPorts: this.#provenPorts,
          peers: pods.map(({ facts }) => facts),
        };
        const found = podFinding(pod, context, evaluation);
        const affected = same.map((each) => each.pod.facts);
        return found === null
          ? []
          : this.#evictions.behind(
              withNodes({ ...found, pods: affected }, workload, context.peers, evaluation),
              evaluation,
            );
      });
  }

  /** A rollout whose pods are refused counts too: no pod exists that another trigger could evaluate. */
  #ofMissing(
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
    // The controller may be waiting for a pod that is not Ready, which then has the reason.
    if (!isMissing || staying.some(({ facts }) => !facts.ready)) {
      this.#vacancy = undefined;
      return null;
    }
    const uids = pods.map(({ facts }) => facts.uid).join();
    if (this.#vacancy?.pods !== uids) this.#vacancy = { pods: uids, sinceMs: evaluation.nowMs };
    const deadlineMs = workload.progressDeadlineMs ?? PROGRESS_DEADLINE_MS;
    const { kind, name } = workload.ref;
    const sinceMs = evaluation.past?.changedAtMs(kind, name) ?? this.#vacancy.sinceMs;
    return missingPodsFinding(workload, { sinceMs, deadlineMs, pods }, evaluation);
  }
}
