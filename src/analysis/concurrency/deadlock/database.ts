// SPDX-License-Identifier: Apache-2.0
/**
 * Deadlocks that PostgreSQL broke itself, by aborting one transaction with SQLSTATE 40P01. One such error is proof.
 * Nothing is stuck afterwards, so there is no blocker to restart.
 */

import type { ConcurrencyFinding } from '../../../base/domain/evidence/concurrency.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { evaluationsSince } from '../../symptoms/crashes.ts';
import type { Finding, WorkloadView } from '../../triggers/symptom.ts';
import { ObservationStore } from '../observation/observation-store.ts';
import type { ObservedRequest } from '../observation/observed.ts';
import { explain, partnerOf, type Waiter, waitersOf } from './lock-order.ts';

/** The spans of the other transaction may come from another pod, an export or two apart. */
const PAIRING_MS = 10_000;
/** Deadlocks occur at random, so a shorter pause does not mean that they have stopped. */
export const CALM_MS = 300_000;
/** A workload that had a deadlock within this time does not count as free of them before a release. */
const HISTORY_MS = 86_400_000;
const MAX = { victims: 256, waiters: 1_024, causes: 12 };

type Arrived = Waiter & { readonly atMs: UnixMs };

/** The deadlocks between one pair of routes. */
interface RoutePairDeadlocks {
  readonly finding: ConcurrencyFinding;
  readonly traceIds: readonly string[];
  readonly count: number;
  /** When a pod of each template last had such a deadlock. */
  readonly templates: ReadonlyMap<string, UnixMs>;
}

const waitedMs = ({ wanted }: Waiter): number => wanted.endMs - wanted.startMs;

export class DatabaseDeadlocks {
  readonly #causes = new Map<string, RoutePairDeadlocks>();
  #victims: readonly (Arrived & { readonly template: string })[] = [];
  #waiters: readonly Arrived[] = [];
  #cursor = 0;
  #firstStatementMs: UnixMs | undefined;
  #lastDeadlockMs = Number.NEGATIVE_INFINITY;
  #episode: { readonly sinceMs: UnixMs; readonly quietBeforeMs: number } | null = null;

  /** Returns `null` while there are no deadlocks. */
  look(view: WorkloadView, nowMs: UnixMs): Finding | null {
    const { requests, cursor } = view
      .use(ObservationStore)
      .read(view.workload, nowMs)
      .finished(this.#cursor);
    this.#cursor = cursor;
    this.#collect(requests, view, nowMs);
    this.#pair(nowMs);
    // A rollback clears a finding at once. A new pod of the same template does not.
    for (const [subject, { templates }] of this.#causes) {
      const isCurrent = view.containers.some(
        ({ templateHash }) => nowMs - (templates.get(templateHash) ?? 0) <= CALM_MS,
      );
      if (!isCurrent) this.#causes.delete(subject);
    }
    if (this.#causes.size + this.#victims.length === 0) this.#episode = null;
    return this.#report(view, nowMs);
  }

  #collect(requests: readonly ObservedRequest[], view: WorkloadView, nowMs: UnixMs): void {
    if (requests.some(({ steps }) => steps.some(({ kind }) => kind === 'database')))
      this.#firstStatementMs ??= nowMs;
    const arrived = requests.flatMap(waitersOf).map((each) => ({ ...each, atMs: nowMs }));
    const victims = arrived.flatMap((each) => {
      if (each.wanted.conflict !== 'deadlock') return [];
      const pod = view.containers.find(({ ref }) => ref.pod.uid === each.request.podUid);
      return pod === undefined ? [] : [{ ...each, template: pod.templateHash }];
    });
    this.#victims = [...this.#victims, ...victims].slice(0, MAX.victims);
    this.#waiters = [...this.#waiters, ...arrived]
      .filter(({ atMs, wanted }) => nowMs - atMs <= 2 * PAIRING_MS && wanted.conflict === null)
      .sort((a, b) => waitedMs(b) - waitedMs(a))
      .slice(0, MAX.waiters);
    if (victims.length === 0) return;
    const sinceMs = Math.min(nowMs, ...victims.map(({ wanted }) => wanted.startMs));
    const isKnown = nowMs - this.#lastDeadlockMs < HISTORY_MS;
    const quietBeforeMs = isKnown ? 0 : Math.max(0, sinceMs - (this.#firstStatementMs ?? nowMs));
    this.#episode ??= { sinceMs, quietBeforeMs };
    this.#lastDeadlockMs = nowMs;
  }

  #pair(nowMs: UnixMs): void {
    this.#victims = this.#victims.filter((victim) => {
      const partner = partnerOf(victim, this.#waiters);
      if (partner === undefined && nowMs - victim.atMs < PAIRING_MS) return true;
      const finding = explain(victim, partner);
      const { route } = victim.request;
      // A victim whose partner was not found most likely belongs to a known pair of routes.
      const explained = [...this.#causes.values()].find((cause) =>
        cause.finding.interleaving?.lanes.some((lane) => lane.route === route),
      );
      const { subject } = partner === undefined ? (explained?.finding ?? finding) : finding;
      const known = this.#causes.get(subject);
      if (known === undefined && this.#causes.size >= MAX.causes) return false;
      const traceIds = [victim, partner].flatMap((each) => each?.request.traceId ?? []);
      const recent = [...(known?.templates ?? [])].filter(([, atMs]) => nowMs - atMs <= CALM_MS);
      this.#causes.set(subject, {
        // The first example stays, so that the Incident does not change with every deadlock.
        ...(known?.finding.interleaving === undefined ? { finding, traceIds } : known),
        count: (known?.count ?? 0) + 1,
        templates: new Map([...recent, [victim.template, victim.atMs]]),
      });
      return false;
    });
  }

  #report({ containers }: WorkloadView, nowMs: UnixMs): Finding | null {
    const causes = [...this.#causes.values()].sort((a, b) => b.count - a.count);
    const concurrency = causes.map(({ finding, count }) => ({
      ...finding,
      summary: `PostgreSQL broke ${count === 1 ? 'a deadlock' : `${count} deadlocks`}: ${finding.summary}`,
    }));
    const [[worst], [first]] = [causes, concurrency];
    if (worst === undefined || first === undefined || this.#episode === null) return null;
    const { sinceMs, quietBeforeMs } = this.#episode;
    const workloadUid = containers[0]?.ref.workload?.uid;
    return {
      state: 'firing',
      classification: 'database-deadlock',
      summary: first.summary,
      seen: evaluationsSince(this.#firstStatementMs ?? nowMs, nowMs),
      sinceMs,
      traceIds: worst.traceIds,
      measures: {
        databaseDeadlocks: causes.reduce((sum, { count }) => sum + count, 0),
        quietBeforeMs,
      },
      concurrency,
      deadlock: {
        kind: 'Database',
        blockers: [],
        witnesses: workloadUid === undefined ? [] : [workloadUid],
      },
      blame: ({ templateHash }) => Number(worst.templates.has(templateHash)),
    };
  }
}
