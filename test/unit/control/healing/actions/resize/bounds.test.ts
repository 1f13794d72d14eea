// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { ClusterPort } from '../../../../../../src/base/domain/cluster/cluster.ts';
import { BudgetLedger } from '../../../../../../src/control/change/budget-ledger.ts';
import { resize } from '../../../../../../src/control/healing/actions/resize/action.ts';
import { changeIn } from '../../../../../../src/control/healing/actions/resize/size.ts';
import { Executor } from '../../../../../../src/control/healing/execute/executor.ts';
import { refuse } from '../../../../../../src/offline/simulate/answers.ts';
import { ModelApiServer, PODS } from '../../../../../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../../../../../src/offline/simulate/virtual-clock.ts';
import { ofLength } from '../../../../../length.ts';
import { ModelLeadership } from '../../../../../model/lease.ts';
import { ACTIONS, Shop } from '../../../../../model/shop.ts';
import { actFacts } from '../../../safety/valid-input.ts';
import { decide, NEAR_LIMIT, nodeMetrics } from './decide.ts';

const MIB = 2 ** 20;
const NODES = { group: '', resource: 'nodes' };
const metricsOf = (resource: string) => ({ group: 'metrics.k8s.io', resource });

/** Amounts are in MiB. */
interface Pod {
  readonly namespace: string;
  readonly limit: number;
  readonly request: number;
  readonly used: number;
  readonly spec?: object;
}

const FULL: Pod = { namespace: 'shop', limit: 500, request: 200, used: 450 };

const putNode = (
  server: ModelApiServer,
  size: number,
  metrics: object,
  conditions: object[] = [],
) => {
  const metadata = { name: 'n1' };
  server.put(NODES, { metadata, status: { allocatable: { memory: `${size}Mi` }, conditions } });
  server.put(metricsOf('nodes'), { metadata, ...metrics });
};

const nodeWith = (size: number, pods: readonly Pod[], system = 0) => {
  const server = new ModelApiServer(new VirtualClock());
  const used = pods.reduce((sum, pod) => sum + pod.used, system);
  putNode(server, size, nodeMetrics(used * MIB));
  const raws = pods.map(({ namespace, limit, request, used: own, spec }, index) => {
    const metadata = { namespace, name: `p${index}` };
    const resources = { limits: { memory: `${limit}Mi` }, requests: { memory: `${request}Mi` } };
    const app = { name: 'app', resources };
    const usage = { memory: `${own}Mi` };
    server.put(metricsOf('pods'), Object({ metadata, containers: [{ name: 'app', usage }] }));
    const qosClass = limit === request ? 'Guaranteed' : 'Burstable';
    return server.put(PODS, {
      metadata,
      spec: { nodeName: 'n1', containers: [app], ...spec },
      status: { phase: 'Running', qosClass, containerStatuses: [app] },
    });
  });
  return { server, raws, cluster: server.portFor('operator') };
};

const anyPod = fc
  .record({
    namespace: fc.constantFrom('a', 'b', 'c'),
    limit: fc.integer({ min: 50, max: 1_000 }),
    requested: fc.constantFrom(0, 0.3, 0.7, 1),
    filled: fc.constantFrom(0.1, 0.5, 0.95),
  })
  .map(({ namespace, limit, requested, filled }) => ({
    namespace,
    limit,
    request: Math.floor(requested * limit),
    used: Math.floor(filled * limit),
  }));

describe('the memory of a node', () => {
  it('suffices if every pod takes all that it was promised, also after shards decided at once', async () => {
    const seen = { given: 0, less: 0, refused: 0, withdrawn: 0 };
    const anyWorld = fc.record({
      pods: fc.array(anyPod, { minLength: 2, maxLength: 9, size: 'max' }),
      size: fc.integer({ min: 1_500, max: 7_000 }),
      system: fc.integer({ min: 0, max: 300 }),
      shards: fc.integer({ min: 1, max: 3 }),
      isApplied: fc.boolean(),
    });
    const property = fc.property(anyWorld, async ({ pods, size, system, shards, isApplied }) => {
      const { server, raws, cluster } = nodeWith(size, pods, system);
      const peaks = pods.map(({ used, request }) => Math.max(used, request));
      const usages = pods.map(({ used }) => used);
      const end = (place: { namespace: string; name: string }, phase: string): void =>
        void server.update(ACTIONS, place, (each) => Object.assign(each, { status: { phase } }));
      const write = async (index: number, { record, to }: Awaited<ReturnType<typeof decide>>) => {
        const { refusal } = await decide(cluster, raws[index], { spec: record.spec });
        seen.withdrawn += Number(refusal !== null);
        if (refusal !== null) return end(record.metadata, 'Blocked');
        peaks[index] = Number.parseInt(to!, 10);
        seen[peaks[index] < 2 * pods[index]!.limit ? 'less' : 'given'] += 1;
        expect(peaks.reduce((a, b) => a + b, system)).toBeLessThanOrEqual(size);
        usages[index] = peaks[index];
        expect(usages.reduce((a, b) => a + b, system)).toBeLessThanOrEqual(0.9 * size);
        if (!isApplied) return;
        server.update(
          PODS,
          record.metadata,
          ({
            spec: {
              containers: [app],
            },
          }) => {
            app.resources = { ...app.resources, limits: { memory: to } };
          },
        );
        end(record.metadata, 'Succeeded');
      };
      for (let first = 0; first < pods.length; first += shards) {
        const round = raws.slice(first, first + shards);
        const decisions = await Promise.all(round.map((raw) => decide(cluster, raw)));
        for (const { refusal, record } of decisions) {
          if (refusal) seen.refused += 1;
          else server.put(ACTIONS, record);
        }
        await Promise.all(decisions.map((each, at) => each.refusal ?? write(first + at, each)));
      }
    });
    await fc.assert(property, { seed: 1, numRuns: ofLength(80, 2_000) });
    expect(Math.min(...Object.values(seen))).toBeGreaterThan(0);
  });

  const idle = { namespace: 'shop', limit: 3_500, request: 3_500, used: 100 };
  it.each<[string, Pod[], string | null]>([
    ['all of it on a half full node', [{ ...idle, request: 1_500, used: 1_200 }], '1000Mi'],
    ['less where a neighbor may grow into its request', [{ ...idle, request: 3_200 }], '800Mi'],
    ['nothing that is too little to help', [{ ...idle, request: 3_450 }], null],
    [
      'nothing beside a large pod-level request',
      [{ ...FULL, spec: { resources: { requests: { memory: '3500Mi' } } } }],
      null,
    ],
    ['all of it if that pod is on another node', [{ ...idle, spec: { nodeName: 'n2' } }], '1000Mi'],
  ])('gives %s', async (_, others, to) => {
    const { cluster, raws } = nodeWith(4_000, [FULL, ...others]);
    expect(await decide(cluster, raws[0])).toMatchObject({ to });
  });

  const requesting = (mib: number) => ({ resources: { requests: { memory: `${mib}Mi` } } });
  const small = { ...FULL, used: 100 };
  it.each<[string, object, object, string]>([
    ['an init container', {}, { initContainers: [requesting(3_200)] }, '800Mi'],
    ['overhead', {}, { overhead: { memory: '3100Mi' } }, '700Mi'],
    [
      'a sidecar before an init container',
      {},
      { initContainers: [{ ...requesting(300), restartPolicy: 'Always' }, requesting(3_000)] },
      '700Mi',
    ],
    [
      'an init container, and its own as large as the new request',
      { initContainers: [requesting(900)] },
      { initContainers: [requesting(3_100)] },
      '900Mi',
    ],
  ])('bounds only a rising request by a neighbor with %s', async (_, own, spec, to) => {
    const limitFor = async (request: number) => {
      const target = { ...FULL, request, spec: own };
      const { cluster, raws } = nodeWith(4_000, [target, { ...small, spec }]);
      return (await decide(cluster, raws[0])).to;
    };
    expect([await limitFor(500), await limitFor(200)]).toEqual([to, '1000Mi']);
  });

  it('is not requested twice by resizes that are not written yet', async () => {
    const guaranteed = { ...FULL, request: 500 };
    const large = { ...small, spec: { initContainers: [requesting(2_300)] } };
    const { server, cluster, raws } = nodeWith(4_000, [guaranteed, guaranteed, large]);
    server.put(ACTIONS, (await decide(cluster, raws[0])).record);
    expect((await decide(cluster, raws[1])).to).toBe('700Mi');
  });

  it('is not all taken by a namespace that asks first', async () => {
    const greedy = Array.from({ length: 5 }, () => ({ ...FULL, namespace: 'greedy' }));
    const { server, cluster, raws } = nodeWith(5_000, [...greedy, FULL]);
    const limits = [];
    for (const raw of raws) {
      const { to, record } = await decide(cluster, raw);
      if (to) server.put(ACTIONS, record);
      limits.push(to);
    }
    expect(limits).toEqual(['1000Mi', '1000Mi', '650Mi', null, null, '950Mi']);
  });

  it('is handed out in turns to plans that are submitted at once', async () => {
    const policy = { actions: [{ name: 'restart', resize: NEAR_LIMIT }] };
    const shop = await Shop.open({ action: resize, policy });
    const { server, clock } = shop;
    // Three pods at 256Mi, with 300Mi to spare.
    putNode(server, 1_000, {
      ...nodeMetrics(344 * MIB),
      timestamp: new Date(clock.wallMs()).toISOString(),
    });
    const plans = shop.web.pods().map(({ metadata }) => {
      server.update(PODS, metadata, ({ spec, status }) => {
        spec.nodeName = 'n1';
        status.containerStatuses[0].resources = spec.containers[0].resources;
      });
      const plan = shop.plan();
      const pod = { namespace: 'shop', name: metadata.name, uid: metadata.uid };
      return { ...plan, target: { ...plan.target, pod } };
    });
    const cluster = server.portFor('operator');
    const executor = new Executor(
      {
        cluster,
        clock,
        analysis: shop.analysis,
        metrics: shop.metrics,
        leadership: new ModelLeadership(clock, 'operator', 1),
        ledger: new BudgetLedger({ cluster, clock }),
        evaluate: (_, { objection }) => (objection.kind === 'known' ? objection.value : null),
      },
      { operatorNamespace: 'homeostat-system', operatorMaxMode: 'Auto', writeDeadlineMs: 3_000 },
    );
    const submitted = Promise.all(plans.map((plan) => executor.submit(plan)));
    await clock.advance(1_000);
    const refused = { kind: 'refused', verdict: { reason: 'NotResizable' } };
    expect(await submitted).toMatchObject([{ kind: 'recorded' }, refused, refused]);
    expect(changeIn(shop.records()[0]?.spec.intents[0]).to).toBe('512Mi');
    // A plan that has waited for its turn reads the HealingActions before it gets as far as a dry run.
    expect(server.audit.filter(({ request }) => request.dryRun)).toHaveLength(1);
  });
});

describe('a resize near the limit', () => {
  const { kind, name } = actFacts.workload.ref;
  const quota = (key: string, hard: number) => ({
    spec: { hard: { [key]: `${hard}Mi` } },
    status: { used: { [key]: '500Mi' } },
  });
  const hpa = {
    spec: {
      scaleTargetRef: { kind, name },
      metrics: [{ resource: { name: 'memory', target: { type: 'Utilization' } } }],
    },
  };
  const range = (item: object) => ({ spec: { limits: [{ type: 'Container', ...item }] } });
  const vpa = { spec: { targetRef: { kind, name } } };
  it.each<[string, object, number, string | null]>([
    ['/resourcequotas', quota('limits.memory', 700), 200, '700Mi'],
    ['/resourcequotas', quota('limits.memory', 550), 200, null],
    // 500Mi are kept for the replacement.
    ['/resourcequotas', quota('limits.memory', 1_300), 200, '800Mi'],
    ['/resourcequotas', quota('requests.memory', 500), 200, '1000Mi'],
    ['/resourcequotas', quota('requests.memory', 500), 500, null],
    ['/limitranges', range({ max: { memory: '900Mi' } }), 200, '900Mi'],
    ['/limitranges', range({ maxLimitRequestRatio: { memory: '3' } }), 200, '600Mi'],
    ['autoscaling/horizontalpodautoscalers', hpa, 200, '1000Mi'],
    ['autoscaling/horizontalpodautoscalers', hpa, 500, null],
    ['autoscaling.k8s.io/verticalpodautoscalers', vpa, 200, null],
  ])('with %s %j and a request of %iMi goes to %s', async (type, object, request, to) => {
    const { server, cluster, raws } = nodeWith(8_000, [{ ...FULL, request }]);
    const [group = '', resource = ''] = type.split('/');
    server.put({ group, resource }, { metadata: { namespace: 'shop', name: 'x' }, ...object });
    expect(await decide(cluster, raws[0])).toMatchObject({ to });
  });

  const QUOTAS = { group: '', resource: 'resourcequotas' };
  const limitsOf = async (pods: readonly Pod[], size: number, hard: number, areReplicas = true) => {
    const { server, cluster, raws } = nodeWith(size, pods);
    const metadata = { namespace: 'shop', name: 'x' };
    server.put(QUOTAS, { metadata, ...quota('limits.memory', hard) });
    const limits = [];
    for (const raw of raws) {
      const { to, record } = await decide(cluster, raw, { replicas: areReplicas ? raws : [raw] });
      if (to) server.put(ACTIONS, record);
      limits.push(to);
    }
    return limits;
  };

  it.each([
    ['a quota', 8_000, 1_600],
    ['a node', 2_500, 9_000],
  ])('shares %s with the replicas that are as full', async (_, size, hard) => {
    const limits = await limitsOf([FULL, FULL, FULL], size, hard);
    for (const to of limits) expect(Number.parseInt(to ?? '', 10)).toBeGreaterThanOrEqual(700);
  });

  it('leaves nothing for a replica that is half as full', async () => {
    expect((await limitsOf([FULL, { ...FULL, used: 200 }], 8_000, 1_600))[0]).toBe('1000Mi');
  });

  it('keeps the quota for a replacement while other resizes are not counted in it yet', async () => {
    expect(await limitsOf([FULL, FULL], 8_000, 1_200, false)).toEqual(['700Mi', null]);
  });

  it('still fits after an approval if the node has filled a little meanwhile', async () => {
    const { server, cluster, raws } = nodeWith(1_000, [FULL]);
    const { record } = await decide(cluster, raws[0], { needsApproval: true });
    putNode(server, 1_000, nodeMetrics(550 * MIB));
    expect((await decide(cluster, raws[0], { spec: record.spec })).refusal).toBeNull();
  });

  it("leaves the other containers their part of the pod's limit", async () => {
    const limited = (memory: string) => ({ resources: { limits: { memory } } });
    const initContainers = [{ name: 'proxy', restartPolicy: 'Always', ...limited('300Mi') }];
    const { cluster, raws } = nodeWith(8_000, [
      { ...FULL, spec: { initContainers, ...limited('1000Mi') } },
    ]);
    expect(await decide(cluster, raws[0])).toMatchObject({ to: '700Mi' });
  });

  it('leaves the request alone where pod-level resources make the pod Guaranteed', async () => {
    const whole = { memory: '2000Mi' };
    const spec = { resources: { limits: whole, requests: whole } };
    const { cluster, raws } = nodeWith(8_000, [{ ...FULL, request: 500, spec }]);
    expect(changeIn((await decide(cluster, raws[0])).record.spec.intents[0]).of).toEqual([
      'limits',
    ]);
  });

  it.each([
    ['/nodes', 500, 'allocatable'],
    ['metrics.k8s.io/nodes', 403, 'rbac.nodeMetrics'],
    ['metrics.k8s.io/nodes', 503, 'metrics-server'],
    ['/pods', 403, 'rbac.nodePods'],
    ['homeostat.dev/healingactions', 403, 'rbac.nodePods'],
    ['autoscaling.k8s.io/verticalpodautoscalers', 403, 'VerticalPodAutoscalers'],
  ])('is refused if %s answers %i', async (type, status, named) => {
    const { cluster, raws } = nodeWith(8_000, [FULL]);
    const send: ClusterPort['send'] = async (request) =>
      `${request.group}/${request.resource}` === type
        ? refuse(status, '', 'no')
        : cluster.send(request);
    expect((await decide({ send }, raws[0])).refusal).toEqual({
      reason: 'NotResizable',
      message: expect.stringContaining(named),
    });
  });

  it.each([
    ['old metrics', 200_000, []],
    ['memory pressure', 0, [{ type: 'MemoryPressure', status: 'True' }]],
  ])('is refused on a node with %s', async (_, ageMs, conditions) => {
    const { server, cluster, raws } = nodeWith(8_000, [FULL]);
    putNode(server, 8_000, nodeMetrics(MIB, ageMs), conditions);
    expect((await decide(cluster, raws[0])).refusal?.reason).toBe('NotResizable');
  });

  it.each([{}, { when: 'Leaking' }])(
    'is bounded by the node under `resize: %j`',
    async (params) => {
      const [full, roomy] = [nodeWith(500, [FULL]), nodeWith(8_000, [FULL])];
      const { refusal } = await decide(full.cluster, full.raws[0], { params });
      expect(refusal?.reason).toBe('NotResizable');
      expect((await decide(roomy.cluster, roomy.raws[0], { params })).to).toBe('750Mi');
    },
  );
});
