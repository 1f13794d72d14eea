// SPDX-License-Identifier: Apache-2.0
// Replays the memory of real runtimes, which test/scenario/runtimes.long.test.ts has recorded, to the leak detector.
import { describe, expect, it } from 'vitest';
import { createEngine } from '../../../../src/analysis/engine.ts';
import { DETECTORS } from '../../../../src/analysis/registry.ts';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import { awaitsProof, isNearLimit, needsRoom } from '../../../../src/base/domain/evidence/room.ts';
import type { MetricPoint } from '../../../../src/base/domain/telemetry/metrics.ts';
import type { Batch, GaugeQuantity } from '../../../../src/base/domain/telemetry/telemetry.ts';
import { SOURCES } from '../../../../src/ingestion/prometheus/sources.ts';
import { observedPod } from '../../../../src/kubernetes/objects/pod-facts.ts';
import { containerFacts } from '../../../../src/operator/manager/object-deltas.ts';
import { podSpec } from '../../../rig/data-stores/manifests.ts';
import { LIMIT, recordedRuns, type Sample } from '../../../rig/near-limit/recording.ts';
import {
  FAST_FOLLOWER,
  FOLLOWER,
  type RuntimeName,
  runtimes,
} from '../../../rig/near-limit/runtimes.ts';
import { factsOf } from '../view-of.ts';
import { isDue, TRIGGER } from './replica.ts';

const OLD_GENERATION = { attributes: [['jvm.memory.pool.name', 'G1 Old Gen']] } as const;
/** The longest time from a sample until it is polled: a scrape, a poll, and the time to settle. */
const DELAY_MS = 28_000;
const SERVERS = runtimes({ java: 'java', 'leaking-programs': 'program' });

/** Names the values of a sample as a source of Prometheus does. */
const quantitiesOf = (id: string, { values }: Sample): readonly (readonly [string, number])[] => {
  const source = SOURCES.find((each) => each.id === id)!;
  const sum = (names: readonly unknown[]): number =>
    names.reduce<number>(
      (total, name) => total + (values.get(String(name).split('{')[0]!) ?? Number.NaN),
      0,
    );
  const derived = 'derived' in source ? source.derived : undefined;
  return [
    ...Object.entries(source.series).map(([quantity, name]) => [quantity, sum([name])] as const),
    ...(derived ? [[derived.name, sum(derived.plus) - sum(derived.minus)] as const] : []),
  ].filter(([, value]) => Number.isFinite(value));
};

const batchOf = (
  claim: { podUid: string; container: string },
  startMs: number,
  [sample, before]: readonly [Sample, Sample | undefined],
): Batch => {
  const timeMs = startMs + 1_000 * sample.ageS;
  const common = { claim, scope: 'container', attributes: [], sender: '', instance: '' } as const;
  const metrics: MetricPoint[] = [
    ...['jvm-heap', 'jvm-old-generation']
      .flatMap((id) => quantitiesOf(id, sample))
      .map(
        ([quantity, value]) =>
          ({
            kind: 'level',
            timeMs,
            value,
            series: { ...common, quantity, ...(quantity === 'jvm.memory.used' && OLD_GENERATION) },
          }) as const,
      ),
    ...quantitiesOf('cpu', sample).map(
      ([quantity, total], at) =>
        ({
          kind: 'increment',
          fromMs: startMs + 1_000 * (before?.ageS ?? 0),
          timeMs,
          value: total - (before ? quantitiesOf('cpu', before)[at]![1] : 0),
          series: { ...common, quantity },
        }) as const,
    ),
  ];
  const gauges = quantitiesOf('memory', sample).map(([quantity, value]) => ({
    claim,
    quantity: quantity as GaugeQuantity,
    timeMs,
    value,
  }));
  const counts = { items: 1, rejected: 0, rejectionMessage: '' };
  return { signal: 'metrics', receivedAtMs: timeMs, ...counts, gauges, metrics };
};

/** Returns for each run how many seconds before its end it first needed room, and a restart; 0: never. */
const replay = (name: RuntimeName, runs: readonly (readonly Sample[])[]) => {
  const engine = createEngine({ detectors: DETECTORS });
  let startMs = 1_760_000_400_000;
  return runs.map((samples, index) => {
    const podUid = `pod-${index}`;
    const creationTimestamp = new Date(startMs).toISOString();
    const metadata = {
      namespace: 'shop',
      name: podUid,
      uid: podUid,
      resourceVersion: '1',
      creationTimestamp,
    };
    const pod = observedPod({ metadata, spec: podSpec(SERVERS[name]) })!;
    const [declared] = containerFacts({ pod, owner: factsOf().ref.workload });
    const started = {
      ...declared!,
      templateHash: 'v1',
      startedAtMs: startMs,
      podReady: true,
      readyAfterMs: 10_000,
    };
    const originalLimitBytes = started.memoryLimitBytes!;
    const endS = samples.at(-1)!.ageS;
    const rounds = samples.map((sample, at) => {
      const nowMs = startMs + 1_000 * sample.ageS + DELAY_MS;
      const memoryLimitBytes = sample.values.get(LIMIT)!;
      const room = memoryLimitBytes > originalLimitBytes && {
        memoryLimitBytes,
        originalLimitBytes,
      };
      engine.apply([{ kind: 'upsert', podUid, containers: [{ ...started, ...room }] }]);
      const containers = [`${podUid}/${name}`];
      if (at === 0)
        engine.bind([
          { trigger: TRIGGER, detector: 'MemoryLeak', params: { room: 'AtOnce' }, containers },
        ]);
      engine.ingest(
        batchOf({ podUid, container: name }, startMs, [sample, samples[at - 1]]),
        nowMs,
      );
      // Just before the next sample arrives, this one is oldest.
      const nextMs = 1_000 * ((samples[at + 1]?.ageS ?? sample.ageS + 1) - sample.ageS);
      const evidence = [nowMs, nowMs + nextMs - 1].flatMap((atMs) => engine.tick(atMs));
      return { leftS: endS - sample.ageS - DELAY_MS / 1_000, evidence };
    });
    engine.apply([{ kind: 'delete', podUid }]);
    startMs += 1_000 * (endS + 10) + DELAY_MS;
    const first = (is: (evidence: Evidence) => boolean) =>
      rounds.find(({ evidence }) => evidence.some(is))?.leftS ?? 0;
    const needsRestart = (each: Evidence) =>
      isDue(each) && !isNearLimit(each) && !awaitsProof(each);
    return {
      roomS: first(needsRoom),
      restartS: first(needsRestart),
      firstDue: rounds.flatMap(({ evidence }) => evidence.filter(needsRestart)).slice(0, 3),
    };
  });
};

const leftAlone = (name: RuntimeName) => replay(name, recordedRuns('unwatched', name))[0]!;

describe('the recorded memory', () => {
  it('of a leak in a ZGC heap leads to a restart before the heap is full', () => {
    expect(leftAlone('zgc-heap').restartS).toBeGreaterThanOrEqual(30);
  });

  it('of a native leak beside a ZGC heap leads to room before the kill', () => {
    expect(leftAlone('zgc-native').roomS).toBeGreaterThanOrEqual(30);
  });

  it('of a leak in a G1 heap leads to a restart before the heap is full', () => {
    expect(leftAlone('g1-heap').restartS).toBeGreaterThanOrEqual(30);
  });

  it.each([FOLLOWER, FAST_FOLLOWER] as const)(
    'of %s lets its second pod stay beside a replacement, although the samples are irregular and late',
    (name) => {
      const [, second] = replay(name, recordedRuns(`prometheus-${name}`, name).slice(0, 2));
      expect(second!.firstDue.map(({ measures }) => 'runsUntilMs' in measures)).toEqual([
        true,
        true,
        true,
      ]);
    },
  );
});
