// SPDX-License-Identifier: Apache-2.0
/**
 * Notifies administrators of sources that are not heard. Any pod can become one, so the message is a warning, each
 * namespace causes it only once, and a receiver gets at most one a day.
 */
import { z } from 'zod';
import type { Clock, MonoMs } from '../../base/domain/runtime/clock.ts';
import { hashName } from '../../base/domain/runtime/hash-name.ts';
import { parseJson } from '../../base/domain/runtime/json.ts';
import {
  namespaceOfSource,
  SOURCES_UNHEARD,
  UNHEARD_ADVICE,
  type UnheardSource,
  unheardText,
} from '../../base/domain/telemetry/unheard.ts';
import { formats } from './formats/index.ts';
import { type Notifier, readReply } from './mail-room.ts';
import type { Notification } from './notification.ts';
import type { Receiver } from './receivers.ts';
import { isRouted } from './routing.ts';

/** After a start, every source has reported within this time, so that one message names them all. */
const SETTLE_MS = 120_000;
const RETRY_MS = 60_000;
const GAP_MS = 24 * 3_600_000;
/** Keeps the record of 16 receivers within one ConfigMap. */
const MAX_REMEMBERED = 512;

/** By receiver. `isOpen`: a pager has an alert that must be resolved. */
const recordSchema = z.record(
  z.string(),
  z.object({ namespaces: z.array(z.string()), sentAtMs: z.number(), isOpen: z.boolean() }),
);
type Sent = z.output<typeof recordSchema>;

export interface UnheardPorts {
  readonly clock: Clock;
  readonly notifier: Notifier;
  /** Keeps what was sent across restarts. Both methods may throw. */
  readonly record: { read(): Promise<string>; write(text: string): Promise<void> };
  /** The operator's Deployment, which the message is about. */
  readonly operator: { readonly kind: string; readonly namespace: string; readonly name: string };
}

export class UnheardNotifications {
  readonly #ports: UnheardPorts;
  #sent: Sent | null = null;
  #isStored = true;
  #hadSources: boolean | null = null;
  #dueAtMs: MonoMs = 0;

  /** One instance serves one term of leadership. */
  constructor(ports: UnheardPorts) {
    this.#ports = ports;
  }

  /** Sends what is due. @throws if the record cannot be read or written; a later call tries again */
  async round(sources: readonly UnheardSource[]): Promise<void> {
    const { clock, notifier, record } = this.#ports;
    if (this.#hadSources !== sources.length > 0) this.#dueAtMs = clock.monoMs() + SETTLE_MS;
    this.#hadSources = sources.length > 0;
    if (clock.monoMs() < this.#dueAtMs) return;
    this.#dueAtMs = clock.monoMs() + RETRY_MS;
    const { cluster, receivers } = await notifier.receivers();
    if (!receivers.some(({ format }) => sources.length > 0 || formats[format].isPager)) return;
    this.#sent ??= recordSchema.safeParse(parseJson(await record.read())).data ?? {};
    const sent = this.#sent;
    for (const receiver of receivers) {
      const before = Object.hasOwn(sent, receiver.name) ? sent[receiver.name] : undefined;
      const after = await this.#notify(receiver, cluster, sources, before);
      if (after === undefined) continue;
      sent[receiver.name] = after;
      this.#isStored = false;
    }
    if (!this.#isStored) await record.write(JSON.stringify(sent));
    this.#isStored = true;
  }

  /** Returns the new record of a receiver, if it has accepted a message. */
  async #notify(
    receiver: Receiver,
    cluster: string,
    sources: readonly UnheardSource[],
    before: Sent[string] = { namespaces: [], sentAtMs: -GAP_MS, isOpen: false },
  ): Promise<Sent[string] | undefined> {
    const { clock, notifier, operator } = this.#ports;
    const [format, nowMs] = [formats[receiver.format], clock.wallMs()];
    const send = async (notification: Notification): Promise<boolean> => {
      const key = format.isPager ? notification.id : '';
      const post = format.post(notification, receiver.address, key, nowMs);
      return readReply(format, post, await notifier.post(post)).kind === 'taken';
    };
    const message = this.#messageOf(cluster, sources);
    if (sources.length === 0)
      return before.isOpen && (await send({ ...message, news: 'Resolved' }))
        ? { ...before, isOpen: false }
        : undefined;
    const namespaces = [...new Set([...before.namespaces, ...sources.map(namespaceOfSource)])];
    const harm = { level: message.impactLevel, isUnattended: false };
    const isDue =
      namespaces.length > before.namespaces.length &&
      nowMs - before.sentAtMs >= GAP_MS &&
      isRouted(receiver, { namespace: operator.namespace, cause: message.cause, harm }, 'Found');
    if (!isDue) return undefined;
    const alerts = [{ kind: 'Found', endedAtMs: null, severity: message.severity }] as const;
    if (!(await send(format.renewEveryMs ? { ...message, alerts } : message))) return undefined;
    const isOpen = format.isPager === true;
    return { namespaces: namespaces.slice(-MAX_REMEMBERED), sentAtMs: nowMs, isOpen };
  }

  #messageOf(cluster: string, sources: readonly UnheardSource[]): Notification {
    const { kind, namespace, name } = this.#ports.operator;
    return {
      id: hashName('unheard', [cluster, namespace, name]),
      news: 'Found',
      severity: 'warning',
      impactLevel: 'None',
      cluster,
      namespace,
      workload: { kind, name },
      foundBy: 'Homeostat',
      cause: SOURCES_UNHEARD,
      headline: 'A source of telemetry is not heard',
      summary: unheardText(sources),
      impact: 'Homeostat misses failures that only these sources report.',
      response: 'This message is not repeated.',
      todo: UNHEARD_ADVICE,
      commands: [],
      evidence: [],
      doing: '',
      pods: [],
      incidents: [],
      isBack: false,
      startedAtMs: this.#ports.clock.wallMs(),
      endedAtMs: null,
      questions: [],
    };
  }
}
