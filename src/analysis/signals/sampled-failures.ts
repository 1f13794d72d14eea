// SPDX-License-Identifier: Apache-2.0
/**
 * Tail sampling keeps every failed trace and few others, so one failure in a thousand can look like one in ten. Where
 * metrics count all requests, they set the share, and the traces only say which operation and call fail.
 */
import type { Levels } from './levels.ts';
import type { KnownService } from './services.ts';
import type { Measure, ShiftedSignal } from './signals.ts';

const FAILURE_MEASURES: readonly Measure[] = ['errors', 'ownErrors', 'failedCalls', 'unanswered'];
/** Smaller differences between traces and metrics are chance, or the lag of an export. */
const DISTORTED = 2;

const oddsOf = (share: number): number => share / (1 - share);

/** By what factor the odds of a failure are lower in all requests than in the traces; 1: they are not. */
const biasOf = (errors: readonly ShiftedSignal[], traced: number, levels: Levels): number => {
  const [first] = errors.toSorted((a, b) => a.onsetMs - b.onsetMs);
  const counted = first && levels.requestsSince(first.party, first.onsetMs);
  if (!counted || counted.failedShare === 0 || DISTORTED * traced > counted.perSecond) return 1;
  const failed = errors.reduce((sum, { perSecond }) => sum + perSecond, 0);
  const inTraces = Math.min(0.999, failed / traced);
  const inAll = Math.max(counted.failedShare, failed / counted.perSecond);
  return inTraces > DISTORTED * inAll ? oddsOf(inTraces) / oddsOf(inAll) : 1;
};

/** @param traced each service's requests per second according to its traces */
export const withTrueShares = (
  signals: readonly ShiftedSignal[],
  traced: ReadonlyMap<KnownService, number>,
  levels: Levels,
): readonly ShiftedSignal[] => {
  const errors = signals.filter(({ measure }) => measure === 'errors');
  const biases = new Map(
    [...Map.groupBy(errors, ({ party }) => party)].map(([service, own]) => [
      service,
      biasOf(own, traced.get(service) ?? 0, levels),
    ]),
  );
  return signals.map((signal) => {
    const bias = biases.get(signal.party) ?? 1;
    if (bias === 1 || !FAILURE_MEASURES.includes(signal.measure)) return signal;
    const [share = 0, usualShare = 0] = [signal.share, signal.usualShare].map(
      (each) => each / (each + bias * (1 - each)),
    );
    const size = (signal.size * (share - usualShare)) / (signal.share - signal.usualShare) || 0;
    return { ...signal, share, usualShare, size };
  });
};
