// SPDX-License-Identifier: Apache-2.0
// The condition `Verified`, with the whole loop on a virtual clock. The checker runs in this thread, but for the last test.
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Verifier } from '../../../src/control/status/ports.ts';
import { type VerifyRequest, verifyNamespace } from '../../../src/control/verify/condition.ts';
import { VerifyHost } from '../../../src/operator/threads/verify-host.ts';
import {
  CIRCUMSTANCES,
  deployment,
  invariant,
  manifestsOf,
  pdb,
  policy,
  type Raw,
  withMetadata,
} from '../../fixtures/verified-objects.ts';
import { LoopWorld } from '../../model/loop-world.ts';

const POLICIES = { group: 'homeostat.dev', resource: 'healingpolicies' };
const CLUSTER_POLICIES = { group: 'homeostat.dev', resource: 'clusterhealingpolicies' };
const INVARIANTS = { group: 'homeostat.dev', resource: 'invariantspecs' };
const BUDGETS = { group: 'policy', resource: 'poddisruptionbudgets' };
const web = deployment();

/** @param before runs before each check, and may take time or throw */
const worldWith = (before: (request: VerifyRequest, world: LoopWorld) => unknown = () => 0) => {
  const requests: VerifyRequest[] = [];
  const verifier: Verifier = {
    check: async (request) => {
      requests.push(request);
      await before(request, world);
      return verifyNamespace(structuredClone(request), {
        maxStates: 50_000,
        isOverdue: () => false,
      });
    },
  };
  const options = { verifier, namespaces: ['shop', 'bank'], sampleMs: 3_600_000, roundMs: 1_000 };
  const world: LoopWorld = new LoopWorld(options);
  onTestFinished(() => world.stop());
  const put = (kind: typeof POLICIES, raw: Raw) => world.server.put(kind, structuredClone(raw));
  const conditionOf = (kind = POLICIES, namespace: string | null = 'shop') =>
    world.server
      .peek(kind)
      .find(({ metadata }) => (metadata.namespace ?? null) === namespace)
      ?.status?.conditions.find(({ type }: { type: string }) => type === 'Verified');
  return { world, requests, put, conditionOf };
};

describe('the condition Verified', () => {
  it('follows watched and unwatched objects, and checks nothing while they stay the same', async () => {
    const { world, requests, put, conditionOf } = worldWith();
    await world.clock.advance(2_000);
    expect(conditionOf()).toMatchObject({ status: 'Unknown', reason: 'NotKnownYet' });
    await world.clock.advance(90_000);
    expect(conditionOf()).toMatchObject({ status: 'True', reason: 'HoldsWithinBounds' });
    expect(requests).toHaveLength(1);

    put(BUDGETS, pdb({ minAvailable: 4 }));
    await world.clock.advance(35_000);
    expect(conditionOf()).toMatchObject({ status: 'False', reason: 'CounterexampleFound' });
    world.web.scale(5);
    await world.clock.advance(12_000);
    expect(conditionOf()).toMatchObject({ status: 'True' });
    put(INVARIANTS, invariant(web, { minReady: { replicas: 6 } }));
    await world.clock.advance(12_000);
    expect(conditionOf()).toMatchObject({ status: 'False' });
  });

  it('is unknown while the policy or an invariant selects nothing', async () => {
    const { world, put, conditionOf } = worldWith();
    const typo = deployment({ name: 'webb' });
    put(INVARIANTS, invariant(typo, { minReady: { replicas: 2 } }));
    put(POLICIES, withMetadata(policy(typo), { namespace: 'empty' }));
    await world.clock.advance(10_000);
    expect([conditionOf(), conditionOf(POLICIES, 'empty')]).toMatchObject([
      { status: 'Unknown', reason: 'SelectsNothing' },
      { status: 'Unknown', reason: 'NoTargets' },
    ]);
  });

  it('stays as it is while a new leader has not checked', async () => {
    const { world, conditionOf } = worldWith();
    await world.clock.advance(10_000);
    const before = conditionOf();
    await world.restart();
    await world.clock.advance(2_000);
    expect(conditionOf()).toMatchObject({ ...before, status: 'True' });
  });

  it('is unknown where the check fails, which changes nothing for other namespaces', async () => {
    const { world, requests, put, conditionOf } = worldWith(({ namespace }) => {
      if (namespace === 'bank') throw new Error('out of memory');
    });
    put(POLICIES, withMetadata(policy(web), { namespace: 'bank' }));
    put(BUDGETS, withMetadata(pdb({ minAvailable: 4 }), { namespace: 'bank' }));
    await world.clock.advance(10_000);
    expect(conditionOf(POLICIES, 'bank')).toMatchObject({
      status: 'Unknown',
      reason: 'SearchIncomplete',
    });
    expect(conditionOf()).toMatchObject({ status: 'True' });
    for (const { namespace, manifests } of requests)
      expect(new Set(manifests.map(({ id }) => id.namespace))).toEqual(new Set(['', namespace]));
  });

  it('gives a namespace that is slow and always changing a bounded share', async () => {
    const { world, requests, put, conditionOf } = worldWith(
      ({ namespace }, { clock }) => namespace === 'bank' && clock.sleep(10_000),
    );
    put(POLICIES, withMetadata(policy(web), { namespace: 'bank' }));
    for (let round = 0; round < 24; round += 1) {
      world.workloads[1]?.scale(3 + (round % 2));
      if (round === 20) put(INVARIANTS, invariant(web, { minReady: { replicas: 6 } }));
      await world.clock.advance(5_000);
    }
    expect(requests.filter(({ namespace }) => namespace === 'bank')).toHaveLength(2);
    expect(conditionOf()).toMatchObject({ status: 'False' });
  });

  it('of a ClusterHealingPolicy is true only if it is in every namespace', async () => {
    const { world, put, conditionOf } = worldWith(({ namespace }) => {
      if (namespace === 'bank') throw new Error('out of memory');
    });
    const everywhere = policy(web, { namespaceSelector: {} });
    put(CLUSTER_POLICIES, {
      ...everywhere,
      kind: 'ClusterHealingPolicy',
      metadata: { name: 'all' },
    });
    await world.clock.advance(10_000);
    expect(conditionOf(CLUSTER_POLICIES, null)).toMatchObject({ reason: 'SearchIncomplete' });
  });

  it('comes from a worker thread, which is replaced after a failure', async () => {
    const host = new VerifyHost();
    onTestFinished(() => host.stop());
    const manifests = manifestsOf([web, policy(web), pdb({ minAvailable: 2 })]);
    const request = { ...CIRCUMSTANCES, namespace: 'shop', manifests };
    await expect(host.check(request, AbortSignal.abort())).rejects.toThrow();
    const response = await host.check(request, new AbortController().signal);
    expect(response.get('HealingPolicy shop/heal')).toMatchObject({ holds: false });
  });
});
