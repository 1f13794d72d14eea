// SPDX-License-Identifier: Apache-2.0
// Runs a suite with a fixed list of cases.
import { readFileSync, writeFileSync } from 'node:fs';
import { flags, log, refuse, runSettings } from './command-line.ts';
import type { Observation } from './observation.ts';
import type { Message } from './receivers.ts';
import { report } from './report.ts';
import { runCases } from './run.ts';
import { score } from './score.ts';
import { SUITES } from './suites.ts';

const suite =
  SUITES.find(({ name }) => name === flags.suite) ??
  refuse(
    `--suite must be ${SUITES.map(({ name }) => name).join(', ')}, drawn or backends, not "${flags.suite}".`,
  );
for (const name of ['seed', 'case', 'cases', 'read', 'warm-up'] as const)
  if (flags[name] !== undefined) refuse(`--${name} needs --suite drawn or backends.`);
if (flags.setup) refuse('--setup needs --suite drawn or backends.');
const words = (flags.only ?? (flags.quick ? suite.quick : ''))
  .toLowerCase()
  .split(',')
  .map((word) => word.trim())
  .filter(Boolean);
const matching = (word: string) =>
  suite.cases.filter(({ name, row }) => `${name} ${row}`.toLowerCase().includes(word));
for (const word of words)
  if (matching(word).length === 0)
    refuse(
      `--only: no case matches "${word}". The cases are: ${suite.cases.map(({ name }) => name).join(', ')}`,
    );
const cases = suite.cases.filter(
  (each) => words.length === 0 || words.flatMap(matching).includes(each),
);

const scoresOf = (observations: readonly Observation[]) =>
  cases.flatMap((each) =>
    observations.filter(({ name }) => name === each.name).map((seen) => score(each, seen)),
  );

interface Run {
  readonly setup: Readonly<Record<string, unknown>>;
  readonly observations: readonly Observation[];
}

const messages: Message[] = [];

const save = (run: Run): void => {
  if (flags.json)
    writeFileSync(
      flags.json,
      JSON.stringify({ messages, ...run, scores: scoresOf(run.observations) }),
    );
};

const measure = async (): Promise<Run> => {
  const { checkout, commit, every } = await runSettings(suite.every);
  const waits = flags['check-cases']
    ? suite.timings.check
    : suite.timings[flags.quick ? 'quick' : 'full'];
  const timing = { every, ...waits };
  const hasTraces = !flags['no-traces'] && !flags['check-cases'];
  const setup = { suite: suite.name, commit, hasTraces, timing };
  const observations: Observation[] = [];
  // Also after each case, so that an interrupted run can be scored.
  save({ setup, observations });
  const options = {
    checkout: flags['check-cases'] ? undefined : checkout,
    images: suite.images,
    version: suite.version,
    hasTraces,
    values: flags.set ?? [],
    onMessage: (message: Message) => void messages.push(message),
    log,
  };
  const machine = await runCases(cases, timing, options, (seen) => {
    observations.push(seen);
    save({ setup, observations });
    for (const { name, invalid, incidents, fix, healed = 'no' } of scoresOf([seen]))
      log(
        `${observations.length}/${cases.length} ${name}: ${invalid ? `invalid: ${invalid}` : `Incidents: ${incidents}, healed: ${healed}`}${fix ? `, the person's fix works: ${fix.works}` : ''}`,
      );
  });
  return {
    setup: { ...setup, ...machine, minutes: Math.round(performance.now() / 60_000) },
    observations,
  };
};

const run: Run = flags.score ? JSON.parse(readFileSync(flags.score, 'utf8')) : await measure();
const recorded = run.setup['suite'] ?? 'catalogue';
if (recorded !== suite.name)
  refuse(`${flags.score} is a run of another suite. Add --suite ${recorded}.`);
save(run);
console.log(`${report(scoresOf(run.observations))}\n\n${JSON.stringify(run.setup)}`);
