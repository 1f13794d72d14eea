// SPDX-License-Identifier: Apache-2.0
/**
 * Telemetry comes from the workload itself, so a memory leak is confirmed by a second source before a pod is
 * restarted. This file reads both series for the guard `corroborated`, which compares them.
 */

import { type Fact, known, unknown } from '../../../../base/domain/actions/fact.ts';
import type {
  CorroborationSeries,
  Plan,
  PodFacts,
} from '../../../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { GaugeQuantity } from '../../../../base/domain/telemetry/telemetry.ts';
import { levelToConfirm, MIN_POINTS, requiredSpanMs } from '../../../safety/memory-agreement.ts';
import type { ExecutionPorts } from '../executor-ports.ts';

/** The most points in one query to the analysis. */
const MAX_POINTS = 720;

/**
 * Finds the last OOM kill of this container within the window. An older kill, or one in another pod, does not
 * confirm the current telemetry.
 */
const lastOomKill = (
  pod: PodFacts | undefined,
  container: string,
  range: { readonly fromMs: UnixMs; readonly toMs: UnixMs },
): UnixMs | null => {
  const end = pod?.containers.find(({ name }) => name === container)?.lastTermination;
  if (end?.reason !== 'OOMKilled') return null;
  return end.finishedAtMs >= range.fromMs && end.finishedAtMs <= range.toMs
    ? end.finishedAtMs
    : null;
};

/** Returns the points before `toMs` that an earlier process saved. If the query fails, the series is only shorter. */
const restoredPoints = async (
  { target: { pod, container }, diagnosis: { evidence } }: Plan,
  toMs: UnixMs,
  { analysis }: Pick<ExecutionPorts, 'analysis'>,
): Promise<CorroborationSeries['points']> => {
  const about = { podUid: pod.uid, container, quantity: evidence.quantity as GaugeQuantity };
  try {
    const { points } = await analysis.query({ kind: 'restored-readings', ...about });
    return points.filter(({ timeMs }) => timeMs >= evidence.window.fromMs && timeMs < toMs);
  } catch {
    return [];
  }
};

/** A level is confirmed by metrics.k8s.io alone, and needs no history. */
const levelsOf = (
  samples: readonly { readonly timeMs: UnixMs; readonly bytes: number }[],
  quantity: string,
  nowMs: UnixMs,
): Fact<CorroborationSeries> => {
  if (samples.length === 0)
    return unknown('metrics.k8s.io has no sample; if that lasts, check that metrics-server runs');
  const points = samples.map(({ timeMs, bytes }) => ({
    timeMs,
    independentBytes: bytes,
    telemetryBytes: null,
  }));
  return known({ quantity, points, oomKilledAtMs: null }, nowMs, 'metrics.k8s.io');
};

/**
 * Pairs the target's metrics.k8s.io samples with telemetry at the same times. The result is unknown for a symptom,
 * which is not about memory. A series that is too short is also unknown rather than contradicting: it may be short only
 * because the saved points were lost, and it fills again.
 */
export const gatherCorroboration = async (
  plan: Plan,
  peers: Fact<readonly PodFacts[]>,
  ports: Pick<ExecutionPorts, 'analysis' | 'metrics' | 'clock'>,
): Promise<Fact<CorroborationSeries>> => {
  if (peers.kind === 'unknown') return peers;
  const { evidence } = plan.diagnosis;
  if (evidence.symptom !== undefined)
    return unknown('metrics.k8s.io can confirm only memory usage');
  const { uid } = plan.target.pod;
  const { container } = plan.target;
  const nowMs = ports.clock.wallMs();
  const range = { fromMs: evidence.window.fromMs, toMs: nowMs };
  const samples = ports.metrics.series(uid, container, range).slice(-MAX_POINTS);
  const oomKilledAtMs = lastOomKill(
    peers.value.find((peer) => peer.uid === uid),
    container,
    range,
  );
  if (levelToConfirm(plan) !== undefined) return levelsOf(samples, evidence.quantity, nowMs);
  const newestMs = samples.at(-1)?.timeMs ?? 0;
  // Points that an earlier process saved extend the series back from its first sample.
  const restored = await restoredPoints(plan, samples[0]?.timeMs ?? 0, ports);
  const oldest = restored[0] ?? samples[0];
  const spanMs = newestMs - (oldest?.timeMs ?? newestMs);
  const windowMs = evidence.window.toMs - evidence.window.fromMs;
  const isTooShort = samples.length < MIN_POINTS || spanMs < requiredSpanMs(evidence);
  // A recent OOM kill is evidence by itself, so with one the guard gets even a short series.
  if (isTooShort && oomKilledAtMs === null) {
    const hint = samples.length === 0 ? '; if that lasts, check that metrics-server runs' : '';
    return unknown(
      `metrics.k8s.io has ${samples.length} samples over ${Math.round(spanMs / 1000)} s of a window of ${Math.round(windowMs / 1000)} s${hint}`,
    );
  }
  const timesMs = samples.map(({ timeMs }) => timeMs);
  try {
    const quantity = evidence.quantity as GaugeQuantity;
    const query = { kind: 'interpolate', podUid: uid, container, quantity, timesMs } as const;
    const { values } = await ports.analysis.query(query);
    const points = samples.map(({ timeMs, bytes }, index) => ({
      timeMs,
      independentBytes: bytes,
      telemetryBytes: values[index] ?? null,
    }));
    return known(
      { quantity, points: [...restored, ...points], oomKilledAtMs },
      nowMs,
      'metrics.k8s.io and telemetry',
    );
  } catch (error) {
    return unknown(
      `telemetry at the times of the metrics.k8s.io samples: ${error instanceof Error ? error.message : 'lost'}`,
    );
  }
};
