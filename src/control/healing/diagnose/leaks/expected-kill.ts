// SPDX-License-Identifier: Apache-2.0
/** Decides whether a leak is about to end in an OOM kill unless a person acts. That pages. Pure. */
import type { Refusal } from '../../../../api/container-decision.ts';
import type { HealingAction } from '../../../../api/healing-action.ts';
import type { IncidentStatus } from '../../../../api/incident.ts';
import { isOnlyWatched, whyOnlyWatched } from '../../../../base/domain/cluster/workload-kinds.ts';
import type { Evidence } from '../../../../base/domain/evidence/evidence.ts';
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

/** What keeps a pod from being replaced, and for how long it has. */
type Delay = Pick<Refusal, 'message' | 'until'> & {
  readonly reason?: string;
  readonly forMs: number;
};

/** Returns the refusal that the restart of a run has got, or would get now. */
export type ExpectedRefusal = (evidence: Evidence) => Delay | null;

/** A slow leak spends hours so close to its limit that any peak kills it. */
const WARNING = { leastMs: 30 * 60_000, mostMs: 6 * 3_600_000, shareOfLimit: 0.03 } as const;
/** Most refusals end by themselves, and most requests are answered, so they get this share of the time left. */
const PATIENCE_SHARE = 0.2;
const MAX_PATIENCE_MS = 20 * 60_000;
/** A container that has grown by less than this share of the forecast is leveling off. */
const ON_COURSE = 0.75;

/** Returns how long before an OOM kill a person is paged. */
export const warningMs = ({
  limitBytes = 0,
  slopeBytesPerSecond = 0,
}: Evidence['measures']): number => {
  const ms =
    slopeBytesPerSecond > 0 ? (1_000 * WARNING.shareOfLimit * limitBytes) / slopeBytesPerSecond : 0;
  return Math.min(WARNING.mostMs, Math.max(WARNING.leastMs, ms));
};

const isOpenFix = (record: HealingAction): boolean => isLiveFix(record) && isOpen(record);

/** Its replacement is Ready, and the pod is kept on purpose. */
const isBesideSpare = ({ spec, status }: HealingAction, runs: LeakState['runs']): boolean =>
  spec.cause.measures['untested'] !== undefined &&
  !status?.steps?.some(({ seq, httpStatus = 0 }) => seq > 0 && httpStatus >= 400) &&
  runs.filter(({ pod }) => pod.ready).length > spec.predicted.desiredReplicas;

const delayOf = (
  { pod, evidence }: FiringRun,
  { actions, runs, nowMs }: LeakState,
  refusalOf: ExpectedRefusal,
): Delay | null => {
  const { workload } = evidence.subject;
  if (workload && isOnlyWatched(workload))
    return { message: whyOnlyWatched(workload), forMs: Infinity };
  const ageOf = ({ metadata, status }: HealingAction): number =>
    nowMs - Date.parse(status?.admittedAt ?? metadata.creationTimestamp);
  const open = actions.filter(isOpenFix);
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
  const { problem: message = 'its restart waits for approval', blockedUntil: until } =
    request.status?.approval ?? {};
  return { message, until, forMs: ageOf(request) };
};

const ofFiring = (run: FiringRun, leak: LeakState, refusalOf: ExpectedRefusal): ExpectedKill => {
  const { measures } = run.evidence;
  const { lower80TimeToOomMs: leftMs = Infinity, replacementMs = 0 } = measures;
  // An estimate wavers, which must not end and repeat the alert.
  const isPaged = leak.status.expectedKill !== undefined;
  if (!(leftMs < (isPaged ? 2 : 1) * warningMs(measures))) return undefined;
  const delay = delayOf(run, leak, refusalOf);
  // Whoever has rejected the restart knows of the kill.
  if (delay === null || delay.reason === 'Rejected') return undefined;
  const endsInTime = Date.parse(delay.until ?? '') + replacementMs < leak.nowMs + leftMs;
  const patienceMs = isPaged ? 0 : Math.min(MAX_PATIENCE_MS, PATIENCE_SHARE * leftMs);
  if (endsInTime || delay.forMs < patienceMs) return undefined;
  return {
    pod: run.pod.name,
    time: timeText(leak.nowMs + leftMs),
    message: delay.message.slice(0, 1024),
  };
};

/** Without its history or its samples nothing fires, but the Incident still has the last forecast. */
const ofLastForecast = ({ status, runs, nowMs }: LeakState): ExpectedKill => {
  const [row] = status.evidence ?? [];
  const then = measuresOf(row?.measures ?? {});
  const {
    ttoMedianTimeToOomMs: hadMs = Number.NaN,
    floorBytes = 0,
    slopeBytesPerSecond = 0,
  } = then;
  const passedMs = nowMs - Date.parse(row?.observedAt ?? '');
  const { lower80TimeToOomMs: soonestMs = hadMs, limitBytes = 0, headroomBytes = Infinity } = then;
  // The detector gets half of the time to find the leak again.
  const searchMs = Math.max(soonestMs / 2, Math.min(hadMs / 2, WARNING.leastMs));
  const isDue = passedMs > Math.max(searchMs, soonestMs - warningMs(then));
  if (!(passedMs < 2 * hadMs) || !(isDue || status.expectedKill)) return undefined;
  // Under garbage collection, the baselines of two windows differ by a part of the peaks.
  const peakBytes = Math.max(0, limitBytes - floorBytes - headroomBytes);
  const leastBytes =
    floorBytes - peakBytes / 2 + (ON_COURSE * slopeBytesPerSecond * passedMs) / 1_000;
  const hasLeveledOff = (now: Evidence | null): boolean =>
    now !== null &&
    (now.measures['floorBytes'] ?? Infinity) < leastBytes &&
    nowMs - now.newestSampleMs < Math.max(maxStalenessMs(now), passedMs / 4);
  const run = runs.find(
    ({ pod, container, evidence }) =>
      !hasLeveledOff(evidence) &&
      (evidence?.measures['plateauBytes'] ?? evidence?.measures['runsUntilMs']) === undefined &&
      container.memoryLimitBytes === limitBytes &&
      status.occurrences.containers?.some(
        (each) => each.podUid === pod.uid && each.run === container.restartCount,
      ),
  );
  const message = 'too few memory samples are left to confirm the leak';
  return run && { pod: run.pod.name, time: timeText(nowMs - passedMs + soonestMs), message };
};

export const expectedKillOf = (leak: LeakState, refusalOf: ExpectedRefusal): ExpectedKill =>
  leak.firing.length === 0
    ? ofLastForecast(leak)
    : leak.firing.map((run) => ofFiring(run, leak, refusalOf)).find(Boolean);
