// SPDX-License-Identifier: Apache-2.0
/** Whether what a root shows can account for a finding elsewhere: it must be early enough, and large enough. */
import { CHANCE, CHANNEL, FAMILIES, type Finding, isSymptom, weightOf } from './finding.ts';

/** Onsets that are closer are in no order: metrics and rare requests are seen late. */
const SLACK_MS = 60_000;
/** Queues multiply a delay: one that is this part of another may well be the reason for all of it. */
const TELLING_PART = 0.25;
/** Timeouts are seldom shorter. */
const TIMEOUT_MS = 1_000;

/** From 0 to 1: how well a delay accounts for a longer one. */
export const fitOfDelay = (partMs: number, wholeMs: number): number =>
  partMs > 0 ? Math.min(1, partMs / wholeMs / TELLING_PART) ** 2 : 0;

/** From 0 to 1: how well a delay accounts for a request that was given up. */
export const fitOfTimeout = (delayMs: number): number => Math.min(1, delayMs / TIMEOUT_MS) ** 2;

/** The longest delay that some findings tell of; 0: none. */
export const longestDelayMs = (findings: readonly Finding[]): number =>
  Math.max(0, ...findings.map(({ excessMs = 0 }) => excessMs));

const meanDelayMs = ({ excessMs = 0, share = 1 }: Finding): number => excessMs * share;

const bySize = (cause: Finding, effect: Finding): number => {
  const delayMs = meanDelayMs(cause);
  if (delayMs <= 0 || effect.family === 'slow') return 1;
  if (effect.excessMs !== undefined) return fitOfDelay(delayMs, meanDelayMs(effect));
  if (effect.family !== 'form' && effect.family !== 'logs') return 1;
  return fitOfTimeout(delayMs);
};

const byTime = (cause: Finding, effect: Finding): number => {
  const afterMs = effect.onsetMs - cause.onsetMs;
  if (Math.abs(afterMs) <= SLACK_MS) return 1;
  return Math.max(CHANCE.seldom, afterMs > 0 ? SLACK_MS / afterMs : (SLACK_MS / afterMs) ** 2);
};

/** A faint cause seldom has a glaring effect. */
const byWeight = (cause: Finding, effect: Finding): number =>
  isSymptom(effect) ? 1 : Math.min(1, Math.exp((weightOf(cause) - weightOf(effect)) / 2));

/**
 * Gives the factor, from 0 to 1, by which a finding is less likely the effect of a root with these findings. One of them
 * must fit in all ways: a faint one of the right kind does not borrow the weight of another.
 */
export const fitTo = (shown: readonly Finding[]): ((effect: Finding) => number) => {
  // A busy CPU tells of no delay; where one is measured, that is its size.
  const isMeasured = longestDelayMs(shown) > 0;
  const causes = shown.filter(
    ({ family, excessMs }) =>
      !isMeasured || excessMs !== undefined || FAMILIES[family].channel !== CHANNEL.time,
  );
  return (effect) =>
    Math.max(
      isSymptom(effect) ? CHANCE.seldom : 0,
      ...causes.map(
        (cause) => byWeight(cause, effect) * bySize(cause, effect) * byTime(cause, effect),
      ),
    );
};
