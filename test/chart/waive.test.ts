// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { WAIVABLE_REASONS } from '../../src/base/domain/reasons/approval.ts';
import { template } from './helm.ts';

const render = (reasons: readonly string[]) =>
  template([
    '-s',
    'templates/recommended-policy.yaml',
    '--set',
    `crds.enabled=false,recommendedPolicy.waive={${reasons}}`,
  ]);

it('gives each waiver to the step that has its reason', async () => {
  const { actions } = parse((await render(WAIVABLE_REASONS)).stdout).spec;
  expect(actions.filter((step: object) => 'waive' in step)).toMatchObject([
    { name: 'undo', waive: ['UndoesDeploy', 'NotSideBySide'] },
    { name: 'try-more', waive: ['RaisesMemory'] },
    { name: 'try-restart', waive: ['TrialRestart'] },
  ]);
});

it('refuses a reason that cannot be waived', async () => {
  expect(await render(['DataAtRisk'])).toMatchObject({ code: 1 });
});
