// SPDX-License-Identifier: Apache-2.0
/** Describes the race of one route. */
import type { ConcurrencyFinding } from '../../../domain/concurrency.ts';
import { counted } from '../../../domain/format.ts';
import type { DatabaseStep } from '../observation/observed.ts';
import { interleavingOf } from '../request-order.ts';
import type { RouteRace } from './overlaps.ts';

const REMEDIES = {
  update: [
    'Let the database compute the value, as in SET n = n + 1.',
    'Read the row with SELECT ... FOR UPDATE in the transaction that writes it. A transaction alone does not help.',
    'Add a version column to the WHERE clause, and retry if no row was changed.',
  ],
  insert: [
    'Add a unique constraint on the columns that are checked, and handle its violation.',
    'Check and insert under an advisory lock, or in a SERIALIZABLE transaction that is retried.',
  ],
  redis: [
    'Use one command that changes the value, such as INCR or SET NX, or a script.',
    'WATCH the key before reading it, write it in MULTI and EXEC, and retry if that fails.',
  ],
} as const;

const kindOf = ({ form }: DatabaseStep): keyof typeof REMEDIES => {
  if (form.tables.length === 0) return 'redis';
  return form.operation === 'INSERT' ? 'insert' : 'update';
};

/** What limits the findings of a workload. */
export interface Context {
  readonly isSampled: boolean;
  /** By uid. */
  readonly podNames: ReadonlyMap<string, string>;
  readonly isClockKnown: (podUid: string) => boolean;
}

/** Returns the finding of a route. */
export const findingOf = (
  { route, pairs, example }: RouteRace,
  context: Context,
): ConcurrencyFinding => {
  const { first, second, isClear } = example;
  const kind = kindOf(second.write);
  const [table] = second.write.form.tables;
  const pods = [first.request.podUid, second.request.podUid];
  const doubts = [
    !second.isExact && 'The spans do not name the row, so it is inferred from the id in the path.',
    !isClear && 'One read overlapped the other write, and may have seen it.',
    pods[0] !== pods[1] &&
      !pods.every(context.isClockKnown) &&
      'The clocks of the two pods could not be compared.',
    context.isSampled && 'Traces are sampled, so most overlaps are not seen.',
  ].filter((each) => each !== false);
  const did = {
    update: `read the same row of ${table}, and the later write replaced the earlier one`,
    insert: `checked ${table} for the same key, and both inserted a row`,
    redis: 'read the same Redis key, and the later write replaced the earlier one',
  }[kind];
  const harm =
    kind === 'insert'
      ? 'It is harmless if such rows may repeat.'
      : 'It is harmless if the new value does not depend on the old one.';
  return {
    kind: 'LostUpdate',
    subject: route,
    summary: `${counted(pairs, 'pair')} of concurrent requests to ${route} ${did}`,
    certainty: doubts.length === 0 ? 'Proven' : 'Suspected',
    caveat: [...doubts, harm].join(' '),
    interleaving: interleavingOf(
      [first.request, second.request],
      [
        { lane: 0, step: first.read },
        { lane: 1, step: second.read },
        { lane: 0, step: first.write },
        { lane: 1, step: second.write, isConflict: true },
      ],
      context.podNames,
    ),
    remedies: REMEDIES[kind],
  };
};
