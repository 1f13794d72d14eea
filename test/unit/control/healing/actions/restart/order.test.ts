// SPDX-License-Identifier: Apache-2.0

import { describe, expect, it } from 'vitest';
import { known, unknown } from '../../../../../../src/base/domain/actions/fact.ts';
import type { PodSurroundings } from '../../../../../../src/base/domain/actions/healing.ts';
import {
  type RestartParams,
  resolveOrder,
} from '../../../../../../src/control/healing/actions/restart/order.ts';
import { plannedGap } from '../../../../../../src/control/healing/actions/restart/planned-gap.ts';
import type { ActionFacts } from '../../../../../../src/control/healing/execute/action.ts';
import { blockingBudget } from '../../../../../../src/control/healing/execute/shared/replacement/preconditions.ts';
import { actFacts, MINUTE, NOW, recordAged } from '../../../safety/valid-input.ts';

type Facts = ActionFacts<RestartParams>;

const { target, workload } = actFacts;
const rollout = workload.rollout!;
const around = (value: Partial<PodSurroundings>): Partial<Facts> => ({
  surroundings: known({ selecting: [], claims: {}, ...value }, NOW, 'test'),
});
const selecting = (kind: string, selector: object, isMet = true) =>
  ({ kind, name: 'by-hash', selector, isMet }) as const;
const strategy = (change: Partial<typeof rollout>): Partial<Facts> => ({
  workload: { ...workload, rollout: { ...rollout, ...change } },
});

/** What comes first, and why; or why nothing may. */
const chosen = (change: Partial<Facts>, denied: string | null = null): string => {
  const found = resolveOrder({ ...actFacts, params: {}, ...change }, denied);
  return 'params' in found
    ? `${found.params.order}: ${found.fallbackReason ?? 'it fits'}`
    : `${found.reason}: ${found.message}`;
};

describe('a planned gap', () => {
  const only = (change: Partial<typeof rollout>, desiredReplicas = 1) => ({
    workload: { ...workload, desiredReplicas, rollout: { ...rollout, ...change } },
  });
  const evidence = { detector: 'MemoryLeak' } as NonNullable<Facts['evidence']>;
  const recreated = {
    ...actFacts,
    ...only({ strategy: 'Recreate' }),
    evidence,
    params: {},
    minHealthy: '51%',
  };
  const undone = { phase: 'Undone', finishedAtMs: NOW } as Facts['history'][number];

  it.each<[string, Partial<Facts>, boolean]>([
    ['Recreate', {}, true],
    ['two pods without surge', only({ maxSurge: '0' }, 2), true],
    ['a single-node volume', { ...only({}), target: { ...target, claims: ['data'] } }, true],
    ['three pods', only({ maxSurge: '0' }, 3), false],
    ['a rolling update', only({}), false],
    [
      'maxUnavailable 0',
      { ...only({ maxUnavailable: '0' }), target: { ...target, claims: ['data'] } },
      false,
    ],
    ['another minHealthy', { minHealthy: 1 }, false],
    ['ReplacementFirst', { params: { order: 'ReplacementFirst' } }, false],
    ['a replacement that has just failed', { history: [undone] }, false],
    [
      'a replacement that ran beside it',
      { ...only({}), history: [{ ...undone, replacementRan: true }] },
      true,
    ],
    ['unread objects', { ...only({}), surroundings: unknown('timeout') }, false],
    ['another fault', { evidence: { ...evidence, detector: 'Latency' } }, false],
  ])('with %s', (_, change, isOffered) => {
    expect(plannedGap({ ...recreated, ...change }) !== null).toBe(isOffered);
  });
});

describe('what comes first', () => {
  it('the replacement, where nothing is special', () => {
    expect(chosen({})).toBe('ReplacementFirst: it fits');
  });

  it.each([
    ['a StatefulSet', { workload: { ...workload, rollout: null } }, /cannot run a replacement/],
    ['strategy Recreate', strategy({ strategy: 'Recreate' }), /strategy.type.*is Recreate/],
    ['maxSurge 0', strategy({ maxSurge: '0' }), /maxSurge.*is 0/],
    ['maxSurge 0%', strategy({ maxSurge: '0%' }), /maxSurge.*is 0%/],
    [
      'a Deployment that is paused between two templates',
      {
        workload: {
          ...workload,
          updatedReplicas: 1,
          update: { ...workload.update, mode: 'Paused' },
        },
      },
      /paused in the middle/,
    ],
    ['a pod of nobody', { target: { ...target, controller: null } }, /not owned by a ReplicaSet/],
    ['a host port', { target: { ...target, exclusive: ['host port 80'] } }, /host port 80/],
    [
      'a volume of one writer',
      {
        target: { ...target, claims: ['data'] },
        ...around({ claims: { data: ['ReadWriteOnce'] } }),
      },
      /PersistentVolumeClaim data/,
    ],
    [
      'a volume that was not found',
      { target: { ...target, claims: ['data'] } },
      /PersistentVolumeClaim data/,
    ],
    [
      'a Service that selects the hash',
      around({
        selecting: [selecting('Service', { matchLabels: { 'pod-template-hash': 'abc' } })],
      }),
      /Service by-hash selects/,
    ],
    [
      'a NetworkPolicy that selects the hash',
      around({
        selecting: [
          selecting('NetworkPolicy', {
            matchExpressions: [{ key: 'pod-template-hash', operator: 'Exists' }],
          }),
        ],
      }),
      /NetworkPolicy by-hash selects/,
    ],
    [
      'a replacement that found no room lately',
      { history: [recordAged(14 * MINUTE, { phase: 'Undone' })] },
      /did not become Ready/,
    ],
    ['surroundings that are not known', { surroundings: unknown('LIST services: 403') }, /403/],
  ] as const)('the eviction for %s', (_, change, fallbackReason) => {
    const said = chosen(change as Partial<Facts>);
    expect(said).toMatch(/^EvictFirst: the replacement cannot start first: /);
    expect(said).toMatch(fallbackReason);
  });

  it.each([
    [
      'a volume that many write',
      {
        target: { ...target, claims: ['data'] },
        ...around({ claims: { data: ['ReadWriteMany'] } }),
      },
    ],
    ['a lack of room long ago', { history: [recordAged(15 * MINUTE, { phase: 'Undone' })] }],
    [
      'a Service that selects the app',
      around({ selecting: [selecting('Service', { matchLabels: { app: 'web' } })] }),
    ],
  ])('the replacement in spite of %s', (_, change) => {
    expect(chosen(change)).toBe('ReplacementFirst: it fits');
  });

  it('the eviction when the API server denies the release', () => {
    expect(chosen({}, 'no right')).toBe('EvictFirst: the replacement cannot start first: no right');
  });

  it('neither, where the Deployment allows no replica to be missing, unless the policy says so', () => {
    const strict = { ...strategy({ maxSurge: '0', maxUnavailable: '0' }) };
    expect(chosen(strict)).toMatch(
      /^MinHealthy: `maxUnavailable` of Deployment web is 0.*EvictFirst/,
    );
    expect(chosen({ ...strict, params: { order: 'EvictFirst' } })).toBe('EvictFirst: it fits');
  });

  it('what the policy says, or nothing', () => {
    const params = { order: 'ReplacementFirst' } as const;
    expect(chosen({ params })).toBe('ReplacementFirst: it fits');
    expect(chosen({ params, ...strategy({ maxSurge: '0' }) })).toMatch(
      /^MinHealthy: the policy requires/,
    );
    expect(chosen({ params: { order: 'EvictFirst' } })).toBe('EvictFirst: it fits');
  });
});

describe('PodDisruptionBudgets', () => {
  const budget = (isMet: boolean, app = 'web') =>
    selecting('PodDisruptionBudget', { matchLabels: { app } }, isMet);
  const says = (change: Partial<Facts>) => blockingBudget({ ...actFacts, params: {}, ...change });

  it('are in the way when two select the pod, or one demands more than there is', () => {
    expect(says(around({ selecting: [budget(true), budget(true)] }))).toMatch(
      /both select pod web-1/,
    );
    expect(says(around({ selecting: [budget(false)] }))).toMatch(/requires more healthy pods/);
  });

  it('are not when one allows none now, nor when they select others', () => {
    expect(says(around({ selecting: [budget(true), budget(false, 'api')] }))).toBeNull();
  });

  it('that are not met let a pod go that is not Ready itself', () => {
    const isReady = { target: { ...target, ready: false } };
    expect(says({ ...isReady, ...around({ selecting: [budget(false)] }) })).toBeNull();
  });
});
