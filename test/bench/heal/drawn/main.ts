// SPDX-License-Identifier: Apache-2.0
// Runs the suite `drawn` or `backends`, or adds up its recorded runs.
import { readFileSync, writeFileSync } from 'node:fs';
import { RECOMMENDED_WAIVERS } from '../../../../src/base/domain/reasons/approval.ts';
import { drawBackendCase } from '../backends/draw.ts';
import { backendImages } from '../backends/images.ts';
import { flags, log, refuse, runSettings } from '../command-line.ts';
import { drawCase, telemetryOf } from './draw.ts';
import { drawnImages } from './images.ts';
import { SHARED_NAMESPACES } from './platform.ts';
import type { AnyCase, Recording } from './recording.ts';
import { eventText, flawsOf, report } from './report.ts';
import { runDrawn } from './run.ts';
import { scoreRun } from './score.ts';

const CASES = 24;
const MAX_CASES = 200;
const SUITES = {
  drawn: {
    draw: drawCase,
    images: drawnImages,
    scrapeInterval: '15s',
    every: 45,
    maxRunning: MAX_CASES,
  },
  backends: {
    draw: drawBackendCase,
    images: backendImages,
    scrapeInterval: '30s',
    every: 35,
    // With more, two cores fall behind: cases take longer, and so ever more of them overlap.
    maxRunning: 12,
  },
};
const suite = flags.suite === 'backends' ? 'backends' : 'drawn';
const { draw, images, scrapeInterval, maxRunning } = SUITES[suite];
/** A revert needs a version that was healthy for three minutes, and the policy gives new pods five. */
const TIMINGS = {
  // Routes that begin to fail together would rightly make the ingress a suspect.
  full: { every: SUITES[suite].every, warmUp: 240, watch: 360 },
  quick: { every: 3, warmUp: 180, watch: 120 },
  check: { every: 6, warmUp: 5, watch: 0 },
};

const whole = (flag: string, text: string | undefined, min: number, max: number): number =>
  /^\d+$/.test(text ?? '') && Number(text) >= min && Number(text) <= max
    ? Number(text)
    : refuse(
        `--${flag} must be a whole number from ${min} to ${max}${text === undefined ? '' : `, not "${text}"`}.`,
      );

const positions = (): number[] => {
  if (flags.case !== undefined)
    return [
      ...new Set(
        flags.case.split(',').map((each) => whole('case', each.replace(/b$/, ''), 1, MAX_CASES)),
      ),
    ];
  const length = whole('cases', flags.cases ?? `${flags.quick ? 5 : CASES}`, 1, MAX_CASES);
  return Array.from({ length }, (_, index) => index + 1);
};

const emptyRecording = (setup: Recording['setup']): Recording => ({
  setup,
  cases: [],
  incidents: [],
  actions: [],
  messages: [],
  shared: SHARED_NAMESPACES,
  steadyFailedMs: [],
});

/** Plays the faults of a run again on a node without the operator, to try the reflex and the owner's own cure. */
const playUntouched = async (recording: Recording, cases: readonly AnyCase[]) => {
  const faults = scoreRun(recording).cases.filter(({ isFault }) => isFault);
  const again = cases.filter(({ namespace }) =>
    faults.some(({ played }) => played.drawn.namespace === namespace),
  );
  const untouched = emptyRecording({ ...recording.setup, commit: undefined });
  if (again.length === 0) return untouched.cases;
  log(`playing ${again.length} faults again without the operator, for the reflex`);
  await runDrawn(again, untouched, {
    checkout: undefined,
    images,
    scrapeInterval,
    maxRunning,
    values: [],
    timing: TIMINGS.check,
    log,
    onResult: ({ drawn, error, reflex }) =>
      log(
        `case ${drawn.id}: ${error ?? `the reflex ${reflex?.works ? 'cures it' : 'does not cure it'}`}`,
      ),
  });
  return untouched.cases;
};

const measure = async (): Promise<Recording> => {
  const seed = whole('seed', flags.seed, 0, 2 ** 32 - 1);
  const cases = positions().map((position) => draw(seed, position));
  const isCheck = flags['check-cases'];
  const usual = isCheck ? TIMINGS.check : TIMINGS[flags.quick ? 'quick' : 'full'];
  const { checkout, commit, every } = await runSettings(usual.every);
  const warmUp = whole('warm-up', flags['warm-up'] ?? `${usual.warmUp}`, 0, 3_600);
  const timing = { ...usual, every, warmUp };
  const setup: Recording['setup'] = {
    suite,
    seed,
    telemetry: suite === 'drawn' ? telemetryOf(seed) : 'prometheus',
    commit: isCheck ? undefined : commit,
    waivers: flags.setup ? RECOMMENDED_WAIVERS : undefined,
    planned: cases.length + cases.filter(({ second }) => second).length,
    isPartial:
      flags.quick ||
      flags.case !== undefined ||
      cases.length < CASES ||
      every < usual.every ||
      warmUp < usual.warmUp,
    timing,
  };
  const recording = emptyRecording(setup);
  const save = (): void => {
    setup['minutes'] = Math.round(performance.now() / 60_000);
    if (flags.json) writeFileSync(flags.json, JSON.stringify(recording));
  };
  save();
  // So that the Incidents can be read while it runs.
  setInterval(save, 20_000).unref();
  await runDrawn(cases, recording, {
    checkout: isCheck ? undefined : checkout,
    images,
    scrapeInterval,
    maxRunning,
    values: flags.set ?? [],
    timing,
    log,
    onResult: (played) => {
      save();
      log(
        `${recording.cases.length}/${setup.planned} case ${played.drawn.id}: ${played.error ?? eventText(played)}`,
      );
    },
  }).finally(save);
  if (!isCheck && !flags['no-reflex']) recording.untouched = await playUntouched(recording, cases);
  save();
  return recording;
};

const readOne = (path: string): Recording => {
  try {
    const recording: Recording = JSON.parse(readFileSync(path, 'utf8'));
    return recording.setup?.suite === suite
      ? recording
      : refuse(`--read: ${path} is not a run of the suite ${suite}.`);
  } catch (error) {
    return refuse(`--read: ${path} cannot be read: ${(error as Error).message}`);
  }
};

const read = (paths: readonly string[]): Recording[] => {
  const all = paths.flatMap((each) => each.split(',')).map(readOne);
  const commits = new Set(all.map(({ setup }) => setup.commit ?? 'none'));
  if (commits.size > 1)
    refuse(
      `--read: these runs had different operators (${[...commits].join(', ')}). Read them separately.`,
    );
  if (new Set(all.map(({ setup }) => `${setup.waivers}`)).size > 1)
    refuse('--read: these runs had different waivers. Read them separately.');
  if (new Set(all.map(({ setup }) => setup.seed)).size < all.length)
    refuse('--read: two files have the same seed, so its cases would count twice.');
  return all;
};

for (const [name, instead] of [
  ['only', 'case'],
  ['score', 'read'],
  ['no-traces', 'seed'],
] as const)
  if (flags[name]) refuse(`The suite ${suite} has no --${name}. Use --${instead}.`);
const runs = (flags.read ? read(flags.read) : [await measure()]).map(scoreRun);
console.log(report(runs));
if (flags['check-cases'] && runs.flatMap(flawsOf).length > 0) process.exitCode = 1;
