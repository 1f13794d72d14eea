// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether harm remains after the alarms of an Incident have ended. A failure can change its status, as from
 * 500 to 409, or go on in a worker that no trigger sees. Anyone can cause a 4xx or write into a log, so such harm only
 * keeps the Incident from saying "Recovered", and only for a limited time. It never leads to an action.
 */

import type { RemainingHarm } from '../../../../api/incident-harm.ts';
import type { IncidentInvestigation } from '../../../../api/incident-investigation.ts';
import type { ErrorClue } from '../../../../base/domain/diagnosis/clue.ts';
import { type GoodShare, SHARE_TOLERANCE } from '../../../../base/domain/evidence/stopped-route.ts';
import { timeText, type UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { percent } from '../../../../base/domain/text/format.ts';
import type { Recovery } from '../faults/problems.ts';

/** After this long, the new responses or the logged error may well be meant to stay. */
export const MAX_WAIT_MS = 30 * 60_000;
/** Requests that were under way at the end of a fault fail for this long. */
const DRAIN_MS = 15_000;

/** Two scrapes, of which the first may have failures of the fault, and the time to poll them. */
const COUNTING_MS = 150_000;

/** What remains in this pass, without the time since when. */
type Remainder = Omit<RemainingHarm, 'since'>;

/**
 * Returns what remains in the responses of a workload. A lack of data finds nothing, but takes no finding back.
 * @param known what the last pass has found
 */
export const inResponses = (
  workload: string,
  { former, share, isBack, status }: GoodShare,
  known: RemainingHarm | undefined,
): Remainder | undefined => {
  if (known?.type === 'Responses' && known.workload === workload) {
    // A new leader knows the former share only from the Incident.
    const isNear =
      share !== null && share >= (known.formerGoodPercent ?? 0) / 100 - SHARE_TOLERANCE;
    return (isBack ?? isNear) ? undefined : known;
  }
  if (isBack !== false || former === null || share === null) return undefined;
  const others = status ? `, and most others get status ${status}` : '';
  return {
    type: 'Responses',
    workload,
    formerGoodPercent: Math.round(100 * former),
    message: `only ${percent(share)} of the requests to ${workload} get a good response, against ${percent(former)} before the fault${others}`,
  };
};

/**
 * Returns whether the responses since the end of the fault are still to be counted. A workload that has had only good
 * responses and server errors is not waited for.
 */
export const awaitsResponses = (
  { former, share, status }: GoodShare,
  sinceEndMs: number,
): boolean => former !== null && share === null && status !== 0 && sinceEndMs < COUNTING_MS;

type ErrorRow = IncidentInvestigation['errors'][number];

/** A workload that the suspected deploy has changed, or that has failed. */
export interface LoggingWorkload {
  /** `Kind/name`, as in the rows of an investigation. */
  readonly id: string;
  readonly name: string;
  /** It has had no new pod template since the deploy. */
  readonly keepsDeploy: boolean;
  /** Its own errors, in the newest read of its logs. */
  readonly errors: readonly ErrorClue[];
}

const hasLine = ({ quote }: ErrorClue, { line }: ErrorRow): boolean =>
  line !== undefined && quote.startsWith(line);

const hasClass = ({ classes }: ErrorClue, { errorClass }: ErrorRow): boolean =>
  classes.some((each) => each === errorClass);

/**
 * Returns whether a workload still logs the error of the fault. A deploy deletes the older logs, so an error may be
 * chronic although it looks new. It therefore counts only if it is known to be new, or has ended with the fault in the
 * workload that logged it first.
 */
const stillLogs = (
  workload: LoggingWorkload,
  row: ErrorRow,
  all: readonly LoggingWorkload[],
  endedMs: UnixMs,
): boolean => {
  const lasting = workload.errors.filter(({ continues }) => continues);
  const isAfterEnd = ({ lastMs }: ErrorClue): boolean => lastMs > endedMs + DRAIN_MS;
  if (workload.id === row.workload)
    return row.history === 'New' && lasting.some((each) => hasLine(each, row) && isAfterEnd(each));
  const isChronic = all
    .find(({ id }) => id === row.workload)
    ?.errors.some((each) => hasLine(each, row) && each.continues && isAfterEnd(each));
  if (isChronic && row.history !== 'New') return false;
  // Two programs word one failure differently. A class alone is too common to count against a workload that was fixed.
  return lasting.some(
    (each) => hasLine(each, row) || (workload.keepsDeploy && hasClass(each, row)),
  );
};

/**
 * Returns what remains in the logs of the workloads of a deploy.
 * @param ofFault the most telling error of each failing workload, as it was logged during the fault
 * @param endedMs when the failures ended
 */
export const inLogs = (
  workloads: readonly LoggingWorkload[],
  ofFault: readonly ErrorRow[],
  endedMs: UnixMs,
): Remainder | undefined => {
  const failing = workloads.find((each) =>
    ofFault.some((row) => stillLogs(each, row, workloads, endedMs)),
  );
  if (failing === undefined) return undefined;
  const { name, keepsDeploy } = failing;
  return {
    type: 'LoggedError',
    workload: name,
    message: `${name} still ${keepsDeploy ? 'runs the suspected deploy, and ' : ''}logs the error of this fault`,
  };
};

/** Dates what remains. The time limit counts from the first finding, whichever came after it. */
export const dated = (
  found: Remainder,
  known: RemainingHarm | undefined,
  nowMs: UnixMs,
): RemainingHarm => ({ ...found, since: known?.since ?? timeText(nowMs) });

/** Returns the recovery of an Incident in which harm remains. */
export const partialRecovery = ({ message, since }: RemainingHarm, nowMs: UnixMs): Recovery =>
  nowMs - Date.parse(since) < MAX_WAIT_MS
    ? { state: 'Firing', message: `the alarms have ended, but ${message}` }
    : {
        state: 'Gone',
        reason: 'PartlyRecovered',
        message: `no recovery was seen within ${MAX_WAIT_MS / 60_000} minutes of the last alarm: ${message}`,
      };
