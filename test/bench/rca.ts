// SPDX-License-Identifier: Apache-2.0
// How often the diagnosis names the cause: on recorded and simulated shops, and on public incidents if their folder is given.
// Method and layout of the data: docs/diagnosis.md.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { disturbancesOf } from '../../src/analyze/diagnosis/disturbances.ts';
import { quantile } from '../../src/theory/series/quantile.ts';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';
import { type Row, tableLines, verdictLines } from './ingest/rows.ts';
import {
  alerted,
  type Case,
  cpuMs,
  isActedOn,
  isHarmful,
  isRightKind,
  METHODS,
  rankingOf,
  withInterval,
} from './rca/case.ts';
import { inFolder } from './rca/files.ts';
import { nezhaCases } from './rca/nezha.ts';
import { petshopCases } from './rca/petshop.ts';
import { recordedTrials, recordingNames } from './rca/recorded.ts';
import { rootCauseBenchCases } from './rca/root-cause-bench.ts';
import { falseAlarms, type Trial, trial } from './rca/trials.ts';

const flags = benchFlags({
  ...COMMON_FLAGS,
  data: {
    type: 'string',
    about: 'folder with nezha*, petshop*, rootcausebench*, as folders or .tar.xz',
  },
  shops: { type: 'string', about: 'simulated shops with a fault (240; quick: 48)' },
  hours: { type: 'string', about: 'healthy hours, 24 for each shop (72; quick: 6)' },
  first: { type: 'string', default: '1', about: 'the first seed' },
  'no-recordings': {
    type: 'boolean',
    default: false,
    about: 'leaves the recordings of the real node out',
  },
  cases: { type: 'boolean', default: false, about: 'prints the answer to each incident' },
});

const GOAL_SECONDS = 5;

const SETS = [
  {
    prefix: 'nezha',
    read: nezhaCases,
    goals: [22 / 23, 1],
    credit:
      'Yu et al., FSE 2023, MIT. Published for all 45 of Train Ticket: 0.87 first, 0.98 within three',
  },
  {
    prefix: 'petshop',
    read: petshopCases,
    goals: [],
    credit:
      'Hardt et al., CLeaR 2024, Amazon, CC BY 4.0. Published for all 68: 0.71 first, 0.87 within three',
  },
  {
    prefix: 'rootcausebench',
    read: rootCauseBenchCases,
    goals: [],
    credit:
      'Edge Delta, Apache-2.0. Published for the commit, which we do not name: scripts 7 of 24, the best language models 23 or 24',
  },
];

const refuse = (message: string): never => {
  console.error(message);
  process.exit(2);
};

const countOf = (flag: 'shops' | 'hours' | 'first', usual: number): number =>
  /^\d+$/.test(flags[flag] ?? '0')
    ? Number(flags[flag] ?? usual)
    : refuse(`--${flag} must be a whole number`);

const rows: Row[] = [];
const sets = new Map<string, readonly Case[]>();
const say = (what: string, value: string): void => console.log(`  ${what.padEnd(34)} ${value}`);
const shareOf = <T>(all: readonly T[], isSo: (each: T) => boolean): string =>
  withInterval(all.filter(isSo).length, all.length);
const spreadOf = (seconds: Float64Array): string => {
  const [half, most] = [0.5, 0.95].map((part) => quantile(seconds, part).toFixed(2));
  const slow = seconds.filter((each) => each > GOAL_SECONDS).length;
  return `p50 ${half} s, p95 ${most} s, ${slow} of ${seconds.length} above ${GOAL_SECONDS} s`;
};

const report = (name: string, cases: readonly (Case | Trial)[], goals: readonly number[]): void => {
  sets.set(name, cases);
  const answers = cases.map((each) => {
    const beganMs = cpuMs();
    const found = disturbancesOf(alerted(each));
    const askingMs = cpuMs() - beganMs;
    const rank = rankingOf(alerted(each)).indexOf(each.root) + 1 || Number.POSITIVE_INFINITY;
    const isBad =
      'wasHarmful' in each ? each.wasHarmful : found.some((one) => isHarmful(one, each));
    return { ...each, found, askingMs, rank, isBad, first: found[0]?.suspects[0] };
  });
  for (const { id, rank, first, isBad } of flags.cases ? answers : []) {
    const answer =
      first === undefined
        ? 'nothing seen'
        : `${first.kind} ${first.probability.toFixed(2)} ${first.signs[0]?.text}`;
    say(id, `rank ${rank}${isBad ? ' HARMFUL' : ''}: ${answer}`);
  }
  for (const [index, most] of [1, 3].entries()) {
    const hits = answers.filter(({ rank }) => rank <= most).length;
    say(most === 1 ? 'cause first' : 'within three', withInterval(hits, cases.length));
    rows.push({
      id: `${name}.top${most}`,
      value: hits / cases.length,
      unit: 'share',
      goal: goals[index] ?? null,
      better: 'higher',
    });
  }
  const right = answers.filter(({ rank }) => rank === 1);
  say(
    'first, onset not given',
    shareOf(cases, ({ situation, root }) => rankingOf(situation)[0] === root),
  );
  say(
    'nothing seen',
    shareOf(answers, ({ first }) => first === undefined),
  );
  say(
    'of the first: right kind',
    shareOf(
      right.filter(({ kinds }) => kinds),
      ({ kinds, first }) => kinds!.includes(first!.kind),
    ),
  );
  say(
    'of the first: sure enough to act',
    shareOf(right, ({ found }) => isActedOn(found[0]!)),
  );
  const secondsOf = (key: 'delayMs' | 'cpuMs') =>
    Float64Array.from(answers, (each) => (each[key] + each.askingMs) / 1_000);
  const [delays, times] = [secondsOf('delayMs'), secondsOf('cpuMs')];
  say('CPU from an export to the answer', spreadOf(delays));
  say('CPU of the whole replay', spreadOf(times));
  rows.push(
    {
      id: `${name}.harmful`,
      value: answers.filter(({ isBad }) => isBad).length,
      unit: 'incidents',
      goal: 0,
      better: 'lower',
    },
    {
      id: `${name}.delay`,
      value: Math.max(...delays),
      unit: 'CPU s',
      goal: GOAL_SECONDS,
      better: 'lower',
    },
    // It grows with the history, which a running operator has taken in before the incident.
    {
      id: `${name}.slowest`,
      value: Math.max(...times),
      unit: 'CPU s',
      goal: null,
      better: 'lower',
    },
  );
};

const sayUnbeatable = (cases: readonly Case[]): void => {
  if (cases.every(({ root }) => root === cases[0]?.root))
    say('cannot be beaten here', 'a constant answer: all have the same cause');
  if (cases.every(({ root, alert }) => root === alert?.service))
    say('cannot be beaten here', 'the service of the alert: it is the label of each');
};

const publicSets = async (data: string): Promise<void> => {
  const scratch = mkdtempSync(join(tmpdir(), 'homeostat-rca-'));
  process.on('exit', () => rmSync(scratch, { recursive: true, force: true }));
  for (const path of inFolder(data)) {
    const name = basename(path, '.tar.xz');
    const set = SETS.find(({ prefix }) => name.startsWith(prefix));
    if (set === undefined || sets.has(name)) continue;
    const isUnpacked = existsSync(join(data, name));
    if (!isUnpacked) execFileSync('tar', ['-xJf', path, '-C', scratch]);
    const cases: Case[] = [];
    for await (const each of set.read(join(isUnpacked ? data : scratch, name))) cases.push(each);
    if (cases.length === 0) refuse(`${path} has no incident: docs/diagnosis.md has the layout`);
    console.log(`\n${name} (${set.credit})`);
    report(name, cases, set.goals);
    sayUnbeatable(cases);
  }
  if (sets.size === 0) refuse(`${data} has no set of incidents: docs/diagnosis.md has the layout`);
};

const simulated = async (first: number, count: number): Promise<void> => {
  console.log(`\nsimulated shops, seeds ${first} to ${first + count - 1}`);
  const trials: Trial[] = [];
  for (let seed = first; seed < first + count; seed += 1) trials.push(await trial(seed));
  reportTrials('shops', trials);
};

const recorded = async (): Promise<void> => {
  console.log('\nrecordings of the real node');
  const trials: Trial[] = [];
  for (const name of recordingNames()) trials.push(...(await recordedTrials(name)));
  reportTrials('recordings', trials);
};

const reportTrials = (name: string, trials: readonly Trial[]): void => {
  report(name, trials, []);
  for (const [what, key] of [
    ['named after', 'namedMs'],
    ['onset off by', 'onsetErrorMs'],
  ] as const) {
    const times = Float64Array.from(trials.flatMap((each) => each[key] ?? []));
    const [half, most] = [0.5, 0.9].map((part) => (quantile(times, part) / 1_000).toFixed(0));
    say(what, `${half} s in the median, nine in ten within ${most} s`);
  }
  for (const [from, to] of [
    [0, 0.5],
    [0.5, 0.75],
    [0.75, 0.9],
    [0.9, 1],
  ] as const) {
    // Answers of one shop are much alike: its first in each range counts.
    const claims = trials.flatMap(
      (each) =>
        each.claims.find(({ probability }) => probability > from && probability <= to) ?? [],
    );
    say(
      `right when it says ${from} to ${to}`,
      shareOf(claims, ({ isRight }) => isRight),
    );
  }
};

const healthy = async (first: number, hours: number): Promise<void> => {
  let [alarms, suspicions] = [0, 0];
  for (let day = 0; 24 * day < hours; day += 1) {
    const begun = await falseAlarms(first + day, Math.min(24, hours - 24 * day));
    alarms += begun.alarms;
    suspicions += begun.suspicions;
  }
  // The upper end of a Poisson count, by Wilson and Hilferty.
  const most =
    (alarms + 1) * (1 - 1 / (9 * (alarms + 1)) + 1.645 / (3 * Math.sqrt(alarms + 1))) ** 3;
  console.log(
    `\n${alarms} false alarms in ${hours} healthy hours: under ${((24 * most) / hours).toFixed(2)} a day, at 95 %; the diagnosis saw something ${suspicions} times`,
  );
  rows.push({
    id: 'shops.false-alarms',
    value: (24 * alarms) / hours,
    unit: 'a day',
    goal: 1,
    better: 'lower',
  });
};

/** Each set counts the same in the mean. */
const ablation = (): string[] => {
  const all = [...sets.values()];
  const row = (name: string, count: (cases: readonly Case[]) => readonly number[]): string[] => {
    const counts = all.map(count);
    const shares = counts.reduce((sum, [first = 0], at) => sum + first / all[at]!.length, 0);
    return [name, ...counts.map((each) => each.join(' / ')), (shares / all.length).toFixed(2)];
  };
  const methods = Object.entries(METHODS).map(([name, method]) =>
    row(name, (cases) => {
      const kinds = cases.flatMap((each) => {
        const answer = method(alerted(each));
        return answer?.party.name === each.root ? [isRightKind(answer, each)] : [];
      });
      return [kinds.length, kinds.filter(Boolean).length];
    }),
  );
  const constant = row('baseline: best constant answer', (cases) => [
    Math.max(...[...Map.groupBy(cases, ({ root }) => root).values()].map(({ length }) => length)),
  ]);
  return tableLines(['cause first / and its kind', ...sets.keys(), 'mean'], [...methods, constant]);
};

const [first, shops, hours] = [
  countOf('first', 1),
  countOf('shops', flags.quick ? 48 : 240),
  countOf('hours', flags.quick ? 6 : 72),
];
if (flags.data === undefined) console.log('No --data: the public incidents are left out.');
else await publicSets(flags.data);
if (!flags['no-recordings']) await recorded();
if (shops > 0) await simulated(first, shops);
if (hours > 0) await healthy(first, hours);
console.log(['', ...(sets.size > 0 ? ablation() : []), '', ...verdictLines(rows)].join('\n'));
if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(rows, null, 2)}\n`);
