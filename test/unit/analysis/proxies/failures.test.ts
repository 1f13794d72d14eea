// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { Edge, type Signal } from './edge.ts';

const inA = (response: object) => (namespace: string) => namespace === 'a' && response;
const edgeWith = (signals: Signal[], settings: Partial<Edge> = {}) =>
  Object.assign(new Edge(signals), settings).run(60);
const lasting = ({ engine, nowMs }: Edge) =>
  engine.query({ kind: 'failing-routes', nowMs }).failing.filter(({ hasLasted }) => hasLasted);

// prometheus-net/prometheus-net#483
it.each<Signal[]>([
  ['metrics', 'own metrics'],
  ['metrics', 'own spans'],
  ['spans', 'own metrics'],
  ['spans', 'own spans'],
])("believes the errors in a proxy's %s over the successes in %s", (...signals) => {
  expect(edgeWith(signals, { miscounts: true }).run(90, inA({ status: 500 })).alarms).toEqual([
    'a unanswered',
  ]);
});

it("reports a middleware's errors for the route, and not for the pods", () => {
  const edge = edgeWith(['spans']).run(170, inA({ status: 500, pod: null }));
  expect([edge.alarms, lasting(edge)]).toMatchObject([
    [],
    [{ to: { namespace: 'a' }, byProxy: 'seen' }],
  ]);
});

it('follows a backend with an unknown name until it recovers, but no burst', () => {
  const edge = edgeWith(['metrics'], { provider: 'file' });
  expect(lasting(edge.run(100, inA({ status: 500 })).run(55))).toEqual([]);
  expect(lasting(edge.run(30).run(170, inA({ status: 500 })))).toMatchObject([
    { to: { kind: 'unknown', name: 'a-web-80@file' }, share: 1 },
  ]);
  expect(
    edge.engine.query({ kind: 'unmatched-traffic', nowMs: edge.nowMs }).unmatched,
  ).toMatchObject(Array(3).fill({ reason: 'UnknownBackend' }));
  expect(lasting(edge.run(80))).toEqual([]);
});

it('stops listing a backend a minute after its last request', () => {
  const edge = edgeWith(['metrics'], { provider: 'file' }).run(60);
  const listed = () =>
    edge.engine.query({ kind: 'unmatched-traffic', nowMs: edge.nowMs }).unmatched;
  expect(listed()).toHaveLength(3);
  Object.assign(edge, { provider: new Edge([]).provider }).run(90);
  expect(listed()).toEqual([]);
});

it('takes a silent proxy for no recovery', () => {
  const edge = edgeWith(['metrics']).run(170, inA({ status: 500 }));
  edge.nowMs += 900_000;
  edge.engine.expire(edge.nowMs);
  expect(lasting(edge)).toHaveLength(1);
});

it('reports nothing for a proxy that is not trusted', () => {
  expect(
    lasting(
      new Edge(['metrics', 'spans'], { trustedNamespaces: [] }).run(170, inA({ status: 500 })),
    ),
  ).toEqual([]);
});

it.each([
  ['Envoy', 503, 35, []],
  ['Envoy', 503, 100, ['a unanswered']],
  ['Envoy', 503, 180, ['a errors', 'a unanswered']],
  ['Envoy', 500, 35, ['a errors']],
  ['Traefik', 502, 35, []],
  ['Traefik', 503, 35, ['a errors']],
])(
  'behind %s, status %i for %i s from a pod without a readiness probe raises %j',
  (via, status, seconds, alarms) => {
    const edge = edgeWith(['metrics'], { via }).put('a-2', { hasOnlyLiveness: true });
    expect(edge.run(seconds, inA({ status })).run(30).alarms).toEqual(alarms);
  },
);

it('counts the 503 of a pod that has passed its readiness probe, also behind Envoy', () => {
  expect(
    edgeWith(['metrics'], { via: 'Envoy' })
      .put('a-2')
      .run(35, inA({ status: 503 })).alarms,
  ).toEqual(['a errors']);
});

it.each([
  ['an overload', 180, { requests: 70, seconds: 10 }, 499, 25, { before: 2, now: 14 }],
  ['a hang whose clients retry', 180, { requests: 70, seconds: 10 }, 499, 5, undefined],
  ['errors during a peak', 180, { requests: 70 }, 500, 25, undefined],
  ['a hang on a new route', 80, { seconds: 10 }, 499, 0, undefined],
])('compares the rates of %s', (_, ageS, load, status, completed, overload) => {
  const { engine, nowMs } = Object.assign(new Edge(['metrics']).run(ageS), load).run(
    60,
    (each, index) => each === 'a' && index >= completed && { status },
  );
  expect(
    engine
      .query({ kind: 'disturbances', nowMs })
      .disturbances.filter(({ suspects }) => suspects[0].party.workload?.uid === 'a')
      .map((each) => each.overload),
  ).toEqual([overload]);
});

it.each([
  [200, true],
  [302, false],
  [403, false],
])('takes quick responses with status %i beside a hang for an overload: %s', (status, is) => {
  const load = { requests: 70, seconds: 10 };
  const { engine, nowMs } = Object.assign(new Edge(['metrics']).run(180), load).run(
    60,
    (each, index) => each === 'a' && { status: index < 25 ? status : 499 },
  );
  const { disturbances } = engine.query({ kind: 'disturbances', nowMs });
  const fault = disturbances.find(({ suspects }) => suspects[0].party.workload?.uid === 'a');
  expect([fault?.suspects[0].kind, fault?.overload !== undefined]).toEqual(['Silent', is]);
});

it('does not take a canary for usual that fails a tenth of the requests from the start', () => {
  const edge = new Edge(['metrics']).run(
    200,
    (each, index) => each === 'a' && index === 0 && { status: 500 },
  );
  expect(lasting(edge)).toHaveLength(1);
});
