// SPDX-License-Identifier: Apache-2.0
import { Cron, type CronOptions } from 'croner';
import type { UnixMs } from '../base/domain/runtime/clock.ts';

/** 29 February is the rarest day, and around 2100 it is eight years apart. */
const YEARS_AHEAD = 8;

/**
 * Parses a schedule of five fields, for searches from `atMs`. It is limited to the years nearby, because the search
 * for a day that never comes, such as 30 February, otherwise takes up to 0.1 s.
 * @throws when the text is no schedule
 */
export const cronNear = (text: string, atMs: UnixMs, zone: CronOptions = {}): Cron => {
  const year = new Date(atMs).getUTCFullYear();
  return new Cron(`0 ${text} ${year - 1}-${year + YEARS_AHEAD}`, { ...zone, mode: '7-part' });
};
