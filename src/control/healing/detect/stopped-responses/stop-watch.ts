// SPDX-License-Identifier: Apache-2.0
/**
 * Follows the routes that have lost their good responses, which the analysis detects. Server errors are a fault by
 * themselves: the trigger `errorRate` reports them, and the loss makes that urgent. Any client can cause a 4xx or a
 * redirect, or stay away, so such a stop becomes a finding only with a change, a failed Job or a redirected probe.
 * A shift, which may be of a part of the responses, is in shift-findings.ts.
 * `Availability` calls `round`, and passes each finding to the watch of its workload.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { RESPONSES_STOPPED } from '../../../../base/domain/evidence/outage.ts';
import type { Shift, StoppedRoute } from '../../../../base/domain/evidence/stopped-route.ts';
import type { AnalysisAnswer } from '../../../../base/domain/messages/analysis.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { HealingPorts } from '../../ports.ts';
import type { EventsOf, Finding } from '../availability/finding.ts';
import type { Recalled } from '../availability/workload-watch.ts';
import { blameFor, couldServe, failedJobAt, isInGapOfNeighbor } from './blame.ts';
import { findingOf, jobFinding, redirectFinding, UNDO } from './finding.ts';
import { ShiftFindings } from './shift-findings.ts';

/**
 * A finding ends when its route has had no requests for this long. Clients that give up are no recovery, but a route
 * that was withdrawn on purpose must not stay an Incident for ever.
 */
const UNSEEN_MS = 3_600_000;

type Ports = Pick<HealingPorts, 'state' | 'clock' | 'analysis'>;

interface StopFinding {
  readonly finding: Finding;
  seenMs: UnixMs;
}

export class StopWatch {
  readonly shifts: ShiftFindings;
  readonly #ports: Ports;
  readonly #eventsOf: EventsOf;
  /** By the uid of the workload. */
  readonly #findings = new Map<string, StopFinding>();
  #lastResult: Omit<AnalysisAnswer<'stopped-routes'>, 'kind'> | undefined;
  #isQuerying = false;

  constructor(ports: Ports, eventsOf: EventsOf) {
    this.#eventsOf = eventsOf;
    this.#ports = ports;
    this.shifts = new ShiftFindings(ports);
  }

  of({ uid }: WorkloadRef): Readonly<StopFinding> | undefined {
    return this.#findings.get(uid);
  }

  /** Whether the stopped or shifted responses of a workload may come from an unattributed sender. */
  isUnattributed({ uid }: WorkloadRef): boolean {
    return this.#lastResult?.unattributed?.includes(uid) === true;
  }

  /** Returns the routes of a workload that have stopped, whether or not a change explains that. */
  routesOf({ uid }: WorkloadRef): readonly StoppedRoute[] {
    return this.#lastResult?.stopped.filter(({ workload }) => workload.uid === uid) ?? [];
  }

  /** The uids of the workloads with a route whose requests all fail, although no restart explains that. */
  get failingEntirely(): ReadonlySet<string> {
    const { state } = this.#ports;
    const failing = this.#lastResult?.stopped
      .filter((stop) => stop.sign === 'failures' && couldServe(stop, state))
      .filter((stop) => !isInGapOfNeighbor(stop, state));
    return new Set(failing?.map(({ workload }) => workload.uid));
  }

  /**
   * Takes over the finding in an open Incident. After a restart the analysis has never seen the route work, so it
   * finds no stop.
   */
  recall({ uid }: WorkloadRef, recalled: Recalled): void {
    const { reason, message, service, sinceMs, object, advice } = recalled;
    this.shifts.recall(uid, recalled);
    if (reason !== RESPONSES_STOPPED || this.#findings.has(uid)) return;
    const finding: Finding = {
      reason,
      message,
      sinceMs,
      ...UNDO,
      advice,
      ...(service && { service }),
      ...(object && { object }),
    };
    this.#findings.set(uid, { finding, seenMs: this.#ports.clock.wallMs() });
  }

  /**
   * Updates the findings from the last result of the analysis, and starts the next query.
   * @param workloads those that have the trigger, and are not scaled to zero
   */
  round(workloads: readonly WorkloadRef[]): void {
    const watched = new Map(workloads.map((each) => [each.uid, each]));
    const { stopped = [], serving = [] } = this.#lastResult ?? {};
    for (const stop of stopped)
      if (stop.sign !== 'failures') this.#explain(stop, (uid) => watched.has(uid));
    for (const [uid, current] of this.#findings) {
      const workload = watched.get(uid);
      if (!workload || !this.#lasts(workload, current, stopped, serving))
        this.#findings.delete(uid);
    }
    // A stop that is reported for the proxy must not give each of its applications a warning too.
    const isExplained = ({ workload }: Shift): boolean =>
      this.routesOf(workload).some(
        ({ isOfAllRoutes, proxy }) => isOfAllRoutes && proxy && this.of(proxy),
      );
    this.shifts.round(
      workloads,
      this.#lastResult?.shifted.filter((each) => !isExplained(each)),
    );
    if (workloads.length === 0) this.#lastResult = undefined;
    else void this.#query();
  }

  /** Queries the analysis once more, so that the next round does not act on a result that is a round old. */
  refresh(): void {
    if (this.#lastResult) void this.#query();
  }

  /**
   * Records a finding for a stopped route, if a change or a clue explains the stop. A workload keeps its first
   * finding, with the exception below.
   */
  #explain(stop: StoppedRoute, isWatched: (uid: string) => boolean): void {
    const { state } = this.#ports;
    const blame = blameFor(stop, state, isWatched);
    const { uid } = blame?.workload ?? stop.workload;
    const known = this.#findings.get(uid)?.finding;
    // ConfigMaps are polled, so an edit is found later than the rollout that came with it. It is then the better cause.
    const isBetter = blame?.change?.kind === 'ConfigMap' && known?.object?.kind !== 'ConfigMap';
    if (!isWatched(uid) || (known && !isBetter)) return;
    const finding = blame ? findingOf(blame) : this.#findingByClue(stop);
    if (finding) this.#findings.set(uid, { finding, seenMs: stop.seenMs });
  }

  #findingByClue(stop: StoppedRoute): Finding | undefined {
    const { state } = this.#ports;
    const job = stop.sign === 'backend' && couldServe(stop, state) && failedJobAt(stop, state);
    return job
      ? jobFinding(stop, job)
      : redirectFinding(stop, state.podsOf(stop.workload.uid), this.#eventsOf);
  }

  /** Returns whether a finding still applies, and updates when its stop was last seen. */
  #lasts(
    { uid, namespace }: WorkloadRef,
    current: StopFinding,
    stopped: readonly StoppedRoute[],
    serving: readonly string[],
  ): boolean {
    const { state, clock } = this.#ports;
    // A finding without a Service is about a proxy. One with a Service ends when that is deleted.
    const { service } = current.finding;
    if (service !== undefined && !state.routes.hasService(namespace, service)) return false;
    const stops = stopped.filter((each) =>
      service === undefined
        ? each.isOfAllRoutes && each.proxy?.uid === uid
        : each.workload.uid === uid,
    );
    current.seenMs = stops.reduce((ms, { seenMs }) => Math.max(ms, seenMs), current.seenMs);
    if (stops.length > 0) return true;
    // No stop is seen. That is a recovery if good responses are back. Otherwise there may just be no requests.
    return !serving.includes(uid) && clock.wallMs() - current.seenMs < UNSEEN_MS;
  }

  async #query(): Promise<void> {
    if (this.#isQuerying) return;
    this.#isQuerying = true;
    // If the query fails, no finding begins or ends.
    this.#lastResult = await this.#ports.analysis
      .query({ kind: 'stopped-routes', workloadUids: [...this.#findings.keys()] })
      .catch(() => undefined);
    this.#isQuerying = false;
  }
}
