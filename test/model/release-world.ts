// SPDX-License-Identifier: Apache-2.0
/**
 * One workload with seeded requests, the real comparison and status writer, and the real gate, on a virtual clock. The
 * test plays the workload's controller.
 */
import { VERDICTS } from '../../src/api/release-verdict.ts';
import type { EventSink } from '../../src/base/domain/cluster/cluster.ts';
import { collectionOf } from '../../src/base/domain/cluster/workload-kinds.ts';
import { Cluster } from '../../src/cli/cluster.ts';
import { type GateRequest, waitForVerdict } from '../../src/cli/gate/wait.ts';
import { healingPolicySpecSchema } from '../../src/control/registered.ts';
import { ReleaseVerdicts } from '../../src/control/status/release-verdicts.ts';
import { Targets } from '../../src/kubernetes/cache/targets.ts';
import type { ApiRequest } from '../../src/kubernetes/client/transport/transport.ts';
import { watchedState } from '../../src/offline/backtest/watched-state.ts';
import { ModelApiServer, type ModelObject } from '../../src/offline/simulate/api-server.ts';
import { inProcessAnalysis } from '../../src/offline/simulate/in-process-analysis.ts';
import { VirtualClock } from '../../src/offline/simulate/virtual-clock.ts';
import { silentLog } from '../rig/silent-log.ts';
import { type Behaviour, type Setting, Watched } from '../unit/analysis/watched.ts';
import { CannedTransport, type Refusal } from '../unit/cli/canned-cluster.ts';

const WEB = { namespace: 'shop', name: 'web' };
const SETS = { group: 'apps', resource: 'replicasets' };
/** Where its policy lives. */
export const POLICIES = { group: 'homeostat.dev', resource: 'healingpolicies' };

interface Options extends Setting {
  readonly kind?: 'Deployment' | 'StatefulSet' | 'Rollout';
  readonly trigger?: object;
}

/** It begins with two pods of `v1`, a day old. */
export class ReleaseWorld {
  readonly clock = new VirtualClock();
  readonly server = new ModelApiServer(this.clock);
  readonly events: Parameters<EventSink['emit']>[0][] = [];
  readonly progress: string[] = [];
  /** What the pods of each template do. */
  readonly behaviour: Record<string, Behaviour> = {};
  /** For the gate. */
  refusals: readonly Refusal[] = [];
  /** The first leads. */
  replicas: ReleaseVerdicts[];
  web: Watched;
  readonly #state = watchedState(this.server);
  readonly #targets = new Targets();
  readonly #type;
  #revision = 0;

  constructor({ kind = 'Deployment', trigger = { errorRate: {} }, ...setting }: Options = {}) {
    this.#type = { ...collectionOf(kind), kind, namespaced: true };
    const apiVersion = `${this.#type.group}/${this.#type.version}`;
    const workload = { ...WEB, apiVersion, kind, uid: 'web' };
    this.web = new Watched([], { ...setting, workload, startMs: this.clock.wallMs() });
    this.server.put(this.#type, { metadata: { ...WEB, uid: 'web' }, spec: {}, status: {} });
    this.#setTemplate('v1');
    const spec = healingPolicySpecSchema.parse({
      targets: [{ name: 'web', apiVersion, kind, resourceName: 'web' }],
      triggers: [{ name: 'trigger', ...trigger }],
      actions: [{ name: 'back', rollback: {} }],
    });
    this.server.put(POLICIES, { metadata: WEB, spec });
    this.replicas = [this.newReplica()];
  }

  /** A status writer. All share the engine of `web`, as replicas share the telemetry. */
  newReplica(): ReleaseVerdicts {
    return new ReleaseVerdicts({
      clock: this.clock,
      state: this.#state,
      log: silentLog,
      analysis: inProcessAnalysis(this.web.engine, this.clock),
      cluster: this.server.portFor('operator'),
      events: { emit: (event) => this.events.push(event) },
    });
  }

  /** Replaces all replicas with one that remembers nothing. */
  restart(): void {
    const { pods } = this.web;
    this.web = new Watched([], { startMs: this.clock.wallMs() }).remove('a', 'b');
    for (const [uid, facts] of pods) this.web.put(uid, facts);
    this.replicas = [this.newReplica()];
  }

  /** Starts a pod of a template, and removes the others unless it is a canary. */
  release(template: string, { isCanary = false } = {}): void {
    this.#setTemplate(template);
    if (!isCanary) this.web.remove(...this.web.pods.keys());
    this.web.put(`${template}-${this.#revision}`, { templateHash: template });
  }

  edit(change: (workload: ModelObject) => unknown): void {
    this.server.update(this.#type, WEB, change);
  }

  /** The stored releases, newest first. */
  get releases() {
    return this.#state.verdicts()[0]?.status.releases ?? [];
  }

  async pass(seconds: number): Promise<void> {
    for (let left = seconds; left > 0; left -= 5) {
      await this.clock.advance(5_000);
      this.web.run(5, ({ templateHash }) => this.behaviour[templateHash] ?? {});
      const watched = this.#targets.refresh(this.#state, this.#state.takeChanges());
      for (const each of this.replicas) each.round(watched);
      await this.clock.advance(0);
      for (const { run } of this.replicas[0]?.tasks(watched) ?? []) await run();
    }
  }

  /** Starts the gate. The function that it returns lets time pass until the gate has ended. */
  startGate(request: Partial<GateRequest> = {}) {
    const send = (sent: ApiRequest) => {
      const objects = this.server
        .everything()
        .map((each) => ({ in: each.resource, object: { ...each.object } }));
      const pages = {
        '/apis/homeostat.dev/v1alpha1': { resources: [{ name: VERDICTS.resource }] },
      };
      return new CannedTransport(objects, this.refusals, pages).request(sent);
    };
    const cluster = new Cluster({ request: send } as Cluster['transport'], { ...WEB, server: '' });
    const state = { isOver: false };
    const result = waitForVerdict(cluster, this.clock, {
      type: this.#type,
      name: 'web',
      timeoutMs: 900_000,
      allowsNoTraffic: false,
      program: 'homeostat',
      progress: (text) => this.progress.push(text),
      ...request,
    }).finally(() => Object.assign(state, { isOver: true }));
    return async () => {
      await this.clock.advance(0);
      while (!state.isOver) await this.pass(5);
      return result;
    };
  }

  gate(request: Partial<GateRequest> = {}) {
    return this.startGate(request)();
  }

  #setTemplate(template: string): void {
    this.#revision += 1;
    const { kind } = this.#type;
    const [revision, hash] =
      kind === 'Rollout'
        ? ['rollout.argoproj.io/revision', 'rollouts-pod-template-hash']
        : ['deployment.kubernetes.io/revision', 'pod-template-hash'];
    const annotations = { [revision]: String(this.#revision) };
    const ownerReferences = [{ apiVersion: '', kind, name: 'web', uid: 'web', controller: true }];
    const labels = { [hash]: template };
    const metadata = { ...WEB, name: `web-${template}`, annotations, labels, ownerReferences };
    if (kind !== 'StatefulSet') this.server.put(SETS, { metadata });
    this.edit((workload) => {
      const generation = this.#revision;
      Object.assign(workload.metadata, { generation }, kind !== 'StatefulSet' && { annotations });
      workload.spec.template = { metadata: { labels } };
      workload.status = { observedGeneration: generation, updatedReplicas: 1 };
      if (kind === 'StatefulSet') workload.status.updateRevision = template;
    });
  }
}
