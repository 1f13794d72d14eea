// SPDX-License-Identifier: Apache-2.0
/** All replicas leak, and something would let the OOM kill come first. */
import { expect, it } from 'vitest';
import type { Json } from '../../soak/cluster/objects.ts';
import { leakStage } from './leak-stage.ts';

const rolling = (maxSurge: number) => ({
  type: 'RollingUpdate',
  rollingUpdate: { maxSurge, maxUnavailable: 1 },
});

it.each([
  ['an approver', {}, { requests: 1, evictions: 6, kills: 0 }],
  ['no approver', { approves: false }, { requests: 1, evictions: 1 }],
  [
    'a cooldown of the policy',
    { policy: { safety: { cooldown: { perTarget: '10m' } } } },
    { evictions: 1 },
  ],
])('six replicas that cannot surge, with %s', async (_, options, expected) => {
  const { until } = await leakStage({ replicas: 6, strategy: rolling(0), ...options });
  expect(await until(490)).toMatchObject(expected);
});

it('skips the cooldown between two pods whose leak is due when it is found', async () => {
  const options = { replicas: 2, strategy: rolling(0), sampleS: 60, answersAfterS: 20 };
  const { until } = await leakStage({ ...options, fullS: 500 });
  expect(await until(510)).toEqual({ requests: 2, evictions: 2, kills: 0 });
});

it('starts early enough for the last of many slow replicas', async () => {
  const { until } = await leakStage({ replicas: 8, startS: 28, fullS: 1_100 });
  expect(await until(1_110)).toEqual({ requests: 0, evictions: 8, kills: 0 });
});

it('asks once during a stuck rollout', async () => {
  const { stage, until } = await leakStage({ replicas: 3 });
  const template = structuredClone(stage.cluster.templateOf('web'));
  template.spec.containers[0].image = 'web:2';
  stage.crashes = ({ containers }: Json) => containers[0].image === 'web:2';
  stage.cluster.edit('web', { template }, 'kubectl-set');
  expect(await until(490)).toEqual({ requests: 1, evictions: 3, kills: 0 });
});

it('asks once during a rollout that would reach the last pod after its kill', async () => {
  const strategy = { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } };
  const { stage, until } = await leakStage({ replicas: 4, strategy });
  await until(60);
  const template = structuredClone(stage.cluster.templateOf('web'));
  template.spec.containers[0].image = 'web:2';
  stage.startS = ({ containers }: Json) => (containers[0].image === 'web:2' ? 130 : 3);
  stage.cluster.edit('web', { template }, 'kubectl-set');
  expect(await until(490)).toMatchObject({ requests: 1, kills: 0 });
});

it.each([
  { pace: 'slow', startS: 150, requests: 1 },
  { pace: 'quick', startS: 10, requests: 0 },
])('asks $requests times if a $pace rollout begins shortly before the kill', async (each) => {
  const { stage, until } = await leakStage({ replicas: 1 });
  await until(320);
  const template = structuredClone(stage.cluster.templateOf('web'));
  template.spec.containers[0].image = 'web:2';
  stage.startS = ({ containers }: Json) => (containers[0].image === 'web:2' ? 2 * each.startS : 3);
  stage.cluster.edit('web', { template }, 'kubectl-set');
  expect(await until(490)).toMatchObject({ requests: each.requests, kills: 0 });
});

it('replaces a fast leak in time across a restart of the operator', async () => {
  const { stage, until } = await leakStage({ replicas: 1 });
  await until(330);
  stage.kill({ savesCheckpoint: true });
  expect(await until(490)).toEqual({ requests: 0, evictions: 1, kills: 0 });
});

it('asks to stop the only pod if its replacement does not become Ready beside it', async () => {
  const { stage, until } = await leakStage({ replicas: 1, strategy: rolling(1), settle: '30s' });
  stage.startS = () =>
    stage.cluster.podsOf('web').some(({ isEndpoint }) => isEndpoint) ? Infinity : 3;
  expect(await until(490)).toEqual({ requests: 1, evictions: 1, kills: 0 });
});
