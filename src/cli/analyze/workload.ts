// SPDX-License-Identifier: Apache-2.0
/** `analyze WORKLOAD`: learns the workload's routes, live or from a recording, and searches their net for deadlocks. */
import { writeFile } from 'node:fs/promises';
import { searchHazards } from '../../offline/hazards/hazards.ts';
import type { Resource, Route } from '../../offline/hazards/resource.ts';
import { learnRoutes } from '../../offline/hazards/routes.ts';
import { pnmlOf } from '../../offline/nets/pnml.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Answer, Asked } from '../subcommand.ts';
import { budgetOf } from './budget.ts';
import { hazardReport, printHazardReport } from './hazard-report.ts';

const DEFAULT_MAX_MARKINGS = 500_000;
/** More would not fit in memory. */
const MOST_MARKINGS = 5_000_000;
const CODES = { NoHazard: EXIT.fine, Hazard: EXIT.finding, Inconclusive: EXIT.inconclusive };

const sizeOf = ({ options }: Asked, flag: 'workers' | 'connections'): number | undefined => {
  const text = options[flag];
  if (text === undefined) return undefined;
  if (/^[1-9]\d{0,4}$/.test(String(text))) return Number(text);
  throw new Failure(EXIT.usage, `--${flag} must be a whole number from 1 to 99999`);
};

/** Pools are named after their database by default. With one of each, the name does not matter. */
const connectionSizes = (
  routes: readonly Route[],
  pools: ReadonlyMap<string, number>,
  given: number | undefined,
) => {
  const wanted = routes.flatMap(({ steps }) => steps.map(([{ wants }]) => wants));
  const used = [...new Set(wanted)].filter((each) => each.startsWith('connections '));
  const [only] = used.length === 1 && pools.size === 1 ? pools.values() : [];
  return used.flatMap((resource) => {
    const size = given ?? pools.get(resource.slice('connections '.length)) ?? only;
    return size === undefined ? [] : [[resource, size] as const];
  });
};

/** @throws Failure when the flags or the files are wrong, or the operator does not answer */
export const analyzeWorkload = async (asked: Asked): Promise<Answer> => {
  const { options } = asked;
  const budget = budgetOf(options['budget'], DEFAULT_MAX_MARKINGS);
  if (budget > MOST_MARKINGS)
    throw new Failure(EXIT.usage, `--budget can be at most ${MOST_MARKINGS} for a workload`);
  const [workers, connections] = [sizeOf(asked, 'workers'), sizeOf(asked, 'connections')];
  const sampled =
    options['otlp'] === undefined
      ? await (await import('./live-sample.ts')).liveSample(asked)
      : await (await import('./recorded-sample.ts')).recordedSample(asked);
  const { workload, pools } = sampled.sample;
  const learned = learnRoutes(sampled.sample, workers !== undefined);
  const sizes = new Map<Resource, number>(connectionSizes(learned.routes, pools, connections));
  if (workers !== undefined) sizes.set(`workers ${workload}`, workers);
  const search = searchHazards(learned.routes, workload, sizes, budget);
  if (options['pnml'] !== undefined) {
    await writeFile(String(options['pnml']), pnmlOf(search.net, workload)).catch((error: Error) => {
      throw new Failure(EXIT.usage, `cannot write --pnml: ${error.message}`, error);
    });
  }
  const data = hazardReport({ ...sampled, learned, search, budget });
  return {
    data,
    code: CODES[data.verdict],
    print: (page, isWide) => printHazardReport(page, data, isWide),
  };
};
