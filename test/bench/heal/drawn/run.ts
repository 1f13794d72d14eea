// SPDX-License-Identifier: Apache-2.0
// Plays the cases side by side, records what Homeostat writes, and approves every request.
import { availableParallelism, loadavg } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Stage, type StageOptions, startStage } from '../stage.ts';
import { startClient } from './client.ts';
import { installation, installPlatform, STEADY_HOSTS, telemetryCounts } from './platform.ts';
import {
  type AnyCase,
  owns,
  type Played,
  type RecordedAction,
  type Recording,
} from './recording.ts';
import { Trial } from './trial.ts';

interface RunOptions extends Pick<StageOptions, 'checkout' | 'images' | 'values' | 'log'> {
  readonly scrapeInterval: string;
  /** In seconds. */
  readonly timing: { readonly every: number; readonly warmUp: number; readonly watch: number };
  /** A further case waits until one of these has ended. */
  readonly maxRunning: number;
  readonly onResult: (played: Played) => void;
}

const observer = (stage: Stage, recording: Recording, trials: readonly Trial[]) => {
  const seen = new WeakSet<object>();
  const versions = new Map<string, string>();
  const recordIncidents = (namespace: string): void => {
    for (const each of stage.seen.incidents(namespace).filter((one) => !seen.has(one))) {
      seen.add(each);
      const key = `${namespace}/${each.metadata.name}`;
      const incident = { ...each, status: { ...each.status, plot: undefined } };
      const version = JSON.stringify({ ...incident.status, evidence: undefined }).replace(
        /[\da-f]{32}|[\d.]+/g,
        '',
      );
      if (versions.get(key) !== version)
        recording.incidents.push({ namespace, ms: Date.now(), incident });
      versions.set(key, version);
    }
  };
  const approve = async (entry: RecordedAction): Promise<void> => {
    const { namespace, action } = entry;
    const { name } = action.spec.workload;
    entry.requestedMs = Date.now();
    if (trials.some(({ drawn, isOver }) => isOver && owns(drawn, namespace, name))) return;
    // An approver says yes to each question about a Helm rollback, too.
    const answers = action.spec.revert?.helm ? ['--yes', '--hooks=run', '--force-conflicts'] : [];
    const request = [action.metadata.name, '-n', namespace];
    const { code, stderr } = await stage.plugin('approve', ...request, ...answers);
    if (code !== 0) entry.approvalError = stderr;
    stage.log(
      `${namespace}/${name}: ${code === 0 ? `approved ${Object.keys(action.spec.action)}` : `the approval failed: ${stderr}`}`,
    );
  };
  const recordActions = (namespace: string): void => {
    for (const action of stage.seen.actions(namespace)) {
      const known = recording.actions.find(
        (each) =>
          each.namespace === namespace && each.action.metadata.name === action.metadata.name,
      );
      const entry: RecordedAction = known ?? { namespace, action };
      if (known === undefined) recording.actions.push(entry);
      entry.action = action;
      if (action.status?.phase === 'AwaitingApproval' && entry.requestedMs === undefined)
        void approve(entry);
    }
  };
  return (): void => {
    for (const namespace of [...recording.shared, ...trials.map(({ drawn }) => drawn.namespace)]) {
      recordIncidents(namespace);
      recordActions(namespace);
    }
  };
};

const staggered = async (
  cases: readonly AnyCase[],
  play: (drawn: AnyCase) => Promise<void>,
  gapMs: number,
  maxRunning: number,
): Promise<void> => {
  const waiting = [...cases];
  let nextStartMs = Date.now();
  const playInTurn = async (): Promise<void> => {
    for (let drawn = waiting.shift(); drawn; drawn = waiting.shift()) {
      const waitMs = Math.max(0, nextStartMs - Date.now());
      nextStartMs = Date.now() + waitMs + gapMs;
      await sleep(waitMs);
      await play(drawn);
    }
  };
  await Promise.all(cases.slice(0, maxRunning).map(playInTurn));
};

/** Fills the recording as it goes. */
export const runDrawn = async (
  cases: readonly AnyCase[],
  recording: Recording,
  options: RunOptions,
): Promise<void> => {
  const { timing, log, onResult } = options;
  const { setup } = recording;
  const installed = installation(setup);
  const stage = await startStage({
    ...options,
    ...installed,
    version: 'newest',
    hasTraces: setup.telemetry !== 'prometheus',
    values: [...installed.values, ...options.values],
    onMessage: (message) => void recording.messages.push(message),
  });
  const trials: Trial[] = [];
  const steady: ReturnType<typeof startClient>[] = [];
  const loadEachMinute: number[] = [];
  Object.assign(setup, { values: stage.values, cores: availableParallelism(), loadEachMinute });
  const timers = [
    setInterval(observer(stage, recording, trials), 1_000),
    setInterval(() => loadEachMinute.push(loadavg()[0] ?? 0), 60_000),
  ];
  const play = async (drawn: AnyCase): Promise<void> => {
    await stage.cluster.request('POST', '/api/v1/namespaces', {
      metadata: { name: drawn.namespace },
    });
    const own = [drawn, drawn.second ?? []].flat().map((each) => new Trial(stage, recording, each));
    trials.push(...own);
    await Promise.all(own.map((trial) => trial.start()));
    await Promise.all(
      own.map(async (trial, index) => {
        const played = await trial.run(timing.warmUp + index * drawn.meanwhileAt, timing.watch);
        recording.cases.push(played);
        recording.steadyFailedMs = steady.flatMap(({ failures }) => failures.map(({ ms }) => ms));
        onResult(played);
      }),
    );
  };
  try {
    log(`installing Traefik; KUBECONFIG=${stage.cluster.kubeconfigPath}`);
    await installPlatform(stage, options.scrapeInterval);
    steady.push(
      ...STEADY_HOSTS.map((host, index) => startClient(stage, host, undefined, 4_000 + 20 * index)),
    );
    log(`starting a case every ${timing.every} s, each with ${timing.warmUp} s of healthy traffic`);
    await staggered(cases, play, 1_000 * timing.every, options.maxRunning);
    setup['telemetryCounts'] = await telemetryCounts(stage).catch(String);
    setup['operatorRestarts'] = await stage.operatorRestarts();
  } finally {
    for (const timer of timers) clearInterval(timer);
    for (const client of steady) client.stop();
    await stage.stop();
  }
};
