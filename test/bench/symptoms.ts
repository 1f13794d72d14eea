// SPDX-License-Identifier: Apache-2.0
// False alarms of the detectors of requests and statements on healthy simulated days, and how soon they tell of a
// fault. Ends with status 1 above the budget of false alarms.
import { writeFile } from 'node:fs/promises';
import { Random } from '../../src/theory/series/random.ts';
import {
  type Behaviour,
  BY_METRICS,
  type Setting,
  stateOf,
  Watched,
} from '../unit/analysis/watched.ts';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';

const DAY_SECONDS = 86_400;
/** Of all detectors together, for one workload. */
const BUDGET_A_DAY = 1 / 7;
const DETECTORS = ['ErrorRate', 'Latency', 'RequestRate', 'RolloutRegression', 'SlowQuery'];
const QUERY = { text: 'SELECT * FROM orders WHERE id = $1', ms: 3 };

type Usual = Required<Pick<Behaviour, 'perSecond' | 'errorShare' | 'ms' | 'sigma'>>;

/** Each has two pods. */
const SERVICES: Readonly<Record<string, readonly [Usual, Setting?]>> = {
  busy: [{ perSecond: 5, errorShare: 0.002, ms: 30, sigma: 0.6 }],
  quiet: [{ perSecond: 0.2, errorShare: 0.005, ms: 80, sigma: 0.8 }],
  flaky: [{ perSecond: 2, errorShare: 0.02, ms: 100, sigma: 1.2 }],
  metrics: [{ perSecond: 3, errorShare: 0.005, ms: 60, sigma: 0.6 }, BY_METRICS],
};

const FAULTS: readonly (readonly [detector: string, name: string, Behaviour])[] = [
  ['ErrorRate', '30 % fail', { errorShare: 0.3 }],
  ['ErrorRate', '5 % fail', { errorShare: 0.05 }],
  ['Latency', '10 times slower', { ms: 300 }],
  ['Latency', '3 times slower', { ms: 90 }],
  ['RequestRate', '5 times more', { perSecond: 25 }],
  ['RequestRate', '10 times fewer', { perSecond: 0.5 }],
  ['SlowQuery', '3 ms become 100', { queries: [{ ...QUERY, ms: 100 }] }],
];

const flags = benchFlags({
  ...COMMON_FLAGS,
  days: { type: 'string', about: 'of each service (6; quick: 1)' },
  seed: { type: 'string', default: '1', about: 'of all randomness' },
});
const days = Number(flags.days ?? (flags.quick ? 1 : 6));
const seed = Number(flags.seed);
if (!(Number.isInteger(days) && days > 0 && Number.isInteger(seed))) {
  console.error('--days and --seed take whole numbers, --days from 1');
  process.exit(2);
}

/** Demand swings fourfold in a day; all figures wander; about once an hour all stalls for 10 s, or is lost for 60. */
const healthy = (usual: Usual, random: Random): ((seconds: number) => Behaviour) => {
  let drifts = [0, 0, 0];
  let [stalledUntil, lostUntil] = [0, 0];
  return (seconds) => {
    drifts = drifts.map((each) => 0.98 * each + 0.2 * random.normal());
    const [rate = 1, slow = 1, failing = 1] = drifts.map((each) => Math.exp(0.15 * each));
    if (seconds > stalledUntil + 60 && random.uniform() < 1 / 720) stalledUntil = seconds + 10;
    if (random.uniform() < 1 / 720) lostUntil = seconds + 60;
    const load = 1 + 0.6 * Math.sin((2 * Math.PI * seconds) / DAY_SECONDS);
    const slower = slow * (0.75 + 0.25 * load) * (seconds < stalledUntil ? 10 : 1);
    return {
      perSecond: usual.perSecond * load * rate,
      ms: usual.ms * slower,
      sigma: usual.sigma,
      errorShare: seconds < stalledUntil ? 0.2 : usual.errorShare * failing,
      queries: [{ ...QUERY, ms: QUERY.ms * slower }],
      isLost: seconds < lostUntil,
    };
  };
};

/** Replaces the pods by those of a template that is as good. */
const rollOut = (web: Watched, templateHash: string): void => {
  const former = [...web.pods.keys()];
  for (const name of ['a', 'b']) web.put(templateHash + name, { templateHash });
  web.remove(...former);
};

const falseAlarms = (usual: Usual, setting: Setting): readonly string[] => {
  const web = new Watched(DETECTORS, setting);
  const at = healthy(usual, new Random(1 + (setting.seed ?? 0)));
  const open = new Set<string>();
  const alarms: string[] = [];
  for (let seconds = 5; seconds <= days * DAY_SECONDS; seconds += 5) {
    if (seconds % (DAY_SECONDS / 4) === 3_600) rollOut(web, `t${seconds}`);
    for (const evidence of web.run(5, at(seconds)).sent) {
      if (stateOf(evidence) === 'fine') open.delete(evidence.detector);
      if (!evidence.firing || open.has(evidence.detector)) continue;
      open.add(evidence.detector);
      alarms.push(`${evidence.detector} at ${seconds} s, ${evidence.summary}`);
    }
  }
  return alarms;
};

const secondsUntil = (web: Watched, state: string, does: Behaviour): number => {
  for (let seconds = 5; seconds <= 600; seconds += 5) {
    if (web.run(5, does).state === state) return seconds;
  }
  return Infinity;
};

const spread = (values: readonly number[]): string => {
  const times = values.filter(Number.isFinite).sort((a, b) => a - b);
  return `${times[times.length >> 1]} s (at most ${times.at(-1)}; ${times.length} of ${values.length})`;
};

for (const [detector, name, fault] of FAULTS) {
  const usual = { ...SERVICES['busy']![0], queries: [QUERY] };
  const webs = Array.from({ length: 20 }, (_, run) =>
    new Watched(detector, { seed: 100 * seed + run }).run(90, usual),
  );
  const fired = webs.map((web) => secondsUntil(web, 'firing', { ...usual, ...fault }));
  const cleared = webs
    .filter(({ state }) => state === 'firing')
    .map((web) => secondsUntil(web, 'fine', usual));
  console.log(
    `${detector}, ${name}: fires after ${spread(fired)}, clears after ${spread(cleared)}`,
  );
}

const counts = Object.entries(SERVICES).map(([name, [usual, setting]], at) => {
  const alarms = falseAlarms(usual, { ...setting, seed: 100 * seed + 2 * at });
  console.log([`${name}: ${alarms.length} false alarms in ${days} days`, ...alarms].join('\n  '));
  return alarms.length;
});
const value = counts.reduce((sum, each) => sum + each) / (days * counts.length);
console.log(`${value.toFixed(2)} a day for a workload; the budget is ${BUDGET_A_DAY.toFixed(2)}`);
if (flags.json !== undefined) {
  const row = { id: 'false-alarms', value, unit: '1/day', goal: BUDGET_A_DAY, better: 'lower' };
  await writeFile(flags.json, JSON.stringify([row]));
}
process.exitCode = Number(value > BUDGET_A_DAY);
