// SPDX-License-Identifier: Apache-2.0
/** Waivers through the whole loop. Those that need traffic are in soak/waivers.test.ts. */
import { expect, it } from 'vitest';
import { BINDINGS, installWaivers, PLACE } from '../../model/people.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { configMap, deployment, installed, upgrade } from './chart-stage.ts';
import { BAD, GOOD, ours, type RevertStage } from './revert-stage.ts';

const prepare = ({ server }: RevertStage) => installWaivers(server);

const chart = (value: string, type: string): readonly Json[] => {
  const settings = configMap('api', { URL: value });
  const api = deployment('api', '1', [settings]);
  if (type === 'Recreate') api.spec.strategy = { type };
  return [settings, api];
};

const badUpgrade = async ({ type = 'Recreate', ...options }: Json = {}) => {
  const actions = [{ name: 'undo', revert: { healthyFor: '20s' }, waive: ['UndoesDeploy'] }];
  const stage = await installed(chart(GOOD, type), { prepare, policy: { actions }, ...options });
  return upgrade(stage, chart(BAD, type)).run(180, () => stage.action);
};

it('undoes an upgrade whose new pod crashes, says so, and asks when it is repeated', async () => {
  const stage = await badUpgrade();
  await stage.run(900);
  expect(stage.records).toMatchObject([
    {
      spec: { mode: 'Auto', approvalCase: { reasons: [], waived: ['UndoesDeploy'] } },
      status: { phase: 'Succeeded' },
    },
  ]);
  for (const shown of [stage.incident, stage.messages.at(-1)])
    expect(JSON.stringify(shown)).toContain('waive: [UndoesDeploy]');
  await upgrade(stage, chart(BAD, 'Recreate')).asked();
  expect(stage.records.at(-1).spec.approvalCase.reasons).toContain('ChangeRepeated');
});

it('withdraws its request once the new pod has had its time to start', async () => {
  const stage = await badUpgrade({ type: 'RollingUpdate' });
  await stage.run(600, () => stage.action.phase === 'Succeeded');
  expect(stage.records.map(({ spec, status }) => [spec.mode, status.phase])).toEqual([
    ['Approve', 'Blocked'],
    ['Auto', 'Succeeded'],
  ]);
});

it('keeps asking without the admission policy', async () => {
  const stage = await (await badUpgrade({ prepare: undefined })).run(60);
  expect(stage.records).toMatchObject([
    {
      spec: { approvalCase: { reasons: ['UndoesDeploy', 'WaiverUnchecked'] } },
      status: { phase: 'AwaitingApproval' },
    },
  ]);
});

it.each([
  ['nothing', () => undefined, 'AwaitingApproval'],
  ['a guess', () => 'true', 'AwaitingApproval'],
  ["the binding's uid", (uid: string) => uid, 'Succeeded'],
])(
  'with a waiver that is older than the admission policy, confirmed by %s',
  async (_, confirmationOf, phase) => {
    let uid = '';
    const prepareOlder = ({ server, clock }: RevertStage) => {
      installWaivers(server);
      uid = server.find(BINDINGS, { name: `${PLACE.name}-waivers` })!.metadata.uid;
      const confirmation = confirmationOf(uid);
      for (const each of server.all(ours('healingpolicies')))
        server.update(ours('healingpolicies'), each.metadata, ({ metadata }) => {
          Object.assign(metadata, {
            creationTimestamp: new Date(clock.wallMs() - 60_000).toISOString(),
            ...(confirmation && {
              annotations: { 'homeostat.dev/waivers-confirmed': confirmation },
            }),
          });
        });
    };
    const stage = await badUpgrade({ prepare: prepareOlder });
    await stage.run(120, () => stage.action.phase === 'Succeeded');
    const [{ spec, status }] = stage.records as [Json];
    expect(status.phase).toBe(phase);
    if (phase === 'Succeeded') return;
    expect(spec.approvalCase.reasons).toEqual(['UndoesDeploy', 'WaiverUnchecked']);
    expect(spec.approvalReason).toContain(`homeostat.dev/waivers-confirmed=${uid}`);
  },
);
