// SPDX-License-Identifier: Apache-2.0
/** The whole loop on a virtual clock before a StatefulSet of modelled etcd members, whose pods are Ready throughout. */

import {
  GROUPS,
  type QuorumGroupStatus,
  quorumGroupStatusSchema,
} from '../../src/api/quorum-group.ts';
import type { EventSink } from '../../src/base/domain/cluster/cluster.ts';
import type { MetricPoint } from '../../src/base/domain/telemetry/metrics.ts';
import type { Metrics } from '../../src/base/instrumentation/metrics.ts';
import { noTracer } from '../../src/base/instrumentation/trace.ts';
import type { Notifier } from '../../src/control/notifications/mail-room.ts';
import { healingPolicySpecSchema } from '../../src/control/registered.ts';
import { ModelApiServer, type ModelObject, PODS } from '../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../src/offline/simulate/virtual-clock.ts';
import { EtcdGroup, idOf } from './etcd-group.ts';
import type { FaultPlan } from './fault-port.ts';
import { OperatorLife } from './operator-life.ts';
import { approvalsChangedOn } from './people.ts';
import { POLICIES } from './scaling-world.ts';
import { CONTAINER, ModelWorkload } from './workload.ts';

export const ETCD = { namespace: 'db', name: 'etcd' } as const;
export const TARGET = { name: 'db', kind: 'StatefulSet', resourceName: 'etcd' } as const;

/** One world with one operator at a time in it. */
export class QuorumWorld {
  readonly clock = new VirtualClock();
  readonly server = new ModelApiServer(this.clock);
  readonly events: Parameters<EventSink['emit']>[0][] = [];
  readonly etcd: EtcdGroup;
  readonly workload: ModelWorkload;
  /** Every verdict that was written, in order. */
  readonly verdicts = new Set<string>();
  operator: OperatorLife;
  faults: FaultPlan = () => null;
  /** What the metrics of a member say of a peer; `null`: nothing. */
  tell = (a: number, b: number): boolean | null => this.etcd.believes(a, b);
  /** Whether the metrics also count what arrives from each peer. */
  countsBytes = false;
  /** Size of the keep-alives that a member counts; `null`: it counts none. */
  beatBytes: (member: number) => number | null = () => null;
  /** Where the next operator sends its notices. */
  notifier: Notifier | undefined;
  metrics: Metrics | undefined;
  /** Likewise, its `--watch-stores`. */
  watchStores = false;
  /** With one, the operator cannot read the metrics itself, which it would prefer. */
  hasCollector = true;
  skewMs = 0;
  scrapeSeconds = 1;
  /** Memory of the first member, by the seconds that have passed; `null`: nobody tells. */
  memory: ((seconds: number) => number) | null = null;
  #seconds = 0;
  #lives = 0;

  constructor(size: number, policy: object) {
    this.server.put({ group: '', resource: 'namespaces' }, { metadata: { name: ETCD.namespace } });
    this.etcd = new EtcdGroup(this.clock, size);
    this.etcd.servesMetrics = () => !this.hasCollector;
    this.workload = this.addWorkload(ETCD.name);
    this.addPolicy(ETCD.name, policy);
    this.server.onChange(({ resource, object }) => {
      if (resource === GROUPS.resource) this.verdicts.add(object.status?.verdict);
    });
    this.operator = this.#begin();
  }

  addWorkload(name: string): ModelWorkload {
    const { members } = this.etcd;
    const workload = new ModelWorkload(this.server, this.clock, {
      ...ETCD,
      name,
      kind: 'StatefulSet',
      replicas: members.length,
      image: 'quay.io/coreos/etcd:v3.6.0',
    });
    for (const member of members) {
      this.server.update(PODS, { ...ETCD, name: `${name}-${member}` }, ({ status }) => {
        status.podIP = `${name === ETCD.name ? '192.0.2' : '198.51.100'}.${member}`;
      });
    }
    return workload;
  }

  addPolicy(name: string, policy: object = {}): void {
    const spec = healingPolicySpecSchema.parse({
      mode: 'Auto',
      targets: [{ ...TARGET, quorum: { system: 'etcd' } }],
      actions: [{ name: 'move', moveLeader: {} }],
      ...policy,
    });
    this.server.put(POLICIES, { metadata: { ...ETCD, name }, spec });
  }

  edit(change: object): void {
    this.server.update(POLICIES, ETCD, ({ spec, metadata }) => {
      Object.assign(spec, change);
      metadata.generation += 1;
    });
  }

  get record(): ModelObject {
    return this.server.find(GROUPS, ETCD) as ModelObject;
  }

  /** It throws where the API server would not have taken it. */
  get status(): QuorumGroupStatus {
    return quorumGroupStatusSchema.strict().parse(this.record.status);
  }

  get outcomes(): readonly string[] {
    return this.status.moves.map(({ outcome }) => outcome);
  }

  condition(type: string, name: string = ETCD.name): unknown {
    return this.server
      .find(POLICIES, { ...ETCD, name })
      ?.status.conditions.find((each: { type: string }) => each.type === type);
  }

  /** Writes of operators on anything but their own kinds. */
  get foreignWrites(): readonly string[] {
    return this.server.audit
      .filter(
        ({ user, request: { verb, group, dryRun } }) =>
          user.startsWith('operator') &&
          !['get', 'list'].includes(verb) &&
          group !== GROUPS.group &&
          dryRun !== true,
      )
      .map(({ request }) => `${request.name} ${request.subresource}`);
  }

  /** Lets the next operator lead, with nothing in its memory. */
  restart(): void {
    this.operator.kill();
    this.operator = this.#begin();
  }

  async run(seconds: number): Promise<void> {
    for (let left = seconds; left > 0; left -= 1) {
      await this.clock.advance(1_000);
      this.#seconds += 1;
      this.etcd.elect();
      this.operator.hear(
        [],
        this.server.peek(PODS).flatMap((pod) => this.#scrape(pod)),
      );
    }
  }

  #scrape({ metadata: { uid: podUid, name } }: ModelObject): readonly MetricPoint[] {
    const member = Number(name.at(-1));
    const { dead, hidden, members } = this.etcd;
    const claim = { podUid, podName: name, namespace: ETCD.namespace, container: CONTAINER };
    const timeMs = this.clock.wallMs() + this.skewMs;
    if (member === 0 && this.memory !== null) {
      const value = this.memory(this.#seconds);
      this.operator.hear([{ claim, quantity: 'process.memory.usage', timeMs, value }]);
      const usage = {
        metadata: { ...ETCD, name },
        timestamp: new Date(timeMs).toISOString(),
        containers: [{ name: CONTAINER, usage: { memory: String(value) } }],
      };
      this.server.put({ group: 'metrics.k8s.io', resource: 'pods' }, usage);
    }
    if (
      !this.hasCollector ||
      [...dead, ...hidden].includes(member) ||
      (this.#seconds + 4 * member) % this.scrapeSeconds > 0
    )
      return [];
    return members.flatMap((peer): MetricPoint[] => {
      const isUp = peer === member ? null : this.tell(member, peer);
      const attributes = [
        ['Local', idOf(member)],
        ['Remote', idOf(peer)],
      ] as const;
      const series = {
        claim,
        scope: 'container',
        quantity: 'etcd_network_active_peers',
        attributes,
        sender: '',
        instance: '',
      } as const;
      const gauge: MetricPoint = { kind: 'level', series, timeMs, value: Number(isUp) };
      const bytes: MetricPoint = {
        kind: 'increment',
        series: {
          ...series,
          quantity: 'etcd_network_peer_received_bytes_total',
          attributes: [['From', idOf(peer)]],
        },
        fromMs: null,
        timeMs,
        value: Number(this.etcd.hears(member, peer)),
      };
      const size = peer === member ? this.beatBytes(member) : null;
      if (size !== null)
        return [
          {
            ...bytes,
            series: { ...bytes.series, attributes: [['From', '0']] },
            value: size * this.etcd.beats(member),
          },
        ];
      if (isUp === null) return [];
      return this.countsBytes ? [gauge, bytes] : [gauge];
    });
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
      databases: { adapters: { etcd: () => this.etcd.adapter }, access: () => Promise.resolve({}) },
      notifier: this.notifier,
      metrics: this.metrics,
      watchStores: this.watchStores,
      roundMs: 2_000,
      resourceMetricsIntervalMs: 10_000,
    });
  }
}

/** A world in which the group has been found Healthy. */
export const calmWorld = async (size = 3, policy: object = {}): Promise<QuorumWorld> => {
  const world = new QuorumWorld(size, policy);
  await world.run(10);
  if (world.status.verdict !== 'Healthy') throw new Error(world.status.summary);
  world.verdicts.clear();
  return world;
};

/** A world of three, twenty seconds after the leader etcd-0 was cut from etcd-1. */
export const afterCut = async (
  policy: object = {},
  prepare?: (world: QuorumWorld) => unknown,
): Promise<QuorumWorld> => {
  const world = await calmWorld(3, policy);
  await prepare?.(world);
  world.etcd.cut([0], [1]);
  await world.run(20);
  return world;
};
