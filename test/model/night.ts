// SPDX-License-Identifier: Apache-2.0
/** Notifications follow from Incidents alone: here those, the receivers and whole nights are made up. */

import type { ApiRequest } from '../../src/base/domain/cluster/cluster.ts';
import { noTracer } from '../../src/base/instrumentation/trace.ts';
import { NotificationController } from '../../src/control/notifications/controller.ts';
import type { Post, PostReply } from '../../src/control/notifications/notification.ts';
import { parseReceivers } from '../../src/control/notifications/receivers.ts';
import { watchedState } from '../../src/offline/backtest/watched-state.ts';
import { ModelApiServer } from '../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../src/offline/simulate/virtual-clock.ts';
import type { LoopPorts } from '../../src/operator/manager/ports.ts';
import { silentLog } from '../rig/silent-log.ts';
import { record } from '../unit/control/healing/execute/protocol/records.ts';

export const SECOND = 1_000;
export const MINUTE = 60 * SECOND;
export const HOUR = 60 * MINUTE;
export const INCIDENTS = { group: 'homeostat.dev', resource: 'incidents' } as const;
export const TAKEN: PostReply = { kind: 'taken', body: '' };

/** The policy that all Incidents name. */
export const POLICY = { name: 'leaks', namespace: 'shop' };
export const POLICIES = { group: 'homeostat.dev', resource: 'healingpolicies' } as const;

/** An Incident is called `name` in the shop, or `namespace/name`. */
const placeOf = (text: string) => {
  const [name = '', namespace = 'shop'] = text.split('/').toReversed();
  return { name, namespace };
};

interface Operator {
  readonly notices: NotificationController;
  readonly life: AbortController;
  isLeading: boolean;
}

interface Step {
  readonly minutes: number;
  readonly opens: boolean;
  readonly changesLeader: boolean;
}

/** Incidents that somebody else opens and closes, and operators that tell of them. */
export class Night {
  readonly clock: VirtualClock;
  readonly server: ModelApiServer;
  readonly posts: { readonly post: Post; readonly atMs: number }[] = [];
  readonly results: string[] = [];
  answer: (post: Post) => PostReply | Promise<PostReply> = () => TAKEN;
  /** How long a receiver takes for its answer. */
  answerMs = 0;
  /** Set it before an operator starts. */
  consoleUrl = '';
  /** A namespace in which the API server takes no status. */
  unwritable = '';
  /** The namespaces that a shard owns; `null`: there are no shards. Set it before an operator starts. */
  owned: Set<string> | null = null;
  #standby: Operator | null = null;
  file = parseReceivers('receivers: [{ name: all, webhook: { url: "http://receiver.test" } }]');
  #term = new AbortController();
  readonly #everyMs: number;
  readonly #policyUid: string;
  #count = 0;

  /** @param everyMs time between two rounds */
  constructor(everyMs = 10 * SECOND, startMs?: number) {
    this.clock = new VirtualClock(startMs);
    this.server = new ModelApiServer(this.clock);
    this.#everyMs = everyMs;
    this.server.put(POLICIES, {
      metadata: POLICY,
      spec: {
        targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
        triggers: [{ name: 'leak', memoryLeak: {} }],
        actions: [{ name: 'restart', restart: {} }],
      },
    });
    this.#policyUid = this.server.find(POLICIES, POLICY)?.metadata.uid ?? '';
    this.lead();
  }

  /** Lets the standby lead, or else a new operator, which knows only what is in the cluster. */
  lead(): void {
    this.#term.abort();
    const operator = this.#standby ?? this.#start();
    this.#standby = null;
    operator.isLeading = true;
    this.#term = operator.life;
    void this.#run(operator);
  }

  /** Starts an operator that does not lead yet. */
  standBy(): void {
    this.#standby = this.#start();
    void this.#run(this.#standby);
  }

  async #run({ notices, life: { signal }, isLeading }: Operator): Promise<void> {
    while (!signal.aborted && (isLeading || this.#standby?.notices === notices)) {
      if (isLeading) notices.round(signal);
      else notices.standBy();
      await this.clock.sleep(this.#everyMs, signal);
    }
  }

  #start(): Operator {
    const life = new AbortController();
    const { signal } = life;
    const port = this.server.portFor('operator');
    const ports = {
      clock: this.clock,
      state: watchedState(this.server),
      log: silentLog,
      tracer: noTracer,
      leadership: { mayWrite: () => !signal.aborted },
      shard: this.owned === null ? undefined : { namespaces: () => this.owned },
      events: { emit: () => undefined },
      observer: { notified: (_: string, result: string) => this.results.push(result) },
      cluster: {
        send: (request: ApiRequest) =>
          request.namespace === this.unwritable
            ? Promise.resolve({ kind: 'notSent', message: '' })
            : port.send(request),
      },
      notifier: {
        consoleUrl: this.consoleUrl,
        // Read late, so that the first round has the receivers that a test sets right after the start.
        receivers: () => Promise.resolve().then(() => this.file),
        post: async (post: Post) => {
          this.posts.push({ post, atMs: this.clock.monoMs() });
          if (this.answerMs > 0) await this.clock.sleep(this.answerMs, signal);
          return this.answer(post);
        },
      },
    } as unknown as LoopPorts;
    return {
      notices: new NotificationController(ports),
      life,
      isLeading: false,
    };
  }

  /** Sets the receivers, and how long a problem must be quiet. */
  sendTo(receivers: readonly object[], quiet = '10m'): void {
    this.file = parseReceivers(JSON.stringify({ quiet, receivers }));
  }

  /** Deletes an Incident. */
  delete(name: string): void {
    this.server.remove(INCIDENTS, placeOf(name));
  }

  /** Lets a restart wait for approval, or be over. */
  ask(incident: string, phase = 'AwaitingApproval', status: object = {}): void {
    const { namespace, name } = placeOf(incident);
    const { spec } = record();
    const actions = { group: INCIDENTS.group, resource: 'healingactions' };
    const place = { namespace, name: `restart-${name}` };
    this.server.put(actions, {
      metadata: this.server.find(actions, place)?.metadata ?? place,
      spec: { ...spec, mode: 'Approve', incidentRef: { name } },
      status: { phase, ...status },
    });
  }

  stop(): void {
    this.#term.abort();
  }

  /** Writes the status of one incident of a pod; a new one is made. */
  say(name: string, status: object, workload = 'web', spec: object = {}): void {
    const place = placeOf(name);
    const before = this.server.find(INCIDENTS, place);
    const now = new Date(this.clock.wallMs()).toISOString();
    const { closedAt: _, ...kept } = { openedAt: now, ...before?.status };
    this.server.put(INCIDENTS, {
      apiVersion: 'homeostat.dev/v1alpha1',
      kind: 'Incident',
      metadata: before?.metadata ?? place,
      spec: {
        detector: 'MemoryLeak',
        trigger: 'leak',
        policyRef: { name: 'leaks', uid: this.#policyUid, generation: 1 },
        subject: {
          workload: { apiVersion: 'apps/v1', kind: 'Deployment', name: workload, uid: workload },
          pod: { name: `pod-${place.name}`, uid: name },
          container: 'app',
          restartCount: 0,
        },
        ...(before?.spec ?? spec),
      },
      status: { ...kept, ...status },
    });
  }

  open(name: string, workload?: string): void {
    this.say(name, { state: 'Open', reason: 'Cooldown' }, workload);
  }

  close(name: string, state = 'Resolved'): void {
    const closedAt = new Date(this.clock.wallMs()).toISOString();
    this.say(name, { state, reason: 'Effective', closedAt });
  }

  closeAll(): void {
    for (const { metadata } of this.server.peek(INCIDENTS)) this.close(metadata.name);
  }

  /** Lets one more incident open or all close, perhaps another leader come, and some time pass. */
  async pass({ opens, changesLeader, minutes }: Step): Promise<void> {
    this.#count += 1;
    if (opens) this.open(`incident-${this.#count}`);
    else this.closeAll();
    if (changesLeader) this.lead();
    await this.clock.advance(minutes * MINUTE);
  }

  // biome-ignore lint/suspicious/noExplicitAny: JSON of three formats
  bodies(): any[] {
    return this.posts.map(({ post }) => post.body);
  }

  news(): readonly string[] {
    return this.bodies().map(({ news }) => news);
  }
}
