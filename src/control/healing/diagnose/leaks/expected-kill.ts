// SPDX-License-Identifier: Apache-2.0
/**
 * Builds `status.expectedKill`, which pages the on-call. It is set when a leak is about to end in an OOM kill, and
 * something keeps Homeostat from replacing the pod in time.
 */

import type { Refusal } from '../../../../api/container-decision.ts';
import type { HealingAction } from '../../../../api/healing-action.ts';
import type { IncidentStatus } from '../../../../api/incident.ts';
import { isOnlyWatched, whyOnlyWatched } from '../../../../base/domain/cluster/workload-kinds.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
import { mayLevelOff } from '../../../../base/domain/evidence/room.ts';
import { timeText } from '../../../../base/domain/runtime/clock.ts';
import {
  isAwaitingApproval,
  isOpen,
  phaseOf,
} from '../../../../kubernetes/objects/healing-action.ts';
import { measuresOf } from '../../../incidents/evidence.ts';
import { maxStalenessMs } from '../../../safety/evidence-age.ts';
import { type FiringRun, isLiveFix, type LeakState } from './recovery.ts';

type ExpectedKill = IncidentStatus['expectedKill'];

/**
 * What keeps a pod from being replaced. `forMs` is how long it has done so, and `until` is when it will end, if known.
 */
type Delay = Pick<Refusal, 'message' | 'until'> & {
  readonly reason?: string;
  readonly forMs: number;
};

/** Returns the refusal that the restart of a run has got, or would get now. */
export type ExpectedRefusal = (evidence: Evidence) => Delay | null;

/**
 * The warning comes when `shareOfLimit` of the limit is left, within these bounds of time. A slow leak spends hours so
 * close to its limit that any peak kills the container.
 */
const WARNING = { leastMs: 30 * 60_000, mostMs: 6 * 3_600_000, shareOfLimit: 0.03 } as const;
/** Most refusals end by themselves, and most approval requests are answered, so the page waits this share of the time left. */
const PATIENCE_SHARE = 0.2;
const MAX_PATIENCE_MS = 20 * 60_000;
/** A container that has grown by less than this share of the forecast is leveling off. */
const MIN_SHARE_OF_FORECAST = 0.75;

const MAX_MESSAGE_LENGTH = 1024;

/** Returns how long before an OOM kill the on-call is paged. */
export const warningMs = ({
  limitBytes = 0,
  slopeBytesPerSecond = 0,
}: Evidence['measures']): number => {
  const timeToFillMs =
    slopeBytesPerSecond > 0 ? (1_000 * WARNING.shareOfLimit * limitBytes) / slopeBytesPerSecond : 0;
  return Math.min(WARNING.mostMs, Math.max(WARNING.leastMs, timeToFillMs));
};

const isOpenFix = (action: HealingAction): boolean => isLiveFix(action) && isOpen(action);

/**
 * Returns whether the leaking pod is kept on purpose beside its Ready replacement, to test whether its growth levels
 * off. The measure `untested` marks growth that may still do so.
 */
const isBesideSpare = ({ spec, status }: HealingAction, runs: LeakState['runs']): boolean => {
  if (spec.cause.measures['untested'] === undefined) return false;
  const hasFailedStep = status?.steps?.some(
    ({ seq, httpStatus = 0 }) => seq > 0 && httpStatus >= 400,
  );
  const readyPods = runs.filter(({ pod }) => pod.ready).length;
  return !hasFailedStep && readyPods > spec.predicted.desiredReplicas;
};

/** Returns what keeps the pod of a run from being replaced, or `null` if nothing does. */
const delayOf = (
  { pod, evidence }: FiringRun,
  { actions, runs, nowMs }: LeakState,
  refusalOf: ExpectedRefusal,
): Delay | null => {
  const { workload } = evidence.subject;
  // Homeostat never replaces the pods of this kind of workload, so waiting is pointless, and the page goes out at once.
  if (workload && isOnlyWatched(workload))
    return { message: whyOnlyWatched(workload), forMs: Infinity };
  const ageOf = ({ metadata, status }: HealingAction): number =>
    nowMs - Date.parse(status?.admittedAt ?? metadata.creationTimestamp);
  const open = actions.filter(isOpenFix);
  // Pods are replaced one by one, so a replacement of any pod holds this one up. Only the time beyond the usual
  // duration of a replacement counts as a delay.
  const acting = open.find((each) => !isAwaitingApproval(each) && phaseOf(each) !== 'Verifying');
  if (acting !== undefined) {
    if (isBesideSpare(acting, runs)) return null;
    const forMs = ageOf(acting) - (evidence.measures['replacementMs'] ?? 0);
    return {
      message: `the replacement of pod ${acting.spec.target.name} takes longer than usual`,
      forMs,
    };
  }
  const request = open.find((each) => isAwaitingApproval(each) && each.spec.target.uid === pod.uid);
  if (request === undefined) return refusalOf(evidence);
  if (request.status?.approval?.approvedBy && mayLevelOff(evidence)) return null;
  const { problem: message = 'its restart waits for approval', blockedUntil: until } =
    request.status?.approval ?? {};
  return { message, until, forMs: ageOf(request) };
};

/** Returns the expected kill of a run, if that kill is near and the replacement of its pod is held up. */
const killOfFiringRun = (
  run: FiringRun,
  leak: LeakState,
  refusalOf: ExpectedRefusal,
): ExpectedKill => {
  const { measures } = run.evidence;
  const { lower80TimeToOomMs: leftMs = Infinity, replacementMs = 0 } = measures;
  // The estimate wavers, so an alert that has begun lasts until twice the warning time is left.
  const isPaged = leak.status.expectedKill !== undefined;
  const isImminent = leftMs < (isPaged ? 2 : 1) * warningMs(measures);
  // A pod that thrashes is slow, but nothing shows when it dies.
  if (!isImminent || 'thrashingMs' in measures) return undefined;
  const delay = delayOf(run, leak, refusalOf);
  // Whoever has rejected the restart knows of the kill.
  if (delay === null || delay.reason === 'Rejected') return undefined;
  // False for a delay without a known end, because any comparison with NaN is false.
  const endsInTime = Date.parse(delay.until ?? '') + replacementMs < leak.nowMs + leftMs;
  const patienceMs = isPaged ? 0 : Math.min(MAX_PATIENCE_MS, PATIENCE_SHARE * leftMs);
  if (endsInTime || delay.forMs < patienceMs) return undefined;
  return {
    pod: run.pod.name,
    time: timeText(leak.nowMs + leftMs),
    message: delay.message.slice(0, MAX_MESSAGE_LENGTH),
  };
};

/** Returns whether recent evidence shows much less memory than a forecast from `passedMs` ago expects by now. */
const hasLeveledOff = (
  evidence: Evidence | null,
  forecast: Evidence['measures'],
  passedMs: number,
  nowMs: number,
): boolean => {
  if (evidence === null) return false;
  const {
    floorBytes = 0,
    slopeBytesPerSecond = 0,
    limitBytes = 0,
    headroomBytes = Infinity,
  } = forecast;
  // Under garbage collection, the baselines of two windows differ by a part of the peaks.
  const peakBytes = Math.max(0, limitBytes - floorBytes - headroomBytes);
  const leastExpectedBytes =
    floorBytes - peakBytes / 2 + (MIN_SHARE_OF_FORECAST * slopeBytesPerSecond * passedMs) / 1_000;
  const isRecent =
    nowMs - evidence.newestSampleMs < Math.max(maxStalenessMs(evidence), passedMs / 4);
  return isRecent && (evidence.measures['floorBytes'] ?? Infinity) < leastExpectedBytes;
};

/**
 * Predicts the kill from the last forecast that the Incident has stored. That is needed when samples are lost, as
 * after a restart of the operator, because no trigger fires then.
 */
const killByLastForecast = ({ status, runs, nowMs }: LeakState): ExpectedKill => {
  const [row] = status.evidence ?? [];
  const forecast = measuresOf(row?.measures ?? {});
  const { ttoMedianTimeToOomMs: medianMs = Number.NaN, limitBytes = 0 } = forecast;
  const { lower80TimeToOomMs: soonestMs = medianMs } = forecast;
  const passedMs = nowMs - Date.parse(row?.observedAt ?? '');
  // A forecast expires at twice its time to the kill. A missing one gives NaN, which fails this test too.
  const isForecastUsable = passedMs < 2 * medianMs;
  if (!isForecastUsable) return undefined;

  // Before a page, the detector gets about half of the time until the kill to find the leak again. A page that has
  // already begun goes on.
  const searchMs = Math.max(soonestMs / 2, Math.min(medianMs / 2, WARNING.leastMs));
  const isDue = passedMs > Math.max(searchMs, soonestMs - warningMs(forecast));
  if (!isDue && !status.expectedKill) return undefined;

  // Find a run that has leaked, and to which the forecast still applies.
  const run = runs.find(({ pod, container, evidence }) => {
    if (hasLeveledOff(evidence, forecast, passedMs, nowMs)) return false;
    const { plateauBytes, runsUntilMs, originalLimitBytes, unseenMs } = evidence?.measures ?? {};
    const isWatched = runsUntilMs ?? (unseenMs === undefined && originalLimitBytes);
    if (plateauBytes || isWatched || container.memoryLimitBytes !== limitBytes) return false;
    const leakedRuns = status.occurrences.containers ?? [];
    return leakedRuns.some(
      (each) => each.podUid === pod.uid && each.run === container.restartCount,
    );
  });
  const message = 'too few memory samples are left to confirm the leak';
  return run && { pod: run.pod.name, time: timeText(nowMs - passedMs + soonestMs), message };
};

/** Returns the kill to page for: that of the most urgent firing run or, if none fires, one from the stored forecast. */
export const expectedKillOf = (leak: LeakState, refusalOf: ExpectedRefusal): ExpectedKill =>
  leak.firing.length === 0
    ? killByLastForecast(leak)
    : leak.firing.map((run) => killOfFiringRun(run, leak, refusalOf)).find(Boolean);
