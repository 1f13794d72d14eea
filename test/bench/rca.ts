// SPDX-License-Identifier: Apache-2.0
// How often the diagnosis names the cause: on public incidents if their folder is given, and on recorded and simulated
// shops. Each system is scored with weights that were fitted without it. Method and layout of the data: docs/diagnosis.md.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';
import { type Row, verdictLines } from './ingest/rows.ts';
import type { Case } from './rca/case.ts';
import { inFolder } from './rca/files.ts';
import { fitWeights, writeWeights } from './rca/fit.ts';
import { examplesOf, heldOut, prepared } from './rca/held-out.ts';
import { nezhaCases } from './rca/nezha.ts';
import { petshopCases } from './rca/petshop.ts';
import { rcaEvalCases, rcaEvalSets } from './rca/rca-eval.ts';
import { recordedTrials, recordingNames } from './rca/recorded.ts';
import { ablationLines, calibrationLines, systemReport } from './rca/report.ts';
import { rootCauseBenchCases } from './rca/root-cause-bench.ts';
import { samplingLines } from './rca/sampling.ts';
import { falseAlarms, sendsAllTraces, trial } from './rca/trials.ts';

const flags = benchFlags({
  ...COMMON_FLAGS,
  data: {
    type: 'string',
    about: 'folder with nezha*, petshop*, rootcausebench*, as folders or .tar.xz, and rca-metrics',
  },
  shops: { type: 'string', about: 'simulated shops with a fault (120; quick: 30)' },
  hours: { type: 'string', about: 'healthy hours, 24 for each shop (72; quick: 6)' },
  first: { type: 'string', default: '1', about: 'the first seed' },
  'no-recordings': {
    type: 'boolean',
    default: false,
    about: 'leaves the recordings of the real node out',
  },
  sampling: { type: 'string', default: '10', about: 'percent of the traces in the second replay' },
  'no-sampling': {
    type: 'boolean',
    default: false,
    about: 'leaves out the second replay, with few traces',
  },
  cases: { type: 'boolean', default: false, about: 'prints the answer to each incident' },
  ablation: {
    type: 'boolean',
    default: false,
    about: 'prints the result without each rule and feature',
  },
  fit: {
    type: 'boolean',
    default: false,
    about: "fits the product's weights on all systems, and writes them",
  },
});

const SETS = [
  {
    prefix: 'nezha',
    read: nezhaCases,
    goal: 35 / 38,
    credit:
      "Yu et al., FSE 2023, MIT. Published, cause first: 0.87 of Train Ticket's 45, 0.93 of Online Boutique's 56",
  },
  {
    prefix: 'petshop',
    read: petshopCases,
    goal: null,
    credit:
      'Hardt et al., CLeaR 2024, Amazon, CC BY 4.0. Published for all 68: 0.71 first, 0.87 within three',
  },
  {
    prefix: 'rootcausebench',
    read: rootCauseBenchCases,
    goal: null,
    credit:
      'Edge Delta, Apache-2.0. Published for the commit, which we do not name: scripts 7 of 24, the best language models 23 or 24',
  },
];

/** The two replays of RCAEval. */
const OF_METRICS = {
  rcaeval: { isBare: false, about: 'metrics, call graph and CPU limits', goal: 0.93 },
  graphless: { isBare: true, about: 'metrics alone', goal: null },
};

const refuse = (message: string): never => {
  console.error(message);
  process.exit(2);
};

const countOf = (flag: 'shops' | 'hours' | 'first' | 'sampling', usual: number): number =>
  /^\d+$/.test(flags[flag] ?? '0')
    ? Number(flags[flag] ?? usual)
    : refuse(`--${flag} must be a whole number`);

const rows: Row[] = [];
const sets = new Map<string, readonly Case[]>();
/** The same incidents with few traces, of the systems that have any. */
const sampledSets = new Map<string, readonly Case[]>();
const sampling = countOf('sampling', 10) / 100;
const notes = new Map<string, { credit: string; goal: number | null }>();

const replayed = async (incidents: AsyncIterable<Case>): Promise<readonly Case[]> => {
  const cases: Case[] = [];
  for await (const each of incidents) cases.push(each);
  return cases;
};

const metricSets = async (folder: string): Promise<void> => {
  for (const [application, folders] of rcaEvalSets(folder)) {
    for (const [prefix, { isBare, about }] of Object.entries(OF_METRICS)) {
      const name = `${prefix}-${application}`;
      console.error(`replaying ${name}`);
      sets.set(name, await replayed(rcaEvalCases(folders, isBare)));
      notes.set(name, { credit: `Pham et al., RCAEval, MIT; ${about}`, goal: null });
    }
  }
};

const publicSets = async (data: string): Promise<void> => {
  const scratch = mkdtempSync(join(tmpdir(), 'homeostat-rca-'));
  process.on('exit', () => rmSync(scratch, { recursive: true, force: true }));
  for (const path of inFolder(data)) {
    const name = basename(path, '.tar.xz');
    const set = SETS.find(({ prefix }) => name.startsWith(prefix));
    if (set === undefined || sets.has(name)) continue;
    console.error(`replaying ${name}`);
    const isUnpacked = existsSync(join(data, name));
    if (!isUnpacked) execFileSync('tar', ['-xJf', path, '-C', scratch]);
    const folder = join(isUnpacked ? data : scratch, name);
    const cases = await replayed(set.read(folder));
    if (cases.length === 0) refuse(`${path} has no incident: docs/diagnosis.md has the layout`);
    sets.set(name, cases);
    notes.set(name, set);
    if (set.read === nezhaCases && !flags['no-sampling'])
      sampledSets.set(name, await replayed(nezhaCases(folder, sampling)));
  }
};

const simulated = async (first: number, count: number): Promise<void> => {
  console.error(`simulating ${count} shops`);
  const trials: Case[] = [];
  for (let seed = first; seed < first + count; seed += 1) trials.push(await trial(seed));
  sets.set('shops', trials);
  notes.set('shops', { credit: `simulated, seeds ${first} to ${first + count - 1}`, goal: null });
  if (flags['no-sampling']) return;
  const sampled: Case[] = [];
  for (let seed = first; seed < first + count; seed += 1)
    if (sendsAllTraces(seed)) sampled.push(await trial(seed, undefined, { sampling }));
  sampledSets.set('shops', sampled);
};

const recorded = async (): Promise<void> => {
  console.error('replaying the recordings');
  const trials: Case[] = [];
  for (const name of recordingNames()) trials.push(...(await recordedTrials(name)));
  sets.set('recordings', trials);
  notes.set('recordings', { credit: 'of the real node', goal: null });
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

/** With a single system nothing is left to fit on, so it is scored with the product's weights. */
const score = (): void => {
  const all = prepared(sets);
  const answers = heldOut(all);
  for (const [name, own] of answers) {
    const { credit = '', goal = null } = notes.get(name) ?? {};
    const report = systemReport(name, own, { goal, showsCases: flags.cases });
    console.log([`\n${name} (${credit})`, ...report.lines].join('\n'));
    rows.push(...report.rows);
  }
  for (const [prefix, { goal }] of Object.entries(OF_METRICS)) {
    const own = [...answers].flatMap(([name, each]) => (name.startsWith(prefix) ? each : []));
    if (own.length === 0) continue;
    const report = systemReport(prefix, own, { goal, showsCases: false });
    console.log([`\n${prefix}, all systems`, ...report.lines].join('\n'));
    rows.push(...report.rows.filter(({ id }) => id.endsWith('.top1')));
  }
  console.log(['', ...calibrationLines([...answers.values()].flat())].join('\n'));
  if (sampledSets.size > 0) {
    const few = heldOut(all, '', prepared(sampledSets));
    console.log(['', ...samplingLines(sampling, answers, few)].join('\n'));
  }
  if (flags.ablation) console.log(['', ...ablationLines(sets)].join('\n'));
  if (!flags.fit) return;
  const systems = [...sets].map(([name, { length }]) => `${name} (${length})`);
  console.log(`\nwrote ${writeWeights(fitWeights(examplesOf(all)), systems)}`);
};

const [first, shops, hours] = [
  countOf('first', 1),
  countOf('shops', flags.quick ? 30 : 120),
  countOf('hours', flags.quick ? 6 : 72),
];
if (flags.fit && flags.data === undefined) refuse('--fit needs the public incidents: give --data');
if (flags.data === undefined) console.log('No --data: the public incidents are left out.');
else {
  await publicSets(flags.data);
  await metricSets(join(flags.data, 'rca-metrics'));
  if (sets.size === 0)
    refuse(`${flags.data} has no set of incidents: docs/diagnosis.md has the layout`);
}
if (!flags['no-recordings']) await recorded();
if (shops > 0) await simulated(first, shops);
if (sets.size > 0) score();
if (hours > 0) await healthy(first, hours);
console.log(['', ...verdictLines(rows)].join('\n'));
if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(rows, null, 2)}\n`);
