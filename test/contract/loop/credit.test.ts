// SPDX-License-Identifier: Apache-2.0
// Who gets the credit for a recovery, and how long the harm is said to have lasted, against what really happened.
import { expect, it } from 'vitest';
import { countsOf } from '../../../src/control/incidents/track-record/results.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { say } from '../../model/people.ts';
import { ours, type RevertStage } from './revert-stage.ts';
import { freeze, trialStage, withTraffic } from './trial-stage.ts';

const secondsOff = (time: string, trueMs: number) => Math.abs(Date.parse(time) - trueMs) / 1_000;

const release = ({ cluster }: RevertStage) => {
  const template = structuredClone(cluster.templateOf('web'));
  template.spec.containers[0].image = 'web:2';
  cluster.edit('web', { template }, 'kubectl-set');
};

it.each([
  ['restartWorkload', 0, true],
  ['restartWorkload', 100, false],
  ['rollback', 0, true],
  ['rollback', 100, false],
])(
  '%s, after which requests fail for %i s more, has helped: %s',
  async (action, seconds, hasHelped) => {
    const policy = {
      mode: 'Approve',
      verify: { initialDelay: '5s', window: '150s', interval: '5s' },
    };
    const stage = await trialStage({ others: ['front', 'db'], policy });
    const traffic = await withTraffic(stage);
    const old = stage.cluster.podsOf('web');
    let [failsAll, lastFailedMs] = [false, 0];
    traffic.respond = (pod) => {
      const isBad =
        action === 'rollback' ? pod.object.spec.containers[0].image === 'web:2' : old.includes(pod);
      if (isBad || failsAll) lastFailedMs = stage.clock.wallMs();
      return { fails: isBad || failsAll };
    };
    if (action === 'rollback') release(stage);
    say(stage.server, (await stage.asked()).records[0]);
    await stage.run(
      300,
      () => stage.action.trial?.verdict ?? (action === 'rollback' && stage.action.actedAt),
    );
    failsAll = seconds > 0;
    await stage.run(300, () => stage.action.verification);
    await stage.run(seconds);
    failsAll = false;
    await stage.run(400, () => stage.records[0].status.finishedAt);
    await stage.run(15);

    const [record] = stage.records;
    const { status } = stage.server.find(ours('incidents'), {
      ...record.metadata,
      ...record.spec.incidentRef,
    })!;
    expect(record.spec.action).toHaveProperty(action);
    expect(countsOf(record), record.status.message).toHaveProperty(
      hasHelped ? 'helped' : 'inconclusive',
    );
    expect([status.state, status.outcome === 'Healed']).toEqual(['Resolved', hasHelped]);
    expect(secondsOff(status.problems[0].endedAt, lastFailedMs)).toBeLessThan(10);
  },
);

const RECREATE = { type: 'Recreate' };
const serves = ({ cluster }: RevertStage) => cluster.podsOf('web').some((pod) => pod.isEndpoint);
const deletePods = ({ cluster, server }: RevertStage) => {
  for (const { object } of cluster.podsOf('web')) server.remove(PODS, object.metadata);
};
const watching = () =>
  trialStage({
    strategy: RECREATE,
    policy: { mode: 'Observe', triggers: [{ name: 'outage', unavailable: {} }] },
  });

it.each<[string, (stage: RevertStage) => unknown]>([
  ['nothing else happens', () => undefined],
  ['the operator restarts', (stage) => stage.kill()],
  [
    'its pods are replaced in vain',
    (stage) => deletePods(Object.assign(stage, { crashes: () => true })),
  ],
])('an outage counts from the last Ready pod to the next, if %s', async (_, meanwhile) => {
  const stage = await watching();
  freeze(stage);
  const downMs = (await stage.run(90, () => !serves(stage))).clock.wallMs();
  meanwhile(await stage.run(40));
  await stage.run(130);
  deletePods(Object.assign(stage, { crashes: () => false }));
  const backMs = (await stage.run(90, () => serves(stage))).clock.wallMs();
  const { harm, problems } = (await stage.run(60)).incident;
  expect(secondsOff(harm.pods.downSince, downMs)).toBeLessThan(7);
  expect(secondsOff(harm.pods.downUntil, backMs)).toBeLessThan(7);
  expect(secondsOff(problems[0].endedAt, backMs)).toBeLessThan(7);
});

it('a short second outage does not replace the first', async () => {
  const stage = await watching();
  freeze(stage);
  await stage.run(90, () => !serves(stage));
  deletePods(await stage.run(150));
  await stage.run(90, () => serves(stage));
  deletePods(Object.assign(await stage.run(22), { crashes: () => true }));
  expect((await stage.run(15)).incident.harm.pods.earlierDownSeconds).toBeGreaterThanOrEqual(150);
});

it('a scale-up just after the recovery does not lengthen the outage', async () => {
  const stage = await watching();
  freeze(stage);
  deletePods(await stage.run(150));
  const backMs = (await stage.run(90, () => serves(stage))).clock.wallMs();
  (await stage.run(10)).startS = () => 40;
  stage.cluster.edit('web', { replicas: 4 }, 'kube-controller-manager');
  const { problems } = (await stage.run(100)).incident;
  expect(secondsOff(problems[0].endedAt, backMs)).toBeLessThan(7);
});
