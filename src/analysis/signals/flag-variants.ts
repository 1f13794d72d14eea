// SPDX-License-Identifier: Apache-2.0
/** Finds the changes of a service's feature flags in their evaluations. A flag may have several variants at a time. */
import { setNewest } from '../../base/domain/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/clock.ts';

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
  readonly lastMs: UnixMs;
  readonly lastReport: number;
  readonly gaps: number;
  readonly gapSum: number;
}

const shown = (variant: string): string | undefined =>
  variant.startsWith('#') ? undefined : variant;

export class FlagVariants {
  /** The variants of each flag. In both maps, the one that was reported last comes last. */
  readonly #flags = new Map<string, Map<string, Variant>>();

  /** Records an evaluation. @returns `null` if it shows nothing new */
  note(key: string, variant: string, atMs: UnixMs): Flip | null {
    const variants = this.#flags.get(key) ?? new Map<string, Variant>();
    setNewest(this.#flags, key, variants, MAX.flags);
    const all = [...variants];
    const [[, oldest] = [], [from = '', newest] = []] = [all[0], all.at(-1)];
    const known = variants.get(variant);
    const lastReport = (newest?.lastReport ?? 0) + 1;
    const { gaps = 0, gapSum = 0 } = known ?? {};
    const gap = lastReport - (known?.lastReport ?? 0);
    const isFlip =
      known === undefined
        ? variants.size < MAX.variants || atMs - (oldest?.lastMs ?? 0) > CROWDED_MS
        : gaps >= RETURN.gaps && gap > (RETURN.times * gapSum) / gaps;
    const usual = known && !isFlip ? { gaps: gaps + 1, gapSum: gapSum + gap } : { gaps, gapSum };
    setNewest(variants, variant, { lastMs: atMs, lastReport, ...usual }, MAX.variants);
    if (!isFlip) return null;
    const to = shown(variant);
    // In a full table, a flag may only have been forgotten.
    if (newest === undefined) return this.#flags.size < MAX.flags ? { key, to } : null;
    const earliestMs = Math.min(atMs, Math.max(newest.lastMs, atMs - UNSEEN_MS));
    return { key, from: shown(from), to, earliestMs };
  }
}
