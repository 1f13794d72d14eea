// SPDX-License-Identifier: Apache-2.0
/** The real operator without telemetry, on a virtual clock. A test writes the objects that controllers and kubelets would. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import type { Incident } from '../../../src/api/incident.ts';
import type { ApiReply, ApiRequest } from '../../../src/base/domain/cluster/cluster.ts';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { healingPolicySpecSchema } from '../../../src/control/registered.ts';
import { parseIncident } from '../../../src/kubernetes/objects/parse-incident.ts';
import { scan } from '../../../src/offline/scan/scan.ts';
import type { Source } from '../../../src/offline/scan/source.ts';
import { ModelApiServer, PODS } from '../../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import { DEPLOYMENTS, type Json, timestamp } from '../../soak/cluster/objects.ts';
import { START_MS } from '../../soak/episode.ts';
import { Operator, type Surroundings } from '../../soak/operator.ts';
import { viaCollector } from '../../soak/telemetry/collector.ts';

const TARGETS = parse(
  readFileSync(new URL('../../../examples/policies/recommended.yaml', import.meta.url), 'utf8'),
).spec.targets;
const namespace = 'shop';
const ours = (resource: string) => ({ group: 'homeostat.dev', resource });
const core = (resource: string) => ({ group: '', resource });
export const HTTP = { ports: [{ name: 'http', containerPort: 8080 }] };

/** How a pod differs from one that has been Ready for a day, and took five seconds to start. */
export interface PodState {
  /** It was created so many seconds ago, and has not been Ready since. */
  readonly ageS?: number;
  readonly container?: Json;
  readonly labels?: Json;
  readonly nodeSelector?: Json;
  readonly unschedulable?: string;
  /** Of its container. */
  readonly waiting?: readonly [reason: string, message?: string];
  readonly lastTermination?: string;
  /** Merged into its status. */
  readonly status?: Json;
}

export class OutageStage {
  readonly clock = new VirtualClock(START_MS);
  readonly server = new ModelApiServer(this.clock, { unaudited: true });
  readonly requests: ApiRequest[] = [];
  readonly complaints: string[] = [];
  /** Reads of Events are refused. */
  hidesEvents = false;
  /** Answers a request in the place of the API server. */
  intercept: (request: ApiRequest) => ApiReply | undefined = () => undefined;
  receivers = parseReceivers('receivers: []');
  readonly notified: unknown[] = [];
  /** Its Events and log lines. */
  readonly outputs: unknown[] = [];
  /** Takes effect with the next `restart`. */
  surroundings: Partial<Surroundings> = {};
  #operator: Operator | undefined;
  #serial = 0;

  constructor(triggers: readonly object[] = [{ name: 'outage', unavailable: {} }]) {
    this.server.put(core('namespaces'), { metadata: { name: namespace } });
    const spec = healingPolicySpecSchema.parse({
      mode: 'Auto',
      targets: TARGETS,
      triggers,
      actions: [
        { name: 'back', rollback: {} },
        { name: 'restart', restart: {} },
      ],
    });
    this.server.put(ours('healingpolicies'), { metadata: { name: 'all', namespace }, spec });
    this.restart();
  }

  restart(): void {
    const { clock, server } = this;
    this.stop();
    const send = async (request: ApiRequest) => {
      this.requests.push(request);
      return request.resource === 'events' && this.hidesEvents
        ? ({
            kind: 'refused',
            status: 403,
            reason: 'Forbidden',
            message: 'no',
            retryAfterMs: null,
          } as const)
        : (this.intercept(request) ?? server.handle('homeostat', request));
    };
    const around = {
      cluster: { clock, server, onChange: server.onChange.bind(server) },
      port: { send },
      scrapes: null,
      notifier: {
        receivers: async () => this.receivers,
        post: async ({ body }: { readonly body: unknown }) => {
          this.notified.push(body);
          return { kind: 'taken', body: '' } as const;
        },
      },
      complain: (message: string) => this.complaints.push(message),
      onOutput: (...output: unknown[]) => this.outputs.push(output),
      storesPlots: false,
      readMigrationLog: async () => '',
      platformKinds: ['certificates.cert-manager.io'],
    };
    this.#operator = new Operator({ ...around, ...this.surroundings }, ++this.#serial);
  }

  stop(): void {
    this.#operator?.kill();
  }

  get engine(): Operator['engine'] {
    return this.#operator!.engine;
  }

  get checkpoint(): readonly string[] {
    return this.#operator?.save() ?? [];
  }

  async run(
    seconds: number,
    telemetry: () => Parameters<Operator['step']>[0] = () => [],
  ): Promise<this> {
    for (let left = seconds; left > 0; left -= 5) {
      await this.#operator?.step(telemetry().map(viaCollector));
      await this.clock.advance(5_000);
    }
    return this;
  }

  /** What `homeostat scan` makes of the objects as they are now. */
  scan() {
    const list: Source['list'] = async ({ type }, take) => {
      for (const each of this.server.all(type)) take(each);
      return null;
    };
    return scan({ list }, { nowMs: this.clock.wallMs(), afterMs: 60_000, needs: [] });
  }

  get incidents(): readonly Incident[] {
    return this.server.all(ours('incidents')).flatMap((raw) => parseIncident(raw) ?? []);
  }

  /** Creates or changes a workload. Its pods name it as their controller, without a ReplicaSet. */
  workload(name: string, replicas: number, { kind = 'Deployment', status = {} }: Json = {}): this {
    const place = { ...DEPLOYMENTS, resource: `${kind.toLowerCase()}s` };
    const fields = {
      spec: { replicas, selector: { matchLabels: { app: name } } },
      status: { observedGeneration: 1, ...status },
    };
    if (this.server.find(place, { namespace, name }))
      this.server.update(place, { namespace, name }, (each) => Object.assign(each, fields));
    else
      this.server.put(place, {
        apiVersion: 'apps/v1',
        kind,
        metadata: { name, namespace },
        ...fields,
      });
    return this;
  }

  /** Creates or changes a pod of the workload that its name begins with. */
  pod(name: string, state: PodState = {}): this {
    const { ageS, unschedulable, container = HTTP } = state;
    const app = name.replace(/-\d+$/, '');
    const owner = this.#find(app);
    const createdMs = this.clock.wallMs() - 1_000 * (ageS ?? 86_400);
    const fields = {
      spec: {
        nodeSelector: state.nodeSelector,
        nodeName: unschedulable ? undefined : 'node-1',
        containers: [{ name: 'app', ...container }],
      },
      status: { ...this.#statusOf(state, createdMs), ...state.status },
    };
    if (!this.server.find(PODS, { namespace, name })) {
      const {
        kind,
        metadata: { uid },
      } = owner;
      const ownerReferences = [{ apiVersion: 'apps/v1', kind, name: app, uid, controller: true }];
      const metadata = {
        name,
        namespace,
        ownerReferences,
        creationTimestamp: timestamp(createdMs),
      };
      this.server.put(PODS, { metadata, ...fields });
    }
    const labels = { app, 'pod-template-hash': 'a', ...state.labels };
    this.server.update(PODS, { namespace, name }, (pod) => {
      Object.assign(pod, fields);
      Object.assign(pod.metadata, { labels });
    });
    return this;
  }

  /** Adds an Event about a pod or a workload. */
  event(name: string, reason: string, message: string): this {
    const involvedObject = { uid: this.#find(name).metadata.uid };
    const metadata = { name: `event-${++this.#serial}`, namespace };
    const lastTimestamp = timestamp(this.clock.wallMs() + 1_000 * this.#serial);
    const event = { metadata, involvedObject, reason, message, lastTimestamp };
    this.server.put(core('events'), event);
    return this;
  }

  /** Adds a node whose label `pool` is its name. */
  node(name: string, ...taints: readonly string[]): this {
    const spec = { taints: taints.map((key) => ({ key, effect: 'NoSchedule' })) };
    this.server.put(core('nodes'), { metadata: { name, labels: { pool: name } }, spec });
    return this;
  }

  service(name: string, selector: Json, ...targets: readonly (number | string)[]): this {
    const ports = targets.map((targetPort) => ({ port: 80, targetPort }));
    if (this.server.find(core('services'), { namespace, name }))
      this.server.remove(core('services'), { namespace, name });
    this.server.put(core('services'), { metadata: { name, namespace }, spec: { selector, ports } });
    return this;
  }

  #find(name: string): Json {
    return [
      PODS,
      DEPLOYMENTS,
      ...['statefulsets', 'daemonsets'].map((resource) => ({ ...DEPLOYMENTS, resource })),
    ]
      .map((kind) => this.server.find(kind, { namespace, name }))
      .find(Boolean);
  }

  #statusOf({ ageS, unschedulable, waiting, lastTermination }: PodState, createdMs: number): Json {
    const since = timestamp(createdMs);
    if (unschedulable) {
      const refusal = { status: 'False', reason: 'Unschedulable', message: unschedulable };
      return { phase: 'Pending', conditions: [{ type: 'PodScheduled', ...refusal }] };
    }
    const ready =
      ageS === undefined
        ? { status: 'True', lastTransitionTime: timestamp(createdMs + 5_000) }
        : { status: 'False', reason: 'ContainersNotReady', lastTransitionTime: since };
    const terminated = { reason: lastTermination, finishedAt: timestamp(this.clock.wallMs()) };
    const container = {
      name: 'app',
      restartCount: lastTermination ? 4 : 0,
      state: waiting
        ? { waiting: { reason: waiting[0], message: waiting[1] } }
        : { running: { startedAt: since } },
      lastState: lastTermination ? { terminated } : {},
    };
    return {
      phase: waiting && !lastTermination ? 'Pending' : 'Running',
      conditions: [{ type: 'Ready', ...ready }],
      containerStatuses: [container],
    };
  }
}
