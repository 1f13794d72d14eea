// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { BatchDraft } from '../batch-draft.ts';
import type { NormaliserCounters } from '../normaliser-counters.ts';
import type { NormaliserState } from '../normaliser-state.ts';
import { followLives } from './container-lives.ts';
import { bidForGauge } from './gauge-owner.ts';
import { elderOf, type GaugeKeys, type KnownSeries, type MetricRow } from './known-series.ts';

/** So long after a container's own series was seen, the sum over its pod is not needed. */
const CONTAINER_SCOPE_MS = 600_000;

const COUNTER_OF_BID = {
  duplicate: 'duplicates',
  superseded: 'superseded',
  overlap: 'overlapping',
} as const;

/**
 * Hands a level of memory to the leak detector. It looks at one series for each quantity and
 * container, so series that say the same by another name, or of the whole pod, are kept apart here.
 */
export const emitLeakGauge = (
  context: {
    readonly draft: BatchDraft;
    readonly state: NormaliserState;
    readonly counters: NormaliserCounters;
  },
  metric: MetricRow,
  sample: {
    readonly known: KnownSeries;
    readonly timeMs: UnixMs;
    readonly value: number;
    /** An older process of the same resource says it. */
    readonly isElder: boolean;
  },
): void => {
  const { draft, state, counters } = context;
  const { source, name } = metric;
  const { known, timeMs, value } = sample;
  const keys = known.gaugeKeys;
  const isPod = name.quantity.scope === 'pod';
  if (isPod && isCovered(state, keys.scopes, draft.receivedAtMs)) {
    counters.superseded += 1;
    return;
  }
  const replaced = replacedLife(state, keys, { timeMs, value });
  if (replaced === 'ended') {
    counters.superseded += 1;
    return;
  }
  const owner = state.gaugeOwners.get(keys.owner);
  const bid = bidForGauge(owner?.series === replaced ? undefined : owner, {
    series: keys.series,
    rank: name.gauge!.rank,
    timeMs,
  });
  const gauge = {
    claim: keys.claim,
    quantity: name.gauge!.quantity,
    timeMs,
    value,
    sender: sample.isElder ? elderOf(keys.sender) : keys.sender,
  };
  if (bid.outcome !== 'kept') {
    counters[COUNTER_OF_BID[bid.outcome]] += 1;
    // Who is right is not for the first to decide.
    if (bid.outcome === 'overlap') draft.rivals.push(gauge);
    return;
  }
  state.gaugeOwners.set(keys.owner, bid.owner);
  if (!isPod && source.claim.container !== undefined && state.isContainer(source.claim)) {
    for (const key of keys.scopes) state.containerScope.set(key, draft.receivedAtMs);
  }
  if (name.renamedTo !== undefined) draft.oldNames.set(metric.text, name.renamedTo);
  draft.gauges.push(gauge);
};

/** Finds the series whose place a container has taken by a restart; `ended`: it is itself a container that has ended. */
const replacedLife = (
  state: NormaliserState,
  { owner, sender, series, life }: GaugeKeys,
  sample: { readonly timeMs: UnixMs; readonly value: number },
): string | undefined => {
  if (life === '') return undefined;
  const key = `${owner} ${sender}`;
  const { lives, isPresent, replaced } = followLives(state.lives.get(key), {
    life,
    series,
    ...sample,
  });
  state.lives.set(key, lives);
  return isPresent ? replaced : 'ended';
};

const isCovered = (
  state: NormaliserState,
  scopes: readonly string[],
  receivedAtMs: UnixMs,
): boolean =>
  scopes.some((key) => {
    const seenMs = state.containerScope.get(key);
    return seenMs !== undefined && receivedAtMs - seenMs < CONTAINER_SCOPE_MS;
  });
