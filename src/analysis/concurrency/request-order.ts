// SPDX-License-Identifier: Apache-2.0
/** Causal ordering of two requests' database steps, and the interleaving shown in findings. */

import type { Interleaving } from '../../base/domain/evidence/concurrency.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { CausalOrder, type Moment, type SkewBound } from '../../theory/causality/causal-order.ts';
import type { DatabaseStep, ObservedRequest } from './observation/observed.ts';

const MAX_CALLS = 8;

/** A request, and the moments in it to be ordered. */
export interface Lane {
  readonly request: ObservedRequest;
  readonly moments: readonly Moment[];
}

export interface Drawn {
  readonly lane: 0 | 1;
  readonly step: DatabaseStep;
  readonly isConflict?: boolean;
}

export const momentOf = ({ podUid }: ObservedRequest, timeMs: UnixMs): Moment => ({
  clock: podUid,
  timeMs,
});

/** Returns a request with only the steps that {@link orderOf} needs, so that keeping it costs little. */
export const outline = (request: ObservedRequest): ObservedRequest => ({
  ...request,
  steps: request.steps.filter(({ kind }) => kind !== 'database').slice(0, MAX_CALLS),
});

export const databaseSteps = ({ steps }: ObservedRequest): readonly DatabaseStep[] =>
  steps.filter((step) => step.kind === 'database');

/** Returns when others could see a write: at its commit if that was traced. `null`: it failed or was rolled back. */
export const visibleMs = (steps: readonly DatabaseStep[], write: DatabaseStep): UnixMs | null => {
  const isRedis = ({ system }: DatabaseStep): boolean => system === 'redis';
  const bound = steps
    .slice(steps.indexOf(write))
    .find(
      (step) =>
        /^(?:begin|commit|rollback)$/.test(step.form.effect) && isRedis(step) === isRedis(write),
    );
  if (write.failed || bound?.form.effect === 'rollback') return null;
  if (bound?.form.effect !== 'commit') return write.endMs;
  return bound.failed ? null : Math.max(write.endMs, bound.endMs);
};

/** Builds the order of the moments of two requests, of which one may have called the other or sent it a message. */
export const orderOf = (a: Lane, b: Lane, skewMs: SkewBound): CausalOrder => {
  const threads: [Moment[], Moment[]] = [[...a.moments], [...b.moments]];
  const edges: [Moment, Moment][] = [];
  const add = (lane: 0 | 1, timeMs: UnixMs): Moment => {
    const moment = momentOf((lane === 0 ? a : b).request, timeMs);
    threads[lane].push(moment);
    return moment;
  };
  for (const [from, to, caller, callee] of [
    [0, 1, a.request, b.request],
    [1, 0, b.request, a.request],
  ] as const) {
    for (const step of caller.steps) {
      if (step.kind === 'database') continue;
      if (step.spanId !== callee.parentId && !callee.links.includes(step.spanId)) continue;
      // Just outside the spans, so that a step with the same timestamp falls on the right side.
      edges.push([add(from, step.startMs), add(to, callee.startMs - 0.001)]);
      const hasWaited = step.kind === 'call' && !step.isUnanswered && callee.endMs !== null;
      if (hasWaited) edges.push([add(to, callee.endMs), add(from, step.endMs - 0.001)]);
    }
  }
  for (const thread of threads) thread.sort((x, y) => x.timeMs - y.timeMs);
  return new CausalOrder(threads, edges, skewMs);
};

/** Names a step in a few words: `UPDATE carts`. */
export const stepText = ({ form }: DatabaseStep): string =>
  `${form.operation} ${form.tables[0] ?? ''}`.trim();

/** @param podNames by uid */
export const interleavingOf = (
  requests: readonly [ObservedRequest, ObservedRequest],
  drawn: readonly Drawn[],
  podNames: ReadonlyMap<string, string>,
): Interleaving => {
  const laneOf = ({ route, traceId, podUid }: ObservedRequest) => {
    const pod = podNames.get(podUid);
    return { route, traceId, ...(pod !== undefined && { pod }) };
  };
  const firstMs = Math.min(...drawn.map(({ step }) => step.startMs));
  return {
    lanes: [laneOf(requests[0]), laneOf(requests[1])],
    steps: drawn
      .toSorted((x, y) => x.step.startMs - y.step.startMs)
      .map(({ step, ...rest }) => ({
        ...rest,
        offsetMs: Math.round(10 * (step.startMs - firstMs)) / 10,
        text: stepText(step),
      })),
  };
};
