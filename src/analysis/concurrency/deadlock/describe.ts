// SPDX-License-Identifier: Apache-2.0
/** Builds the summary, wait-for graph and remedies of a deadlock finding. */

import type {
  ConcurrencyFinding,
  WaitForGraph,
  WaitNode,
} from '../../../base/domain/evidence/concurrency.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { Stall } from '../waits/stall.ts';
import type { Replica } from './awaited-steps.ts';
import { type Cause, onsetOf } from './causes.ts';

type Edge = readonly [from: WaitNode, label: string, to: WaitNode];
type Description = Omit<ConcurrencyFinding, 'certainty' | 'waitFor'> & {
  readonly edges: readonly Edge[];
  readonly isProven?: boolean;
};

const STUCK: Readonly<Record<Stall['sign'], string>> = {
  deadlocked: 'threads are deadlocked',
  blocked: 'more threads than usual are blocked',
  waiting: 'more threads than usual are waiting',
  running: 'more threads than usual are in I/O',
  active: 'more requests than usual are in progress',
  pool: 'connections are in use and no statement ends',
  transactions: 'transactions are open',
};

const nameOf = ({ pod }: Replica): string => pod.facts.ref.pod.name;
const listOf = (names: readonly string[]): string => [...new Set(names)].sort().join(', ');
const node = (type: WaitNode['type'], name: string): WaitNode => ({
  id: `${type} ${name}`,
  type,
  name,
});

const podNode = (replica: Replica, { blockers }: Cause): WaitNode => ({
  ...node('Pod', nameOf(replica)),
  podUid: replica.pod.facts.ref.pod.uid,
  isBlocker: blockers.some(({ pod }) => pod === replica.pod),
});

const stallIn = ({ pod }: Replica, { waits }: Cause): Stall | undefined =>
  waits.find(({ stuck }) => stuck.pod === pod)?.stuck.stall;

const threads = (cause: Cause, blocker: Replica, seconds: number): Description => {
  const { sign = 'active', count = 0, starved = [] } = stallIn(blocker, cause) ?? {};
  const routes = starved.map(({ name }) => name);
  const pod = podNode(blocker, cause);
  const isProven = sign === 'deadlocked';
  const starving = routes.length === 0 ? '' : `, and requests to ${listOf(routes)} do not finish`;
  return {
    kind: 'ThreadDeadlock',
    subject: nameOf(blocker),
    isProven,
    summary: `In pod ${nameOf(blocker)}, ${count} ${STUCK[sign]} after ${seconds} s${starving}.`,
    ...(!isProven && {
      caveat: 'No metric reports a cycle of locks, so one thread may instead hold a lock and hang.',
    }),
    edges: [
      ...routes.map((name): Edge => [node('Route', name), 'is stuck in', pod]),
      [pod, 'has threads that wait for locks in', pod],
    ],
    remedies: [
      'Take a thread dump of the pod before it is replaced, to see which locks its threads hold.',
      'Take locks in the same order everywhere, or with a timeout.',
    ],
  };
};

const pool = (cause: Cause, blocker: Replica, seconds: number): Description => {
  const full = stallIn(blocker, cause)?.pool;
  const [pod, connections] = [podNode(blocker, cause), node('Pool', full?.name || 'connections')];
  const after = listOf(cause.requests.map(({ last }) => last.text));
  const stopped = `${cause.requests.length} requests stopped after ${after} and need another connection`;
  return {
    kind: 'PoolDeadlock',
    subject: nameOf(blocker),
    summary: full
      ? `In pod ${nameOf(blocker)}, all ${full.limit} connections have been in use for ${seconds} s: ${stopped}.`
      : `In pod ${nameOf(blocker)}, ${stopped}; they have waited for ${seconds} s.`,
    caveat: full
      ? 'A wait that has not ended has no span, so the second acquisition is inferred from earlier requests.'
      : 'No pool metrics arrive, so the pool is inferred from where the requests stopped.',
    edges: [
      [pod, 'waits for a second connection of', connections],
      [connections, 'is held by requests of', pod],
    ],
    remedies: [
      'Run all statements of a request on one connection, or return the first before taking another.',
      'Allow fewer concurrent requests than the pool has connections, and set a timeout for acquiring one.',
    ],
  };
};

const lockHolder = (cause: Cause, seconds: number): Description => {
  const [blocker] = cause.blockers;
  const waiting = cause.waits.filter(({ isCaller }) => !isCaller);
  const held = cause.requests.flatMap(({ locks }) => locks);
  const steps = blocker === undefined ? waiting.flatMap(({ locks }) => locks) : held;
  const tables = listOf(steps.map(({ table }) => table));
  const table = node('Table', tables);
  const waiters = `${waiting.length === 1 ? '1 pod has' : `${waiting.length} pods have`} waited for ${seconds} s`;
  const holds: readonly Edge[] =
    blocker === undefined ? [] : [[table, 'is locked by', podNode(blocker, cause)]];
  return {
    kind: 'LockHolder',
    subject: tables,
    summary:
      blocker === undefined
        ? `${waiters} to write ${tables} while the database answers, and no trace shows who holds the lock.`
        : `A request in pod ${nameOf(blocker)} stopped after ${cause.requests[0]?.last.text} without ending its transaction, and ${waiters} to write ${tables}.`,
    caveat:
      blocker === undefined
        ? 'The holder may be a migration or a client that sends no traces.'
        : 'Spans do not say which rows are locked, nor whether the holder itself waits for a client without traces.',
    edges: [
      ...holds,
      ...waiting.map(({ stuck }): Edge => [podNode(stuck, cause), 'waits for a row of', table]),
    ],
    remedies: [
      'Find the session that holds the lock, in PostgreSQL with pg_blocking_pids, and end it. Do not restart the pods that wait.',
      'Limit how long a transaction may be idle, in PostgreSQL with idle_in_transaction_session_timeout.',
    ],
  };
};

const cycle = (cause: Cause, seconds: number): Description => {
  const names = [...new Set(cause.blockers.map(({ workload }) => workload.ref.name))];
  const path = [...names, names[0]].join(' → ');
  return {
    kind: 'CallCycle',
    subject: path,
    summary: `Requests go ${path}, and the workers of all ${cause.blockers.length} pods on that path have been stuck for ${seconds} s.`,
    caveat:
      'A call that has not ended has no span, so the calls are inferred from earlier requests.',
    edges: cause.blockers.flatMap((each): readonly Edge[] => {
      const { name } = each.workload.ref;
      const callee = names[(names.indexOf(name) + 1) % names.length] ?? name;
      return [
        [node('Workload', name), 'has no free worker in', podNode(each, cause)],
        [podNode(each, cause), 'waits for a response from', node('Workload', callee)],
      ];
    }),
    remedies: [
      'Remove the call back, or make it asynchronous.',
      'Serve the call back with workers of its own. More workers or timeouts only raise the load at which it happens.',
    ],
  };
};

const descriptionOf = (cause: Cause, seconds: number): Description => {
  const [blocker] = cause.blockers;
  if (blocker === undefined || cause.kind === 'LockHolder') return lockHolder(cause, seconds);
  if (cause.kind === 'Cycle') return cycle(cause, seconds);
  return (cause.kind === 'Pool' ? pool : threads)(cause, blocker, seconds);
};

const graphOf = (edges: readonly Edge[]): WaitForGraph => ({
  nodes: [
    ...new Map(edges.flatMap(([from, , to]) => [from, to]).map((each) => [each.id, each])).values(),
  ],
  edges: edges.map(([from, label, to]) => ({ from: from.id, label, to: to.id })),
});

export const describe = (cause: Cause, nowMs: UnixMs): ConcurrencyFinding => {
  const seconds = Math.round((nowMs - onsetOf(cause)) / 1_000);
  const { edges, isProven = false, ...description } = descriptionOf(cause, seconds);
  const involved = [...cause.blockers, ...cause.waits.map(({ stuck }) => stuck)];
  const isSampled = !isProven && involved.some(({ workload }) => workload.isSampled(nowMs));
  return {
    ...description,
    certainty: isProven ? 'Proven' : 'Suspected',
    ...(isSampled && {
      caveat: `${description.caveat} Traces are sampled or lost, so other stuck requests may not be seen.`,
    }),
    waitFor: graphOf(edges),
  };
};
