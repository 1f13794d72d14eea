// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { GaugeQuantity } from '../../base/domain/telemetry/telemetry.ts';
import { at } from '../../theory/series/element.ts';
import type { ContainerView } from '../core/view.ts';

/** A level reached once or twice may have been an accident. */
const TIMES = 3;
/** Fraction of the limit by which a high may exceed earlier highs without counting as a new one. */
export const NEW_HIGH_SHARE = 0.03;

/**
 * Returns the level that memory reached several times in this run before `beforeMs`, or -Infinity. A rise that stays
 * below it cannot be distinguished from a load wave or from garbage awaiting collection.
 */
export const usualHigh = (
  container: ContainerView | undefined,
  quantity: GaugeQuantity | undefined,
  beforeMs: UnixMs,
): number => {
  const buckets = quantity === undefined ? undefined : container?.gauge(quantity)?.buckets;
  if (container === undefined || buckets === undefined) return Number.NEGATIVE_INFINITY;
  const { startMs, stepMs, count, max, length } = buckets;
  const from = Math.max(0, Math.ceil(((container.facts.startedAtMs ?? 0) - startMs) / stepMs));
  const to = Math.min(length, Math.floor((beforeMs - startMs) / stepMs));
  const highest: number[] = [];
  for (let i = from; i < to; i += 1) {
    if (!(at(count, i) > 0)) continue;
    const place = highest.findIndex((each) => each < at(max, i));
    if (place >= 0) highest.splice(place, 0, at(max, i));
    else if (highest.length < TIMES) highest.push(at(max, i));
    if (highest.length > TIMES) highest.pop();
  }
  return highest[TIMES - 1] ?? Number.NEGATIVE_INFINITY;
};
