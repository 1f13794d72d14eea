// SPDX-License-Identifier: Apache-2.0
/** A database that crashes with all its clients, beside a workload that does not use it. */
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { trimmed } from '../../../src/kubernetes/objects/trimmed.ts';
import { type Json, timestamp } from '../../soak/cluster/objects.ts';
import { HTTP, OutageStage } from './outage-stage.ts';

const RECEIVERS = parseReceivers(`receivers:
  - { name: chat, webhook: { url: "http://chat.test" } }
  - { name: pager, minSeverity: error, pagerduty: { url: "http://pager.test", routingKey: ${'k'.repeat(32)} } }`);
const CLIENT = { ...HTTP, env: [{ name: 'DATABASE_URL', value: 'postgres://postgres:5432/shop' }] };
export const WITH_SECRET = { ...HTTP, envFrom: [{ secretRef: { name: 'database' } }] };
const SERVICES = { group: '', resource: 'services' };
const DATABASE = { ports: [{ containerPort: 5432 }] };

const logOf = (pod: string): string => {
  if (pod.startsWith('postgres')) return 'PANIC:  could not locate a valid checkpoint record';
  return pod.startsWith('static')
    ? "TypeError: Cannot read properties of undefined (reading 'port')"
    : 'Error: connect ECONNREFUSED postgres:5432';
};

interface Loop {
  readonly sinceMs: number;
  restarts: number;
  endedMs: number;
  backOffMs: number;
  isRepaired?: true;
}

export class StormStage extends OutageStage {
  readonly clients: readonly string[];
  readonly #client: object;
  readonly #loops = new Map<string, Loop>();

  constructor(clients: number, { readsLogs = true, client = CLIENT as object } = {}) {
    super([
      { name: 'outage', unavailable: {} },
      { name: 'crashes', crashLoop: {} },
    ]);
    this.clients = Array.from({ length: clients }, (_, index) => `client${index}`);
    this.#client = client;
    this.receivers = RECEIVERS;
    // As the real client does.
    this.intercept = (request) => {
      if (request.verb !== 'list' || request.resource !== 'pods' || request.isWhole)
        return undefined;
      const items = this.server.all(request).map((pod) => trimmed(request, pod));
      return { kind: 'ok', status: 200, body: { items } };
    };
    const readPodLog = async ({ pod }: Json): Promise<string> => {
      const loop = this.#loops.get(pod.replace(/-0$/, ''));
      return loop ? `${new Date(loop.endedMs).toISOString()} ${logOf(pod)}\n` : '';
    };
    if (readsLogs) this.surroundings = { readPodLog };
    for (const name of ['postgres', 'static', ...this.clients]) {
      this.workload(name, 1, name === 'postgres' ? { kind: 'StatefulSet' } : {});
      this.service(name, { app: name }, name === 'postgres' ? 5432 : 8080);
      this.#put(name);
    }
    // Otherwise their installation would be a recent change.
    for (const service of this.server.peek(SERVICES))
      service.metadata.creationTimestamp = timestamp(this.clock.wallMs() - 86_400_000);
    this.restart();
  }

  /** The alerts that the pager has opened. */
  get pages(): ReadonlySet<string> {
    const events = this.notified as readonly Json[];
    return new Set(
      events.flatMap((each) => (each.event_action === 'trigger' ? each.dedup_key : [])),
    );
  }

  get messages(): readonly Json[] {
    return (this.notified as readonly Json[]).filter(({ news }) => news);
  }

  crash(...names: readonly string[]): this {
    const sinceMs = this.clock.wallMs();
    for (const name of names) {
      const loop = { sinceMs, restarts: 0, endedMs: sinceMs, backOffMs: 10_000 };
      this.#loops.set(name, loop);
      this.#put(name, loop);
    }
    return this;
  }

  /** The database is back at once, and its clients when their back-off ends. */
  repair(clients = this.clients): this {
    for (const name of ['postgres', ...clients]) this.#loops.get(name)!.isRepaired = true;
    this.#loops.get('postgres')!.backOffMs = 0;
    return this;
  }

  /** Runs with the kubelet's back-off. */
  async play(seconds: number): Promise<this> {
    for (let left = seconds; left > 0; left -= 5) {
      const nowMs = this.clock.wallMs();
      for (const [name, loop] of this.#loops) {
        if (nowMs < loop.endedMs + loop.backOffMs) continue;
        if (loop.isRepaired) {
          this.#put(name, loop, true);
          this.#loops.delete(name);
          continue;
        }
        const backOffMs = Math.min(300_000, 2 * loop.backOffMs);
        this.#put(
          name,
          Object.assign(loop, { restarts: loop.restarts + 1, endedMs: nowMs, backOffMs }),
        );
      }
      await this.run(5);
    }
    return this;
  }

  #put(name: string, loop?: Loop, isUp = false): void {
    const container = { postgres: DATABASE, static: HTTP }[name] ?? this.#client;
    this.pod(`${name}-0`, { container, ...(loop && { status: this.#statusOf(loop, isUp) }) });
  }

  #statusOf({ sinceMs, restarts, endedMs }: Loop, isUp: boolean): Json {
    const now = timestamp(this.clock.wallMs());
    const [startedAt, finishedAt] = [endedMs - 2_000, endedMs].map(timestamp);
    const ready = isUp
      ? { status: 'True', lastTransitionTime: now }
      : { status: 'False', lastTransitionTime: timestamp(sinceMs) };
    const container = {
      name: 'app',
      restartCount: restarts + Number(isUp),
      state: isUp ? { running: { startedAt: now } } : { waiting: { reason: 'CrashLoopBackOff' } },
      lastState: { terminated: { reason: 'Error', exitCode: 1, startedAt, finishedAt } },
    };
    return { conditions: [{ type: 'Ready', ...ready }], containerStatuses: [container] };
  }
}
