// SPDX-License-Identifier: Apache-2.0
/**
 * The whole loop on a virtual clock: the real engine with the real detectors, the real loop, guards,
 * executor and protocol, against the model of the API server. Telemetry is what the modelled
 * containers really hold, sampled as an SDK would.
 */

import type { ApiReply, ClusterPort, EventSink } from '../../src/base/domain/cluster/cluster.ts';
import type { MetricPoint } from '../../src/base/domain/telemetry/metrics.ts';
import type { GaugePoint } from '../../src/base/domain/telemetry/telemetry.ts';
import type { Metrics } from '../../src/base/instrumentation/metrics.ts';
import { type DecisionTracer, noTracer } from '../../src/base/instrumentation/trace.ts';
import type { Notifier } from '../../src/control/notifications/mail-room.ts';
import { healingPolicySpecSchema } from '../../src/control/registered.ts';
import type { Verifier } from '../../src/control/status/ports.ts';
import { OPTIONAL, WATCHED } from '../../src/kubernetes/cache/cluster-state.ts';
import { ModelApiServer, type ModelObject } from '../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../src/offline/simulate/virtual-clock.ts';
import type { Loop } from '../../src/operator/manager/loop.ts';
import type { FaultPlan } from './fault-port.ts';
import { OperatorLife } from './operator-life.ts';
import { approvalsChangedOn } from './people.ts';
import { CONTAINER, ModelWorkload } from './workload.ts';

const MIB = 2 ** 20;
export const NAMESPACE = 'shop';
const LIMIT_BYTES = 256 * MIB;
const POLICIES = { group: 'homeostat.dev', resource: 'healingpolicies' } as const;
const METRICS_MS = 10_000;
/** From the death of an operator until the next one leads: its lease, and a look or two at it. */
const TAKEOVER_MS = 18_000;

/** How a world differs from the usual one. */
export interface LoopWorldOptions {
  /** `spec` of the policy, over a complete one that heals. */
  readonly policy?: Readonly<Record<string, unknown>>;
  readonly kind?: 'Deployment' | 'StatefulSet';
  readonly replicas?: number;
  /** From the creation of a pod to Ready; `Infinity`: never. */
  readonly readyDelayMs?: number;
  /** Namespaces that have the Deployments; the policy stands in `shop`. */
  readonly namespaces?: readonly string[];
  /** Names of the Deployments; the first is `web`. */
  readonly workloads?: readonly string[];
  /** Length of a sampling interval in ms. */
  readonly sampleMs?: number;
  /** Distance between two rounds of the loop in ms. */
  readonly roundMs?: number;
  /** Bytes that telemetry says of a pod that really holds `bytes`; the default tells the truth. `null`: nothing. */
  readonly tell?: (pod: ModelObject, bytes: number) => number | null;
  /** The metric in which the memory is reported. */
  readonly quantity?: 'process.memory.usage' | 'container.memory.rss';
  /** Every pod serves ten requests each time it is sampled, of which so many fail, in 150 to 250 ms. */
  readonly failing?: number;
  /** Traces of the decisions; none by default. */
  readonly tracer?: DecisionTracer;
  /** False: a container may hold more than its limit, so that a leak is still there when an operator is late. */
  readonly isKilledAtLimit?: boolean;
  /** Where people are told; nowhere by default. */
  readonly notifier?: Notifier;
  /** Runs the model checker; none by default. */
  readonly verifier?: Verifier;
  readonly metrics?: Metrics;
  /** What goes wrong between the first operator and the API server. */
  readonly faults?: FaultPlan;
}

const policySpec = (change: Readonly<Record<string, unknown>>) =>
  healingPolicySpecSchema.parse({
    mode: 'Auto',
    targets: [{ name: 'web', kind: 'Deployment', resourceName: 'web' }],
    triggers: [
      {
        name: 'leak',
        memoryLeak: { horizon: '60s', resolution: '2s' },
      },
    ],
    actions: [{ name: 'restart', restart: {}, timeout: '60s', settle: '30s' }],
    safety: { cooldown: { perTarget: '30s', perAction: '10s' } },
    verify: { initialDelay: '5s', window: '20s', interval: '2s', minSamples: 5 },
    ...change,
  });

/** Ten requests that a container served since it was sampled before. */
const servedBy = ({ claim, timeMs }: GaugePoint, failing: number): readonly MetricPoint[] =>
  (['200', '500'] as const).map((status) => {
    const count = status === '500' ? failing : 10 - failing;
    const attributes = [
      ['http.response.status_code', status],
      ['http.route', '/'],
    ] as const;
    const quantity = 'http.server.request.duration';
    const bounds = Float64Array.of(0.15, 0.25);
    const buckets = { kind: 'explicit', bounds, counts: Float64Array.of(0, count, 0) } as const;
    return {
      kind: 'distribution',
      fromMs: timeMs - 1,
      timeMs,
      series: { claim, scope: 'container', quantity, attributes, sender: '', instance: '' },
      distribution: { count, sum: null, min: null, max: null, buckets },
    };
  });

/** One world with one operator at a time in it. */
export class LoopWorld {
  readonly clock = new VirtualClock();
  readonly server = new ModelApiServer(this.clock);
  readonly events: Parameters<EventSink['emit']>[0][] = [];
  readonly workloads: readonly ModelWorkload[];
  /** MiB a second that each container run of a pod leaks from its start. */
  programLeak = (_podUid: string): number => 0;
  /** Pods that leak, by uid: since when, and how many MiB a second. */
  readonly #leaking = new Map<string, { readonly sinceMs: number; readonly speed: number }>();
  readonly #options: LoopWorldOptions;
  readonly #stop = new AbortController();
  #lives = 0;
  #operator: OperatorLife;

  constructor(options: LoopWorldOptions = {}) {
    this.#options = options;
    const namespaces = options.namespaces ?? [NAMESPACE];
    for (const name of namespaces) {
      const labels = { 'kubernetes.io/metadata.name': name };
      this.server.put({ group: '', resource: 'namespaces' }, { metadata: { name, labels } });
    }
    this.server.put(POLICIES, {
      apiVersion: 'homeostat.dev/v1alpha1',
      kind: 'HealingPolicy',
      metadata: { name: 'web-leaks', namespace: NAMESPACE },
      spec: policySpec(options.policy ?? {}),
    });
    const names = options.workloads ?? ['web'];
    this.workloads = namespaces
      .flatMap((namespace) => names.map((name) => ({ namespace, name })))
      .map(
        (place) =>
          new ModelWorkload(this.server, this.clock, {
            kind: options.kind ?? 'Deployment',
            ...place,
            replicas: options.replicas ?? 3,
            ...(options.readyDelayMs === undefined ? {} : { readyDelayMs: options.readyDelayMs }),
            memoryLimit: '256Mi',
            memoryLimitBytes: LIMIT_BYTES,
            memoryBytes: ({ uid, ageMs }) =>
              this.#memory(uid) + (ageMs / 1_000) * this.programLeak(uid) * MIB,
          }),
      );
    this.#operator = this.#begin(options.faults);
    void this.#sampling(options.sampleMs ?? 400);
  }

  get operator(): OperatorLife {
    return this.#operator;
  }

  /** The loop of the present operator. */
  get loop(): Loop {
    return this.#operator.loop;
  }

  /** True when a fault has ended the present operator. */
  get isStruck(): boolean {
    return this.#operator.isStruck;
  }

  /** Ends the operator as SIGKILL does, and lets the next one lead when the lease is over. */
  async restart(faults?: FaultPlan): Promise<void> {
    this.#operator.kill();
    await this.clock.advance(TAKEOVER_MS);
    this.#operator = this.#begin(faults);
  }

  /** The first workload, which is the only one unless more were asked for. */
  get web(): ModelWorkload {
    return this.workloads[0] as ModelWorkload;
  }

  /** Ends the operator; records that are being driven stop where they are. */
  stop(): void {
    this.#operator.stop();
    this.#stop.abort();
  }

  /** Raw objects of one kind. */
  all(resource: string): readonly ModelObject[] {
    const type = [...WATCHED, ...OPTIONAL].find((each) => each.resource === resource);
    return this.server.peek({ group: type?.group ?? '', resource });
  }

  /** Names of the pods that were really evicted, in order. */
  evicted(): readonly string[] {
    return this.server.audit
      .filter(
        ({ request, status }) =>
          request.subresource === 'eviction' && request.dryRun !== true && status < 300,
      )
      .map(({ request }) => request.name ?? '');
  }

  /** Writes on anything but the operator's own kinds, dry runs left out. */
  foreignWrites(): readonly string[] {
    return this.server.audit
      .filter(
        ({ request, user }) =>
          user.startsWith('operator-') &&
          !['get', 'list'].includes(request.verb) &&
          request.group !== 'homeostat.dev' &&
          request.dryRun !== true,
      )
      .map(({ request }) => `${request.verb} ${request.resource}/${request.subresource ?? ''}`);
  }

  /** Lets one pod leak; the driver's requests go there from now on. */
  leak(pod: ModelObject, speed = 1.2): void {
    this.#leaking.set(pod.metadata.uid, { sinceMs: this.clock.monoMs(), speed });
  }

  #memory(uid: string): number {
    const { sinceMs, speed } = this.#leaking.get(uid) ?? { sinceMs: 0, speed: 0 };
    // A small saw, as a collector makes: no two samples are alike.
    const saw = ((this.clock.monoMs() / 400) % 5) * 0.2 * MIB;
    const leaked = ((this.clock.monoMs() - sinceMs) / 1000) * speed * MIB;
    return 60 * MIB + saw + leaked;
  }

  #begin(faults?: FaultPlan): OperatorLife {
    this.#lives += 1;
    const identity = `operator-${this.#lives}`;
    return new OperatorLife({
      identity,
      faults,
      clock: this.clock,
      epoch: this.#lives,
      server: this.server,
      approvalsChanged: approvalsChangedOn(this.server),
      cluster: this.#withMetrics(this.server.portFor(identity)),
      events: { emit: (event) => this.events.push(event) },
      tracer: this.#options.tracer ?? noTracer,
      roundMs: this.#options.roundMs ?? 500,
      notifier: this.#options.notifier,
      verifier: this.#options.verifier,
      metrics: this.#options.metrics,
      resourceMetricsIntervalMs: METRICS_MS,
    });
  }

  async #sampling(everyMs: number): Promise<void> {
    while (!this.#stop.signal.aborted) {
      this.#sample();
      await this.clock.sleep(everyMs, this.#stop.signal);
    }
  }

  #pods(): readonly { readonly pod: ModelObject; readonly bytes: number }[] {
    return this.workloads.flatMap((workload) =>
      workload.pods().map((pod) => ({ pod, bytes: workload.memoryBytes(pod) })),
    );
  }

  #sample(): void {
    if (this.#options.isKilledAtLimit !== false) {
      for (const workload of this.workloads) workload.killForMemory();
    }
    const nowMs = this.clock.wallMs();
    const gauges = this.#pods().flatMap(({ pod, bytes }): GaugePoint[] => {
      const { name, uid, namespace = '', deletionTimestamp } = pod.metadata;
      if (deletionTimestamp !== undefined) return [];
      const value = this.#options.tell === undefined ? bytes : this.#options.tell(pod, bytes);
      if (value === null) return [];
      const claim = { podUid: uid, podName: name, namespace, container: CONTAINER };
      const { quantity = 'process.memory.usage' } = this.#options;
      return [{ claim, quantity, timeMs: nowMs, value }];
    });
    const { failing } = this.#options;
    const served = failing === undefined ? [] : gauges.flatMap((gauge) => servedBy(gauge, failing));
    this.#operator.hear(gauges, served);
  }

  /** Creates the node of the pods, with memory to spare for a resize. */
  addNode(): void {
    this.server.put(
      { group: '', resource: 'nodes' },
      {
        metadata: { name: 'node-1' },
        status: {
          allocatable: { memory: '16Gi' },
          conditions: [{ type: 'Ready', status: 'True' }],
        },
      },
    );
  }

  /** Answers metrics.k8s.io from what the containers really hold. */
  #withMetrics(cluster: ClusterPort): ClusterPort {
    const timestamp = (): string => new Date(this.clock.wallMs()).toISOString();
    const list = (namespace?: string): ApiReply => ({
      kind: 'ok',
      status: 200,
      body: {
        items: this.#pods()
          .filter(({ pod }) => [undefined, pod.metadata.namespace].includes(namespace))
          .map(({ pod, bytes }) => ({
            metadata: { name: pod.metadata.name, namespace: pod.metadata.namespace },
            timestamp: timestamp(),
            containers: [{ name: CONTAINER, usage: { memory: `${Math.round(bytes / 1024)}Ki` } }],
          })),
      },
    });
    const ofNode = (): ApiReply => ({
      kind: 'ok',
      status: 200,
      body: { timestamp: timestamp(), usage: { memory: '2Gi' } },
    });
    return {
      send: (request, signal) =>
        request.group === 'metrics.k8s.io'
          ? Promise.resolve(request.resource === 'nodes' ? ofNode() : list(request.namespace))
          : cluster.send(request, signal),
    };
  }
}
