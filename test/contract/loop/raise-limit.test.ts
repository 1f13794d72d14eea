// SPDX-License-Identifier: Apache-2.0
/** OOM kills through the whole loop. CPU needs traffic, and is in soak/trials.test.ts. */

import { expect, it } from 'vitest';
import { say } from '../../model/people.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import type { RevertStage } from './revert-stage.ts';
import { trialStage } from './trial-stage.ts';

/** Each container is killed some seconds after its start, unless it and its pod have `needsMiB`. */
const outgrown = async ({
  needsMiB = 400,
  afterS = 8,
  step = {},
  kind = 'Deployment',
  isDenied,
  followsDeploy,
}: Json) => {
  const stage = await trialStage({
    kind,
    adjust: ({ spec }: Json) =>
      Object.assign(spec.template.spec.containers[0].resources.limits, { cpu: '500m' }),
    policy: {
      actions: [
        { name: 'back', rollback: {} },
        { name: 'undo', revert: { healthyFor: '20s' } },
        { name: 'more', raiseLimit: step },
        { name: 'try', restartWorkload: {} },
      ],
    },
  });
  if (followsDeploy) {
    stage.edit({ LOG: 'b' });
    stage.restartPods();
    await stage.run(25);
  }
  if (isDenied) stage.isDenied = isDenied;
  stage.telemetry = () => {
    for (const pod of stage.cluster.podsOf('web')) {
      const isShort = [pod.limits.memory, pod.podMemory].some(
        (each) => Number.parseFloat(each) < needsMiB,
      );
      if (isShort && stage.clock.wallMs() - (pod.process?.startedMs ?? Infinity) >= 1_000 * afterS)
        pod.kill('OOMKilled', 137);
    }
    return [];
  };
  await stage.asked();
  expect(stage.changed).toEqual([]);
  const { spec, status } = stage.records[0];
  expect(status.message.includes('in the pod template')).toBe(
    spec.intents[0].verb === 'raiseLimit',
  );
  return stage;
};

const outcomeOf = ({ cluster, records }: RevertStage) => ({
  pods: cluster.podsOf('web').map(({ limits }) => limits.memory),
  template: cluster.templateOf('web').spec.containers[0].resources.limits.memory,
  actions: records.map(({ status }) => `${status.phase} ${status.reason}`),
});

const HEALED = { pods: ['512Mi', '512Mi'], actions: ['Succeeded Effective'] };

it('resizes pods that are in their back-off, and gives the lasting edit', async () => {
  const stage = await outgrown({
    isDenied: ({ verb, group }: Json) => verb === 'patch' && group === 'apps',
  });
  await stage.run(30, () => stage.cluster.podsOf('web').every(({ process }) => process === null));
  stage.afterWrite = ({ subresource }) => subresource === 'resize' && stage.kill();
  await stage.decide();
  expect(outcomeOf(stage)).toEqual({ ...HEALED, template: '256Mi' });
  expect(stage.incident.summary.todo).toContain(stage.records[0].spec.raisedLimit.command);
});

it('sets the limit back if it does not help, and tries nothing more', async () => {
  const stage = await outgrown({ needsMiB: 900, step: { method: 'InPlace' } });
  await stage.decide();
  await stage.run(60);
  expect(outcomeOf(stage)).toEqual({
    pods: ['256Mi', '256Mi'],
    template: '256Mi',
    actions: ['Undone Ineffective'],
  });
});

it.each(['Deployment', 'StatefulSet'])(
  'changes the template of a %s that is killed at each start',
  async (kind) => {
    const stage = await outgrown({ kind, afterS: 1 });
    await stage.decide();
    expect(outcomeOf(stage)).toEqual({ ...HEALED, template: '512Mi' });
  },
);

it('does not double a template again, or take its own change for a bad release', async () => {
  const stage = await outgrown({ needsMiB: 900 });
  await stage.decide();
  await stage.run(150);
  expect(outcomeOf(stage)).toMatchObject({ template: '512Mi', actions: ['Failed Ineffective'] });
});

it('offers to undo a recent deploy first, and more memory as soon as the restored pods are killed too', async () => {
  const stage = await outgrown({ followsDeploy: true });
  say(stage.server, stage.records[0]);
  await stage.run(90, () => stage.records[1]?.status?.phase === 'AwaitingApproval');
  expect(stage.records.flatMap(({ spec }) => Object.keys(spec.action))).toEqual([
    'revert',
    'raiseLimit',
  ]);
  await stage.decide();
  expect(outcomeOf(stage).pods).toEqual(HEALED.pods);
});
