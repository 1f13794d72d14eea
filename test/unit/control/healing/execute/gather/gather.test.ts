// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  type PredictedState,
  readyReplicasIn,
} from '../../../../../../src/base/domain/actions/healing.ts';
import type { ApiRequest } from '../../../../../../src/base/domain/cluster/cluster.ts';
import { BudgetLedger } from '../../../../../../src/control/change/budget-ledger.ts';
import { restart } from '../../../../../../src/control/healing/actions/restart/action.ts';
import type { ExecutionPorts } from '../../../../../../src/control/healing/execute/executor-ports.ts';
import { gather } from '../../../../../../src/control/healing/execute/gather/gather.ts';
import type { GatheredFacts } from '../../../../../../src/control/safety/gathered-facts.ts';
import { firstRefusal } from '../../../../../../src/control/safety/guard-table.ts';
import { watchedState } from '../../../../../../src/offline/backtest/watched-state.ts';
import { type FaultPlan, FaultPort } from '../../../../../model/fault-port.ts';
import { ModelLeadership } from '../../../../../model/lease.ts';
import { Shop, type ShopOptions } from '../../../../../model/shop.ts';
import { ModelWorkload } from '../../../../../model/workload.ts';

const POLICIES = { group: 'homeostat.dev', resource: 'healingpolicies' } as const;
const PODS = { group: '', resource: 'pods' } as const;
const OPTIONS = {
  operatorNamespace: 'homeostat-system',
  operatorMaxMode: 'Auto',
  writeDeadlineMs: 3_000,
} as const;

const read = async (
  world: Shop,
  changes: { readonly plan?: FaultPlan; readonly ports?: Partial<ExecutionPorts> } = {},
): Promise<GatheredFacts> => {
  const ports: ExecutionPorts = {
    cluster: new FaultPort(world.server.portFor('operator'), changes.plan),
    analysis: world.analysis,
    clock: world.clock,
    leadership: new ModelLeadership(world.clock, 'operator', 1),
    metrics: world.metrics,
    ledger: new BudgetLedger({ cluster: world.server.portFor('operator'), clock: world.clock }),
    ...changes.ports,
  };
  const question = { plan: world.plan(), recordName: null, action: restart };
  return (await gather(question, ports, OPTIONS)).facts;
};

const valueOfFact = <K extends keyof GatheredFacts>(facts: GatheredFacts, key: K): unknown => {
  const fact = facts[key] as { kind?: string; value?: unknown };
  return fact.kind === 'known' ? fact.value : fact.kind;
};

const open = (options: ShopOptions = {}): Promise<Shop> => Shop.open(options);

describe('gather', () => {
  it('knows everything of a calm world', async () => {
    const facts = await read(await open());
    expect(valueOfFact(facts, 'target')).toMatchObject({ name: 'web-5d9c7b-00001', ready: true });
    expect(valueOfFact(facts, 'workload')).toMatchObject({
      ref: { kind: 'Deployment', name: 'web' },
      desiredReplicas: 3,
      readyReplicas: 3,
    });
    expect(valueOfFact(facts, 'peers')).toHaveLength(3);
    expect(valueOfFact(facts, 'population')).toMatchObject({ total: 3, healthy: 3 });
    expect(valueOfFact(facts, 'records')).toEqual([]);
    expect(valueOfFact(facts, 'rivals')).toEqual([]);
    const predicted = valueOfFact(facts, 'predicted') as readonly PredictedState[];
    expect(predicted.map(readyReplicasIn)).toEqual([3, 3, 4, 3]);
    expect(valueOfFact(facts, 'objection')).toBeNull();
    expect(valueOfFact(facts, 'leadership')).toEqual({ mayWrite: true });
    expect(valueOfFact(facts, 'namespace')).toMatchObject({ name: 'shop' });
    expect(valueOfFact(facts, 'operatorAnnotations')).toEqual({});
  });

  it('walks from a pod of a StatefulSet to its owner', async () => {
    const facts = await read(await open({ workload: { kind: 'StatefulSet' } }));
    expect(valueOfFact(facts, 'workload')).toMatchObject({ ref: { kind: 'StatefulSet' } });
    expect(valueOfFact(facts, 'peers')).toHaveLength(3);
  });

  /** What is computed from the workload of the target, whose labels tell which pods are its own. */
  const OF_WORKLOAD = [
    ...(['workload', 'peers', 'population', 'corroboration'] as const),
    ...(['predicted', 'approvalReason', 'objection', 'rivals'] as const),
  ];
  const EVERYTHING = (['Deployment', 'StatefulSet'] as const).map((kind) => {
    return { name: kind.toLowerCase(), kind, selector: {} };
  });

  const reads: readonly [
    string,
    Pick<ApiRequest, 'verb' | 'resource'>,
    readonly (keyof GatheredFacts)[],
  ][] = [
    [
      'the policy',
      { verb: 'get', resource: 'healingpolicies' },
      ['policy', 'population', 'predicted', 'approvalReason', 'objection'],
    ],
    [
      'the namespaces',
      { verb: 'get', resource: 'namespaces' },
      ['namespace', 'operatorAnnotations'],
    ],
    ['the target', { verb: 'get', resource: 'pods' }, ['target', ...OF_WORKLOAD]],
    ['the ReplicaSet', { verb: 'get', resource: 'replicasets' }, OF_WORKLOAD],
    ['the Deployment', { verb: 'get', resource: 'deployments' }, OF_WORKLOAD],
    [
      'the pods',
      { verb: 'list', resource: 'pods' },
      ['peers', 'population', 'corroboration', 'predicted', 'approvalReason', 'objection'],
    ],
    [
      'the ReplicaSets',
      { verb: 'list', resource: 'replicasets' },
      ['peers', 'population', 'corroboration', 'predicted', 'approvalReason', 'objection'],
    ],
    ['the Deployments', { verb: 'list', resource: 'deployments' }, ['population']],
    ['the StatefulSets', { verb: 'list', resource: 'statefulsets' }, ['population']],
    [
      'the records',
      { verb: 'list', resource: 'healingactions' },
      ['records', 'population', 'predicted', 'approvalReason', 'objection'],
    ],
    ['the policies', { verb: 'list', resource: 'healingpolicies' }, ['rivals']],
  ];

  it.each(reads)(
    'does not know what depends on %s when that cannot be read',
    async (_, which, lost) => {
      const world = await open({ policy: { targets: EVERYTHING } });
      const faults = [
        { kind: 'dropped' },
        { kind: 'refuse', status: 500 },
        { kind: 'refuse', status: 403 },
      ] as const;
      for (const fault of faults) {
        const plan: FaultPlan = ({ request }) =>
          request.verb === which.verb && request.resource === which.resource ? fault : null;
        const facts = await read(world, { plan });
        const all = Object.entries(facts).filter(
          ([, fact]) => (fact as { kind?: string } | null)?.kind === 'unknown',
        );
        expect(all.map(([name]) => name).toSorted()).toEqual([...lost].toSorted());
        // And what is not known never lets a plan pass.
        expect(firstRefusal(restart, { ...facts, dryRun: null })).not.toBeNull();
      }
    },
  );

  it('says that a target is gone, which is not the same as unknown', async () => {
    const world = await open();
    world.server.remove(PODS, { namespace: 'shop', name: world.target.metadata.name });
    const facts = await read(world);
    expect(valueOfFact(facts, 'target')).toBeNull();
    expect(valueOfFact(facts, 'workload')).toMatchObject({ ref: { name: 'web' } });
  });

  it('knows no owner of a pod whose controller was made anew', async () => {
    const world = await open();
    const replicaSet = { group: 'apps', resource: 'replicasets' } as const;
    world.server.remove(replicaSet, { namespace: 'shop', name: 'web-5d9c7b' });
    world.server.put(replicaSet, { metadata: { name: 'web-5d9c7b', namespace: 'shop' } });
    expect(valueOfFact(await read(world), 'workload')).toBeNull();
  });

  it('counts the replicas of every workload of the policy, and neither ended nor foreign pods', async () => {
    const world = await open();
    const api = new ModelWorkload(world.server, world.clock, {
      kind: 'StatefulSet',
      namespace: 'shop',
      name: 'api',
      replicas: 2,
    });
    expect(valueOfFact(await read(world), 'population')).toMatchObject({ total: 3, healthy: 3 });
    world.server.update(POLICIES, { namespace: 'shop', name: 'web-leaks' }, (policy) => {
      policy.spec.targets.push({
        name: 'api',
        apiVersion: 'apps/v1',
        kind: 'StatefulSet',
        selector: { matchLabels: { app: 'api' } },
      });
    });
    api.setReady('api-0', false);
    expect(valueOfFact(await read(world), 'population')).toMatchObject({ total: 5, healthy: 4 });
    world.server.update(PODS, { namespace: 'shop', name: 'api-1' }, (pod) => {
      pod.status.phase = 'Failed';
    });
    expect(valueOfFact(await read(world), 'population')).toMatchObject({ total: 5, healthy: 3 });
  });

  it('asks for the pods of other workloads only when the policy selects them', async () => {
    const askedFor = async (options: ShopOptions): Promise<readonly unknown[]> => {
      const world = await open(options);
      const api = { kind: 'StatefulSet', namespace: 'shop', name: 'api', replicas: 2 } as const;
      new ModelWorkload(world.server, world.clock, api);
      const before = world.server.audit.length;
      const facts = await read(world);
      expect(valueOfFact(facts, 'peers')).toHaveLength(3);
      return world.server.audit
        .slice(before)
        .filter(({ request }) => request.verb === 'list' && request.resource === 'pods')
        .map(({ request }) => request.labelSelector);
    };
    expect(await askedFor({})).toEqual(['app=web']);
    expect(await askedFor({ policy: { targets: EVERYTHING } })).toEqual(['app=web', undefined]);
  });

  it('lists no whole namespace for a workload that selects by expressions', async () => {
    const world = await open();
    const matchExpressions = [
      { key: 'app', operator: 'In', values: ['web'] },
      { key: 'tier', operator: 'NotIn', values: ['test'] },
    ];
    const reply = await world.server.portFor('person').send({
      verb: 'patch',
      group: 'apps',
      version: 'v1',
      resource: 'deployments',
      namespace: 'shop',
      name: 'web',
      patchType: 'merge',
      body: { spec: { selector: { matchLabels: null, matchExpressions } } },
    });
    expect(reply.kind).toBe('ok');
    const before = world.server.audit.length;
    expect(valueOfFact(await read(world), 'peers')).toHaveLength(3);
    const lists = world.server.audit
      .slice(before)
      .filter(({ request }) => request.verb === 'list' && request.resource === 'pods');
    expect(lists.map(({ request }) => request.labelSelector)).toEqual(['app=web']);
  });

  it('takes other workloads as the watches saw them while that is proven, and reads them otherwise', async () => {
    const world = await open({ policy: { targets: EVERYTHING } });
    const api = { kind: 'StatefulSet', namespace: 'shop', name: 'api', replicas: 2 } as const;
    new ModelWorkload(world.server, world.clock, api);
    const state = watchedState(world.server);
    const observedAtMs = world.clock.wallMs() - 4_000;
    const seen = {
      observedAtMs,
      podsOf: (uid: string) => {
        const pods = state.podsOf(uid);
        // What the watches say of the target's own workload is not asked for.
        return pods.some(({ facts }) => facts.name === 'api-0') ? pods.slice(1) : [];
      },
    };
    const proven = await read(world, { ports: { neighbours: async () => seen } });
    expect(proven.population).toMatchObject({ value: { total: 5, healthy: 4 }, observedAtMs });
    const unproven = await read(world, { ports: { neighbours: async () => null } });
    expect(valueOfFact(unproven, 'population')).toMatchObject({ total: 5, healthy: 5 });
  });

  it('finds rivals that may act on the workload, and only those', async () => {
    const world = await open();
    const { spec } = world.server.find(POLICIES, { namespace: 'shop', name: 'web-leaks' }) ?? {};
    const rivals: readonly (readonly [string, object])[] = [
      ['active', { priority: 7 }],
      ['suspended', { suspend: true }],
      ['paused', { pauseRequests: ['me'] }],
      ['dry', { mode: 'DryRun' }],
      ['elsewhere', { targets: [{ ...spec.targets[0], resourceName: 'other' }] }],
      ['broken', { targets: [] }],
    ];
    for (const [name, changes] of rivals) {
      world.server.put(POLICIES, {
        metadata: { name, namespace: 'shop' },
        spec: { ...spec, ...changes },
      });
    }
    expect(valueOfFact(await read(world), 'rivals')).toMatchObject([
      { name: 'active', priority: 7 },
    ]);
  });

  it('does not know the policy when it was made anew under the same name', async () => {
    const world = await open();
    const place = { namespace: 'shop', name: 'web-leaks' };
    const spec: unknown = world.server.find(POLICIES, place)?.spec;
    world.server.remove(POLICIES, place);
    world.server.put(POLICIES, { metadata: place, spec });
    expect((await read(world)).policy.kind).toBe('unknown');
  });

  it('does not know the records when one of them cannot be read by this version', async () => {
    const world = await open();
    world.server.put(
      { group: 'homeostat.dev', resource: 'healingactions' },
      { metadata: { name: 'strange', namespace: 'shop' }, spec: { later: true } },
    );
    const { records } = await read(world);
    expect(records).toMatchObject({ kind: 'unknown' });
    expect((records as { missing: string }).missing).toContain('strange');
  });

  it('puts both sources side by side at the moments of the independent one', async () => {
    const facts = await read(await open());
    const { points, oomKilledAtMs } = valueOfFact(facts, 'corroboration') as {
      points: { timeMs: number; independentBytes: number; telemetryBytes: number }[];
      oomKilledAtMs: number | null;
    };
    expect(points.length).toBeGreaterThanOrEqual(10);
    expect(points.every((each) => each.independentBytes === each.telemetryBytes)).toBe(true);
    expect(oomKilledAtMs).toBeNull();
  });

  it('does not know the corroboration while metrics.k8s.io is silent or the worker is gone', async () => {
    const world = await open();
    const silent = await read(world, { ports: { metrics: { series: () => [] } } });
    expect(silent.corroboration.kind).toBe('unknown');
    const analysis = { query: () => Promise.reject(new Error('the worker is gone')) };
    expect((await read(world, { ports: { analysis } })).corroboration.kind).toBe('unknown');
  });

  it('knows of an OOM kill of this very container within the window, and of no other', async () => {
    const world = await open();
    const silence = { ports: { metrics: { series: () => [] } } };
    const [target, peer] = world.web.pods();
    world.web.oomKill(peer!);
    expect((await read(world, silence)).corroboration.kind).toBe('unknown');
    world.web.oomKill(target!);
    const killedAtMs = world.clock.wallMs();
    expect(valueOfFact(await read(world, silence), 'corroboration')).toMatchObject({
      oomKilledAtMs: killedAtMs,
    });
    world.server.update(PODS, { namespace: 'shop', name: target!.metadata.name }, (pod) => {
      pod.status!.containerStatuses![0]!.lastState!.terminated!.finishedAt = '2020-01-01T00:00:00Z';
    });
    expect((await read(world, silence)).corroboration.kind).toBe('unknown');
  });
});
