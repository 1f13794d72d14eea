// SPDX-License-Identifier: Apache-2.0
/**
 * A sender that is entitled to one namespace, against a pod of another: from the socket to the
 * verdict. Whatever it claims, it neither raises an alarm about that pod nor hides one.
 */
import { afterEach, describe, expect, it } from 'vitest';
import { createEngine, engineSink } from '../../../src/analysis/engine.ts';
import { DETECTORS } from '../../../src/analysis/registry.ts';
import type { ObjectDelta } from '../../../src/base/domain/cluster/entity.ts';
import { Ingest } from '../../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../../src/ingestion/otlp/semantics/normalise.ts';
import { startReceiver } from '../../../src/ingestion/otlp/server/receiver.ts';
import { DEFAULT_LIMITS } from '../../../src/ingestion/otlp/server/receiver-context.ts';
import { point, WORKING_SET } from '../../fixtures/otlp/feed.ts';
import { type HttpAnswer, PROTOBUF, send } from '../../fixtures/otlp/http-client.ts';
import { mountSecret } from '../../fixtures/otlp/mounted-secret.ts';
import { decode, encode, REQUEST_TYPES } from '../../fixtures/otlp/oracle.ts';
import { gauge, metricsRequest, serverSpan, tracesRequest } from '../../fixtures/otlp/samples.ts';

const MIB = 2 ** 20;
const START = 1_800_000_000_000;
const STEPS = 80;
const SAMPLES = 4;
const TOKENS = { bank: 'bank-token-0123456789', shop: 'shop-token-0123456789' };
type Namespace = keyof typeof TOKENS;

const opened: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of opened.splice(0).reverse()) await close();
});

const podOf = (namespace: Namespace): ObjectDelta => ({
  kind: 'upsert',
  podUid: `uid-${namespace}`,
  containers: [
    {
      ref: {
        pod: { namespace, name: `${namespace}-1`, uid: `uid-${namespace}` },
        workload: null,
        container: 'app',
      },
      templateHash: 'h',
      memoryLimitBytes: 256 * MIB,
      restartCount: 0,
      startedAtMs: START,
      podCreatedAtMs: START,
      podReady: true,
      lastTermination: null,
    },
  ],
});

type Resource = Readonly<Record<string, string>>;
const TRUE_CLAIM: Resource = {
  'k8s.pod.uid': 'uid-bank',
  'k8s.pod.name': 'bank-1',
  'k8s.namespace.name': 'bank',
  'k8s.container.name': 'app',
};
const { 'k8s.pod.uid': _, ...byName } = TRUE_CLAIM;
/** Every way to name the pod of the other namespace. */
const FORGERIES: readonly (readonly [string, Resource])[] = [
  ['everything, as its true sender does', TRUE_CLAIM],
  ['its uid alone', { 'k8s.pod.uid': 'uid-bank' }],
  ['its uid, and the own namespace', { 'k8s.pod.uid': 'uid-bank', 'k8s.namespace.name': 'shop' }],
  ['its uid and name', { 'k8s.pod.uid': 'uid-bank', 'k8s.pod.name': 'bank-1' }],
  ['its name and namespace', byName],
  ['its name, and the own namespace', { ...byName, 'k8s.namespace.name': 'shop' }],
];

/** A receiver with both senders, an engine behind it, and a clock in the test's hand. */
const startBank = async () => {
  let nowMs = START;
  const clock = { wallMs: () => nowMs, monoMs: () => performance.now() };
  const engine = createEngine({ detectors: DETECTORS });
  engine.apply([podOf('bank'), podOf('shop')]);
  engine.bind([
    {
      trigger: { policyUid: 'p', policyNamespace: 'bank', policyName: 'policy', trigger: 'leak' },
      detector: 'MemoryLeak',
      params: { resolution: '1s', horizon: '60s' },
      containers: ['uid-bank/app'],
    },
  ]);
  const normaliser = new Normaliser();
  const ingest = new Ingest({
    normaliser,
    sink: engineSink(engine, clock),
    limitBytes: DEFAULT_LIMITS.bodyBytes,
  });
  const senders = (['bank', 'shop'] as const).map((namespace) => ({
    name: namespace,
    namespaces: [namespace],
    tokenFile: namespace,
  }));
  const secret = await mountSecret({ ...TOKENS, 'senders.yaml': JSON.stringify({ senders }) });
  opened.push(() => secret.remove());
  const receiver = await startReceiver({
    grpc: { host: '127.0.0.1', port: 0, setting: 'grpc' },
    http: { host: '127.0.0.1', port: 0, setting: 'http' },
    limits: { drainTimeoutMs: 500 },
    forward: (job) => ingest.accept(job),
    clock,
    security: { sendersFile: secret.path('senders.yaml') },
  });
  opened.push(() => receiver.stop());
  const report = async (
    sender: Namespace,
    {
      timesMs,
      mib,
      resource,
    }: { timesMs: number[]; mib: (timeMs: number) => number; resource: Resource },
  ): Promise<HttpAnswer> => {
    const points = timesMs.map((timeMs) =>
      point(timeMs, { asInt: String(Math.round(mib(timeMs) * MIB)) }),
    );
    const request = metricsRequest([gauge(WORKING_SET, points)], resource);
    const headers = { ...PROTOBUF, authorization: `Bearer ${TOKENS[sender]}` };
    return await send(receiver.httpPort, {
      body: encode(REQUEST_TYPES.metrics, request),
      headers,
    });
  };
  const samples = (): number => {
    const answer = engine.query({
      kind: 'samples',
      podUid: 'uid-bank',
      container: 'app',
      sinceMs: 0,
    });
    return answer.quantities.reduce((sum, { count }) => sum + count, 0);
  };
  /** Sends one span of a service without parent, and gives RED of all services of that name. */
  const serve = async (sender: Namespace, service: string) => {
    const request = tracesRequest([serverSpan(nowMs)], { 'service.name': service });
    const headers = { ...PROTOBUF, authorization: `Bearer ${TOKENS[sender]}` };
    const body = encode(REQUEST_TYPES.traces, request);
    const { status } = await send(receiver.httpPort, { path: '/v1/traces', body, headers });
    expect(status).toBe(200);
    const range = { sinceMs: nowMs - 60_000, untilMs: nowMs + 60_000, limit: 10 };
    const answer = engine.query({ kind: 'red', ...range, service });
    return answer.rows.map(({ service: { saidBy }, requests }) => [saidBy, requests]);
  };
  const setTime = (timeMs: number): void => {
    nowMs = timeMs;
  };
  return { engine, normaliser, report, serve, samples, setTime };
};

const leak = (timeMs: number): number => 60 + 1.5 * ((timeMs - START) / 1_000);
const flat = (): number => 60;

/** Runs the truth beside a forger, second by second, and gives the verdicts once there are any. */
const verdictsOf = async (
  truth: ((timeMs: number) => number) | null,
  forged: { readonly mib: (timeMs: number) => number; readonly resource: Resource } | null,
): Promise<{ readonly verdicts: ReadonlySet<string>; readonly samples: number }> => {
  const bank = await startBank();
  const verdicts = new Set<string>();
  for (let step = 0; step < STEPS; step += 1) {
    const startMs = START + step * 1_000;
    const timesMs = Array.from({ length: SAMPLES }, (_each, i) => startMs + (i * 1_000) / SAMPLES);
    bank.setTime(startMs + 1_000);
    if (forged !== null) {
      // Before the truth, and at times at which the truth is silent.
      const between = timesMs.map((timeMs) => timeMs + 10);
      expect((await bank.report('shop', { ...forged, timesMs: between })).status).toBe(200);
    }
    if (truth !== null) {
      const answer = await bank.report('bank', { mib: truth, timesMs, resource: TRUE_CLAIM });
      expect([answer.status, answer.body.length]).toEqual([200, 0]);
    }
    for (const { classification, firing } of bank.engine.tick(startMs + 1_000)) {
      if (step >= 60) verdicts.add(firing ? `${classification}, firing` : classification);
    }
  }
  return { verdicts, samples: bank.samples() };
};

describe('a sender that may speak for another namespace only', () => {
  it('is not needed for the verdicts of the true sender', async () => {
    expect((await verdictsOf(leak, null)).verdicts).toContain('leak, firing');
    expect((await verdictsOf(flat, null)).verdicts).toEqual(new Set(['noise']));
  });

  it.each(FORGERIES)('raises no alarm about the pod when it claims %s', async (_name, resource) => {
    const { verdicts, samples } = await verdictsOf(null, { mib: leak, resource });
    expect(samples).toBe(0);
    expect([...verdicts].filter((verdict) => verdict !== 'unknown')).toEqual([]);
  });

  it.each(FORGERIES)(
    'neither hides a leak nor contests it when it claims %s',
    async (_name, resource) => {
      const { verdicts, samples } = await verdictsOf(leak, { mib: flat, resource });
      expect(verdicts).toContain('leak, firing');
      expect(verdicts).not.toContain('unknown');
      expect(samples).toBe((await verdictsOf(leak, null)).samples);
    },
  );

  it('hears how many items were not taken when the pod turns out to be of another namespace', async () => {
    const bank = await startBank();
    const resource = { 'k8s.pod.uid': 'uid-bank' };
    const answer = await bank.report('shop', { timesMs: [START], mib: flat, resource });
    const { partialSuccess } = decode('ExportResponse', answer.body) as {
      partialSuccess: { rejected: string; errorMessage: string };
    };
    expect(String(partialSuccess.rejected)).toBe('1');
    expect(partialSuccess.errorMessage).toContain('is not authorized for');
    expect(bank.engine.counters().dropped).toEqual({ not_entitled: 1 });
  });

  it('hears nothing when it names the node of its own pod, and may not speak for the node alone', async () => {
    const bank = await startBank();
    const own = {
      'k8s.pod.uid': 'uid-shop',
      'k8s.namespace.name': 'shop',
      'k8s.node.name': 'node-1',
    };
    const first = await bank.report('shop', { timesMs: [START], mib: flat, resource: own });
    expect([first.status, first.body.length]).toEqual([200, 0]);
    expect(bank.normaliser.counters.cutOff).toBe(0);
    const node = { 'k8s.node.name': 'node-1' };
    const second = await bank.report('shop', { timesMs: [START], mib: flat, resource: node });
    expect(String(second.body)).toContain('were dropped');
    expect(bank.normaliser.counters.cutOff).toBe(1);
  });

  it('adds nothing to the service of another sender by using its name', async () => {
    const bank = await startBank();
    expect(await bank.serve('bank', 'ledger')).toEqual([['bank', 1]]);
    expect(await bank.serve('shop', 'ledger')).toEqual([
      ['bank', 1],
      ['shop', 1],
    ]);
  });

  it('hears that its claims were dropped when they name another namespace, and is counted', async () => {
    const bank = await startBank();
    const answer = await bank.report('shop', { timesMs: [START], mib: flat, resource: TRUE_CLAIM });
    const { partialSuccess } = decode('ExportResponse', answer.body) as {
      partialSuccess: { rejected: string; errorMessage: string };
    };
    expect(Number(partialSuccess.rejected ?? 0)).toBe(0);
    expect(partialSuccess.errorMessage).toContain('k8s.* attributes of 1 resources were dropped');
    expect(bank.normaliser.counters).toMatchObject({ cutOff: 1, unidentified: 1, gauges: 0 });
  });
});
