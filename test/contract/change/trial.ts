// SPDX-License-Identifier: Apache-2.0
import type { ApiRequest } from '../../../src/base/domain/cluster/cluster.ts';
import { createMetrics } from '../../../src/base/instrumentation/metrics.ts';
import type { Notification } from '../../../src/control/notifications/notification.ts';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { healingPolicySpecSchema } from '../../../src/control/registered.ts';
import { refuse } from '../../../src/offline/simulate/answers.ts';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { isWrite } from '../../model/fault-port.ts';
import { say } from '../../model/people.ts';
import { ModelWorkload } from '../../model/workload.ts';
import type { Fixture, World } from './fixture.ts';

/** Where one of Homeostat's kinds is stored. */
export const own = (resource: string) => ({ group: 'homeostat.dev', resource });
export const NAMESPACES = { group: '', resource: 'namespaces' };
const POLICIES = own('healingpolicies');

const RECEIVERS = parseReceivers(
  'receivers: [{ name: all, webhook: { url: "http://hook.test" } }]',
);
/** Shared, because each registry starts collectors that cannot be stopped. */
const metrics = createMetrics();
/** Time for the operator to see the healthy workload, before it fails. */
const WARM_UP_SECONDS = 5;

/** One run of one fixture, controlled and observed only from outside the operator. */
export class Trial {
  readonly fixture: Fixture;
  readonly world: World;
  readonly notifications: readonly Notification[];
  /** What operators changed outside their own kinds, such as `create pods/eviction web-1` or `etcd remove`. */
  readonly writes: string[] = [];
  /** Whether every request for approval is approved at once. */
  approvesAll: boolean;
  refusesDryRuns = false;
  /** Called after each write, before the operator gets the response. */
  afterWrite: () => void = () => undefined;
  readonly #approved = new Set<string>();

  private constructor(fixture: Fixture, world: World, notifications: readonly Notification[]) {
    this.fixture = fixture;
    this.world = world;
    this.notifications = notifications;
    this.approvesAll = fixture.alwaysNeedsApproval === true;
    this.#interceptApiServer();
    this.#interceptEtcd();
    if (world.database)
      world.database.onCall = (call) => {
        this.writes.push(`database ${call}`);
        this.afterWrite();
      };
  }

  /** Runs `use` on a new world, and stops its operator afterwards. */
  static async run<T>(fixture: Fixture, use: (trial: Trial) => Promise<T>): Promise<T> {
    const notifications: Notification[] = [];
    metrics.registry.resetMetrics();
    const world = await fixture.create({
      metrics,
      notifier: {
        receivers: () => Promise.resolve(RECEIVERS),
        post: ({ body }) => {
          notifications.push(body as Notification);
          return Promise.resolve({ kind: 'taken', body: '' });
        },
      },
    });
    try {
      return await use(new Trial(fixture, world, notifications));
    } finally {
      world.model.operator.kill();
      world.stop?.();
    }
  }

  get server() {
    return this.world.model.server;
  }

  get operator() {
    return this.world.model.operator;
  }

  get seconds(): number {
    return this.world.model.clock.monoMs() / 1_000;
  }

  get policy(): ModelObject {
    return this.server.peek(POLICIES)[0] as ModelObject;
  }

  get workloadKind() {
    return { group: 'apps', resource: `${this.fixture.workload.kind.toLowerCase()}s` };
  }

  get workload(): ModelObject {
    return this.server.find(this.workloadKind, this.fixture.workload) as ModelObject;
  }

  /** The newest HealingAction, ReplicaHold or QuorumGroup of the workload. */
  get record(): ModelObject | undefined {
    const { record, workload } = this.fixture;
    return this.server
      .peek(own(record.resource))
      .findLast(({ spec }) => spec.workload.name === workload.name);
  }

  /** How often the change has reached its target. */
  get sent(): number {
    return this.writes.filter((write) => this.fixture.change.test(write)).length;
  }

  /** The reason that a user finds for an action that is not taken. */
  get reason(): string | undefined {
    const { record } = this;
    const { reason } = this.fixture.record;
    if (reason !== undefined) return record && reason(record);
    return this.server.peek(own('incidents')).at(-1)?.status?.reason;
  }

  get isAwaitingApproval(): boolean {
    return this.record?.status?.phase === 'AwaitingApproval';
  }

  /** Sums the series of a metric that have these labels. */
  async metric(name: string, labels: Readonly<Record<string, string>>): Promise<number> {
    const { values = [] } = (await metrics.registry.getSingleMetric(name)?.get()) ?? {};
    return values
      .filter((each) => Object.entries(labels).every(([key, text]) => each.labels[key] === text))
      .reduce((sum, { value }) => sum + value, 0);
  }

  /** Lets time pass, at most until `isDone`. */
  async wait(seconds: number, isDone = () => false): Promise<void> {
    const end = this.seconds + seconds;
    while (this.seconds < end && !isDone()) {
      await this.world.step();
      if (this.approvesAll && this.isAwaitingApproval) this.decide('Approve');
    }
  }

  /** Starts the failure that calls for the action. */
  async fail(): Promise<void> {
    await this.wait(WARM_UP_SECONDS);
    this.world.fail();
  }

  /** Answers the pending request for approval, once. */
  decide(decision: 'Approve' | 'Reject'): void {
    const record = this.record as ModelObject;
    const request = [record.metadata.uid, record.status.approval?.request].join();
    if (!this.#approved.has(request)) say(this.server, record, { decision });
    this.#approved.add(request);
  }

  editPolicy(change: Readonly<Record<string, unknown>>): void {
    this.server.update(POLICIES, this.policy.metadata, (policy) => {
      policy.spec = healingPolicySpecSchema.parse({ ...policy.spec, ...change });
      policy.metadata.generation += 1;
    });
  }

  setStepModes(mode: string): void {
    this.editPolicy({
      actions: this.policy.spec.actions.map((step: object) => ({ ...step, mode })),
    });
  }

  addPolicy(name: string, spec: object): void {
    const metadata = { name, namespace: this.fixture.workload.namespace };
    this.server.put(POLICIES, { metadata, spec: healingPolicySpecSchema.parse(spec) });
  }

  /** Adds a Deployment to the namespace. */
  addDeployment(name: string, replicas: number): ModelWorkload {
    const { namespace } = this.fixture.workload;
    const options = { kind: 'Deployment', namespace, name, replicas } as const;
    return new ModelWorkload(this.server, this.world.model.clock, options);
  }

  annotate(
    kind: typeof NAMESPACES,
    place: { readonly namespace?: string; readonly name: string },
    annotations: Readonly<Record<string, string>>,
  ): void {
    this.server.update(kind, place, ({ metadata }) => {
      metadata.annotations = { ...metadata.annotations, ...annotations };
    });
  }

  #interceptApiServer(): void {
    const handle = this.server.handle.bind(this.server);
    const describe = ({ verb, resource, subresource, name }: ApiRequest): string =>
      `${verb} ${subresource === undefined ? resource : `${resource}/${subresource}`} ${name}`;
    this.server.handle = (user, request) => {
      if (request.dryRun === true && this.refusesDryRuns)
        return refuse(400, 'BadRequest', 'admission webhook "policy.test" denied the request');
      const answer = handle(user, request);
      if (!user.startsWith('operator') || !isWrite(request) || request.dryRun === true)
        return answer;
      if (request.group !== POLICIES.group && request.resource !== 'secrets' && answer.status < 300)
        this.writes.push(describe(request));
      this.afterWrite();
      return answer;
    };
  }

  #interceptEtcd(): void {
    const adapter = this.world.etcd?.adapter;
    if (adapter === undefined) return;
    const { moveLeader, changeMembers } = adapter;
    const noted = <T>(write: string, response: T): T => {
      this.writes.push(`etcd ${write}`);
      this.afterWrite();
      return response;
    };
    Object.assign(adapter, {
      moveLeader: (...call) => noted('moveLeader', moveLeader(...call)),
      ...(changeMembers && {
        changeMembers: (...call) => noted(call[1].kind, changeMembers(...call)),
      }),
    } satisfies Partial<typeof adapter>);
  }
}
