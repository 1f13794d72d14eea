// SPDX-License-Identifier: Apache-2.0
// The processes of a workload break just after a harmless edit, which is therefore a suspect.
import { expect, it } from 'vitest';
import { say } from '../../model/people.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { trialStage, withTraffic } from './trial-stage.ts';

const afterHarmlessEdit = async () => {
  const stage = await trialStage({
    others: ['front', 'db'],
    adjust: ({ spec: { template } }: Json) => {
      template.spec.containers[0].volumeMounts = [{ name: 'settings', mountPath: '/etc/web' }];
      template.spec.volumes = [{ name: 'settings', configMap: { name: 'web' } }];
    },
  });
  const traffic = await withTraffic(stage);
  stage.edit({ LOG: 'b' }, 'helm');
  await stage.run(20);
  const old = stage.cluster.podsOf('web');
  traffic.respond = (pod) => (old.includes(pod) ? { fails: true } : {});
  const requests = () => stage.records.map(({ spec, status }) => [spec.step.name, status.phase]);
  return { stage: await stage.asked(), requests };
};

it('asks for one step at a time, and for the next once the undo is rejected', async () => {
  const { stage, requests } = await afterHarmlessEdit();
  await stage.run(90);
  expect(requests()).toEqual([['undo', 'AwaitingApproval']]);
  say(stage.server, stage.records[0], { decision: 'Reject' });
  await stage.run(30, () => requests().length > 1 && stage.action.phase);
  expect(stage.incident.diagnosis.restart).toEqual({ verdict: 'MayHelp', check: 'Failing' });
  expect(requests()).toEqual([
    ['undo', 'Rejected'],
    ['try', 'AwaitingApproval'],
  ]);
  await stage.decide();
  expect(requests().at(-1)).toEqual(['try', 'Succeeded']);
});

it('goes on to a new pod after an undo that has not helped', async () => {
  const { stage, requests } = await afterHarmlessEdit();
  await stage.decide();
  await (await stage.asked()).decide();
  expect(requests()).toEqual([
    ['undo', 'Failed'],
    ['try', 'Succeeded'],
  ]);
});
