// SPDX-License-Identifier: Apache-2.0
/** One ClusterHealingPolicy heals what it selects, as a HealingPolicy in each namespace would. */
import { afterEach, describe, expect, it } from 'vitest';
import {
  clusterPolicySpecSchema,
  clusterPolicyStatusSchema,
} from '../../../src/api/cluster-healing-policy.ts';
import { registered } from '../../../src/control/registered.ts';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { LoopWorld, type LoopWorldOptions } from '../../model/loop-world.ts';

const MINUTE = 60_000;
const OURS = 'homeostat.dev';
const CLUSTER = { group: OURS, resource: 'clusterhealingpolicies' };
const OWN = { group: OURS, resource: 'healingpolicies' };
const NAMESPACES = { group: '', resource: 'namespaces' };
const LEAK = { name: 'leak', memoryLeak: { horizon: '60s', resolution: '2s' } };
const TEAM = 'example.com/team';

describe('a ClusterHealingPolicy', () => {
  let world: LoopWorld;
  afterEach(() => world.stop());

  /** `shop` has a HealingPolicy of its own, unless that is taken away. */
  const open = async (
    namespaces: readonly string[],
    options: LoopWorldOptions = {},
    change: object = {},
  ): Promise<void> => {
    world = new LoopWorld({ sampleMs: 1_000, roundMs: 1_000, replicas: 2, namespaces, ...options });
    for (const name of namespaces) label(name, 'a');
    const [own] = world.all('healingpolicies') as readonly [ModelObject];
    world.server.put(CLUSTER, {
      apiVersion: 'homeostat.dev/v1alpha1',
      kind: 'ClusterHealingPolicy',
      metadata: { name: 'leaks' },
      spec: clusterPolicySpecSchema(registered).parse({
        ...own.spec,
        mode: 'Auto',
        targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
        namespaceSelector: { matchLabels: { [TEAM]: 'a' } },
        ...change,
      }),
    });
    await world.clock.advance(10_000);
  };
  const label = (name: string, team: string): void =>
    world.server.update(NAMESPACES, { name }, ({ metadata }) => {
      metadata.labels = { ...metadata.labels, [TEAM]: team };
    });
  const removeOwn = (): void => world.server.remove(OWN, { namespace: 'shop', name: 'web-leaks' });
  const status = () => clusterPolicyStatusSchema.parse(world.all(CLUSTER.resource)[0]?.status);
  const condition = (type: string) => status().conditions?.find((each) => each.type === type);
  const leakAll = (): void => {
    for (const workload of world.workloads) world.leak(workload.pods()[0] as ModelObject);
  };
  const records = (namespace?: string) =>
    world
      .all('healingactions')
      .filter(({ metadata }) => namespace === undefined || metadata.namespace === namespace);
  const refs = (object: ModelObject) => object.spec.policyRef;

  it('heals in every selected namespace, and leaves a workload to the policy of its own', async () => {
    await open(['shop', 'bank', 'mail', 'other'], { policy: { mode: 'Observe' } });
    label('other', 'b');
    await world.clock.advance(2_000);
    leakAll();
    const done = (): boolean =>
      ['bank', 'mail'].every((each) => records(each)[0]?.status?.phase === 'Succeeded');
    expect(await world.clock.until(done, 6 * MINUTE)).toBe(true);
    await world.clock.advance(5_000);

    // The own policy observes, and that is what its namespace wants.
    expect(records().map(({ metadata }) => metadata.namespace)).toEqual(['bank', 'mail']);
    const [{ metadata }] = world.all(CLUSTER.resource) as readonly [ModelObject];
    const ref = { kind: 'ClusterHealingPolicy', name: 'leaks', uid: metadata.uid, generation: 1 };
    expect(records().map(refs)).toEqual([ref, ref]);
    const incidents = world.all('incidents');
    const found = incidents.map((each) => [each.metadata.namespace, refs(each).kind]);
    expect(found.toSorted()).toEqual([
      ['bank', 'ClusterHealingPolicy'],
      ['mail', 'ClusterHealingPolicy'],
      ['shop', undefined],
    ]);
    expect(incidents.filter((each) => refs(each).kind).map((each) => each.status?.state)).toEqual([
      'Resolved',
      'Resolved',
    ]);

    expect(status()).toMatchObject({
      effectiveMode: 'Auto',
      namespaces: 3,
      targets: { workloads: 2, pods: 4, healthy: 4 },
      counts: { planned: 2, executed: 2, effective: 2 },
      lastAction: { phase: 'Succeeded' },
    });
    expect(condition('Ready')).toMatchObject({ status: 'True', reason: 'Watching' });
    expect(condition('Overridden')).toMatchObject({
      status: 'True',
      message:
        'overridden by HealingPolicies in these namespaces: shop: Deployment web (web-leaks)',
    });
  });

  it('names the policy that takes over a workload, when it ends its Incident', async () => {
    const errors = { mode: 'Observe', triggers: [{ name: 'errors', errorRate: {} }] };
    await open(['shop'], { policy: errors }, { ...errors, triggers: [...errors.triggers, LEAK] });
    const [own] = world.all(OWN.resource) as readonly [ModelObject];
    removeOwn();
    leakAll();
    const incident = () => world.all('incidents')[0]?.status;
    expect(await world.clock.until(() => incident() !== undefined, 4 * MINUTE)).toBe(true);
    world.server.put(OWN, { ...own, metadata: { namespace: 'shop', name: 'own' } });
    await world.clock.advance(10_000);
    expect(incident()).toMatchObject({
      reason: 'SubjectGone',
      outcome: 'NoLongerObserved',
      message: expect.stringContaining('HealingPolicy own'),
    });
  });

  it('confirms a leak in one of a dozen namespaces, whose memory metrics.k8s.io tells in one list', async () => {
    const namespaces = Array.from({ length: 12 }, (_, index) => `shop-${index}`);
    await open(['shop', ...namespaces]);
    world.leak(world.workloads.at(-1)?.pods()[0] as ModelObject);
    const done = (): boolean => records('shop-11')[0]?.status?.phase === 'Succeeded';
    expect(await world.clock.until(done, 6 * MINUTE)).toBe(true);
    expect(records()).toHaveLength(1);
  });

  it('begins in a namespace that is labelled later, and stops in one that is not any more', async () => {
    await open(['shop', 'bank']);
    removeOwn();
    label('shop', 'b');
    await world.clock.advance(2_000);
    expect(status()).toMatchObject({ namespaces: 1 });
    leakAll();
    expect(await world.clock.until(() => records('bank').length > 0, 4 * MINUTE)).toBe(true);
    expect(records('shop')).toEqual([]);
    label('shop', 'a');
    label('bank', 'b');
    expect(await world.clock.until(() => records('shop').length > 0, 4 * MINUTE)).toBe(true);
    await world.clock.advance(2 * MINUTE);
    expect(records('bank')).toHaveLength(1);
  });

  it('goes on with its records after a restart of the operator', async () => {
    await open(['bank']);
    leakAll();
    expect(await world.clock.until(() => world.evicted().length > 0, 4 * MINUTE)).toBe(true);
    await world.restart();
    const ended = (): boolean => records()[0]?.status?.phase === 'Succeeded';
    expect(await world.clock.until(ended, 3 * MINUTE)).toBe(true);
    expect(world.evicted()).toHaveLength(1);
  });

  it('counts budgets in each namespace by itself', async () => {
    const once = [{ name: 'once', max: 1, window: '1h', scope: 'Policy' }];
    await open(
      ['shop', 'bank'],
      { workloads: ['web', 'cart'] },
      { safety: { cooldown: { perTarget: '30s', perAction: '1s' }, budgets: once } },
    );
    removeOwn();
    leakAll();
    const isTold = (): boolean =>
      /^bank, shop: .*BudgetExhausted: budget once/.test(
        condition('HealingRefused')?.message ?? '',
      );
    expect(await world.clock.until(isTold, 4 * MINUTE)).toBe(true);
    expect(records('shop')).toHaveLength(1);
    expect(records('bank')).toHaveLength(1);
  });

  it('never works in system namespaces, in that of the operator or in protected ones', async () => {
    const never = ['kube-system', 'homeostat-system', 'bank'];
    await open([...never, 'shop'], {}, { namespaceSelector: {} });
    removeOwn();
    world.server.update(NAMESPACES, { name: 'bank' }, ({ metadata }) => {
      metadata.annotations = { 'homeostat.dev/protected': 'true' };
    });
    await world.clock.advance(2_000);
    expect(status()).toMatchObject({ namespaces: 1, targets: { workloads: 1 } });
    leakAll();
    expect(await world.clock.until(() => records('shop').length > 0, 4 * MINUTE)).toBe(true);
    await world.clock.advance(MINUTE);
    const places = world.all('incidents').map(({ metadata }) => metadata.namespace);
    expect(new Set(places)).toEqual(new Set(['shop']));
  });

  it('obeys the cap of a namespace on the mode, and the freeze', async () => {
    await open(['shop', 'bank', 'mail']);
    removeOwn();
    const annotate = (name: string, annotations: Record<string, string>): void =>
      world.server.update(NAMESPACES, { name }, ({ metadata }) => {
        metadata.annotations = annotations;
      });
    annotate('shop', { 'homeostat.dev/max-mode': 'DryRun' });
    annotate('bank', { 'homeostat.dev/freeze': 'true' });
    await world.clock.advance(2_000);
    expect(condition('Ready')).toMatchObject({ status: 'True' });
    expect(condition('Paused')).toMatchObject({
      status: 'True',
      message: 'bank: the namespace is frozen: "true"',
    });
    leakAll();
    expect(await world.clock.until(() => records('mail').length > 0, 4 * MINUTE)).toBe(true);
    await world.clock.advance(MINUTE);
    expect(records('bank')).toEqual([]);
    expect(new Set(records('shop').map(({ spec }) => spec.mode))).toEqual(new Set(['DryRun']));
  });

  it('says that it selects nothing, and how to see why', async () => {
    await open(['shop'], {}, { namespaceSelector: { matchLabels: { [TEAM]: 'nobody' } } });
    expect(status()).toMatchObject({ namespaces: 0 });
    expect(condition('Ready')).toMatchObject({
      status: 'True',
      reason: 'NoNamespace',
      message: expect.stringContaining('kubectl get namespaces --show-labels'),
    });
  });

  it('yields to the higher priority among its kind, and of equals none acts', async () => {
    await open(['shop', 'bank'], { isKilledAtLimit: false });
    removeOwn();
    const [first] = world.all(CLUSTER.resource) as readonly [ModelObject];
    const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': 'shop' } };
    world.server.put(CLUSTER, {
      ...first,
      metadata: { name: 'rival' },
      spec: { ...first.spec, namespaceSelector },
    });
    await world.clock.advance(2_000);
    expect(condition('Conflicted')).toMatchObject({
      status: 'True',
      message: 'shop: also targeted by rival',
    });
    leakAll();
    expect(await world.clock.until(() => records('bank').length > 0, 4 * MINUTE)).toBe(true);
    await world.clock.advance(10_000);
    expect(records('shop')).toEqual([]);
    world.server.update(CLUSTER, { name: 'rival' }, (object) => {
      object.spec.priority = 1;
      object.metadata.generation += 1;
    });
    expect(await world.clock.until(() => records('shop').length > 0, 4 * MINUTE)).toBe(true);
    expect(records('shop').map((each) => refs(each).name)).toEqual(['rival']);
  });
});
