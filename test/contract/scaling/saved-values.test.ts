// SPDX-License-Identifier: Apache-2.0
// Another tool saves a value that Homeostat has set, and restores it later.
import { expect, it } from 'vitest';
import { DOWNSCALER_SAVED, FLOOR } from '../../../src/base/domain/cluster/marks.ts';
import {
  afterSurge,
  DEPLOYMENTS,
  HPAS,
  POLICIES,
  SCALED_OBJECTS,
  WEB,
} from '../../model/scaling-world.ts';

const FIELDS = {
  HPA: [HPAS, 'minReplicas'],
  KEDA: [SCALED_OBJECTS, 'minReplicaCount'],
  nobody: [DEPLOYMENTS, 'replicas'],
} as const;

const raised = async (owner: keyof typeof FIELDS) => {
  const world = await afterSurge({ owner, policy: { safety: { cooldown: { perTarget: '30s' } } } });
  const [kind, field] = FIELDS[owner];
  const value = (): number => world.server.find(kind, WEB)?.spec[field] ?? 0;
  const saved = () =>
    Number(world.server.find(kind, WEB)?.metadata.annotations?.[DOWNSCALER_SAVED]);
  const set = (to: number, manager = 'script', operation = 'Update') =>
    world.server.update(kind, WEB, ({ metadata, spec }) => {
      const { [DOWNSCALER_SAVED]: _, ...annotations } = metadata.annotations ?? {};
      if (manager === 'downscaler') annotations[DOWNSCALER_SAVED] = String(spec[field]);
      const managedFields = [
        { manager, operation, fieldsV1: { 'f:spec': { [`f:${field}`]: {} } } },
      ];
      Object.assign(metadata, { annotations, managedFields });
      spec[field] = to;
    });
  return { world, value, saved, set, ours: value() };
};

it.each([
  ['HPA', 'downscaler', 1, 2],
  ['HPA', 'downscaler', 2, 2],
  ['HPA', 'kube-green', 1, 2],
  ['KEDA', 'kube-green', 0, 0],
  ['nobody', 'downscaler', 1, 2],
  ['nobody', 'kube-green', 0, 2],
] as const)(
  '%s stays where %s has put it, at %i, and then returns to %i',
  async (owner, tool, night, own) => {
    const { world, value, saved, set, ours } = await raised(owner);
    set(night, tool, tool === 'kube-green' ? 'Apply' : 'Update');
    await world.run(90, 60);
    expect(value()).toBe(night);
    await world.run(60, 5);
    world.restart();
    set(tool === 'downscaler' ? saved() : ours);
    await world.run(400, 5);
    expect([value(), world.status.overwritten]).toEqual([own, undefined]);
  },
);

it.each(['first', 'last'])(
  'an unknown tool that scales down twice may restore the %s value',
  async (which) => {
    const { world, value, set, ours } = await raised('HPA');
    set(1);
    await world.run(300, 70);
    const last = value();
    expect([1, 2, ours]).not.toContain(last);
    set(1);
    await world.run(20, 5);
    set(which === 'first' ? ours : last);
    await world.run(300, 5);
    expect(value()).toBe(2);
  },
);

it.each([
  [1, 'helm', 0],
  [1, 'kubectl-edit', 0],
  [1, 'script', 1],
  [4, 'script', 0],
])("after %i, what %s sets %i above our value is the user's", async (between, manager, more) => {
  const { world, value, set, ours } = await raised('HPA');
  set(between);
  await world.run(20, 5);
  set(ours + more, manager);
  await world.run(200, 5);
  expect(value()).toBe(ours + more);
});

it('corrects or reports what was saved when the policy is deleted during the downtime', async () => {
  const [known, unknown] = [await raised('HPA'), await raised('HPA')];
  known.set(1, 'downscaler');
  unknown.set(1);
  await unknown.world.run(20, 5);
  for (const { world } of [known, unknown]) {
    world.server.remove(POLICIES, WEB);
    await world.run(40, 5);
  }
  expect([known.saved(), unknown.world.events.at(-1)?.reason]).toEqual([2, 'ScalingLeftOver']);
});

it.each(['create', 'apply', 'server-side apply'])(
  'removes a floor that a backup brings back by %s',
  async (how) => {
    const { world, value } = await raised('HPA');
    const {
      metadata: { labels = {}, annotations = {} },
      spec,
    } = structuredClone(world.hpa);
    if (how === 'apply')
      annotations['kubectl.kubernetes.io/last-applied-configuration'] = JSON.stringify(world.hpa);
    const fieldsV1 = {
      'f:spec': { 'f:minReplicas': {} },
      'f:metadata': { 'f:annotations': { [`f:${FLOOR}`]: {} } },
    };
    const managedFields = [
      { manager: 'kubectl', operation: how === 'server-side apply' ? 'Apply' : 'Update', fieldsV1 },
    ];
    for (const kind of [POLICIES, HPAS]) world.server.remove(kind, WEB);
    await world.run(60, 0);
    const metadata = { ...WEB, labels, annotations, managedFields };
    world.server.put(HPAS, { metadata, spec });
    await world.run(1_500, 0);
    expect(value()).toBe(2);
  },
);
