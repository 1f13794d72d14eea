// SPDX-License-Identifier: Apache-2.0
/** What the pods of each template have shown about its memory. It is saved in the checkpoint. */
import { z } from 'zod';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { FactsOfPlateau } from './full-heaps.ts';
import { NOISE_SHARE } from './measured-headroom.ts';

export const MAX_TEMPLATES = 16;
/** A test can end just before the memory would have leveled off, so it is repeated after this time. */
const RETEST_MS = 24 * 3_600_000;
/** Nodes give different amounts of room. A result under this fraction of a limit holds for that limit. */
const SIMILAR_SHARE = 0.9;
/** Restarts without a result count as a series, unless the pod lived this long or came this near to its limit. */
const SERIES = { lifeMs: 1_800_000, share: 0.97, maxPerReplica: 5 } as const;

const templateSchema = z.object({
  /** The limit before any resize. */
  limitBytes: z.number().positive(),
  /** The first pod that outgrew that limit. It is the only one to be restarted without a test. */
  firstPodUid: z.string().max(128).optional(),
  wasRestarted: z.boolean(),
  hasReachedLimit: z.boolean(),
  /** The highest limit under which a pod was killed, and that of the last failed test. Missing: `limitBytes`. */
  killedAtBytes: z.number().optional(),
  testedAtBytes: z.number().optional(),
  testedAtMs: z.number().optional(),
  /** One of its pods has shown peaks or bursts. Another has them too, even if they fall between its samples. */
  isUneven: z.boolean().optional(),
  restartsInSeries: z.number().optional(),
  plateauBytes: z.number().positive().optional(),
});
export const savedTemplates = z
  .array(z.tuple([z.string().max(512), templateSchema]))
  .max(MAX_TEMPLATES);

export type Template = z.output<typeof templateSchema>;

/** See the diagram in docs/reference/leaks.md. */
export type TemplateState = 'Untested' | 'RestartedOnce' | 'NeedsHigherLimit' | 'Leaks';

const killedAt = ({ hasReachedLimit, killedAtBytes, limitBytes }: Template): number =>
  hasReachedLimit ? (killedAtBytes ?? limitBytes) : 0;

export const wasKilledUnder = (template: Template, limitBytes: number): boolean =>
  killedAt(template) >= SIMILAR_SHARE * limitBytes;

export const hasFailedInRoom = (template: Template): boolean =>
  Math.max(killedAt(template), template.testedAtBytes ?? 0) > template.limitBytes;

/** The state depends on a pod's limit in force: a kill under the original one says nothing about a pod with room. */
export const stateOf = (
  template: Template,
  facts: FactsOfPlateau,
  nowMs: UnixMs,
): TemplateState => {
  const { plateauBytes = Infinity, testedAtMs = -Infinity, firstPodUid } = template;
  const limitBytes = facts.memoryLimitBytes ?? 0;
  if (plateauBytes < limitBytes) return 'NeedsHigherLimit';
  const hasFailedTest =
    nowMs - testedAtMs <= RETEST_MS &&
    (template.testedAtBytes ?? template.limitBytes) >= SIMILAR_SHARE * limitBytes;
  if (hasFailedTest || wasKilledUnder(template, limitBytes) || facts.failsOnPlateau) return 'Leaks';
  const isFirst = (firstPodUid ?? facts.ref.pod.uid) === facts.ref.pod.uid;
  return template.wasRestarted || !isFirst ? 'RestartedOnce' : 'Untested';
};

/** A kill above the plateau, growth beyond it, or a failure on it overrules what was learned. */
export const refute = (template: Template, facts: FactsOfPlateau, bytes = 0): void => {
  const { plateauBytes = Infinity, limitBytes } = template;
  if (facts.lastTermination?.reason === 'OOMKilled') {
    const underBytes = facts.startedWithRoom ? (facts.memoryLimitBytes ?? 0) : limitBytes;
    template.killedAtBytes = Math.max(killedAt(template), underBytes);
    template.hasReachedLimit = true;
  }
  const freeBytes = Math.abs((facts.memoryLimitBytes ?? Infinity) - plateauBytes);
  const isBeyond = bytes > plateauBytes + Math.min(NOISE_SHARE * limitBytes, freeBytes / 2);
  if (isBeyond || killedAt(template) > plateauBytes || facts.failsOnPlateau)
    template.plateauBytes = undefined;
};

/** @param topBytes the most that the pod is known to have needed */
export const noteRestart = (template: Template, lifeMs: number, topBytes: number): void => {
  const isInSeries = lifeMs < SERIES.lifeMs && topBytes < SERIES.share * template.limitBytes;
  template.wasRestarted = true;
  template.restartsInSeries = isInSeries ? (template.restartsInSeries ?? 0) + 1 : 0;
};

/** Some caches cannot be tested, for example with rare samples. Their restarts would never end, so a long series asks. */
export const seriesOf = ({ restartsInSeries = 0 }: Template, replicas: number) =>
  restartsInSeries >= SERIES.maxPerReplica * Math.max(1, replicas) && {
    unprovenRestarts: restartsInSeries,
  };
