// SPDX-License-Identifier: Apache-2.0
/** Plays successive runs of one replica to the analysis engine, and replaces its pod when the evidence is due. */

import { createEngine } from '../../../../src/analysis/engine.ts';
import { DETECTORS } from '../../../../src/analysis/registry.ts';
import type { ContainerFacts } from '../../../../src/base/domain/cluster/entity.ts';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import type { MetricPoint } from '../../../../src/base/domain/telemetry/metrics.ts';
import type { Batch, GaugeQuantity } from '../../../../src/base/domain/telemetry/telemetry.ts';
import { factsOf } from '../view-of.ts';

export const LIMIT_BYTES = 2 ** 30;
export const MINUTE_MS = 60_000;
export const TICK_MS = 10_000;
export const TRIGGER = {
  policyUid: 'p',
  policyNamespace: 'shop',
  policyName: 'p',
  trigger: 'leak',
};

/** One run of the container. Memory is a fraction of the limit, by age in ms. */
export interface Run {
  readonly lengthMs: number;
  readonly memory: (ageMs: number) => number;
  readonly heap?: readonly {
    readonly gauge: string;
    readonly pool?: string;
    readonly at: (ageMs: number) => number;
  }[];
  /** The container ends for this reason if its pod is not replaced; missing: the pod is deleted. */
  readonly endsWith?: string;
  readonly isStopped?: boolean;
  readonly facts?: Partial<ContainerFacts>;
  /** The ages at which its pod becomes Ready, not Ready, and so on; missing: it is always Ready. */
  readonly readiness?: readonly number[];
  /** The age before which it is not analyzed, as after a restart of the operator. */
  readonly watchedFromMs?: number;
}

/** What became of a run. */
export interface Outcome {
  /** The time that was left when its pod was to be replaced; `null`: it never was. */
  readonly leftMs: number | null;
  readonly evidence: readonly Evidence[];
}

interface Options {
  readonly sampleMs?: number;
  readonly quantity?: GaugeQuantity;
  readonly params?: object;
}

export const isDue = ({ firing, measures }: Evidence): boolean =>
  firing && (measures['lower80TimeToOomMs'] ?? NaN) < (measures['horizonMs'] ?? NaN);

export const batchOf = (
  run: Run,
  podUid: string,
  [timeMs, ageMs]: [number, number],
  options: Options,
): Batch => {
  const { quantity = 'container.memory.working_set' } = options;
  const claim = { podUid, container: 'web' };
  const series = { claim, scope: 'container', attributes: [], sender: '', instance: '' } as const;
  const metrics = (run.heap ?? []).map(
    ({ gauge, pool, at }): MetricPoint => ({
      kind: 'level',
      timeMs,
      value: LIMIT_BYTES * at(ageMs),
      series: {
        ...series,
        quantity: gauge,
        attributes: pool ? [['jvm.memory.pool.name', pool]] : [],
      },
    }),
  );
  return {
    signal: 'metrics',
    receivedAtMs: timeMs,
    items: 1,
    rejected: 0,
    rejectionMessage: '',
    gauges: [{ claim, quantity, timeMs, value: LIMIT_BYTES * run.memory(ageMs) }],
    metrics,
  };
};

const withReadiness = (
  facts: ContainerFacts,
  { readiness }: Run,
  ageMs: number,
): ContainerFacts => {
  if (readiness === undefined) return facts;
  const changes = readiness.filter((ms) => ms <= ageMs);
  const sinceMs = facts.startedAtMs! + (changes.at(-1) ?? 0);
  const { readyAfterMs: _, ...rest } = facts;
  return changes.length % 2 === 1
    ? { ...rest, podReady: true, readyAfterMs: sinceMs - facts.podCreatedAtMs }
    : { ...rest, podReady: false, podTrouble: { state: 'NotReady', text: '', sinceMs } };
};

/** Plays the runs one after the other. */
export const playRuns = (runs: readonly Run[], options: Options = {}): Outcome[] => {
  const { sampleMs = 30_000, params = {} } = options;
  const engine = createEngine({ detectors: DETECTORS });
  let nowMs = 1_760_000_400_000;
  let crashed: ContainerFacts | null = null;
  const tick = ({ watchedFromMs = 0 }: Run, ageMs: number) =>
    ageMs < watchedFromMs ? [] : engine.tick(nowMs);
  return runs.map((run, index) => {
    const { ref } = factsOf();
    const facts = factsOf({
      ref: { ...ref, pod: { ...ref.pod, uid: `pod-${index}`, name: `web-${index}` } },
      podCreatedAtMs: nowMs,
      readyAfterMs: 10_000,
      memoryLimitBytes: LIMIT_BYTES,
      ...crashed,
      startedAtMs: nowMs,
      ...run.facts,
    });
    const [podUid, startMs] = [facts.ref.pod.uid, nowMs];
    engine.apply([{ kind: 'upsert', podUid, containers: [facts] }]);
    const containers = [`${podUid}/web`];
    engine.bind([{ trigger: TRIGGER, detector: 'MemoryLeak', params, containers }]);
    const evidence: Evidence[] = [];
    let due = false;
    while (!due && nowMs + TICK_MS < startMs + run.lengthMs) {
      nowMs += TICK_MS;
      const ageMs = nowMs - startMs;
      if (ageMs % sampleMs < TICK_MS)
        engine.ingest(batchOf(run, podUid, [nowMs, ageMs], options), nowMs);
      engine.apply([{ kind: 'upsert', podUid, containers: [withReadiness(facts, run, ageMs)] }]);
      const found = tick(run, ageMs);
      evidence.push(...found);
      due = found.some(isDue);
    }
    const leftMs = due ? startMs + run.lengthMs - nowMs : null;
    nowMs += TICK_MS;
    const lastTermination = {
      reason: run.endsWith ?? '',
      finishedAtMs: nowMs,
      isStopped: run.isStopped === true,
    };
    const restarts = !due && run.endsWith !== undefined;
    crashed = restarts ? { ...facts, restartCount: facts.restartCount + 1, lastTermination } : null;
    if (!restarts) engine.apply([{ kind: 'delete', podUid }]);
    return { leftMs, evidence };
  });
};
