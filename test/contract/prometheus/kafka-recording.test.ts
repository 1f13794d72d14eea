// SPDX-License-Identifier: Apache-2.0
// Replays what test/scenario/kafka.long.test.ts has recorded from Apache Kafka.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import {
  courseOf,
  FAULTS,
  RECORDING,
  SCRAPE_S,
  samplesAt,
  TIMETABLE,
} from '../../rig/kafka/stories.ts';
import { WatchedGroup } from '../../rig/kafka/watched-group.ts';

const recording = JSON.parse(readFileSync(RECORDING, 'utf8'));

it.each(Object.entries(FAULTS))('judges the group %s', async (name, faults) => {
  const group = new WatchedGroup(name);
  const results: string[] = [];
  for (let scrape = 0; scrape < TIMETABLE.end; scrape += 1)
    results.push(await group.scrape(samplesAt(recording, scrape), SCRAPE_S));
  expect(courseOf(results)).toEqual({ before: 'fine', faults, last: 'fine' });
});
