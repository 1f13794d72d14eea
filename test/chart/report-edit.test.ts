// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { trackRecordReport } from '../../src/console/views/track-record.ts';
import { healingPolicySpecSchema } from '../../src/control/registered.ts';
import { MONTH, recordOf } from '../fixtures/console/track-record.ts';
import { template } from './helm.ts';

const policyWith = async (values: object) => {
  const recommendedPolicy = JSON.stringify(values);
  const flags = [
    '--set',
    'crds.enabled=false,offerFixes=true',
    '--set-json',
    `recommendedPolicy=${recommendedPolicy}`,
  ];
  return parse((await template(['-s', 'templates/recommended-policy.yaml', ...flags])).stdout);
};

it('renders a valid policy with the waiver from the values that report prints', async () => {
  const values = { mode: 'Approve', waive: ['RaisesMemory'] };
  const policy = await policyWith(values);
  const records = [recordOf('shop', `${policy.kind}/${policy.metadata.name}`)];
  const [advice] = trackRecordReport({ ...MONTH, policies: [policy], records }).advice;
  const { spec } = await policyWith({
    ...values,
    ...parse(advice!.waiverEdit!.yaml).recommendedPolicy,
  });
  const { mode, actions } = healingPolicySpecSchema.parse(spec);
  expect([mode, ...actions.map((step) => [step.name, step.mode, step.waive])]).toEqual([
    'Auto',
    ['back', 'Approve', undefined],
    ['restart', 'Auto', undefined],
    ['room', 'Approve', undefined],
    ['undo', 'Auto', ['UndoesDeploy']],
    ['try-more', 'Approve', ['RaisesMemory']],
    ['try-restart', 'Approve', undefined],
  ]);
});
