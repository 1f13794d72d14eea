// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../base/domain/runtime/clock.ts';

const two = (number: number): string => String(number).padStart(2, '0');

/** Writes a time of day as the clock on the wall shows it: `14:03:09`. */
export const timeOfDay = (atMs: UnixMs): string => {
  const at = new Date(atMs);
  return [at.getHours(), at.getMinutes(), at.getSeconds()].map(two).join(':');
};

/** Writes a day for people: `Today`, `Yesterday`, or `Friday, 18 December`. */
export const dayOf = (atMs: UnixMs, nowMs: UnixMs): string => {
  const at = new Date(atMs);
  const midnight = (days: number): number => {
    const now = new Date(nowMs);
    return new Date(now.getFullYear(), now.getMonth(), now.getDate() - days).getTime();
  };
  if (atMs >= midnight(0)) return 'Today';
  if (atMs >= midnight(1)) return 'Yesterday';
  const word = (options: Intl.DateTimeFormatOptions): string => at.toLocaleString('en', options);
  return `${word({ weekday: 'long' })}, ${at.getDate()} ${word({ month: 'long' })}`;
};
