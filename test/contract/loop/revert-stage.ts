// SPDX-License-Identifier: Apache-2.0
/** The real operator without telemetry, and modelled controllers. A pod crashes if it was created with a bad setting. */
import { createHash } from 'node:crypto';
import type { ApiRequest } from '../../../src/base/domain/cluster/cluster.ts';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { healingPolicySpecSchema } from '../../../src/control/registered.ts';
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import { isWrite } from '../../model/fault-port.ts';
import { installAdmission, installRevert, say } from '../../model/people.ts';
import { Cluster } from '../../soak/cluster/cluster.ts';
import { type Json, noteWrite } from '../../soak/cluster/objects.ts';
import { START_MS } from '../../soak/episode.ts';
import { type Connect, Operator, type Surroundings } from '../../soak/operator.ts';
import { type Export, viaCollector } from '../../soak/telemetry/collector.ts';

export const WEB = { namespace: 'shop', name: 'web' };
export const MAPS = { group: '', resource: 'configmaps' };
export const SERVICES = { group: '', resource: 'services' };
export const [GOOD, BAD] = ['hunter2-good', 'hunter2-bad'];
export const ours = (resource: string) => ({ group: 'homeostat.dev', resource });
export const incompressible = (bytes: number): string =>
  createHash('shake256', { outputLength: bytes }).update(String(bytes)).digest('base64');

export class RevertStage {
  readonly clock = new VirtualClock(START_MS);
  readonly cluster: Cluster = new Cluster(this.clock, {
    nodes: 3,
    provisionS: 60,
    programOf: (spec) => ({
      startS: this.startS(spec),
      isGateShut: this.isGateShut,
      isImageMissing: spec.containers[0].image.endsWith(':missing'),
      ...(this.crashes(spec) && { crashAfterS: 1 }),
    }),
  });
  readonly server = this.cluster.server;
  /** The operator's accepted writes. */
  readonly writes: ApiRequest[] = [];
  readonly messages: unknown[] = [];
  crashes = (_podSpec: Json): boolean => this.get(MAPS)?.data.URL !== GOOD;
  startS = (_podSpec: Json): number => 3;
  /** For the pods that are created from now on. */
  isGateShut = false;
  afterWrite = (_: ApiRequest): void => undefined;
  /** Called each second. */
  telemetry = (): readonly Export[] => [];
  isDenied = (_: ApiRequest): boolean => false;
  /** For the operators that start from now on. */
  surroundings: Partial<Surroundings> = {};
  connect: Connect = (around) => around;
  #operator: Operator | undefined;
  #epoch = 0;
  #checkpoint: readonly string[] | undefined;

  /** @param options `policy` goes over the spec of the policy, and `metadata` over that of the ConfigMap; `adjust` edits the workload */
  static async healthy({
    revert = {},
    policy,
    metadata: more,
    strategy,
    adjust,
    admissionPolicies,
    prepare,
  }: Json = {}) {
    const stage = new RevertStage();
    const { server } = stage;
    const labels = { app: 'web' };
    const metadata = { ...WEB, labels };
    server.put({ group: '', resource: 'namespaces' }, { metadata: { name: WEB.namespace } });
    installAdmission(server);
    installRevert(server, admissionPolicies);
    server.put(MAPS, { metadata: { ...metadata, ...more }, data: { URL: GOOD, LOG: 'a' } } as Json);
    server.put(SERVICES, { metadata, spec: { selector: labels, ports: [{ port: 80 }] } });
    const container = {
      name: 'app',
      image: 'web:1',
      envFrom: [{ configMapRef: { name: 'web' } }],
      readinessProbe: { periodSeconds: 1 },
      resources: { limits: { memory: '256Mi' } },
    };
    const workload = {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: {
        replicas: 3,
        selector: { matchLabels: labels },
        progressDeadlineSeconds: 600,
        strategy: strategy ?? {
          type: 'RollingUpdate',
          rollingUpdate: { maxSurge: 1, maxUnavailable: 0 },
        },
        template: { metadata: { labels }, spec: { containers: [container] } },
      },
    };
    adjust?.(workload, server);
    server.put({ group: 'apps', resource: `${workload.kind.toLowerCase()}s` }, workload);
    const spec = healingPolicySpecSchema.parse({
      mode: 'Auto',
      targets: [{ name: 'all', kind: workload.kind, selector: {} }],
      triggers: [
        { name: 'outage', unavailable: { after: '10s' } },
        { name: 'crashes', crashLoop: {} },
      ],
      actions: [
        { name: 'back', rollback: { startupGrace: '1s' } },
        { name: 'undo', revert: { healthyFor: '20s', ...revert } },
      ],
      verify: { initialDelay: '5s', window: '20s', interval: '5s' },
      ...policy,
    });
    server.put(ours('healingpolicies'), { metadata: WEB, spec });
    prepare?.(stage);
    await stage.run(90);
    return stage;
  }

  get(kind: typeof MAPS): Json {
    return this.server.find(kind, WEB);
  }

  get engine() {
    return this.#operator?.engine;
  }

  get records(): readonly Json[] {
    return this.server.peek(ours('healingactions'));
  }

  /** The status of the newest HealingAction. */
  get action(): Json {
    return this.records.at(-1)?.status;
  }

  get incident(): Json {
    return this.server.peek(ours('incidents')).at(-1)?.status;
  }

  /** Which of the user's objects were given new values, in order. */
  get changed(): readonly string[] {
    return this.writes
      .filter(({ group, resource }) => group !== 'homeostat.dev' && resource !== 'secrets')
      .filter(({ body }) => Object.keys(Object(body)).some((key) => key !== 'metadata'))
      .map(({ resource }) => resource);
  }

  edit(data: object, manager = 'kubectl-edit'): void {
    this.server.update(MAPS, WEB, (map: Json) => {
      Object.assign(map.data, data);
      noteWrite(map, { manager, fieldsV1: { 'f:data': {} } }, this.clock.wallMs());
    });
  }

  select(app: string): void {
    this.server.update(SERVICES, WEB, ({ spec }) => Object.assign(spec.selector, { app }));
  }

  restartPods(): void {
    const template = structuredClone(this.cluster.templateOf(WEB.name));
    const restartedAt = { 'kubectl.kubernetes.io/restartedAt': String(this.clock.wallMs()) };
    template.metadata.annotations = { ...template.metadata.annotations, ...restartedAt };
    this.cluster.edit('web', { template }, 'kubectl-rollout');
  }

  /** Edits the ConfigMap and restarts the pods, then waits for a request for approval. */
  async misconfigure(value = BAD, manager?: string): Promise<this> {
    this.edit({ URL: value }, manager);
    this.restartPods();
    return this.asked();
  }

  asked(): Promise<this> {
    return this.run(180, () => this.action?.phase === 'AwaitingApproval');
  }

  async decide(decision: 'Approve' | 'Reject' = 'Approve'): Promise<void> {
    const { length } = this.records;
    say(this.server, this.records.at(-1), { decision });
    await this.run(1_200, () => this.records[length - 1].status.finishedAt);
    await this.run(15);
  }

  /** The next operator starts a second later, and remembers nothing but perhaps the checkpoint. */
  kill({ savesCheckpoint = false } = {}): void {
    this.#checkpoint = savesCheckpoint ? this.#operator?.save() : undefined;
    this.#operator?.kill();
    this.#operator = undefined;
  }

  async run(seconds: number, isDone: () => unknown = () => false): Promise<this> {
    for (let left = seconds; left > 0 && !isDone(); left -= 1) {
      this.cluster.step();
      this.#operator ??= this.#start();
      await this.#operator.step(this.telemetry().map(viaCollector));
      await this.clock.advance(1_000);
    }
    return this;
  }

  #start(): Operator {
    const send = async (request: ApiRequest) => {
      if (this.isDenied(request))
        return {
          kind: 'refused',
          status: 403,
          reason: 'Forbidden',
          message: 'no',
          retryAfterMs: null,
        } as const;
      const reply = this.server.handle('homeostat', request);
      if (reply.kind !== 'ok' || !isWrite(request) || request.dryRun) return reply;
      this.writes.push(request);
      this.afterWrite(request);
      return reply;
    };
    const receivers = parseReceivers(
      'receivers: [{ name: all, webhook: { url: "http://chat.test" } }]',
    );
    const notifier = {
      receivers: async () => receivers,
      post: async (message: unknown) => {
        this.messages.push(message);
        return { kind: 'taken', body: '' } as const;
      },
    };
    const complain = (message: string) => {
      throw new Error(message);
    };
    const around = { cluster: this.cluster, port: { send }, scrapes: null, storesPlots: false };
    return new Operator(
      this.connect({
        ...around,
        notifier,
        complain,
        readMigrationLog: async () => '',
        ...this.surroundings,
      }),
      ++this.#epoch,
      this.#checkpoint,
    );
  }
}
