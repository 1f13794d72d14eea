// SPDX-License-Identifier: Apache-2.0

import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Check } from './check.ts';
import { printHowToExplore, runHomeostat } from './explore.ts';
import type { Narrator } from './narrator.ts';
import { type Options, SCENARIO_NAMES, type ScenarioName } from './options.ts';
import { policyLines } from './policy.ts';
import type { Outcome, Run, Scenario } from './scenario.ts';
import { backend } from './scenarios/backend/index.ts';
import { cascade } from './scenarios/cascade.ts';
import { config } from './scenarios/config.ts';
import { leak } from './scenarios/leak/index.ts';
import { partition } from './scenarios/partition.ts';
import { rollout } from './scenarios/rollout.ts';
import { rule } from './scenarios/rule/index.ts';
import { surge } from './scenarios/surge.ts';
import { trial } from './scenarios/trial.ts';
import type { Stage } from './stage.ts';

const SCENARIOS: Readonly<Record<ScenarioName, Scenario>> = {
  leak,
  rollout,
  cascade,
  config,
  trial,
  backend,
  rule,
  surge,
  partition,
};

/** How a demo ended. */
export interface DemoResult {
  readonly kind: Stage['kind'];
  /** Of all scenarios. */
  readonly checks: readonly Check[];
}

const introduce = (scenario: Scenario, narrator: Narrator): void => {
  narrator.chapter(scenario.title);
  narrator.paragraph(scenario.introduction);
  narrator.chapter('The policy');
  narrator.list([...policyLines(scenario.policy), '']);
  narrator.paragraph(scenario.policyNote);
  narrator.chapter('What happens');
};

const printOutcome = async (stage: Stage, { checks, query }: Outcome, narrator: Narrator) => {
  const command = `homeostat ${query.join(' ')}`;
  const output = await narrator.progress(
    'demo',
    () => `runs ${command}`,
    runHomeostat(stage, query),
  );
  narrator.chapter(`$ ${command}`);
  narrator.list(output.trimEnd().split('\n'));
  narrator.chapter('Checks');
  for (const check of checks) narrator.check(check);
};

/** A scenario that could not be played to its end is a failed check, so that `KEEP=1` still leaves the cluster up. */
const failure = async (
  stage: Stage,
  { namespace }: Scenario,
  error: unknown,
  narrator: Narrator,
): Promise<Outcome> => {
  narrator.chapter("The scenario did not finish. The end of the operator's log:");
  narrator.list((await stage.operatorLogs().catch(String)).split('\n').slice(-30));
  const detail = error instanceof Error ? error.message : String(error);
  return {
    checks: [{ claim: 'the scenario ran to its end', hasPassed: false, detail }],
    query: ['status', '-n', namespace],
  };
};

/** Plays the scenarios in order. Each is prepared while the previous one plays, so its baseline is ready in time. */
const playAll = async (stage: Stage, options: Options, narrator: Narrator, runs: Run[]) => {
  const prepare = (scenario: Scenario): Promise<Run> => {
    const prepared = scenario.prepare(stage, options);
    // A failure is reported when its turn comes.
    prepared.then(
      (run) => runs.push(run),
      () => undefined,
    );
    return prepared;
  };
  const scenarios = options.scenarios.map(
    (name) => (stage.kind === 'real' && SCENARIOS[name].onRealNode) || SCENARIOS[name],
  );
  const outcomes: Outcome[] = [];
  let ahead: Promise<Run> | undefined;
  for (const [index, scenario] of scenarios.entries()) {
    introduce(scenario, narrator);
    const prepared = ahead ?? prepare(scenario);
    const next = scenarios[index + 1];
    ahead = undefined;
    const outcome = await narrator
      .progress('setup', () => 'waiting for the pods to be Ready', prepared)
      .then((run) => {
        ahead = next && prepare(next);
        return run.play(narrator);
      })
      .catch((error) => failure(stage, scenario, error, narrator));
    await printOutcome(stage, outcome, narrator);
    outcomes.push(outcome);
  }
  return outcomes;
};

const summarize = (checks: readonly Check[], options: Options, narrator: Narrator): void => {
  const failed = checks.filter(({ hasPassed }) => !hasPassed).length;
  narrator.chapter(
    failed === 0
      ? `All ${checks.length} checks passed.`
      : `${failed} of ${checks.length} checks failed: see the lines marked ✗.`,
  );
  if (options.keepsCluster) return;
  const others = SCENARIO_NAMES.filter((name) => !options.scenarios.includes(name));
  narrator.list([
    `More scenarios: make demo SCENARIO=${others.join('|')}`,
    'To explore the cluster afterwards, add KEEP=1.',
  ]);
};

/**
 * Starts a cluster, plays the scenarios, and removes the cluster: with `keepsCluster` only when `signal` aborts.
 * @throws when the cluster does not start, or `signal` aborts before the last check
 */
export const runDemo = async (
  options: Options,
  narrator: Narrator,
  signal: AbortSignal = new AbortController().signal,
): Promise<DemoResult> => {
  const aborted = once(signal, 'abort');
  const unlessAborted = <Result>(work: Promise<Result>): Promise<Result> =>
    Promise.race([work, aborted.then(() => Promise.reject(signal.reason))]);
  const first = SCENARIOS[options.scenarios[0]];
  narrator.chapter('Starting a local Kubernetes cluster with Homeostat');
  narrator.paragraph('Your kubeconfig is not used. Ctrl-C stops the demo and removes the cluster.');
  const starting = first.startCluster({
    node: options.node,
    isDemo: true,
    onProgress: (line) => narrator.say('setup', line),
  });
  const status = (): string => 'waiting for the cluster and the operator to start';
  const stage = await unlessAborted(narrator.progress('setup', status, starting));
  const runs: Run[] = [];
  try {
    const outcomes = await unlessAborted(playAll(stage, options, narrator, runs));
    const checks = outcomes.flatMap((outcome) => outcome.checks);
    summarize(checks, options, narrator);
    if (options.keepsCluster) {
      const queries = outcomes.map(({ query }) => query);
      await printHowToExplore(stage, first.namespace, queries, narrator);
      // The timer keeps this process alive; waiting for a signal alone would not.
      while (!signal.aborted) await sleep(60_000, undefined, { signal }).catch(() => undefined);
    }
    return { kind: stage.kind, checks };
  } finally {
    narrator.chapter('Removing the cluster');
    narrator.mute();
    await Promise.all([stage.stop(), ...runs.map((run) => run.stop())]);
  }
};
