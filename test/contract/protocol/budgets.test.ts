// SPDX-License-Identifier: Apache-2.0
/**
 * What PodDisruptionBudgets do to a record that exists already. The API server counts them before it looks at
 * the pod, marks the pod before it deletes it, and evicts none that two of them select.
 */
import { describe, expect, it } from 'vitest';
import type { Phase } from '../../../src/api/healing-action.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import type { FaultPlan } from '../../model/fault-port.ts';
import { settle } from '../../model/history.ts';
import { OperatorProcess } from '../../model/operator-process.ts';
import { livenessViolations, safetyViolations } from '../../model/oracles.ts';
import { ACTIONS, BUDGETS, EVICT_FIRST, Shop, type ShopOptions } from '../../model/shop.ts';

/** So long the disruption controller waits for a pod that was counted and is not deleted. */
const RECOUNT_MS = 2 * 60_000;

const budget = (name: string, disruptionsAllowed = 1) => ({
  metadata: { name, namespace: 'shop' },
  spec: { selector: { matchLabels: { app: 'web' } } },
  status: { disruptionsAllowed, currentHealthy: 3, desiredHealthy: 2 },
});

const run = async (
  options: ShopOptions,
  world: (shop: Shop) => void,
  plan: FaultPlan = () => null,
): Promise<Shop> => {
  const shop = await Shop.open(options);
  world(shop);
  const process = await OperatorProcess.start(shop, 'operator', { plan });
  await settle(shop);
  process.kill();
  expect(safetyViolations(shop)).toEqual([]);
  expect(livenessViolations(shop)).toEqual([]);
  return shop;
};

/** Does something once, when the record has come to a phase; `Planned`: when it is created. */
const when = (shop: Shop, phase: Phase, deed: () => void): void => {
  let isDone = false;
  shop.server.onChange(({ resource, object }) => {
    if (isDone || resource !== ACTIONS.resource) return;
    if ((object.status?.phase ?? 'Planned') !== phase) return;
    isDone = true;
    deed();
  });
};

const sendings = (shop: Shop) =>
  shop.records()[0]?.status?.steps?.map(({ httpStatus }) => httpStatus) ?? [];

describe('an eviction that fails after it was counted', () => {
  /** The kubelet answers the mark on the pod with a status of its own, before the deletion. */
  const writeAfterMark = (shop: Shop): void => {
    let isWritten = false;
    shop.server.onChange(({ resource, object }) => {
      const conditions: readonly { type: string }[] = object.status?.conditions ?? [];
      const isMarked = conditions.some(({ type }) => type === 'DisruptionTarget');
      if (isWritten || resource !== 'pods' || !isMarked) return;
      isWritten = true;
      const { name } = object.metadata;
      shop.server.update(PODS, { namespace: 'shop', name }, (pod) => {
        pod.status.observedGeneration = 2;
      });
    });
  };

  const recount = (shop: Shop): void => {
    void shop.clock.sleep(RECOUNT_MS).then(() => {
      shop.server.update(BUDGETS, { namespace: 'shop', name: 'web' }, ({ status }) => {
        status.disruptionsAllowed = 1;
      });
    });
  };

  it.each([
    ['the first write', EVICT_FIRST],
    ['the last', {}],
  ])(
    'as %s is neither taken for done nor given up: it waits for the budget',
    async (_, options) => {
      const shop = await run(options, (world) => {
        world.server.put(BUDGETS, budget('web'));
        writeAfterMark(world);
        recount(world);
      });
      expect(shop.records()[0]?.status).toMatchObject({ phase: 'Succeeded', reason: 'Effective' });
      const [conflict, ...later] = sendings(shop).slice(options === EVICT_FIRST ? 0 : 1);
      expect(conflict).toBe(409);
      expect(later.slice(0, -1).every((status) => status === 429)).toBe(true);
      expect(later.at(-1)).toBe(201);
      expect(shop.evictions()).toEqual([shop.target.metadata.uid]);
    },
  );
});

describe('a second budget that comes when the record exists', () => {
  const add = (shop: Shop): void => {
    shop.server.put(BUDGETS, budget('all'));
  };
  const addWhen = (phase: Phase) => (shop: Shop) => {
    shop.server.put(BUDGETS, budget('web'));
    when(shop, phase, () => add(shop));
  };

  it('ends it before anything is done, and the message names both', async () => {
    const shop = await run(EVICT_FIRST, addWhen('Executing'));
    expect(shop.records()[0]?.status).toMatchObject({
      phase: 'Blocked',
      reason: 'PDBBlocked',
      message: expect.stringMatching(/web and all both select pod .* only one selects it/),
    });
    expect(sendings(shop)).toEqual([500]);
    expect(shop.evictions()).toEqual([]);
  });

  it('ends it also where budgets may not be listed, and says how to find them', async () => {
    const shop = await run(EVICT_FIRST, addWhen('Executing'), ({ request }) =>
      request.verb === 'list' && request.resource === BUDGETS.resource
        ? { kind: 'refuse', status: 403 }
        : null,
    );
    expect(shop.records()[0]?.status).toMatchObject({
      phase: 'Failed',
      reason: 'PDBBlocked',
      message: expect.stringMatching(/more than one PodDisruptionBudget.*kubectl get pdb/),
    });
    expect(sendings(shop)).toEqual([500, 500]);
  });

  it('is told when the replacement is there, and the eviction follows when one budget goes', async () => {
    const messages: string[] = [];
    const shop = await run({}, (world) => {
      addWhen('Settling')(world);
      world.server.onChange(({ resource, object }) => {
        if (resource === ACTIONS.resource) messages.push(object.status?.message ?? '');
      });
      void world.clock
        .sleep(5 * 60_000)
        .then(() => world.server.remove(BUDGETS, { namespace: 'shop', name: 'all' }));
    });
    expect(shop.records()[0]?.status).toMatchObject({ phase: 'Succeeded' });
    expect(messages.some((each) => /^retrying: 500 .*kubectl get pdb/.test(each))).toBe(true);
    // 5, 10, 20, 40, 60 s: nobody hammers the API server with what it refuses for certain.
    expect(sendings(shop).length).toBeLessThanOrEqual(12);
  });
});

describe('a budget whose count cannot be', () => {
  it('is waited for as one that allows none', async () => {
    const shop = await run(EVICT_FIRST, (world) => {
      world.server.put(BUDGETS, budget('web'));
      const allow = (disruptionsAllowed: number) => (): void =>
        world.server.update(BUDGETS, { namespace: 'shop', name: 'web' }, ({ status }) => {
          status.disruptionsAllowed = disruptionsAllowed;
        });
      when(world, 'Executing', () => {
        allow(-1)();
        void world.clock.sleep(20_000).then(allow(1));
      });
    });
    expect(shop.records()[0]?.status).toMatchObject({ phase: 'Succeeded' });
    expect(sendings(shop).slice(0, 1)).toEqual([403]);
  });
});
