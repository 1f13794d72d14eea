// SPDX-License-Identifier: Apache-2.0

import type { Incident, Violation } from '../../api/incident.ts';
import { SHARD_LABEL } from '../../base/domain/cluster/shards.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { timeText } from '../../base/domain/runtime/clock.ts';
import { policyUidsOf } from '../incidents/unwatched.ts';
import type { NotificationPorts } from './ports.ts';
import { closedMs, type TrackedIncident } from './problems.ts';

const hasStatus = (each: Incident | Violation): each is TrackedIncident =>
  each.status !== undefined;

/**
 * Tracks the Incidents for notifications. Deleting an Incident also deletes the record of what was sent, so it is kept
 * here, as resolved, until the receivers are notified of its end. A standby keeps it too, long enough for a failover.
 */
export class IncidentTracker {
  readonly #ports: Pick<NotificationPorts, 'state' | 'clock' | 'shard'>;
  #live: ReadonlyMap<string, TrackedIncident> = new Map();
  #policies: ReadonlySet<string> = new Set();
  readonly #deleted = new Map<
    string,
    { readonly tracked: TrackedIncident; readonly atMs: UnixMs }
  >();

  constructor(ports: Pick<NotificationPorts, 'state' | 'clock' | 'shard'>) {
    this.#ports = ports;
  }

  /** Reads the watch caches. @param isNeeded whether to keep an Incident that was deleted `ageMs` ago */
  update(
    isNeeded: (tracked: TrackedIncident, ageMs: number) => boolean,
  ): readonly TrackedIncident[] {
    const { state, clock, shard } = this.#ports;
    const nowMs = clock.wallMs();
    const policies = policyUidsOf(state);
    const live = new Map<string, TrackedIncident>();
    for (const each of [...state.incidents(), ...state.violations()].filter(hasStatus)) {
      // Only a policy that was seen counts as deleted: its watch may not have begun.
      const policyUid = 'policyRef' in each.spec ? each.spec.policyRef.uid : '';
      const isPolicyDeleted =
        !policies.has(policyUid) &&
        (this.#live.get(each.metadata.uid)?.isPolicyDeleted === true ||
          this.#policies.has(policyUid));
      live.set(each.metadata.uid, { ...each, isPolicyDeleted });
      this.#deleted.delete(each.metadata.uid);
    }
    for (const [uid, tracked] of this.#live) {
      if (live.has(uid)) continue;
      const status = {
        ...tracked.status,
        ...({ state: 'Resolved', reason: 'Deleted', message: 'the Incident was deleted' } as const),
        outcome: tracked.status.outcome ?? 'NoLongerObserved',
        closedAt: timeText(Math.min(nowMs, closedMs(tracked))),
      };
      this.#deleted.set(uid, { tracked: { ...tracked, status, isDeleted: true }, atMs: nowMs });
    }
    this.#live = live;
    this.#policies = policies;
    for (const [uid, { tracked, atMs }] of this.#deleted) {
      // The Incidents of a namespace that went to another shard are not resolved: that shard reports on them.
      // Those of the platform have a label, and stay with their shard.
      const hasMoved =
        shard?.namespaces().has(tracked.metadata.namespace) === false &&
        tracked.metadata.labels?.[SHARD_LABEL] === undefined;
      if (hasMoved || !isNeeded(tracked, nowMs - atMs)) this.#deleted.delete(uid);
    }
    return [...[...this.#deleted.values()].map(({ tracked }) => tracked), ...live.values()];
  }
}
