// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { RequestLedger } from '../../../../src/analysis/requests/ledger.ts';
import { Edge, type Signal } from './edge.ts';

const failing =
  (status: number, ...namespaces: string[]) =>
  (namespace: string, index: number) =>
    namespaces.includes(namespace) && index < 5 && { status };

const SIGNALS: Signal[] = ['spans', 'metrics', 'own spans', 'own metrics'];
const SUBSETS = Array.from({ length: 15 }, (_, bits) =>
  SIGNALS.filter((_, at) => ((bits + 1) >> at) & 1),
);

it.each(SUBSETS.map((each) => [each]))(
  'counts each request once, for its workload, from %j',
  (signals) => {
    const edge = new Edge(signals).run(60).run(90, failing(500, 'a'));
    expect(edge.served('a-1')).toMatchObject({ requests: 120, errors: 60 });
    expect(edge.alarms).toEqual(['a errors']);
  },
);

describe.each(['spans', 'metrics'] as const)('with the %s of a proxy', (signal) => {
  const steady = () => new Edge([signal]).run(60);

  it('ignores a namespace that is not trusted, and a sender that may not speak for it', () => {
    const outsider = Object.assign(new Edge([signal]), { speaksFor: ['b'] });
    for (const edge of [new Edge([signal], { trustedNamespaces: [] }), outsider])
      expect(edge.run(90, failing(500, 'a')).served('a-1')).toBeNull();
  });

  it('suspects the proxy, and no pod, when most namespaces get no response at once', () => {
    expect(steady().run(60, failing(502, 'a', 'b')).alarms).toEqual(['edge errors']);
  });

  it('reports those namespaces instead if no policy watches the proxy', () => {
    const edge = Object.assign(new Edge([signal]), { unwatched: 'edge-1' })
      .put('c-1')
      .run(60);
    expect(edge.run(60, failing(502, 'a', 'b')).alarms).toEqual(['a unanswered', 'b unanswered']);
  });

  it('does not suspect it when they fail one after the other, or respond with errors', () => {
    const inTurn = steady()
      .run(90, failing(502, 'a'))
      .run(60, failing(502, 'a', 'b'));
    for (const edge of [inTurn, steady().run(60, failing(500, 'a', 'b'))])
      expect(edge.alarms).toEqual(['a errors', 'b errors']);
  });

  it.each([
    [45, []],
    [200, ['a unanswered']],
  ])('for a Recreate with a gap of %i s reports %j', (gapS, alarms) => {
    const edge = steady().remove('a-1');
    const created = { templateHash: 'v2', podCreatedAtMs: edge.nowMs };
    edge.put('a-2', {
      ...created,
      podReady: false,
      podTrouble: { state: 'Starting', text: '', sinceMs: edge.nowMs },
    });
    edge.run(gapS, (each) => each === 'a' && { status: 503, pod: null });
    edge
      .put('a-2', { ...created, readyAfterMs: 1_000 * gapS })
      .run(60, (each) => each === 'a' && { pod: 'a-2' });
    expect(edge.alarms).toEqual(alarms);
  });

  it.each([
    ['Error', 200, false],
    ['Error', 502, true],
    ['OOMKilled', 200, true],
  ])('after a restart for %s, and then status %i, fires: %s', (reason, status, fires) => {
    const edge = steady().run(15, (each) => each === 'a' && { status: 504 });
    const old = { podCreatedAtMs: 1, startedAtMs: 1 };
    const podTrouble = { state: 'NotReady', text: '', sinceMs: edge.nowMs } as const;
    edge.put('a-1', { ...old, podReady: false, podTrouble });
    edge.run(25, (each) => each === 'a' && { status: 503, pod: null });
    const lastTermination = { reason, finishedAtMs: edge.nowMs };
    edge.put('a-1', { podCreatedAtMs: 1, restartCount: 1, lastTermination });
    edge.run(fires ? 70 : 200, (each) => each === 'a' && { status });
    expect(edge.alarms.length > 0).toBe(fires);
  });

  // traefik/traefik#4452: connections to the deleted pod are refused, or time out after 30 s.
  it('does not blame a rolling update for the calls to its previous pod', () => {
    const edge = steady().put('a-2', { templateHash: 'v2' }).run(10).remove('a-1');
    for (const status of [502, 502, 200, 200, 200, 200, 504, 504, ...Array(12).fill(200)])
      edge.run(
        5,
        (each, index) => each === 'a' && (status > 200 && index < 8 ? { status } : { pod: 'a-2' }),
      );
    expect(edge.alarms).toEqual([]);
  });
});

it("does not blame a proxy for the backends' errors in its own request metric", () => {
  expect(new Edge(['totals', 'metrics']).run(60).run(60, failing(500, 'a')).alarms).toEqual([
    'a errors',
  ]);
});

it("does not give a recreated pod a share of its predecessor's requests", () => {
  const edge = new Edge(['metrics']).run(60).remove('a-1');
  edge.put('a-2', { templateHash: 'v2', podCreatedAtMs: edge.nowMs + 3_000 }).run(5);
  edge.run(60, (each) => each === 'a' && { status: 500 });
  expect(edge.served('a-2')).toMatchObject({ requests: 60, errors: 60 });
});

it('keeps one copy of the durations that pods share, and counts them once', () => {
  const edge = new Edge(['metrics']).run(20).put('a-2').run(120, failing(500, 'a'));
  const [first = [], second = []] = ['a-1', 'a-2'].map((uid) =>
    edge.engine
      .use(RequestLedger)
      .find(uid)
      ?.sources.get('requests')
      ?.lastMetric?.durations(0, Infinity),
  );
  expect(first.at(-1)).toBe(second.at(-1));
  expect([first, second].map((all) => all.reduce((sum, { work }) => sum + work.calls, 0))).toEqual([
    160, 120,
  ]);
});

it('does not count for a pod what those with the same counts serve after it is unready', () => {
  const edge = new Edge(['metrics']).put('a-2').run(60).put('a-2', { podReady: false }).run(60);
  expect([edge.served('a-1'), edge.served('a-2')]).toMatchObject([
    { requests: 90 },
    { requests: 30 },
  ]);
});

it.each([
  [{ status: 503, pod: null }, []],
  [{ status: 503 }, ['edge errors']],
])('an untrusted proxy that responds with %j has the alarms %j', (response, alarms) => {
  const edge = new Edge(['spans'], { trustedNamespaces: [] }).run(60);
  expect(edge.run(90, (each) => each === 'a' && response).alarms).toEqual(alarms);
});

it('counts a request for the pod that the span names', () => {
  const edge = new Edge(['spans'])
    .put('a-2')
    .run(100, (each, index) => each === 'a' && index < 2 && { status: 500, pod: 'a-2' });
  expect([edge.served('a-1'), edge.served('a-2')]).toMatchObject([
    { requests: 96, errors: 0 },
    { requests: 24, errors: 24 },
  ]);
});

it("does not count a route for another namespace's pod that its endpoints name", () => {
  const edge = new Edge(['spans']).run(100, (each) => each === 'b' && { status: 502, pod: 'a-1' });
  expect(edge.served('a-1')).toMatchObject({ requests: 120, errors: 0 });
  expect(edge.alarms.filter((each) => !each.startsWith('b '))).toEqual([]);
});

it('counts the class 5xx as errors, except in the gap of a Recreate', () => {
  const edge = Object.assign(new Edge(['metrics']), { hasClasses: true })
    .run(120)
    .remove('a-1');
  const podTrouble = { state: 'Starting', text: '', sinceMs: edge.nowMs } as const;
  const created = { templateHash: 'v1', podCreatedAtMs: edge.nowMs };
  edge.put('a-2', { ...created, podReady: false, podTrouble });
  edge.run(90, (each) => each !== 'c' && { status: 503 });
  // The last errors of the gap are scraped after the pod is Ready.
  edge.put('a-2', { ...created, readyAfterMs: 90_000 });
  edge.run(5, (each) => each !== 'c' && { status: 503 }).run(60);
  expect(edge.served('a-2')).toMatchObject({ errors: 0 });
  expect(new Set(edge.fired.map(({ subject }) => subject.pod.namespace))).toEqual(new Set(['b']));
});
