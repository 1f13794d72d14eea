// SPDX-License-Identifier: Apache-2.0
/** Judges waivers by the requests that they would have let run alone. */
import type { Row } from '../../api/track-record.ts';
import { type RemedyCounter, sumOf } from '../../base/domain/actions/track-record.ts';
import { WAIVABLE_REASONS } from '../../base/domain/reasons/approval.ts';
import { counted, wholePercent } from '../../base/domain/text/format.ts';
import type { WaiverAdvice } from '../model/track-record.ts';

export type Rows = readonly Row<RemedyCounter>[];

/** The bar for mode Auto, and for a waiver. */
const NEEDED = { fixes: 5, share: 0.95 } as const;

const isPoor = (good: number, total: number): boolean => good < NEEDED.share * total;

/** `undefined`: the record meets the bar. */
export const shortfallOf = (good: number, total: number): string | undefined => {
  if (isPoor(good, total)) return `${wholePercent(NEEDED.share)} are needed`;
  return good < NEEDED.fixes ? `${NEEDED.fixes} are needed` : undefined;
};

/** The rows that have reasons to ask, all of them waived. */
export const coveredBy = (waived: readonly string[], rows: Rows): Rows =>
  rows.filter(({ reasons }) => reasons?.every((each) => waived.includes(each)));

/** What has lost its reasons counts against every waiver of its action, and for none. */
export const lostSetbacks = (rows: Rows): number =>
  sumOf<RemedyCounter>(rows.filter(({ reasons }) => !reasons)).againstWaiver ?? 0;

/** The steps that share one list of waivers. */
export interface WaiverScope {
  readonly steps: readonly { readonly name: string; readonly rows: Rows }[];
  readonly waived: readonly string[];
}

const noResult = (own: Rows, waived: readonly string[]): string => {
  const others = new Set(own.flatMap(({ reasons = [] }) => reasons));
  return coveredBy(waived, own).length > 0
    ? 'no action that it covers has a result yet'
    : `each action had another reason to ask (${[...others]
        .filter((each) => !waived.includes(each))
        .sort()
        .join(', ')})`;
};

const verdictOn = (
  reason: string,
  rows: Rows,
  waived: readonly string[],
  obstacle: string | undefined,
): Pick<WaiverAdvice, 'state' | 'why'> => {
  const own = rows.filter(({ reasons }) => reasons?.includes(reason));
  const covered = sumOf<RemedyCounter>(coveredBy([...waived, reason], own));
  const { forWaiver = 0, helpedAlone = 0, automatic = 0 } = covered;
  const good = forWaiver + helpedAlone;
  // Also the setbacks that need a second waiver, which the same edit may add.
  const total = good + (sumOf<RemedyCounter>(own).againstWaiver ?? 0) + lostSetbacks(rows);
  const isWaived = waived.includes(reason);
  if (total === 0)
    return { state: isWaived ? 'Waived' : 'NotEarned', why: noResult(own, [...waived, reason]) };
  const alone = automatic > 0 ? `, and ${helpedAlone} of the ${automatic} that ran alone` : '';
  const record = `${good} of ${counted(total, 'action')} that it covers helped${alone}`;
  const shortfall = shortfallOf(good, total);
  if (isWaived)
    return isPoor(good, total)
      ? {
          state: 'DoesBadly',
          why: `${record}; ${shortfall}, so consider removing it from \`waive\``,
        }
      : { state: 'Waived', why: record };
  if (shortfall) return { state: 'NotEarned', why: `${record}; ${shortfall}` };
  return obstacle === undefined
    ? { state: 'Earned', why: record }
    : { state: 'NotEarned', why: `${record}, but ${obstacle}` };
};

/** @param obstacle why no edit can be printed */
export const waiverAdvice = (
  { steps, waived }: WaiverScope,
  obstacle: string | undefined,
): readonly WaiverAdvice[] =>
  WAIVABLE_REASONS.flatMap((reason) => {
    const own = steps.filter(({ rows }) => rows.some(({ reasons }) => reasons?.includes(reason)));
    const rows = own.flatMap((step) => step.rows);
    return own.length === 0
      ? []
      : {
          reason,
          steps: own.map(({ name }) => name),
          ...verdictOn(reason, rows, waived, obstacle),
        };
  });
