// SPDX-License-Identifier: Apache-2.0
// The soak's cluster against the real kube-controller-manager. Each script runs on the model first. The real controllers
// then get the same inputs, step by step, and must reach the same state after each: the sizes and revisions of the
// ReplicaSets, the Deployment's status, the pods, and the condition and taints of a lost node. Times are not compared.
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { PATIENCE_MS } from '../../patience.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { BROKEN, Recording, SLOW } from './recording.ts';
import { CONTROL_PLANE, keepSpareNode, Replay } from './replay.ts';

type Script = (model: Recording) => Promise<void>;

const rolling = (maxSurge: number | string, maxUnavailable: number | string) => ({
  type: 'RollingUpdate',
  rollingUpdate: { maxSurge, maxUnavailable },
});
const RECREATE = { type: 'Recreate' };

const release: Script = async (model) => {
  model.deploy('v2');
  await model.until('NewReplicaSetAvailable');
};

const rollBack: Script = async (model) => {
  model.deploy(BROKEN);
  await model.until('ProgressDeadlineExceeded');
  model.deploy('v1');
  await model.until('NewReplicaSetAvailable');
};

/** The rollout stands still until the pods of the node are evicted. */
const loseNewPod: Script = async (model) => {
  model.deploy('v2');
  model.loseNodeOf('v2');
  await model.until('NewReplicaSetAvailable');
};

/** The rollout goes on, and deletes the pod of the node first. */
const loseOldPod: Script = async (model) => {
  model.deploy(SLOW);
  model.loseNodeOf('v1', SLOW);
  await model.until('NewReplicaSetAvailable');
  await model.pass(600);
};

const SCRIPTS: readonly (readonly [string, number, object, Script])[] = [
  ['lost-new-pod', 3, rolling(1, 0), loseNewPod],
  ['lost-old-pod', 3, rolling(1, 0), loseOldPod],
  ['default-strategy', 6, rolling('25%', '25%'), release],
  ['surge', 3, rolling(1, 0), release],
  ['no-surge', 3, rolling(0, 1), release],
  ['rounded-to-zero', 2, rolling(0, '10%'), release],
  ['recreate', 2, RECREATE, release],
  ['rollback', 4, rolling('25%', '25%'), rollBack],
  ['rollback-of-one', 1, rolling('25%', '25%'), rollBack],
  ['rollback-of-recreate', 2, RECREATE, rollBack],
];

let cluster: ControlPlane;
let stopHeartbeats: (() => void) | undefined;
beforeAll(async () => {
  cluster = await startControlPlane(CONTROL_PLANE);
  stopHeartbeats = await keepSpareNode(cluster);
});
afterAll(async () => {
  stopHeartbeats?.();
  await cluster?.stop();
});

it.concurrent.each(SCRIPTS)(
  'has the states of the real controllers: %s',
  async (name, replicas, strategy, script) => {
    const model = new Recording(name, replicas, strategy);
    await model.until('NewReplicaSetAvailable');
    await script(model);
    const real = new Replay(cluster, model);
    for (const [index, { inputs, state }] of model.steps.entries()) {
      for (const input of inputs) await real.apply(input);
      const where = `step ${index}, after ${inputs.map(({ kind }) => kind).join(', ')}`;
      await vi.waitFor(async () => expect(await real.state(), where).toEqual(state), {
        timeout: PATIENCE_MS,
        interval: 100,
      });
    }
  },
);
