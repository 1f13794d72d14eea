// SPDX-License-Identifier: Apache-2.0
/**
 * Plays a program whose memory follows a request rate that triples, on a node that stalls it, to the analysis engine.
 * During a stall it neither serves nor exports; afterwards it serves what has queued up. Times are in buckets.
 */
import { createEngine } from '../../../../src/analysis/engine.ts';
import { memoryLeak } from '../../../../src/analysis/leaks/detector.ts';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import { Random } from '../../../../src/theory/series/random.ts';
import { requestPoint } from '../../../fixtures/otlp/new-requests.ts';
import { factsOf } from '../view-of.ts';
import { MIB } from './simulate.ts';

export interface Overload {
  /** The longest stall. One begins about every eight buckets. */
  readonly stall?: number;
  /** Share of the exports that never arrive. */
  readonly lost?: number;
  /** The allocator takes memory in steps of this size. */
  readonly stepMib?: number;
  /** The allocator returns nothing to the system. */
  readonly keeps?: boolean;
  /** Lost for good in each bucket. */
  readonly leakMib?: number;
  /** Requests in a bucket before the rise. */
  readonly requests?: number;
}

const START_MS = 1_760_000_400_000;
const BUCKET_MS = 2_000;
const TICKS = 8;
const UNTIL = 110;
const LIMIT_MIB = 512;

const loadAt = (age: number): number => 1 + 2 * Math.min(1, Math.max(0, (age - 25) / 40));

/** Yields the exports that arrive, until the program is out of memory. */
function* exportsOf(random: Random, overload: Overload) {
  const { stall = 0, lost = 0, stepMib = 1, keeps = false, leakMib = 0, requests = 10 } = overload;
  let [sent, served, ranAt, stalledUntil, rate, pool] = [0, 0, 0, 0, 1, 0];
  const offset = random.between(0, stepMib);
  for (let tick = 1; tick <= UNTIL * TICKS; tick += 1) {
    const age = tick / TICKS;
    sent += (requests * loadAt(age)) / TICKS;
    if (age < stalledUntil) continue;
    if (random.uniform() < 1 / (8 * TICKS)) stalledUntil = age + random.between(0, stall);
    // Timers run before the queue is read, so a stall shows as a dip and then as a burst.
    const count = age - ranAt > 1 / TICKS ? 0 : Math.floor(sent) - served;
    rate += (count / requests / (age - ranAt) - rate) * (1 - Math.exp(ranAt - age));
    [served, ranAt] = [served + count, age];
    const wanted = stepMib * Math.round((90 * Math.min(3.1, rate) + offset) / stepMib) - offset;
    pool = keeps ? Math.max(pool, wanted) : wanted;
    const mib = 100 + pool + leakMib * age + 4 * random.uniform();
    if (mib > LIMIT_MIB) return;
    if (tick % 2 === 0 && random.uniform() >= lost) yield { age, mib, served };
  }
}

/** Returns the first evidence that fires. */
export const firstAlarm = (seed: number, overload: Overload): Evidence | undefined => {
  const engine = createEngine({ detectors: [memoryLeak] });
  const facts = factsOf({
    memoryLimitBytes: LIMIT_MIB * MIB,
    startedAtMs: START_MS,
    podCreatedAtMs: START_MS,
  });
  const claim = { podUid: facts.ref.pod.uid, container: facts.ref.container };
  engine.apply([{ kind: 'upsert', podUid: claim.podUid, containers: [facts] }]);
  engine.bind([
    {
      trigger: { policyUid: 'p', policyNamespace: 'shop', policyName: 'p', trigger: 'leak' },
      detector: 'MemoryLeak',
      params: { resolution: `${BUCKET_MS}ms`, horizon: `${30 * BUCKET_MS}ms` },
      containers: [`${claim.podUid}/${claim.container}`],
    },
  ]);
  let last = { timeMs: START_MS, served: 0 };
  for (const { age, mib, served } of exportsOf(new Random(seed), overload)) {
    const timeMs = START_MS + age * BUCKET_MS;
    engine.ingest(
      {
        signal: 'metrics',
        receivedAtMs: timeMs,
        items: 2,
        rejected: 0,
        rejectionMessage: '',
        gauges: [{ claim, quantity: 'container.memory.working_set', timeMs, value: mib * MIB }],
        metrics: [requestPoint(claim, last.timeMs, timeMs, served - last.served)],
      },
      timeMs,
    );
    last = { timeMs, served };
    const alarm = engine.tick(timeMs).find(({ firing }) => firing);
    if (alarm !== undefined) return alarm;
  }
  return undefined;
};
