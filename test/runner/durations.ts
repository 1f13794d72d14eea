// SPDX-License-Identifier: Apache-2.0
// How long the slower test files take. The numbers order the files, weigh the progress, and limit `make quick`. No
// result depends on them, so they may be out of date. `HOMEOSTAT_RECORD_DURATIONS=1 make test test-loop test-live` renews them.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Suite, suiteOf } from './suites.ts';

/** How long a test file took, its imports and its set-up included. */
export interface FileTime {
  readonly file: string;
  readonly milliseconds: number;
}

const FILE = join(import.meta.dirname, 'durations.json');
const RECORDED: Readonly<Record<string, number>> = JSON.parse(readFileSync(FILE, 'utf8'));
const SHORTEST_RECORDED_SECONDS = 3;
const USUAL_SECONDS: Readonly<Record<Suite, number>> = {
  test: 0.6,
  'test-loop': 2,
  'test-live': 2,
  'test-long': 600,
};

export const expectedSeconds = (file: string): number =>
  RECORDED[file] ?? USUAL_SECONDS[suiteOf(file)];

export const recordDurations = (times: readonly FileTime[]): void => {
  const all = new Map(Object.entries(RECORDED));
  for (const { file, milliseconds } of times) all.set(file, Math.round(milliseconds / 1000));
  const kept = [...all]
    .filter(([file, seconds]) => seconds >= SHORTEST_RECORDED_SECONDS && existsSync(file))
    .sort(([a], [b]) => a.localeCompare(b, 'en'));
  writeFileSync(FILE, `${JSON.stringify(Object.fromEntries(kept), null, 2)}\n`);
};
