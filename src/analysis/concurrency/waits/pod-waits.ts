// SPDX-License-Identifier: Apache-2.0

import type { ContainerFacts } from '../../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { ObservedRequest } from '../observation/observed.ts';
import type { Gauges, Level } from './gauges.ts';
import type { Levels } from './levels.ts';
import { Progress } from './progress.ts';
import { type Stall, type StallInput, stallOf } from './stall.ts';
import { type StoppedRequest, stoppedOf } from './stopped-request.ts';
import { addCallee, notePauses, type TakenStep, type UsualSteps } from './usual-steps.ts';

/** A request that is still progressing sends another span within this time. */
const STOPPED_MS = 15_000;
const PASSED_MS = 5_000;
const ABANDONED_MS = 600_000;
const MAX_ABANDONED = 128;
const MAX_STOPPED = 256;
const BACKLOG_LEVELS: readonly Level[] = ['blocked', 'active', 'running', 'connections'];

/** The stopped requests and the stall of one pod, for one run of its containers. */
export class PodWaits {
  containers: readonly [ContainerFacts, ...ContainerFacts[]];
  readonly progress = new Progress();
  readonly levels: Levels;
  stall: Stall | null = null;
  /** The oldest first. */
  stopped: readonly StoppedRequest[] = [];
  /** The pod's metrics stopped during a stall, so it is unknown whether the stall is over. */
  isUnknown = false;
  hasFreshMetrics = false;
  /** Servers start their idle threads before they are Ready, so earlier samples would distort the baseline. */
  hasBeenReady = false;
  readonly #steps: UsualSteps;
  /** When the pod was last stuck. Spans of the requests that waited may arrive after the metrics have recovered. */
  #stuckMs: UnixMs = 0;
  /** Node.js ends a server span when the caller leaves. Outside a transaction, only this map shows it still hangs. */
  readonly #abandoned = new Map<string, StoppedRequest>();

  constructor(containers: PodWaits['containers'], steps: UsualSteps, levels: Levels) {
    this.containers = containers;
    this.#steps = steps;
    this.levels = levels;
  }

  /** The facts that all its containers share. */
  get facts(): ContainerFacts {
    return this.containers[0];
  }

  finish(request: ObservedRequest, nowMs: UnixMs): void {
    if (request.isProbe) return;
    const steps = this.#steps;
    const taken = steps.of(request, nowMs);
    this.progress.take(taken, request.weight, nowMs);
    for (const { step, usual } of taken) {
      if (step.kind === 'call' && step.callee?.namespace === this.facts.ref.pod.namespace)
        addCallee(usual, step.callee.uid);
    }
    if (this.#abandoned.size > 0) this.#abandoned.delete(request.traceId);
    if (request.isInTransaction) return;
    if (!request.hasErrorStatus && this.stall === null)
      notePauses(taken, request.endMs ?? 0, nowMs);
    if (request.kind !== 'background') this.#count(request, taken, nowMs);
    else if (request.isComplete && !request.hasErrorStatus) steps.learn(null, taken);
  }

  #count(request: ObservedRequest, taken: readonly TakenStep[], nowMs: UnixMs): void {
    const steps = this.#steps;
    const { startMs, endMs, hasErrorStatus, isComplete } = request;
    const route = steps.route(request.route, nowMs);
    if (route !== null && !hasErrorStatus && this.stall === null && startMs > this.#stuckMs)
      route.longestMs = Math.max(route.longestMs, (endMs ?? startMs) - startMs);
    if (this.progress.finish(request, route, nowMs)) {
      if (isComplete) steps.learn(route, taken);
      return;
    }
    const stopped = hasErrorStatus ? null : stoppedOf(request, taken, steps);
    if (stopped?.last.mayBeLast === false && this.#abandoned.size < MAX_ABANDONED)
      this.#abandoned.set(request.traceId, stopped);
  }

  /** Replaces the pod's unfinished requests. */
  setUnfinished(unfinished: readonly ObservedRequest[], nowMs: UnixMs): void {
    const steps = this.#steps;
    const stopped: StoppedRequest[] = [];
    for (const request of unfinished.slice(0, MAX_STOPPED)) {
      const taken = steps.of(request, nowMs);
      this.progress.take(taken, 0, nowMs);
      this.#abandoned.delete(request.traceId);
      const each =
        nowMs - request.arrivedMs >= STOPPED_MS ? stoppedOf(request, taken, steps) : null;
      if (each !== null) stopped.push(each);
    }
    // Pools and tables serve in order: once later requests of the pod pass a request's next step, so has that request.
    for (const [traceId, { stoppedMs, next }] of this.#abandoned) {
      const passedMs = Math.max(0, ...next.map((step) => this.progress.answeredMs.get(step) ?? 0));
      const isOver = passedMs - stoppedMs > PASSED_MS || nowMs - stoppedMs > ABANDONED_MS;
      if (isOver) this.#abandoned.delete(traceId);
    }
    // Requests from a previous container run no longer hold anything.
    const startedMs = Math.min(...this.containers.map(({ startedAtMs }) => startedAtMs ?? nowMs));
    this.stopped = [...stopped, ...this.#abandoned.values()]
      .filter(({ stoppedMs }) => stoppedMs >= startedMs)
      .sort((a, b) => a.stoppedMs - b.stoppedMs);
  }

  assess(
    gauges: Gauges,
    context: Pick<
      StallInput,
      'nowMs' | 'callersTimeOut' | 'callersTimeOutNow' | 'isJammed' | 'isSampled'
    >,
  ): void {
    const { levels, progress, stopped, stall: before } = this;
    const isReady = this.facts.podReady;
    this.hasBeenReady ||= isReady || progress.firstMs !== null;
    const sample = this.hasBeenReady ? gauges.sample(context.nowMs) : null;
    if (sample !== null) levels.add(sample);
    const hasFreshMetrics = sample !== null;
    this.hasFreshMetrics = hasFreshMetrics;
    const input = { ...context, before, levels, gauges, progress, stopped };
    // A pod that shuts down gets no new requests, and may take its time for the last ones.
    const isDraining = this.facts.podLeaving === true && before === null;
    this.stall = isDraining ? null : stallOf({ ...input, hasFreshMetrics, isReady });
    if (this.stall !== null) this.#stuckMs = context.nowMs;
    const lostItsSign = before !== null && before.sign !== 'transactions';
    this.isUnknown = !hasFreshMetrics && (this.isUnknown || lostItsSign);
    if (!this.isUnknown) levels.markStuck(this.stall?.sinceMs ?? null);
  }

  /** How many more requests than usual wait in the pod, even if they are too few for a stall. */
  pile(): number {
    const excesses = BACKLOG_LEVELS.map((level) => this.levels.excess(level, 0)?.count ?? 0);
    const open = this.stopped.filter(({ isInTransaction }) => isInTransaction);
    return Math.max(open.length, ...excesses);
  }
}
