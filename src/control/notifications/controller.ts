// SPDX-License-Identifier: Apache-2.0
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import { REPEAT_RESOLVED_MS } from './alerts.ts';
import { decidedRequests } from './decisions.ts';
import { Delivery } from './delivery.ts';
import { IncidentTracker } from './incident-tracker.ts';
import type { Notifier } from './mail-room.ts';
import { pendingRequests } from './pending-requests.ts';
import type { NotificationPorts } from './ports.ts';
import { problemsOf } from './problems.ts';
import { SentLog } from './sent-log.ts';

/** Time between two checks for messages to send. */
const INTERVAL_MS = 2_000;
/** How long the end of a leadership term waits for messages in flight. */
const DRAIN_MS = 2_000;
/** How long a deleted Incident is kept: while its resolution is repeated, and at most until delivery is given up. */
const KEPT_MS = { least: 2 * REPEAT_RESOLVED_MS, most: 25 * 3_600_000 } as const;
/** A standby cannot see whether the leader has sent the resolution, so it waits longer than a failover takes. */
const KEPT_ON_STANDBY_MS = 90_000;

/**
 * Notifies receivers outside the cluster, without ever blocking healing. Nothing is queued: the messages are derived
 * from the Incidents and their statuses, so a restart or a new leader neither repeats nor loses one. A message is
 * recorded only after the receiver has accepted it. If the operator is killed in between, the next leader sends it
 * again with the same id.
 */
export class NotificationController {
  readonly #ports: NotificationPorts;
  readonly #operatorNamespace: string;
  readonly #tracker: IncidentTracker;
  readonly #sentLog: SentLog;
  readonly #deliveries = new Map<string, Delivery>();
  #dueAtMs: MonoMs = Number.NEGATIVE_INFINITY;
  #pass: Promise<void> | null = null;

  constructor(ports: NotificationPorts, operatorNamespace = '') {
    this.#operatorNamespace = operatorNamespace;
    this.#ports = ports;
    this.#tracker = new IncidentTracker(ports);
    this.#sentLog = new SentLog(ports);
  }

  /** On the leader: starts sending what is due, without waiting. */
  round(signal: AbortSignal): void {
    const { notifier, log } = this.#ports;
    if (notifier === undefined || this.#pass !== null || !this.#isDue()) return;
    this.#pass = this.#begin(notifier, signal)
      .catch((error: unknown) =>
        log.error('notifications could not be processed', { error: String(error) }),
      )
      .finally(() => {
        this.#pass = null;
      });
  }

  /** On a standby: remembers the Incidents, in case one is deleted while there is no leader. */
  standBy(): void {
    if (this.#ports.notifier === undefined || !this.#isDue()) return;
    this.#tracker.update((_, ageMs) => ageMs < KEPT_ON_STANDBY_MS);
    this.#sentLog.retain([]);
  }

  /**
   * Resolves when every accepted message is recorded, or after a timeout: a slow receiver must not delay a failover.
   */
  async idle(): Promise<void> {
    const over = new AbortController();
    const drained = Promise.all([
      this.#pass,
      ...[...this.#deliveries.values()].map((each) => each.idle()),
    ]);
    await Promise.race([drained, this.#ports.clock.sleep(DRAIN_MS, over.signal)]);
    over.abort();
  }

  #isDue(): boolean {
    const nowMs = this.#ports.clock.monoMs();
    if (nowMs < this.#dueAtMs) return false;
    this.#dueAtMs = nowMs + INTERVAL_MS;
    return true;
  }

  async #begin(notifier: Notifier, signal: AbortSignal): Promise<void> {
    const file = await notifier.receivers();
    const sentLog = this.#sentLog;
    for (const [name, delivery] of this.#deliveries) {
      if (file.receivers.some((each) => each.name === name)) continue;
      delivery.round([], signal);
      this.#deliveries.delete(name);
    }
    if (file.receivers.length === 0) return;
    const incidents = this.#tracker.update(
      (each, ageMs) => ageMs < (sentLog.isUnresolved(each) ? KEPT_MS.most : KEPT_MS.least),
    );
    sentLog.retain(incidents);
    const { state } = this.#ports;
    const problems = problemsOf(incidents, pendingRequests(state), decidedRequests(state));
    const namespace = this.#operatorNamespace;
    const shared = {
      namespace,
      incidents: incidents.filter(
        ({ metadata, status }) => metadata.namespace === namespace && status.platform,
      ),
    };
    for (const receiver of file.receivers) {
      const delivery = this.#deliveries.getOrInsertComputed(
        receiver.name,
        () => new Delivery(this.#ports, { notifier, sentLog }, receiver, file),
      );
      delivery.configure(receiver, file);
      delivery.round(problems, signal, shared);
    }
  }
}
