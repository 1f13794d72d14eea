// SPDX-License-Identifier: Apache-2.0
/** Asks the analysis for routes whose good responses have stopped, and keeps a finding for each that a change explains or a probe confirms. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { RESPONSES_STOPPED } from '../../../../base/domain/evidence/outage.ts';
import type { StoppedRoute } from '../../../../base/domain/evidence/stopped-route.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { HealingPorts } from '../../ports.ts';
import type { EventsOf, Finding } from '../availability/finding.ts';
import type { Recalled } from '../availability/workload-watch.ts';
import { blameFor } from './blame.ts';
import { findingOf, redirectFinding, UNDO } from './finding.ts';

/** Clients that give up are no recovery. But a route that was withdrawn on purpose must not stay an Incident for ever. */
const UNSEEN_MS = 3_600_000;

const DENIALS = [401, 403];

type Ports = Pick<HealingPorts, 'state' | 'clock' | 'analysis'>;

interface Kept {
  readonly finding: Finding;
  seenMs: UnixMs;
}

export class StopWatch {
  readonly #ports: Ports;
  readonly #eventsOf: EventsOf;
  /** By the uid of the workload. */
  readonly #kept = new Map<string, Kept>();
  #answer:
    | { readonly stopped: readonly StoppedRoute[]; readonly serving: readonly string[] }
    | undefined;
  #hasSeenRoutes = false;
  #isAsking = false;

  constructor(ports: Ports, eventsOf: EventsOf) {
    this.#eventsOf = eventsOf;
    this.#ports = ports;
  }

  of({ uid }: WorkloadRef): Readonly<Kept> | undefined {
    return this.#kept.get(uid);
  }

  /** Its routes that have stopped, whether or not a change explains that. */
  routesOf({ uid }: WorkloadRef): readonly StoppedRoute[] {
    return this.#answer?.stopped.filter(({ workload }) => workload.uid === uid) ?? [];
  }

  /** Takes over what an earlier process has found. This one has not seen the route serve. */
  recall(
    { uid }: WorkloadRef,
    { reason, message, service, sinceMs, object, advice }: Recalled,
  ): void {
    if (reason !== RESPONSES_STOPPED || this.#kept.has(uid)) return;
    const finding: Finding = {
      reason,
      message,
      sinceMs,
      ...UNDO,
      advice,
      ...(service && { service }),
      ...(object && { object }),
    };
    this.#kept.set(uid, { finding, seenMs: this.#ports.clock.wallMs() });
  }

  /** Uses the last answer, and asks again. @param workloads those that have the trigger, and replicas */
  round(workloads: readonly WorkloadRef[]): void {
    const { state } = this.#ports;
    this.#hasSeenRoutes ||=
      this.#kept.size > 0 ||
      workloads.some(({ namespace }) => state.routes.in(namespace).length > 0);
    if (!this.#hasSeenRoutes) return;
    const watched = new Map(workloads.map((each) => [each.uid, each]));
    const { stopped = [], serving = [] } = this.#answer ?? {};
    for (const stop of stopped) this.#explain(stop, (uid) => watched.has(uid));
    for (const [uid, kept] of this.#kept) {
      const workload = watched.get(uid);
      if (!workload || !this.#lasts(workload, kept, stopped, serving)) this.#kept.delete(uid);
    }
    if (!this.#isAsking) void this.#ask();
  }

  #explain(stop: StoppedRoute, isWatched: (uid: string) => boolean): void {
    const { state } = this.#ports;
    const blame = blameFor(stop, state, isWatched);
    const { uid } = blame?.workload ?? stop.workload;
    const known = this.#kept.get(uid)?.finding;
    // The edit of a ConfigMap is found later than the rollout that came with it.
    const isBetter = blame?.change?.kind === 'ConfigMap' && known?.object?.kind !== 'ConfigMap';
    // No undo is offered once any of its routes denies access.
    const isDenied = known?.status !== undefined && DENIALS.includes(stop.status);
    if (!isWatched(uid) || (known && !isBetter && !isDenied)) return;
    const finding = blame
      ? findingOf(blame)
      : redirectFinding(stop, state.podsOf(uid), this.#eventsOf);
    if (finding) this.#kept.set(uid, { finding, seenMs: stop.seenMs });
  }

  #lasts(
    { uid, namespace }: WorkloadRef,
    kept: Kept,
    stopped: readonly StoppedRoute[],
    serving: readonly string[],
  ): boolean {
    const [{ state, clock }, { service }] = [this.#ports, kept.finding];
    if (service !== undefined && !state.routes.hasService(namespace, service)) return false;
    const own = stopped.filter((each) =>
      service === undefined
        ? each.isOfAllRoutes && each.proxy?.uid === uid
        : each.workload.uid === uid,
    );
    kept.seenMs = own.reduce((ms, { seenMs }) => Math.max(ms, seenMs), kept.seenMs);
    return own.length > 0 || (!serving.includes(uid) && clock.wallMs() - kept.seenMs < UNSEEN_MS);
  }

  async #ask(): Promise<void> {
    this.#isAsking = true;
    // Without an answer, nothing begins or ends.
    this.#answer = await this.#ports.analysis
      .query({ kind: 'stopped-routes', workloadUids: [...this.#kept.keys()] })
      .catch(() => undefined);
    this.#isAsking = false;
  }
}
