// SPDX-License-Identifier: Apache-2.0
/**
 * Explains a deadlock that the database broke. The error names only process ids, so the other transaction is found by
 * its spans: it had locked the table that the victim waited for, was waiting for a table that the victim had locked,
 * and got that lock when the victim was aborted.
 */
import type {
  ConcurrencyFinding,
  Interleaving,
  WaitForGraph,
} from '../../../base/domain/evidence/concurrency.ts';
import type { DatabaseStep, ObservedRequest } from '../observation/observed.ts';

/** How far from the victim's abort the other statement may end, allowing for clock skew and its own work. */
const SLACK_MS = 500;
/** Only the last few locks of each transaction are shown. */
const MAX_SHOWN = 5;

/** A transaction at the statement at which it waited. */
export interface Waiter {
  readonly request: Pick<ObservedRequest, 'route' | 'traceId' | 'podUid'>;
  /** The statements that had taken its locks, in order. */
  readonly held: readonly DatabaseStep[];
  readonly wanted: DatabaseStep;
}

const tableOf = ({ form }: DatabaseStep): string => form.tables[0] ?? 'an unnamed table';

const locks = ({ form }: DatabaseStep): boolean =>
  form.tables.length > 0 && (form.effect === 'write' || form.guards.includes('row-lock'));

/** Lists each statement of a request that wanted a lock while it had others, or that ended in a deadlock. */
export const waitersOf = ({
  route,
  traceId,
  podUid,
  steps,
}: ObservedRequest): readonly Waiter[] => {
  const request = { route: route || 'an unnamed request', traceId, podUid };
  const waiters: Waiter[] = [];
  let held: readonly DatabaseStep[] = [];
  for (const step of steps.filter((each) => each.kind === 'database')) {
    const isBound = ['begin', 'commit', 'rollback'].includes(step.form.effect);
    // The ROLLBACK or the span of an ORM may repeat the error of the statement.
    const isRepeated = waiters.at(-1)?.wanted.conflict === 'deadlock' && held.length === 0;
    if (step.conflict === 'deadlock' ? !isRepeated : locks(step) && held.length > 0)
      waiters.push({ request, held, wanted: step });
    if (step.failed || isBound) held = [];
    else if (locks(step)) held = [...held, step];
  }
  return waiters;
};

const hasLocked = (holder: Waiter, { wanted }: Waiter): boolean =>
  holder.held.some((step) => tableOf(step) === tableOf(wanted));

/** Finds the transaction that was in a deadlock with a victim. */
export const partnerOf = (victim: Waiter, others: readonly Waiter[]): Waiter | undefined => {
  const abortMs = victim.wanted.endMs;
  const distanceMs = ({ wanted }: Waiter): number => Math.abs(wanted.endMs - abortMs);
  return others
    .filter(
      (other) =>
        other.request !== victim.request &&
        other.wanted.database === victim.wanted.database &&
        distanceMs(other) <= SLACK_MS &&
        other.wanted.startMs < abortMs &&
        hasLocked(other, victim) &&
        hasLocked(victim, other),
    )
    .sort((a, b) => distanceMs(a) - distanceMs(b))[0];
};

const orderOf = ({ request, held, wanted }: Waiter): string => {
  const tables = [...new Set(held.map(tableOf))].filter((each) => each !== tableOf(wanted));
  return `${request.route} locks ${[...tables.slice(-MAX_SHOWN), tableOf(wanted)].join(', then ')}`;
};

const graphOf = (sides: readonly Waiter[], isOneTable: boolean): WaitForGraph => ({
  nodes: sides.flatMap(({ request, wanted }, side) => [
    { id: `route ${side}`, type: 'Route', name: request.route },
    {
      id: `table ${side}`,
      type: 'Table',
      name: isOneTable ? `${tableOf(wanted)}, row ${'AB'[side]}` : tableOf(wanted),
    },
  ]),
  edges: [0, 1].flatMap((side) => [
    { from: `route ${side}`, to: `table ${side}`, label: 'waits for' },
    { from: `table ${side}`, to: `route ${1 - side}`, label: 'is locked by' },
  ]),
});

const interleavingOf = (victim: Waiter, partner: Waiter): Interleaving => {
  const timed = ([victim, partner] as const)
    .flatMap(({ held, wanted }, lane) =>
      [...held.slice(-MAX_SHOWN), wanted].map((step) => ({ lane: lane as 0 | 1, step })),
    )
    .sort((a, b) => a.step.startMs - b.step.startMs);
  const laneOf = ({ request: { route, traceId } }: Waiter) => ({ route, traceId });
  return {
    lanes: [laneOf(victim), laneOf(partner)],
    steps: timed.map(({ lane, step }) => ({
      lane,
      offsetMs: Math.round(step.startMs - (timed[0]?.step.startMs ?? 0)),
      text: `${step.form.operation} ${tableOf(step)}`,
      ...(step === victim.wanted && { isConflict: true }),
    })),
  };
};

const RETRY = 'Retry a transaction that fails with SQLSTATE 40P01.';

/** The summary says what collided; the caller adds the count. */
export const explain = (victim: Waiter, partner: Waiter | undefined): ConcurrencyFinding => {
  const proven = { kind: 'DatabaseDeadlock', certainty: 'Proven' } as const;
  if (partner === undefined)
    return {
      ...proven,
      subject: victim.request.route,
      summary: orderOf(victim),
      caveat:
        'The other transaction was not found: it may belong to another workload, or was not traced. The log of PostgreSQL has its statement.',
      remedies: ['Lock tables and rows in the same order in all transactions.', RETRY],
    };
  const sides = [victim, partner].sort((a, b) => a.request.route.localeCompare(b.request.route));
  const routes = [...new Set(sides.map(({ request }) => request.route))];
  const table = tableOf(victim.wanted);
  const isOneTable = table === tableOf(partner.wanted);
  const who = routes.length === 1 ? `two requests of ${routes[0]}` : routes.join(' and ');
  return {
    ...proven,
    subject: routes.join(' and '),
    summary: isOneTable
      ? `${who} lock two rows of ${table} in opposite order`
      : sides.map(orderOf).join(', but '),
    waitFor: graphOf(sides, isOneTable),
    interleaving: interleavingOf(victim, partner),
    remedies: [
      isOneTable
        ? `Lock the rows of ${table} in one order, for example sorted by primary key.`
        : `Lock ${sides.map(({ wanted }) => tableOf(wanted)).join(' and ')} in the same order in both transactions.`,
      RETRY,
    ],
  };
};
