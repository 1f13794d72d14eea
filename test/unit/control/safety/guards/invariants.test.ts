// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type Binding, bindingKey } from '../../../../../src/api/binding.ts';
import { type Fact, known, unknown } from '../../../../../src/base/domain/actions/fact.ts';
import type {
  NodeFacts,
  PodFacts,
  PredictedState,
} from '../../../../../src/base/domain/actions/healing.ts';
import type { ServedRequests } from '../../../../../src/base/domain/telemetry/measured.ts';
import type { GuardInput } from '../../../../../src/control/safety/guard.ts';
import { invariants } from '../../../../../src/control/safety/guards/invariants.ts';
import { factsOf, invariantOf, node, podsOn, served } from '../invariant-of.ts';
import { having, NOW, pod, type SpecPatch, states } from '../valid-input.ts';
import { itJudges } from './expect-verdict.ts';

const nodes = known([node('a', 'a'), node('b', 'b')], NOW, 'test');

/** Gates that say this, and a workload with so many ready replicas in each state. */
const through = (ready: readonly number[], ...specs: readonly SpecPatch[]): GuardInput =>
  having({
    predicted: states(ready),
    invariantInputs: {
      specs: specs.map((spec, index) => invariantOf(spec, `kept-${index}`)),
      ...factsOf({ nodes }),
    },
  });

const two = { minReady: { replicas: 2 } };
const spread = { noSingleZone: {} };

/** The only pod of zone b is restarted, and no node of another zone takes a new one. */
const losingZone = (nodesFact: Fact<readonly NodeFacts[]> = nodes): GuardInput =>
  having({
    predicted: [podsOn('a', 'b'), podsOn('a'), podsOn('a', null)].map((pods) => ({
      pods,
      desiredReplicas: 2,
    })),
    invariantInputs: { specs: [invariantOf(spread)], ...factsOf({ nodes: nodesFact }) },
  });

/** Requests of a workload, and of all its pods but the one that is restarted. */
const serving = (
  order: 'EvictFirst' | 'ReplacementFirst',
  all: ServedRequests,
  rest: ServedRequests | null,
): GuardInput => {
  const peers = podsOn('a', 'b', 'a');
  const besides = peers[0]?.uid ?? '';
  const others = rest === null ? null : { besides, served: rest };
  const requests = known({ all, others }, NOW, 'test');
  const between = order === 'EvictFirst' ? peers.slice(1) : peers;
  return having({
    predicted: [peers, between, peers].map((pods) => ({ pods, desiredReplicas: 3 })),
    invariantInputs: {
      specs: [invariantOf({ maxErrorRate: { rate: '1%' } })],
      ...factsOf({ requests }),
    },
  });
};

describe('invariants', () => {
  itJudges(
    invariants,
    ['invariantInputs', 'predicted'],
    [
      { when: 'it holds in every state', input: through([3, 2, 3], two), says: 'Pass' },
      {
        when: 'a state in the middle breaks it',
        input: through([2, 1, 2], two),
        says: [
          'InvariantViolated',
          'InvariantSpec kept-0 would no longer hold for Deployment shop/web',
          '1 of 3 replicas ready, at least 2 required',
          'now 2 of 3 replicas ready',
        ],
      },
      {
        when: 'the second of two is broken',
        input: through([3, 2, 3], two, { minReady: { replicas: 3 } }),
        says: ['InvariantViolated', 'kept-1'],
      },
      { when: 'it is broken and stays as it is', input: through([1, 1, 2], two), says: 'Pass' },
      {
        when: 'it is broken and gets worse',
        input: through([1, 0, 1], two),
        says: ['InvariantViolated', 'would get worse: 0 of 3 replicas ready'],
      },
      {
        when: 'no state to come is predicted',
        input: through([3], two),
        says: ['Unknown', 'Deployment shop/web'],
      },
      { when: 'a node of another zone takes the new pod', input: losingZone(), says: 'Pass' },
      {
        when: 'no node of another zone takes the new pod',
        input: losingZone(known([node('a', 'a'), node('b', 'b', { isOpen: false })], NOW, 'test')),
        says: ['InvariantViolated', 'in zone a, and no node of another zone fits'],
      },
      {
        when: 'the nodes cannot be read',
        input: losingZone(unknown('LIST nodes: 403 Forbidden')),
        says: ['InvariantUnknown', '403 Forbidden', 'onUnknown: Allow'],
      },
      {
        when: 'the nodes cannot be read and that is allowed',
        input: having({
          invariantInputs: {
            specs: [invariantOf({ ...spread, onUnknown: 'Allow' })],
            ...factsOf(),
          },
        }),
        says: 'Pass',
      },
      {
        when: 'requests fail and fewer replicas would serve',
        input: serving('EvictFirst', served(100, 5), served(60, 3)),
        says: ['InvariantViolated', '3 of 60 requests failed, 5%'],
      },
      {
        when: 'requests fail and nobody knows whose',
        input: serving('EvictFirst', served(100, 5), null),
        says: ['InvariantViolated', '5 of 100 requests failed'],
      },
      {
        when: 'requests fail at the pod that is restarted and nowhere else',
        input: serving('EvictFirst', served(100, 5), served(60, 0)),
        says: 'Pass',
      },
      {
        when: 'requests fail and all replicas go on serving',
        input: serving('ReplacementFirst', served(100, 5), served(60, 3)),
        says: 'Pass',
      },
      {
        when: 'hardly any request fails',
        input: serving('EvictFirst', served(100, 1), served(10, 1)),
        says: 'Pass',
      },
      {
        when: 'nobody tells of requests',
        input: having({
          invariantInputs: { specs: [invariantOf({ latencySLO: { p99: '1s' } })], ...factsOf() },
        }),
        says: ['InvariantUnknown', 'requests could not be read'],
      },
      {
        when: 'another version has written what must hold',
        input: having({
          invariantInputs: {
            specs: [{ ...invariantOf(two), spec: { ...invariantOf(two).spec, other: {} } }],
            ...factsOf(),
          },
        }),
        says: ['InvariantUnknown', 'cannot evaluate'],
      },
    ],
  );

  /** What a person would count of a state, without asking the invariants. */
  const FAULTS: readonly (readonly [SpecPatch, (state: PredictedState) => number])[] = [
    [
      two,
      ({ pods }) => Math.max(0, 2 - pods.filter((each) => each.ready && !each.deleting).length),
    ],
    [
      { replicasWithin: { min: 2, max: 3 } },
      ({ desiredReplicas }) => Math.max(0, 2 - desiredReplicas, desiredReplicas - 3),
    ],
  ];
  const randomPod: fc.Arbitrary<PodFacts> = fc
    .record({ ready: fc.boolean(), deleting: fc.boolean() })
    .map((patch) => ({ ...pod, ...patch }));
  const randomState: fc.Arbitrary<PredictedState> = fc.record({
    pods: fc.array(randomPod, { maxLength: 4 }),
    desiredReplicas: fc.integer({ min: 0, max: 5 }),
  });
  const invariantInputs = {
    specs: FAULTS.map(([spec]) => invariantOf(spec)),
    ...factsOf({ nodes }),
  };

  it('passes exactly what makes no invariant worse in any state', async () => {
    const seen = { Pass: 0, Refuse: 0, Unknown: 0 };
    await fc.assert(
      fc.property(fc.array(randomState, { minLength: 2, maxLength: 4 }), (predicted) => {
        const { kind } = invariants.check(having({ predicted, invariantInputs }));
        seen[kind]++;
        const [present, ...later] = predicted as [PredictedState, ...PredictedState[]];
        const isWorse = FAULTS.some(([, fault]) =>
          later.some((state) => fault(state) > fault(present)),
        );
        expect(kind).toBe(isWorse ? 'Refuse' : 'Pass');
      }),
      { numRuns: 1_000 },
    );
    expect(Math.min(seen.Pass, seen.Refuse)).toBeGreaterThan(100);
  });

  it('passes what changes nothing, however broken it is', async () => {
    const all = {
      specs: [...invariantInputs.specs, invariantOf(spread), invariantOf({ noSingleNode: {} })],
    };
    await fc.assert(
      fc.property(randomState, fc.constantFrom('a', 'b'), (state, nodeName) => {
        const pods = state.pods.map((each) => ({ ...each, nodeName }));
        const same = { ...state, pods };
        const input = having({
          predicted: [same, same],
          invariantInputs: { ...all, ...factsOf({ nodes }) },
        });
        expect(invariants.check(input)).toEqual({ kind: 'Pass' });
      }),
    );
  });

  describe('of a rule in CEL that is broken for several reasons', () => {
    const isBusy = 'pods.all(p, p.status.containerStatuses.all(c, c.restartCount < 3))';
    const isUp = 'database.status.readyReplicas > 0';
    const database = { name: 'database', kind: 'StatefulSet', resourceName: 'db' };
    const budget = { name: 'budget', kind: 'PodDisruptionBudget', resourceName: 'web' };
    const bindings = [database, budget] as const;
    const read = new Map<string, Fact<readonly unknown[]>>([
      [bindingKey(database as Binding), known([{ status: {} }], NOW, 'test')],
      [bindingKey(budget as Binding), known([{ status: { currentHealthy: 1 } }], NOW, 'test')],
    ]);
    const requests = known({ all: served(100, 50), others: null }, NOW, 'test');
    /** A pod that is ready is evicted, and a new one takes its place. */
    const evicting = (expression: string, pods: readonly PodFacts[]): GuardInput => {
      const rest = pods.slice(1);
      const fresh = { ...pod, uid: '', name: '', containers: [] };
      return having({
        predicted: [pods, rest, [...rest, fresh]].map((each) => ({
          pods: each,
          desiredReplicas: pods.length,
        })),
        invariantInputs: {
          specs: [invariantOf({ cel: { expression, bindings } })],
          ...factsOf({ objects: read, requests }),
        },
      });
    };
    const restarted = (restartCount: number): PodFacts => ({
      ...pod,
      containers: pod.containers.map((each) => ({ ...each, restartCount })),
    });

    it('holds back exactly what adds to them', async () => {
      const others = fc.array(
        fc
          .record({ ready: fc.boolean(), restartCount: fc.nat(5) })
          .map(({ ready, restartCount }) => ({ ...restarted(restartCount), ready, uid: 'other' })),
        { maxLength: 4 },
      );
      const seen = { Pass: 0, Refuse: 0, Unknown: 0 };
      await fc.assert(
        fc.property(others, fc.nat(3), fc.subarray([isBusy, isUp]), (rest, least, parts) => {
          const isServed = `pods.filter(p, p.ready).size() >= ${least}`;
          const pods = [pod, ...rest];
          const { kind } = invariants.check(evicting([...parts, isServed].join(' && '), pods));
          seen[kind] += 1;
          const ready = rest.filter((each) => each.ready).length;
          expect(kind).toBe(ready >= least ? 'Pass' : 'Refuse');
        }),
        { numRuns: 200 },
      );
      expect(Math.min(seen.Pass, seen.Refuse)).toBeGreaterThan(20);
    });

    it.each([
      "'team' in workload.metadata.labels",
      'has(workload.metadata.labels.team)',
      "pods.all(p, 'team' in p.metadata.labels)",
      'pods.all(p, has(p.metadata.annotations.owner) == true)',
      "pods.all(p, p.metadata.namespace in ['a', 'b'])",
      `replicas > 1 ? ${isUp} : true`,
    ])('lets a ready pod go that has no part in %s', (expression) => {
      const pods = [pod, { ...pod, uid: 'other' }];
      expect(invariants.check(evicting(expression, pods)).kind).toBe('Pass');
      const both = `(${expression}) && pods.filter(p, p.ready).size() >= 2`;
      expect(invariants.check(evicting(both, pods)).kind).toBe('Refuse');
    });

    it.each([
      ['requests fail', 'requests.errorRate < 0.01'],
      ['another object counts its pods', 'budget.status.currentHealthy > 1'],
    ])('holds back what may add to them: %s', (_, expression) => {
      const pods = [pod, { ...pod, uid: 'other' }];
      expect(invariants.check(evicting(`${isUp} && ${expression}`, pods)).kind).toBe('Refuse');
      expect(invariants.check(evicting(isUp, pods)).kind).toBe('Pass');
    });
  });
});
