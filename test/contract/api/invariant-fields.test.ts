// SPDX-License-Identifier: Apache-2.0
// No field of an InvariantSpec is declared only: for each there is a story that ends differently when the field has
// another value. A field without a row fails the test at the end.
import { describe, expect, it } from 'vitest';
import { structuralSchema } from '../../../src/api/crd-schema.ts';
import { invariantSpecSchema } from '../../../src/api/invariant-spec.ts';
import { invariants } from '../../../src/control/safety/invariants/index.ts';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { fieldRows } from '../../../tools/generate/schema-rows.ts';
import { LoopWorld, NAMESPACE } from '../../model/loop-world.ts';
import type { SpecPatch } from '../../unit/control/safety/valid-input.ts';

const INVARIANTS = { group: 'homeostat.dev', resource: 'invariantspecs' } as const;
const SECOND = 1_000;
const schema = invariantSpecSchema(invariants);

/** Runs the whole loop with these InvariantSpecs while requests fail, and returns what became of each. */
const play = async (specs: readonly SpecPatch[], { leaks }: { readonly leaks: boolean }) => {
  const world = new LoopWorld({
    policy: { actions: [{ name: 'restart', restart: { order: 'EvictFirst' } }] },
    failing: 2,
    sampleMs: SECOND,
    roundMs: leaks ? 500 : 10 * SECOND,
  });
  const target = { kind: 'Deployment', resourceName: 'web' };
  const placeOf = (spec: SpecPatch) => ({
    name: `kept-${specs.indexOf(spec)}`,
    namespace: NAMESPACE,
  });
  for (const spec of new Set(specs))
    world.server.put(INVARIANTS, { metadata: placeOf(spec), spec: { target, ...spec } });
  await world.clock.advance(10 * SECOND);
  if (leaks) world.leak(world.web.pods()[0] as ModelObject);
  await world.clock.advance(150 * SECOND);
  world.stop();
  const incidents = world.all('incidents').map(({ status }) => status);
  return (spec: SpecPatch) => {
    const conditions = world.server.find(INVARIANTS, placeOf(spec))?.status?.conditions ?? [];
    // A valid one that was never evaluated would also differ from the other of its row.
    expect(conditions.length > 0).toBe(schema.safeParse({ target, ...spec }).success);
    return {
      /** Without sentences: they quote limits, also one that is ignored. */
      facts: [world.evicted(), conditions[0]?.reason, incidents.map((status) => status?.reason)],
      sentences: [...conditions, ...incidents].map((each) => each?.message),
    };
  };
};

const three = { minReady: { replicas: 3 } };
const four = { minReady: { replicas: 4 } };
const FOREVER = '2099-01-01T00:00:00Z';
const excepted = (change: SpecPatch): SpecPatch => ({
  ...four,
  exceptions: [{ names: ['web'], until: FOREVER, reason: 'migration', ...change }],
});
const selecting = (selector: SpecPatch): SpecPatch => ({
  ...three,
  target: { kind: 'Deployment', selector },
});
const app = { key: 'app', operator: 'In', values: ['web'] };
const expression = (change: SpecPatch) => selecting({ matchExpressions: [{ ...app, ...change }] });
const tested = (change: SpecPatch): SpecPatch => ({
  cel: {
    expression: 'replicas == 3',
    tests: [{ given: { replicas: 3 }, holds: true, ...change }],
  },
});
const bound = (change: SpecPatch): SpecPatch => ({
  cel: {
    expression: 'web.spec.replicas == 3',
    bindings: [{ name: 'web', kind: 'Deployment', resourceName: 'web', ...change }],
  },
});
const boundBy = (selector: SpecPatch): SpecPatch => ({
  cel: {
    expression: 'all.size() == 1',
    bindings: [{ name: 'all', kind: 'Deployment', selector }],
  },
});
/** What telemetry says, with the expression that is asked of it as `it`. */
const told = (expression: string, binding: SpecPatch): SpecPatch => ({
  cel: { expression, bindings: [{ name: 'it', ...binding }] },
});
const duration = 'http.server.request.duration';
const failed = { 'http.response.status_code': '500' };
// 30 requests a second, of which 6 fail.
const metric = (change: SpecPatch = {}): SpecPatch =>
  told('it.count < 3000', { metric: { name: duration, ...change } });
const requests = (change: SpecPatch = {}): SpecPatch =>
  told('it.count < 3000', { requests: change });

const ROWS: readonly (readonly [field: string, one: SpecPatch, other: SpecPatch])[] = [
  ['description', four, { ...four, description: 'Checkout needs four.' }],
  [
    'target.apiVersion',
    three,
    // The schema takes no other; the row shows that the field is compared and not the kind alone.
    { ...three, target: { apiVersion: 'example.com/v1', kind: 'Deployment', resourceName: 'web' } },
  ],
  ['target.kind', three, { ...three, target: { kind: 'StatefulSet', resourceName: 'web' } }],
  ['target.resourceName', three, { ...three, target: { kind: 'Deployment', resourceName: 'x' } }],
  [
    'target.selector.matchLabels',
    selecting({ matchLabels: { app: 'web' } }),
    selecting({ matchLabels: { app: 'x' } }),
  ],
  ['target.selector.matchExpressions[].key', expression({}), expression({ key: 'x' })],
  [
    'target.selector.matchExpressions[].operator',
    expression({}),
    expression({ operator: 'NotIn' }),
  ],
  ['target.selector.matchExpressions[].values', expression({}), expression({ values: ['x'] })],
  ['enforcement', three, { ...three, enforcement: 'Monitor' }],
  ['for', four, { ...four, for: '1h' }],
  ['onUnknown', { noSingleZone: {} }, { noSingleZone: {}, onUnknown: 'Allow' }],
  ['exceptions[].names', excepted({}), excepted({ names: ['x'] })],
  ['exceptions[].until', excepted({}), excepted({ until: '2020-01-01T00:00:00Z' })],
  ['exceptions[].reason', excepted({}), excepted({ reason: 'another' })],
  ['noSingleNode', { noSingleNode: {} }, three],
  ['noSingleZone', { noSingleZone: {} }, three],
  ['minReady.replicas', three, four],
  ['replicasWithin.min', { replicasWithin: { min: 3 } }, { replicasWithin: { min: 4 } }],
  ['replicasWithin.max', { replicasWithin: { max: 3 } }, { replicasWithin: { max: 2 } }],
  ['maxErrorRate.rate', { maxErrorRate: { rate: '10%' } }, { maxErrorRate: { rate: '30%' } }],
  [
    'cel.expression',
    { cel: { expression: 'pods.filter(p, p.ready).size() >= 3' } },
    { cel: { expression: 'pods.filter(p, p.ready).size() >= 4' } },
  ],
  ['cel.tests[].given', tested({}), tested({ given: { replicas: 4 } })],
  ['cel.tests[].holds', tested({}), tested({ holds: false })],
  ['cel.bindings[].name', bound({}), bound({ name: 'other' })],
  ['cel.bindings[].kind', bound({}), bound({ kind: 'StatefulSet' })],
  ['cel.bindings[].resourceName', bound({}), bound({ resourceName: 'x' })],
  [
    'cel.bindings[].selector.matchLabels',
    boundBy({ matchLabels: { app: 'web' } }),
    boundBy({ matchLabels: { app: 'x' } }),
  ],
  ...[{ key: 'x' }, { operator: 'NotIn' }, { values: ['x'] }].map(
    (change) =>
      [
        `cel.bindings[].selector.matchExpressions[].${Object.keys(change)[0]}`,
        boundBy({ matchExpressions: [app] }),
        boundBy({ matchExpressions: [{ ...app, ...change }] }),
      ] as const,
  ),
  ['cel.bindings[].metric.name', metric(), metric({ name: 'http.client.request.duration' })],
  ['cel.bindings[].metric.attributes', metric(), metric({ attributes: failed })],
  ['cel.bindings[].metric.window', metric(), metric({ window: '1m' })],
  ['cel.bindings[].requests.route', requests(), requests({ route: '/other' })],
  ['cel.bindings[].requests.to', requests(), requests({ to: 'database' })],
  ['cel.bindings[].requests.window', requests(), requests({ window: '1m' })],
  ...(['p50', 'p95', 'p99'] as const).map(
    (name) =>
      [
        `latencySLO.${name}`,
        { latencySLO: { [name]: '100ms' } },
        { latencySLO: { [name]: '300ms' } },
      ] as const,
  ),
];

/** These fields show in an action or an Incident, so each value needs a run of its own. */
const RUN_ALONE: Readonly<Record<string, 'facts' | 'sentences'>> = {
  description: 'sentences',
  'exceptions[].reason': 'sentences',
  enforcement: 'facts',
  for: 'facts',
  onUnknown: 'facts',
};

describe('every field of an InvariantSpec changes what happens', () => {
  it.each(ROWS.filter(([field]) => field in RUN_ALONE))('%s', async (field, one, other) => {
    const seen = async (spec: SpecPatch) =>
      (await play([spec], { leaks: true }))(spec)[RUN_ALONE[field]!];
    expect(await seen(other)).not.toEqual(await seen(one));
  });

  // The others change the status of their own InvariantSpec, so one run evaluates them all.
  const rows = ROWS.filter(([field]) => !(field in RUN_ALONE));
  let shared: ReturnType<typeof play> | undefined;
  it.each(rows)('%s', async (_, one, other) => {
    shared ??= play(
      rows.flatMap(([, ...specs]) => specs),
      { leaks: false },
    );
    const outcomeOf = await shared;
    expect(outcomeOf(other).facts).not.toEqual(outcomeOf(one).facts);
  });

  it('and has a row above', () => {
    const all = fieldRows(structuralSchema(schema, 'spec'), 'spec').map(({ path }) =>
      path.replace(/^spec\./, ''),
    );
    const leaves = all.filter(
      (path) => !all.some((each) => each.startsWith(`${path}.`) || each.startsWith(`${path}[]`)),
    );
    // Those about voters have theirs in test/unit/control/safety/invariants.
    const others = ['quorumMaintained.spare', 'votersSpread.topologyKey'];
    // So have the rules over time. Their bindings are those of `cel`, with a case in test/contract/loop/temporal.test.ts.
    const overTime = [
      ...[
        'whenever',
        'then',
        'until',
        'within',
        'never',
        'longerThan',
        'atMost',
        'times',
        'per',
        'formula',
      ].map((name) => `temporal.${name}`),
      ...['timeline[].at', 'timeline[].given', 'holds'].map((name) => `temporal.tests[].${name}`),
      ...leaves
        .filter((path) => path.startsWith('cel.bindings'))
        .map((path) => path.replace('cel', 'temporal')),
      'recoversWithin.duration',
      'recoversWithin.healthy',
      'availabilitySLO.objective',
      ...['rate', 'long', 'short'].map((name) => `availabilitySLO.burnRates[].${name}`),
    ];
    expect(leaves.toSorted()).toEqual(
      [...ROWS.map(([field]) => field), ...others, ...overTime].toSorted(),
    );
  });
});
