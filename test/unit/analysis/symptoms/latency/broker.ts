// SPDX-License-Identifier: Apache-2.0
/** A producer, a queue and its consumers with seeded traffic, watched by the real engine on a virtual clock. */

import { createEngine } from '../../../../../src/analysis/engine.ts';
import { DETECTORS } from '../../../../../src/analysis/registry.ts';
import type { ContainerFacts } from '../../../../../src/base/domain/cluster/entity.ts';
import type { OpenFault } from '../../../../../src/base/domain/diagnosis/open-fault.ts';
import type { Evidence } from '../../../../../src/base/domain/evidence/evidence.ts';
import type { IdentityClaim } from '../../../../../src/base/domain/telemetry/identity-claim.ts';
import type {
  MetricPoint,
  MetricSeries,
} from '../../../../../src/base/domain/telemetry/metrics.ts';
import { Random } from '../../../../../src/theory/series/random.ts';
import {
  NOW_MS,
  spanRows,
  type TestSpan,
  TestSymbols,
} from '../../../../fixtures/traces/span-rows.ts';
import { stateOf } from '../../watched.ts';

const STEP_MS = 5_000;
const TRIGGER = { policyUid: 'p', policyNamespace: 'shop', policyName: 'p', trigger: 'slow' };

/** How the programs are instrumented. */
export interface Instrumentation {
  readonly seed?: number;
  /** How a consumer span refers to the producer's; `batch` is one receive span with links. */
  readonly by?: 'parent' | 'link' | 'batch' | 'name';
  /** The name under which messages are consumed; they are published to `orders`. */
  readonly source?: string;
  /** Share of the traces that are kept. */
  readonly sampling?: number;
  /** Consumer groups, each a list of workloads that share its messages. */
  readonly groups?: readonly (readonly string[])[];
  /** What each consumer exports once a minute. */
  readonly metric?: string;
  /** Who reports the lag of the first group, once a minute. */
  readonly lagBy?: IdentityClaim;
}

/** What happens during a run. */
export interface Traffic {
  readonly perSecond?: number;
  /** Messages a second that `worker` can consume. */
  readonly capacity?: number;
  /** Workloads that neither consume nor export. */
  readonly frozen?: readonly string[];
  /** Workloads whose spans are lost. */
  readonly untraced?: readonly string[];
  /** `worker` sends a span of another kind in each export. */
  readonly hasHeartbeat?: boolean;
  readonly publishFails?: boolean;
  /** The pod that publishes; `stranger` is in another namespace. */
  readonly producer?: 'api' | 'stranger';
}

interface Message {
  readonly trace: number;
  readonly isSampled: boolean;
}

/** Each workload has one pod of the same name, a day old. */
export class Broker {
  engine = createEngine({ detectors: DETECTORS });
  /** The evidence of the last run. */
  sent: Evidence[] = [];
  nowMs = NOW_MS;
  readonly #how: Instrumentation;
  readonly #random: Random;
  readonly #symbols = new TestSymbols();
  readonly #groups: readonly { members: readonly string[]; waiting: Message[]; offset: number }[];
  readonly #counted = new Map<string, number>();
  #traces = 0;

  constructor(how: Instrumentation = {}) {
    const { groups = [['worker']], seed = 1 } = how;
    this.#how = how;
    this.#random = new Random(seed);
    this.#groups = groups.map((members) => ({ members, waiting: [], offset: 0 }));
    this.restart();
  }

  /** Replaces the engine by one that knows only the pods and the open Incidents. */
  restart(faults: readonly OpenFault[] = []): this {
    this.engine = createEngine({ detectors: DETECTORS });
    const consumers = this.#groups.flatMap(({ members }) => members);
    for (const name of ['api', 'stranger', ...consumers]) this.put(name);
    const containers = consumers.map((name) => `${name}/app`);
    this.engine.bind([{ trigger: TRIGGER, detector: 'Latency', params: {}, containers }], faults);
    this.engine.tick(this.nowMs);
    return this;
  }

  /** The newest about `worker`. */
  get evidence(): Evidence | null {
    return this.engine.query({ kind: 'symptom', trigger: TRIGGER, workloadUid: 'worker' }).evidence;
  }

  get state(): string {
    return stateOf(this.evidence);
  }

  /** The workloads for which it fired during the last run. */
  get fired(): readonly string[] {
    return [
      ...new Set(this.sent.flatMap(({ firing, subject }) => (firing ? subject.pod.uid : []))),
    ];
  }

  /** The true backlog of the first group. */
  get waiting(): number {
    return this.#groups[0]!.waiting.length;
  }

  put(name: string, changes: Partial<ContainerFacts> = {}): this {
    const namespace = name === 'stranger' ? 'other' : 'shop';
    const named = { namespace, name, uid: name };
    const workload = { ...named, apiVersion: 'apps/v1', kind: 'Deployment' };
    const facts: ContainerFacts = {
      ref: { pod: named, workload, container: 'app' },
      templateHash: 'v1',
      memoryLimitBytes: null,
      restartCount: 0,
      lastTermination: null,
      startedAtMs: NOW_MS - 86_400_000,
      podCreatedAtMs: NOW_MS - 86_400_000,
      podReady: true,
      ...changes,
    };
    this.engine.apply([{ kind: 'upsert', podUid: name, containers: [facts] }]);
    return this;
  }

  run(seconds: number, script: Traffic | ((seconds: number) => Traffic) = {}): this {
    this.sent = [];
    for (let ms = 0; ms < 1_000 * seconds; ms += STEP_MS) {
      this.nowMs += STEP_MS;
      const traffic = typeof script === 'function' ? script(ms / 1_000) : script;
      const exports = [this.#publish(traffic), this.#consume(traffic)];
      // Either side's export may arrive first.
      for (const spans of this.#random.uniform() < 0.5 ? exports : exports.reverse()) {
        const kept = spans.filter(({ podUid }) => !traffic.untraced?.includes(podUid!));
        this.send(kept);
      }
      if (this.nowMs % 60_000 === 0) this.send([], [...this.#metrics(traffic), ...this.#lag()]);
      this.engine.expire(this.nowMs);
      this.sent.push(...this.engine.tick(this.nowMs));
    }
    return this;
  }

  send(spans: readonly TestSpan[], metrics: readonly MetricPoint[] = []): void {
    const rows = spanRows(
      spans.map((span) => ({ startMs: this.nowMs - 100, ...span })),
      this.#symbols,
    );
    this.engine.ingest(
      {
        signal: metrics.length > 0 ? 'metrics' : 'traces',
        receivedAtMs: this.nowMs,
        gauges: [],
        items: spans.length,
        rejected: 0,
        rejectionMessage: '',
        spans: rows,
        metrics,
      },
      this.nowMs,
    );
  }

  #isSampled(): boolean {
    return this.#random.uniform() < (this.#how.sampling ?? 1);
  }

  #publish({ perSecond = 2, publishFails = false, producer = 'api' }: Traffic): TestSpan[] {
    const pauseMs = (): number => (-1_000 * Math.log(1 - this.#random.uniform())) / perSecond;
    const spans: TestSpan[] = [];
    for (let atMs = pauseMs(); atMs < STEP_MS; atMs += pauseMs()) {
      const message = { trace: ++this.#traces, isSampled: this.#isSampled() };
      if (!publishFails) for (const { waiting } of this.#groups) waiting.push(message);
      if (!message.isSampled) continue;
      spans.push({
        trace: message.trace,
        id: 1,
        kind: 'producer',
        podUid: producer,
        service: producer,
        peerKind: 'messaging',
        peer: 'orders',
        status: publishFails ? 'error' : 'unset',
      });
    }
    return spans;
  }

  #consume({ frozen = [], capacity = Infinity, hasHeartbeat }: Traffic): TestSpan[] {
    const spans = this.#groups.flatMap((group) => {
      const members = group.members.filter((name) => !frozen.includes(name));
      const most = members.includes('worker') ? (capacity * STEP_MS) / 1_000 : Infinity;
      const taken = members.length === 0 ? [] : group.waiting.splice(0, most);
      group.offset += taken.length;
      const shares = Map.groupBy(taken, ({ trace }) => members[trace % members.length]!);
      return [...shares].flatMap(([name, messages]) => this.#consumed(name, messages));
    });
    return hasHeartbeat ? [...spans, { trace: ++this.#traces, id: 1, podUid: 'worker' }] : spans;
  }

  #consumed(name: string, messages: readonly Message[]): TestSpan[] {
    const { by = 'parent', source: peer = 'orders' } = this.#how;
    this.#counted.set(name, (this.#counted.get(name) ?? 0) + messages.length);
    const span = {
      podUid: name,
      service: name,
      peer,
      kind: 'consumer',
      peerKind: 'messaging',
    } as const;
    if (by === 'parent') {
      return messages
        .filter(({ isSampled }) => isSampled)
        .map(({ trace }) => ({ ...span, trace, id: 1 + ++this.#traces, parent: 1, flags: 0x300 }));
    }
    const batches = by === 'batch' ? [messages] : messages.map((each) => [each]);
    return batches
      .filter(() => this.#isSampled())
      .map((batch) => ({
        ...span,
        trace: ++this.#traces,
        id: 1,
        ...(by === 'batch' && { kind: 'client', peerKind: 'source', traits: ['receives'] }),
        links: by === 'name' ? [] : batch.map(({ trace }) => [trace, 1] as const),
      }));
  }

  #series(claim: IdentityClaim, quantity: string, attributes: object = {}): MetricSeries {
    const all = { 'messaging.destination.name': 'orders', ...attributes };
    return {
      claim,
      scope: 'pod',
      quantity,
      sender: '',
      instance: '',
      attributes: Object.entries(all),
    };
  }

  #metrics({ frozen = [] }: Traffic): MetricPoint[] {
    const { metric = '' } = this.#how;
    const isOwn = !metric.startsWith('container.');
    const names = metric === '' ? [] : this.#groups.flatMap(({ members }) => members);
    const points = names
      .filter((name) => !(isOwn && frozen.includes(name)))
      .map(
        (podUid): MetricPoint => ({
          kind: 'increment',
          fromMs: this.nowMs - 60_000,
          timeMs: this.nowMs,
          series: this.#series({ podUid }, metric),
          value: this.#counted.get(podUid) ?? 0,
        }),
      );
    this.#counted.clear();
    return points;
  }

  #lag(): MetricPoint[] {
    const { lagBy } = this.#how;
    if (lagBy === undefined) return [];
    const group = { 'messaging.consumer.group.name': 'billing' };
    return Object.entries({ lag: this.waiting, offset: this.#groups[0]!.offset }).map(
      ([name, value]) => ({
        kind: 'level',
        timeMs: this.nowMs,
        value,
        series: this.#series(lagBy, `kafka.consumer_group.${name}`, group),
      }),
    );
  }
}
