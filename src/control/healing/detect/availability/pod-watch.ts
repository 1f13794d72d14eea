// SPDX-License-Identifier: Apache-2.0
/**
 * Follows the pods of one workload for its `WorkloadWatch`. It remembers which pods are in a crash loop and how long
 * a start usually takes, and chooses the pods that `podFinding` is asked about.
 */

import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import {
  isOnEachNode,
  PROGRESS_DEADLINE_MS,
} from '../../../../base/domain/cluster/workload-kinds.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { Port } from '../../../../kubernetes/objects/pod-ports.ts';
import type { Evictions } from './evictions.ts';
import type { Evaluation, Finding } from './finding.ts';
import { type PodContext, podFinding, startedAtMs } from './pod-findings.ts';
import { leftOnStoppedNodes, withNodes } from './pod-nodes.ts';
import { isGated } from './scheduling.ts';

/** A pod has settled, and its start is over, when it has been Ready for this long. */
const SETTLED_MS = 30_000;
/** A pod that was unready and has been Ready for less than this still counts as failing, if it is in a crash loop. */
const JUST_READY_MS = 10_000;
/** A pod that took longer to start has probably lost its readiness in between. */
const LONGEST_START_MS = 1_800_000;
/** This many restarts before a pod has settled are a crash loop. */
const CRASH_LOOP_RESTARTS = 2;

export type WorkloadContext = Pick<PodContext, 'isDown' | 'firstStartMs' | 'doubtfulStartMs'>;

interface WorkloadState extends WorkloadContext {
  readonly hasOutage: boolean;
  readonly hasServed: boolean;
}

/** A pod that is not Ready, or has only just become Ready, as it was first seen in that state. */
interface Unsettled {
  readonly sinceMs: UnixMs;
  readonly restarts: number;
}

interface FailingPod {
  readonly pod: ObservedPod;
  readonly isCrashing: boolean;
  readonly sinceMs: UnixMs;
}

const restartsOf = ({ facts }: ObservedPod): number =>
  facts.containers.reduce((most, { restartCount }) => Math.max(most, restartCount), 0);

const runOf = (pod: ObservedPod): string => `${pod.facts.uid} ${restartsOf(pod)}`;

/** Zero for a pod that is not Ready. */
const readyForMs = ({ readySinceMs }: ObservedPod, nowMs: UnixMs): number =>
  nowMs - (readySinceMs ?? nowMs);

/**
 * Groups pods by template and state. The newest template is first: if several revisions fail, that is the one to
 * fix.
 */
const groupAlike = (
  failing: readonly FailingPod[],
  pods: readonly ObservedPod[],
): readonly FailingPod[][] => {
  const groups = Map.groupBy(
    failing,
    ({ pod, isCrashing }) => `${pod.facts.templateHash} ${isCrashing || pod.trouble?.state}`,
  );
  const newestPodMs = ([first]: readonly FailingPod[]): UnixMs =>
    pods
      .filter(({ facts }) => facts.templateHash === first?.pod.facts.templateHash)
      .reduce((most, { facts }) => Math.max(most, facts.createdAtMs), 0);
  return [...groups.values()].sort((a, b) => newestPodMs(b) - newestPodMs(a));
};

export class PodWatch {
  readonly #evictions: Evictions;
  /** By the uid of the pod. */
  #unsettled = new Map<string, Unsettled>();
  /** How long each pod took to become Ready for the first time, by `runOf`. */
  readonly #startMs = new Map<string, number>();
  #usualStart: { readonly template: string; readonly ms: number } | undefined;
  #provenPorts: readonly Port[] = [];

  constructor(evictions: Evictions) {
    this.#evictions = evictions;
  }

  /** The longest start among the serving pods of the newest template that has served. */
  get usualStartMs(): number | undefined {
    return this.#usualStart?.ms;
  }

  /** Remembers when each unsettled pod was first seen in that state, and with how many restarts. */
  follow(pods: readonly ObservedPod[], { nowMs, past }: Evaluation): void {
    const previous = this.#unsettled;
    this.#unsettled = new Map();
    for (const pod of pods.filter((each) => readyForMs(each, nowMs) < SETTLED_MS)) {
      const current = { sinceMs: pod.trouble?.sinceMs ?? nowMs, restarts: restartsOf(pod) };
      this.#unsettled.set(pod.facts.uid, previous.get(pod.facts.uid) ?? current);
    }
    const runs = new Set(pods.map(runOf));
    for (const run of this.#startMs.keys()) if (!runs.has(run)) this.#startMs.delete(run);
    // A scan cannot watch restarts happen, so it names the crashing pods itself. A first count of minus infinity makes
    // any restart count look like a crash loop to `isCrashing`.
    for (const [uid, sinceMs] of past?.crashingSinceMs ?? [])
      this.#unsettled.set(uid, { sinceMs, restarts: Number.NEGATIVE_INFINITY });
  }

  /** Counts restarts too: without a readiness probe, a pod in a crash loop is Ready for a moment after each start. */
  isCrashing(pod: ObservedPod): boolean {
    const firstSeen = this.#unsettled.get(pod.facts.uid);
    if (firstSeen === undefined) return false;
    return (
      pod.obstacle?.reason === 'CrashLoopBackOff' ||
      restartsOf(pod) - firstSeen.restarts >= CRASH_LOOP_RESTARTS
    );
  }

  /** Learns from the serving pods how long a start takes, and on which ports probes pass. */
  learn(serving: readonly ObservedPod[], nowMs: UnixMs): void {
    const [newest] = serving.toSorted((a, b) => b.facts.createdAtMs - a.facts.createdAtMs);
    if (newest === undefined) return;
    // A pod is Ready for a while even if its liveness probe never passes. So the port of that probe is proven only
    // after the container has run for long.
    const hasSurvived = nowMs - (startedAtMs(newest) ?? nowMs) >= LONGEST_START_MS;
    this.#provenPorts = (newest.ports?.probed ?? [])
      .filter(({ probe }) => hasSurvived || probe !== 'livenessProbe')
      .map(({ port }) => port);
    const template = newest.facts.templateHash;
    const startTimes = serving
      .filter(({ facts }) => facts.templateHash === template)
      // A pod that loses its readiness for a moment gets a later `readySinceMs`, which is no slower start.
      .map((pod) =>
        this.#startMs.getOrInsert(
          runOf(pod),
          (pod.readySinceMs ?? 0) - (startedAtMs(pod) ?? pod.facts.createdAtMs),
        ),
      )
      .filter((ms) => ms < LONGEST_START_MS);
    if (startTimes.length > 0)
      this.#usualStart = { template, ms: startTimes.reduce((most, ms) => Math.max(most, ms), 0) };
  }

  /** Evaluates only the longest failing pod of each template and state, so that few Events have to be read. */
  findings(
    workload: WorkloadFacts,
    pods: readonly ObservedPod[],
    state: WorkloadState,
    evaluation: Evaluation,
  ): readonly Finding[] {
    const failing = this.#failingPods(workload, pods, state, evaluation);
    const usual = this.#usualStart;
    return groupAlike(failing, pods).flatMap((group) => {
      const { pod, isCrashing, sinceMs } = group[0] as FailingPod;
      const peers = pods.map(({ facts }) => facts);
      const context = {
        ...state,
        isCrashing,
        sinceMs,
        deadlineMs: workload.progressDeadlineMs ?? PROGRESS_DEADLINE_MS,
        usualStartMs: usual?.template === pod.facts.templateHash ? usual.ms : undefined,
        provenPorts: this.#provenPorts,
        peers,
      };
      const finding = podFinding(pod, context, evaluation);
      if (finding === null) return [];
      const affected = group.map((each) => each.pod.facts);
      const located = withNodes({ ...finding, pods: affected }, workload, peers, evaluation);
      return this.#evictions.explain(located, evaluation);
    });
  }

  /** Returns the pods whose failure counts, the longest failing first. */
  #failingPods(
    workload: WorkloadFacts,
    pods: readonly ObservedPod[],
    { isDown, hasServed, hasOutage }: WorkloadState,
    evaluation: Evaluation,
  ): readonly FailingPod[] {
    const { nowMs, past, nodeWithinMs } = evaluation;
    const onStoppedNodes = leftOnStoppedNodes(workload, pods, evaluation);
    // A queue holds pods behind a scheduling gate on purpose. That is a fault only if the gates keep all pods of a
    // workload back that has served before, or that already has an outage.
    const isInterrupted = isDown && (hasServed || hasOutage);
    const areGatesFaults = isInterrupted && pods.every((pod) => isGated(pod) || pod.facts.deleting);
    // A crashing pod that is Ready again will soon either crash or settle, so no outage begins with it meanwhile. It
    // still counts for an outage that is open, and in a scan, which cannot wait.
    const isReadyAgain = (pod: ObservedPod): boolean =>
      !pod.trouble && readyForMs(pod, nowMs) >= JUST_READY_MS;
    // A node that is being removed shuts down with the pods of its DaemonSets still on it. Such a pod is given
    // `nodeWithinMs` to disappear with its node.
    const mayBeNodeRemoval = ({ pod, sinceMs }: FailingPod): boolean =>
      isOnEachNode(workload.ref.kind) &&
      pod.trouble?.state === 'NodeLost' &&
      nowMs - sinceMs < nodeWithinMs;
    const isScan = past !== undefined;
    return pods
      .filter((pod) => !onStoppedNodes.includes(pod))
      .filter((pod) => hasOutage || isScan || !isReadyAgain(pod))
      .filter((pod) => areGatesFaults || !isGated(pod))
      .flatMap((pod) => {
        const isCrashing = !pod.facts.deleting && this.isCrashing(pod);
        // A crash loop is dated from its beginning, because the pod's status starts anew with each restart.
        const failure = isCrashing ? this.#unsettled.get(pod.facts.uid) : pod.trouble;
        return failure === undefined ? [] : [{ pod, isCrashing, sinceMs: failure.sinceMs }];
      })
      .filter((each) => !mayBeNodeRemoval(each))
      .sort((a, b) => a.sinceMs - b.sinceMs || a.pod.facts.name.localeCompare(b.pod.facts.name));
  }
}
