// SPDX-License-Identifier: Apache-2.0
// What a revert knows after the operator has started, and for how long its Secret keeps values.
import { describe, expect, it } from 'vitest';
import { REVERT_SECRET, SECRETS } from '../../model/people.ts';
import { DEPLOYMENTS, type Json } from '../../soak/cluster/objects.ts';
import { BAD, GOOD, MAPS, RevertStage, SERVICES, WEB } from './revert-stage.ts';

const stored = ({ server }: RevertStage) =>
  Object.keys((server.find(SECRETS, REVERT_SECRET) as Json).data ?? {}).sort();

const release = (stage: RevertStage, image = 'web:2'): void => {
  const { template } = stage.get(DEPLOYMENTS).spec;
  template.spec.containers[0].image = image;
  stage.cluster.edit('web', { template }, 'helm');
};

/** Time passes without an operator. */
const away = (stage: RevertStage, seconds: number) => {
  stage.kill();
  return stage.clock.advance(1_000 * seconds);
};

it.each([
  ['trusts a workload that has long been healthy', () => undefined, 1],
  ['does not trust new pods yet', (stage: RevertStage) => stage.restartPods(), 0],
])('a new operator %s', async (_, change, requests) => {
  const stage = await RevertStage.healthy({ revert: { healthyFor: '10m' } });
  await away(stage, 600);
  change(stage);
  for (let second = 0; second < 60; second += 1) {
    stage.cluster.step();
    await away(stage, 1);
  }
  await (await stage.run(6)).misconfigure();
  expect(stage.records).toHaveLength(requests);
});

it('counts a release as healthy while an autoscaler keeps changing its replicas', async () => {
  const stage = await RevertStage.healthy({ revert: { healthyFor: '60s' } });
  release(stage);
  for (const replicas of [4, 3, 4, 3, 4])
    (await stage.run(25)).cluster.edit('web', { replicas }, 'kube-controller-manager');
  stage.edit({ URL: BAD }, 'helm');
  release(stage, 'web:3');
  await (await stage.asked()).decide();
  expect(stage.cluster.templateOf('web').spec.containers[0].image).toBe('web:2');
});

describe('a deploy during which the operator is restarted', () => {
  const setting = (stage: RevertStage) => stage.edit({ URL: BAD }, 'helm');
  const pruning = (stage: RevertStage) => stage.server.remove(MAPS, WEB);
  const selector = (stage: RevertStage) => stage.select('wbe');

  it.each([
    ['after its last write', [setting, release], []],
    ['before it sees a deletion', [pruning, release], []],
    ['between its writes', [selector], [setting, release]],
  ])('%s is undone whole', async (_, seen, unseen) => {
    const stage = await RevertStage.healthy();
    for (const write of seen) write(stage);
    await away(await stage.run(2), 1);
    for (const write of unseen) write(stage);
    await away(stage, 20);
    await (await stage.asked()).decide();
    expect(stage.records.map(({ status }) => status.phase)).toEqual(['Succeeded']);
    expect([
      stage.get(MAPS).data.URL,
      stage.get(SERVICES).spec.selector.app,
      stage.cluster.templateOf('web').spec.containers[0].image,
    ]).toEqual([GOOD, 'web', 'web:1']);
  });

  it('is undone although it is one image, and no previous pod is left to compare with', async () => {
    const stage = await RevertStage.healthy({ strategy: { type: 'Recreate' } });
    stage.crashes = ({ containers }) => containers[0].image === 'web:2';
    release(stage);
    await away(await stage.run(8), 1);
    await (await stage.asked()).decide();
    expect(stage.cluster.templateOf('web').spec.containers[0].image).toBe('web:1');
  });

  it('does not count as healthy because it has left no timestamp', async () => {
    const stage = await RevertStage.healthy({
      adjust: ({ spec }: Json) =>
        Object.assign(spec.template.spec.containers[0], { ports: [{ containerPort: 80 }] }),
    });
    await away(stage, 60);
    await stage.run(6);
    stage.server.update(SERVICES, WEB, ({ spec }) =>
      Object.assign(spec.ports[0], { targetPort: 'none' }),
    );
    await away(await stage.run(5), 1);
    // The new operator reads the Service before its Secret.
    stage.isDenied = ({ resource }) => resource === 'secrets';
    await stage.run(3);
    stage.isDenied = () => false;
    await (await stage.asked()).decide();
    expect(stage.get(SERVICES).spec.ports).toEqual([{ port: 80 }]);
  });

  it('leaves no values to the next namespace of that name', async () => {
    const stage = await RevertStage.healthy();
    selector(stage);
    await away(await stage.run(2), 1);
    expect(stored(stage)).toEqual(['shop._deploys']);
    const [namespaces, metadata] = [{ group: '', resource: 'namespaces' }, { name: WEB.namespace }];
    stage.server.remove(namespaces, metadata);
    stage.server.put(namespaces, { metadata });
    expect([(await stage.run(70)).records, stage.incident.outage.service]).toEqual([[], 'web']);
  });
});

it('stores nothing before a change, and keeps the values of a revert for a day', async () => {
  const stage = await RevertStage.healthy();
  expect(stored(stage)).toEqual([]);
  await (await stage.misconfigure()).decide();
  await away(await stage.run(120), 23 * 3_600);
  expect(stored(await stage.run(10))).toEqual(['key', `shop.${stage.records[0].metadata.name}`]);
  await away(stage, 3_600);
  expect(stored(await stage.run(10))).toEqual(['key']);
});
