// SPDX-License-Identifier: Apache-2.0
// Plays the faults of the lab on real etcd, with a policy and without in turn. Ends with status 1 when the operator
// missed a verdict or a move, changed what it should not have, or a history was not linearizable.
import { writeFile } from 'node:fs/promises';
import { startObservedLab } from '../rig/lab/observer.ts';
import { type Played, play } from '../rig/lab/play.ts';
import { SCENARIOS, type Scenario } from '../rig/lab/scenarios.ts';
import { canRunRealNode } from '../rig/real-node/requirements.ts';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';

const known = new Map<string, Scenario>(Object.entries(SCENARIOS));
const flags = benchFlags({
  ...COMMON_FLAGS,
  members: { type: 'string', about: 'sizes of the group (3,5; quick: 3)' },
  faults: { type: 'string', about: `some of ${[...known.keys()].join()} (all; quick: S4,S5)` },
  runs: { type: 'string', about: 'of each fault (5; quick: 1)' },
});
const sizes = (flags.members ?? (flags.quick ? '3' : '3,5')).split(',').map(Number);
const faults = flags.faults?.split(',') ?? (flags.quick ? ['S4', 'S5'] : [...known.keys()]);
const runs = Number(flags.runs ?? (flags.quick ? 1 : 5));

const refuse = (message: string): never => {
  console.error(message);
  process.exit(2);
};
if (!sizes.every((size) => size === 3 || size === 5)) refuse('--members takes 3, 5 or 3,5');
if (!faults.every((name) => known.has(name)))
  refuse(`--faults takes some of ${[...known.keys()].join()}`);
if (!(Number.isInteger(runs) && runs > 0)) refuse('--runs takes a whole number from 1');
const can = await canRunRealNode();
if (!can.ok) refuse(`the lab cannot run here: ${can.reason}`);

const flawsOf = ({ verdict, needsMove }: Scenario, seen: Played): readonly string[] =>
  [
    // A move leaves the cut between two followers, where etcd 3.7 does not show it.
    (needsMove ? seen.verdictMs === undefined : seen.said.verdict !== verdict) &&
      `the verdict is ${seen.said.verdict}`,
    needsMove && seen.followerWritesMs === undefined && 'the follower starved',
    seen.databaseChanges !== (needsMove ? 1 : 0) && `${seen.databaseChanges} changes of etcd`,
    ...seen.clusterWrites,
    seen.violation,
  ].filter((flaw) => typeof flaw === 'string');

/** Of an even number, the greater of the two in the middle. */
const median = (values: readonly (number | undefined)[]): string => {
  const ms = values.map((value) => value ?? Infinity).toSorted((a, b) => a - b)[
    values.length >> 1
  ]!;
  return ms === Infinity ? 'never' : `${(ms / 1000).toFixed(1)} s`;
};

interface Row {
  readonly members: number;
  readonly fault: string;
  readonly flaws: readonly string[];
  readonly withPolicy: Played;
  readonly without: Played;
}

const cellsOf = (some: readonly Row[]): readonly string[] => {
  const sides = [some.map((row) => row.withPolicy), some.map((row) => row.without)] as const;
  return [
    `${some.filter(({ flaws }) => flaws.length === 0).length} of ${some.length}`,
    median(sides[0].map((seen) => seen.verdictMs)),
    sides.map((side) => median(side.map((seen) => seen.followerWritesMs))).join(' / '),
    sides.map((side) => median(side.map((seen) => seen.outageMs))).join(' / '),
    sides.map((side) => side.reduce((sum, seen) => sum + seen.elections, 0)).join(' / '),
  ];
};

const print = (cells: readonly unknown[]) => console.log(`| ${cells.join(' | ')} |`);
const HEAD = [
  'Members',
  'Fault',
  'Verdict',
  'Right',
  'Said after',
  'Follower writes',
  'Outage',
  'Elections',
];
console.log('Times are medians, from the start of the fault. Pairs: with a policy / without.\n');
print(HEAD);
print(HEAD.map(() => '---'));

const rows: Row[] = [];
for (const members of sizes) {
  const lab = await startObservedLab({ size: members, electionTimeoutMs: 1000 });
  try {
    for (const fault of faults) {
      const scenario = known.get(fault)!;
      for (let run = 0; run < runs; run += 1) {
        const withPolicy = await play(lab, scenario, {
          hasPolicy: true,
          deadlineMs: 45_000,
          holdMs: 5000,
        });
        const without = await play(lab, scenario, {
          hasPolicy: false,
          deadlineMs: 0,
          holdMs: withPolicy.lastedMs,
        });
        rows.push({ members, fault, flaws: flawsOf(scenario, withPolicy), withPolicy, without });
        if (flags.json !== undefined)
          await writeFile(flags.json, `${JSON.stringify(rows, null, 2)}\n`);
      }
      print([
        members,
        `${fault}: ${scenario.what}`,
        scenario.verdict,
        ...cellsOf(rows.slice(-runs)),
      ]);
    }
  } finally {
    await lab.stop();
  }
}
for (const { members, fault, flaws } of rows.filter((row) => row.flaws.length > 0)) {
  console.error(`${fault} with ${members} members: ${flaws.join('; ')}`);
  process.exitCode = 1;
}
