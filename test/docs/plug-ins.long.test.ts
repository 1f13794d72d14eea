// SPDX-License-Identifier: Apache-2.0
// The pages that say how to add a detector and an action, followed in one copy of the project.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Followed, followPages } from './followed-pages.ts';

let followed: Followed;
beforeAll(async () => {
  followed = await followPages(['docs/howto/add-a-detector.md', 'docs/howto/add-an-action.md']);
});
afterAll(() => followed?.remove());

it('each adds a folder, a test and its registration, nothing else', () => {
  expect(followed.files).toEqual([
    [
      'src/analysis/new-statement/statement-store.ts',
      'src/analysis/new-statement/detector.ts',
      'src/analysis/new-statement/module.ts',
      'src/analysis/registry.ts',
      'test/unit/analysis/new-statement/detector.test.ts',
    ],
    [
      'src/control/healing/actions/remove-first/action.ts',
      'test/unit/control/healing/actions/remove-first/action.test.ts',
      'src/base/domain/actions/action-traits.ts',
      'src/control/healing/actions/index.ts',
    ],
  ]);
});

it('docs/howto/add-a-detector.md makes a detector that passes its test, the contract suite and the checks', async () => {
  const { output, textOf } = followed;
  // The suites really ran: the test of the page, and the contract suite over the new detector.
  expect(output).toContain('NewStatement > knows the same statements after a restart');
  expect(output).toContain('has a folder and a test for NewStatement');
  expect(await textOf('crds/healingpolicies.homeostat.dev.yaml')).toContain('learnMinutes:');
  expect(await textOf('docs/reference/detectors.md')).toContain('## NewStatement');
});

it('docs/howto/add-an-action.md makes an action that passes its test, the contract suite and the checks', async () => {
  const { output, textOf } = followed;
  expect(output).toContain('removeFirst > sets the cost from the policy, or a low one');
  expect(output).toContain('removeFirst > is carried out to an end');
  for (const kind of ['healingactions', 'healingpolicies']) {
    expect(await textOf(`crds/${kind}.homeostat.dev.yaml`)).toContain('removeFirst:');
  }
  expect(await textOf('docs/reference/actions.md')).toContain('## removeFirst');
});
