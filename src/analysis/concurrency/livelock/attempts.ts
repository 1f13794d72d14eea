// SPDX-License-Identifier: Apache-2.0
/**
 * How often one request tried its work. Repeated statements are counted, not errors: Python and Java send no failed span
 * for a conflict at COMMIT, and an optimistic lock fails no statement at all.
 */
import type { DatabaseStep, ObservedRequest } from '../observation/observed.ts';

/** What the statements of one request show. */
interface Attempts {
  /** How often it repeated its statements without a successful commit in between. */
  readonly count: number;
  readonly statement: string;
  /** Statements that the database refused because of another transaction. */
  readonly conflicts: number;
}

const identityOf = ({ form, keys }: DatabaseStep): string =>
  keys.size === 0 ? form.text : `${form.text} ${[...keys.values()].join()}`;

type Repeated = Pick<Attempts, 'count' | 'statement'>;

/** The most repeated read and write. A write counts whatever its keys, since each attempt may expect another version. */
const mostRepeated = (steps: readonly DatabaseStep[]): Record<'read' | 'write', Repeated> => {
  const runs = new Map<string, number>();
  const most = { read: { count: 1, statement: '' }, write: { count: 1, statement: '' } };
  let isAborted = false;
  for (const step of steps) {
    const { effect, text } = step.form;
    // The Java agent also reports a COMMIT after a ROLLBACK.
    if (effect === 'commit' && !step.failed && !isAborted) runs.clear();
    isAborted = step.failed || effect === 'rollback';
    if (effect !== 'read' && effect !== 'write') continue;
    const identity = effect === 'read' ? identityOf(step) : text;
    const count = (runs.get(identity) ?? 0) + 1;
    runs.set(identity, count);
    if (count > most[effect].count) most[effect] = { count, statement: text };
  }
  return most;
};

/** Returns `null` for a request that cannot conflict, or that repeats because its database fails. */
export const attemptsOf = ({ steps }: ObservedRequest): Attempts | null => {
  const all = steps.filter((step) => step.kind === 'database');
  // Without WATCH, Redis refuses nothing: repeated reads and writes fill a cache.
  const isWatched = all.some(({ form }) => form.guards.includes('watch'));
  const own = all.filter(({ system }) => isWatched || system !== 'redis');
  const refused = own.filter(({ conflict }) => conflict !== null);
  const isAtRisk =
    own.some(({ form }) => form.effect === 'write') && !own.some((step) => step.failed);
  if (refused.length === 0 && !isAtRisk) return null;
  const { read, write } = mostRepeated(own);
  const [fewer, more] = read.count < write.count ? [read, write] : [write, read];
  // A new attempt reads and writes again, unlike N+1 reads, or inserts that skip duplicates.
  const isRetried = refused.some(({ conflict }) => conflict !== 'duplicate');
  return { ...(isRetried ? more : fewer), conflicts: refused.length };
};
