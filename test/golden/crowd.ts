// SPDX-License-Identifier: Apache-2.0
/**
 * Untidy senders in two namespaces: spans that are late, repeated, weighted or doubled by a proxy, callers that give
 * up, ever new names and pods, and exponential histograms. With small limits, every table overflows.
 */

import { createEngine, type EngineOptions } from '../../src/analysis/engine.ts';
import { DETECTORS } from '../../src/analysis/registry.ts';
import { type ContainerFacts, containerKey } from '../../src/base/domain/cluster/entity.ts';
import type { MetricPoint } from '../../src/base/domain/telemetry/metrics.ts';
import { Random } from '../../src/theory/series/random.ts';
import { NOW_MS, spanRows, type TestSpan, TestSymbols } from '../fixtures/traces/span-rows.ts';
import { DETECTOR_IDS } from './detectors.ts';

const STEP_MS = 5_000;
const NAMESPACES = ['shop', 'other'];
const PODS = 8;
const REMOTE_PARENT = 0x300;
const LOCAL_PARENT = 0x100;
const ACQUIRES = ['pg-pool.connect', 'db.acquire', 'pool.acquireConnection'];

export const SMALL_LIMITS: Omit<EngineOptions, 'detectors'> = {
  limits: {
    maxContainers: PODS - 1,
    maxWindowBytes: 100_000,
    rate: { samplesPerSecond: 0.1, burst: 8 },
    futureToleranceMs: 5_000,
  },
  traceLimits: {
    maxSpans: 1_024,
    maxServices: 8,
    maxOperations: 6,
    maxSeries: 32,
    maxNodes: 16,
    maxEdges: 15,
    maxPeers: 16,
    maxHistograms: 64,
  },
};

const podOf = (place: number, generation: number, nowMs: number): ContainerFacts => {
  const [namespace, name] = [NAMESPACES[place % 2]!, `app${place % 4}`];
  const uid = `${name}-${place}-${generation}`;
  return {
    ref: {
      pod: { namespace, name: uid, uid },
      workload: { apiVersion: 'apps/v1', kind: 'Deployment', namespace, name, uid: name },
      container: 'app',
    },
    templateHash: `v${generation}`,
    memoryLimitBytes: 2 ** 30,
    restartCount: 0,
    lastTermination: null,
    startedAtMs: nowMs,
    podCreatedAtMs: nowMs,
    podReady: true,
  };
};

const senderOf = ({ ref, templateHash }: ContainerFacts) => ({
  podUid: ref.pod.uid,
  namespace: ref.pod.namespace,
  service: ref.workload!.name,
  version: templateHash,
});

const pick = <T>(random: Random, all: readonly T[]): T =>
  all[Math.floor(random.uniform() * all.length)]!;

const traceOf = (random: Random, pods: readonly ContainerFacts[], trace: number, nowMs: number) => {
  const sometimes = (share: number): boolean => random.uniform() < share;
  const [caller, callee] = [senderOf(pick(random, pods)), senderOf(pick(random, pods))];
  const isBad = callee.service === 'app2' && nowMs > NOW_MS + 200_000 && sometimes(0.5);
  const durationMs = (isBad ? 2_000 : 20) * Math.exp(0.5 * random.normal());
  const offsetMs = sometimes(0.03) ? pick(random, [-900_000, -130_000, -20_000, 30_000]) : 0;
  const startMs = nowMs + offsetMs - durationMs - random.between(0, STEP_MS);
  const name = sometimes(0.1) ? `GET /item/${trace}` : pick(random, ['GET /order', 'POST /pay']);
  const all = { trace, startMs, durationMs, weight: sometimes(0.1) ? 4 : 1 };
  const status = (share: number) => (sometimes(share) ? 'error' : 'unset');
  const server = { ...all, ...callee, name, kind: 'server', flags: REMOTE_PARENT } as const;
  const client = { ...all, kind: 'client', flags: LOCAL_PARENT } as const;
  const database = { ...client, ...callee, parent: 3, peerKind: 'database', peer: 'db' } as const;
  const hasProxy = callee.service === 'app1';
  const spans: TestSpan[] = [
    {
      ...all,
      ...caller,
      id: 1,
      kind: 'server',
      name,
      podUid: sometimes(0.05) ? '' : caller.podUid,
    },
    {
      ...client,
      ...caller,
      id: 2,
      parent: 1,
      host: sometimes(0.1) ? `host${trace}.example.com` : callee.service,
      durationMs: isBad ? 400 : durationMs + 1,
      status: isBad ? 'error' : 'unset',
    },
    { ...server, id: 3, parent: hasProxy ? 7 : 2, status: status(0.02) },
    { ...database, id: 4, name: pick(random, ACQUIRES), durationMs: 0.6 * durationMs },
    { ...database, id: 5, statement: `SELECT a FROM t${trace % 50}`, durationMs: durationMs / 4 },
  ];
  if (hasProxy)
    spans.push(
      { ...server, id: 6, parent: 2, status: status(0.05) },
      { ...client, ...callee, id: 7, parent: 6 },
    );
  return spans.filter(() => !sometimes(0.03));
};

const histogramOf = (random: Random, podUid: string, timeMs: number): MetricPoint => {
  const scale = pick(random, [1, 2, 3]);
  const counts = Float64Array.from({ length: 8 }, () => Math.floor(random.between(0, 6)));
  const count = counts.reduce((sum, each) => sum + each, 1);
  return {
    kind: 'distribution',
    series: {
      claim: { podUid },
      scope: 'pod',
      quantity: 'http.server.request.duration',
      attributes: [['http.response.status_code', '200']],
      sender: podUid,
      instance: '',
    },
    fromMs: timeMs - 2 * STEP_MS,
    timeMs,
    distribution: {
      count,
      sum: 0.03 * count,
      min: null,
      max: null,
      buckets: {
        kind: 'exponential',
        scale,
        factor: 1,
        zeroCount: 1,
        zeroThreshold: 0,
        positive: { offset: -6 * 2 ** scale, counts },
        negative: { offset: 0, counts: new Float64Array() },
      },
    },
  };
};

/** Five minutes of traffic, two hours of silence in which all expires, and another minute. */
export const playCrowd = (options: Omit<EngineOptions, 'detectors'>): void => {
  const engine = createEngine({ ...options, detectors: DETECTORS, seed: 7 });
  const [random, symbols] = [new Random(1), new TestSymbols()];
  const pods: ContainerFacts[] = [];
  let [nowMs, traces, waiting] = [NOW_MS, 0, [] as TestSpan[]];
  const start = (place: number, generation: number): void => {
    const [old, facts] = [pods[place], podOf(place, generation, nowMs)];
    pods[place] = facts;
    const placement = { nodeName: `node${place % 3}`, ips: [`10.0.${generation}.${place}`] };
    if (old !== undefined) engine.apply([{ kind: 'delete', podUid: old.ref.pod.uid }]);
    engine.apply([{ kind: 'upsert', podUid: facts.ref.pod.uid, containers: [facts], placement }]);
    engine.bind(
      [...Map.groupBy(pods, ({ ref }) => ref.pod.namespace)].flatMap(([namespace, own]) =>
        DETECTOR_IDS.map((id) => ({
          trigger: {
            policyUid: namespace,
            policyNamespace: namespace,
            policyName: 'all',
            trigger: id,
          },
          detector: id,
          params: {},
          containers: own.map(({ ref }) => containerKey(ref.pod.uid, ref.container)),
        })),
      ),
    );
  };
  const pass = (ms: number): void => {
    nowMs += ms;
    engine.expire(nowMs);
    engine.tick(nowMs);
  };
  const send = (step: number): void => {
    if (step % 10 === 9) start(step % PODS, step);
    for (let left = 40; left > 0; left -= 1)
      waiting.push(...traceOf(random, pods, ++traces, nowMs));
    const due = waiting.filter(() => random.uniform() < 0.85);
    // A few are sent again.
    waiting = waiting.filter((span) => !due.includes(span) || random.uniform() < 0.01);
    const uids = pods.map(({ ref }) => ref.pod.uid);
    const measured = step % 2 === 0 ? uids.filter((uid) => uid.startsWith('app3')) : [];
    engine.ingest(
      {
        signal: 'traces',
        receivedAtMs: nowMs,
        items: due.length,
        rejected: 0,
        rejectionMessage: '',
        presence: uids.map((podUid) => ({ claim: { podUid }, signals: ['red'] })),
        spans: spanRows(random.uniform() < 0.5 ? due : due.reverse(), symbols),
        metrics: measured.map((uid) => histogramOf(random, uid, nowMs)),
        gauges: uids.map((podUid) => ({
          claim: { podUid, container: 'app' },
          quantity: 'container.memory.working_set',
          timeMs: nowMs + pick(random, [0, 0, 0, -7_000, 20_000]),
          value: 2 ** 28 + 4_096 * Math.floor(random.between(0, 500)),
        })),
      },
      nowMs,
    );
    pass(STEP_MS);
  };
  for (let place = 0; place < PODS; place += 1) start(place, 0);
  for (let step = 0; step < 60; step += 1) send(step);
  for (const minutes of [1, 2, 5, 10, 30, 72]) pass(60_000 * minutes);
  for (let step = 60; step < 72; step += 1) send(step);
};
