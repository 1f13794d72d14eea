// SPDX-License-Identifier: Apache-2.0
/** The verdict on a release, as the analysis worker, the status writer and the plugin share it. */

import type { WorkloadRef } from '../cluster/entity.ts';
import { beganAtMs, type Evidence, isReportedByCallers, subjectKey } from '../evidence/evidence.ts';
import { isWarmingUp } from '../evidence/warm-up.ts';
import type { ReleaseReason } from '../reasons/releases.ts';
import type { UnixMs } from '../runtime/clock.ts';
import { type Disturbance, isSure } from './disturbance.ts';
import type { ReleaseEvidence } from './fault.ts';

/** In the order in which a verdict can be amended. */
export const VERDICT_ORDER = ['Pending', 'Inconclusive', 'Good', 'Bad'] as const;

type Verdict = (typeof VERDICT_ORDER)[number];

/** Returns whether a verdict may replace another. More evidence can show a fault, but less evidence changes nothing. */
export const mayReplace = (before: Verdict, now: Verdict): boolean =>
  before === 'Pending' || VERDICT_ORDER.indexOf(now) > VERDICT_ORDER.indexOf(before);

/** Identifies one release of a workload. */
export interface ReleaseId {
  /** The template hash of its pods. */
  readonly template: string;
  /** Missing for a StatefulSet, whose status has only the hash. */
  readonly revision?: number | undefined;
}

/** Returns whether two identify the same release. */
export const isSameRelease = (a: ReleaseId, b: ReleaseId): boolean =>
  a.template === b.template && a.revision === b.revision;

/** The recent requests of one release. A value that its telemetry does not have is missing. */
export interface RequestSummary {
  readonly requests: number;
  readonly errorPercent?: number | undefined;
  readonly p50Ms?: number | undefined;
  readonly p95Ms?: number | undefined;
  readonly meanMs?: number | undefined;
}

/** A verdict with its evidence. */
export interface ReleaseResult {
  readonly verdict: Verdict;
  readonly reason: ReleaseReason;
  readonly message: string;
  /** The template that it is compared with. */
  readonly baseline?: string | undefined;
  readonly before?: RequestSummary | undefined;
  readonly after?: RequestSummary | undefined;
  /** It does worse than the baseline, but is not known to be the cause. */
  readonly worse?: boolean | undefined;
}

/** The answers to whether a release caused a fault. See docs/reference/rollback.md. */
export const CAUSE_VERDICTS = ['Cause', 'Pending', 'Suspect', 'Contested', 'Cleared'] as const;

/** One of them, the check that gave it, and the reason as a clause. */
export interface CauseVerdict<Check extends string = string> {
  readonly verdict: (typeof CAUSE_VERDICTS)[number];
  readonly check: Check;
  readonly text: string;
}

/** What the analysis has against a release, and the symptom that it may have caused. */
export interface ReleaseSuspicion extends Pick<Evidence, 'measures'> {
  readonly workload: WorkloadRef;
  readonly release: ReleaseEvidence;
  readonly sinceMs: UnixMs;
  readonly podUid?: string;
}

/** Returns the suspicion on the last release of a confirmed root cause. It picks the symptom as a rollback's plan does. */
export const suspicionOf = (
  found: Disturbance | null | undefined,
  firing: readonly Evidence[],
): ReleaseSuspicion | undefined => {
  if (!found || !isSure(found)) return undefined;
  const [{ party, release, podUid }] = found.suspects;
  const { workload } = party;
  if (workload === null || release === undefined) return undefined;
  const own = firing
    .filter((each) => each.symptom !== undefined && subjectKey(each) === workload.uid)
    .filter((each) => each.outage === undefined && !isReportedByCallers(each))
    .sort((a, b) => beganAtMs(a) - beganAtMs(b));
  const symptom = own.find((each) => !isWarmingUp(each)) ?? own[0];
  if (symptom === undefined) return { workload, release, sinceMs: found.onsetMs, measures: {} };
  const { measures, subject } = symptom;
  return {
    workload,
    release,
    measures,
    sinceMs: beganAtMs(symptom),
    podUid: podUid ?? subject.pod.uid,
  };
};

/** A selected workload, as the main thread reports it to the analysis worker. */
export interface WatchedRelease {
  readonly workload: WorkloadRef;
  /** `null`: the watches do not show it yet. */
  readonly current: ReleaseId | null;
  /** An Argo Rollout whose update is aborted. A retry is compared from the start. */
  readonly isAborted: boolean;
  /** Missing: all. */
  readonly containers?: readonly string[] | undefined;
  /** Those of the policy's `rolloutRegression` trigger. */
  readonly params: unknown;
  /** Its stored verdict is Bad, which a worker that started since then does not know. */
  readonly isBad: boolean;
  /** The same for `worse`. */
  readonly isWorse?: boolean;
  /** False: its verdict is stored, so only a recent change of it is of interest. */
  readonly isWanted: boolean;
}

/** What the analysis worker has found about the current release of a workload. */
export interface ComparedRelease extends ReleaseId, ReleaseResult {
  readonly workloadUid: string;
  readonly startedAtMs: UnixMs;
  readonly suspicion?: ReleaseSuspicion;
}

/** Returns whether there was too little traffic, before or after the release, to say anything. */
export const lacksTraffic = ({ reason }: Pick<ReleaseResult, 'reason'>): boolean =>
  reason === 'NotEnoughTraffic' || reason === 'NoBaseline' || reason === 'NotObserved';

/** Names a release in a message. */
export const releaseName = ({ revision, template }: ReleaseId): string =>
  `revision ${revision ?? template}`;

const CHANGES = [
  ['errors', 'errorPercent', '%'],
  ['p50', 'p50Ms', ' ms'],
  ['p95', 'p95Ms', ' ms'],
  ['mean', 'meanMs', ' ms'],
  ['requests', 'requests', ''],
] as const;

/** Writes errors and latency before and after a release; empty: no request of either was seen. */
export const beforeAndAfter = ({ before, after }: ReleaseResult): string =>
  CHANGES.flatMap(([name, field, unit]) => {
    const values = [before?.[field], after?.[field]];
    if (values.every((each) => each === undefined)) return [];
    // The mean only stands in for percentiles that are not known.
    const sides = [before, after].flatMap((side) => side ?? []);
    if (
      field === 'meanMs' &&
      sides.every(({ p50Ms, p95Ms }) => p50Ms !== undefined && p95Ms !== undefined)
    )
      return [];
    const texts = values.map((each) => (each === undefined ? 'unknown' : `${each}${unit}`));
    return `${name} ${texts.join(' -> ')}`;
  }).join(', ');

/** Describes a release and its verdict in one line. */
export const releaseText = (release: ReleaseId & ReleaseResult): string =>
  [
    `${releaseName(release)} is ${release.verdict.toLowerCase()}: ${release.message}`,
    beforeAndAfter(release),
  ]
    .filter(Boolean)
    .join('; ');
