// SPDX-License-Identifier: Apache-2.0
// Injects faults and harmless changes into live applications, and scores what Homeostat does. See docs/healing-benchmark.md.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { runCommand } from '../rig/toolchain/run-command.ts';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';
import { CASES } from './heal/cases.ts';
import type { Observation } from './heal/observation.ts';
import { report } from './heal/report.ts';
import { runCases } from './heal/run.ts';
import { score } from './heal/score.ts';

const flags = benchFlags({
  quick: {
    ...COMMON_FLAGS.quick,
    about: 'five cases, or those of --only, with short waits: about eight minutes',
  },
  json: { ...COMMON_FLAGS.json, about: 'writes the scores, Incidents and actions to this file' },
  only: {
    type: 'string',
    about: 'the cases whose name or row contains one of these words, separated by commas',
  },
  every: {
    type: 'string',
    default: '20',
    about: 'seconds between the starts of two cases; raise it if cases are invalid',
  },
  'no-traces': { type: 'boolean', default: false, about: 'the applications send no telemetry' },
  checkout: { type: 'string', about: 'runs the operator, chart and plugin of this folder' },
  set: { type: 'string', multiple: true, about: 'a further chart value, as KEY=VALUE' },
  score: { type: 'string', about: 'runs nothing, and scores this file of --json again' },
  'check-cases': {
    type: 'boolean',
    default: false,
    about: 'without the operator: does each fault show, and does an undo cure those marked so?',
  },
});

const QUICK = 'missing-image,failing-image,flag-errors,service-selector,good-release';
const TIMINGS = {
  // The application's own creation must not count as a recent change, and the policy gives new pods five minutes.
  full: { warmUp: 320, watch: 360, watchAlone: 180 },
  quick: { warmUp: 100, watch: 180, watchAlone: 150 },
  check: { warmUp: 10, watch: 120, watchAlone: 70 },
};

const refuse = (message: string): never => {
  console.error(message);
  process.exit(2);
};

const words = (flags.only ?? (flags.quick ? QUICK : ''))
  .toLowerCase()
  .split(',')
  .map((word) => word.trim())
  .filter(Boolean);
const matching = (word: string) =>
  CASES.filter(({ name, row }) => `${name} ${row}`.toLowerCase().includes(word));
for (const word of words)
  if (matching(word).length === 0)
    refuse(
      `--only: no case matches "${word}". The cases are: ${CASES.map(({ name }) => name).join(', ')}`,
    );
const cases = CASES.filter((each) => words.length === 0 || words.flatMap(matching).includes(each));

const scoresOf = (observations: readonly Observation[]) =>
  cases.flatMap((each) =>
    observations.filter(({ name }) => name === each.name).map((seen) => score(each, seen)),
  );

const log = (line: string): void =>
  console.error(`${new Date(performance.now()).toISOString().slice(11, 19)} ${line}`);

interface Run {
  readonly setup: object;
  readonly observations: readonly Observation[];
}

const save = (run: Run): void => {
  if (flags.json)
    writeFileSync(flags.json, JSON.stringify({ ...run, scores: scoresOf(run.observations) }));
};

const measure = async (): Promise<Run> => {
  const checkout = resolve(flags.checkout ?? join(import.meta.dirname, '../..'));
  if (!['charts/homeostat', 'node_modules'].every((each) => existsSync(join(checkout, each))))
    refuse(
      `--checkout: ${checkout} must be a checkout of Homeostat in which \`npm install\` has run.`,
    );
  const every = Number(flags.every);
  if (!(every >= 1 && every <= 3_600))
    refuse(`--every must be 1 to 3600 seconds, not "${flags.every}".`);
  const waits = flags['check-cases'] ? TIMINGS.check : TIMINGS[flags.quick ? 'quick' : 'full'];
  const timing = { every, ...waits };
  const commit = (
    await runCommand('git', ['-C', checkout, 'rev-parse', '--short', 'HEAD'])
  ).stdout.trim();
  const hasTraces = !flags['no-traces'] && !flags['check-cases'];
  const setup = { commit, hasTraces, timing };
  const observations: Observation[] = [];
  // Also after each case, so that an interrupted run can be scored.
  save({ setup, observations });
  const options = {
    checkout: flags['check-cases'] ? undefined : checkout,
    hasTraces,
    values: flags.set ?? [],
    log,
  };
  const machine = await runCases(cases, timing, options, (seen) => {
    observations.push(seen);
    save({ setup, observations });
    for (const { name, invalid, incidents, healed = 'no' } of scoresOf([seen]))
      log(
        `${observations.length}/${cases.length} ${name}: ${invalid ? `invalid: ${invalid}` : `Incidents: ${incidents}, healed: ${healed}`}`,
      );
  });
  return {
    setup: { ...setup, ...machine, minutes: Math.round(performance.now() / 60_000) },
    observations,
  };
};

const run: Run = flags.score ? JSON.parse(readFileSync(flags.score, 'utf8')) : await measure();
save(run);
console.log(`${report(scoresOf(run.observations))}\n\n${JSON.stringify(run.setup)}`);
