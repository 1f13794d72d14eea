// SPDX-License-Identifier: Apache-2.0
/**
 * Today's operator on a virtual clock, just after it has taken over a namespace that a release left in the middle of some
 * work. The objects are loaded unchanged, with their uids and times; simple controllers keep their pods.
 */
import type { GaugePoint } from '../../../src/base/domain/telemetry/telemetry.ts';
import { noTracer } from '../../../src/base/instrumentation/trace.ts';
import {
  ModelApiServer,
  type ModelObject,
  PODS,
} from '../../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import { releasedSnapshot, type StoredObject } from '../../fixtures/released/read-released.ts';
import { spanRows, type TestSpan, TestSymbols } from '../../fixtures/traces/span-rows.ts';
import { OperatorLife } from '../../model/operator-life.ts';
import { approvalsChangedOn, installAdmission, PLACE } from '../../model/people.ts';
import { StoredEtcd } from './stored-etcd.ts';

/** From the snapshot until the new version leads. */
const UPGRADE_MS = 20_000;
const MIB = 2 ** 20;
const HASH = 'pod-template-hash';

/** The collection that an object belongs to. */
export const placeOf = ({
  apiVersion = '',
  kind = '',
}: {
  apiVersion?: string;
  kind?: string;
}) => ({
  group: apiVersion.includes('/') ? (apiVersion.split('/')[0] ?? '') : '',
  resource: `${kind.toLowerCase().replace(/y$/, 'ie')}s`,
});
const ADMISSION = ['ValidatingAdmissionPolicy', 'ValidatingAdmissionPolicyBinding'].map((kind) =>
  placeOf({ apiVersion: 'admissionregistration.k8s.io/v1', kind }),
);
const imageOf = ({ spec }: ModelObject): string =>
  (spec.template?.spec ?? spec).containers[0].image;

export class UpgradedWorld {
  readonly clock: VirtualClock;
  readonly server: ModelApiServer;
  readonly operator: OperatorLife;
  readonly etcd: StoredEtcd | undefined;
  /** Requests a second that arrive; `null`: no spans are sent. */
  rate: number | null = null;
  requestMs = 120;
  /** The pod whose memory grows; with none, no memory is reported. */
  leakingUid: string | null = null;
  readonly #stored: readonly StoredObject[];
  readonly #symbols = new TestSymbols();
  #serial = 0;

  /** @param isApproved false: the HealingApproval of the snapshot is left out until {@link approve} */
  constructor(name: string, isApproved = true) {
    const { savedAt, items, etcd } = releasedSnapshot('cabea28', name);
    const clock = new VirtualClock(Date.parse(savedAt) + UPGRADE_MS);
    const server = new ModelApiServer(clock);
    [this.#stored, this.clock, this.server] = [items, clock, server];
    for (const item of items) {
      if (isApproved || item.kind !== 'HealingApproval') server.put(placeOf(item), item);
    }
    installAdmission(server);
    // It was in force before the upgrade: an approval that is older than the admission policy never counts.
    for (const place of ADMISSION) {
      server.update(place, { name: PLACE.name }, ({ metadata }) => {
        metadata.creationTimestamp = new Date(Date.parse(savedAt) - 3_600_000).toISOString();
      });
    }
    this.etcd = etcd && new StoredEtcd(server, etcd);
    const adapter = this.etcd?.adapter;
    this.operator = new OperatorLife({
      identity: 'operator-new',
      clock,
      epoch: 2,
      tracer: noTracer,
      roundMs: 2_000,
      server,
      approvalsChanged: approvalsChangedOn(server),
      cluster: server.portFor('operator-new'),
      events: { emit: () => undefined },
      databases: adapter && { adapters: { etcd: () => adapter }, access: async () => ({}) },
      resourceMetricsIntervalMs: 2_000,
    });
  }

  /** The first object of a kind, as the release stored it. */
  before(kind: string): ModelObject {
    return this.#stored.find((each) => each.kind === kind) as unknown as ModelObject;
  }

  /** All objects of a kind that the snapshot has, as they are now. */
  all(kind: string): readonly ModelObject[] {
    return this.server.peek(placeOf(this.before(kind)));
  }

  /** The first of them. */
  now(kind: string): ModelObject {
    return this.all(kind)[0] as ModelObject;
  }

  /** What the operator changed besides its own kinds. */
  get changes(): readonly string[] {
    return this.server.audit
      .filter(({ user, status }) => user === 'operator-new' && status < 300)
      .map(({ request }) => request)
      .filter(({ verb, dryRun }) => !['get', 'list'].includes(verb) && dryRun !== true)
      .filter(({ group }) => group !== 'homeostat.dev')
      .map(({ verb, resource, name }) => `${verb} ${resource}/${name}`);
  }

  /** Creates the HealingApproval that the command line of the release wrote, as of now. */
  approve(): void {
    const { metadata, ...approval } = this.before('HealingApproval');
    const { creationTimestamp: _, ...rest } = metadata;
    this.server.put(placeOf(approval), { ...approval, metadata: rest });
  }

  /** Lets so many seconds pass, or fewer when `isDone` holds. */
  async run(seconds: number, isDone = (): boolean => false): Promise<void> {
    for (let left = seconds; left > 0 && !isDone(); left -= 1) {
      await this.clock.advance(1_000);
      if (this.etcd === undefined) this.#keepDeployment();
      else this.#keepStatefulSet();
      this.#report();
    }
  }

  #startPod(like: ModelObject, name: string): void {
    const { uid: _, creationTimestamp: __, ...metadata } = like.metadata;
    const startedAt = new Date(this.clock.wallMs()).toISOString();
    const status = {
      ...like.status,
      conditions: [{ type: 'Ready', status: 'True', lastTransitionTime: startedAt }],
      containerStatuses: [
        { ...like.status.containerStatuses[0], ready: true, state: { running: { startedAt } } },
      ],
    };
    this.server.put(PODS, { ...like, metadata: { ...metadata, name }, status });
  }

  get #storedPods(): readonly ModelObject[] {
    return this.#stored.filter(({ kind }) => kind === 'Pod') as unknown as ModelObject[];
  }

  /** Pods of the template in force are added at once, and those of another are removed. */
  #keepDeployment(): void {
    const deployment = this.now('Deployment');
    const like = this.#storedPods.find((pod) => imageOf(pod) === 'web:1');
    if (like === undefined || imageOf(deployment) !== 'web:1') return;
    for (const pod of this.all('Pod')) {
      if (imageOf(pod) !== 'web:1') this.server.remove(PODS, pod.metadata);
    }
    const { replicas } = deployment.spec;
    const owned = this.all('Pod').filter(({ metadata }) => metadata.labels?.[HASH] !== undefined);
    for (let count = owned.length; count < replicas; count += 1) {
      this.#serial += 1;
      this.#startPod(like, `web-new-${this.#serial}`);
    }
    this.server.update(placeOf(deployment), deployment.metadata, (object) => {
      const counts = { replicas, updatedReplicas: replicas, readyReplicas: replicas };
      object.status = { observedGeneration: object.metadata.generation, ...counts };
    });
  }

  /** A pod that is gone comes back, with the next free volume if its claim is gone too. */
  #keepStatefulSet(): void {
    for (const like of this.#storedPods) {
      const { name, namespace = '' } = like.metadata;
      if (this.server.find(PODS, like.metadata) !== undefined) continue;
      const claims = placeOf(this.before('PersistentVolumeClaim'));
      const metadata = { namespace, name: `data-${name}` };
      if (this.server.find(claims, metadata) === undefined) {
        this.server.put(claims, { metadata, spec: { volumeName: `${namespace}-${name.at(-1)}b` } });
      }
      this.#startPod(like, name);
    }
  }

  #report(): void {
    const timeMs = this.clock.wallMs();
    const pods = this.all('Pod');
    const gauges = pods.map(({ metadata: { name, namespace = '', uid } }): GaugePoint => {
      const seconds = this.clock.monoMs() / 1_000;
      const value = (uid === this.leakingUid ? 210 + 1.5 * seconds : 60) * MIB;
      const usage = {
        metadata: { name, namespace },
        timestamp: new Date(timeMs).toISOString(),
        containers: [{ name: 'web', usage: { memory: String(value) } }],
      };
      if (this.leakingUid !== null)
        this.server.put({ group: 'metrics.k8s.io', resource: 'pods' }, usage);
      const claim = { podUid: uid, podName: name, namespace, container: 'web' };
      return { claim, quantity: 'container.memory.working_set', timeMs, value };
    });
    const spans = (this.rate === null ? [] : pods).map(({ metadata }): TestSpan => {
      this.#serial += 1;
      return {
        trace: this.#serial,
        id: 1,
        kind: 'server',
        service: 'web',
        podUid: metadata.uid,
        startMs: timeMs - this.requestMs,
        durationMs: this.requestMs,
        weight: (this.rate ?? 0) / pods.length,
      };
    });
    this.operator.hear(
      this.leakingUid === null ? [] : gauges,
      this.etcd?.metrics(timeMs),
      spanRows(spans, this.#symbols),
    );
  }
}
