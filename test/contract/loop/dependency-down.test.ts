// SPDX-License-Identifier: Apache-2.0
// The only pod of `web` fails its requests and its probe. It may need `db`, but no object says so.
import { expect, it } from 'vitest';
import type { Json } from '../../soak/cluster/objects.ts';
import { backendStage } from './backend-stage.ts';

const RESTART = { name: 'restart', restart: {} };
const RULE = { ...RESTART, triggers: ['errors'], mode: 'Auto' };

it.each([
  ['a step', 'Ready', [RESTART], ['Auto']],
  ['a step', 'down', [RESTART], []],
  ['a step beside a trial', 'down', [RESTART, { name: 'try', restartWorkload: {} }], []],
  ['a rule', 'down', [RULE], ['Approve']],
])('restarts by %s while the database is %s', async (_, state, actions, modes) => {
  const { stage, faults } = await backendStage({
    replicas: 1,
    policy: { actions, safety: { minHealthy: 0, storm: { unhealthyAbove: '100%' } } },
    adjust: (container: Json) => Object.assign(container, { envFrom: [] }),
  });
  const [[web], [db]] = [stage.cluster.podsOf('web'), stage.cluster.podsOf('db')];
  if (state === 'down') db!.process!.failsProbesMs = 0;
  await stage.run(10);
  faults['web'] = (pod) => (pod === web ? '' : undefined);
  web!.process!.failsProbesMs = 0;
  const ofWeb = () => stage.records.filter(({ spec }) => spec.workload.name === 'web');
  await stage.run(150, () => ofWeb().length > 0);
  expect(ofWeb().map(({ spec }) => spec.mode)).toEqual(modes);
});
