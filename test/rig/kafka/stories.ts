// SPDX-License-Identifier: Apache-2.0
/** The timetable of the consumer groups in Stories.java, what must be found in them, and their recording. */
import { join } from 'node:path';
import type { Sample } from './watched-group.ts';

export const SCRAPE_S = 15;
/** Counted in scrapes. */
export const TIMETABLE = { fault: 5, cured: 19, end: 25 } as const;

/** The faults that each group must show until it is cured. In the end all are fine. */
export const FAULTS = { dead: ['idle-consumer'], stuck: ['stuck-partition'], burst: [] } as const;

export const RECORDING = join(import.meta.dirname, '../../fixtures/kafka/stories.json');

/** The values of each series, separated by spaces. The key is as in the exposition format. */
export type Recording = Readonly<Record<string, string>>;

export const samplesAt = (recording: Recording, scrape: number): readonly Sample[] =>
  Object.entries(recording).map(([series, values]) => [
    series.split('{')[0]!,
    Object.fromEntries([...series.matchAll(/(\w+)="(\w*)"/g)].map(([, ...pair]) => pair)),
    Number(values.split(' ')[scrape]),
  ]);

/** Sums up the results of one group, which has one for each scrape. */
export const courseOf = (results: readonly string[]) => ({
  before: results[TIMETABLE.fault - 1],
  faults: [...new Set(results.slice(0, TIMETABLE.cured + 1).filter((each) => each.includes('-')))],
  last: results.at(-1),
});
