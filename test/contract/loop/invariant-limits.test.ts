// SPDX-License-Identifier: Apache-2.0
// InvariantSpecs of one namespace, in the whole loop: they neither delay another namespace nor reveal an object.
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { LoopWorld } from '../../model/loop-world.ts';
import { costly, invariantOf } from '../../unit/control/safety/invariant-of.ts';
import type { SpecPatch } from '../../unit/control/safety/valid-input.ts';

const INVARIANTS = { group: 'homeostat.dev', resource: 'invariantspecs' } as const;
const DEPLOYMENTS = { group: 'apps', resource: 'deployments' } as const;
const namespaces = ['shop', 'other'];
const { target, ...defaults } = invariantOf({ minReady: { replicas: 1 } }).spec;
const { minReady, ...settings } = defaults as SpecPatch;

describe('InvariantSpecs of a tenant', () => {
  let world: LoopWorld;
  afterEach(() => world.stop());

  const put = (namespace: string, name: string, spec: SpecPatch): void => {
    world.server.put(INVARIANTS, {
      metadata: { namespace, name },
      spec: { target, ...settings, ...spec },
    });
  };
  const statusOf = (name: string) =>
    world.all('invariantspecs').find(({ metadata }) => metadata.name === name)?.status;
  const until = async (isSo: () => boolean): Promise<void> =>
    expect(await world.clock.until(isSo, 180_000)).toBe(true);

  it('do not delay those of another namespace, and leave the thread between two of them', async () => {
    world = new LoopWorld({ namespaces, roundMs: 100 });
    await world.clock.advance(5_000);
    const order: string[] = [];
    const times = new Set<number>();
    world.server.onChange(({ resource, object }) => {
      if (resource !== 'invariantspecs' || object.status === undefined) return;
      order.push(object.metadata.name);
      if (object.metadata.namespace === 'other') times.add(world.clock.monoMs());
    });
    for (let index = 0; index < 1_000; index += 1)
      put('other', `many-${index}`, { cel: { expression: costly(25) } });
    await until(() => order.length > 0);
    put('shop', 'one', { minReady });
    await until(() => order.includes('one'));
    // It waits for the next round of the loop, not for the thousand.
    expect(order.indexOf('one')).toBeLessThan(100);
    expect(times.size).toBe(order.length - 1);
  });

  it('end at the limit for all their workloads, and say so', async () => {
    world = new LoopWorld({
      workloads: Array.from({ length: 20 }, (_, index) => `web-${index}`),
      replicas: 1,
    });
    put('shop', 'all', {
      target: { ...target, resourceName: undefined, selector: {} },
      cel: { expression: costly(90) },
    });
    await until(() => statusOf('all') !== undefined);
    expect(statusOf('all').conditions).toMatchObject([
      { status: 'Unknown', reason: 'LimitExceeded' },
      { type: 'Ready', status: 'True' },
    ]);
    expect(statusOf('all').workloads.length).toBeGreaterThan(0);
    expect(statusOf('all').workloads.length).toBeLessThan(20);
  });

  it('read only their own namespace, and list a kind once for all selectors', async () => {
    world = new LoopWorld({ namespaces });
    world.server.put(DEPLOYMENTS, {
      metadata: { namespace: 'other', name: 'db', labels: { tier: 'db' } },
      spec: {},
    });
    await world.clock.advance(5_000);
    const handle = vi.spyOn(world.server, 'handle');
    const bindings = [
      { name: 'named', kind: 'Deployment', resourceName: 'db', namespace: 'other' },
      { name: 'some', kind: 'Deployment', selector: { matchLabels: { tier: 'db' } } },
      {
        name: 'more',
        kind: 'Deployment',
        selector: { matchExpressions: [{ key: 'tier', operator: 'Exists' }] },
      },
    ];
    put('shop', 'peek', {
      cel: { expression: 'has(named.spec) || size(some) + size(more) > 0', bindings },
    });
    await until(() => statusOf('peek') !== undefined);
    expect(statusOf('peek').conditions).toMatchObject([
      { status: 'Unknown', reason: 'DataMissing' },
      { type: 'Ready', status: 'True' },
    ]);
    const reads = handle.mock.calls
      .map(([, request]) => request)
      .filter(({ resource }) => resource === 'deployments');
    expect(reads).toMatchObject([
      { verb: 'get', namespace: 'shop' },
      { verb: 'list', namespace: 'shop' },
    ]);
  });

  it('put no text of a bound object into a status, an Incident, an Event or a record', async () => {
    world = new LoopWorld({ sampleMs: 5_000 });
    const env = [{ name: 'PASSWORD', value: 'hunter2' }];
    world.server.put(DEPLOYMENTS, {
      metadata: { namespace: 'shop', name: 'db' },
      spec: { template: { spec: { containers: [{ name: 'db', env }] } } },
    });
    const expression = "db.spec.template.spec.containers.all(c, c.env.all(e, e.value == ''))";
    put('shop', 'no-password', {
      cel: { expression, bindings: [{ name: 'db', kind: 'Deployment', resourceName: 'db' }] },
    });
    await world.clock.advance(10_000);
    world.leak(world.web.pods()[0] as ModelObject);
    await until(() => world.all('healingactions').length > 0);
    const places = [
      ...['invariantspecs', 'incidents', 'healingactions'].map((each) => world.all(each)),
      world.events,
    ];
    for (const place of places.map((each) => JSON.stringify(each))) {
      expect(place).toContain('containers[0].env[0]');
      expect(place).not.toContain('hunter2');
    }
  });
});
