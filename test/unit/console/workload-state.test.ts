// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { findingsIn } from '../../../src/analysis/coverage/watched-coverage.ts';
import type { Evidence } from '../../../src/base/domain/evidence/evidence.ts';
import type {
  TriggerFinding,
  WatchedCoverage,
} from '../../../src/base/domain/telemetry/coverage.ts';
import { Cluster } from '../../../src/cli/cluster.ts';
import { Page } from '../../../src/cli/page.ts';
import { printStates, readStates } from '../../../src/cli/workload-states.ts';
import { type FleetFacts, statesFrom } from '../../../src/console/views/workloads.ts';
import * as records from '../../fixtures/api/records.ts';
import { CannedTransport } from '../cli/canned-cluster.ts';

const NOW = '2026-06-01T12:00:00Z';
const WEB = { ...records.incident.spec.subject.workload, namespace: 'shop' };

const covered = (...findings: readonly TriggerFinding[]): WatchedCoverage => {
  const signal = { state: 'Present', pods: 1, newestMs: 1 } as const;
  const signals = { traces: signal, red: signal, resources: signal, logs: signal };
  return { workload: WEB, pods: 1, signals, triggers: { total: 1, evaluated: 1, findings } };
};
const firing = (detector: string) => covered({ detector, isFiring: true });
const incident = (detector: string, status: object = {}) => ({
  incidents: [
    {
      ...records.incident,
      spec: { ...records.incident.spec, detector },
      status: { state: 'Open', ...status },
    },
  ],
});
const invariant = (verdict: string, namespace = 'shop') => ({
  metadata: { name: 'slo', namespace },
  status: { workloads: [{ workload: `${WEB.kind}/${WEB.name}`, verdict }] },
});
const hold = (present: number, expected: number) => ({
  holds: [
    {
      spec: { workload: WEB },
      status: { asked: { present, expected, max: 10 }, demand: { horizonSeconds: 90 } },
    },
  ],
});
const stateOf = (objects: object, coverage: WatchedCoverage | null = covered()) => {
  const none = {
    incidents: [],
    holds: [],
    invariants: [],
    isCertain: true,
    nowMs: Date.parse(NOW),
  };
  return statesFrom({ ...none, ...objects } as FleetFacts)(WEB, coverage);
};

describe('the state of a workload', () => {
  it.each<[string, string, object, (WatchedCoverage | null)?]>([
    ['Healthy', 'no source objects', {}],
    ['Failing', 'errors fire before an Incident opens', {}, firing('ErrorRate')],
    ['Degraded', 'latency fires', {}, firing('Latency')],
    ['Failing', 'an Incident reports a deadlock', incident('Deadlock'), null],
    [
      'Degraded',
      'the database ends the deadlocks',
      incident('Deadlock', { concurrency: [{ kind: 'DatabaseDeadlock' }] }),
      firing('Deadlock'),
    ],
    [
      'Failing',
      'its quorum has no majority',
      incident('Quorum', { quorum: { verdict: 'NoMajority' } }),
    ],
    ['Failing', 'errors begin beside a race', incident('Race'), firing('ErrorRate')],
    [
      'Recovering',
      'an action is verified',
      incident('ErrorRate', { state: 'Mitigating' }),
      firing('ErrorRate'),
    ],
    ['Healthy', 'its Incident is resolved', incident('ErrorRate', { state: 'Resolved' })],
    ['Unknown', 'its Incident lacks data', incident('ErrorRate', { reason: 'NoData' })],
    ['Degraded', 'an invariant is violated', { invariants: [invariant('False')] }],
    ['Unknown', 'an invariant lacks data', { invariants: [invariant('Unknown')] }],
    [
      'Healthy',
      'that invariant is of another namespace',
      { invariants: [invariant('False', 'bank')] },
    ],
    ['Degraded', 'the demand is above the maximum', hold(11, 11)],
    ['Healthy', 'the forecast fits', hold(5, 10)],
    ['Unknown', 'objects cannot be read', { isCertain: false }],
    ['Unknown', 'the operator does not report it', {}, null],
  ])('is %s if %s', (state, _, objects, coverage = covered()) => {
    expect(stateOf(objects, coverage).state).toBe(state);
  });

  it.each([
    ['Recovering', 60, 'Firing', WEB.uid],
    ['Failing', 120, 'Firing', WEB.uid],
    ['Recovering', 120, 'Clear', WEB.uid],
    ['Recovering', 120, 'Firing', 'another'],
  ])(
    'is %s after %i s of verification with a problem %s in %s',
    (expected, seconds, state, workloadUid) => {
      const { metadata } = records.incident;
      const startedAt = new Date(Date.parse(NOW) - 1_000 * seconds).toISOString();
      const status = { phase: 'Verifying', verification: { startedAt } };
      const objects = {
        ...incident('ErrorRate', { state: 'Mitigating', problems: [{ workloadUid, state }] }),
        actions: [{ metadata, spec: { incidentRef: metadata }, status }],
      };
      expect(stateOf(objects).state).toBe(expected);
    },
  );

  it('names metrics-server where that is the only source, and stays Unknown', () => {
    const none = { state: 'Absent', pods: 0, newestMs: null } as const;
    const signals = { traces: none, red: none, resources: none, logs: none };
    const silent = { ...covered(), signals };
    const stopped = { ...signals, resources: { state: 'Stale', pods: 0, newestMs: 1 } } as const;
    const rows: readonly WatchedCoverage[] = [
      { ...silent, lacksRss: true },
      silent,
      { ...silent, lacksRss: true, signals: stopped },
    ];
    expect(rows.map((each) => stateOf({}, each))).toMatchObject([
      { state: 'Unknown', reason: expect.stringContaining('metrics-server') },
      { state: 'Unknown', reason: 'No telemetry' },
      { state: 'Unknown', reason: 'Telemetry has stopped' },
    ]);
  });

  it('has the nearest prediction, whichever source decides the state', () => {
    const leak = { detector: 'MemoryLeak', isFiring: false, exhaustedInMs: 600_000 };
    const volume = { detector: 'VolumeFilling', isFiring: true, exhaustedInMs: 300_000 };
    expect(stateOf({}, covered(leak))).toMatchObject({
      state: 'AtRisk',
      worsens: { what: 'out of memory', inSeconds: 600 },
    });
    expect(stateOf(incident('Latency'), covered(leak, volume))).toMatchObject({
      state: 'Degraded',
      worsens: { what: 'volume full', inSeconds: 300 },
    });
    expect(stateOf(hold(5, 11), covered(leak))).toMatchObject({
      state: 'AtRisk',
      worsens: { what: 'overloaded', inSeconds: 90 },
    });
  });

  it('drops the stored prediction for a pod that has been replaced', () => {
    const measures = { ttoMedianTimeToOomMs: '600000', slopeBytesPerSecond: '9', limitBytes: '9' };
    const leak = incident('MemoryLeak', { evidence: [{ observedAt: NOW, measures }] });
    const { metadata, spec } = records.incident;
    const restart = {
      metadata,
      spec: { ...records.healingAction.spec, incidentRef: metadata, target: spec.subject.pod },
      status: { phase: 'Succeeded' },
    };
    expect(stateOf(leak, null).worsens).not.toBeNull();
    expect(stateOf({ ...leak, actions: [restart] }, null).worsens).toBeNull();
  });

  describe('with a leak that both an Incident and its trigger predict', () => {
    const ago = (seconds: number) => new Date(Date.parse(NOW) - 1_000 * seconds).toISOString();
    const measures = {
      ttoMedianTimeToOomMs: '600000',
      slopeBytesPerSecond: '9',
      limitBytes: `${2 ** 28}`,
    };
    const leak = (ageS: number) =>
      incident('MemoryLeak', { evidence: [{ observedAt: ago(ageS), measures }] });
    const live = (seconds: number) =>
      covered({ detector: 'MemoryLeak', isFiring: true, exhaustedInMs: 1_000 * seconds });
    const resize = (ageS: number, phase = 'Succeeded') => {
      const { metadata, spec } = records.incident;
      return {
        metadata,
        spec: {
          ...records.healingAction.spec,
          incidentRef: metadata,
          target: spec.subject.pod,
          action: { resize: {} },
          intents: [{ body: JSON.stringify({ from: '256Mi', to: '512Mi' }) }],
        },
        status: { phase, actedAt: ago(ageS) },
      };
    };

    it.each([
      [590, 540],
      [500, 540],
      [200, 200],
    ])('takes %i s of the trigger and 540 s of the Incident as %i s', (seconds, shown) => {
      expect(stateOf(leak(60), live(seconds)).worsens?.inSeconds).toBe(shown);
    });

    it.each([
      ['predicted before the resize', 40, resize(30), undefined],
      ['predicted with the old limit just after it', 28, resize(30), undefined],
      ['the trigger has seen the new limit', 128, resize(130), 700],
      ['the resize has failed', 40, resize(30, 'Failed'), 560],
    ])('drops the forecast for the old limit: %s', (_, ageS, action, shown) => {
      expect(stateOf({ ...leak(ageS), actions: [action] }, live(700)).worsens?.inSeconds).toBe(
        shown,
      );
    });
  });

  it('counts down the prediction of an Incident without the operator, and drops one that has passed', () => {
    const predicted = (ms: number) => {
      const evidence = [
        { observedAt: '2026-06-01T11:59:00Z', measures: { ttoMedianTimeToOomMs: `${ms}` } },
      ];
      return stateOf(incident('MemoryLeak', { evidence }), null).worsens?.inSeconds;
    };
    expect([predicted(100_000), predicted(50_000)]).toEqual([40, undefined]);
  });
});

it('reports the soonest OOM of the containers that leak, not of those that warm up', () => {
  const of = (classification: string, ttoMedianTimeToOomMs: number) =>
    ({
      detector: 'MemoryLeak',
      classification,
      firing: false,
      measures: { ttoMedianTimeToOomMs },
    }) as unknown as Evidence;
  expect(findingsIn([of('warming', 1), of('leak', 9), of('leak', 5)])).toEqual([
    { detector: 'MemoryLeak', isFiring: false, exhaustedInMs: 5 },
  ]);
  expect(findingsIn([of('warming', 1), of('leak', Number.POSITIVE_INFINITY)])).toEqual([]);
});

it('gives `status` the watched workloads of its namespace from the operator', async () => {
  const leaking = covered({ detector: 'MemoryLeak', isFiring: false, exhaustedInMs: 600_000 });
  const other = (name: string, namespace: string) => ({
    ...covered(),
    workload: { ...WEB, name, uid: name, namespace },
  });
  const body = JSON.stringify({
    workloads: [other('cart', 'shop'), leaking, other('vault', 'bank')],
  });
  const pod = { metadata: { name: 'a', namespace: 'ops' }, status: { phase: 'Running' } };
  const transport = Object.assign(new CannedTransport([{ in: 'pods', object: pod }]), {
    watch: () => Promise.reject(new Error('nothing is watched')),
    forward: async () => ({ status: 200, body }),
  });
  const states = await readStates(new Cluster(transport, { namespace: 'shop', server: '' }), {
    scope: { namespace: 'shop' },
    incidents: { items: [], missing: '' },
    place: 'ops',
    leader: 'a_1',
    nowMs: 0,
  });
  expect(states).toMatchObject({
    workloads: [
      { name: WEB.name, state: 'AtRisk' },
      { name: 'cart', state: 'Healthy' },
    ],
    workloadsMissing: '',
  });
  const page = new Page({ width: 100, isColoured: false });
  printStates(page, states, false);
  expect(page.toString()).toMatch(
    /1 AtRisk, 1 Healthy\n.*\n.*AtRisk +out of memory in about 10 minutes.*\n$/,
  );
});
