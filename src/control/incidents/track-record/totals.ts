// SPDX-License-Identifier: Apache-2.0
/**
 * Bounded totals to which the same entries can be added any number of times, so that neither a restart nor a lost
 * response counts anything twice. The newest are kept by ID, and older ones are recognized by their time. Pure.
 */
import { type Entry, ROW_LIMITS, type Row, type Totals } from '../../../api/track-record.ts';
import { RECORD_DAYS, sumOf } from '../../../base/domain/actions/track-record.ts';
import { timeText, type UnixMs } from '../../../base/domain/runtime/clock.ts';

const DAY_MS = 86_400_000;

const dayOf = (ms: UnixMs): UnixMs => ms - (ms % DAY_MS);

/** The start of the oldest day that is kept. */
export const periodStartMs = (nowMs: UnixMs): UnixMs => dayOf(nowMs) - (RECORD_DAYS - 1) * DAY_MS;

const msOf = ({ time }: { readonly time: string }): UnixMs => Date.parse(time);

const byDay = <K extends string>(rows: readonly Row<K>[]): Row<K>[] =>
  [
    ...Map.groupBy(
      rows,
      (row) => `${dayOf(msOf(row))} ${row.subject} ${row.action} ${row.reasons}`,
    ).values(),
  ].map((same) => {
    const { subject, action, reasons, ...first } = same[0] as Row<K>;
    return {
      time: timeText(dayOf(msOf(first))),
      subject,
      ...(action && { action }),
      ...(reasons && { reasons }),
      counts: sumOf<K>(same),
    };
  });

/** The oldest rows lose their subject and their reasons, and stay in the totals. */
const withinLimit = <K extends string>(days: readonly Row<K>[]): Row<K>[] => {
  const named = new Set(days.filter(({ subject }) => subject !== '').slice(-ROW_LIMITS.named));
  return byDay<K>(
    days.map((row) => (named.has(row) ? row : { ...row, subject: '', reasons: undefined })),
  );
};

/**
 * @param entries each replaces the one with its ID
 * @param retracted the IDs that no longer count
 */
export const withEntries = <K extends string>(
  before: Totals<K> | undefined,
  {
    entries,
    retracted = [],
  }: { readonly entries: readonly Entry<K>[]; readonly retracted?: readonly string[] },
  nowMs: UnixMs,
): Totals<K> => {
  const addedMs = Date.parse(before?.addedUntil ?? '') || 0;
  const byId = new Map(before?.recent.map((each) => [each.id, each]));
  for (const id of retracted) byId.delete(id);
  for (const each of entries) if (msOf(each) > addedMs) byId.set(each.id, each);
  const isKept = (row: Row<K>): boolean => msOf(row) >= periodStartMs(nowMs);
  const all = [...byId.values()].filter(isKept).sort((a, b) => msOf(a) - msOf(b));
  const older = all.slice(0, -ROW_LIMITS.recent);
  const addedUntil = older.at(-1)?.time ?? before?.addedUntil;
  return {
    recent: all.slice(older.length),
    days: withinLimit<K>(byDay<K>([...(before?.days.filter(isKept) ?? []), ...older])),
    ...(addedUntil && { addedUntil }),
  };
};
