// SPDX-License-Identifier: Apache-2.0
// A database takes more clients with it than an Incident can list, or than can be read one by one.
import { expect, it, onTestFinished } from 'vitest';
import { ofLength } from '../../length.ts';
import { StormStage, WITH_SECRET } from './storm-stage.ts';

const CLIENTS = ofLength(100, 1_000);

const storm = async (options = {}) => {
  const stage = new StormStage(CLIENTS, options);
  onTestFinished(() => stage.stop());
  await stage.play(30);
  await stage.crash('postgres').play(5);
  return stage.crash(...stage.clients);
};

const statesOf = ({ incidents }: StormStage) =>
  incidents.map(({ spec, status }) => [spec.subject.workload.name, status?.state === 'Resolved']);

it.each([
  ['that name it', {}],
  ['whose logs are not read', { readsLogs: false }],
  ['that have its address in a Secret', { client: WITH_SECRET }],
])('is one Incident and one page to its end, with clients %s', async (_, options) => {
  const stage = await (await storm(options)).play(200);
  expect(stage.incidents).toMatchObject([{ status: { affectedWorkloads: CLIENTS } }]);
  await stage.repair().play(300);
  expect([statesOf(stage), stage.pages.size]).toEqual([[['postgres', true]], 1]);
  expect(stage.messages.at(-1)).toMatchObject({ news: 'Recovered', affectedWorkloads: CLIENTS });
  expect(stage.complaints).toEqual([]);
});

it.each([
  ['the outage', 60, 0],
  ['the recovery', 200, 30],
])('stays one if the operator restarts during %s', async (_, downS, repairedS) => {
  const stage = await (await storm()).play(downS);
  if (repairedS > 0) await stage.repair().play(repairedS);
  stage.restart();
  await stage.play(120);
  expect(stage.incidents).toMatchObject([{ status: { affectedWorkloads: CLIENTS } }]);
  expect(stage.pages.size).toBe(1);
});

it('hides no second fault of its namespace, whose log is read', async () => {
  const stage = await (await storm()).play(60);
  await stage.crash('static').play(50);
  expect(stage.incidents.at(-1)).toMatchObject({
    spec: { subject: { workload: { name: 'static' } } },
    status: { investigation: { errors: [{ workload: 'Deployment/static' }] } },
  });
  expect(stage.incidents).toHaveLength(2);
});

it('gives a client an Incident of its own if it still fails after the repair', async () => {
  const stage = await (await storm()).play(60);
  await stage.repair(stage.clients.slice(0, -1)).play(420);
  expect(statesOf(stage)).toEqual([
    ['postgres', true],
    [stage.clients.at(-1), false],
  ]);
});
