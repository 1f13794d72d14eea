// SPDX-License-Identifier: Apache-2.0
/** What the engine answers when it is asked what a metric, or the logs, of some pods say together. */
import { describe, expect, it } from 'vitest';
import { createEngine } from '../../../../src/analysis/engine.ts';
import type { ContainerFacts } from '../../../../src/base/domain/cluster/entity.ts';
import type { MetricPoint } from '../../../../src/base/domain/telemetry/metrics.ts';
import type { Batch } from '../../../../src/base/domain/telemetry/telemetry.ts';
import { facts, series } from './one-pod.ts';

const NOW = 1_800_000_000_000;
const SECOND = 1_000;
const MEMORY = 'container.memory.working_set';

/** Pods of the Deployment `web`, by name, and how each differs. */
type Pods = Readonly<Record<string, Partial<ContainerFacts>>>;
const TWO: Pods = { 'uid-1': {}, 'uid-2': {} };

const of = (podUid: string, quantity: string, attributes: readonly [string, string][] = []) =>
  series({ quantity, attributes, claim: { podUid, container: 'web' }, sender: podUid });

/** Levels of a pod, ten seconds apart; the last one is so old. */
const levels = (podUid: string, values: readonly number[], agoMs = 0): readonly MetricPoint[] =>
  values.map((value, index) => ({
    kind: 'level',
    series: of(podUid, MEMORY),
    value,
    timeMs: NOW - agoMs - (values.length - 1 - index) * 10 * SECOND,
  }));

const increments = (
  podUid: string,
  quantity: string,
  value: number,
  ...attributes: readonly [string, string][]
): readonly MetricPoint[] => [
  {
    kind: 'increment',
    series: of(podUid, quantity, attributes),
    value,
    fromMs: NOW - 300 * SECOND,
    timeMs: NOW,
  },
];

const ask = (
  metric: string,
  metrics: readonly MetricPoint[],
  {
    pods = TWO,
    attributes = {},
    workload,
    heardSeconds = 300,
    ...batch
  }: Partial<Batch> & {
    readonly pods?: Pods;
    readonly attributes?: Readonly<Record<string, string>>;
    readonly workload?: string;
    readonly heardSeconds?: number;
  } = {},
) => {
  const engine = createEngine({ detectors: [] });
  for (const [podUid, change] of Object.entries(pods)) {
    const web = facts('web', change);
    const pod = { ...web.ref.pod, uid: podUid, name: podUid };
    engine.apply([{ kind: 'upsert', podUid, containers: [{ ...web, ref: { ...web.ref, pod } }] }]);
  }
  const common = { receivedAtMs: NOW, gauges: [], items: 1, rejected: 0 };
  for (let ago = heardSeconds; ago > 0; ago -= 30)
    engine.ingest(
      { ...common, signal: 'metrics', rejectionMessage: '', ...batch },
      NOW - ago * SECOND,
    );
  engine.ingest({ ...common, signal: 'metrics', rejectionMessage: '', metrics, ...batch }, NOW);
  return engine.query({
    kind: 'measured',
    metric,
    attributes,
    besides: 'uid-1',
    sinceMs: NOW - 300 * SECOND,
    untilMs: NOW,
    podUids: workload === undefined ? Object.keys(pods) : [],
    ...(workload && { workload: { namespace: 'shop', kind: 'Deployment', name: workload } }),
  });
};

const both = [...levels('uid-1', [1, 9, 3]), ...levels('uid-2', [4, 5, 6])];

describe('what a metric says of pods', () => {
  it('is lowest, mean and highest of all levels, and the sum of the last ones', () => {
    expect(ask(MEMORY, both)).toMatchObject({
      all: { value: { min: 1, avg: 28 / 6, max: 9, sum: 9 } },
      others: { value: { min: 4, avg: 5, max: 6, sum: 6 } },
    });
  });

  it('is nothing without the only pod', () => {
    const { others } = ask(MEMORY, levels('uid-1', [1, 9]), { pods: { 'uid-1': {} } });
    expect(others).toMatchObject({ value: { min: 0, avg: 0, max: 0, sum: 0 } });
  });

  it('is asked of a workload by its name', () => {
    expect(ask(MEMORY, both, { workload: 'web' })).toMatchObject({ all: { value: { max: 9 } } });
    const missing = `\`${MEMORY}\` is not received from any sender`;
    expect(ask(MEMORY, both, { workload: 'other' })).toMatchObject({ all: { missing } });
  });

  it.each<readonly [string, readonly MetricPoint[], Pods, object]>([
    [
      'is silent now',
      [...levels('uid-1', [1, 2, 3], 90 * SECOND), ...levels('uid-2', [4])],
      TWO,
      {},
    ],
    ['never said anything', levels('uid-2', [4]), TWO, {}],
    [
      'is too young to say anything',
      levels('uid-2', [4]),
      { 'uid-1': { podCreatedAtMs: NOW - 1 }, 'uid-2': {} },
      { value: { max: 4 } },
    ],
    [
      'does not serve any more',
      levels('uid-2', [4]),
      { 'uid-1': { podReady: false }, 'uid-2': {} },
      { value: { max: 4 } },
    ],
  ])('where a pod %s', (_, metrics, pods, expected) => {
    const unknown = { kind: 'unknown', missing: `\`${MEMORY}\` is not received from 1 of 2 pods` };
    const said = 'value' in expected ? expected : unknown;
    expect(ask(MEMORY, metrics, { pods }).all).toMatchObject(said);
  });

  it('is how much a counter grew, by its attributes, and 0 where it counted none of these', () => {
    const metrics = [
      ...increments('uid-1', 'container.network.io', 600, ['network.io.direction', 'receive']),
      ...increments('uid-1', 'container.network.io', 50, ['network.io.direction', 'transmit']),
    ];
    const by = (direction: string) =>
      ask('container.network.io', metrics, { attributes: { 'network.io.direction': direction } });
    expect(by('receive').all).toMatchObject({ value: { count: 600, perSecond: 2 } });
    expect(by('x').all).toMatchObject({ value: { count: 0, perSecond: 0 } });
    expect(ask('container.network.io', metrics).all).toMatchObject({ value: { count: 650 } });
    expect(ask('container.disk.io', metrics).all).toMatchObject({
      missing: '`container.disk.io` is not received from any sender',
    });
  });

  it('has quantiles where sizes are counted', () => {
    const bounds = Float64Array.of(0.1, 0.2);
    const buckets = { kind: 'explicit', bounds, counts: Float64Array.of(0, 10, 0) } as const;
    const distribution = { count: 10, sum: null, min: null, max: null, buckets };
    const quantity = 'http.client.request.duration';
    const time = { fromMs: NOW - 300 * SECOND, timeMs: NOW };
    const point = { kind: 'distribution', series: of('uid-1', quantity), ...time } as const;
    const { all } = ask(quantity, [{ ...point, distribution }]);
    expect(all).toMatchObject({ value: { count: 10, p99: expect.closeTo(0.2, 1) } });
    const { all: uncounted } = ask(quantity, [
      { ...point, distribution: { ...distribution, buckets: null } },
    ]);
    expect(uncounted).toMatchObject({
      value: { count: 10, mean: null, p99: { low: 0, high: Infinity } },
    });
  });
});

describe('what logs say of pods', () => {
  const errors = increments('uid-1', 'log.records', 3, ['severity', 'ERROR']);
  const heard = (signal: 'logs' | 'traces') => ({
    presence: [{ claim: { podUid: 'uid-2', container: 'web' }, signals: [signal] }],
  });

  it('is how many there were, and none while they are sent', () => {
    const attributes = { severity: 'ERROR' };
    const { all, others } = ask('log.records', errors, { ...heard('logs'), attributes });
    expect(all).toMatchObject({ value: { count: 3, perSecond: 0.01 } });
    expect(others).toMatchObject({ value: { count: 0 } });
  });

  it('is no rate, and only a lower bound of their number, soon after the first', () => {
    const { all } = ask('log.records', errors, { ...heard('logs'), heardSeconds: 30 });
    expect(all).toMatchObject({ value: { count: { low: 3, high: Infinity }, perSecond: null } });
  });

  it('is unknown where nobody sends any', () => {
    const missing = 'no logs are received';
    expect(ask('log.records', [], heard('traces')).all).toMatchObject({ missing });
    expect(ask('exceptions', [], heard('traces')).all).toMatchObject({ value: { count: 0 } });
  });
});
