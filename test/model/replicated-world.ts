// SPDX-License-Identifier: Apache-2.0
/** The whole loop on a virtual clock before a StatefulSet `db` with one primary, behind any adapter. */
import type { QuorumTarget } from '../../src/api/quorum.ts';
import {
  GROUPS,
  type QuorumGroupStatus,
  quorumGroupStatusSchema,
} from '../../src/api/quorum-group.ts';
import type { EventSink } from '../../src/base/domain/cluster/cluster.ts';
import { SERVING } from '../../src/base/domain/cluster/marks.ts';
import type { Metrics } from '../../src/base/instrumentation/metrics.ts';
import { noTracer } from '../../src/base/instrumentation/trace.ts';
import type { Notifier } from '../../src/control/notifications/mail-room.ts';
import type { Databases } from '../../src/control/quorum/adapters/databases.ts';
import type { ReplicationAdapter } from '../../src/control/quorum/adapters/replication.ts';
import { healingPolicySpecSchema } from '../../src/control/registered.ts';
import { ModelApiServer, type ModelObject, PODS } from '../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../src/offline/simulate/virtual-clock.ts';
import type { FaultPlan } from './fault-port.ts';
import { OperatorLife } from './operator-life.ts';
import { approvalsChangedOn, installAdmission } from './people.ts';
import { POLICIES } from './scaling-world.ts';
import { CONTAINER, ModelWorkload } from './workload.ts';

export const DB = { namespace: 'db', name: 'db' } as const;
export const SERVICES = { group: '', resource: 'services' } as const;
const INCIDENTS = { group: GROUPS.group, resource: 'incidents' } as const;

export interface ReplicatedOptions {
  readonly system: Exclude<QuorumTarget['system'], 'etcd'>;
  /** Three by default. */
  readonly size?: number;
  /** What differs from a policy in mode Auto with every trigger and action for the system. */
  readonly policy?: object;
}

/** One world with one operator at a time in it. All pods are Ready, and the Service `reads` selects them by the serving label. */
export class ReplicatedWorld<Adapter extends ReplicationAdapter = ReplicationAdapter> {
  readonly clock = new VirtualClock();
  readonly server = new ModelApiServer(this.clock);
  readonly events: Parameters<EventSink['emit']>[0][] = [];
  /** Every verdict that was written, with the second at which it first was. */
  readonly verdicts = new Map<string, number>();
  readonly database: Adapter;
  readonly databases: Databases;
  readonly workload: ModelWorkload;
  operator: OperatorLife;
  faults: FaultPlan = () => null;
  notifier: Notifier | undefined;
  metrics: Metrics | undefined;
  /** Memory of the first member, by the seconds that have passed; `null`: it is not reported. */
  memory: ((seconds: number) => number) | null = null;
  /** Called at the start of each second. */
  onSecond: (seconds: number) => void = () => undefined;
  seconds = 0;
  readonly #options: ReplicatedOptions;
  #lives = 0;

  constructor(create: (clock: VirtualClock) => Adapter, options: ReplicatedOptions) {
    this.#options = options;
    this.database = create(this.clock);
    this.databases = {
      adapters: { [options.system]: () => this.database },
      access: () => Promise.resolve({}),
    };
    this.server.put({ group: '', resource: 'namespaces' }, { metadata: { name: DB.namespace } });
    installAdmission(this.server);
    this.workload = this.addGroup(DB.name, options.policy);
    this.server.put(SERVICES, {
      metadata: { ...DB, name: 'reads' },
      spec: { selector: { [SERVING]: 'true', group: DB.name } },
    });
    this.server.onChange(({ resource, object }) => {
      const verdict = resource === GROUPS.resource ? object.status?.verdict : undefined;
      if (verdict !== undefined && !this.verdicts.has(verdict))
        this.verdicts.set(verdict, this.seconds);
    });
    this.operator = this.#begin();
  }

  /** Adds a StatefulSet and its policy. */
  addGroup(name: string, policy: object = {}): ModelWorkload {
    const { system, size = 3 } = this.#options;
    const workload = new ModelWorkload(this.server, this.clock, {
      ...DB,
      name,
      kind: 'StatefulSet',
      replicas: size,
    });
    for (let member = 0; member < size; member += 1)
      this.server.update(PODS, { ...DB, name: `${name}-${member}` }, ({ metadata, status }) => {
        status.podIP = `${name === DB.name ? '192.0.2' : '198.51.100'}.${member}`;
        metadata.labels = { ...metadata.labels, [SERVING]: 'true', group: name };
      });
    const spec = healingPolicySpecSchema.parse({
      mode: 'Auto',
      targets: [{ name, kind: 'StatefulSet', resourceName: name, quorum: { system } }],
      triggers: [
        { name: 'cut', networkPartition: {} },
        { name: 'loss', quorumLoss: {} },
        { name: 'replication', replicationFailure: {} },
      ],
      actions: [
        { name: 'steer', steer: {} },
        { name: 'move', moveLeader: {} },
        system === 'patroni' ? { name: 'reload', reload: {} } : { name: 'fence', fence: {} },
      ],
      ...policy,
    });
    this.server.put(POLICIES, { metadata: { ...DB, name }, spec });
    return workload;
  }

  /** Lets the first member leak, under a second policy that restarts it. */
  leak(): void {
    const spec = healingPolicySpecSchema.parse({
      mode: 'Auto',
      targets: [{ name: DB.name, kind: 'StatefulSet', resourceName: DB.name }],
      triggers: [{ name: 'leak', memoryLeak: { horizon: '120s', resolution: '2s' } }],
      actions: [{ name: 'restart', restart: {} }],
    });
    this.server.put(POLICIES, { metadata: { ...DB, name: 'leaks' }, spec });
    const start = this.seconds;
    this.memory = (seconds) => (70 + seconds - start + (seconds % 3) / 4) * 2 ** 20;
  }

  get evicted(): readonly (string | undefined)[] {
    return this.server.audit.flatMap(({ request: { subresource, dryRun, name } }) =>
      subresource === 'eviction' && dryRun !== true ? [name] : [],
    );
  }

  edit(change: object): void {
    this.server.update(POLICIES, DB, ({ spec, metadata }) => {
      Object.assign(spec, change);
      metadata.generation += 1;
    });
  }

  get record(): ModelObject {
    return this.server.find(GROUPS, DB) as ModelObject;
  }

  /** It throws where the API server would not have taken it. */
  get status(): QuorumGroupStatus {
    return quorumGroupStatusSchema.strict().parse(this.record.status);
  }

  /** Each fence, reload and restart, such as `Fence db-0 Done`. */
  get changes(): readonly string[] {
    return (this.status.memberChanges ?? []).map(
      ({ action, member, outcome }) => `${action} ${member} ${outcome}`,
    );
  }

  /** The pods that get no new clients. */
  get withdrawn(): readonly string[] {
    return this.server
      .peek(PODS)
      .flatMap(({ metadata }) => (metadata.labels?.[SERVING] === 'true' ? [] : metadata.name))
      .toSorted();
  }

  get incidents(): readonly ModelObject[] {
    return this.server.peek(INCIDENTS);
  }

  /** Lets the next operator lead, with nothing in its memory. */
  restart(): void {
    this.operator.kill();
    this.operator = this.#begin();
  }

  async run(seconds: number): Promise<void> {
    for (let left = seconds; left > 0; left -= 1) {
      this.onSecond(this.seconds);
      await this.clock.advance(1_000);
      this.seconds += 1;
      if (this.memory !== null) this.#reportMemory(this.memory(this.seconds));
    }
  }

  #reportMemory(value: number): void {
    const name = `${DB.name}-0`;
    const podUid = this.server.find(PODS, { ...DB, name })?.metadata.uid ?? '';
    const claim = { podUid, podName: name, namespace: DB.namespace, container: CONTAINER };
    const timeMs = this.clock.wallMs();
    this.operator.hear([{ claim, quantity: 'process.memory.usage', timeMs, value }]);
    const usage = {
      metadata: { ...DB, name },
      timestamp: new Date(timeMs).toISOString(),
      containers: [{ name: CONTAINER, usage: { memory: String(value) } }],
    };
    this.server.put({ group: 'metrics.k8s.io', resource: 'pods' }, usage);
  }

  #begin(): OperatorLife {
    this.#lives += 1;
    const identity = `operator-${this.#lives}`;
    return new OperatorLife({
      identity,
      clock: this.clock,
      epoch: this.#lives,
      tracer: noTracer,
      faults: (call) => this.faults(call),
      server: this.server,
      approvalsChanged: approvalsChangedOn(this.server),
      cluster: this.server.portFor(identity),
      events: { emit: (event) => this.events.push(event) },
      databases: this.databases,
      notifier: this.notifier,
      metrics: this.metrics,
      roundMs: 2_000,
      resourceMetricsIntervalMs: 10_000,
    });
  }
}
