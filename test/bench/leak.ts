// SPDX-License-Identifier: Apache-2.0
/**
 * How many leaks the product replaces in time, and how many healthy pods it touches, by the shortest policy.
 * `node test/bench/leak.ts [--quick] [--bursts] [--leaks N] [--healthy N] [--first SEED] [--family NAME] [--json FILE]`.
 * Ctrl-C ends it early with the figures so far. The detector is tuned on seeds below 6000 only.
 *
 * Played are leaks that can be found: 12 figures, and three times what a replacement needs, lie between visible growth
 * and the end. It is the growth of the leak that counts, not that of a start-up or of the load beside it. It is visible
 * from 5 % of the limit on, but a single jump is no growth: a staircase whose second step is the end is left out.
 */
import { writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';
import { median, type Row, tableLines, verdict } from './ingest/rows.ts';
import { BURSTY_HEALTHY, BURSTY_LEAKS } from './leak/bursty.ts';
import {
  drawTrials,
  FAMILIES,
  isInTime,
  isTouched,
  type Result,
  type Trial,
  wilson,
} from './leak/trials.ts';

const flags = benchFlags({
  ...COMMON_FLAGS,
  quick: { type: 'boolean', default: false, about: 'a minute or two, with wider bounds' },
  bursts: { type: 'boolean', default: false, about: 'the families that move in bursts instead' },
  leaks: { type: 'string', about: 'number of leaks (500; quick: 40)' },
  healthy: { type: 'string', about: 'number of courses without one (1000; quick: 80)' },
  first: { type: 'string', default: '10000', about: 'the first seed' },
  family: { type: 'string', about: 'this family of courses only' },
});

const began = performance.now();
const progress = (text: string): void => {
  const seconds = ((performance.now() - began) / 1_000).toFixed(0);
  if (process.stderr.isTTY) process.stderr.write(`\r\x1b[K[${seconds} s] ${text}`);
  else process.stderr.write(`[${seconds} s] ${text}\n`);
};

const refuse = (message: string): never => {
  console.error(message);
  process.exit(2);
};
const wholeNumber = (name: string, text: string): number =>
  /^\d{1,9}$/.test(text) ? Number(text) : refuse(`--${name} takes a whole number, not ${text}`);
const counts = {
  leaks: wholeNumber('leaks', flags.leaks ?? (flags.quick ? '40' : '500')),
  healthy: wholeNumber('healthy', flags.healthy ?? (flags.quick ? '80' : '1000')),
};
const first = wholeNumber('first', flags.first);
const families: Record<keyof typeof FAMILIES, readonly Trial['family'][]> = flags.bursts
  ? { leaks: BURSTY_LEAKS, healthy: BURSTY_HEALTHY }
  : FAMILIES;
const known: readonly string[] = [...families.leaks, ...families.healthy];
if (flags.family !== undefined && !known.includes(flags.family)) {
  refuse(`--family knows ${known.join(', ')}; not ${flags.family}`);
}
const total = counts.leaks + counts.healthy;

let leftOut = 0;
const drawn = (kind: keyof typeof FAMILIES): Generator<Trial, void> => {
  const wanted = families[kind].filter((name) => (flags.family ?? name) === name);
  return drawTrials(wanted, { count: counts[kind], first }, () => {
    leftOut += 1;
  });
};

/** Both kinds in turn, so that what is known halfway is true of the whole. */
function* trials(): Generator<Trial, void> {
  const [leaks, healthy] = [drawn('leaks'), drawn('healthy')];
  const each = counts.healthy / Math.max(1, counts.leaks);
  for (let owed = each; ; owed += each) {
    const leak = leaks.next();
    if (!leak.done) yield leak.value;
    for (; owed >= 1 || leak.done; owed -= 1) {
      const other = healthy.next();
      if (!other.done) yield other.value;
      else if (leak.done) return;
      else break;
    }
  }
}

const soFar = (results: readonly Result[]): string => {
  const leaks = results.filter((each) => each.leaks);
  const touched = results.filter((each) => !each.leaks && isTouched(each)).length;
  return (
    `${results.length} of ${total} played: ${leaks.filter(isInTime).length} of ${leaks.length} leaks in time, ` +
    `${touched} of ${results.length - leaks.length} healthy touched`
  );
};

let isEnough = false;
process.once('SIGINT', () => {
  isEnough = true;
  progress('ends with the courses that are being played; once more: at once');
});

/** Plays all trials, or those until somebody has had enough, as many at a time as there are cores. */
const play = async (): Promise<Result[]> => {
  const results: Result[] = [];
  const waiting = trials();
  const playOn = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const player = new Worker(new URL('./leak/player.ts', import.meta.url));
      const next = (): void => {
        const { value } = isEnough ? { value: undefined } : waiting.next();
        if (value !== undefined) player.postMessage(value);
        else player.terminate().then(() => resolve(), reject);
      };
      player.on('error', reject);
      player.on('message', (result: Result) => {
        results.push(result);
        const step = process.stderr.isTTY ? 1 : Math.ceil(total / 50);
        if (results.length % step === 0) progress(soFar(results));
        next();
      });
      next();
    });
  await Promise.all(Array.from({ length: availableParallelism() }, playOn));
  return results;
};

const percent = (share: number): string => `${(100 * share).toFixed(1)} %`;
const minutes = (ms: number): string => (ms / 60_000).toFixed(1);

/** A share of results, with the bounds between which the rate lies. */
const rate = (
  results: readonly Result[],
  counts: (result: Result) => boolean,
): { readonly value: number; readonly text: string } => {
  const hits = results.filter(counts).length;
  const value = hits / results.length;
  const [low, high] = wilson(hits, results.length);
  const text = `${hits} of ${results.length}: ${percent(value)} (95 % bounds: ${percent(low)} to ${percent(high)})`;
  return { value, text };
};

const leftMs = ({ lengthMs, plannedMs }: Result): number => lengthMs - plannedMs;

const familyRows = (results: readonly Result[]): string[][] =>
  [...Map.groupBy(results, ({ family }) => family)].map(([family, found]) => {
    const touched = found.filter(isTouched);
    const isLeak = found[0]?.leaks === true;
    return [
      family,
      String(found.length),
      isLeak ? String(found.filter(isInTime).length) : '-',
      isLeak ? '-' : String(touched.length),
      isLeak && touched.length > 0 ? minutes(median(touched.map(leftMs))) : '-',
    ];
  });

const byName = (a: Result, b: Result): number =>
  a.family === b.family ? a.seed - b.seed : a.family < b.family ? -1 : 1;

const results = (await play()).sort(byName);
if (process.stderr.isTTY) process.stderr.write('\r\x1b[K');
const leaks = results.filter((each) => each.leaks);
const healthy = results.filter((each) => !each.leaks);
console.log(
  `${flags.bursts ? 'Courses of 6 to 40 bursts' : 'Courses of 8 minutes to a week'}, a figure every 10 to 60 s, policy without any time, seeds from ${first}, Node ${process.version}.\n`,
);
for (const line of tableLines(
  ['family', 'played', 'in time', 'touched', 'minutes left'],
  familyRows(results),
)) {
  console.log(line);
}
console.log('');
const rows: Row[] = [];
const report = (title: string, row: Omit<Row, 'value'>, found: ReturnType<typeof rate>): void => {
  const whole = { ...row, value: found.value };
  rows.push(whole);
  const sign = row.better === 'higher' ? 'at least' : 'at most';
  console.log(`${title}: ${found.text}, goal ${sign} ${percent(row.goal ?? 0)}: ${verdict(whole)}`);
};
if (leaks.length > 0) {
  const row = { id: 'leak.inTime', unit: 'ratio', goal: 0.98, better: 'higher' } as const;
  console.log(
    `all leaks: ${leaks.filter(isInTime).length} of ${leaks.length + leftOut} replaced in time; ${leftOut} were too fast to be played`,
  );
  report('played leaks replaced in time', row, rate(leaks, isInTime));
}
if (healthy.length > 0) {
  const row = { id: 'leak.touched', unit: 'ratio', goal: 0.01, better: 'lower' } as const;
  report('healthy pods touched', row, rate(healthy, isTouched));
}
for (const each of results.filter((one) => (one.leaks ? !isInTime(one) : isTouched(one)))) {
  const end = isTouched(each)
    ? `${each.classification}, ${minutes(leftMs(each))} min before the end`
    : 'never';
  console.log(`  ${each.family} ${each.seed}, ${minutes(each.lengthMs)} min: ${end}`);
}
if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(rows, null, 2)}\n`);
