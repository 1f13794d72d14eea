// SPDX-License-Identifier: Apache-2.0
/** Demand from a folder of CSV files, for public traces that are not part of the repository. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { TraceError } from '../../../src/offline/simulate/scaling/trace/figures.ts';
import { ratesOf, readTrace } from '../../../src/offline/simulate/scaling/trace/read-trace.ts';
import { type Demand, inSizes } from './demands.ts';

const LONGEST_SECONDS = 2 * 86_400;

/** A short trace is played whole and in halves; of a long one, two days at its start, middle and end. */
const stretchesOf = (rates: Float64Array): Record<string, Float64Array> => {
  const half = rates.length >> 1;
  if (rates.length <= LONGEST_SECONDS) {
    return { whole: rates, 'first half': rates.slice(0, half), 'second half': rates.slice(half) };
  }
  return {
    start: rates.slice(0, LONGEST_SECONDS),
    middle: rates.slice(half - LONGEST_SECONDS / 2, half + LONGEST_SECONDS / 2),
    end: rates.slice(-LONGEST_SECONDS),
  };
};

/** Reads each `.csv` and `.csv.gz` file as `simulate` does. @param skipped is called for a file that is no demand */
export function* demandsInFolder(
  folder: string,
  skipped: (file: string, why: string) => void,
): Generator<Demand, void> {
  const files = readdirSync(folder).filter((name) => /\.csv(\.gz)?$/.test(name));
  for (const file of files.toSorted()) {
    const bytes = readFileSync(join(folder, file));
    try {
      const rates = ratesOf(readTrace(file.endsWith('.gz') ? gunzipSync(bytes) : bytes));
      for (const [name, stretch] of Object.entries(stretchesOf(rates))) {
        yield* inSizes(`${file.replace(/\.csv.*/, '')}, ${name}`, stretch);
      }
    } catch (error) {
      if (!(error instanceof TraceError)) throw error;
      skipped(file, error.message);
    }
  }
}
