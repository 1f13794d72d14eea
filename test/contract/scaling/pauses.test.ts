// SPDX-License-Identifier: Apache-2.0
// Pauses that users set on their own autoscaler.
import { describe, expect, it } from 'vitest';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { DEPLOYMENTS, HPAS, SCALED_OBJECTS, ScalingWorld, WEB } from '../../model/scaling-world.ts';

type Owner = 'HPA' | 'KEDA';
type Change = (scaler: ModelObject) => unknown;

const annotated =
  (name: string, value = 'true'): Change =>
  ({ metadata }) =>
    Object.assign(metadata, {
      annotations: { ...metadata.annotations, [`autoscaling.keda.sh/${name}`]: value },
    });
const disabled =
  (direction: string): Change =>
  ({ spec }) => {
    const behavior = { [direction]: { selectPolicy: 'Disabled' } };
    const advanced = { horizontalPodAutoscalerConfig: { behavior } };
    Object.assign(spec, 'maxReplicas' in spec ? { behavior } : { advanced });
  };

const placeOf = (owner: Owner) => (owner === 'HPA' ? HPAS : SCALED_OBJECTS);

/** The policy wants four replicas from the start. */
const wantingFour = async (owner: Owner, change: Change = () => undefined) => {
  const world = new ScalingWorld({ owner, autoscale: { minReplicas: 4 } });
  world.server.update(placeOf(owner), WEB, change);
  await world.run(20);
  return world;
};

describe('a pause of the autoscaler', () => {
  it.each([
    ['KEDA', 'keda.sh/paused`', annotated('paused')],
    ['KEDA', 'keda.sh/paused`', annotated('paused', 'until Monday')],
    ['KEDA', 'paused-replicas', annotated('paused-replicas', '0')],
    ['KEDA', 'paused-scale-out', annotated('paused-scale-out')],
    ['KEDA', 'scaleUp.selectPolicy', disabled('scaleUp')],
    ['HPA', 'scaleUp.selectPolicy', disabled('scaleUp')],
  ] as const)('%s, %s: no pod is added', async (owner, named, change) => {
    const world = await wantingFour(owner, change);
    expect(world.writes()).toEqual([]);
    expect(world.condition('Scaling')).toMatchObject({
      status: 'False',
      reason: 'Paused',
      message: expect.stringContaining(named),
    });
  });

  it.each([
    ['KEDA', '', annotated('paused', 'False')],
    ['KEDA', '', annotated('paused-scale-out', '0')],
    ['HPA', '', annotated('paused')],
    ['KEDA', 'paused-scale-in', annotated('paused-scale-in')],
    ['KEDA', 'scaleDown.selectPolicy', disabled('scaleDown')],
    ['HPA', 'scaleDown.selectPolicy', disabled('scaleDown')],
  ] as const)('%s, %s: scale-up is not paused', async (owner, named, change) => {
    const world = await wantingFour(owner, change);
    expect([world.replicas, world.status.message]).toEqual([4, expect.stringContaining(named)]);
  });

  it.each([
    ['paused', 4, undefined],
    ['paused-scale-out', 4, 4],
    ['paused-scale-out', 3, undefined],
  ])('%s at %i replicas leaves a floor of 4 at %s', async (name, replicas, minimum) => {
    const world = await wantingFour('KEDA');
    world.web.scale(replicas);
    world.web.scale = () => undefined;
    world.server.update(SCALED_OBJECTS, WEB, annotated(name));
    await world.run(20);
    expect(world.server.find(SCALED_OBJECTS, WEB)?.spec.minReplicaCount).toBe(minimum);
  });
});

describe('zero replicas under KEDA', () => {
  it.each([
    [{ idleReplicaCount: 0, minReplicaCount: 2 }, 'Idle', 'True'],
    [{}, 'Idle', 'True'],
    [{ minReplicaCount: 2 }, 'ScaledToZero', 'False'],
  ])('%j: %s', async (spec, reason, status) => {
    const world = new ScalingWorld({ owner: 'KEDA' });
    world.server.update(SCALED_OBJECTS, WEB, (scaler) => Object.assign(scaler.spec, spec));
    world.web.scale(0);
    world.web.scale = () => undefined;
    await world.run(20);
    expect(world.server.find(DEPLOYMENTS, WEB)?.spec.replicas).toBe(0);
    expect([world.status.reason, world.condition('Scaling').status]).toEqual([reason, status]);
    expect(world.events.some(({ type }) => type === 'Warning')).toBe(status === 'False');
  });
});
