// SPDX-License-Identifier: Apache-2.0

import type { Told } from '../../api/incident.ts';
import { isSameStatus } from '../../kubernetes/client/write-status.ts';
import { recordNotification } from '../incidents/writer.ts';
import type { NotificationPorts } from './ports.ts';
import type { IncidentGroup, TrackedIncident } from './problems.ts';

const WRITE_AGAIN_MS = 1_000;

/** What was sent to one receiver about a problem, and the Incident that records it. */
export interface SentEntry {
  readonly lastSent: Told;
  readonly holder: TrackedIncident;
}

const timeOf = ({ lastSent }: SentEntry): number => Date.parse(lastSent.time);

/** Records what was sent to each receiver about each problem, in `status.notices` of one of its Incidents. */
export class SentLog {
  readonly #ports: Pick<NotificationPorts, 'cluster' | 'clock'>;
  /** Writes that the watch has not shown yet, or never will because the Incident is deleted; by uid and receiver. */
  readonly #written = new Map<string, Map<string, Told | undefined>>();

  constructor(ports: Pick<NotificationPorts, 'cluster' | 'clock'>) {
    this.#ports = ports;
  }

  /** Returns the newest entry of a receiver, if any. On a tie, an Incident that still exists wins. */
  entryOf({ incidents }: IncidentGroup, receiver: string): SentEntry | null {
    const entries = incidents.flatMap((holder) => {
      const lastSent = this.#recordedIn(holder).get(receiver);
      return lastSent === undefined ? [] : [{ lastSent, holder }];
    });
    const exists = ({ holder }: SentEntry): number => (holder.isDeleted ? 0 : 1);
    return (
      entries.toSorted((a, b) => timeOf(a) - timeOf(b) || exists(a) - exists(b)).at(-1) ?? null
    );
  }

  /** Returns whether a receiver was notified of an Incident's problem, or may have an alert open, but not of its resolution. */
  isUnresolved(tracked: TrackedIncident): boolean {
    const all = [...this.#recordedIn(tracked).values()];
    return all.some(
      (lastSent) =>
        (lastSent?.news ?? lastSent?.thread) !== undefined && lastSent?.news !== 'Resolved',
    );
  }

  #recordedIn({ metadata, status }: TrackedIncident): ReadonlyMap<string, Told | undefined> {
    return new Map([
      ...Object.entries(status.notices ?? {}),
      ...(this.#written.get(metadata.uid) ?? []),
    ]);
  }

  #remember(
    { metadata: { uid } }: TrackedIncident,
    receiver: string,
    lastSent: Told | undefined,
  ): void {
    this.#written.getOrInsert(uid, new Map()).set(receiver, lastSent);
  }

  /** Moves an entry out of a deleted Incident, where it would otherwise stay unresolved. */
  move(
    entry: SentEntry,
    to: TrackedIncident,
    receiver: string,
    signal: AbortSignal,
  ): Promise<void> {
    this.#remember(entry.holder, receiver, undefined);
    return this.write({ lastSent: entry.lastSent, holder: to }, receiver, signal);
  }

  /** Forgets writes to Incidents that are not in the list, and writes that the watch now shows. */
  retain(incidents: readonly TrackedIncident[]): void {
    if (this.#written.size === 0) return;
    const byUid = new Map(incidents.map((each) => [each.metadata.uid, each]));
    for (const [uid, entries] of this.#written) {
      const tracked = byUid.get(uid);
      for (const [receiver, lastSent] of entries)
        if (isSameStatus(tracked?.status.notices?.[receiver], lastSent)) entries.delete(receiver);
      if (tracked === undefined || entries.size === 0) this.#written.delete(uid);
    }
  }

  /** Writes an entry with one attempt, for a message that must not wait for the API server. */
  async writeOnce({ lastSent, holder }: SentEntry, receiver: string): Promise<void> {
    this.#remember(holder, receiver, lastSent);
    await recordNotification(this.#ports.cluster, holder.metadata, receiver, lastSent);
  }

  /** Writes an entry, retrying until the API server accepts or permanently refuses it. */
  async write(
    { lastSent, holder }: SentEntry,
    receiver: string,
    signal: AbortSignal,
  ): Promise<void> {
    const { cluster, clock } = this.#ports;
    this.#remember(holder, receiver, lastSent);
    if (holder.isDeleted) return;
    for (;;) {
      const reply = await recordNotification(cluster, holder.metadata, receiver, lastSent);
      const isOver = reply.kind === 'ok' || (reply.kind === 'refused' && reply.status < 429);
      if (isOver || signal.aborted) return;
      await clock.sleep(WRITE_AGAIN_MS, signal);
    }
  }
}
