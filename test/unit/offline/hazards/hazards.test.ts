// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { TracedRequest } from '../../../../src/base/domain/messages/traced-requests.ts';
import { searchHazards } from '../../../../src/offline/hazards/hazards.ts';
import type { Resource } from '../../../../src/offline/hazards/resource.ts';
import { learnRoutes } from '../../../../src/offline/hazards/routes.ts';
import { RequestSample } from '../../../../src/offline/hazards/sample.ts';

let traces = 0;

/** Steps 10 ms apart: a kind with an optional `@database`, `lock:TABLE` or `call:SPAN`. */
const request = (
  route: string,
  script: string,
  more: Partial<TracedRequest> = {},
): TracedRequest => {
  const steps = script
    .split(' ')
    .filter(Boolean)
    .map((word, at) => {
      const [, kind, value, database = 'db'] = /^(\w+)(?::(\w+))?(?:@(\w*))?$/.exec(word)!;
      const timed = { startMs: 10 * at, endMs: 10 * at + 3 };
      if (kind === 'call') return { ...timed, kind, spanId: Number(value) };
      return {
        ...timed,
        database,
        kind,
        ...(kind === 'lock' && { kind: 'statement', locks: value }),
      };
    }) as TracedRequest['steps'];
  traces += 1;
  return {
    workload: 'a',
    traceId: `${traces}`,
    parentId: 0,
    route,
    startMs: 0,
    endMs: 1_000,
    isServer: true,
    isHealthy: true,
    steps,
    ...more,
  };
};

const NOTHING = { requests: [], languages: {}, pools: [], isHikari: false, isSampled: false };

const analyze = (
  requests: readonly TracedRequest[],
  {
    language = 'nodejs',
    isHikari = false,
    sizes = {} as Record<Resource, number>,
    budget = 1e5,
  } = {},
) => {
  const sample = new RequestSample('a');
  const answer = { ...NOTHING, requests, isHikari, languages: { a: [language], b: [language] } };
  sample.add(answer);
  sample.add(answer);
  const learned = learnRoutes(sample, 'workers a' in sizes);
  const all = new Map(Object.entries({ 'connections db': 12, ...sizes })) as Map<Resource, number>;
  const search = searchHazards(learned.routes, 'a', all, budget);
  const found = search.hazards.map(
    (each) => `${each.requests} ${each.routes.toSorted().join('+')} ${each.evidence}`,
  );
  return { ...search, learned, found };
};

const NESTED = 'acquire begin statement acquire statement end';

describe('pools and locks', () => {
  it.each<[string, Record<string, string>, string[]]>([
    ['a second connection in a transaction', { x: NESTED }, ['12 x observed']],
    [
      'three connections at once',
      { x: 'acquire begin acquire begin acquire end end' },
      ['6 x observed'],
    ],
    ['one connection after the other', { x: 'acquire begin end acquire begin end' }, []],
    ['two transactions in parallel', { x: 'acquire acquire begin begin end end' }, []],
    ['a second connection of another database', { x: 'acquire begin acquire@two end' }, []],
    [
      'two databases in opposite order',
      { x: 'acquire begin acquire@two end', y: 'acquire@two begin@two acquire end@two' },
      ['24 x+y observed'],
    ],
    [
      'tables in opposite order',
      { x: 'begin lock:p lock:q end', y: 'begin lock:q lock:p end' },
      ['2 x+y observed'],
    ],
    [
      'the same with commits only',
      { x: 'lock:p lock:q end', y: 'lock:q lock:p end' },
      ['2 x+y observed'],
    ],
    [
      "the same with an ORM's commits",
      { x: 'lock:p lock:q end@', y: 'lock:q lock:p end@' },
      ['2 x+y observed'],
    ],
    [
      'the same without visible transactions',
      { x: 'lock:p lock:q', y: 'lock:q lock:p' },
      ['2 x+y assumed'],
    ],
    ['the same outside a transaction', { x: 'begin lock:p lock:q end', y: 'lock:q lock:p' }, []],
    ['the same in two transactions', { x: 'lock:p lock:q end', y: 'lock:q end lock:p end' }, []],
    [
      'a common first lock',
      { x: 'begin lock:g lock:p lock:q end', y: 'begin lock:g lock:q lock:p end' },
      [],
    ],
    ['one table twice', { x: 'begin lock:p lock:p end' }, []],
    [
      'a cycle of three routes',
      { x: 'lock:p lock:q end', y: 'lock:q lock:r end', z: 'lock:r lock:p end' },
      ['3 x+y+z observed'],
    ],
  ])('%s', (_, routes, found) => {
    const requests = Object.entries(routes).map(([route, script]) => request(route, script));
    expect(analyze(requests)).toMatchObject({ found, isComplete: true });
  });

  it('finds a deadlock although other requests of the route could go on', () => {
    const scripts = ['lock:p lock:q end', 'lock:q lock:p end', 'lock:r end'];
    expect(analyze(scripts.map((each) => request('x', each))).found).toEqual(['2 x observed']);
  });

  it('finds none when there are fewer workers than connections', () => {
    expect(analyze([request('x', NESTED)], { sizes: { 'workers a': 11 } }).found).toEqual([]);
  });

  it('learns nothing from a failed request, and counts a request of two answers once', () => {
    const requests = [request('x', NESTED, { isHealthy: false }), request('y', '')];
    expect(analyze(requests)).toMatchObject({ found: [], learned: { requests: 1, skipped: 1 } });
  });

  it('takes a commit in the same millisecond as an acquisition to come first', () => {
    const one = request('x', 'acquire begin acquire end');
    const steps = one.steps.map((step, at) =>
      at < 2 ? step : { ...step, startMs: 20, endMs: 20 + at / 10 },
    );
    expect(analyze([{ ...one, steps }]).found).toEqual([]);
  });

  it.each([
    [true, 3, ['12 x inferred']],
    [true, 30, []],
    [false, 3, []],
  ])(
    'infers from validations (HikariCP: %s, %d requests without one)',
    (isHikari, plain, found) => {
      const times = (count: number, script: string) =>
        Array.from({ length: count }, () => request('x', script));
      const requests = [
        ...times(3, 'statement validate statement'),
        ...times(plain, 'statement statement'),
      ];
      expect(analyze(requests, { isHikari }).found).toEqual(found);
    },
  );

  it('names a route whose first connection may still be held', () => {
    const requests = [
      request('x', 'acquire@ statement acquire@ statement'),
      request('y', 'acquire@ statement'),
    ];
    expect(analyze(requests)).toMatchObject({ found: [], learned: { unclear: ['x'] } });
  });

  it('is incomplete when the budget ends', () => {
    expect(analyze([request('x', NESTED)], { budget: 4 })).toMatchObject({
      found: [],
      isComplete: false,
    });
  });
});

describe('calls', () => {
  const cycle = (middle: Partial<TracedRequest> = {}) => [
    request('start', 'call:1', { traceId: 't' }),
    request('middle', 'call:2', { traceId: 't', workload: 'b', parentId: 1, ...middle }),
    request('leaf', '', { traceId: 't', parentId: 2 }),
  ];

  it('finds a cycle with as many requests as there are workers', () => {
    const { found } = analyze(cycle(), { language: 'java', sizes: { 'workers a': 200 } });
    expect(found).toEqual(['200 start observed']);
  });

  it.each<[string, Partial<TracedRequest>, string]>([
    ['of event loops', {}, 'nodejs'],
    ['through a queue', { isServer: false }, 'java'],
    ['with a call that is not awaited', { startMs: -20, endMs: -10 }, 'java'],
    ['of different traces', { traceId: 'u' }, 'java'],
  ])('finds none in a cycle %s', (_, middle, language) => {
    expect(analyze(cycle(middle), { language }).found).toEqual([]);
  });

  it('finds two workloads that call each other in different routes', () => {
    const requests = [
      ...cycle({ steps: [] }).slice(0, 2),
      request('back', 'call:3', { traceId: 'v', workload: 'b' }),
      request('leaf', '', { traceId: 'v', parentId: 3 }),
    ];
    expect(analyze(requests, { language: 'java' }).found).toEqual(['4 back of b+start observed']);
  });

  it('ends on span ids that form a ring', () => {
    const ring = request('x', 'call:1', { parentId: 1 });
    expect(analyze([ring], { language: 'java' }).found).toEqual([]);
  });
});

it('keeps a bounded number of traces of a busy path, and still a rare one', () => {
  const sample = new RequestSample('a');
  const requests = Array.from({ length: 1_000 }, () => request('x', 'statement'));
  sample.add({ ...NOTHING, requests: [...requests, request('x', NESTED)] });
  expect(sample.traces).toHaveLength(201);
});
