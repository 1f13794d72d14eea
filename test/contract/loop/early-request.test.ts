// SPDX-License-Identifier: Apache-2.0
// The pods of a new image exit at their start, while the previous ones serve.
import { expect, it } from 'vitest';
import { RevertStage } from './revert-stage.ts';

const GRACE_S = 100;

const exitingFor = async (seconds: number) => {
  const stage = await RevertStage.healthy({
    policy: {
      triggers: [
        { name: 'outage', unavailable: {} },
        { name: 'crashes', crashLoop: {} },
        { name: 'release', rolloutRegression: {} },
      ],
      actions: [
        { name: 'back', rollback: { startupGrace: `${GRACE_S}s` } },
        { name: 'undo', revert: { healthyFor: '20s' } },
      ],
    },
  });
  const schemaAtMs = stage.clock.wallMs() + 1_000 * seconds;
  stage.cluster.configured = ({ containers: [{ image }] }) => ({
    startS: 3,
    ...(image === 'web:2' && { schemaAtMs }),
  });
  const template = structuredClone(stage.cluster.templateOf('web'));
  template.spec.containers[0].image = 'web:2';
  stage.cluster.edit('web', { template }, 'helm');
  return stage;
};

const outcomeOf = ({ records }: RevertStage) =>
  records.map(({ spec, status }) => [spec.mode, status.phase]);

it('asks within half a minute of the first exit, and rolls back after the approval', async () => {
  const stage = await (await exitingFor(9_000)).run(35);
  expect(outcomeOf(stage), stage.incident?.message).toEqual([['Approve', 'AwaitingApproval']]);
  await stage.decide();
  expect(outcomeOf(stage)).toEqual([['Approve', 'Succeeded']]);
});

it('rolls back alone at the first exit after `startupGrace`, if nobody responds', async () => {
  const stage = await (await exitingFor(9_000)).run(GRACE_S);
  const restarts = () =>
    Math.max(
      ...stage.cluster
        .podsOf('web')
        .map(({ object }) => object.status.containerStatuses[0].restartCount),
    );
  const before = restarts();
  await stage.run(180, () => restarts() > before);
  expect(stage.changed).toEqual([]);
  await stage.run(20);
  expect(
    stage.records.map(({ spec, status }) => [spec.mode, 'actedAt' in status]),
    JSON.stringify([stage.incident.diagnosis.release, stage.records[0].spec.approvalCase]),
  ).toEqual([
    ['Approve', false],
    ['Auto', true],
  ]);
});

it('withdraws the request when a new pod becomes Ready', async () => {
  const stage = await (await exitingFor(60)).run(105);
  expect([outcomeOf(stage), stage.action?.reason]).toEqual([
    [['Approve', 'Blocked']],
    'SignalCleared',
  ]);
  expect([(await stage.run(120)).records.length, stage.changed]).toEqual([1, []]);
});

it('asks nothing about pods that exit twice', async () => {
  expect((await (await exitingFor(12)).run(120)).records).toEqual([]);
});
