// SPDX-License-Identifier: Apache-2.0
/** `npm run soak`: see docs/soak.md. */

import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { Worker } from 'node:worker_threads';
import { benchFlags } from '../bench/bench-flags.ts';
import { FEWER_COMPILATIONS } from '../runner/v8-flags.ts';
import type { Episode } from './episode.ts';
import { examine, type Finding, failuresOf, shrink } from './examine.ts';
import { oraclesFor } from './oracles/index.ts';
import { type RatesName, readRates, recordRates } from './rates.ts';
import { drawRules, type RuleEpisode } from './rules/draw.ts';
import { RULE_ORACLES, ruleStoryOf, ruleSummaryOf } from './rules/oracles.ts';
import { playRules } from './rules/play.ts';
import { addedFailures, knownFailures, savedEpisode, savedFiles, surprisesOf } from './saved.ts';
import { type Line, podWatcher, storyOf } from './story.ts';
import { SUITES } from './suites.ts';
import { type Summary, tallyOf, tallyText } from './tally.ts';

const QUICK_EPISODES = 40;

const flags = benchFlags({
  seed: { type: 'string', about: 'replays one episode in detail' },
  episode: { type: 'string', about: 'replays the episode in this JSON file in detail' },
  shrink: { type: 'boolean', default: false, about: 'shrinks that one episode first, if it fails' },
  ui: { type: 'boolean', default: false, about: 'then shows that one episode in the console' },
  days: { type: 'boolean', default: false, about: 'seeds give episodes of 3 to 24 hours' },
  'slow-leaks': { type: 'boolean', default: false, about: 'seeds give leaks of one to four days' },
  leaks: {
    type: 'boolean',
    default: false,
    about: 'seeds give one leaking service, and an approver',
  },
  caches: { type: 'boolean', default: false, about: 'seeds give a day of a nearly full cache' },
  gitops: { type: 'boolean', default: false, about: 'seeds give episodes under Flux or Argo CD' },
  changes: {
    type: 'boolean',
    default: false,
    about: 'seeds give episodes with `revert`, and edits of other objects',
  },
  deploys: {
    type: 'boolean',
    default: false,
    about: 'seeds give episodes in which one chart deploys all services',
  },
  charts: {
    type: 'boolean',
    default: false,
    about: 'seeds give an upgrade with a hook, or of a StatefulSet without volumes',
  },
  kinds: {
    type: 'boolean',
    default: false,
    about: 'seeds give episodes with DaemonSets, Rollouts, Jobs and pods of other operators',
  },
  platform: {
    type: 'boolean',
    default: false,
    about: 'seeds give episodes in which DNS or a node fails, joins or leaves beside a release',
  },
  'second-faults': {
    type: 'boolean',
    default: false,
    about: 'seeds give episodes with a second fault soon after a fix',
  },
  trials: {
    type: 'boolean',
    default: false,
    about: 'seeds give small episodes with a fault that invites a trial',
  },
  edge: {
    type: 'boolean',
    default: false,
    about: 'seeds give episodes with several namespaces behind one Traefik, Envoy or HAProxy',
  },
  backends: {
    type: 'boolean',
    default: false,
    about: 'seeds give episodes without traces in which a backend or one replica fails',
  },
  waivers: {
    type: 'boolean',
    default: false,
    about: 'seeds give episodes with the recommended waivers, and with intended outages',
  },
  shifts: {
    type: 'boolean',
    default: false,
    about:
      'seeds give episodes in which more responses are 3xx or 4xx, mostly for a harmless reason',
  },
  'client-text': {
    type: 'boolean',
    default: false,
    about: 'seeds give episodes in which a client gets the words of a fault into a log',
  },
  workers: { type: 'boolean', default: false, about: 'seeds give an application with a worker' },
  forged: { type: 'boolean', default: false, about: 'seeds give a pod that forges telemetry' },
  rules: { type: 'boolean', default: false, about: 'seeds give episodes with alerts and rules' },
  logs: { type: 'boolean', default: false, about: 'the pods log, and the operator reads that' },
  'no-resize': { type: 'boolean', default: false, about: 'the policy has no step `resize`' },
  bare: {
    type: 'boolean',
    default: false,
    about: 'the policy has only the required fields, and only harm is checked',
  },
  variation: {
    type: 'string',
    about: 'of the seeds, plays only those with this variation, `any` or `none`',
  },
  from: { type: 'string', default: '1', about: 'the first seed of a run of many' },
  episodes: { type: 'string', default: '200', about: 'how many to run' },
  quick: { type: 'boolean', default: false, about: `runs ${QUICK_EPISODES}` },
  saved: { type: 'boolean', default: false, about: 'runs the saved episodes instead of seeds' },
  recorded: {
    type: 'boolean',
    default: false,
    about: 'replays the recorded seeds, and fails if one more case is missed',
  },
  record: {
    type: 'boolean',
    default: false,
    about: 'makes the rates of this run the recorded ones',
  },
  read: { type: 'string', about: 'takes the results from this file of --json, and plays no seeds' },
  jobs: { type: 'string', default: '2', about: 'threads' },
  stories: { type: 'string', default: '3', about: 'failing seeds of each oracle to print' },
  'no-shrink': { type: 'boolean', default: false, about: 'prints them as they are' },
  save: { type: 'string', about: 'writes each printed episode as JSON into this folder' },
  json: { type: 'string', about: 'writes the counts and every finding to this file' },
});

const suite =
  (
    [
      'gitops',
      'days',
      'slow-leaks',
      'leaks',
      'caches',
      'changes',
      'deploys',
      'charts',
      'kinds',
      'platform',
      'second-faults',
      'trials',
      'edge',
      'backends',
      'waivers',
      'shifts',
      'client-text',
      'workers',
      'forged',
      'rules',
    ] as const
  ).find((each) => flags[each]) ?? 'half-hours';
const ratesName: RatesName = flags['no-resize'] ? `${suite}-no-resize` : suite;
type AnyEpisode = Episode | RuleEpisode;
const draw = (seed: number): AnyEpisode =>
  suite === 'rules'
    ? drawRules(seed)
    : {
        ...SUITES[suite](seed),
        ...(flags.logs && { readsLogs: true }),
        ...(flags['no-resize'] && { lacksResize: true }),
        ...(flags.bare && { hasBarePolicy: true }),
      };

const isChosen = (episode: AnyEpisode): boolean => {
  const own = 'variation' in episode ? [episode.variation, 'any'] : ['none'];
  return flags.variation === undefined || own.includes(flags.variation);
};

const numberOf = (
  name: 'seed' | 'from' | 'episodes' | 'jobs' | 'stories',
  least: number,
): number => {
  const value = Number(flags[name]);
  if (Number.isInteger(value) && value >= least && value < 2 ** 32) return value;
  console.error(`--${name} must be a whole number from ${least} to ${2 ** 32 - 1}`);
  return process.exit(2);
};

const save = (episode: AnyEpisode): void => {
  if (flags.save === undefined) return;
  mkdirSync(flags.save, { recursive: true });
  writeFileSync(join(flags.save, `${episode.seed}.json`), `${JSON.stringify(episode, null, 2)}\n`);
};

const replayRules = async (episode: RuleEpisode): Promise<boolean> => {
  const run = await playRules(episode);
  console.log(`\n${ruleStoryOf(run)}`);
  save(episode);
  return failuresOf(ruleSummaryOf(run)).length === 0;
};

const printFailure = async (given: AnyEpisode, failure: Finding): Promise<void> => {
  if ('ladder' in given) return void (await replayRules(given));
  const episode = flags['no-shrink'] ? given : await shrink(given, failure);
  console.log(`\n${storyOf(await examine(episode))}`);
  save(episode);
};

const replay = async (given: AnyEpisode): Promise<boolean> => {
  if ('ladder' in given) return replayRules(given);
  const [failure] = flags.shrink ? failuresOf(await examine(given)) : [];
  const episode = failure ? await shrink(given, failure) : given;
  const pods: Line[] = [];
  const ui = flags.ui ? await import('./console.ts') : undefined;
  const tape = ui?.tapeFor(episode);
  const run = await examine(episode, { watch: podWatcher(pods), ...(tape && { tape }) });
  console.log(storyOf(run, pods));
  save(episode);
  if (ui && tape) {
    const { url } = await ui.showInConsole(run, tape);
    console.log(`\nThe console is at ${url}\nPress Ctrl+C to stop.`);
  }
  return failuresOf(run).length === 0;
};

const runAll = async (episodes: readonly AnyEpisode[]): Promise<Summary[]> => {
  const summaries: Summary[] = [];
  const queue = episodes.entries();
  let done = 0;
  const work = async (): Promise<void> => {
    const worker = new Worker(new URL('./worker.ts', import.meta.url), {
      resourceLimits: { maxYoungGenerationSizeMb: 192 },
    });
    for (const [index, episode] of queue) {
      worker.postMessage(episode);
      const [summary] = await once(worker, 'message');
      summaries[index] = summary;
      for (const { oracle, message } of failuresOf(summary))
        console.error(`seed ${episode.seed}, ${oracle}: ${message}`);
      done += 1;
      if (flags.days || done % 20 === 0) console.error(`${done} of ${episodes.length} episodes`);
    }
    await worker.terminate();
  };
  await Promise.all(Array.from({ length: numberOf('jobs', 1) }, work));
  return summaries;
};

const runSaved = async (): Promise<boolean> => {
  const files = savedFiles(true);
  const summaries = await runAll(files.map(savedEpisode));
  const added = addedFailures();
  if (added === null)
    console.log('Without Git history, additions to the known failures go unnoticed.');
  const problems = [
    ...files.flatMap((file, index) => surprisesOf(file, failuresOf(summaries[index]!))),
    ...(added ?? []).map(
      (each) => `"${each}" was added to the known failures, which may only shrink. Fix it instead.`,
    ),
  ];
  console.log(
    `${files.length} saved episodes, ${Object.keys(knownFailures()).length} with known failures`,
  );
  for (const problem of problems) console.log(`FAILED ${problem}`);
  if (problems.length > 0)
    console.log('To replay one: npm run soak -- --episode test/soak/stories/FILE');
  return problems.length === 0;
};

const chosenSeeds = (): { from: number; episodes: number } => {
  if (!flags.recorded)
    return {
      from: numberOf('from', 0),
      episodes: flags.quick ? QUICK_EPISODES : numberOf('episodes', 1),
    };
  const baseline = readRates()[ratesName];
  if (baseline?.missedSeeds) return baseline;
  console.error(`rates.json has no seeds to replay for ${ratesName}. Record some with --record.`);
  return process.exit(2);
};

const results = async (): Promise<{ summaries: Summary[]; cpuSeconds: number }> => {
  if (flags.read !== undefined) {
    const earlier = JSON.parse(readFileSync(flags.read, 'utf8'));
    if (earlier.suite === ratesName) return earlier;
    console.error(
      `${flags.read} has no results for ${ratesName}. Give the same flag for the suite as in the run that wrote it.`,
    );
    process.exit(2);
  }
  const { from, episodes: length } = chosenSeeds();
  const summaries = await runAll(
    Array.from({ length }, (_, index) => draw(from + index)).filter(isChosen),
  );
  const { user, system } = process.cpuUsage();
  return { summaries, cpuSeconds: (user + system) / 1e6 };
};

const soak = async (): Promise<boolean> => {
  const stories = numberOf('stories', 0);
  const { summaries, cpuSeconds } = await results();
  const oracles = suite === 'rules' ? RULE_ORACLES : oraclesFor(SUITES[suite](0));
  const applied = oracles.filter(({ isStrict }) => isStrict || !flags.bare);
  const tally = tallyOf(summaries, cpuSeconds, readRates()[ratesName], applied);
  if (flags.json !== undefined)
    writeFileSync(
      flags.json,
      JSON.stringify({ ...tally, suite: ratesName, cpuSeconds, summaries }),
    );
  console.log(tallyText(tally));
  if (flags.record)
    recordRates(ratesName, {
      from: summaries[0]!.seed,
      episodes: summaries.length,
      oracles: Object.fromEntries(tally.oracles.map(({ name, samples }) => [name, samples])),
      missedSeeds: Object.fromEntries(
        tally.oracles.map(({ name, missedSeeds }) => [name, missedSeeds]),
      ),
    });
  for (const { name, failedSeeds } of tally.oracles.filter(({ isMet }) => !isMet)) {
    for (const seed of failedSeeds.slice(0, stories)) {
      const failure = failuresOf(summaries.find((each) => each.seed === seed)!).find(
        ({ oracle }) => oracle === name,
      )!;
      await printFailure(draw(seed), failure);
    }
  }
  return tally.oracles.every(({ isMet }) => isMet);
};

const chosen = (): AnyEpisode | null => {
  if (flags.episode !== undefined) return JSON.parse(readFileSync(flags.episode, 'utf8'));
  return flags.seed === undefined ? null : draw(numberOf('seed', 0));
};

for (const flag of FEWER_COMPILATIONS) setFlagsFromString(flag);
const one = chosen();
if (one === null && (flags.ui || flags.shrink)) {
  console.error('--ui and --shrink need one episode: add --seed or --episode');
  process.exit(2);
}
if (one !== null && 'ladder' in one && (flags.ui || flags.shrink)) {
  console.error('--ui and --shrink do not work for an episode of --rules');
  process.exit(2);
}
if ((flags.logs || flags.bare) && (flags.rules || flags.record || flags.saved || flags.episode)) {
  console.error('--logs and --bare do not work with --rules, --record, --saved or --episode');
  process.exit(2);
}
if (flags.variation !== undefined && (flags.record || flags.recorded)) {
  console.error('--variation does not work with --record or --recorded');
  process.exit(2);
}
const runMany = flags.saved ? runSaved : soak;
process.exitCode = (await (one === null ? runMany() : replay(one))) ? 0 : 1;
