// SPDX-License-Identifier: Apache-2.0

import type { ContainerRef } from '../../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { SLICE_MS } from '../../requests/traffic/slices.ts';
import type { Finding, SampleSummary, Watch, WorkloadView } from '../../triggers/symptom.ts';
import { CALLS_MS } from '../waits/usual-steps.ts';
import type { Waits } from '../waits/wait-store.ts';
import { WaitStore } from '../waits/wait-store.ts';
import type { WorkloadWaits } from '../waits/workload-waits.ts';
import type { Replica } from './awaited-steps.ts';
import { type Cause, causesOf, onsetOf } from './causes.ts';
import { describe } from './describe.ts';
import { recordOf } from './recheck.ts';

/** Spans that exonerate a pod can arrive two exports after the metrics that make it a suspect. */
const CONFIRM_MS = 9_000;
/** A restart is verified within this time. */
const VERIFY_MS = 900_000;
const MAX_TRACES = 3;
const CLASSES = {
  Threads: 'thread-deadlock',
  Pool: 'pool-deadlock',
  LockHolder: 'lock-holder',
  Cycle: 'call-cycle',
} as const;

interface TrackedDeadlock {
  readonly cause: Cause;
  readonly foundMs: UnixMs;
  readonly isConfirmed: boolean;
}

const isPresent = ({ pod, workload }: Replica): boolean =>
  workload.pods.get(pod.facts.ref.pod.uid) === pod;

/** The evidence fades soon after a pod gets stuck, so a blocker stays named while the same requests are stuck. */
const persists = ({ kind, blockers, requests, waits }: Cause): boolean => {
  const [blocker] = blockers;
  if (blocker === undefined || kind === 'Cycle' || !isPresent(blocker)) return false;
  const stillStuck = waits.filter(
    ({ stuck }) => isPresent(stuck) && stuck.pod.stall?.sinceMs === stuck.stall.sinceMs,
  );
  if (kind !== 'LockHolder') return stillStuck.some(({ stuck }) => stuck.pod === blocker.pod);
  const open = new Set(blocker.pod.stopped.map(({ traceId }) => traceId));
  return stillStuck.length > 0 && requests.some(({ traceId }) => open.has(traceId));
};

/** Pool metrics arrive with the holders' spans, and a pool timeout soon hides both for a while. */
const needsConfirmation = ({ kind, waits }: Cause): boolean =>
  !waits.some(
    ({ stuck: { stall } }) => stall.sign === 'deadlocked' || (kind === 'Pool' && stall.pool),
  );

const measuresOf = (workloads: readonly WorkloadWaits[], nowMs: UnixMs) => {
  const sum = (values: readonly number[]): number => Math.round(values.reduce((a, b) => a + b, 0));
  const own = workloads.flatMap(({ pods }) => [...pods.values()]);
  const calls = workloads.flatMap(({ callers }) => [...callers.values()]);
  return {
    requestsFinished: sum(
      own.map(({ progress }) => progress.ordinary.sum(nowMs - CALLS_MS, nowMs)),
    ),
    stuckPods: own.filter(({ stall }) => stall !== null).length,
    ...(calls.length > 0 && {
      callsFinished: sum(calls.map(({ answered }) => answered)),
      callsStuck: sum(calls.map(({ timedOut }) => timedOut)),
    }),
  };
};

const witnessesOf = (causes: readonly Cause[], { workloads }: Waits): readonly string[] => {
  const involved = causes.flatMap(({ blockers, waits }) => [
    ...blockers,
    ...waits.map(({ stuck }) => stuck),
  ]);
  // A caller without timeouts sends no span for these calls, but its own requests pile up.
  const isStuck = (uid: string): boolean =>
    [...(workloads.get(uid)?.pods.values() ?? [])].some(({ stall }) => stall !== null);
  const uids = [...new Set(involved.map(({ workload }) => workload))].flatMap((workload) => [
    workload.uid,
    ...workload.timingOut(),
    ...[...workload.callers.keys()].filter(isStuck),
  ]);
  return [...new Set(uids)];
};

/** Tracks the ongoing deadlocks of one workload. */
export class StuckRequests implements Watch {
  #known: ReadonlyMap<string, TrackedDeadlock> = new Map();
  #sinceMs: UnixMs | null = null;
  /** When a pod was last seen stuck. */
  #stuckMs: UnixMs = 0;
  /** The workloads that waited for this one's rows. A holder may serve no requests, so only they show recovery. */
  #waiters: { readonly uids: readonly string[]; readonly atMs: UnixMs } = { uids: [], atMs: 0 };

  look(view: WorkloadView, nowMs: UnixMs): Finding {
    const waits = view.use(WaitStore).read(view.workload.namespace, nowMs);
    const workload = waits.workloads.get(view.containers[0]?.ref.workload?.uid ?? '');
    if (workload === undefined) return { state: 'unknown', summary: 'its pods are not known yet' };
    const causes = this.#track(workload, waits, nowMs);
    const affected = this.#affected(workload, causes, waits);
    const measures = measuresOf(affected, nowMs);
    if (causes.length + measures.stuckPods > 0) this.#stuckMs = nowMs;
    const pods = affected.flatMap((each) => [...each.pods.values()]);
    const finishedMs = Math.max(0, ...pods.map(({ progress }) => progress.lastMs ?? 0));
    const seen: SampleSummary = {
      fromMs: nowMs - CALLS_MS,
      // A stall ends as soon as the telemetry that shows it is stale.
      toMs: Math.max(finishedMs, this.#stuckMs),
      samples: Math.max(
        measures.requestsFinished,
        this.#stuckMs === nowMs ? CALLS_MS / SLICE_MS : 0,
      ),
      intervalMs: SLICE_MS,
    };
    const [first] = causes;
    if (first !== undefined) {
      const report = { ...this.#report(first, causes, view, nowMs), ...recordOf(first) };
      return { ...report, seen, measures: { ...measures, ...report.measures } };
    }
    if (measures.stuckPods > 0) {
      const summary = 'requests are stuck, and may be waiting for a database or another service';
      return { state: 'suspect', classification: 'waiting', summary, seen, measures };
    }
    if (pods.some(({ isUnknown }) => isUnknown))
      return { state: 'unknown', summary: 'the metrics of its stuck pod have stopped', measures };
    if (finishedMs <= this.#stuckMs || measures.requestsFinished === 0) {
      const summary = 'no trace shows that it finishes requests';
      return {
        state: 'unknown',
        summary,
        measures,
        ...(finishedMs === 0 && { lacks: 'requests' }),
      };
    }
    this.#sinceMs = null;
    return { state: 'fine', summary: 'its requests finish', seen, measures };
  }

  #affected(own: WorkloadWaits, causes: readonly Cause[], waits: Waits): readonly WorkloadWaits[] {
    const uids = causes
      .filter(({ blockers }) => blockers.some(({ workload }) => workload === own))
      .flatMap((cause) =>
        cause.waits.flatMap(({ stuck, isCaller }) => (isCaller ? [] : stuck.workload.uid)),
      );
    if (uids.length > 0 || waits.nowMs - this.#waiters.atMs > VERIFY_MS)
      this.#waiters = { uids, atMs: waits.nowMs };
    return [
      ...new Set([own, ...this.#waiters.uids.flatMap((uid) => waits.workloads.get(uid) ?? [])]),
    ];
  }

  /** The workload's confirmed deadlocks: those with a blocker first, then the oldest. */
  #track(workload: WorkloadWaits, waits: Waits, nowMs: UnixMs): readonly Cause[] {
    const known = new Map(
      [...this.#known].filter(([, { cause, isConfirmed }]) => isConfirmed && persists(cause)),
    );
    for (const cause of causesOf(workload, waits)) {
      const foundMs = this.#known.get(cause.key)?.foundMs ?? nowMs;
      const isConfirmed = !needsConfirmation(cause) || nowMs - foundMs >= CONFIRM_MS;
      known.set(cause.key, { cause, foundMs, isConfirmed });
    }
    this.#known = known;
    const isUnnamed = ({ blockers }: Cause): number => Number(blockers.length === 0);
    return [...known.values()]
      .flatMap(({ cause, isConfirmed }) => (isConfirmed ? cause : []))
      .sort((a, b) => isUnnamed(a) - isUnnamed(b) || onsetOf(a) - onsetOf(b));
  }

  #report(first: Cause, all: readonly Cause[], view: WorkloadView, nowMs: UnixMs): Finding {
    const { kind } = first;
    const causes = all.filter(
      (cause) => cause === first || (cause.kind === kind && cause.blockers.length > 0),
    );
    const blockers = causes
      .flatMap((cause) => cause.blockers)
      .filter(({ pod }) => pod.facts.podLeaving !== true)
      .map(({ pod: { facts } }): ContainerRef => {
        const selected = view.containers.find(({ ref }) => ref.pod.uid === facts.ref.pod.uid);
        return (selected ?? facts).ref;
      });
    const concurrency = causes.map((cause) => describe(cause, nowMs));
    const { summary, certainty } = describe(first, nowMs);
    this.#sinceMs ??= onsetOf(first);
    return {
      state: 'firing',
      classification: first.blockers.length === 0 ? 'lock-wait' : CLASSES[kind],
      summary: `${certainty.toLowerCase()} deadlock. ${summary}`,
      sinceMs: this.#sinceMs,
      traceIds: first.requests.slice(0, MAX_TRACES).map(({ traceId }) => traceId),
      concurrency,
      deadlock: {
        kind,
        blockers,
        witnesses: witnessesOf(causes, view.use(WaitStore).read(view.workload.namespace, nowMs)),
      },
      blame: ({ ref }) => Number(blockers.some(({ pod }) => pod.uid === ref.pod.uid)),
    };
  }
}
