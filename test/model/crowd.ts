// SPDX-License-Identifier: Apache-2.0
/**
 * A crowd of workloads for tests over days of virtual time: the real loop, guards, executor, protocol and
 * expiry against the model of the API server. What the analysis side finds is scripted, because days
 * of raw telemetry of hundreds of containers would cost hours; everything behind it is real.
 */

import { ResourceMetricsStore } from '../../src/analysis/windows/resource-metrics.ts';
import { containerKey } from '../../src/base/domain/cluster/entity.ts';
import type { Evidence } from '../../src/base/domain/evidence/evidence.ts';
import type { Analysis, Binding } from '../../src/base/domain/messages/analysis.ts';
import { noTracer } from '../../src/base/instrumentation/trace.ts';
import { BudgetLedger } from '../../src/control/change/budget-ledger.ts';
import { actions as remedies } from '../../src/control/healing/actions/index.ts';
import { MigrationLogReader } from '../../src/control/healing/actions/undo/data/migration-logs.ts';
import { Executor } from '../../src/control/healing/execute/executor.ts';
import { createDatabases } from '../../src/control/quorum/adapters/databases.ts';
import { healingPolicySpecSchema } from '../../src/control/registered.ts';
import { watchedState } from '../../src/offline/backtest/watched-state.ts';
import {
  ModelApiServer,
  type ModelChange,
  type ModelObject,
  PODS,
} from '../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../src/offline/simulate/virtual-clock.ts';
import { Loop } from '../../src/operator/manager/loop.ts';
import { seededRandom } from '../rig/seeded-random.ts';
import { silentLog } from '../rig/silent-log.ts';
import { answerBy } from './answer-by.ts';
import { ModelLeadership } from './lease.ts';

const MIB = 2 ** 20;
const CONTAINER = 'app';
const LIMIT_BYTES = 256 * MIB;
const TEMPLATE = '5d9c7b';
const REPLACE_MS = 3_000;
const READY_MS = 5_000;

/** How big the crowd is and how long a round takes. */
export interface CrowdOptions {
  readonly namespaces: number;
  readonly workloadsEach: number;
  readonly roundMs: number;
  readonly policy: Readonly<Record<string, unknown>>;
  /** Share of the leaks that a restart does not help against. */
  readonly hopelessShare: number;
  readonly seed: number;
}

/** One workload of the crowd, and whether its pod leaks now. */
interface Member {
  readonly namespace: string;
  readonly name: string;
  readonly workloadUid: string;
  readonly replicaSetUid: string;
  podUid: string;
  podName: string;
  /** Pod that is said to leak; `null`: none. */
  leakingUid: string | null;
  /** The replacement of a restart leaks on in the eyes of the verification. */
  isHopeless: boolean;
}

const whole = (ms: number): string => `${new Date(ms).toISOString().slice(0, 19)}Z`;

/** The world. */
export class Crowd {
  readonly clock = new VirtualClock();
  readonly server = new ModelApiServer(this.clock, { unchecked: true, unaudited: true });
  readonly loop: Loop;
  readonly #options: CrowdOptions;
  readonly #members: Member[] = [];
  readonly #byPod = new Map<string, Member>();
  readonly #random: () => number;
  readonly #stop = new AbortController();
  #bindings: readonly Binding[] = [];
  #hear: (evidence: readonly Evidence[]) => void = () => undefined;
  #pods = 0;
  /** Number of leaks that have begun. */
  triggers = 0;

  constructor(options: CrowdOptions) {
    this.#options = options;
    this.#random = seededRandom(options.seed);
    this.server.onChange((change) => this.#watch(change));
    for (let n = 0; n < options.namespaces; n += 1) this.#furnish(`shop-${n}`);
    const leadership = new ModelLeadership(this.clock, 'operator-a', 1);
    const cluster = this.server.portFor('operator-a');
    const metrics = {
      series: (uid: string, _: string, { fromMs, toMs }: { fromMs: number; toMs: number }) =>
        [fromMs, (fromMs + toMs) / 2, toMs].map((timeMs) => ({
          timeMs,
          bytes: this.#bytesAt(uid, timeMs),
        })),
    };
    const analysis = this.#analysis;
    const { clock } = this;
    const ledger = new BudgetLedger({ cluster, clock });
    this.loop = new Loop(
      {
        clock,
        cluster,
        analysis,
        leadership,
        remedies,
        ledger,
        state: watchedState(this.server),
        execution: new Executor(
          {
            cluster,
            analysis,
            clock,
            leadership,
            metrics,
            ledger,
            migrationLogs: new MigrationLogReader(clock, async () => ''),
          },
          {
            operatorNamespace: 'homeostat-system',
            operatorMaxMode: 'Auto',
            writeDeadlineMs: 3_000,
          },
        ),
        events: { emit: () => undefined },
        metrics: new ResourceMetricsStore(),
        log: silentLog,
        tracer: noTracer,
        databases: createDatabases(''),
        denials: () => [],
      },
      {
        operatorNamespace: 'homeostat-system',
        operatorMaxMode: 'Auto',
        resourceMetricsIntervalMs: Number.POSITIVE_INFINITY,
      },
    );
    this.loop.lead(this.#stop.signal);
    void this.#rounds();
  }

  /** Ends the operator. */
  stop(): void {
    this.#stop.abort();
  }

  /** Objects of one of our kinds, themselves. */
  all(resource: 'healingactions' | 'incidents' | 'healingpolicies'): readonly ModelObject[] {
    return this.server.peek({ group: 'homeostat.dev', resource });
  }

  /** Lets the pod of a workload leak, at random which, for a while. */
  trigger(): void {
    const free = this.#members.filter(({ leakingUid }) => leakingUid === null);
    const member = free[Math.floor(this.#random() * free.length)];
    if (member === undefined) return;
    this.triggers += 1;
    member.leakingUid = member.podUid;
    member.isHopeless = this.#random() < this.#options.hopelessShare;
    const uid = member.podUid;
    void this.clock.sleep((0.1 + this.#random() * 0.4) * 3_600_000).then(() => {
      if (member.leakingUid !== uid) return;
      member.leakingUid = null;
      // Some are rolled out anew, others live on.
      if (this.#random() < 0.6 && member.podUid === uid) {
        this.server.remove(PODS, { namespace: member.namespace, name: member.podName });
      }
    });
  }

  async #rounds(): Promise<void> {
    while (!this.#stop.signal.aborted) {
      this.#tell();
      await this.loop.round();
      await this.clock.sleep(this.#options.roundMs, this.#stop.signal);
    }
  }

  #tell(): void {
    const evidence = this.#members.map((member) => {
      // Healed: the replacement does not leak.
      if (member.leakingUid !== member.podUid) member.leakingUid = null;
      return this.#evidence(member, member.leakingUid !== null);
    });
    if (evidence.length > 0) this.#hear(evidence);
  }

  #evidence(member: Member, firing: boolean): Evidence {
    const { namespace, name, workloadUid, podUid, podName } = member;
    const nowMs = this.clock.wallMs();
    const key = containerKey(podUid, CONTAINER);
    const trigger = this.#bindings.find(({ containers }) => containers.includes(key))?.trigger;
    return {
      detector: 'MemoryLeak',
      trigger: trigger ?? {
        policyUid: '',
        policyNamespace: namespace,
        policyName: 'leaks',
        trigger: 'leak',
      },
      subject: {
        pod: { namespace, name: podName, uid: podUid },
        workload: { apiVersion: 'apps/v1', kind: 'Deployment', namespace, name, uid: workloadUid },
        container: CONTAINER,
      },
      classification: firing ? 'leak' : 'noise',
      firing,
      quantity: 'container.memory.working_set',
      window: { fromMs: nowMs - 60_000, toMs: nowMs },
      newestSampleMs: nowMs,
      sampleIntervalMs: 1_000,
      samples: 60,
      summary: firing ? 'app: the memory baseline rises steadily' : 'app: no lasting growth',
      measures: {
        restartCount: 0,
        limitBytes: LIMIT_BYTES,
        floorBytes: 160 * MIB,
        headroomBytes: 90 * MIB,
        lower80TimeToOomMs: firing ? 50_000 : 9e9,
        slopeBytesPerSecond: MIB,
        trendAgeMs: 60_000,
        horizonMs: 60_000,
        resolutionMs: 2_000,
        confirmations: firing ? 3 : 0,
      },
    };
  }

  /** Every pod grows by a mebibyte a second in the last minute, as telemetry and the witness agree. */
  #bytesAt(_uid: string, timeMs: number): number {
    return 160 * MIB - ((this.clock.wallMs() - timeMs) / 1000) * MIB;
  }

  readonly #analysis: Analysis = {
    apply: () => undefined,
    observe: () => undefined,
    bind: (bindings) => {
      this.#bindings = bindings;
    },
    onEvidence: (listener) => {
      this.#hear = listener;
    },
    query: answerBy({
      disturbances: ({ kind }) => ({ kind, disturbances: [] }),
      evidence: ({ kind, podUid }) => {
        const member = this.#byPod.get(podUid);
        if (member === undefined) return { kind, evidence: null };
        const isLeaking = member.isHopeless || member.leakingUid === podUid;
        return { kind, evidence: this.#evidence(member, isLeaking) };
      },
      interpolate: ({ kind, podUid, timesMs }) => ({
        kind,
        values: timesMs.map((timeMs) => this.#bytesAt(podUid, timeMs)),
      }),
      samples: ({ kind, podUid, sinceMs }) => {
        const newestMs = this.clock.wallMs();
        const count = Math.floor((newestMs - sinceMs) / 1_000);
        if (count <= 0) return { kind, quantities: [] };
        const isHopeless = this.#byPod.get(podUid)?.isHopeless === true;
        const floorBytes = isHopeless ? LIMIT_BYTES : 40 * MIB;
        const quantity = 'container.memory.working_set';
        const row = {
          quantity,
          count,
          newestMs,
          newestValue: floorBytes,
          floorBytes,
          floorMs: sinceMs,
        } as const;
        return { kind, quantities: [row] };
      },
    }),
  };

  #furnish(namespace: string): void {
    this.server.put({ group: '', resource: 'namespaces' }, { metadata: { name: namespace } });
    this.server.put(
      { group: 'homeostat.dev', resource: 'healingpolicies' },
      {
        apiVersion: 'homeostat.dev/v1alpha1',
        kind: 'HealingPolicy',
        metadata: { name: 'leaks', namespace },
        spec: healingPolicySpecSchema.parse(this.#options.policy),
      },
    );
    for (let n = 0; n < this.#options.workloadsEach; n += 1) this.#employ(namespace, `web-${n}`);
  }

  #employ(namespace: string, name: string): void {
    const workload = this.server.put(
      { group: 'apps', resource: 'deployments' },
      {
        apiVersion: 'apps/v1',
        kind: 'Deployment',
        metadata: { name, namespace, labels: { app: name } },
        spec: { replicas: 1, selector: { matchLabels: { app: name } } },
        status: { observedGeneration: 1, replicas: 1, updatedReplicas: 1, readyReplicas: 1 },
      },
    );
    const owner = { apiVersion: 'apps/v1', kind: 'Deployment', controller: true, name };
    const replicaSet = this.server.put(
      { group: 'apps', resource: 'replicasets' },
      {
        apiVersion: 'apps/v1',
        kind: 'ReplicaSet',
        metadata: {
          name: `${name}-${TEMPLATE}`,
          namespace,
          labels: { app: name, 'pod-template-hash': TEMPLATE },
          ownerReferences: [{ ...owner, uid: workload.metadata.uid }],
        },
      },
    );
    const member: Member = {
      namespace,
      name,
      podUid: '',
      podName: '',
      leakingUid: null,
      isHopeless: false,
      workloadUid: workload.metadata.uid,
      replicaSetUid: replicaSet.metadata.uid,
    };
    this.#members.push(member);
    this.#makePod(member, true);
  }

  #makePod(member: Member, isReady: boolean): void {
    const { namespace, name, replicaSetUid } = member;
    this.#pods += 1;
    const podName = `${name}-${TEMPLATE}-${this.#pods}`;
    const startedAt = whole(this.clock.wallMs());
    const pod = this.server.put(PODS, {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        name: podName,
        namespace,
        labels: { app: name, 'pod-template-hash': TEMPLATE },
        ownerReferences: [
          {
            apiVersion: 'apps/v1',
            kind: 'ReplicaSet',
            controller: true,
            name: `${name}-${TEMPLATE}`,
            uid: replicaSetUid,
          },
        ],
      },
      spec: {
        nodeName: 'node-1',
        containers: [{ name: CONTAINER, resources: { limits: { memory: '256Mi' } } }],
      },
      status: {
        phase: 'Running',
        conditions: [
          { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: startedAt },
        ],
        containerStatuses: [
          { name: CONTAINER, restartCount: 0, state: { running: { startedAt } } },
        ],
      },
    });
    this.#byPod.delete(member.podUid);
    member.podUid = pod.metadata.uid;
    member.podName = podName;
    this.#byPod.set(pod.metadata.uid, member);
    if (!isReady) void this.clock.sleep(READY_MS).then(() => this.#setReady(namespace, podName));
  }

  #setReady(namespace: string, name: string): void {
    this.server.update(PODS, { namespace, name }, (pod) => {
      pod.status.conditions[0].status = 'True';
      pod.status.conditions[0].lastTransitionTime = whole(this.clock.wallMs());
    });
  }

  #watch({ type, resource, object }: ModelChange): void {
    const { uid } = object.metadata;
    const member = resource === 'pods' && type === 'DELETED' ? this.#byPod.get(uid) : undefined;
    if (member?.podUid === uid) {
      void this.clock.sleep(REPLACE_MS).then(() => this.#makePod(member, false));
    }
  }
}
