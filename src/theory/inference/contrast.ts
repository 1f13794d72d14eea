// SPDX-License-Identifier: Apache-2.0
/**
 * Compares how often the new pods of a rollout have a fault with how often the previous pods have it, and with their own
 * first requests. Each comparison is a G-test of two shares.
 */
import { evidenceOfChange, isRaised, type Tally } from './shift.ts';

/** Evidence in nats. Chance gives `hint` about once in fifty rollouts, and `proof` once in a thousand. */
const EVIDENCE = { hint: 3.5, proof: 7 } as const;
/** The fault must have been there this soon after the first request, or in the first third of a longer report. */
const FIRST_MS = 12_000;
/** A fault that has not shown for this long has ended. */
const RECENT_MS = 90_000;
/** Fewer requests than this may have failed by accident. */
const LEAST_ODD = 3;

/** The requests that were reported together; `odd` counts those with the fault. */
export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
  readonly own: Tally;
  readonly previous: Tally;
}

/**
 * - `sideBySide`: the new pods have the fault, and at the same time the previous ones do not.
 * - `fromStart`: the new pods have had it since their first requests.
 * - `shared`: the previous pods have it too, or had it.
 * - `later`: the new pods first served without it.
 * - `pending`: the first report of the new pods covers a long time, and the next will show whether the fault filled it.
 * - `unclear`: the requests do not show when it began.
 */
export interface Contrast {
  readonly kind: 'sideBySide' | 'fromStart' | 'shared' | 'later' | 'pending' | 'unclear';
  /** For `sideBySide`: the new pods first served well, or the previous ones have had some of the fault. */
  readonly isMixed?: boolean;
  /** The requests of the new pods since the fault began, and those that they were compared with. */
  readonly faulty: Tally;
  readonly compared: Tally;
  /** The fault of the new pods began between these times. */
  readonly fromMs: number;
  readonly toMs: number;
}

const total = (periods: readonly Period[], whose: 'own' | 'previous'): Tally => ({
  count: periods.reduce((sum, each) => sum + each[whose].count, 0),
  odd: periods.reduce((sum, each) => sum + each[whose].odd, 0),
});

/** The share of the observations that are odd; 0 without any. */
export const shareOf = ({ count, odd }: Tally): number => (count > 0 ? odd / count : 0);

/** Evidence that the second share is above the first; 0 unless it is `times` as high. */
const excess = (low: Tally, high: Tally, times: number): number =>
  low.count > 0 && shareOf(high) > times * shareOf(low) ? evidenceOfChange(low, high) : 0;

/** Finds the period from which the new pods did worse than before. */
const changePoint = (served: readonly Period[]): { at: number; evidence: number } =>
  served
    .map((_, at) => ({
      at,
      evidence: excess(total(served.slice(0, at), 'own'), total(served.slice(at), 'own'), 2),
    }))
    .reduce((best, each) => (each.evidence > best.evidence ? each : best), { at: 0, evidence: 0 });

/** The most that the previous pods showed of the fault over some last stretch of their requests. */
const worstOfPrevious = (periods: readonly Period[], usual: Tally): Tally =>
  periods
    .map((_, at) => total(periods.slice(at), 'previous'))
    .filter((each) => isRaised(each, usual) && excess(usual, each, 2) >= EVIDENCE.hint)
    .sort((a, b) => evidenceOfChange(usual, b) - evidenceOfChange(usual, a))[0] ?? {
    count: 0,
    odd: 0,
  };

/** The requests of the previous pods while the new ones had the fault, if they show that they were free of it. */
const sparedBeside = (periods: readonly Period[], began: Period): Tally | undefined => {
  // Pods report at different moments. Only what follows the first faulty report is known to be of the same time.
  const after = periods.filter(({ fromMs }) => fromMs >= began.toMs);
  const untilMs = after.findLast(({ previous }) => previous.count > 0)?.toMs ?? 0;
  const beside = after.filter(({ fromMs }) => fromMs < untilMs);
  const spared = total(beside, 'previous');
  return excess(spared, total(beside, 'own'), 5) >= EVIDENCE.proof ? spared : undefined;
};

/** A report with half the later share of faults may have been free of them for half its time. */
const startOf = (served: readonly Period[], began: Period): Contrast['kind'] => {
  const lengthMs = began.toMs - began.fromMs;
  const later = total(
    served.filter(({ toMs }) => toMs > began.toMs + lengthMs / 2),
    'own',
  );
  const filled = Math.min(1, shareOf(began.own) / (later.count > 0 ? shareOf(later) : 1));
  const goodMs = began.fromMs - (served[0]?.fromMs ?? 0) + (1 - filled) * lengthMs;
  if (goodMs <= Math.max(FIRST_MS, lengthMs / 3)) return 'fromStart';
  return later.count > 0 ? 'unclear' : 'pending';
};

const isAbove = (usual: Tally, tally: Tally): boolean =>
  tally.odd >= LEAST_ODD && isRaised(tally, usual) && excess(usual, tally, 2) >= EVIDENCE.proof;

/** The newest requests are free of the fault, and too many, or over too long a time, for that to be chance. */
const hasEnded = (served: readonly Period[], during: readonly Period[]): boolean => {
  const lastMs = during.at(-1)?.toMs ?? 0;
  const since = served.filter(({ toMs }) => toMs > lastMs);
  const quietMs = (since.at(-1)?.toMs ?? lastMs) - lastMs;
  return (
    quietMs > RECENT_MS ||
    excess(total(since, 'own'), total(during, 'own'), 2) >= 2 * EVIDENCE.proof
  );
};

/**
 * Returns what the requests say about the origin of a fault; `null`: the new pods do not have it now.
 * @param periods oldest first, beginning before the first request of a new pod
 * @param usual the requests of the previous pods before those periods
 */
export const contrastOf = (periods: readonly Period[], usual: Tally): Contrast | null => {
  const served = periods.filter(({ own }) => own.count > 0);
  const change = changePoint(served);
  const onset = change.evidence >= EVIDENCE.hint ? change.at : 0;
  const during = served.slice(onset).filter(({ own }) => shareOf(own) > shareOf(usual));
  const [faulty, began] = [total(served.slice(onset), 'own'), during[0]];
  if (began === undefined || !isAbove(usual, faulty) || hasEnded(served, during)) return null;
  const found = (kind: Contrast['kind'], compared: Tally): Contrast => ({
    kind,
    faulty,
    compared,
    fromMs: began.fromMs,
    toMs: began.toMs,
  });
  const ofPrevious = worstOfPrevious(periods, usual);
  if (ofPrevious.odd >= 2 && shareOf(ofPrevious) > shareOf(faulty) / 2)
    return found('shared', ofPrevious);
  const spared = sparedBeside(periods, began);
  const isPartlyShared = shareOf(ofPrevious) > shareOf(faulty) / 10;
  if (spared !== undefined)
    return { ...found('sideBySide', spared), isMixed: onset > 0 || isPartlyShared };
  const start = total(served.slice(0, onset), 'own');
  if (onset > 0) return found(change.evidence >= EVIDENCE.proof ? 'later' : 'unclear', start);
  if (isPartlyShared) return found('unclear', ofPrevious);
  return found(startOf(served, began), usual);
};
