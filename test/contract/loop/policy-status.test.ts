// SPDX-License-Identifier: Apache-2.0
/** The status of a policy and the guards read the same marks: what the guards refuse on, it tells. */

import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ClusterFilter } from '../../../src/analysis/clusters/cluster-filter.ts';
import { ExceededShares } from '../../../src/analysis/core/exceeded-shares.ts';
import { CoverageStore } from '../../../src/analysis/coverage/coverage-store.ts';
import { SpanLimits } from '../../../src/analysis/coverage/module.ts';
import { CounterFaults } from '../../../src/analysis/metrics/counter-faults.ts';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { LoopWorld, NAMESPACE } from '../../model/loop-world.ts';

const POLICIES = { group: 'homeostat.dev', resource: 'healingpolicies' } as const;

describe('the status of a policy', () => {
  let world: LoopWorld;
  afterEach(() => world.stop());

  const policy = (name = 'web-leaks') =>
    world.all('healingpolicies').find(({ metadata }) => metadata.name === name) as ModelObject;
  const condition = (type: string, name?: string) => {
    const conditions: readonly { readonly type: string; readonly message: string }[] =
      policy(name).status?.conditions ?? [];
    return conditions.find((each) => each.type === type);
  };
  const addPolicy = (name: string, change: object) =>
    world.server.put(POLICIES, {
      apiVersion: 'homeostat.dev/v1alpha1',
      kind: 'HealingPolicy',
      metadata: { name, namespace: NAMESPACE },
      spec: { ...policy().spec, ...change },
    });

  it('is paused and not ready while the namespace is frozen', async () => {
    world = new LoopWorld();
    world.server.put(
      { group: '', resource: 'namespaces' },
      { metadata: { name: NAMESPACE, annotations: { 'homeostat.dev/freeze': 'true' } } },
    );
    await world.clock.advance(5_000);
    expect(condition('Paused')).toMatchObject({ status: 'True' });
    expect(condition('Ready')).toMatchObject({ status: 'True', reason: 'Paused' });
    expect(condition('Stalled')).toBeUndefined();
  });

  describe('when most pods are not Ready', () => {
    const isStorm = (status: string) => (): boolean =>
      JSON.stringify(condition('StormActive') ?? {}).includes(`"status":"${status}"`);

    it.each([
      ['keeps no cooldown after the first start of a workload', 0, 'Starting', false],
      ['keeps one where an old workload waited for its pods', 660_000, 'ManyUnhealthy', true],
    ])('%s', async (_, ageMs, reason, isRemembered) => {
      world = new LoopWorld({ replicas: 0, readyDelayMs: 40_000 });
      await world.clock.advance(ageMs);
      world.web.scale(3);
      expect(await world.clock.until(isStorm('True'), 35_000)).toBe(true);
      expect(condition('StormActive')).toMatchObject({ reason });
      expect(await world.clock.until(isStorm('False'), 90_000)).toBe(true);
      expect(policy().status?.storm !== undefined).toBe(isRemembered);
    });

    it('remembers a storm of pods that were Ready before, however new they are', async () => {
      world = new LoopWorld();
      await world.clock.advance(5_000);
      for (const { metadata } of world.web.pods()) world.web.setReady(metadata.name, false);
      expect(await world.clock.until(isStorm('True'), 35_000)).toBe(true);
      expect(policy().status?.storm).toEqual({ since: expect.any(String) });
    });
  });

  it('tells of a detector and an action of another version, and never acts on them', async () => {
    world = new LoopWorld();
    const { triggers, actions } = policy().spec;
    const [{ restart: _, ...settings }] = actions;
    addPolicy('newer-action', { actions: [{ ...settings, scaleUp: { by: 1 } }], priority: 1 });
    addPolicy('newer-detector', { triggers: [...triggers, { name: 'new', badLuck: {} }] });
    await world.clock.advance(45_000);
    expect(condition('Ready', 'newer-action')).toMatchObject({
      status: 'False',
      reason: 'UnknownAction',
      message: 'step restart: there is no action "scaleUp"',
    });
    expect(policy('newer-detector').status?.triggers[1]).toMatchObject({
      name: 'new',
      state: 'Unknown',
      message: 'unknown detector "BadLuck"',
    });
    await world.clock.advance(240_000);
    const wanted = world.all('healingactions').map(({ spec }) => spec.policyRef.name);
    expect(wanted).not.toContain('newer-action');
  });

  it('names each workload that is not healed, why, and the field that would change it', async () => {
    world = new LoopWorld({ workloads: ['web', 'cart'], replicas: 1, isKilledAtLimit: false });
    world.server.update(
      { group: 'apps', resource: 'deployments' },
      { namespace: NAMESPACE, name: 'cart' },
      ({ spec }) => {
        spec.strategy = { type: 'Recreate' };
      },
    );
    world.server.update(POLICIES, { namespace: NAMESPACE, name: 'web-leaks' }, ({ spec }) => {
      spec.targets = [{ name: 'all', kind: 'Deployment', selector: {} }];
      spec.safety.minHealthy = 1;
    });
    await world.clock.advance(10_000);
    expect(condition('HealingRefused')).toMatchObject({ status: 'False', message: '' });
    for (const workload of world.workloads) world.leak(workload.pods()[0] as ModelObject);
    const isTold = (): boolean =>
      JSON.stringify(condition('HealingRefused') ?? {}).includes('Deployment cart: MinHealthy');
    expect(await world.clock.until(isTold, 300_000)).toBe(true);
    expect(condition('HealingRefused')).toMatchObject({
      status: 'True',
      message: expect.stringMatching(/`spec.safety.minHealthy`.*`spec.strategy.type`.*Recreate/),
    });
    expect(world.evicted()).not.toContain(world.workloads[1]?.pods()[0]?.metadata.name);
  });

  it('says the present reason within seconds, also where its state stays the same', async () => {
    world = new LoopWorld();
    const said = () => [condition('DataFresh')?.message, policy().status?.triggers[0].message];
    await world.clock.advance(2_000);
    expect(said()).toEqual(
      Array(2).fill('app: unknown, no memory sample since the container started'),
    );
    await world.clock.advance(13_000);
    expect(said()).toEqual(
      Array(2).fill('app: unknown, the container started too recently for a verdict'),
    );
  });

  it.each([
    ['suspended', { suspend: true }],
    ['paused', { pauseRequests: ['a-person'] }],
  ])('names no conflict with a rival that is %s, as the guard does not', async (_, change) => {
    world = new LoopWorld();
    addPolicy('rival', change);
    await world.clock.advance(5_000);
    expect(condition('Conflicted')).toMatchObject({ status: 'False' });
    addPolicy('other-rival', {});
    await world.clock.advance(5_000);
    expect(condition('Conflicted')).toMatchObject({ status: 'True' });
  });

  it.each([
    ['the label with any value but false', { labels: { 'homeostat.dev/protected': 'yes' } }],
    ['the annotation', { annotations: { 'homeostat.dev/protected': 'true' } }],
    ['healing that is not enabled', { annotations: { 'homeostat.dev/heal': 'disabled' } }],
  ])('counts a workload as protected by %s', async (_, marks) => {
    world = new LoopWorld();
    const [web] = world.all('deployments');
    world.server.update(
      { group: 'apps', resource: 'deployments' },
      { namespace: NAMESPACE, name: 'web' },
      (object) => Object.assign(object.metadata, marks),
    );
    expect(web).toBeDefined();
    await world.clock.advance(31_000);
    expect(policy().status?.targets).toMatchObject({ protected: 1 });
  });

  it('tells which telemetry its workloads send, and does not assume what it has not heard', async () => {
    world = new LoopWorld();
    await world.clock.advance(45_000);
    expect(condition('TelemetryCovered')).toMatchObject({
      status: 'Unknown',
      reason: 'NotKnownYet',
    });
    await world.clock.advance(240_000);
    expect(policy().status?.telemetry).toEqual([
      {
        workload: 'Deployment/web',
        traces: 'Absent',
        red: 'Absent',
        resources: 'Present',
        logs: 'Absent',
      },
    ]);
    expect(condition('TelemetryCovered')).toMatchObject({
      status: 'False',
      reason: 'Gaps',
      message: 'Deployment/web: no traces, no red, no logs',
    });
  });

  it('has the condition TelemetryIgnored only while that of its own namespace is', async () => {
    const found = vi.spyOn(ClusterFilter.prototype, 'found');
    onTestFinished(() => found.mockRestore());
    world = new LoopWorld();
    const conditionWith = async (namespace: string) => {
      found.mockReturnValue([{ namespace, source: 'prometheus', label: 'env', own: 'prod' }]);
      await world.clock.advance(45_000);
      return condition('TelemetryIgnored');
    };
    expect(await conditionWith(NAMESPACE)).toMatchObject({
      status: 'True',
      reason: 'OtherCluster',
      message: expect.stringMatching(/prometheus\.matchLabels.*env=prod/),
    });
    expect(await conditionWith('lab')).toBeUndefined();
  });

  it('has the condition TelemetryIgnored only while counters in its own namespace are', async () => {
    const all = vi.spyOn(CounterFaults.prototype, 'all');
    onTestFinished(() => all.mockRestore());
    world = new LoopWorld();
    const conditionWith = async (namespace: string) => {
      const workload = 'Deployment/web';
      all.mockReturnValue([{ namespace, workload, exporter: 'Istio', fault: 'SharedPort' }]);
      await world.clock.advance(45_000);
      return condition('TelemetryIgnored');
    };
    expect(await conditionWith(NAMESPACE)).toMatchObject({
      status: 'True',
      reason: 'UnreliableCounters',
      message: expect.stringContaining('Deployment/web'),
    });
    expect(await conditionWith('lab')).toBeUndefined();
  });

  it('has the condition TelemetryIgnored only while its own namespace exceeds a share', async () => {
    const all = vi.spyOn(ExceededShares.prototype, 'all');
    onTestFinished(() => all.mockRestore());
    world = new LoopWorld();
    const conditionWith = async (namespace: string) => {
      all.mockReturnValue([{ namespace, table: 'series' }]);
      await world.clock.advance(45_000);
      return condition('TelemetryIgnored');
    };
    expect(await conditionWith(NAMESPACE)).toMatchObject({
      status: 'True',
      reason: 'ShareExceeded',
    });
    expect(await conditionWith('lab')).toBeUndefined();
  });

  it('has the condition SpanRateExceeded only while spans arrive too fast', async () => {
    onTestFinished(() => void vi.restoreAllMocks());
    const { note } = CoverageStore.prototype;
    vi.spyOn(CoverageStore.prototype, 'note').mockImplementation(function (
      this: CoverageStore,
      podUid,
      _,
      nowMs,
    ) {
      note.call(this, podUid, 'traces', nowMs);
    });
    const exceeded = vi.spyOn(SpanLimits.prototype, 'exceeded');
    const shares = vi.spyOn(ExceededShares.prototype, 'all');
    world = new LoopWorld();
    const seen = [];
    for (const [limit, namespace] of [
      [null, NAMESPACE],
      ['following', NAMESPACE],
      ['following', 'lab'],
      ['pairing', 'lab'],
      [null, 'lab'],
    ] as const) {
      exceeded.mockReturnValue(limit);
      shares.mockReturnValue([{ namespace, table: 'traces' }]);
      await world.clock.advance(45_000);
      seen.push(condition('SpanRateExceeded'));
    }
    expect(seen).toMatchObject([
      undefined,
      { status: 'True', reason: 'TracesSampled' },
      undefined,
      { status: 'True', reason: 'PairingFull' },
      undefined,
    ]);
  });

  it('says that a policy does not hold together, instead of ignoring it in silence', async () => {
    world = new LoopWorld();
    addPolicy('broken', { verify: { initialDelay: 'soon' } });
    await world.clock.advance(5_000);
    expect(condition('Ready', 'broken')).toMatchObject({ status: 'False', reason: 'Invalid' });
    expect(condition('Stalled', 'broken')).toMatchObject({ status: 'True', reason: 'Invalid' });
    const { resourceVersion } = policy('broken').metadata;
    await world.clock.advance(60_000);
    expect(policy('broken').metadata.resourceVersion).toBe(resourceVersion);
    expect(condition('Ready')).toMatchObject({ status: 'True' });
  });
});
