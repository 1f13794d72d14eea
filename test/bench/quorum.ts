// SPDX-License-Identifier: Apache-2.0
// Plays the faults of the lab on real etcd, with a policy and without in turn. Ends with status 1 when the operator
// missed a verdict or a move, changed what it should not have, or a history was not linearizable.
import { existsSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ObservedLab, startObservedLab } from '../rig/lab/observer.ts';
import { CALM_MS, flawsOf, type Played, play, settle } from '../rig/lab/play.ts';
import { FAULTS as known, type Scenario } from '../rig/lab/scenarios.ts';
import { canRunRealNode } from '../rig/real-node/requirements.ts';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';
import { pictureOf } from './quorum/picture.ts';

const flags = benchFlags({
  ...COMMON_FLAGS,
  members: { type: 'string', about: 'sizes of the group (3,5; quick: 3)' },
  faults: { type: 'string', about: `some of ${[...known.keys()].join()} (all; quick: S4,S5)` },
  runs: { type: 'string', about: 'of each fault (5, or 15 where the leader is lost; quick: 1)' },
  resume: {
    type: 'boolean',
    about: 'keeps the runs in the file of --json, and plays the missing ones',
  },
  svg: { type: 'string', about: 'draws the first run of each fault into this folder' },
});
const sizes = (flags.members ?? (flags.quick ? '3' : '3,5')).split(',').map(Number);
const faults = flags.faults?.split(',') ?? (flags.quick ? ['S4', 'S5'] : [...known.keys()]);
/**
 * Where the leader is lost, the outage is a timeout that etcd draws between 1 and 2 s. Two medians of five such draws
 * are often more than 1.2 times apart with no operator at all.
 */
const runsOf = (fault: string): number => {
  const usual = known.get(fault)?.deposes ? 15 : 5;
  return Number(flags.runs ?? (flags.quick ? 1 : usual));
};
const rounds = Math.max(...faults.map(runsOf));

const refuse = (message: string): never => {
  console.error(message);
  process.exit(2);
};
if (!sizes.every((size) => size === 3 || size === 5)) refuse('--members takes 3, 5 or 3,5');
if (!faults.every((name) => known.has(name)))
  refuse(`--faults takes some of ${[...known.keys()].join()}`);
if (!(Number.isInteger(rounds) && rounds > 0)) refuse('--runs takes a whole number from 1');
const can = await canRunRealNode();
if (!can.ok) refuse(`the lab cannot run here: ${can.reason}`);

/** Of an even number, the greater of the two in the middle. */
const medianMs = (values: readonly (number | undefined)[]): number =>
  values.map((value) => value ?? Infinity).toSorted((a, b) => a - b)[values.length >> 1]!;
const seconds = (ms: number): string => (ms === Infinity ? 'never' : `${(ms / 1000).toFixed(1)} s`);
const median = (values: readonly (number | undefined)[]): string => seconds(medianMs(values));

interface Row {
  readonly members: number;
  readonly fault: string;
  readonly flaws: readonly string[];
  readonly withPolicy: Played;
  readonly without: Played;
}

/** A change of leader needs a new term and is seen by the members; each count alone can be too high. */
const leaderChangesOf = ({ elections, leadersFound }: Played): number =>
  Math.min(elections, leadersFound);

const cellsOf = (some: readonly Row[]): readonly string[] => {
  const sides = [some.map((row) => row.withPolicy), some.map((row) => row.without)] as const;
  return [
    `${some.filter(({ flaws }) => flaws.length === 0).length} of ${some.length}`,
    median(sides[0].map((seen) => seen.verdictMs)),
    known.get(some[0]!.fault)?.needsMove
      ? sides.map((side) => median(side.map((seen) => seen.followerWritesMs))).join(' / ')
      : '',
    sides.map((side) => median(side.map((seen) => seen.outageMs))).join(' / '),
    ...[(seen: Played) => seen.elections, leaderChangesOf].map((count) =>
      sides.map((side) => side.reduce((sum, seen) => sum + count(seen), 0)).join(' / '),
    ),
  ];
};

/** What the runs of one fault should show, besides being right. `null`: it does not apply to them. */
const GOALS: Readonly<
  Record<string, (some: readonly Row[], needsMove: boolean) => boolean | null>
> = {
  'median outage at most 1.2 times that without a policy': (some) =>
    medianMs(some.map((row) => row.withPolicy.outageMs)) <=
    1.2 * medianMs(some.map((row) => row.without.outageMs)),
  'no more changes of leader than without, but for the move': (some, needsMove) =>
    Math.max(...some.map((row) => leaderChangesOf(row.withPolicy))) <=
    Math.max(...some.map((row) => leaderChangesOf(row.without))) + Number(needsMove),
  'a starved follower writes within 10 s of the evidence': (some, needsMove) =>
    needsMove
      ? some.every(
          ({ withPolicy: { followerWritesMs = Infinity, evidenceMs = 0 } }) =>
            followerWritesMs - evidenceMs <= 10_000,
        )
      : null,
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
  'Changes of leader',
];
const rows: Row[] =
  flags.resume && existsSync(flags.json ?? '')
    ? JSON.parse(await readFile(flags.json!, 'utf8'))
    : [];
const rowsOf = (members: number, fault: string) =>
  rows.filter((row) => row.members === members && row.fault === fault);

const HOLD_MS = 4000;
const playPair = async (lab: ObservedLab, scenario: Scenario) => {
  const withPolicy = await play(lab, scenario, { policy: {}, deadlineMs: 45_000, holdMs: HOLD_MS });
  if (scenario.deposes) {
    // A new policy is given a calm, so both elections begin after one.
    await settle(lab, null);
    await sleep(CALM_MS);
  }
  // As long as the other: the outage is a sum, and a stall of the machine must have the same chance to be in it.
  const holdMs = withPolicy.lastedMs;
  const without = await play(lab, scenario, { policy: null, deadlineMs: 0, holdMs });
  return { flaws: flawsOf(scenario, withPolicy), withPolicy, without };
};

for (const members of sizes) {
  // Round by round, so that a run that is broken off has seen every fault.
  const missing = Array.from({ length: rounds }, (_, round) =>
    faults.filter((fault) => rowsOf(members, fault).length <= round && round < runsOf(fault)),
  ).flat();
  if (missing.length === 0) continue;
  const lab = await startObservedLab({ size: members, electionTimeoutMs: 1000 });
  try {
    for (const fault of missing) {
      rows.push({ members, fault, ...(await playPair(lab, known.get(fault)!)) });
      console.error(
        [members, fault, ...cellsOf(rows.slice(-1)), ...rows.at(-1)!.flaws].join(' | '),
      );
      if (flags.json !== undefined) await writeFile(flags.json, `${JSON.stringify(rows)}\n`);
    }
  } finally {
    await lab.stop();
  }
}

console.log('Times are medians, from the start of the fault. Pairs: with a policy / without.\n');
print(HEAD);
print(HEAD.map(() => '---'));
const played = sizes.flatMap((size) => faults.map((each) => [size, each] as const));
for (const [members, fault] of played) {
  const [scenario, some] = [known.get(fault)!, rowsOf(members, fault)];
  print([members, fault, scenario.verdict, ...cellsOf(some)]);
  if (flags.svg === undefined) continue;
  await mkdir(flags.svg, { recursive: true });
  await writeFile(
    join(flags.svg, `${fault}-of-${members}.svg`),
    pictureOf(`${fault}: ${scenario.what}`, scenario, some[0]!.withPolicy),
  );
}
console.log();
for (const [goal, isMet] of Object.entries(GOALS)) {
  const results = played.map(([members, fault]) =>
    isMet(rowsOf(members, fault), known.get(fault)?.needsMove === true),
  );
  if (results.every((result) => result === null)) continue;
  const missed = played
    .filter((_, index) => results[index] === false)
    .map(([members, fault]) => `${fault} of ${members}`);
  console.log(`${goal}: ${missed.length === 0 ? 'met' : `missed in ${missed.join(', ')}`}`);
}
for (const { members, fault, flaws } of rows.filter((row) => row.flaws.length > 0)) {
  console.error(`${fault} with ${members} members: ${flaws.join('; ')}`);
  process.exitCode = 1;
}
