// SPDX-License-Identifier: Apache-2.0

import type { ContainerFacts, WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { PodDirectory } from '../../core/pod-directory.ts';
import { throttle } from '../../core/throttle.ts';
import { containerEntity, podEntity } from '../../metrics/entity.ts';
import type { MetricView } from '../../metrics/metric-view.ts';
import type { RequestLedger } from '../../requests/ledger.ts';
import { SLICE_MS } from '../../requests/traffic/slices.ts';
import type { WorkloadStore } from '../../workloads/workload-store.ts';
import type { ObservationStore } from '../observation/observation-store.ts';
import type { Observation } from '../observation/observed.ts';
import type { CallGraph } from './call-graph.ts';
import { Gauges, type Level } from './gauges.ts';
import { Levels, median } from './levels.ts';
import { PodWaits } from './pod-waits.ts';
import { recentSums, UsualSteps } from './usual-steps.ts';

/** Fewer timeouts may be chance. */
const LEAST_TIMEOUTS = 3;
/** Sweeps over which the baseline of timeouts is taken. */
const TIMEOUT_SWEEPS = 20;
const SAMPLING_MS = 240_000;
const SWEEP_MS = 30_000;
const INHERITED: readonly Level[] = ['active', 'blocked', 'waiting', 'running', 'connections'];

export interface WaitSources {
  readonly metrics: MetricView;
  readonly requests: Pick<RequestLedger, 'counts'>;
  readonly concurrency: Pick<ObservationStore, 'read'>;
  readonly workloads: Pick<WorkloadStore, 'inNamespace'>;
  readonly pods: PodDirectory;
}

/** The calls of one caller to a workload in the last 30 seconds. */
export interface Calls {
  readonly answered: number;
  readonly timedOut: number;
  /** One has timed out in the last ten seconds. */
  readonly timesOutNow: boolean;
}

const restartsOf = (containers: readonly ContainerFacts[]): number =>
  containers.reduce((sum, { restartCount }) => sum + restartCount, 0);

/** The wait state of one workload. It outlives the pods. */
export class WorkloadWaits {
  readonly ref: WorkloadRef;
  readonly uid: string;
  readonly steps = new UsualSteps();
  pods: ReadonlyMap<string, PodWaits> = new Map();
  /** By the uid of each traced caller in the same namespace. */
  callers: ReadonlyMap<string, Calls> = new Map();
  /** It is on a call cycle, and most calls to every workload of that cycle time out. */
  isJammed = false;
  /** When it last had a pod. */
  presentMs: UnixMs = 0;
  readonly #sources: WaitSources;
  readonly #requests = recentSums(SAMPLING_MS);
  readonly #baselines = new Map<Level, number>();
  /** The timeouts of each caller at the last sweeps. */
  #pastTimeouts: ReadonlyMap<string, readonly number[]> = new Map();
  #observation: Observation | null = null;
  #cursor = 0;
  readonly #isSweepDue = throttle(SWEEP_MS);
  #sampling = { atMs: 0, isSampled: false };

  constructor(ref: WorkloadRef, sources: WaitSources) {
    this.ref = ref;
    this.uid = ref.uid;
    this.#sources = sources;
  }

  /** Lists the pods that get requests, or would if they were not stuck. */
  servingPods(): readonly PodWaits[] {
    return [...this.pods.values()].filter(
      ({ facts, stall }) => facts.podLeaving !== true && (facts.podReady || stall !== null),
    );
  }

  /** Uids of the callers whose calls to it time out more than usual. In a busy service, a few always do. */
  timingOut(): readonly string[] {
    return [...this.callers].flatMap(([uid, { timedOut }]) => {
      const usual = median(this.#pastTimeouts.get(uid) ?? []) ?? 0;
      // Three standard deviations of a Poisson count.
      return timedOut >= LEAST_TIMEOUTS + usual + 3 * Math.sqrt(usual) ? uid : [];
    });
  }

  /** Whether most of the calls to it time out, including those of one caller. */
  timesOutFor(callerUid: string): boolean {
    const calls = [...this.callers.values()];
    const surplus = calls.reduce((sum, { timedOut, answered }) => sum + timedOut - 2 * answered, 0);
    return surplus > 0 && (this.callers.get(callerUid)?.timedOut ?? 0) >= LEAST_TIMEOUTS;
  }

  /** Returns whether traces are missing. Most samplers do not say so, but metrics count every request. */
  isSampled(nowMs: UnixMs): boolean {
    if (this.#sampling.atMs !== nowMs)
      this.#sampling = { atMs: nowMs, isSampled: this.#lacksTraces(nowMs) };
    return this.#sampling.isSampled;
  }

  /** Updates the pods, and reads the spans that arrived since the last call. */
  read(calls: CallGraph, nowMs: UnixMs): void {
    this.#followPods(nowMs);
    const observation = this.#sources.concurrency.read(this.ref, nowMs);
    if (observation.sinceMs !== this.#observation?.sinceMs) this.#cursor = 0;
    this.#observation = observation;
    const { requests, cursor } = observation.finished(this.#cursor);
    this.#cursor = cursor;
    for (const request of requests) {
      this.pods.get(request.podUid)?.finish(request, nowMs);
      calls.add(this, request);
      if (!request.isProbe && request.endMs !== null)
        this.#requests.add(Math.min(nowMs, request.endMs));
    }
    const unfinished = Map.groupBy(observation.unfinished(), ({ podUid }) => podUid);
    for (const [uid, pod] of this.pods) pod.setUnfinished(unfinished.get(uid) ?? [], nowMs);
    if (this.#isSweepDue(nowMs)) this.#sweep(nowMs);
  }

  /** Decides which of its pods are stuck; {@link callers} and {@link isJammed} must be up to date. */
  assess(nowMs: UnixMs): void {
    const callersTimeOut = this.timingOut().length > 0;
    const callersTimeOutNow =
      callersTimeOut && [...this.callers.values()].some((each) => each.timesOutNow);
    const isSampled = (): boolean => this.isSampled(nowMs);
    const context = {
      nowMs,
      callersTimeOut,
      callersTimeOutNow,
      isJammed: this.isJammed,
      isSampled,
    };
    for (const [uid, pod] of this.pods) {
      const containers = pod.containers.map(({ ref }) => containerEntity(uid, ref.container));
      pod.assess(new Gauges(this.#sources.metrics, [podEntity(uid), ...containers]), context);
    }
  }

  #followPods(nowMs: UnixMs): void {
    const pods = new Map<string, PodWaits>();
    for (const podUid of this.#sources.pods.podsOf(this.ref)) {
      const [first, ...others] = this.#sources.pods.containersOf(podUid);
      if (first?.ref.workload?.uid !== this.uid) continue;
      const containers = [first, ...others] as const;
      const known = this.pods.get(podUid);
      const pod =
        known !== undefined && restartsOf(known.containers) === restartsOf(containers)
          ? known
          : new PodWaits(containers, this.steps, new Levels((level) => this.#baselines.get(level)));
      pod.containers = containers;
      pods.set(podUid, pod);
      this.presentMs = nowMs;
    }
    this.pods = pods;
  }

  #sweep(nowMs: UnixMs): void {
    const pods = [...this.pods.values()];
    // The steps that stuck requests need are not being taken, and must not expire because of that.
    if (pods.some(({ stall }) => stall !== null)) return;
    this.steps.expire(nowMs);
    this.#pastTimeouts = new Map(
      [...this.callers].map(([uid, { timedOut }]) => [
        uid,
        [...(this.#pastTimeouts.get(uid) ?? []), timedOut].slice(-TIMEOUT_SWEEPS),
      ]),
    );
    for (const { byRoute } of pods.map(({ progress }) => progress))
      for (const route of byRoute.keys())
        if (this.steps.routes.get(route.name) !== route) byRoute.delete(route);
    const serving = pods.filter(({ progress }) => nowMs - (progress.lastMs ?? 0) < SWEEP_MS);
    for (const level of INHERITED) {
      const values = serving.flatMap(({ levels }) => levels.own(level) ?? []);
      if (values.length > 0) this.#baselines.set(level, Math.max(...values));
    }
  }

  #lacksTraces(nowMs: UnixMs): boolean {
    const observation = this.#observation;
    if (observation === null || observation.isSampled) return true;
    if (nowMs - Math.max(observation.droppedMs, this.steps.overflowMs) < SAMPLING_MS) return true;
    const fromMs = Math.max(observation.sinceMs + SLICE_MS, nowMs - SAMPLING_MS);
    let [counted, traced] = [0, 0];
    for (const step of this.#sources.requests.counts(this.uid, nowMs)) {
      if (step.fromMs < fromMs || step.fromMs > nowMs - SWEEP_MS) continue;
      counted += step.requests;
      traced += this.#requests.sum(step.fromMs - SLICE_MS, step.fromMs);
    }
    return counted >= 20 && traced < 0.7 * counted;
  }
}
