// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { createEngine } from '../../../../src/analysis/engine.ts';
import { DETECTORS } from '../../../../src/analysis/registry.ts';
import type { ContainerFacts } from '../../../../src/base/domain/cluster/entity.ts';
import { ofLength } from '../../../length.ts';
import { factsOf } from '../view-of.ts';
import { batchOf, isDue, LIMIT_BYTES, MINUTE_MS, TICK_MS, TRIGGER } from './replica.ts';

const START_MS = 1_760_000_400_000;

interface Workload {
  /** The fraction of the limit that every pod uses at an age. */
  readonly memory: (ageMs: number) => number;
  readonly minutes: number;
  readonly replicas?: number;
  /** How long a replacement really takes. */
  readonly turnMs?: number;
  readonly sampleMs?: number;
  readonly silentFromMs?: number;
  readonly facts?: Partial<ContainerFacts>;
  readonly params?: object;
}

/** Replaces the pods that are due one at a time, and returns the age at which each was gone. */
const replacedAt = (workload: Workload): number[] => {
  const { memory, minutes, replicas = 3, turnMs = TICK_MS, sampleMs = TICK_MS } = workload;
  const { params = {}, silentFromMs = Infinity } = workload;
  const engine = createEngine({ detectors: DETECTORS });
  const born = new Map<string, number>();
  const start = (podUid: string, nowMs: number): void => {
    const { ref } = factsOf();
    const facts = factsOf({
      ref: { ...ref, pod: { ...ref.pod, uid: podUid, name: podUid } },
      podCreatedAtMs: nowMs,
      startedAtMs: nowMs,
      readyAfterMs: 10_000,
      memoryLimitBytes: LIMIT_BYTES,
      ...workload.facts,
    });
    born.set(podUid, nowMs);
    engine.apply([{ kind: 'upsert', podUid, containers: [facts] }]);
    const containers = [...born.keys()].map((uid) => `${uid}/web`);
    engine.bind([{ trigger: TRIGGER, detector: 'MemoryLeak', params, containers }]);
  };
  for (let index = 0; index < replicas; index += 1) start(`web-${index}`, START_MS);
  const run = { memory, lengthMs: minutes * MINUTE_MS };
  const ages: number[] = [];
  let leaving: { podUid: string; goneMs: number } | undefined;
  for (let ms = TICK_MS; ms < run.lengthMs; ms += TICK_MS) {
    const nowMs = START_MS + ms;
    if (leaving?.goneMs === nowMs) {
      const { podUid } = leaving;
      ages.push(nowMs - born.get(podUid)!);
      born.delete(podUid);
      engine.apply([{ kind: 'delete', podUid }]);
      start(`${podUid}x`, nowMs);
      leaving = undefined;
    }
    if (ms % sampleMs === 0 && ms < silentFromMs)
      for (const [uid, bornMs] of born)
        engine.ingest(batchOf(run, uid, [nowMs, nowMs - bornMs], {}), nowMs);
    const due = engine.tick(nowMs).find(isDue);
    leaving ??= due && { podUid: due.subject.pod.uid, goneMs: nowMs + turnMs };
  }
  return ages;
};

/** Would reach the limit after ten minutes. */
const risingTo = (top: number) => (ageMs: number) =>
  Math.min(top, 0.2 + (0.08 * ageMs) / MINUTE_MS) + 0.001 * Math.sin(ageMs);
const LEAK = { memory: risingTo(Infinity), minutes: 10 };
const spreadOf = (ages: readonly number[]): number => Math.max(...ages) - Math.min(...ages);

describe('replicas that grow in step', () => {
  it('lose one pod to a cache that nearly fills the limit, and not its replacement', () => {
    expect(replacedAt({ memory: risingTo(0.9), minutes: 22 })).toHaveLength(1);
  });

  it('are all gone before a leak reaches the limit', async () => {
    const workload = fc.record({
      replicas: fc.integer({ min: 2, max: 4 }),
      turnMs: fc.constantFrom(10_000, 20_000, 30_000),
      sampleMs: fc.constantFrom(10_000, 30_000, 60_000),
    });
    await fc.assert(
      fc.property(workload, (each) => {
        expect(replacedAt({ ...LEAK, ...each })).toHaveLength(each.replicas);
      }),
      { numRuns: ofLength(6, 100) },
    );
  });

  it('wait only once for a leak to level off', () => {
    const ages = replacedAt({ ...LEAK, minutes: 20 });
    expect(ages).toHaveLength(6);
    expect(spreadOf(ages.slice(0, 3))).toBeGreaterThan(MINUTE_MS);
    expect(spreadOf([ages[0]!, ...ages.slice(3)])).toBeLessThanOrEqual(2 * TICK_MS);
  });

  it('stop waiting when their samples stop', () => {
    const [silentFromMs = 0] = replacedAt(LEAK);
    expect(replacedAt({ ...LEAK, silentFromMs })).toHaveLength(3);
  });

  it.each<[string, Partial<Workload>]>([
    ['with a horizon', { params: { horizon: '2m' } }],
    [
      'after an OOM kill',
      { facts: { lastTermination: { reason: 'OOMKilled', finishedAtMs: START_MS } } },
    ],
    ['with one sample a minute', { sampleMs: MINUTE_MS }],
    ['in bursts', { memory: (ageMs) => LEAK.memory(ageMs - (ageMs % 40_000)) }],
    ['with garbage', { memory: (ageMs) => LEAK.memory(ageMs) + (ageMs % 47_000) / 500_000 }],
  ])('do not wait %s', (_, difference) => {
    const ages = replacedAt({ ...LEAK, ...difference });
    expect(ages).toHaveLength(3);
    expect(spreadOf(ages)).toBeLessThanOrEqual(4 * TICK_MS);
  });
});
