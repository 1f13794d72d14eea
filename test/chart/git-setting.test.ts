// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { healingPolicySpecSchema } from '../../src/control/registered.ts';
import { at } from '../../src/kubernetes/objects/raw-json.ts';
import { textOf } from '../docs/markdown.ts';
import { template } from './helm.ts';

const render = (...args: readonly string[]) =>
  template(['-s', 'templates/recommended-policy.yaml', '--set=crds.enabled=false', ...args]);

/** Of each rollback and revert step. */
const settingsWith = async (...args: readonly string[]) => {
  const { stdout, stderr } = await render(...args);
  expect(stdout, stderr).not.toBe('');
  return healingPolicySpecSchema
    .parse(parse(stdout).spec)
    .actions.flatMap((step) => at(step, 'rollback') ?? at(step, 'revert') ?? [])
    .map((params) => [at(params, 'git'), at(params, 'pullRequest')]);
};

it.each([
  ['null', [undefined, undefined]],
  ['PullRequest', [undefined, true]],
  ['Suspend', ['Suspend', undefined]],
])('gives both steps the same settings for `git: %s`', async (git, settings) => {
  const values = `--set=offerFixes=true,gitops.existingSecret=git,recommendedPolicy.git=${git}`;
  expect(await settingsWith(values)).toEqual([settings, settings]);
});

it('refuses pull requests without repositories', async () => {
  const { stderr } = await render('--set=offerFixes=true,recommendedPolicy.git=Both');
  expect(stderr).toContain('needs gitops.existingSecret');
});

it.each(['flux', 'argocd'])('renders the whole install for %s', async (tool) => {
  const { spec } = parseAllDocuments(textOf(`examples/${tool}/with-fixes.yaml`))
    .at(-1)!
    .toJS();
  const values = Object.entries(spec.values ?? spec.source.helm.valuesObject).map(
    ([key, value]) => `--set-json=${key}=${JSON.stringify(value)}`,
  );
  expect(await settingsWith(...values)).toEqual(Array(2).fill(['Suspend', true]));
});
