// SPDX-License-Identifier: Apache-2.0
/**
 * Detects routes whose requests need far more attempts than usual, because they conflict with each other. Conflict
 * errors prove a storm. Without them a loop over more items looks the same, so the route must normally not repeat
 * statements, and its requests must overlap and differ in their attempts, as winners and losers do.
 */

import type { RecordedFault } from '../../../base/domain/diagnosis/open-fault.ts';
import { setNewest } from '../../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { observedFor } from '../../symptoms/rechecks.ts';
import { faultKey, type Recheck } from '../../triggers/symptom.ts';
import { ObservationStore } from '../observation/observation-store.ts';
import type { DatabaseStep, ObservedRequest } from '../observation/observed.ts';
import type { Loop } from './loop.ts';

const WINDOW_MS = 30_000;
/** The short window that blocks restarts: an error trigger needs about as long to fire. */
const EARLY_MS = 10_000;
/** Multiples of the baseline attempts at which a storm begins and ends. Occasional conflicts give about 1.3. */
const FACTOR = { begins: 2, ends: 1.5 };
/** Minimum of retrying requests, and of evaluations that saw them: one burst is not a storm. */
const CONFIRMED = { retrying: 10, rounds: 3 };
const MIN_RETRYING = 3;
/** Caps the attempts of one request, so that it cannot dominate the mean. */
const MAX_TIMES_BASELINE = 10;
const BASELINE = { minRequests: 20, memoryMs: 1_800_000 };
/** Repetition without conflict errors becomes the new baseline once it has lasted this long. */
const ACCEPTED_MS = 900_000;
const MAX_ROUTES = 256;

const SUMS = ['requests', 'attempts', 'retrying', 'conflicting', 'overlapping', 'failed'] as const;
type Sums = Record<(typeof SUMS)[number], number>;

/** The requests of one route that one evaluation saw. */
interface Round extends Sums {
  readonly atMs: UnixMs;
  readonly startMs: UnixMs;
  readonly counts: ReadonlySet<number>;
  readonly worst: { readonly count: number; readonly statement: string; readonly traceId: string };
}

interface Attempts {
  /** How often the request repeated its statements without a successful commit in between. */
  readonly count: number;
  readonly statement: string;
  /** Statements that the database refused because of another transaction. */
  readonly conflicts: number;
}

const identityOf = ({ form, keys }: DatabaseStep): string =>
  keys.size === 0 ? form.text : `${form.text} ${[...keys.values()].join()}`;

type RepeatedStatement = Pick<Attempts, 'count' | 'statement'>;

/** The most repeated read and write. A write's keys are ignored, since each attempt may expect another version. */
const mostRepeated = (
  steps: readonly DatabaseStep[],
): Record<'read' | 'write', RepeatedStatement> => {
  const runs = new Map<string, number>();
  const most = { read: { count: 1, statement: '' }, write: { count: 1, statement: '' } };
  let isAborted = false;
  for (const step of steps) {
    const { effect, text } = step.form;
    // The Java agent also reports a COMMIT after a ROLLBACK.
    if (effect === 'commit' && !step.failed && !isAborted) runs.clear();
    isAborted = step.failed || effect === 'rollback';
    if (effect !== 'read' && effect !== 'write') continue;
    const identity = effect === 'read' ? identityOf(step) : text;
    const count = (runs.get(identity) ?? 0) + 1;
    runs.set(identity, count);
    if (count > most[effect].count) most[effect] = { count, statement: text };
  }
  return most;
};

/**
 * Counts a request's attempts by repeated statements, not errors: Python and Java send no failed span for a conflict at
 * COMMIT, and an optimistic lock fails no statement at all. Returns `null` for a request that cannot conflict, or that
 * repeats because its database fails.
 */
const attemptsOf = ({ steps }: ObservedRequest): Attempts | null => {
  const all = steps.filter((step) => step.kind === 'database');
  // Without WATCH, Redis has no conflicts: repeated reads and writes just fill a cache.
  const isWatched = all.some(({ form }) => form.guards.includes('watch'));
  const own = all.filter(({ system }) => isWatched || system !== 'redis');
  const refused = own.filter(({ conflict }) => conflict !== null);
  const isAtRisk =
    own.some(({ form }) => form.effect === 'write') && !own.some((step) => step.failed);
  if (refused.length === 0 && !isAtRisk) return null;
  const { read, write } = mostRepeated(own);
  const [fewer, more] = read.count < write.count ? [read, write] : [write, read];
  // A new attempt reads and writes again, unlike N+1 reads, or inserts that skip duplicates.
  const isRetried = refused.some(({ conflict }) => conflict !== 'duplicate');
  return { ...(isRetried ? more : fewer), conflicts: refused.length };
};

const sumOf = (rounds: readonly Round[]): Sums =>
  Object.fromEntries(
    SUMS.map((name) => [name, rounds.reduce((sum, round) => sum + round[name], 0)]),
  ) as Sums;

const isProven = ({ conflicting, retrying }: Sums): boolean => 4 * conflicting >= retrying;

const startsBefore = (request: ObservedRequest | undefined, timeMs: UnixMs): boolean =>
  request !== undefined && request.startMs < timeMs;

const REMEDIES = [
  'Retry with exponential backoff and jitter, and limit the attempts.',
  'Make the requests wait instead of conflict: lock the row with SELECT ... FOR UPDATE, or change it in one statement.',
  'Shorten the transaction, or spread the writes over more rows. More replicas only add conflicts.',
];

class RouteRetries {
  #rounds: Round[] = [];
  #baseline = { requests: 0, attempts: 0, atMs: 0 };
  #storm: { readonly sinceMs: UnixMs; provenMs: UnixMs } | null = null;
  seenMs: UnixMs = 0;

  /** Baseline attempts per request. Until it is learned, one attempt is assumed and only conflict errors count. */
  get #mean(): number | null {
    const { requests, attempts } = this.#baseline;
    return requests < BASELINE.minRequests ? null : attempts / requests;
  }

  /** @param requests ordered by start */
  add(requests: readonly ObservedRequest[], nowMs: UnixMs): void {
    const baseline = this.#mean;
    const sums = sumOf([]);
    const counts = new Set<number>();
    let worst = { count: 0, statement: '', traceId: '' };
    let startMs = Number.POSITIVE_INFINITY;
    let busyUntilMs = 0;
    for (const [index, request] of requests.entries()) {
      const endMs = request.endMs ?? request.startMs;
      const overlaps = request.startMs < busyUntilMs || startsBefore(requests[index + 1], endMs);
      busyUntilMs = Math.max(busyUntilMs, endMs);
      const attempts = attemptsOf(request);
      if (attempts === null) continue;
      const { count, conflicts, statement } = attempts;
      sums.requests += 1;
      sums.attempts += baseline === null ? count : Math.min(count, MAX_TIMES_BASELINE * baseline);
      sums.failed += Number(request.failed);
      counts.add(count);
      // A single conflict in a long loop does not make it a series of attempts.
      if (count < FACTOR.ends * (baseline ?? 1)) continue;
      sums.retrying += 1;
      sums.conflicting += Number(
        conflicts > 0 && (baseline !== null || 2 * conflicts >= count - 1),
      );
      sums.overlapping += Number(overlaps);
      startMs = Math.min(startMs, request.startMs);
      if (count > worst.count) worst = { count, statement, traceId: request.traceId };
    }
    if (sums.requests === 0) return;
    this.#rounds.push({ ...sums, atMs: nowMs, startMs, counts, worst });
    this.seenMs = nowMs;
  }

  loop(name: string, nowMs: UnixMs, isSampled: boolean): Loop | null {
    const old = this.#rounds.filter(({ atMs }) => nowMs - atMs >= WINDOW_MS);
    const window = this.#rounds.slice(old.length);
    this.#rounds = window;
    const early = window.filter(({ atMs }) => nowMs - atMs < EARLY_MS);
    const retried = window.filter(({ retrying }) => retrying > 0);
    const sums = sumOf(window);
    const isConfirmed =
      this.#storm === null
        ? sums.retrying >= CONFIRMED.retrying &&
          retried.length >= CONFIRMED.rounds &&
          this.#exceeds(window, FACTOR.begins)
        : this.#exceeds(window, FACTOR.ends);
    const sinceMs = Math.min(...retried.map(({ startMs }) => startMs));
    this.#storm = isConfirmed ? (this.#storm ?? { sinceMs, provenMs: nowMs }) : null;
    if (this.#storm !== null && isProven(sums)) this.#storm.provenMs = nowMs;
    if (this.#storm === null || nowMs - this.#storm.provenMs > ACCEPTED_MS) this.#learn(old, nowMs);
    if (!isConfirmed && !this.#exceeds(early, FACTOR.begins)) return null;
    const loop = describe(name, isConfirmed ? window : early, this.#mean ?? 1, isSampled);
    return { ...loop, isConfirmed, sinceMs: this.#storm?.sinceMs ?? sinceMs };
  }

  #exceeds(rounds: readonly Round[], factor: number): boolean {
    const sums = sumOf(rounds);
    const baseline = this.#mean;
    if (sums.retrying < MIN_RETRYING || sums.attempts <= factor * (baseline ?? 1) * sums.requests)
      return false;
    if (isProven(sums)) return true;
    const counts = new Set(rounds.flatMap((round) => [...round.counts]));
    return (
      baseline !== null &&
      baseline < FACTOR.ends &&
      2 * sums.overlapping >= sums.retrying &&
      counts.size > 2
    );
  }

  /** Learns the baseline from rounds that leave the window, except those with many conflicts. */
  #learn(old: readonly Round[], nowMs: UnixMs): void {
    const { requests, attempts } = sumOf(
      old.filter((round) => 4 * round.conflicting < round.requests),
    );
    if (requests === 0) return;
    const before = this.#baseline;
    // Decay stops early on a quiet route, so that it keeps enough requests for a baseline.
    const kept = Math.max(
      Math.exp(-Math.max(0, nowMs - before.atMs) / BASELINE.memoryMs),
      Math.min(1, (2 * BASELINE.minRequests) / before.requests),
    );
    this.#baseline = {
      requests: kept * before.requests + requests,
      attempts: kept * before.attempts + attempts,
      atMs: nowMs,
    };
  }
}

const describe = (
  route: string,
  rounds: readonly Round[],
  baseline: number,
  isSampled: boolean,
): Omit<Loop, 'isConfirmed' | 'sinceMs'> => {
  const sums = sumOf(rounds);
  const attemptsPerRequest = sums.attempts / sums.requests;
  const worst = rounds
    .map((round) => round.worst)
    .filter(({ count }) => count > 0)
    .sort((a, b) => b.count - a.count);
  const failed = Math.round((100 * sums.failed) / sums.requests);
  const caveat = [
    isProven(sums) ? '' : 'Few spans report a conflict, so this may be a loop over more items.',
    isSampled ? 'Traces are sampled, which may favor requests that are slow or fail.' : '',
  ]
    .join(' ')
    .trim();
  return {
    traceIds: worst.slice(0, 2).map(({ traceId }) => traceId),
    measures: { attemptsPerRequest, usualAttemptsPerRequest: baseline },
    finding: {
      kind: 'RetryStorm',
      subject: route,
      summary: `${route} takes ${attemptsPerRequest.toFixed(1)} attempts per request instead of ${baseline.toFixed(1)}, and ${failed} % of its requests fail; it repeats ${worst[0]?.statement}`,
      certainty: isProven(sums) && !isSampled ? 'Proven' : 'Suspected',
      ...(caveat !== '' && { caveat }),
      remedies: REMEDIES,
    },
  };
};

/** Compares with the recorded baseline: without conflict errors, a new process would learn the storm as normal. */
export const attemptsFall = ({ key, measures }: RecordedFault): Recheck => {
  const most = FACTOR.ends * (measures['usualAttemptsPerRequest'] ?? 1);
  const isAccepted = observedFor(ACCEPTED_MS);
  let [cursor, hasFallen] = [0, false];
  let counts: number[] = [];
  return (seen, nowMs) => {
    const finished = seen.view
      .use(ObservationStore)
      .read(seen.view.workload, nowMs)
      .finished(cursor);
    cursor = finished.cursor;
    for (const request of finished.requests) {
      const attempts = faultKey(request.route) === key ? attemptsOf(request) : null;
      if (attempts !== null) counts.push(attempts.count);
    }
    if (counts.length >= 2 * BASELINE.minRequests) {
      hasFallen = counts.reduce((sum, each) => sum + each, 0) <= most * counts.length;
      counts = [];
    }
    return isAccepted(seen, nowMs) || hasFallen;
  };
};

export class RetryStorms {
  readonly #routes = new Map<string, RouteRetries>();

  /** @param requests those that finished since the last evaluation, ordered by start */
  add(requests: readonly ObservedRequest[], nowMs: UnixMs): void {
    const usable = requests.filter(({ route, steps }) => route !== '' && steps.length > 0);
    for (const [name, own] of Map.groupBy(usable, ({ route }) => route)) {
      const route = this.#routes.get(name) ?? new RouteRetries();
      route.add(own, nowMs);
      if (route.seenMs !== nowMs) continue;
      setNewest(this.#routes, name, route, MAX_ROUTES);
    }
  }

  /** One loop for each route in a storm. Call it once per evaluation. */
  loops(nowMs: UnixMs, isSampled: boolean): readonly Loop[] {
    return [...this.#routes].flatMap(([name, route]) => route.loop(name, nowMs, isSampled) ?? []);
  }
}
