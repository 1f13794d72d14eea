// SPDX-License-Identifier: Apache-2.0
/**
 * A pod that is taken out of its ReplicaSet must go forward or back, whatever happens in the middle. The write
 * sweep kills the process at each write; here the world around the pod changes.
 */
import { describe, expect, it } from 'vitest';
import type { Phase } from '../../../src/api/healing-action.ts';
import { RELEASED } from '../../../src/base/domain/cluster/marks.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import type { FaultPlan } from '../../model/fault-port.ts';
import { settle } from '../../model/history.ts';
import { OperatorProcess } from '../../model/operator-process.ts';
import { livenessViolations, safetyViolations } from '../../model/oracles.ts';
import { ACTIONS, BUDGETS, POLICIES, Shop, type ShopOptions } from '../../model/shop.ts';

const NEVER = { readyDelayMs: Number.POSITIVE_INFINITY };
const budget = (disruptionsAllowed: number) => ({
  metadata: { name: 'web', namespace: 'shop' },
  spec: { selector: { matchLabels: { app: 'web' } } },
  status: { disruptionsAllowed, currentHealthy: 3, desiredHealthy: 3 },
});

/** Lets the operator heal; `meanwhile` happens once, when the record has come to that phase. */
const run = async (
  options: ShopOptions,
  meanwhile: { readonly in: Phase; readonly happens: (shop: Shop) => void } | null,
  plan: FaultPlan = () => null,
) => {
  const shop = await Shop.open(options);
  let hasHappened = false;
  shop.server.onChange(({ resource, object }) => {
    if (meanwhile === null || hasHappened || resource !== ACTIONS.resource) return;
    if (object.status?.phase !== meanwhile.in) return;
    hasHappened = true;
    meanwhile.happens(shop);
  });
  const process = await OperatorProcess.start(shop, 'operator', { plan });
  await settle(shop, 60 * 60_000);
  await shop.clock.advance(60_000);
  process.kill();
  expect(hasHappened).toBe(meanwhile !== null);
  expect(safetyViolations(shop)).toEqual([]);
  expect(livenessViolations(shop)).toEqual([]);
  const pods = shop.server.all(PODS);
  const isThere = pods.some(({ metadata }) => metadata.uid === shop.target.metadata.uid);
  const released = pods.filter(({ metadata }) => metadata.annotations?.[RELEASED] !== undefined);
  expect(released).toEqual([]);
  const [record] = shop.records();
  const { phase, reason, message } = record?.status ?? {};
  const end = { phase, reason, message, isThere, pods: pods.length };
  return { ...end, evictions: shop.evictions().length, record, shop };
};

describe('a replacement that comes first', () => {
  it('is Ready before its predecessor is evicted', async () => {
    const end = await run({ workload: { replicas: 1 } }, null);
    expect(end).toMatchObject({ phase: 'Succeeded', reason: 'Effective', evictions: 1, pods: 1 });
    const { steps, doneAt, replacement } = end.record?.status ?? {};
    expect(steps?.map(({ seq }) => seq)).toEqual([0, 1]);
    expect(doneAt).toHaveLength(2);
    expect(Date.parse(steps?.[1]?.sentAt ?? '')).toBeGreaterThan(
      Date.parse(replacement?.readyAt ?? ''),
    );
    expect(end.record?.spec.predicted).toMatchObject({
      readyReplicas: [1, 2, 1],
      keepsReady: true,
    });
  });

  it('is ended by no guard once the pod is released', async () => {
    const suspend = (shop: Shop): void =>
      shop.server.update(POLICIES, { namespace: 'shop', name: 'web-leaks' }, (policy) => {
        policy.spec.suspend = true;
      });
    const end = await run({}, { in: 'Settling', happens: suspend });
    expect(end).toMatchObject({ phase: 'Succeeded', evictions: 1, pods: 3 });
  });

  it('goes on when its policy is deleted', async () => {
    const remove = (shop: Shop): void =>
      shop.server.remove(POLICIES, { namespace: 'shop', name: 'web-leaks' });
    const end = await run({}, { in: 'Settling', happens: remove });
    expect(end).toMatchObject({ phase: 'Succeeded', evictions: 1, pods: 3 });
  });

  it('gives the pod back when it never becomes Ready', async () => {
    const end = await run({ workload: NEVER }, null);
    expect(end).toMatchObject({ phase: 'Undone', reason: 'SettleTimeout', evictions: 0, pods: 3 });
    expect(end.isThere).toBe(true);
    expect(end.record?.status?.doneAt).toEqual([]);
    expect(end.record?.status?.steps).toMatchObject([{ seq: 0 }, { seq: 0, undo: true }]);
  });

  it('goes forward after all when it becomes Ready just before the pod is given back', async () => {
    const makeReady = (shop: Shop): void => {
      for (const { metadata } of shop.web.pods()) shop.web.setReady(metadata.name, true);
    };
    const end = await run({ workload: NEVER }, { in: 'Undoing', happens: makeReady });
    expect(end).toMatchObject({ phase: 'Succeeded', evictions: 1, pods: 3, isThere: false });
  });

  it.each([
    ['a right is missing', 403],
    ['a webhook fails', 500],
    ['a PodDisruptionBudget holds it', 429],
  ])('is not forgotten while %s, and says what is in the way', async (_, status) => {
    let refusals = 0;
    const end = await run({}, null, ({ request }) => {
      const isLive = request.subresource === 'eviction' && request.dryRun !== true;
      if (!isLive || refusals === 20) return null;
      refusals += 1;
      return { kind: 'refuse', status };
    });
    expect(refusals).toBe(20);
    expect(end).toMatchObject({ phase: 'Succeeded', evictions: 1, pods: 3 });
    const told = end.shop.server.audit.map(({ request }) => JSON.stringify(request.body));
    expect(told.some((body) => body?.includes(`"message":"retrying: ${status}`))).toBe(true);
  });

  it('is given back in the end, however often that is refused', async () => {
    let refusals = 0;
    const end = await run({ workload: NEVER }, null, ({ request }) => {
      if (!JSON.stringify(request).includes('"op":"add","path":"/metadata/labels')) return null;
      if (refusals === 20) return null;
      refusals += 1;
      return { kind: 'refuse', status: 403 };
    });
    expect(end).toMatchObject({ phase: 'Undone', evictions: 0, pods: 3, isThere: true });
  });

  it('has nothing to take back from a pod that somebody else has deleted', async () => {
    const remove = (shop: Shop): void =>
      shop.server.remove(PODS, { namespace: 'shop', name: shop.target.metadata.name });
    const end = await run({ workload: NEVER }, { in: 'Undoing', happens: remove });
    expect(end).toMatchObject({ phase: 'Failed', reason: 'SettleTimeout', evictions: 0 });
  });
});

describe('what happens to the workload while a pod is released', () => {
  it('a rollout: the pod goes when the new ones serve, and is never given to the old ReplicaSet', async () => {
    const end = await run(
      { workload: { replicas: 1, readyDelayMs: 50_000 } },
      { in: 'Settling', happens: (shop) => shop.web.rollOut() },
    );
    expect(end).toMatchObject({ phase: 'Succeeded', evictions: 1, pods: 1, isThere: false });
    const labels = end.shop.server.all(PODS).map(({ metadata }) => metadata.labels);
    expect(labels).toMatchObject([{ 'pod-template-hash': '77aa01' }]);
  });

  it('a rollout that lasts longer than the whole action may: the replacement still has its time', async () => {
    const rollOut = (shop: Shop): void => {
      shop.web.setReplacing(false);
      shop.web.rollOut();
      void shop.clock.sleep(20 * 60_000).then(() => {
        shop.server.remove(PODS, { namespace: 'shop', name: shop.target.metadata.name });
        shop.web.setReplacing(true);
        shop.web.scale(1);
      });
    };
    const end = await run(
      { workload: { replicas: 1, readyDelayMs: 5_000 } },
      { in: 'Settling', happens: rollOut },
    );
    expect(end).toMatchObject({ phase: 'Succeeded', evictions: 0, pods: 1, isThere: false });
  });

  it('a scale-down to nothing: the pod goes as the others do', async () => {
    const end = await run(
      { workload: { replicas: 1 } },
      { in: 'Settling', happens: (shop) => shop.web.scale(0) },
    );
    expect(end).toMatchObject({ phase: 'Undone', reason: 'TargetChanged', pods: 0 });
  });

  it('a scale-up: the pod goes when as many serve as before', async () => {
    const end = await run(
      { workload: { replicas: 1 } },
      { in: 'Settling', happens: (shop) => shop.web.scale(3) },
    );
    expect(end).toMatchObject({ phase: 'Succeeded', evictions: 1, pods: 3 });
  });

  it('the node of the replacement is lost: the pod is given back', async () => {
    const lose = (shop: Shop): void => {
      void shop.clock.sleep(1_000).then(() => {
        const young = shop.web.pods().at(-1);
        if (young !== undefined) shop.web.setReady(young.metadata.name, false);
        shop.web.setReplacing(false);
      });
    };
    const end = await run(
      { workload: { replicas: 1, readyDelayMs: Number.POSITIVE_INFINITY } },
      { in: 'Settling', happens: lose },
    );
    expect(end).toMatchObject({ phase: 'Undone', evictions: 0, pods: 1, isThere: true });
  });

  it('its own node is lost: the replacement has its place', async () => {
    const lose = (shop: Shop): void =>
      shop.server.remove(PODS, { namespace: 'shop', name: shop.target.metadata.name });
    const end = await run({ workload: { replicas: 1 } }, { in: 'Settling', happens: lose });
    expect(end).toMatchObject({ phase: 'Succeeded', evictions: 0, pods: 1 });
  });
});

describe('where the replacement cannot come first', () => {
  const evictFirst = ['create pods eviction'];
  const writesOf = ({ shop }: Awaited<ReturnType<typeof run>>): readonly string[] =>
    shop.server.audit
      .filter(({ request }) => request.resource === 'pods' && request.dryRun !== true)
      .filter(({ request }) => ['create', 'patch'].includes(request.verb))
      .map(({ request }) => `${request.verb} pods ${request.subresource ?? ''}`.trim());

  it('evicts first, and the record says why', async () => {
    const end = await run({ workload: { kind: 'StatefulSet' } }, null);
    expect(end).toMatchObject({ phase: 'Succeeded', evictions: 1 });
    expect(writesOf(end)).toEqual(evictFirst);
    expect(end.record?.spec.action).toEqual({
      restart: { order: 'EvictFirst', stateful: 'Allow' },
    });
    expect(end.record?.spec.fallback).toMatch(/StatefulSet cannot run a replacement/);
  });

  it('evicts first where the API server denies the release, and says so', async () => {
    const end = await run({}, null, ({ request }) =>
      request.resource === 'pods' && request.verb === 'patch'
        ? { kind: 'refuse', status: 403 }
        : null,
    );
    expect(end).toMatchObject({ phase: 'Succeeded', evictions: 1 });
    expect(writesOf(end)).toEqual(evictFirst);
    expect(end.record?.spec.fallback).toMatch(/the API server denied the request: injected 403/);
  });

  it('refuses beforehand what two PodDisruptionBudgets would refuse after the release', async () => {
    const shop = await Shop.open({});
    shop.server.put(BUDGETS, budget(1));
    shop.server.put(BUDGETS, { ...budget(1), metadata: { name: 'all', namespace: 'shop' } });
    const process = await OperatorProcess.start(shop, 'operator');
    await shop.clock.advance(30_000);
    process.kill();
    expect(shop.records()).toEqual([]);
    expect(process.submissions[0]).toMatchObject({
      kind: 'refused',
      verdict: { reason: 'PDBBlocked', message: expect.stringMatching(/web and all both select/) },
    });
  });
});
