// SPDX-License-Identifier: Apache-2.0
/**
 * The verdict on a release: whether a workload's new pod template does better or worse than the previous one. The
 * analysis worker, the status writer and the kubectl plugin share these types.
 */

import type { WorkloadRef } from '../cluster/entity.ts';
import { beganAtMs, type Evidence, isReportedByCallers, subjectKey } from '../evidence/evidence.ts';
import { isWarmingUp } from '../evidence/warm-up.ts';
import type { ReleaseReason } from '../reasons/releases.ts';
import type { UnixMs } from '../runtime/clock.ts';
import { type Disturbance, isSure } from './disturbance.ts';
import type { ReleaseEvidence } from './fault.ts';

/** A verdict can only be replaced by a later one in this list. `Pending` can also be replaced by itself. */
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

/** Returns whether two ids refer to the same release. */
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
  /** The template with which the release is compared. */
  readonly baseline?: string | undefined;
  readonly before?: RequestSummary | undefined;
  readonly after?: RequestSummary | undefined;
  /** The release does worse than the baseline, but is not known to be the cause of that. */
  readonly worse?: boolean | undefined;
}

/** The answers to whether a release caused a fault. See docs/reference/rollback.md. */
export const CAUSE_VERDICTS = ['Cause', 'Pending', 'Suspect', 'Contested', 'Cleared'] as const;

/** One of {@link CAUSE_VERDICTS}, with the check that gave it and the reason as a clause. */
export interface CauseVerdict<Check extends string = string> {
  readonly verdict: (typeof CAUSE_VERDICTS)[number];
  readonly check: Check;
  readonly text: string;
}

/** The evidence against a release, and the symptom that the release may have caused. */
export interface ReleaseSuspicion extends Pick<Evidence, 'measures'> {
  readonly workload: WorkloadRef;
  readonly release: ReleaseEvidence;
  readonly sinceMs: UnixMs;
  readonly podUid?: string;
}

/**
 * Returns the evidence against the last release of a confirmed root cause. Like the plan of a rollback, it picks the
 * workload's oldest symptom, and prefers one that a warm-up does not explain. Outages and what callers report are left
 * out. If no symptom remains, the suspicion has the onset of the disturbance and no measures.
 */
export const suspicionOf = (
  disturbance: Disturbance | null | undefined,
  firing: readonly Evidence[],
): ReleaseSuspicion | undefined => {
  if (!disturbance || !isSure(disturbance)) return undefined;
  const [{ party, release, podUid }] = disturbance.suspects;
  const { workload } = party;
  if (workload === null || release === undefined) return undefined;
  const symptoms = firing
    .filter((evidence) => evidence.symptom !== undefined && subjectKey(evidence) === workload.uid)
    .filter((evidence) => evidence.outage === undefined && !isReportedByCallers(evidence))
    .sort((a, b) => beganAtMs(a) - beganAtMs(b));
  const symptom = symptoms.find((evidence) => !isWarmingUp(evidence)) ?? symptoms[0];
  if (symptom === undefined)
    return { workload, release, sinceMs: disturbance.onsetMs, measures: {} };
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
  /** The workload is an Argo Rollout whose update was aborted. A retry is compared from the start. */
  readonly isAborted: boolean;
  /** The containers to compare. If missing, all are compared. */
  readonly containers?: readonly string[] | undefined;
  /** The parameters of the policy's `rolloutRegression` trigger. */
  readonly params: unknown;
  /** The stored verdict is Bad. A worker that has started since then would not know that otherwise. */
  readonly isBad: boolean;
  /** The stored result has `worse`. */
  readonly isWorse?: boolean;
  /** False if a verdict is already stored, so that only a recent change of the verdict matters. */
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

const COMPARED_VALUES = [
  { name: 'errors', field: 'errorPercent', unit: '%' },
  { name: 'p50', field: 'p50Ms', unit: ' ms' },
  { name: 'p95', field: 'p95Ms', unit: ' ms' },
  { name: 'mean', field: 'meanMs', unit: ' ms' },
  { name: 'requests', field: 'requests', unit: '' },
] as const;

/** Formats errors and latency before and after a release. The text is empty if no request was seen. */
export const beforeAndAfter = ({ before, after }: ReleaseResult): string => {
  const hasPercentiles = [before, after]
    .flatMap((side) => side ?? [])
    .every(({ p50Ms, p95Ms }) => p50Ms !== undefined && p95Ms !== undefined);
  return COMPARED_VALUES.flatMap(({ name, field, unit }) => {
    const values = [before?.[field], after?.[field]];
    if (values.every((value) => value === undefined)) return [];
    // The mean is shown only in place of unknown percentiles.
    if (field === 'meanMs' && hasPercentiles) return [];
    const texts = values.map((value) => (value === undefined ? 'unknown' : `${value}${unit}`));
    return `${name} ${texts.join(' -> ')}`;
  }).join(', ');
};

/** Describes a release and its verdict in one line. */
export const releaseText = (release: ReleaseId & ReleaseResult): string => {
  const verdict = `${releaseName(release)} is ${release.verdict.toLowerCase()}: ${release.message}`;
  const comparison = beforeAndAfter(release);
  return comparison === '' ? verdict : `${verdict}; ${comparison}`;
};
