// SPDX-License-Identifier: Apache-2.0
/** The track record, as `report` prints it and the Policies screen draws it. */
import type { RemedyCounter } from '../../base/domain/actions/track-record.ts';

export interface RemedyTotals extends Readonly<Record<RemedyCounter, number>> {
  readonly namespace: string;
  readonly action: string;
}

/** The actions that had one reason to ask, waived or not. An action with several counts for each. */
export interface ReasonTotals extends Readonly<Record<RemedyCounter, number>> {
  readonly namespace: string;
  readonly reason: string;
  readonly isWaivable: boolean;
}

export interface IncidentTotals {
  readonly total: number;
  readonly healed: number;
  readonly goneByItself: number;
  readonly fixedBySomeone: number;
  readonly unknown: number;
  readonly open: number;
  /** Of all, also the unknown and the open ones; `null`: there is none. */
  readonly shareWithoutManualFix: number | null;
}

export interface RecurringWorkload {
  readonly namespace: string;
  readonly workload: string;
  readonly incidents: number;
  readonly occurrences: number;
}

export interface WaiverAdvice {
  readonly reason: string;
  /** The steps whose actions had it. */
  readonly steps: readonly string[];
  /** In the last two it is set already. */
  readonly state: keyof typeof WAIVER_STATES;
  readonly why: string;
}

export const WAIVER_STATES = {
  Earned: 'earned',
  NotEarned: 'not earned',
  Waived: 'set',
  DoesBadly: 'set, and does badly',
} as const;

/** A merge patch of the policy, or values of the chart. */
export interface PolicyEdit {
  readonly how: string;
  readonly yaml: string;
}

/** Which steps of one policy could run without approval. */
export interface ModeAdvice {
  /** `null`: it applies to several namespaces. */
  readonly namespace: string | null;
  /** Its kind and name. */
  readonly policy: string;
  readonly steps: readonly {
    readonly name: string;
    readonly isReady: boolean;
    readonly why: string;
  }[];
  /** It changes only modes; `null`: the record supports no such edit. */
  readonly edit: PolicyEdit | null;
  readonly waivers: readonly WaiverAdvice[];
  /** It adds the earned waivers, and includes `edit`; `null`: none is earned. */
  readonly waiverEdit: PolicyEdit | null;
}

export interface TrackRecordReport {
  readonly days: number;
  /** The first day with anything counted; `null`: there is none. */
  readonly since: string | null;
  readonly summary: string;
  readonly incidents: IncidentTotals;
  readonly namespaces: readonly (IncidentTotals & { readonly namespace: string })[];
  readonly remedies: readonly RemedyTotals[];
  readonly reasons: readonly ReasonTotals[];
  /** The most frequent first. */
  readonly recurring: readonly RecurringWorkload[];
  readonly advice: readonly ModeAdvice[];
}

const minutes = (seconds: number): string =>
  seconds > 0 && seconds < 60 ? '<1 min' : `${Math.round(seconds / 60)} min`;

/** The harm while requests waited for a decision. */
export const harmText = ({ harmSeconds, unknownHarmSeconds }: RemedyTotals): string =>
  [
    (harmSeconds > 0 || unknownHarmSeconds === 0) && minutes(harmSeconds),
    unknownHarmSeconds > 0 && `unknown for ${minutes(unknownHarmSeconds)}`,
  ]
    .filter(Boolean)
    .join(', ');
