// SPDX-License-Identifier: Apache-2.0
/** Formats numbers for messages. Durations are in `duration.ts`, and times in `clock.ts`. */

const MIB = 2 ** 20;

/** Rounds to a number of significant digits. */
export const significant = (value: number, digits: number): number =>
  Number(value.toPrecision(digits));

const plural = (count: number, noun: string): string => (count === 1 ? noun : `${noun}s`);

/** Such as `1 pod` or `2000 pods`. */
export const counted = (count: number, noun: string): string => `${count} ${plural(count, noun)}`;

/** Such as `1 key` or `2,000 keys`. */
export const countedWithCommas = (count: number, noun: string): string =>
  `${count.toLocaleString('en')} ${plural(count, noun)}`;

/** Such as `0.25 %` or `13 %`. */
export const percent = (share: number): string => `${significant(100 * share, 2)} %`;

export const wholePercent = (share: number): string => `${Math.round(100 * share)} %`;

/** @param decimals how many decimals to show below 10 MiB */
export const mib = (bytes: number, decimals: number): string =>
  `${(bytes / MIB).toFixed(bytes < 10 * MIB ? decimals : 0)} MiB`;

export const wholeMib = (bytes: number): string => `${Math.round(bytes / MIB)} MiB`;

/** The duration of a call, such as `4.2 ms` or `1.3 s`. From 995 ms on, two digits would round to `1000 ms`. */
export const latencyText = (ms: number): string =>
  ms < 995 ? `${significant(ms, 2)} ms` : `${significant(ms / 1_000, 2)} s`;

/** Drops the full stop, so that a sentence can be part of another. */
export const asClause = (sentence: string): string => sentence.replace(/\.$/, '');
