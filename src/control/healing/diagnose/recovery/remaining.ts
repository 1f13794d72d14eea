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
    // A new leader knows the previous share only from the Incident.
    const isNear =
      share !== null && share >= (known.previousGoodPercent ?? 0) / 100 - SHARE_TOLERANCE;
    return (isBack ?? isNear) ? undefined : known;
  }
  if (isBack !== false || former === null || share === null) return undefined;
  const others = status ? `, and most others get status ${status}` : '';
  return {
    type: 'Responses',
    workload,
    previousGoodPercent: Math.round(100 * former),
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
 * Returns what remains in the logs of the workloads of a deploy. A deploy deletes the older logs, so an error may be
 * chronic although it looks new. It therefore counts only if it has ended with the fault in the workload that logged it
 * first, or is that workload's main error and known to be new.
 * @param ofFault what the failing workloads logged during the fault, the main error of each first
 * @param endedMs when the failures ended
 */
export const inLogs = (
  workloads: readonly LoggingWorkload[],
  ofFault: readonly ErrorRow[],
  endedMs: UnixMs,
): Remainder | undefined => {
  const sinceEnd = (row: ErrorRow): readonly ErrorClue[] =>
    (workloads.find(({ id }) => id === row.workload)?.errors ?? []).filter(
      (each) => hasLine(each, row) && each.lastMs > endedMs + DRAIN_MS,
    );
  const outlasting = ofFault.filter((row) => sinceEnd(row).length > 0);
  const ended = ofFault.filter((row) => !outlasting.includes(row));
  const keepsOwnError = ({ id }: LoggingWorkload): boolean => {
    const main = ofFault.find(({ workload }) => workload === id);
    return main?.history === 'New' && sinceEnd(main).some(({ continues }) => continues);
  };
  // Two programs word one failure differently. A class alone is too common to count against a workload that was fixed.
  const keepsOthersError = ({ id, errors, keepsDeploy }: LoggingWorkload): boolean =>
    errors
      .filter((each) => each.continues && !outlasting.some((row) => hasLine(each, row)))
      .some((each) =>
        ended.some(
          (row) =>
            row.workload !== id && (hasLine(each, row) || (keepsDeploy && hasClass(each, row))),
        ),
      );
  const failing = workloads.find((each) => keepsOwnError(each) || keepsOthersError(each));
  if (failing === undefined) return undefined;
  const { name, keepsDeploy } = failing;
  return {
    type: keepsDeploy ? 'KeptDeploy' : 'LoggedError',
    workload: name,
    message: `${name} still ${keepsDeploy ? 'runs the suspected deploy, and ' : ''}logs the error of this fault`,
  };
};

/** Dates what remains. The time limit counts from the first finding, whichever came after it. */
export const dated = (
  remainder: Remainder,
  known: RemainingHarm | undefined,
  nowMs: UnixMs,
): RemainingHarm => ({ ...remainder, since: known?.since ?? timeText(nowMs) });

/** Returns the recovery of an Incident in which harm remains. */
export const partialRecovery = ({ message, since }: RemainingHarm, nowMs: UnixMs): Recovery =>
  nowMs - Date.parse(since) < MAX_WAIT_MS
    ? { state: 'Firing', message: `the alarms have ended, but ${message}` }
    : {
        state: 'Gone',
        reason: 'PartlyRecovered',
        message: `no recovery was seen within ${MAX_WAIT_MS / 60_000} minutes of the last alarm: ${message}`,
      };
