// SPDX-License-Identifier: Apache-2.0

import { describe, expect, it } from 'vitest';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { CauseWorld } from '../../model/cause-world.ts';
import {
  APPROVALS,
  approveAll,
  installRevert,
  PLACE,
  REVERT_SECRET,
  SECRETS,
  say,
} from '../../model/people.ts';
import { DEPLOYMENTS, type Json } from '../../soak/cluster/objects.ts';
import { BAD, GOOD, incompressible, MAPS, RevertStage, SERVICES, WEB } from './revert-stage.ts';

const broken = async (options?: Json) => (await RevertStage.healthy(options)).misconfigure();
const stored = ({ server }: RevertStage) =>
  Object.keys((server.find(SECRETS, REVERT_SECRET) as Json).data ?? {});

describe('an edited ConfigMap', () => {
  it('is restored after one approval, and its values appear nowhere else', async () => {
    const stage = await broken();
    expect(stage.changed).toEqual([]);
    expect(stored(stage)).toContain(`shop.${stage.records[0].metadata.name}`);
    stage.edit({ LOG: 'b' });
    await stage.decide();
    expect(stage.get(MAPS).data).toEqual({ URL: GOOD, LOG: 'b' });
    expect(stage.changed).toEqual(['configmaps', 'deployments']);
    expect(stage.records.map(({ status }) => status.phase)).toEqual(['Succeeded']);
    await stage.run(150);
    expect(stage.incident).toMatchObject({ state: 'Resolved', outcome: 'Healed' });
    const elsewhere = stage.writes.filter(({ resource }) => resource !== 'configmaps');
    expect(stage.messages).not.toEqual([]);
    expect(JSON.stringify([elsewhere, stage.messages])).not.toContain('hunter2');
  });

  it('returns to the last version that pods have read, however old the edit is', async () => {
    const stage = await RevertStage.healthy();
    stage.edit({ URL: 'never read' });
    await stage.run(300);
    await (await stage.misconfigure()).decide();
    expect(stage.get(MAPS).data.URL).toBe(GOOD);
  });

  it('is left alone once someone has edited the same key', async () => {
    const stage = await broken();
    stage.edit({ URL: 'an attempt to fix it' });
    await stage.decide();
    expect(stage.records).toMatchObject([
      { status: { phase: 'Blocked', reason: 'TargetChanged' } },
    ]);
    expect(stage.changed).toEqual([]);
  });

  it.each([BAD, 'another mistake'])(
    'that is then set to "%s" is asked about again',
    async (value) => {
      const stage = await broken();
      await stage.decide();
      await (await stage.run(700)).misconfigure(value);
      await stage.run(10);
      expect(stage.records).toHaveLength(2);
      expect(stage.incident.reason).toBe('AwaitingApproval');
    },
  );

  it.each([
    ['Protected', 'kubectl-edit', { labels: { 'homeostat.dev/protected': 'true' } }],
    ['OwnedByGit', 'kustomize-controller', {}],
    ['OwnedByController', 'postgres-operator', {}],
    [
      'OwnedByController',
      'kubectl-edit',
      {
        ownerReferences: [
          { apiVersion: 'a/v1', kind: 'Shop', name: 'a', uid: 'a', controller: true },
        ],
      },
    ],
  ])('is refused as %s after an edit by %s', async (reason, manager, metadata) => {
    const stage = await (await RevertStage.healthy({ metadata })).misconfigure(BAD, manager);
    expect([stage.records, stage.incident.reason]).toEqual([[], reason]);
  });

  it('is not offered if the values do not fit', async () => {
    const stage = await (await RevertStage.healthy()).misconfigure(incompressible(200_000));
    expect([stage.records, stage.incident.reason]).toEqual([[], 'NoWayBack']);
  });

  it('is not offered before a version has been healthy for `healthyFor`', async () => {
    expect((await broken({ revert: { healthyFor: '10m' } })).records).toEqual([]);
  });

  it('is neither written nor stored in a dry run', async () => {
    const stage = await broken({ policy: { mode: 'DryRun' } });
    expect([stage.action.phase, stage.changed, stored(stage)]).toEqual(['Simulated', [], []]);
  });

  it.each(['restartPods', 'the permission'])(
    'is restored without a restart for lack of %s',
    async (what) => {
      const stage = await RevertStage.healthy({ revert: { restartPods: what !== 'restartPods' } });
      stage.isDenied = ({ verb, group }) =>
        what !== 'restartPods' && verb === 'patch' && group === 'apps';
      await (await stage.misconfigure()).decide();
      expect(stage.changed).toEqual(['configmaps']);
    },
  );

  it('needs approval also with `automatic` and its annotation', async () => {
    const metadata = { annotations: { 'homeostat.dev/auto-revert': 'true' } };
    const stage = await broken({ revert: { automatic: true }, metadata });
    expect(stage.records.map(({ spec }) => spec.mode)).toEqual(['Approve']);
    expect(stage.get(MAPS).data.URL).toBe(BAD);
  });

  it('that another pod reads has that pod in its request', async () => {
    const stage = await RevertStage.healthy();
    const { spec } = stage.get(DEPLOYMENTS).spec.template;
    stage.server.put(PODS, { metadata: { ...WEB, name: 'report' }, spec, status: {} });
    expect((await stage.misconfigure()).records[0].spec.approvalReason).toContain('report');
  });
});

it('creates a deleted ConfigMap again, with its labels', async () => {
  const stage = await RevertStage.healthy();
  stage.server.remove(MAPS, WEB);
  stage.restartPods();
  await (await stage.asked()).decide();
  expect(stage.get(MAPS)).toMatchObject({
    metadata: { labels: { app: 'web' } },
    data: { URL: GOOD },
  });
  expect(stage.action.phase).toBe('Succeeded');
});

it.each([
  ['no autoscaler', 'other', 2],
  ['an autoscaler', 'stock', 0],
])(
  'a workload with %s that is scaled to zero while its callers fail',
  async (_, name, replicas) => {
    const world = new CauseWorld({ actions: [{ name: 'undo', revert: { healthyFor: '1s' } }] });
    const { server, clock } = world;
    installRevert(server);
    approveAll(server, clock);
    const spec = { scaleTargetRef: { kind: 'Deployment', name } };
    server.put(
      { group: 'autoscaling', resource: 'horizontalpodautoscalers' },
      { metadata: WEB, spec },
    );
    world.restart();
    await world.pass(30);
    world.workloads.get('stock')!.scale(0);
    await world.pass(40);
    world.fail('cart', 'web');
    world.blame({ kind: 'Scaling' });
    await world.pass(45);
    expect(world.state.incidents()[0]?.status?.reason).toBe(
      replicas ? 'Settling' : 'OwnedByController',
    );
    expect(server.find(DEPLOYMENTS, { ...WEB, name: 'stock' })?.spec.replicas).toBe(replicas);
  },
);

describe('a wrong selector', () => {
  const unselected = async () => {
    const stage = await RevertStage.healthy();
    stage.select('wbe');
    return stage.asked();
  };

  it('keeps its request while pods are replaced', async () => {
    const stage = await unselected();
    stage.server.remove(PODS, stage.records[0].spec.target);
    await (await stage.run(30)).decide();
    expect(stage.records.map(({ status }) => status.phase)).toEqual(['Succeeded']);
  });

  it('is not asked about again after a rejection', async () => {
    const stage = await unselected();
    await stage.decide('Reject');
    await stage.run(120);
    expect([stage.records.length, stage.changed]).toEqual([1, []]);
  });

  it.each(['names no objects', 'is not checked by the second admission policy'])(
    'stays if the approval %s',
    async (how) => {
      const stage = await unselected();
      const name = say(stage.server, stage.records[0]);
      if (how === 'names no objects')
        stage.server.update(APPROVALS, { ...WEB, name }, ({ spec }) => spec.objects.pop());
      else
        stage.server.remove(
          { group: 'admissionregistration.k8s.io', resource: 'validatingadmissionpolicies' },
          { name: `${PLACE.name}-objects` },
        );
      await stage.run(90);
      expect([stage.action.phase, stage.changed]).toEqual(['AwaitingApproval', []]);
    },
  );

  it('ends its request if the values are lost', async () => {
    const stage = await unselected();
    stage.kill();
    stage.server.update(SECRETS, REVERT_SECRET, (secret) => Object.assign(secret, { data: {} }));
    await stage.decide();
    expect([stage.action.reason, stage.changed]).toEqual(['NoWayBack', []]);
  });
});

describe('changes that were made together', () => {
  const both = async () => {
    const stage = await RevertStage.healthy();
    stage.edit({ LOG: 'b' });
    stage.select('wbe');
    return stage.asked();
  };
  const state = (stage: RevertStage) => [
    stage.get(SERVICES).spec.selector.app,
    stage.get(MAPS).data.LOG,
  ];

  it('are undone together', async () => {
    const stage = await both();
    await stage.decide();
    expect([stage.action.phase, state(stage)]).toEqual(['Succeeded', ['web', 'a']]);
  });

  it('are put back if the second is edited between the writes', async () => {
    const stage = await both();
    stage.afterWrite = ({ resource }) => void (resource === 'services' && stage.edit({ LOG: 'c' }));
    await stage.decide();
    expect([stage.action.phase, state(stage)]).toEqual(['Undone', ['wbe', 'c']]);
  });

  it('are not offered if one is a NetworkPolicy', async () => {
    const stage = await RevertStage.healthy();
    const policies = { group: 'networking.k8s.io', resource: 'networkpolicies' };
    stage.server.put(policies, { metadata: WEB, spec: { podSelector: {} } });
    stage.select('quarantined');
    expect((await stage.asked()).records).toEqual([]);
  });
});

describe.each([
  ['Succeeded', GOOD, ['configmaps', 'deployments']],
  ['Undone', BAD, ['configmaps', 'deployments', 'configmaps', 'deployments']],
])('a revert that ends as %s', (phase, value, changed) => {
  const run = async (killAt: number): Promise<number> => {
    const stage = await broken();
    let writes = 0;
    stage.afterWrite = ({ resource }) => {
      if (['healingactions', 'configmaps', 'deployments'].includes(resource) && ++writes === killAt)
        stage.kill();
      // The previous setting no longer works either, and the rollout costs a pod.
      if (phase === 'Undone' && resource === 'deployments') {
        stage.crashes = () => true;
        stage.server.update(DEPLOYMENTS, WEB, ({ spec }) =>
          Object.assign(spec.strategy.rollingUpdate, { maxUnavailable: 1 }),
        );
      }
    };
    await stage.decide();
    expect(
      [stage.action.phase, stage.get(MAPS).data.URL, stage.changed],
      `killed at ${killAt}: ${stage.action.message}`,
    ).toEqual([phase, value, changed]);
    return writes;
  };

  it('does each write once, whenever the operator is killed', async () => {
    for (let killAt = await run(0); killAt > 0; killAt -= 1) await run(killAt);
  });
});
