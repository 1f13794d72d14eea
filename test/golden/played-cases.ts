// SPDX-License-Identifier: Apache-2.0
/** Cases in which the whole operator runs: backtests of the recordings, and episodes of the soak. */
import { join } from 'node:path';
import { questionOf } from '../../src/cli/backtest/question.ts';
import { backtest } from '../../src/offline/backtest/backtest.ts';
import { drawStateless } from '../soak/draw.ts';
import { START_MS } from '../soak/episode.ts';
import { play } from '../soak/play.ts';
import type { Case } from './record.ts';

const ALL_TRIGGERS = join(import.meta.dirname, 'all-triggers.yaml');
const fixture = (path: string): string => join(import.meta.dirname, '../fixtures', path);

interface Files {
  readonly otlp?: readonly string[];
  readonly objects?: readonly string[];
  readonly policy?: string;
}

const backtestOf = (name: string, everyS: number, files: Files): Case => ({
  name,
  everyS,
  play: async (outputs) => {
    const question = await questionOf({
      args: [],
      options: { policy: ALL_TRIGGERS, ...files },
      namespace: undefined,
      allNamespaces: false,
      program: 'homeostat',
      now: 0,
      progress: () => undefined,
      contexts: async () => ({ all: [], chosen: undefined }),
      cluster: () => Promise.reject(new Error('a backtest needs no cluster')),
    });
    const { incidents, actions, blocked, ...rest } = await backtest(question);
    const decide = (row: { readonly time: string }, text: string): void => {
      outputs.decide(Date.parse(row.time), text);
      outputs.add('decisions', Date.parse(row.time), row);
    };
    for (const row of incidents) decide(row, `Incident for ${row.target}: ${row.status?.reason}`);
    for (const row of actions)
      decide(row, `${row.action} of ${row.target}${row.needsApproval ? ', if approved' : ''}`);
    for (const row of blocked) decide(row, `no ${row.action} of ${row.target}: ${row.reason}`);
    outputs.add('decisions', question.recording.toMs, rest);
  },
});

const shop = (name: string, everyS: number): Case =>
  backtestOf(`shop-${name}`, everyS, {
    otlp: [fixture(`shop/${name}/otlp.jsonl.zst`)],
    objects: [fixture(`shop/${name}/objects`)],
  });

const concurrency = (name: string, file = `${name}/otlp.jsonl.gz`): Case =>
  backtestOf(name, 30, { otlp: [fixture(`concurrency/${file}`)] });

const soak = (seed: number): Case => ({
  name: `soak-${seed}`,
  everyS: 90,
  play: async (outputs) => {
    const { recorder } = await play(drawStateless(seed));
    const timeOf = (atS: number): number => START_MS + 1_000 * atS;
    for (const { atS, ...rest } of [
      ...recorder.incidents,
      ...recorder.records,
      ...recorder.messages,
    ])
      outputs.add('decisions', timeOf(atS), rest);
    for (const { atS, title } of recorder.messages)
      outputs.decide(timeOf(atS), `notifies: ${title}`);
    for (const { atS, type, service } of recorder.actions)
      outputs.decide(timeOf(atS), `${type} of ${service}`);
    for (const [message, atS] of recorder.complaints) outputs.decide(timeOf(atS), message);
  },
});

export const PLAYED_CASES: readonly Case[] = [
  ...['cascade', 'slow-query', 'bad-rollout'].map((name) => shop(name, 30)),
  ...[1, 2, 3, 4].map((number) => shop(`faults-${number}`, 60)),
  backtestOf('leak', 20, {
    otlp: [fixture('leak/otlp.pb.zst')],
    objects: [fixture('leak/objects')],
    policy: fixture('leak/policy.yaml'),
  }),
  backtestOf('fight', 60, { objects: [fixture('concurrency/fight.jsonl.gz')] }),
  ...['kafka', 'pg-deadlock', 'pg-retry'].map((name) => concurrency(name, `${name}.jsonl.gz`)),
  ...[
    'call-cycle',
    'call-cycle-probed',
    'jvm-deadlock',
    'jvm-pool',
    'lost-update-java',
    'lost-update-node',
    'lost-update-python',
    'node-pool',
    'pg-holder',
    'python-deadlock',
    'stale-read',
  ].map((name) => concurrency(name)),
  // All traces and SDK metrics: bad releases, a lost node, leaks, a dependency that is down.
  soak(14),
  // Traces and Prometheus: another cluster, an outage, a restart of the operator with its baselines.
  soak(26),
  // Only Prometheus and the ingress: bad releases, leaks, a restart without baselines.
  soak(9),
  // A tenth of the traces: a bad release, flags, a leak.
  soak(4),
  // A quarter of the traces, with SDK metrics: leaks, a frozen pod, a restart with baselines.
  soak(64),
  // All traces: one release that fails.
  soak(47),
];
