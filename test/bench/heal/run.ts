// SPDX-License-Identifier: Apache-2.0
// Runs the cases of a namespace side by side, then those of the whole cluster one by one.
import { availableParallelism, loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Case } from './case.ts';
import type { Observation } from './observation.ts';
import { type StageOptions, startStage } from './stage.ts';
import { Trial } from './trial.ts';

/** In seconds. */
export interface Timing {
  /** Between the starts of two cases. Many pods that start at once make all applications slow. */
  readonly every: number;
  readonly warmUp: number;
  readonly watch: number;
  /** For a fault of the whole cluster. */
  readonly watchAlone: number;
}

export const runCases = async (
  cases: readonly Case[],
  timing: Timing,
  options: StageOptions,
  onResult: (each: Observation) => void,
) => {
  const { log, checkout } = options;
  const stage = await startStage(options);
  const loads: number[] = [];
  const ticker = setInterval(() => {
    loads.push(loadavg()[0] ?? 0);
    const detected = cases.filter(({ name }) => stage.seen.incidents(name).length > 0);
    log(`${detected.length} of ${cases.length} cases have an Incident; load ${loads.at(-1)}`);
  }, 60_000);
  try {
    const prepare = async (each: Case, position: number): Promise<Trial> => {
      await sleep(1_000 * position * timing.every);
      const trial = new Trial(stage, each);
      await trial.start();
      await sleep(1_000 * timing.warmUp);
      return trial;
    };
    const run = async (trial: Promise<Trial>, seconds: number) =>
      onResult(await (await trial).run(seconds, checkout === undefined));
    const together = cases.filter(({ repair }) => repair === undefined);
    const alone = cases
      .filter(({ repair }) => repair !== undefined)
      .map((each, index) => prepare(each, together.length + index));
    log(`starting a case every ${timing.every} s, each with ${timing.warmUp} s of healthy traffic`);
    await Promise.all([
      ...alone,
      ...together.map((each, index) => run(prepare(each, index), timing.watch)),
    ]);
    for (const trial of alone) await run(trial, timing.watchAlone);
    return {
      values: stage.values,
      operatorRestarts: await stage.operatorRestarts(),
      cores: availableParallelism(),
      loadEachMinute: loads,
    };
  } finally {
    clearInterval(ticker);
    await stage.stop();
  }
};
