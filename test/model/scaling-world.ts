// SPDX-License-Identifier: Apache-2.0
/**
 * The whole loop on a virtual clock before a Deployment that serves requests. Its HPA has no metrics: the
 * replicas follow its minimum, so whatever happens is our doing.
 */
import {
  HOLDS,
  type ReplicaHoldStatus,
  replicaHoldStatusSchema,
} from '../../src/api/replica-hold.ts';
import type { EventSink } from '../../src/base/domain/cluster/cluster.ts';
import type { MetricPoint } from '../../src/base/domain/telemetry/metrics.ts';
import type { Metrics } from '../../src/base/instrumentation/metrics.ts';
import { noTracer } from '../../src/base/instrumentation/trace.ts';
import type { Notifier } from '../../src/control/notifications/mail-room.ts';
import { healingPolicySpecSchema } from '../../src/control/registered.ts';
import { SCALERS } from '../../src/kubernetes/objects/replica-owner.ts';
import { ModelApiServer, type ModelObject, PODS } from '../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../src/offline/simulate/virtual-clock.ts';
import { waitingShare } from '../../src/theory/control/queue.ts';
import { spanRows, type TestSpan, TestSymbols } from '../fixtures/traces/span-rows.ts';
import type { FaultPlan } from './fault-port.ts';
import { OperatorLife } from './operator-life.ts';
import { approvalsChangedOn } from './people.ts';
import { ModelWorkload } from './workload.ts';

export const [{ place: HPAS }, { place: SCALED_OBJECTS }] = SCALERS;
export const POLICIES = { group: 'homeostat.dev', resource: 'healingpolicies' } as const;
export const DEPLOYMENTS = { group: 'apps', resource: 'deployments' } as const;
export const WEB = { namespace: 'shop', name: 'web' } as const;
const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' };

/** A pod has four workers, and a request takes 100 ms: it serves 40 a second at most. */
export const SLO = { latency: '500ms', concurrency: 4 } as const;
const SERVICE_SECONDS = 0.1;
const EXPORT_SECONDS = 5;
const SPANS_OF_AN_EXPORT = 3;

/** How a world differs from the usual one: an HPA from 2 to 20, and a window of a minute before replicas go. */
export interface ScalingOptions {
  readonly owner?: 'HPA' | 'KEDA' | 'nobody';
  readonly autoscale?: object;
  readonly policy?: object;
  readonly faults?: FaultPlan;
}

/** One world with one operator at a time in it. */
export class ScalingWorld {
  readonly clock = new VirtualClock();
  readonly server = new ModelApiServer(this.clock);
  readonly events: Parameters<EventSink['emit']>[0][] = [];
  readonly web: ModelWorkload;
  /** Requests a second that arrive. */
  rate = 20;
  /** What becomes of the spans on their way. */
  pipeline: (spans: readonly TestSpan[]) => readonly TestSpan[] = (spans) => spans;
  /** Whether the pods also export `http.server.request.duration`, once a minute. */
  hasMetrics = false;
  operator: OperatorLife;
  readonly #symbols = new TestSymbols();
  readonly #served = new Map<string, number>();
  /** For the operators that start from now on. */
  notifier: Notifier | undefined;
  metrics: Metrics | undefined;
  watchNamespaces: readonly string[] = [];
  #lives = 0;
  #spans = 0;
  #queued = 0;

  constructor(options: ScalingOptions = {}) {
    const { owner = 'HPA' } = options;
    this.server.put({ group: '', resource: 'namespaces' }, { metadata: { name: WEB.namespace } });
    this.web = this.addWorkload('web');
    if (owner !== 'nobody') this.addScaler(owner);
    this.addPolicy('web', options);
    this.operator = this.#begin(options.faults);
  }

  addWorkload(name: string): ModelWorkload {
    return new ModelWorkload(this.server, this.clock, {
      ...WEB,
      name,
      kind: 'Deployment',
      replicas: 2,
      readyDelayMs: 20_000,
      createDelayMs: 100,
    });
  }

  addScaler(kind: 'HPA' | 'KEDA'): void {
    if (kind === 'KEDA')
      this.server.put(SCALED_OBJECTS, { metadata: WEB, spec: { scaleTargetRef: { name: 'web' } } });
    const ownerReferences = [
      {
        apiVersion: 'keda.sh/v1alpha1',
        kind: 'ScaledObject',
        name: 'web',
        uid: 'so',
        controller: true,
      },
    ];
    const metadata = kind === 'HPA' ? WEB : { ...WEB, name: 'keda-hpa-web', ownerReferences };
    this.server.put(HPAS, { metadata, spec: { scaleTargetRef, minReplicas: 2, maxReplicas: 20 } });
  }

  addPolicy(name: string, { autoscale, policy }: ScalingOptions = {}): void {
    const behavior = { scaleDown: { stabilizationWindowSeconds: 60 } };
    const spec = healingPolicySpecSchema.parse({
      mode: 'Auto',
      targets: [{ name: 'web', kind: 'Deployment', resourceName: 'web' }],
      actions: [
        {
          name: 'scale',
          autoscale: { slo: SLO, maxReplicas: 12, startup: '20s', behavior, ...autoscale },
        },
      ],
      ...policy,
    });
    this.server.put(POLICIES, { metadata: { ...WEB, name }, spec });
  }

  /** Changes the policy as a person does. */
  edit(change: (spec: ModelObject['spec']) => unknown): void {
    this.server.update(POLICIES, WEB, (policy) => {
      change(policy.spec);
      policy.metadata.generation += 1;
    });
  }

  get hpa(): ModelObject {
    return this.server.find(HPAS, WEB) as ModelObject;
  }

  get replicas(): number {
    return this.server.find(DEPLOYMENTS, WEB)?.spec.replicas;
  }

  /** The status of the first hold; it throws where the API server would not have taken it. */
  get status(): ReplicaHoldStatus {
    return replicaHoldStatusSchema.strict().parse(this.server.peek(HOLDS)[0]?.status);
  }

  condition(
    type: string,
    name = 'web',
  ): { readonly status: string; readonly reason: string; readonly message: string } {
    return this.server
      .find(POLICIES, { ...WEB, name })
      ?.status.conditions.find((each: { type: string }) => each.type === type);
  }

  /** Writes of operators on objects of others, or on their own. */
  writes(whose: 'others' | 'own' = 'others') {
    return this.server.audit.filter(
      ({ user, request: { verb, group, dryRun } }) =>
        user.startsWith('operator') &&
        verb === 'patch' &&
        dryRun !== true &&
        (group === HOLDS.group) === (whose === 'own'),
    );
  }

  /** Lets the next operator lead, with nothing in its memory. */
  restart(): void {
    this.operator.kill();
    this.operator = this.#begin();
  }

  /** Lets so many seconds pass. */
  async run(seconds: number, rate = this.rate): Promise<void> {
    this.rate = rate;
    for (let left = seconds; left > 0; left -= EXPORT_SECONDS) {
      await this.clock.advance(EXPORT_SECONDS * 1_000);
      this.#follow();
      this.#serve();
    }
  }

  #follow(): void {
    const keda = this.server.find(SCALED_OBJECTS, WEB);
    const wanted =
      keda === undefined
        ? (this.hpa?.spec.minReplicas ?? this.replicas)
        : Math.max(2, keda.spec.minReplicaCount ?? 0);
    if (wanted !== this.server.find(DEPLOYMENTS, WEB)?.status.replicas) this.web.scale(wanted);
  }

  #serve(): void {
    const ready = this.web
      .pods()
      .filter(
        ({ metadata, status }) =>
          metadata.deletionTimestamp === undefined && status.conditions[0].status === 'True',
      );
    if (ready.length === 0) return;
    const servers = ready.length * SLO.concurrency;
    const capacity = servers / SERVICE_SECONDS;
    const work = this.#queued + this.rate * EXPORT_SECONDS;
    const answered = Math.min(work, capacity * EXPORT_SECONDS);
    this.#queued = Math.min(work - answered, 30 * capacity);
    const load = Math.min(0.98 * servers, (answered / EXPORT_SECONDS) * SERVICE_SECONDS);
    const durationMs =
      1_000 *
      (SERVICE_SECONDS * (1 + waitingShare(servers, load) / (servers - load)) +
        this.#queued / capacity);
    const share = answered / ready.length;
    const spans = ready.flatMap(({ metadata }) =>
      Array.from({ length: share > 0 ? SPANS_OF_AN_EXPORT : 0 }, (_, index): TestSpan => {
        this.#spans += 1;
        const startMs = Math.round(this.clock.wallMs() - (index + 1) * 1_000 - durationMs);
        return {
          trace: this.#spans,
          id: 1,
          kind: 'server',
          service: 'web',
          podUid: metadata.uid,
          startMs,
          durationMs,
          weight: share / SPANS_OF_AN_EXPORT,
        };
      }),
    );
    for (const pod of ready) this.#useCpu(pod, load / servers);
    const metrics = this.hasMetrics
      ? ready.flatMap((pod) => this.#metricOf(pod, share, durationMs))
      : [];
    this.operator.hear([], metrics, spanRows(this.pipeline(spans), this.#symbols));
  }

  #useCpu({ metadata: { name, labels = {} }, spec }: ModelObject, cores: number): void {
    if (spec.containers[0].resources.requests === undefined) {
      this.server.update(PODS, { ...WEB, name }, (pod) => {
        pod.spec.containers[0].resources.requests = { cpu: '1' };
      });
    }
    const usage = {
      metadata: { ...WEB, name, labels },
      containers: [{ usage: { cpu: cores.toFixed(3) } }],
    };
    this.server.put({ group: 'metrics.k8s.io', resource: 'pods' }, usage);
  }

  #metricOf(
    { metadata: { uid, name } }: ModelObject,
    requests: number,
    durationMs: number,
  ): readonly MetricPoint[] {
    const count = (this.#served.get(uid) ?? 0) + requests;
    const timeMs = this.clock.wallMs();
    const isDue = timeMs % 60_000 === 0;
    this.#served.set(uid, isDue ? 0 : count);
    if (!isDue) return [];
    const claim = { podUid: uid, podName: name, namespace: WEB.namespace, container: 'app' };
    return [
      {
        kind: 'distribution',
        fromMs: timeMs - 60_000,
        timeMs,
        series: {
          claim,
          scope: 'container',
          quantity: 'http.server.request.duration',
          attributes: [],
          sender: '',
          instance: '',
        },
        distribution: {
          count,
          sum: (count * durationMs) / 1_000,
          min: null,
          max: null,
          buckets: null,
        },
      },
    ];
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
      cluster: this.server.portFor(identity),
      events: { emit: (event) => this.events.push(event) },
      tracer: noTracer,
      notifier: this.notifier,
      metrics: this.metrics,
      watchNamespaces: this.watchNamespaces,
      argocdSuspendable: [],
      roundMs: 2_000,
      resourceMetricsIntervalMs: 60_000,
    });
  }
}

/** A world after a quiet minute and five with 200 requests a second, which need six pods. */
export const afterSurge = async (
  options: ScalingOptions = {},
  prepare?: (world: ScalingWorld) => unknown,
): Promise<ScalingWorld> => {
  const world = new ScalingWorld(options);
  prepare?.(world);
  await world.run(60);
  await world.run(300, 200);
  return world;
};
