// SPDX-License-Identifier: Apache-2.0
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { documentsOf } from '../../../src/cli/backtest/question.ts';
import { historyOf } from '../../../src/offline/backtest/history.ts';
import { livesOf } from '../../../src/offline/backtest/lives.ts';
import { surveyRecording } from '../../../src/offline/backtest/recording.ts';
import type { Fault } from './faults.ts';

/** Where the recordings lie, each in a folder of its name. */
export const RECORDINGS = join(import.meta.dirname, '../../fixtures/shop');

/** What was done to a recorded shop, and when. */
export interface Truth {
  readonly namespace: string;
  readonly faults: readonly (Omit<Fault, 'begin' | 'end'> & Record<'from' | 'to', string>)[];
}

/** Reads the truth of one. */
export const readTruth = async (name: string): Promise<Truth> =>
  JSON.parse(await readFile(join(RECORDINGS, name, 'truth.json'), 'utf8'));

/** Reads one as a `Replay` takes it. */
export const readRecording = async (name: string) => {
  const objects = join(RECORDINGS, name, 'objects');
  const files = await readdir(objects);
  const documents = await Promise.all(files.map((file) => documentsOf(join(objects, file))));
  const recording = await surveyRecording(
    [join(RECORDINGS, name, 'otlp.jsonl.zst')],
    () => undefined,
  );
  const { changes } = historyOf(livesOf(documents.flat()), recording);
  return { truth: await readTruth(name), recording, changes };
};
