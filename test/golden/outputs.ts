// SPDX-License-Identifier: Apache-2.0
/** What one case has produced, and its form as a golden file. */
import { createHash, type Hash } from 'node:crypto';

const DIGEST_LENGTH = 6;
const NOTHING = '-'.padEnd(DIGEST_LENGTH);
const SECTION_WIDTH = 26;
/** Follows the decisions, as the first row of the table of digests. */
export const TABLE_HEAD = 'until second';

/** Keeps what JSON would lose, and makes the order of keys irrelevant. */
const canonical = (_: string, value: unknown): unknown => {
  if (typeof value === 'number') return Number.isFinite(value) ? value : String(value);
  if (typeof value === 'bigint') return String(value);
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  if (Symbol.iterator in value) return [...(value as Iterable<unknown>)];
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
};

export class Outputs {
  /** Every value in full, by section, if that was requested. */
  readonly full = new Map<string, string[]>();
  readonly everyMs: number;
  readonly #keepsFull: boolean;
  readonly #decisions: { readonly atMs: number; readonly text: string }[] = [];
  readonly #hashes = new Map<string, Map<number, Hash>>();
  #originMs: number | undefined;

  constructor(everyS: number, keepsFull: boolean) {
    this.everyMs = 1_000 * everyS;
    this.#keepsFull = keepsFull;
  }

  /** Time counts from the first that is mentioned. */
  elapsedMs(atMs: number): number {
    this.#originMs ??= atMs;
    return atMs - this.#originMs;
  }

  /** Adds a line for people to read. */
  decide(atMs: number, text: string): void {
    this.#decisions.push({ atMs, text });
  }

  /** Adds a value to the digest of its section and time. */
  add(section: string, atMs: number, value: unknown): void {
    const elapsedMs = this.elapsedMs(atMs);
    const line = `${elapsedMs / 1_000} ${JSON.stringify(value, canonical)}\n`;
    const column = Math.max(1, Math.ceil(elapsedMs / this.everyMs));
    const row = this.#hashes.get(section) ?? new Map<number, Hash>();
    this.#hashes.set(
      section,
      row.set(column, (row.get(column) ?? createHash('sha256')).update(line)),
    );
    if (!this.#keepsFull) return;
    if (!this.full.has(section)) this.full.set(section, []);
    this.full.get(section)!.push(line);
  }

  text(): string {
    const decisions = this.#decisions.map(
      ({ atMs, text }) =>
        `${String(Math.round(this.elapsedMs(atMs) / 1_000)).padStart(6)} s  ${text}`,
    );
    const used = new Set([...this.#hashes.values()].flatMap((row) => [...row.keys()]));
    const columns = [...used].sort((a, b) => a - b);
    const line = (name: string, cell: (column: number) => string): string =>
      [name.padEnd(SECTION_WIDTH), ...columns.map(cell)].join(' ').trimEnd();
    const head = line(TABLE_HEAD, (column) =>
      String((column * this.everyMs) / 1_000).padEnd(DIGEST_LENGTH),
    );
    const rows = [...this.#hashes.keys()].sort().map((section) =>
      line(section, (column) => {
        const hash = this.#hashes.get(section)!.get(column);
        return hash?.copy().digest('hex').slice(0, DIGEST_LENGTH) ?? NOTHING;
      }),
    );
    return [...decisions, '', head, ...rows, ''].join('\n');
  }
}
