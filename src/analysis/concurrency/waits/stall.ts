// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether requests are stuck in a pod, but not why: the pod may be a victim.
 *
 * Many requests in progress prove nothing. By Little's law, a pod that is merely busy or slow finishes requests whose
 * durations add up to the time that they were in progress. In a stuck pod that time is missing. Long polls look the
 * same until they end, so there must also be harm: normal requests no longer finish, callers time out, or a probe
 * fails.
 */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { DEFAULT_METRIC_LIMITS } from '../../metrics/metric-store.ts';
import type { FullPool, Gauges } from './gauges.ts';
import { type Excess, type Levels, STUCK_MS } from './levels.ts';
import type { Progress } from './progress.ts';
import type { StoppedRequest } from './stopped-request.ts';
import type { UsualRoute } from './usual-steps.ts';

/** Fewer stuck requests count only in a pod that finishes nothing. */
const MIN_STUCK = 5;
/** Longer than a stall of 15 s plus one export of spans, and shorter than HikariCP's timeout of 30 s. */
const POOL_SILENCE_MS = 22_000;
/** A pool timeout lets a burst of statements through, which is shorter than this. */
const POOL_RECOVERY_MS = 15_000;
/** At low request rates harm shows only now and then, so it counts for this long. */
const HARM_MS = 60_000;
/** Metrics are added up in buckets of this length, and the first one of a window begins before it. */
const METRIC_BUCKET_MS = DEFAULT_METRIC_LIMITS.stepMs;
const BASELINE_MS = 120_000;
/** Spans are read about this much later than the metrics of the same moment. */
const SPAN_DELAY_MS = 10_000;

type StuckLevel = 'blocked' | 'active' | 'waiting' | 'running';

/** Requests that are stuck in one pod. */
export interface Stall {
  /** The evidence: a gauge, a full pool, or open transactions in the spans. */
  readonly sign: 'deadlocked' | 'pool' | 'transactions' | StuckLevel;
  readonly sinceMs: UnixMs;
  /** Most of the requests that were stuck at first detection have been stuck since this time. */
  readonly formedMs: UnixMs;
  /** When harm was last seen; only for a stall shown by a gauge. */
  readonly harmedMs: UnixMs;
  /** Lower bound on the stuck threads, requests or connections. */
  readonly count: number;
  /** Requests do end, but only by failing after a wait. */
  readonly isTimingOut: boolean;
  readonly pool: FullPool | null;
  /** Routes that finish far fewer requests than before, and those that finish about as many. */
  readonly starved: readonly UsualRoute[];
  readonly flowing: readonly UsualRoute[];
  /** Requests per ms of each route before the stall. */
  readonly baseline: ReadonlyMap<UsualRoute, number>;
}

export interface StallInput {
  readonly nowMs: UnixMs;
  readonly before: Stall | null;
  readonly levels: Levels;
  readonly gauges: Gauges;
  readonly progress: Progress;
  readonly stopped: readonly StoppedRequest[];
  readonly hasFreshMetrics: boolean;
  readonly isReady: boolean;
  /** Whether callers timed out in the last 30 seconds, and in the last 10. */
  readonly callersTimeOut: boolean;
  readonly callersTimeOutNow: boolean;
  /** See `WorkloadWaits.isJammed`. */
  readonly isJammed: boolean;
  readonly isSampled: () => boolean;
}

const STALL_DEFAULTS = {
  isTimingOut: false,
  pool: null,
  starved: [],
  flowing: [],
  baseline: new Map(),
  formedMs: Number.POSITIVE_INFINITY,
  harmedMs: 0,
} as const;

const deadlockedThreads = ({ levels, before }: StallInput): Stall | null => {
  const { newest, previous } = levels;
  // A cycle of locks with timeouts resolves itself, so it must be seen twice.
  const count = Math.min(newest?.levels.deadlocked ?? 0, previous?.levels.deadlocked ?? 0);
  if (count <= 0 || previous === undefined) return null;
  return {
    ...STALL_DEFAULTS,
    sign: 'deadlocked',
    sinceMs: before?.sinceMs ?? previous.seenMs,
    count,
  };
};

const stuckPool = (input: StallInput): Stall | null => {
  const { nowMs, before, levels, progress } = input;
  const { newest, previous } = levels;
  const { statementMs, runSinceMs } = progress;
  if (!newest?.fullPool || statementMs === 0) return null;
  const podNowMs = newest.timeMs + (nowMs - newest.seenMs);
  const isSilent =
    podNowMs - statementMs >= POOL_SILENCE_MS &&
    (newest.timeMs >= statementMs || Boolean(previous?.fullPool)) &&
    !(input.isSampled() && input.gauges.usesConnections({ fromMs: nowMs - 15_000, toMs: nowMs }));
  const persists = before?.sign === 'pool' && statementMs - runSinceMs < POOL_RECOVERY_MS;
  if (!isSilent && !persists) return null;
  const pool = newest.fullPool;
  const sinceMs = before?.sinceMs ?? Math.round(nowMs - (podNowMs - statementMs));
  return { ...STALL_DEFAULTS, sign: 'pool', sinceMs, count: pool.limit, pool };
};

const baselineOf = ({ byRoute, firstMs }: Progress, sinceMs: UnixMs): Stall['baseline'] => {
  const fromMs = Math.max(firstMs ?? sinceMs, sinceMs - BASELINE_MS);
  if (sinceMs - fromMs < STUCK_MS / 2) return new Map();
  return new Map(
    [...byRoute].map(([route, counts]) => [
      route,
      counts.sum(fromMs, sinceMs) / (sinceMs - fromMs),
    ]),
  );
};

const routesOf = (
  { progress, nowMs }: StallInput,
  baseline: Stall['baseline'],
  sinceMs: UnixMs,
): Pick<Stall, 'starved' | 'flowing'> => {
  const fromMs = Math.max(sinceMs + SPAN_DELAY_MS, nowMs - 2 * STUCK_MS);
  const [starved, flowing]: [UsualRoute[], UsualRoute[]] = [[], []];
  for (const [route, rate] of baseline) {
    const expected = rate * (nowMs - fromMs);
    const finished = progress.byRoute.get(route)?.sum(fromMs, nowMs) ?? 0;
    // Three standard deviations of a Poisson count.
    if (finished <= 0.6 * expected && expected - finished > 3 * Math.sqrt(expected))
      starved.push(route);
    else if (finished >= Math.max(3, 0.75 * expected)) flowing.push(route);
  }
  return { starved, flowing };
};

/** Whether the durations of finished requests explain an excess: not at all, only with the failed ones, or enough. */
const accountFor = (
  { count, fromMs }: Excess,
  { progress, gauges, nowMs }: StallInput,
): 'missing' | 'failures' | 'enough' => {
  const lengthMs = Math.max(STUCK_MS, nowMs - fromMs);
  const succeeded = progress.succeededMs.sum(fromMs, nowMs) / lengthMs;
  const failed = progress.failedMs.sum(fromMs, nowMs) / lengthMs;
  if (Math.max(succeeded, progress.released.sum(fromMs, nowMs)) >= count / 2) return 'enough';
  if (succeeded + failed >= count / 2) return 'failures';
  const measured = gauges.occupancy({ fromMs: fromMs + METRIC_BUCKET_MS, toMs: nowMs });
  return measured >= count / 2 ? 'enough' : 'missing';
};

const finishesNothing = ({ progress, nowMs }: StallInput): boolean =>
  progress.ordinary.sum(nowMs - STUCK_MS / 2, nowMs) === 0;

/** Idle workers also wait, so their number rises when load falls or after a burst. Two of three signs rule that out. */
const areMoreThanIdle = ({ growth }: Excess, { levels, callersTimeOut }: StallInput): boolean => {
  const areNew = (levels.excess('threads', STUCK_MS)?.count ?? 0) >= MIN_STUCK;
  return Number(callersTimeOut) + Number(areNew) + Number(growth >= MIN_STUCK) >= 2;
};

const isEnough = (sign: StuckLevel, excess: Excess, input: StallInput): boolean => {
  const { before, callersTimeOut, isReady } = input;
  if (excess.count >= MIN_STUCK)
    return sign !== 'waiting' || before !== null || areMoreThanIdle(excess, input);
  const isOutOfWorkers = sign === 'active' && excess.growth === 0 && finishesNothing(input);
  return excess.count > 0 && isOutOfWorkers && (callersTimeOut || !isReady || before !== null);
};

/** Timeouts free workers for a moment, and those then serve requests whose callers have left. Neither is progress. */
const fillsWorkers = ({ count, growth }: Excess, { before }: StallInput): boolean =>
  count >= MIN_STUCK || (count > 1 && (growth === 0 || before !== null));

/** Returns by how much a level has stayed up, if that is enough to matter. */
const excessOf = (sign: StuckLevel, input: StallInput): Excess | null => {
  const { nowMs, levels, before } = input;
  const excess = levels.excess(sign, STUCK_MS);
  if (excess !== null && isEnough(sign, excess, input)) return excess;
  const typical = input.isJammed && sign !== 'waiting' ? levels.typicalExcess(sign) : null;
  if (typical !== null && fillsWorkers(typical, input)) return typical;
  // With one export a minute, unsampled traces show before the next sample that those requests have not ended.
  const last = sign === 'waiting' ? null : levels.lastExcess(sign, nowMs);
  const goesOn = before !== null || input.callersTimeOutNow || !input.isReady;
  return (last?.count ?? 0) >= MIN_STUCK && goesOn && !input.isSampled() ? last : null;
};

const stuckLevel = (sign: StuckLevel, input: StallInput): Stall | null => {
  const { nowMs, before, levels, progress, callersTimeOut } = input;
  const excess = excessOf(sign, input);
  const account = excess && accountFor(excess, input);
  if (excess === null || (account === 'enough' && !input.isJammed)) return null;
  const sinceMs = before?.sinceMs ?? Math.min(excess.fromMs, levels.roseMs(sign));
  const baseline = before?.baseline ?? baselineOf(progress, sinceMs);
  const routes = routesOf(input, baseline, sinceMs);
  const pilesUp = sign !== 'waiting' && (before !== null || excess.growth >= MIN_STUCK);
  const harms =
    routes.starved.length > 0 ||
    input.isJammed ||
    !input.isReady ||
    (callersTimeOut && (pilesUp || finishesNothing(input)));
  const harmedMs = harms ? nowMs : (before?.harmedMs ?? 0);
  if (nowMs - harmedMs > HARM_MS) return null;
  return {
    sign,
    sinceMs,
    harmedMs,
    baseline,
    ...routes,
    count: excess.count,
    pool: null,
    formedMs: before?.formedMs ?? Math.max(levels.halfMs(sign), nowMs - 2 * STUCK_MS),
    isTimingOut: account !== 'missing',
  };
};

const openTransactions = ({ stopped, nowMs, before, callersTimeOut }: StallInput): Stall | null => {
  const fromMs = before?.sinceMs ?? nowMs - BASELINE_MS;
  const times = stopped
    .filter(({ isInTransaction }) => isInTransaction)
    .map(({ stoppedMs }) => Math.floor(stoppedMs))
    .filter((stoppedMs) => stoppedMs >= fromMs && nowMs - stoppedMs >= STUCK_MS);
  if (times.length < MIN_STUCK || !callersTimeOut) return null;
  const sinceMs = before?.sinceMs ?? Math.min(...times);
  return { ...STALL_DEFAULTS, sign: 'transactions', sinceMs, count: times.length };
};

/** Returns the stall of a pod by its clearest sign; `null`: none is seen. */
export const stallOf = (input: StallInput): Stall | null =>
  (input.hasFreshMetrics
    ? (deadlockedThreads(input) ??
      stuckPool(input) ??
      stuckLevel('blocked', input) ??
      stuckLevel('active', input) ??
      stuckLevel('running', input) ??
      stuckLevel('waiting', input))
    : null) ?? openTransactions(input);
