// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps one finding for each workload whose good responses have turned into others. Any client may cause such a shift,
 * so it stays out of the `WorkloadWatch`: it must not date a later outage, or shorten the wait for one.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import { RESPONSES_SHIFTED } from '../../../../base/domain/evidence/outage.ts';
import { SHARE_TOLERANCE, type Shift } from '../../../../base/domain/evidence/stopped-route.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { HealingPorts } from '../../ports.ts';
import type { Finding } from '../availability/finding.ts';
import {
  type AvailabilityVerdict,
  CALM_MS,
  type Recalled,
} from '../availability/workload-watch.ts';
import { changeBehind, couldServe } from './blame.ts';
import { shiftFinding, UNDO, UNEXPLAINED } from './finding.ts';

/** A finding that an earlier process made ends after this time, and the end of any is remembered for as long. */
const KEPT_MS = 3_600_000;
/** These detectors see failed requests, which say more than a shift. */
const FAILURE_DETECTORS = ['ErrorRate', 'RolloutRegression', 'CrashLoop', 'Deadlock'];

type Ports = Pick<HealingPorts, 'state' | 'clock' | 'analysis'>;

interface Followed {
  /** Missing once the shift has ended. */
  finding?: Finding | undefined;
  seenMs: UnixMs;
  /** When another detector last saw failed requests during the shift. */
  failedMs?: UnixMs;
  /** The analysis has never seen the former responses, since the operator has restarted. */
  readonly isRecalled?: true;
}

export class ShiftFindings {
  readonly #ports: Ports;
  /** By the uid of the workload. */
  readonly #followed = new Map<string, Followed>();

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  of({ uid }: WorkloadRef): Readonly<Followed> | undefined {
    return this.#followed.get(uid);
  }

  /** Notes until when a workload fails requests. A shift that ends with those failures is no fault of its own. */
  noteFailures({ uid }: WorkloadRef, symptoms: readonly Evidence[]): void {
    const followed = this.#followed.get(uid);
    const times = symptoms
      .filter(({ detector }) => FAILURE_DETECTORS.includes(detector))
      .flatMap(({ symptom }) => symptom?.harmSeenMs ?? []);
    if (followed) followed.failedMs = Math.max(followed.failedMs ?? 0, ...times);
  }

  /** Takes over the finding in an open Incident. */
  recall(uid: string, { message, service, sinceMs, object, advice, shift }: Recalled): void {
    if (!shift || this.#followed.has(uid)) return;
    const { status, formerPercent, percent, submissions, corroboration: text } = shift;
    const finding: Finding = {
      reason: RESPONSES_SHIFTED,
      message,
      sinceMs,
      ...UNDO,
      advice,
      ...(service && { service }),
      ...(object && text ? { object } : UNEXPLAINED),
      ...(text && !object && { doubt: `${text}, but that may not be the cause` }),
      shift: {
        status,
        formerShare: formerPercent / 100,
        share: percent / 100,
        ...(submissions && { submissions: submissions === 'Continue' ? submissions : 'Ended' }),
        corroboration: text ? { type: 'Clue', text } : undefined,
      },
    };
    this.#followed.set(uid, { finding, seenMs: this.#ports.clock.wallMs(), isRecalled: true });
  }

  /** @param shifted `undefined`: the query has failed, so no finding begins or ends */
  round(workloads: readonly WorkloadRef[], shifted: readonly Shift[] | undefined): void {
    const nowMs = this.#ports.clock.wallMs();
    const watched = new Set(workloads.map(({ uid }) => uid));
    const byWorkload = Map.groupBy(shifted ?? [], ({ workload }) => workload.uid);
    for (const [uid, followed] of this.#followed) {
      const { finding, seenMs, isRecalled } = followed;
      const isOver = (isRecalled || !finding) && nowMs - seenMs > KEPT_MS;
      if (isOver || !watched.has(uid)) this.#followed.delete(uid);
      else if (finding && shifted && !byWorkload.has(uid)) this.#end(uid, followed);
    }
    for (const [uid, shifts] of byWorkload) if (watched.has(uid)) this.#explain(uid, shifts);
  }

  /** A workload keeps its first finding, unless a change turns up later: ConfigMaps are polled. */
  #explain(uid: string, shifts: readonly Shift[]): void {
    const { state } = this.#ports;
    const known = this.#followed.get(uid);
    const seenMs = Math.max(...shifts.map((each) => each.seenMs));
    if (known?.finding) known.seenMs = Math.max(known.seenMs, seenMs);
    const first = shifts.find((each) => couldServe(each, state));
    const blamed = known?.finding?.object;
    if (!first || blamed?.kind === 'ConfigMap') return;
    const change = changeBehind(first, state);
    if (!known?.finding || change?.kind === 'ConfigMap' || (change && !blamed))
      this.#followed.set(uid, {
        failedMs: known?.failedMs ?? 0,
        finding: shiftFinding(first, change),
        seenMs,
      });
  }

  #end(uid: string, followed: Followed): void {
    if (followed.isRecalled) void this.#endIfBack(uid, followed);
    else followed.finding = undefined;
  }

  async #endIfBack(workloadUid: string, followed: Followed): Promise<void> {
    const { analysis, clock } = this.#ports;
    const { sinceMs: beforeMs = 0, shift } = followed.finding ?? {};
    const { share } =
      (await analysis
        .query({ kind: 'good-shares', workloadUid, beforeMs, nowMs: clock.wallMs() })
        .catch(() => undefined)) ?? {};
    if (shift && (share ?? -1) >= (1 - SHARE_TOLERANCE) * shift.formerShare)
      Object.assign(followed, { finding: undefined, seenMs: clock.wallMs() });
  }
}

/**
 * Adds a shift to the verdict on a workload, unless that has a finding or fails requests. Those shift the responses
 * too, and telemetry shows their end late. So the shift must still be seen `CALM_MS` after them.
 */
export const withShift = (
  verdict: AvailabilityVerdict,
  followed: Readonly<Followed> | undefined,
  symptoms: readonly Evidence[],
): AvailabilityVerdict => {
  if (!followed || verdict.finding || verdict.ready === 0) return verdict;
  const { finding, seenMs, failedMs = 0 } = followed;
  const { endedMs = 0 } = verdict;
  if (!finding) return { ...verdict, endedMs: Math.max(endedMs, seenMs) };
  if (symptoms.some(({ detector }) => FAILURE_DETECTORS.includes(detector))) return verdict;
  if (seenMs <= Math.max(endedMs, failedMs) + CALM_MS) return verdict;
  const shift = finding.shift && { shift: { ...finding.shift, seenMs } };
  return { ...verdict, state: 'unavailable', finding: { ...finding, ...shift } };
};
