// SPDX-License-Identifier: Apache-2.0
// Plays faults and quiet events on real Patroni, Redis and Valkey, with a policy and without. Ends with status 1 when
// the operator missed a verdict or a remedy, did what it should not, or a recipe did not cause its fault.
import { appendFileSync, mkdirSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  changesOf,
  flawsOf,
  flawsOfPair,
  flawsOfRecipe,
  verdictTimesMs,
} from '../rig/lab/databases/flaws.ts';
import { attachDatabaseLab, deployOperator, startDatabaseLab } from '../rig/lab/databases/lab.ts';
import { PATRONI_EVENTS, PATRONI_FAULTS } from '../rig/lab/databases/patroni-scenarios.ts';
import { type Played, play } from '../rig/lab/databases/play.ts';
import { recordAnswers } from '../rig/lab/databases/recorder.ts';
import type { Scenario } from '../rig/lab/databases/scenario.ts';
import {
  CHART_FAULTS,
  INTERRUPTIONS,
  SENTINEL_EVENTS,
  SENTINEL_FAULTS,
} from '../rig/lab/databases/sentinel-scenarios.ts';
import { canRunRealNode } from '../rig/real-node/requirements.ts';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';

const known: Readonly<Record<string, Scenario>> = {
  ...PATRONI_FAULTS,
  ...SENTINEL_FAULTS,
  ...CHART_FAULTS,
  ...PATRONI_EVENTS,
  ...SENTINEL_EVENTS,
  ...INTERRUPTIONS,
};
const QUICK = 'P6,S3-valkey';

const flags = benchFlags({
  ...COMMON_FLAGS,
  quick: { ...COMMON_FLAGS.quick, about: `only ${QUICK}: four minutes` },
  scenarios: { type: 'string', about: `some of ${Object.keys(known).join()} (all)` },
  policy: { type: 'string', default: 'with,without', about: 'with, without or both' },
  runs: { type: 'string', default: '1', about: 'of each scenario' },
  parallel: { type: 'string', default: '8', about: 'groups at a time' },
  lab: { type: 'string', about: 'uses the running lab that this file of keep.ts describes' },
  logs: { type: 'string', about: "writes each run's steps and statuses into this folder" },
  record: { type: 'boolean', about: "adds the members' answers to the logs, once a second" },
});

const refuse = (message: string): never => {
  console.error(message);
  process.exit(2);
};
const names = (flags.scenarios ?? (flags.quick ? QUICK : Object.keys(known).join())).split(',');
const sides = flags.policy.split(',');
const [runs, parallel] = [Number(flags.runs), Number(flags.parallel)];
if (!names.every((name) => Object.hasOwn(known, name)))
  refuse(`--scenarios takes some of ${Object.keys(known).join()}`);
if (!sides.every((side) => side === 'with' || side === 'without'))
  refuse('--policy takes with, without or with,without');
if (![runs, parallel].every((count) => Number.isInteger(count) && count > 0))
  refuse('--runs and --parallel take a whole number from 1');
if (flags.record && flags.logs === undefined) refuse('--record needs --logs');
const can = await canRunRealNode();
if (!can.ok) refuse(`the lab cannot run here: ${can.reason}`);

interface Row {
  readonly name: string;
  readonly hasPolicy: boolean;
  readonly flaws: readonly string[];
  /** Absent if the run was broken off. */
  readonly seen?: Played;
}

const rows: Row[] = [];
const lab = await (flags.lab === undefined ? startDatabaseLab() : attachDatabaseLab(flags.lab));
if (flags.logs !== undefined) mkdirSync(flags.logs, { recursive: true });

const playOnce = async (name: string, hasPolicy: boolean, run: number) => {
  const title = `${name}-${hasPolicy ? 'with' : 'without'}-${run}`;
  const log = (entry: object) => {
    if (flags.logs === undefined) return;
    const line = JSON.stringify({ atMs: Date.now(), ...entry });
    appendFileSync(join(flags.logs, `${title}.ndjson`), `${line}\n`);
  };
  const row = await play(lab, name, known[name]!, {
    hasPolicy,
    onEvent: (event, said) => log({ event, said }),
    ...(flags.record && { beside: (group, signal) => recordAnswers(group, signal, log) }),
  }).then(
    (seen) => ({ seen, flaws: (hasPolicy ? flawsOf : flawsOfRecipe)(known[name]!, seen) }),
    (error: Error) => ({ flaws: [`broken off: ${error.message}`] }),
  );
  rows.push({ name, hasPolicy, ...row });
  console.error(`${title}: ${row.flaws.join('; ') || 'ok'}`);
  if (flags.json !== undefined) await writeFile(flags.json, `${JSON.stringify(rows)}\n`);
};

try {
  if (flags.lab === undefined && sides.includes('with')) await deployOperator(lab);
  for (let run = 1; run <= runs; run += 1) {
    const shared = names
      .filter((name) => !known[name]!.isExclusive)
      .flatMap((name) => sides.map((side) => () => playOnce(name, side === 'with', run)));
    await Promise.all(
      Array.from({ length: parallel }, async () => {
        for (let next = shared.shift(); next; next = shared.shift()) await next();
      }),
    );
    for (const name of names.filter((each) => known[each]!.isExclusive && sides.includes('with')))
      await playOnce(name, true, run);
  }
} finally {
  await lab.stop();
}

/** Of an even number, the greater of the two in the middle. */
const median = (values: readonly number[]) => values.toSorted((a, b) => a - b)[values.length >> 1];
const seconds = (ms: number) => Math.round(ms / 1000);
const print = (cells: readonly unknown[]) => console.log(`| ${cells.join(' | ')} |`);

const HEAD = [
  'Scenario',
  'Right',
  'Verdict after',
  'Action',
  'Lost writes',
  'Stale reads',
  'Outage, s',
];
console.log('Medians. Pairs: with a policy / without. Outages are those of new connections.\n');
print(HEAD);
print(HEAD.map(() => '---'));
for (const name of names) {
  const scenario = known[name]!;
  const own = rows.filter((row) => row.name === name);
  const [withPolicy = [], without = []] = [true, false].map((hasPolicy) =>
    own.flatMap((row) => (row.hasPolicy === hasPolicy && row.seen) || []),
  );
  const pair = (measure: (seen: Played) => number) =>
    [withPolicy, without].map((side) => median(side.map(measure)) ?? '-').join(' / ');
  const verdicts = scenario.stages
    .flatMap(({ verdict }) => verdict ?? [])
    .map((verdict, at) => {
      const ms = median(withPolicy.map((seen) => verdictTimesMs(scenario, seen)[at] ?? Infinity));
      return `${verdict} ${ms === undefined || ms === Infinity ? '-' : `${seconds(ms)} s`}`;
    });
  print([
    name,
    `${own.filter(({ flaws }) => flaws.length === 0).length} of ${own.length}`,
    verdicts.join(', '),
    [...new Set(withPolicy.flatMap(changesOf).map(({ action }) => action))].join(', '),
    pair((seen) => seen.lostWrites),
    pair((seen) => seen.staleReadsAtMs.length),
    pair((seen) => seconds(seen.outageMs.service)),
  ]);
  const flaws = [
    ...own.flatMap((row) => row.flaws),
    ...withPolicy.flatMap((seen, at) =>
      without[at] ? flawsOfPair(scenario, seen, without[at]) : [],
    ),
  ];
  if (flaws.length === 0) continue;
  console.error(`${name}: ${flaws.join('; ')}`);
  process.exitCode = 1;
}
