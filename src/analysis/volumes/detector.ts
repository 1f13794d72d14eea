// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { durationFrom } from '../../api/scalars.ts';
import type { RecordedFault } from '../../base/domain/diagnosis/open-fault.ts';
import { REPORT_ONLY } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { durationMs, humanDuration } from '../../base/domain/text/duration.ts';
import { percent } from '../../base/domain/text/format.ts';
import { amount, text as textSchema } from '../core/saved-schemas.ts';
import { type PodLevel, podLevels } from '../metrics/pod-levels.ts';
import { observedFor, TWO_EXPORTS_MS } from '../symptoms/rechecks.ts';
import {
  defineSymptom,
  type Finding,
  faultKey,
  type Recheck,
  type Watch,
  type WorkloadView,
} from '../triggers/symptom.ts';
import { Fill, fillSchema, stopsFilling, type VolumeLimits } from './fill.ts';

const DEFAULTS = { horizon: '24h', fullPercent: 95 } as const;
const RESOURCES = [
  { what: 'space', free: 'k8s.pod.volume.available', all: 'k8s.pod.volume.capacity' },
  { what: 'inodes', free: 'k8s.pod.volume.inode.free', all: 'k8s.pod.volume.inode.count' },
] as const;
/** These volumes are read-only, and report the node's usage. */
const READ_ONLY = ['configMap', 'secret', 'downwardAPI', 'projected'];
/** How long a volume without samples is kept, because its claim may move to another pod. */
const SILENCE_MS = 600_000;

interface Volume {
  readonly key: string;
  readonly fill: Fill;
  readonly text: string;
  readonly podUid: string;
  readonly isClaim: boolean;
  /** The last evaluation with fresh samples. */
  readonly lookedMs: UnixMs;
}

const claimOf = ({ attributes }: PodLevel): string | undefined =>
  attributes.get('k8s.persistentvolumeclaim.name');
const nameOf = (level: PodLevel): string =>
  claimOf(level) ?? level.attributes.get('k8s.volume.name') ?? '';
const keyOf = (level: PodLevel): string => claimOf(level) ?? `${level.podUid}/${nameOf(level)}`;

/** A file system refuses writes a little before its last block. */
const LEAST_FREE_SHARE = 0.005;

/** Finds a claim of some pods that has no space or inodes left. */
export const fullClaimOf = (view: Pick<WorkloadView, 'use' | 'containers'>, nowMs: UnixMs) =>
  RESOURCES.flatMap(({ what, free, all }) => {
    const capacities = new Map(
      podLevels(view, all, nowMs).map((each) => [keyOf(each), each.value]),
    );
    return podLevels(view, free, nowMs)
      .filter(
        (each) =>
          claimOf(each) && each.value < LEAST_FREE_SHARE * (capacities.get(keyOf(each)) ?? 0),
      )
      .map((each) => ({ what, claim: nameOf(each).slice(0, 63) }));
  })[0];

const findingOf = ({ key, fill, text, podUid }: Volume): Finding => {
  const { alarm, share, fullInMs, seen } = fill;
  const summary = `${percent(share)} of ${text} used`;
  if (alarm.state === 'fine') {
    const state = fill.isKnown ? 'fine' : 'unknown';
    const reserve = fill.isKnown ? '' : ', too few samples for a trend';
    return { state, summary: summary + reserve, seen, measures: { usedShare: share } };
  }
  const grows = Number.isFinite(fullInMs);
  return {
    state: alarm.state,
    classification: fill.isFull ? 'full' : 'filling',
    key,
    summary: grows ? `${summary}, full in ${humanDuration(fullInMs)}` : summary,
    seen,
    sinceMs: alarm.sinceMs,
    measures: { usedShare: share, ...(grows && { fullInMs }) },
    blame: ({ ref }) => Number(ref.pod.uid === podUid),
  };
};

const savedSchema = z.array(
  z.object({
    key: textSchema,
    text: textSchema,
    podUid: textSchema,
    isClaim: z.boolean(),
    lookedMs: amount,
    fill: fillSchema,
  }),
);

class VolumeWatch implements Watch {
  readonly #volumes = new Map<string, Volume>();
  readonly #limits: VolumeLimits;
  readonly #isReportOnly: boolean;

  constructor(limits: VolumeLimits, isReportOnly: boolean) {
    this.#isReportOnly = isReportOnly;
    this.#limits = limits;
  }

  save(): z.input<typeof savedSchema> {
    return [...this.#volumes.values()].map((each) => ({ ...each, fill: each.fill.save() }));
  }

  restore(saved: unknown): void {
    for (const { fill, ...volume } of savedSchema.parse(saved))
      this.#volumes.set(volume.key, { ...volume, fill: new Fill(this.#limits).restore(fill) });
  }

  recheck(fault: RecordedFault): Recheck {
    const [hasStopped, isGone] = [stopsFilling(fault.measures), observedFor(SILENCE_MS)];
    const isKnownAgain = observedFor(TWO_EXPORTS_MS);
    return (seen, nowMs) => {
      const [volume] = [...this.#volumes.values()]
        .filter(({ key }) => fault.key === undefined || faultKey(key) === fault.key)
        .sort((a, b) => b.fill.share - a.fill.share);
      if (volume === undefined || volume.fill.seen.samples === 0) return isGone(seen, nowMs);
      // A full volume is detected without history, so it fires again.
      return fault.classification === 'full' ? isKnownAgain(seen, nowMs) : hasStopped(volume.fill);
    };
  }

  appliesTo(view: WorkloadView, nowMs: UnixMs): boolean {
    return (
      !this.#isReportOnly || RESOURCES.some(({ all }) => podLevels(view, all, nowMs).length > 0)
    );
  }

  look(view: WorkloadView, nowMs: UnixMs): Finding {
    for (const resource of RESOURCES) this.#read(view, resource, nowMs);
    const pods = new Set(view.containers.map(({ ref }) => ref.pod.uid));
    for (const [key, { fill, podUid, isClaim, lookedMs }] of this.#volumes) {
      const isSilent = nowMs - lookedMs > SILENCE_MS;
      const isGone = pods.has(podUid)
        ? isSilent && fill.alarm.state !== 'firing'
        : isSilent || !isClaim;
      if (isGone) this.#volumes.delete(key);
    }
    const all = [...this.#volumes.values()].sort((a, b) => b.fill.share - a.fill.share);
    const fresh = all.filter(({ lookedMs }) => lookedMs === nowMs);
    const worst =
      fresh.find(({ fill }) => fill.alarm.state === 'firing') ??
      all.find(({ fill }) => fill.alarm.state !== 'fine') ??
      fresh[0];
    if (worst?.lookedMs === nowMs) {
      const finding = findingOf(worst);
      return this.#isReportOnly
        ? { ...finding, measures: { ...finding.measures, ...REPORT_ONLY } }
        : finding;
    }
    const summary = `no metrics are received for ${worst?.text ?? 'its volumes'}: the kubeletstats receiver sends them with the metric group \`volume\``;
    return { state: 'unknown', summary };
  }

  #read(view: WorkloadView, { what, free, all }: (typeof RESOURCES)[number], nowMs: UnixMs): void {
    const byKey = (quantity: string) =>
      new Map(podLevels(view, quantity, nowMs).map((level) => [keyOf(level), level]));
    const capacities = byKey(all);
    if (capacities.size === 0) return;
    for (const [key, level] of byKey(free)) {
      const capacity = capacities.get(key)?.value ?? 0;
      if (capacity <= 0 || READ_ONLY.includes(level.attributes.get('k8s.volume.type') ?? ''))
        continue;
      const fill = this.#volumes.get(`${what} ${key}`)?.fill ?? new Fill(this.#limits);
      fill.add(level.timeMs, Math.min(1, Math.max(0, 1 - level.value / capacity)), capacity);
      this.#volumes.set(`${what} ${key}`, {
        key: `${what} ${key}`,
        fill,
        text: `the ${what} of volume ${nameOf(level).slice(0, 63)}`,
        podUid: level.podUid,
        isClaim: claimOf(level) !== undefined,
        lookedMs: nowMs,
      });
    }
  }
}

export const volumeFilling = defineSymptom({
  id: 'VolumeFilling',
  title: 'A volume runs out of space or inodes',
  needs: ['metrics'],
  quantity: 'k8s.pod.volume.available',
  params: z
    .object({
      horizon: durationFrom('1m', '720h')
        .optional()
        .describe(
          `Fire when a volume would be full within this time. Defaults to ${DEFAULTS.horizon}.`,
        ),
      fullPercent: z
        .int()
        .min(1)
        .max(100)
        .optional()
        .describe(
          `Fire at this usage, whether or not it is growing. Defaults to ${DEFAULTS.fullPercent}.`,
        ),
      reportOnly: z
        .boolean()
        .optional()
        .describe(
          'If true, a volume only opens a warning, which is merged into any other Incident of its workload. No diagnosis or action depends on it, not even a rule. A workload without volume metrics is left out. Defaults to false.',
        ),
    })
    .describe('Watches for volumes that run out of space or inodes.'),
  reference: 'Sen 1968 (trend), Huber 1981 (regression)',
  watch: ({ horizon = DEFAULTS.horizon, fullPercent = DEFAULTS.fullPercent, reportOnly = false }) =>
    new VolumeWatch({ horizonMs: durationMs(horizon), fullShare: fullPercent / 100 }, reportOnly),
});
