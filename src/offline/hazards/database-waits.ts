// SPDX-License-Identifier: Apache-2.0
/** Follows the connections and row locks of one request through its uses of databases. */
import type { DatabaseUse } from '../../base/domain/messages/traced-requests.ts';
import type { Evidence, Resource, Wait } from './resource.ts';

/** Which bounds of transactions a workload's driver sends spans for. */
export type Bounds = 'all' | 'ends' | 'none';

/** HikariCP validates a connection only if it has been idle for this long. */
const HIKARI_BYPASS_MS = 500;

/**
 * Finds where a request took a second connection from HikariCP, which sends no span when one is returned. A thread gets
 * the connection back that it last returned, and would not validate it again so soon. So a validation shortly after a
 * statement suggests that the first connection was not returned.
 */
export const secondConnections = (uses: readonly DatabaseUse[]): ReadonlySet<DatabaseUse> => {
  const last = new Map<string, DatabaseUse>();
  const found = new Set<DatabaseUse>();
  for (const use of uses.filter(({ kind }) => kind !== 'acquire')) {
    const before = last.get(use.database);
    const isRecent = before?.kind === 'statement' && use.startMs - before.endMs < HIKARI_BYPASS_MS;
    if (use.kind === 'validate' && isRecent) found.add(use);
    last.set(use.database, use);
  }
  return found;
};

interface Transaction {
  readonly database: string;
  readonly startMs: number;
  /** Without a BEGIN it is not known since when the connection is held. */
  readonly hasBegin: boolean;
  readonly evidence: Evidence;
  readonly locks: Resource[];
}

const connectionsOf = (database: string): Resource =>
  `connections ${database || 'of the database'}`;

/** What one request holds, step by step. */
export class DatabaseWaits {
  readonly #uses: readonly DatabaseUse[];
  readonly #bounds: Bounds;
  readonly #second: Set<DatabaseUse>;
  #open: Transaction[] = [];
  /** Databases of which a first connection is held until the second is taken. */
  readonly #outer = new Set<string>();

  /** @param uses in the order of their start @param second see {@link secondConnections} */
  constructor(uses: readonly DatabaseUse[], bounds: Bounds, second: ReadonlySet<DatabaseUse>) {
    this.#uses = uses;
    this.#bounds = bounds;
    this.#second = new Set(second);
  }

  /**
   * What is held throughout a step. A transaction that begins with the step, or ends before it, does not wait for it.
   * Node.js rounds the start of a span to a millisecond, so the order of the steps does not show that.
   */
  heldDuring({ startMs, endMs }: Pick<DatabaseUse, 'startMs' | 'endMs'>): readonly Resource[] {
    const isEnding = ({ database }: Transaction): boolean =>
      this.#uses.some(
        (use) =>
          use.kind === 'end' &&
          use.database === database &&
          use.startMs >= startMs &&
          use.startMs < Math.max(startMs + 1, endMs - 1),
      );
    return this.#held(this.#open.filter((each) => each.startMs < startMs && !isEnding(each)));
  }

  /** Moves past the next use. @returns what it may have waited for */
  pass(use: DatabaseUse): Wait | undefined {
    const { kind, database, startMs } = use;
    if (this.#second.delete(use)) {
      const wait = this.#connection(use, 'inferred');
      if (!this.#awaitsSecond(database)) this.#outer.delete(database);
      return wait;
    }
    if (kind === 'statement') return this.#statement(use);
    if (kind === 'begin') {
      this.#open.push({ database, startMs, hasBegin: true, evidence: 'observed', locks: [] });
    } else if (kind === 'end') {
      const ended = this.#open.findLast((each) => each.database === database);
      this.#open = this.#open.filter((each) => each !== ended);
    } else if (!this.#outer.has(database)) {
      // Without a BEGIN, another connection most likely means that the previous transaction is over.
      this.#open = this.#open.filter((each) => each.hasBegin || each.database !== database);
      if (kind === 'acquire') return this.#connection(use, 'observed');
    }
    return undefined;
  }

  #held(open: readonly Transaction[]): readonly Resource[] {
    const begun = open.filter(({ hasBegin }) => hasBegin).map(({ database }) => database);
    return [
      ...[...this.#outer, ...begun].map(connectionsOf),
      ...open.flatMap(({ locks }) => locks),
    ];
  }

  #awaitsSecond(database: string): boolean {
    return [...this.#second].some((use) => use.database === database);
  }

  #connection(use: DatabaseUse, evidence: Evidence): Wait {
    return { holds: this.heldDuring(use), wants: connectionsOf(use.database), evidence };
  }

  #statement(use: DatabaseUse): Wait | undefined {
    const { database, locks: table, startMs } = use;
    if (this.#awaitsSecond(database)) this.#outer.add(database);
    if (table === undefined) return undefined;
    const wants: Resource = `lock ${table}${database && ` in ${database}`}`;
    const holds = this.#held(this.#open);
    if (holds.includes(wants)) return undefined;
    const open = this.#open.findLast((each) => each.database === database);
    const isEnded = open === undefined && this.#isFollowedByEnd(use);
    if (open !== undefined) open.locks.push(wants);
    else if (isEnded || this.#bounds === 'none') {
      const evidence = isEnded ? 'observed' : 'assumed';
      this.#open.push({ database, startMs, hasBegin: false, evidence, locks: [wants] });
    }
    return { holds, wants, evidence: open?.evidence ?? 'observed' };
  }

  #isFollowedByEnd(use: DatabaseUse): boolean {
    const next = this.#uses
      .slice(this.#uses.indexOf(use))
      .find(({ kind, database }) => database === use.database && kind !== 'statement');
    return next?.kind === 'end';
  }
}
