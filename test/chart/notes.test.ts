// SPDX-License-Identifier: Apache-2.0
// What Helm prints after an installation.
import { expect, it } from 'vitest';
import { textOf } from '../docs/markdown.ts';
import { CHART, helm, NAMESPACE } from './helm.ts';

const notesWith = async (values: string): Promise<string> => {
  const flags = ['-n', NAMESPACE, '--dry-run=client', `--set=crds.enabled=false,${values}`];
  const { code, stdout, stderr } = await helm(['install', 'homeostat', CHART, ...flags]);
  expect(code, stderr).toBe(0);
  return stdout.slice(stdout.indexOf('\nNOTES:'));
};

it.each(['Auto', 'DryRun'])('warns if `offerFixes` acts without approval: %s', async (mode) => {
  const notes = await notesWith(`offerFixes=true,recommendedPolicy.mode=${mode}`);
  expect(/WARNING.*offerFixes/.test(notes)).toBe(mode === 'Auto');
});

it.each(['DryRun', 'Approve', 'Auto'])(
  "gives the README's command, unless that would make more automatic: %s",
  async (mode) => {
    const [command] = /^helm upgrade .*/m.exec(textOf('README.md')) ?? [];
    const notes = await notesWith(`recommendedPolicy.mode=${mode}`);
    expect(notes.includes(`${command}\n`)).toBe(mode !== 'Auto');
  },
);
