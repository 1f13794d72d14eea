// SPDX-License-Identifier: Apache-2.0
/** What was done to a party besides rollouts: its configuration, its flags, its replicas. */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Party } from '../../base/domain/disturbance.ts';
import type { ToldChange } from '../../base/domain/telemetry.ts';

const MAX_CHANGES = 8;
const MAX_VARIANTS = 32;
/** Replicas that were there for a shorter time were those of a rollout or a replacement. */
const STEADY_MS = 120_000;

/** Something that was done, and may be to blame. */
export interface Change {
  readonly kind: 'Rollout' | 'Configuration' | 'Scaling';
  readonly atMs: UnixMs;
  /** It may take effect so much later. */
  readonly lagMs?: number;
  /** A clause. */
  readonly text: string;
  /** When its first pod was Ready; missing: none has been. */
  readonly servingMs?: UnixMs;
  /** Pods that it has not reached. */
  readonly spared?: readonly string[];
  /** Its pods first served well, or the previous ones have the same fault. */
  readonly isCleared?: boolean;
}

interface Book {
  changes: readonly Change[];
  readonly variants: ToldChange[];
  replicas: { readonly count: number; readonly sinceMs: UnixMs };
}

/** The newest changes of each party; they go with it. */
export class Changes {
  readonly #books = new WeakMap<Party, Book>();

  /** The oldest first. */
  of(party: Party): readonly Change[] {
    return this.#books.get(party)?.changes ?? [];
  }

  /** Puts what another process saw before the own changes. */
  restore(party: Party, changes: readonly Change[]): void {
    const book = this.#bookOf(party);
    book.changes = [...changes, ...book.changes].slice(-MAX_CHANGES);
  }

  /** Takes in an event. An evaluation is a change when a known flag has a variant that it has not had. */
  tell(party: Party, told: ToldChange, atMs: UnixMs): void {
    const book = this.#bookOf(party);
    const { flag, variant } = told;
    if (variant !== undefined) {
      const known = book.variants.filter((each) => each.flag === flag);
      if (book.variants.length >= MAX_VARIANTS || known.some((each) => each.variant === variant))
        return;
      book.variants.push(told);
      if (known.length === 0) return;
    }
    const text = flag === undefined ? 'its configuration changed' : `its flag ${flag} changed`;
    this.#add(book, { kind: 'Configuration', atMs, text });
  }

  /** Takes in how many pods a party has. */
  count(party: Party, count: number, nowMs: UnixMs): void {
    const book = this.#bookOf(party);
    const before = book.replicas;
    if (count === before.count) return;
    book.replicas = { count, sinceMs: nowMs };
    if (count > before.count) book.changes = book.changes.filter(({ kind }) => kind !== 'Scaling');
    else if (nowMs - before.sinceMs >= STEADY_MS) {
      const text = `its pods went from ${before.count} to ${count}`;
      this.#add(book, { kind: 'Scaling', atMs: nowMs, text });
    }
  }

  #add(book: Book, change: Change): void {
    book.changes = [...book.changes, change].slice(-MAX_CHANGES);
  }

  #bookOf(party: Party): Book {
    const book = this.#books.get(party) ?? {
      changes: [],
      variants: [],
      replicas: { count: 0, sinceMs: 0 },
    };
    this.#books.set(party, book);
    return book;
  }
}
