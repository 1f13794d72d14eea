// SPDX-License-Identifier: Apache-2.0
/** Recognizes tools that lower replicas for the night, and restore in the morning what they found. */
import { DOWNSCALER_SAVED } from '../../base/domain/cluster/marks.ts';
import { textAt } from './raw-json.ts';

const countIn = (raw: unknown, annotation: string): number | undefined => {
  const text = textAt(raw, 'metadata', 'annotations', annotation).trim();
  return /^\d+$/.test(text) ? Number(text) : undefined;
};

export const savedByDownscaler = (raw: unknown): number | undefined =>
  countIn(raw, DOWNSCALER_SAVED);

/** kube-green applies a copy of the whole live object when it sleeps, which is no deploy. It wakes with a plain patch. */
export const isSleepEntry = (entry: unknown): boolean =>
  textAt(entry, 'manager') === 'kube-green' && textAt(entry, 'operation') === 'Apply';

/**
 * Names the tool that has lowered a field; `null`: none. Raising it would make the tool save our value, or skip its restore.
 * @param managers the entries of `managedFields` that own the field
 */
export const downtimeOf = (
  raw: unknown,
  value: number,
  managers: readonly unknown[],
): string | null => {
  if (managers.length > 0 && managers.every(isSleepEntry)) return 'kube-green';
  const saved = savedByDownscaler(raw);
  // The annotation is left behind when a user scales up during the downtime.
  return saved !== undefined &&
    value <= (countIn(raw, 'downscaler/downtime-replicas') ?? Math.max(1, saved))
    ? `a downscaler (annotation \`${DOWNSCALER_SAVED}\`)`
    : null;
};
