// SPDX-License-Identifier: Apache-2.0
/** Deadlocks, and what looks like one. */
import type { Deadlock } from '../../../../../src/base/domain/evidence/deadlock.ts';
import type { Code, Handler, Language, Request } from './program.ts';
import type { Setting, Shop } from './shop.ts';

function* inOrder(...parts: readonly Code[]): Code {
  for (const part of parts) yield* part;
}
const forever = (r: Request): Code => r.wait(() => false, 'waiting');

export const ROUTES: Readonly<Record<string, Handler>> = {
  list: (r) => r.connected(r.read('catalog')),
  move: (r) => r.locked(r.row, r.sleep(50)),
  park: (r) => r.locked(r.row, r.sleep(50), 'waiting'),
  checkout: (r) => r.transaction(inOrder(r.read('orders'), r.connected(r.read('catalog')))),
  report: (r) => r.transaction(inOrder(r.read('orders'), r.read('catalog'))),
  reserve: (r) => r.transaction(inOrder(r.write('stock'), r.write('orders'))),
  count: (r) => r.transaction(r.write('stock', 1)),
  pay: (r) => r.call('bank', 'charge'),
  quote: (r) => r.call('prices', 'move'),
  render: (r) => r.sleep(2_000),
  poll: (r) => r.sleep(55_000, 'waiting'),
  *flaky(r) {
    yield* r.sleep(700);
    r.isFailed = r.row === 1;
  },
  job: (r) => inOrder(r.transaction(r.write('stock', 9)), r.sleep(70_000)),
  start: (r) => inOrder(r.sleep(100), r.call('b', 'middle')),
  middle: (r) => r.call('a', 'leaf'),
  startSoon: (r) => inOrder(r.sleep(100), r.call('b', 'middleSoon', 5_000)),
  middleSoon: (r) => r.call('a', 'leaf', 5_000),
  leaf: (r) => r.sleep(50),
  toA: (r) => inOrder(r.call('bank', 'charge'), r.call('a', 'leaf')),
  toB: (r) => inOrder(r.call('bank', 'charge'), r.call('b', 'leaf')),
};

/** Two requests take two locks in opposite order. */
export const crossLocks = (
  shop: Shop,
  pod: string,
  state: 'blocked' | 'waiting' = 'blocked',
): Shop =>
  shop.inject(
    pod,
    'move',
    (r) => r.locked(r.row, inOrder(r.sleep(500), r.locked(3 - r.row, r.sleep(0), state)), state),
    2,
  );

/** A request locks a row and never goes on. */
const holdRow = (shop: Shop, pod: string): Shop =>
  shop.inject(pod, 'reserve', (r) => r.transaction(inOrder(r.write('stock'), forever(r))));

const freeze = (shop: Shop, table: string, seconds: number): Shop => {
  shop.database.frozen.add(table);
  shop.run(seconds).database.frozen.delete(table);
  return shop;
};
const burst = (shop: Shop): Shop =>
  freeze(shop.inject('api-1', 'checkout', undefined, 20), 'orders', 1);
const change =
  (changes: Partial<Pick<Shop, 'load' | 'lost' | 'externalHangs'>>) =>
  (shop: Shop): Shop =>
    Object.assign(shop, changes);

export interface Story extends Omit<Setting, 'seed' | 'language' | 'metricsEveryMs' | 'routes'> {
  readonly languages: readonly Language[];
  readonly happens: (shop: Shop) => unknown;
  /** What may fire; missing: nothing. */
  readonly kind?: Deadlock['kind'];
  /** The pods that must be named; missing: nobody may be. */
  readonly blockers?: readonly string[];
  /** No traced caller times out, so it could be long polls. */
  readonly lacksTimeouts?: boolean;
  /** One sample a minute does not show the order of events. */
  readonly needsFastMetrics?: boolean;
}

const ALL = ['java', 'java-verbose', 'python', 'node'] as const;
const THREADED = ['java', 'java-verbose', 'python'] as const;
const MOVES = { 'api/list': 2, 'api/move': 3 };
const CHECKOUTS = { 'api/list': 1, 'api/checkout': 2 };
const RESERVES = { 'api/reserve': 3 };
const THREADS = {
  load: MOVES,
  kind: 'Threads',
  blockers: ['api-1'],
  happens: (shop: Shop) => crossLocks(shop, 'api-1'),
} as const;
const HOLDER = {
  load: RESERVES,
  kind: 'LockHolder',
  blockers: ['api-1'],
  happens: (shop: Shop) => holdRow(shop, 'api-1'),
} as const;
const CYCLE = { languages: ['python'], pods: ['a-1', 'b-1'], workers: 8 } as const;

export const FAULTS: Readonly<Record<string, Story>> = {
  'threads in one pod': { ...THREADS, languages: THREADED },
  'threads in the only pod': {
    ...THREADS,
    languages: THREADED,
    pods: ['api-1'],
    needsFastMetrics: true,
  },
  'threads, without a traced caller': {
    ...THREADS,
    languages: THREADED,
    hasGateway: false,
    lacksTimeouts: true,
  },
  'threads, with a tenth of the traces': {
    ...THREADS,
    languages: THREADED,
    sampled: 0.1,
    load: { 'api/list': 4, 'api/move': 8 },
  },
  'threads of a pod with few workers': { ...THREADS, languages: ['python'], workers: 4 },
  'threads, when requests to another route end': {
    ...THREADS,
    languages: THREADED,
    happens: (shop) => crossLocks(change({ load: { 'api/move': 3 } })(shop), 'api-1'),
  },
  'threads that park': {
    ...THREADS,
    languages: ['java'],
    load: { 'api/list': 2, 'api/park': 3 },
    happens: (shop) => crossLocks(shop, 'api-1', 'waiting'),
  },
  'threads of a callee, whose callers pile up': {
    languages: THREADED,
    kind: 'Threads',
    blockers: ['prices-1'],
    lacksTimeouts: true,
    pods: ['api-1', 'api-2', 'prices-1', 'prices-2'],
    load: { 'api/quote': 4, 'api/list': 1 },
    happens: (shop) => crossLocks(shop, 'prices-1'),
  },
  'a pool': { languages: ALL, load: CHECKOUTS, happens: burst, kind: 'Pool', blockers: ['api-1'] },
  'both pools, after a stall': {
    languages: ['java', 'node'],
    kind: 'Pool',
    blockers: ['api-1', 'api-2'],
    load: { 'api/checkout': 4 },
    happens: (shop) => freeze(shop, 'orders', 15),
  },
  'both pools, with the optional spans of the Java agent': {
    languages: ['java-verbose'],
    kind: 'Pool',
    blockers: ['api-1', 'api-2'],
    load: { 'api/checkout': 4, 'api/list': 1 },
    happens: (shop) => freeze(shop, 'orders', 15),
  },
  'a row lock': { ...HOLDER, languages: ALL },
  'a row lock of another workload': {
    ...HOLDER,
    languages: ALL,
    pods: ['api-1', 'api-2', 'admin-1'],
    blockers: ['admin-1'],
    happens: (shop) => holdRow(shop, 'admin-1'),
  },
  'the one row that all need, while the server answers for another database': {
    ...HOLDER,
    languages: ALL,
    pods: ['api-1', 'api-2', 'other-1'],
    load: { 'api/count': 2, 'other/list': 1 },
  },
  'a row lock, after a waiter was replaced': {
    ...HOLDER,
    languages: ALL,
    happens: (shop) => holdRow(shop, 'api-1').run(40).replace('api-2'),
  },
  'a cycle of calls': {
    ...CYCLE,
    load: { 'a/start': 3 },
    kind: 'Cycle',
    blockers: ['a-1', 'b-1'],
    happens: (shop) => shop.inject('a-1', 'start', undefined, 16),
  },
  'a cycle of calls with timeouts': {
    ...CYCLE,
    load: { 'a/startSoon': 3 },
    kind: 'Cycle',
    blockers: ['a-1', 'b-1'],
    happens: (shop) => shop.inject('a-1', 'startSoon', undefined, 16),
  },
  'a cycle with timeouts, whose free moments serve calls that were given up': {
    ...CYCLE,
    // At 1.5 the cycle can unlock by itself.
    load: { 'a/startSoon': 1.6 },
    kind: 'Cycle',
    blockers: ['a-1', 'b-1'],
    happens: (shop) => shop.inject('a-1', 'startSoon', undefined, 16),
  },
  'a cycle with timeouts and few workers': {
    ...CYCLE,
    workers: 4,
    load: { 'a/startSoon': 1 },
    kind: 'Cycle',
    blockers: ['a-1', 'b-1'],
    happens: (shop) => shop.inject('a-1', 'startSoon', undefined, 16),
  },
};

const MIXED = { 'api/list': 2, 'api/report': 1, 'api/reserve': 2, 'api/move': 2 };
const REPLICAS = { 'two pods': ['api-1', 'api-2'], 'one pod': ['api-1'] };

const OF_ANY_SIZE: Readonly<Record<string, Story>> = {
  'stalls of 15 s, a minute apart': {
    languages: ALL,
    load: MIXED,
    happens: (shop) => [1, 2, 3].map(() => freeze(shop, '*', 15).run(45)),
  },
  'a lock that is held for 15 s, again and again': {
    languages: THREADED,
    load: MOVES,
    happens: (shop) =>
      [1, 2, 3].map(() =>
        shop.inject('api-1', 'move', (r) => r.locked(1, r.sleep(15_000))).run(30),
      ),
  },
  'long polls': {
    languages: THREADED,
    load: MOVES,
    happens: change({ load: { ...MOVES, 'api/poll': 0.5 } }),
  },
  'long polls instead of requests': {
    languages: THREADED,
    load: MOVES,
    happens: change({ load: { 'api/list': 2, 'api/poll': 0.5 } }),
  },
  'a database that is down': {
    languages: ALL,
    load: MIXED,
    happens: (shop) => shop.database.frozen.add('*'),
  },
  'a slow database behind a busy pool': {
    languages: ALL,
    load: MIXED,
    happens: (shop) => Object.assign(shop.database, { statementMs: 4_000 }),
  },
  'a table that stays locked': {
    languages: ALL,
    load: { 'api/report': 3, 'api/move': 1 },
    happens: (shop) => shop.database.frozen.add('catalog'),
  },
  'a callee that hangs': {
    languages: THREADED,
    load: { ...MOVES, 'api/pay': 2 },
    happens: change({ externalHangs: true }),
  },
  'lost spans': { languages: ALL, load: MIXED, happens: change({ lost: ['spans'] }) },
  'a migration that holds a row': {
    languages: ALL,
    load: RESERVES,
    kind: 'LockHolder',
    happens: (shop) => shop.database.rows.set('stock/1', {}),
  },
  'a migration that holds the second table': {
    languages: ALL,
    load: RESERVES,
    kind: 'LockHolder',
    happens: (shop) => shop.database.frozen.add('orders'),
  },
};

export const LOOK_ALIKES: Readonly<Record<string, Story>> = {
  ...Object.fromEntries(
    Object.entries(OF_ANY_SIZE).flatMap(([name, story]) =>
      Object.entries(REPLICAS).map(([size, pods]) => [`${name}, ${size}`, { ...story, pods }]),
    ),
  ),
  'a busy pod that is taken out of service': {
    languages: THREADED,
    load: { 'api/render': 6 },
    pods: ['api-1'],
    happens: (shop) => {
      shop.analysis.put({ namespace: 'shop', name: 'api-1', uid: 'api-1' }, { podReady: false });
      shop.load = {};
    },
  },
  'one long request when the load ends': {
    languages: THREADED,
    load: { 'api/move': 3 },
    pods: ['api-1'],
    happens: (shop) => change({ load: {} })(shop).inject('api-1', 'export', forever),
  },
  'streams that stay in one pod when others are added': {
    languages: THREADED,
    load: { 'api/list': 6 },
    pods: ['api-1'],
    happens: (shop) => {
      shop.inject('api-1', 'stream', forever, 8).run(10);
      for (const name of ['api-2', 'api-3']) shop.start(name);
    },
  },
  'more and more streams in one pod of a service whose slow calls often fail': {
    languages: THREADED,
    load: { 'api/list': 2, 'api/flaky': 1 },
    happens: (shop) =>
      Array.from({ length: 12 }, () => shop.inject('api-1', 'stream', forever, 2).run(6)),
  },
  'slow queries that fill the pool of one pod': {
    languages: ['java', 'node'],
    load: { 'api/report': 3 },
    happens: (shop) => {
      shop.database.frozen.add('large');
      const slow = (r: Request) => r.statement('SELECT n FROM catalog WHERE id = $1', 'large');
      shop.inject('api-1', 'report', (r) => r.transaction(inOrder(r.read('orders'), slow(r))), 10);
    },
  },
  'a long job that has committed, while a migration holds a row': {
    languages: ALL,
    load: RESERVES,
    kind: 'LockHolder',
    pods: ['api-1', 'api-2', 'jobs-1'],
    happens: (shop) => {
      shop.inject('jobs-1', 'job').run(45).inject('jobs-1', 'job').run(1);
      shop.database.rows.set('stock/1', {});
    },
  },
  'a start-up that holds requests for 100 s': {
    languages: THREADED,
    load: { 'api/move': 3 },
    happens: (shop) =>
      shop.replace('api-1').inject('api-1new', 'move', (r) => r.locked(r.row, r.sleep(100_000)), 3),
  },
  'two workloads that call each other in different requests': {
    ...CYCLE,
    load: { 'a/toB': 1, 'b/toA': 1 },
    happens: change({ externalHangs: true }),
  },
  'a cycle with timeouts that recovers from a burst': {
    ...CYCLE,
    load: { 'a/startSoon': 0.5 },
    happens: (shop) => shop.inject('a-1', 'startSoon', undefined, 16),
  },
  'a holder whose trace is not sampled': {
    languages: ALL,
    load: RESERVES,
    kind: 'LockHolder',
    sampled: 0.3,
    happens: (shop) => shop.database.rows.set('stock/1', { pod: shop.pods.get('api-1') }),
  },
};
