// SPDX-License-Identifier: Apache-2.0
/** Finds the changes of a service's feature flags in their evaluations. A flag may have several variants at a time. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

const MAX = { flags: 128, variants: 8 } as const;
/** A flag with more than the maximum of variants within this time has a result for each user. */
const CROWDED_MS = 600_000;
/** A variant has returned if it stayed away for `times` its usual gap, which is known after so many `gaps`. */
const RETURN = { times: 12, gaps: 4 } as const;
/** A flag changed after its previous evaluation, but is assumed to be seen within this time. */
const UNSEEN_MS = 30_000;

/** A variant that has begun to be used. Variants that may not be shown are left out. */
export interface Flip {
  readonly key: string;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  /** Missing: the flag was not seen before. */
  readonly earliestMs?: UnixMs;
}

/** Gaps are counted in reports of the flag, so that a pause of the traffic is none. */
interface Variant {
  readonly name: string;
  lastMs: UnixMs;
  lastReport: number;
  gaps: number;
  gapSum: number;
}

interface Flag {
  readonly name: string;
  readonly variants: Variant[];
}

const shown = (variant: string): string | undefined =>
  variant.startsWith('#') ? undefined : variant;

/** Moves an entry to the end of a list, or adds it there. Reordering a Map for each evaluation would allocate. */
const makeNewest = <Entry>(list: Entry[], entry: Entry, max: number): void => {
  const from = list.lastIndexOf(entry);
  if (from >= 0) {
    for (let at = from + 1; at < list.length; at += 1) list[at - 1] = list[at] as Entry;
    list[list.length - 1] = entry;
  } else if (list.push(entry) > max) list.shift();
};

export class FlagVariants {
  /** Of flags and of variants, the one that was reported last comes last. */
  readonly #flags: Flag[] = [];

  /** Records an evaluation. @returns `null` if it shows nothing new */
  note(key: string, variant: string, atMs: UnixMs): Flip | null {
    const flag = this.#flags.find(({ name }) => name === key) ?? { name: key, variants: [] };
    makeNewest(this.#flags, flag, MAX.flags);
    const { variants } = flag;
    const newest = variants.at(-1);
    const known = variants.find(({ name }) => name === variant);
    const own = known ?? { name: variant, lastMs: atMs, lastReport: 0, gaps: 0, gapSum: 0 };
    const gap = (newest?.lastReport ?? 0) + 1 - own.lastReport;
    const isFlip =
      known === undefined
        ? variants.length < MAX.variants || atMs - (variants[0]?.lastMs ?? 0) > CROWDED_MS
        : own.gaps >= RETURN.gaps && gap > (RETURN.times * own.gapSum) / own.gaps;
    if (known && !isFlip) {
      own.gaps += 1;
      own.gapSum += gap;
    }
    own.lastMs = atMs;
    own.lastReport += gap;
    makeNewest(variants, own, MAX.variants);
    if (!isFlip) return null;
    const to = shown(variant);
    // In a full table, a flag may only have been forgotten.
    if (newest === undefined) return this.#flags.length < MAX.flags ? { key, to } : null;
    const earliestMs = Math.min(atMs, Math.max(newest.lastMs, atMs - UNSEEN_MS));
    return { key, from: shown(newest.name), to, earliestMs };
  }
}
