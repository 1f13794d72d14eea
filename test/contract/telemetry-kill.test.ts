// SPDX-License-Identifier: Apache-2.0
/**
 * Threads killed under load, again and again: whatever was acknowledged is in the state of the
 * analysis or is said to be lost, for each kind of telemetry and over both transports.
 */
import { randomInt } from 'node:crypto';
import { Agent } from 'node:http';
import type { ClientHttp2Session } from 'node:http2';
import { Worker } from 'node:worker_threads';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { ObjectDelta } from '../../src/base/domain/cluster/entity.ts';
import type { SignalKind } from '../../src/base/domain/telemetry/telemetry.ts';
import { systemClock } from '../../src/base/instrumentation/system-clock.ts';
import { startReceiverThread } from '../../src/ingestion/otlp/server/receiver-handle.ts';
import {
  startTelemetryThreads,
  type TelemetryIncident,
  type TelemetryThreads,
  type TelemetryThreadsOptions,
} from '../../src/operator/threads/telemetry-threads.ts';
import { call, frame, GRPC_PATHS, open } from '../fixtures/otlp/grpc-client.ts';
import { send } from '../fixtures/otlp/http-client.ts';
import { encode, type Message, REQUEST_TYPES } from '../fixtures/otlp/oracle.ts';
import {
  gauge,
  logsRequest,
  metricsRequest,
  nano,
  serverSpan,
  tracesRequest,
} from '../fixtures/otlp/samples.ts';
import { ofLength } from '../length.ts';
import { DEADLINE } from '../patience.ts';

const MIB = 2 ** 20;
const KILLS = ofLength(2, 6);
const LOCAL = { host: '127.0.0.1', port: 0 };
const trigger = { policyUid: 'p', policyNamespace: 'shop', policyName: 'policy', trigger: 'leak' };

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

interface Rig {
  readonly threads: TelemetryThreads;
  readonly incidents: TelemetryIncident[];
  readonly workers: Worker[];
}

const startThreads = async (change: Partial<TelemetryThreadsOptions> = {}): Promise<Rig> => {
  const incidents: TelemetryIncident[] = [];
  const workers: Worker[] = [];
  const threads = await startTelemetryThreads({
    // A thread that has lived long is started again promptly: here each one has.
    clock: { ...systemClock, monoMs: () => systemClock.monoMs() * 10_000 },
    grpc: { ...LOCAL, setting: 'grpc' },
    http: { ...LOCAL, setting: 'http' },
    security: { trustedSenders: ['127.0.0.1'] },
    receiver: { bodyBytes: MIB, budgetBytes: 8 * MIB },
    onIncident: (incident) => incidents.push(incident),
    spawnAnalysis: (workerData) => {
      const entry = new URL('../../src/operator/threads/analysis-worker.ts', import.meta.url);
      const worker = new Worker(entry, { workerData });
      workers.push(worker);
      return worker;
    },
    ...change,
  });
  closers.push(() => threads.stop());
  return { threads, incidents, workers };
};

const UIDS = ['a', 'b', 'c', 'd'];

const podOf = (uid: string): ObjectDelta => {
  const startedAtMs = Date.now() - 3_600_000;
  const pod = { namespace: 'shop', name: `pod-${uid}`, uid };
  return {
    kind: 'upsert',
    podUid: uid,
    containers: [
      {
        ref: { pod, workload: null, container: 'app' },
        templateHash: 'h',
        memoryLimitBytes: 256 * MIB,
        restartCount: 0,
        startedAtMs,
        podCreatedAtMs: startedAtMs,
        podReady: true,
        lastTermination: null,
      },
    ],
  };
};

const resourceOf = (uid: string) => ({
  'k8s.pod.uid': uid,
  'k8s.pod.name': `pod-${uid}`,
  'k8s.namespace.name': 'shop',
  'k8s.container.name': 'app',
  'service.name': 'app',
});

/** One item of each kind of telemetry, and the counter of the worker that has it. */
const KINDS: readonly {
  readonly kind: string;
  readonly signal: SignalKind;
  readonly kept: string;
  readonly item: (timeMs: number, resource: Record<string, string>) => Message;
}[] = [
  {
    kind: 'samples of windows',
    signal: 'metrics',
    kept: 'analysis.accepted',
    item: (timeMs, resource) =>
      metricsRequest(
        [gauge('process.memory.usage', [{ timeUnixNano: nano(timeMs), asInt: '7' }])],
        resource,
      ),
  },
  {
    kind: 'points of other metrics',
    signal: 'metrics',
    kept: 'analysis.metrics.accepted',
    item: (timeMs, resource) =>
      metricsRequest(
        [gauge('container.cpu.usage', [{ timeUnixNano: nano(timeMs), asDouble: 0.5 }], '{cpu}')],
        resource,
      ),
  },
  {
    kind: 'spans',
    signal: 'traces',
    kept: 'analysis.traces.spans',
    item: (timeMs, resource) => tracesRequest([serverSpan(timeMs)], resource),
  },
  {
    kind: 'log records',
    signal: 'logs',
    kept: 'analysis.metrics.accepted',
    item: (timeMs, resource) =>
      logsRequest([{ timeUnixNano: nano(timeMs), severityNumber: 17 }], resource),
  },
];

/** Four senders, two by gRPC and two by HTTP, each of a container of its own. */
class Load {
  sent = 0;
  acknowledged = 0;
  /** Answers that said: not now. */
  refused = 0;
  /** Requests without an answer: the connection broke. */
  broken = 0;
  readonly #rig: Rig;
  readonly #kind: (typeof KINDS)[number];
  readonly #agent = new Agent({ keepAlive: true });
  readonly #done: Promise<unknown>;
  #timeMs = Date.now() - 50_000;
  #isOver = false;

  constructor(rig: Rig, kind: (typeof KINDS)[number]) {
    this.#rig = rig;
    this.#kind = kind;
    this.#done = Promise.all(UIDS.map((uid, index) => this.#run(uid, index % 2 === 0)));
    closers.push(() => this.#agent.destroy());
  }

  /** Ends when every request has its answer. */
  async stop(): Promise<void> {
    this.#isOver = true;
    await this.#done;
  }

  async #run(uid: string, isGrpc: boolean): Promise<void> {
    let session: ClientHttp2Session | null = null;
    while (!this.#isOver) {
      this.#timeMs += 1;
      this.sent += 1;
      const { signal, item } = this.#kind;
      const body = encode(REQUEST_TYPES[signal], item(this.#timeMs, resourceOf(uid)));
      try {
        if (isGrpc) {
          if (session === null || session.closed || session.destroyed) {
            session = await open(this.#rig.threads.ports.grpc);
            const opened = session;
            closers.push(() => opened.destroy());
          }
          this.#note((await call(session, GRPC_PATHS[signal], frame(body))).status, [0, 14]);
        } else {
          const { http } = this.#rig.threads.ports;
          const path = `/v1/${signal}`;
          const answer = await send(http, { path, body, agent: this.#agent });
          this.#note(answer.status, [200, 503, 429]);
        }
      } catch (error) {
        if ((error as Error).name === 'AssertionError') throw error;
        this.broken += 1;
        session = null;
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
    }
  }

  #note(status: number, known: readonly number[]): void {
    // The headers came, and then the connection broke.
    if (Number.isNaN(status)) throw new Error('no status');
    expect(known).toContain(status);
    if (status === known[0]) this.acknowledged += 1;
    else this.refused += 1;
  }
}

const prepare = async (rig: Rig): Promise<void> => {
  const { analysis } = rig.threads;
  analysis.apply(UIDS.map(podOf));
  const params = { resolution: '1s', horizon: '60s' };
  const containers = UIDS.map((uid) => `${uid}/app`);
  analysis.bind([{ trigger, detector: 'MemoryLeak', params, containers }]);
  await vi.waitFor(() => expect(analysis.status().phase).toBe('ready'), DEADLINE);
};

/** Waits until the load has gone on for a random while. */
const more = async (load: Load): Promise<void> => {
  const target = load.acknowledged + randomInt(5, 60);
  await vi.waitFor(() => expect(load.acknowledged).toBeGreaterThanOrEqual(target), DEADLINE);
};

describe('telemetry threads under load', () => {
  it.each(KINDS)('say how much went with each killed analysis: $kind', async (kind) => {
    const rig = await startThreads();
    await prepare(rig);
    const load = new Load(rig, kind);
    for (let kill = 1; kill <= KILLS; kill += 1) {
      await more(load);
      await rig.workers.at(-1)!.terminate();
      await vi.waitFor(
        () => expect(rig.threads.analysis.status().stateResets).toBe(kill),
        DEADLINE,
      );
    }
    await more(load);
    await load.stop();
    const counters = await vi.waitFor(async () => {
      const now = await rig.threads.counters();
      // What the worker reports lags behind by a moment.
      const answered = ['accepted', 'partial'].map((name) => now[`analysis.answers.${name}`] ?? 0);
      expect(now[kind.kept] ?? 0).toBeGreaterThanOrEqual(answered[0]! + answered[1]!);
      expect(answered[0]).toBeGreaterThan(0);
      expect((now[kind.kept] ?? 0) + now['lost_acknowledged']!).toBeGreaterThanOrEqual(
        load.acknowledged,
      );
      return now;
    }, DEADLINE);
    const lost = counters['lost_acknowledged']!;
    expect(lost).toBeGreaterThan(0);
    // An item is at most a row of each of three places; nothing is lost that was never sent.
    expect(lost + counters[kind.kept]!).toBeLessThanOrEqual(3 * load.sent);
    // A dead worker is no broken connection.
    expect(load.broken).toBe(0);
    const told = rig.incidents.map((incident) =>
      incident.kind === 'analysis-reset' ? incident.lostAcknowledged : Number.NaN,
    );
    expect(told).toHaveLength(KILLS);
    expect(told.reduce((sum, count) => sum + count, 0)).toBe(lost);
  });

  it('lose nothing when the receiver is killed', async () => {
    const entry = new URL('../fixtures/otlp/mortal-receiver.ts', import.meta.url);
    const rig = await startThreads({ startReceiver: (data) => startReceiverThread(data, entry) });
    await prepare(rig);
    const killer = new BroadcastChannel('mortal-receiver');
    closers.push(() => killer.close());
    const [kind] = KINDS;
    const load = new Load(rig, kind!);
    for (let kill = 1; kill <= 3; kill += 1) {
      await more(load);
      killer.postMessage('die');
      await vi.waitFor(
        async () => expect((await rig.threads.counters())['receiver_deaths']).toBe(kill),
        DEADLINE,
      );
    }
    await more(load);
    await load.stop();
    await vi.waitFor(async () => {
      const now = await rig.threads.counters();
      expect(now[kind!.kept]).toBeGreaterThanOrEqual(load.acknowledged);
    }, DEADLINE);
    const counters = await rig.threads.counters();
    expect(counters).toMatchObject({ lost_acknowledged: 0, state_resets: 0, receiver_deaths: 3 });
    expect(load.broken).toBeGreaterThan(0);
    // What is in without an acknowledgement had a connection that broke; no sender counts it twice.
    expect(counters[kind!.kept]).toBeLessThanOrEqual(load.acknowledged + load.broken);
    expect(rig.incidents.every((incident) => incident.kind === 'receiver-died')).toBe(true);
  });
});
