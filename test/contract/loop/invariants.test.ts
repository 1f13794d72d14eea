// SPDX-License-Identifier: Apache-2.0
// InvariantSpecs in the whole loop on a virtual clock: no action makes one worse, and everybody can read why.
import { afterEach, describe, expect, it } from 'vitest';
import { type ModelObject, PODS } from '../../../src/offline/simulate/api-server.ts';
import { LoopWorld, NAMESPACE } from '../../model/loop-world.ts';
import { invariantOf } from '../../unit/control/safety/invariant-of.ts';
import type { SpecPatch } from '../../unit/control/safety/valid-input.ts';

const MINUTE = 60_000;
const INVARIANTS = { group: 'homeostat.dev', resource: 'invariantspecs' } as const;
/** One ready replica is missed for a moment: nothing else holds that back here. */
const EVICTING = {
  actions: [{ name: 'restart', restart: { order: 'EvictFirst' }, timeout: '60s', settle: '30s' }],
};
const three = { minReady: { replicas: 3 } };

describe('InvariantSpecs in the loop', () => {
  let world: LoopWorld;
  afterEach(() => world.stop());

  /** A world in which this must hold, and one pod leaks. */
  const open = async (...specs: readonly SpecPatch[]): Promise<ModelObject> => {
    world = new LoopWorld({ policy: EVICTING });
    for (const [index, spec] of specs.entries()) {
      const metadata = { name: `kept-${index}`, namespace: NAMESPACE };
      const { target } = invariantOf(three).spec;
      world.server.put(INVARIANTS, { metadata, spec: { target, ...spec } });
    }
    await world.clock.advance(10_000);
    const pod = world.web.pods()[0] as ModelObject;
    world.leak(pod);
    return pod;
  };
  const incident = () => world.all('incidents')[0]?.status;
  const until = (isSo: () => boolean) => world.clock.until(isSo, 3 * MINUTE);

  it('hold an eviction back that would break one, and the Incident says so with the figures', async () => {
    const pod = await open(three);
    expect(await until(() => incident()?.reason === 'InvariantViolated')).toBe(true);
    expect(incident()?.message).toContain('2 of 3 replicas ready, at least 3 required');
    expect(world.evicted()).toEqual([]);
    expect(world.all('healingactions')).toEqual([]);
    const warning = world.events.find(({ reason }) => reason === 'InvariantViolated');
    expect(warning).toMatchObject({ type: 'Warning', regarding: { name: pod.metadata.name } });
  });

  it('let the eviction go that keeps them, and the record says what was judged', async () => {
    await open({ minReady: { replicas: 2 } }, { ...three, enforcement: 'Monitor' });
    expect(await until(() => world.evicted().length > 0)).toBe(true);
    const said = (ready: number) => ({
      verdict: 'True',
      values: `${ready} of 3 replicas ready, at least 2 required`,
    });
    expect(world.all('healingactions')[0]?.spec.predicted.invariants).toEqual([
      { name: 'kept-0', states: [said(3), said(2), said(3)] },
    ]);
  });

  it('hold an eviction back that would break a rule in CEL, or one that has a fault', async () => {
    await open({ cel: { expression: 'pods.filter(p, p.ready).size() >= 3' } });
    expect(await until(() => incident()?.reason === 'InvariantViolated')).toBe(true);
    expect(incident()?.message).toContain('pods.filter(p, p.ready).size() is 2; now');
    const { target } = invariantOf(three).spec;
    const metadata = { name: 'kept-0', namespace: NAMESPACE };
    world.server.put(INVARIANTS, { metadata, spec: { target, cel: { expression: 'pod > 2' } } });
    expect(await until(() => incident()?.reason === 'InvariantUnknown')).toBe(true);
    expect(incident()?.message).toContain('there is no variable `pod`: did you mean `pods`?');
    expect(world.evicted()).toEqual([]);
  });

  it('hold an eviction back while nobody knows whether it would break one', async () => {
    // As after a rollback: what must hold was written for a newer version.
    await open({ fromTheFuture: {} });
    expect(await until(() => incident()?.reason === 'InvariantUnknown')).toBe(true);
    expect(world.evicted()).toEqual([]);
  });
});

describe('the status of an InvariantSpec', () => {
  let world: LoopWorld;
  afterEach(() => world.stop());

  const NAME = 'kept';
  const open = async (spec: SpecPatch): Promise<void> => {
    world = new LoopWorld({ policy: { mode: 'Observe' } });
    const metadata = { name: NAME, namespace: NAMESPACE };
    world.server.put(INVARIANTS, { metadata, spec: invariantOf(spec).spec });
    await world.clock.advance(5_000);
  };
  const status = () => world.all('invariantspecs')[0]?.status;
  const holds = () => status()?.conditions?.[0];
  const incidents = () => world.all('incidents').map((each) => each.status);
  const writes = () =>
    world.server.audit.filter(({ request }) => request.resource === 'invariantspecs').length;
  /** A pod that is not Ready, and Ready again. */
  const setReady = (ready: boolean): void => {
    const { name, namespace = '' } = (world.web.pods()[0] as ModelObject).metadata;
    world.server.update(PODS, { namespace, name }, (pod) => {
      pod.status.conditions = [{ type: 'Ready', status: ready ? 'True' : 'False' }];
    });
  };

  it('says that it holds, and is written once', async () => {
    await open(three);
    const values = 'Deployment/web: 3 of 3 replicas ready, at least 3 required';
    expect(holds()).toMatchObject({ type: 'Holds', status: 'True', message: values });
    const before = writes();
    await world.clock.advance(10 * MINUTE);
    expect(writes()).toBe(before);
  });

  it('says since when it does not hold, with a counterexample; an Incident tells it after `for`', async () => {
    await open({ ...three, for: '30s' });
    const brokenAtMs = world.clock.wallMs();
    setReady(false);
    await world.clock.advance(5_000);
    const values = '2 of 3 replicas ready, at least 3 required';
    expect(holds()).toMatchObject({ status: 'False', reason: 'Violated' });
    expect(status()?.workloads).toEqual([
      { workload: 'Deployment/web', verdict: 'False', since: expect.any(String), values },
    ]);
    const since = Date.parse(status()?.workloads[0].since);
    expect(since - brokenAtMs).toBeLessThan(3_000);
    expect(incidents()).toEqual([]);
    await world.clock.advance(35_000);
    expect(incidents()).toMatchObject([
      { state: 'Open', reason: 'InvariantViolated', message: expect.stringContaining(values) },
    ]);
    expect(world.events.filter(({ reason }) => reason === 'InvariantViolated')).toMatchObject([
      { type: 'Warning', regarding: { kind: 'Deployment', name: 'web' } },
    ]);
    await world.restart();
    await world.clock.advance(10_000);
    expect(incidents()).toHaveLength(1);
    setReady(true);
    await world.clock.advance(5_000);
    expect(incidents()).toMatchObject([{ state: 'Resolved', reason: 'SignalCleared' }]);
    expect(status()?.workloads).toBeUndefined();
  });

  it('is Unknown while nobody knows, and that is no Incident', async () => {
    await open({ target: { kind: 'Deployment', resourceName: 'wbe' }, ...three });
    expect(holds()).toMatchObject({
      status: 'Unknown',
      reason: 'NoWorkload',
      message: 'there is no Deployment wbe in this namespace: check `spec.target`',
    });
    await world.clock.advance(MINUTE);
    expect(incidents()).toEqual([]);
  });

  it('says that labels of pods select no workload', async () => {
    const selector = { matchLabels: { 'only-on': 'pods' } };
    await open({ target: { kind: 'Deployment', selector }, ...three });
    expect(holds()).toMatchObject({
      reason: 'NoWorkload',
      message: 'no Deployment has these labels (pod labels are not matched): check `spec.target`',
    });
    expect(world.all('invariantspecs')[0]?.status?.conditions.slice(1)).toMatchObject([
      { type: 'Ready', status: 'True' },
    ]);
  });

  it('says within 5 s where an expression is wrong, also where no workload is selected', async () => {
    const target = { kind: 'Deployment', resourceName: 'wbe' };
    await open({ target, cel: { expression: 'pods.all(p,\n  p.redy)' } });
    expect(holds()).toMatchObject({
      status: 'Unknown',
      reason: 'Invalid',
      message: 'line 2, column 5, in `p.redy)`: Pod has no field `redy`: did you mean `ready`?',
    });
    expect(world.all('invariantspecs')[0]?.status?.conditions.slice(1)).toMatchObject([
      { type: 'Ready', status: 'False' },
      { type: 'Stalled', status: 'True', reason: 'Invalid' },
    ]);
  });

  it('leaves a workload out until the exception ends', async () => {
    world = new LoopWorld();
    const until = new Date(world.clock.wallMs() + MINUTE).toISOString();
    world.stop();
    const exception = { names: ['web'], until, reason: 'migration' };
    await open({ minReady: { replicas: 4 }, exceptions: [exception] });
    expect(holds()).toMatchObject({
      status: 'True',
      message: `every workload has an exception; Deployment/web has an exception until ${until}: migration`,
    });
    await world.clock.advance(MINUTE);
    expect(holds()).toMatchObject({ status: 'False' });
  });

  it('is told by nobody as a violation where it is only a gate', async () => {
    await open({ minReady: { replicas: 4 }, enforcement: 'Gate' });
    await world.clock.advance(MINUTE);
    expect(holds()).toMatchObject({ status: 'False' });
    expect(incidents()).toEqual([]);
  });
});
