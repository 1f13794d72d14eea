// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { projectFiles } from '../../docs/markdown.ts';
import { startInBackground } from '../../runner/background.ts';
import { PLACES, suiteOf, TEST_FILE } from '../../runner/suites.ts';

it.each([
  ['unit/new', 'test'],
  ['unit/cli/backtest', 'test-loop'],
  ['contract/loop/new', 'test-loop'],
  ['contract/change/unhindered', 'test'],
  ['contract/api/new.live', 'test-live'],
  ['cluster/new', 'test-live'],
  ['unit/new.long', 'test-long'],
])('%s belongs to `make %s`', (name, suite) => {
  expect(suiteOf(`test/${name}.test.ts`)).toBe(suite);
});

it('the suites name no test that has moved', () => {
  const files = projectFiles(TEST_FILE);
  const starts = Object.values(PLACES).flat();
  expect(starts.filter((start) => !files.some((file) => file.startsWith(`test/${start}`)))).toEqual(
    [],
  );
});

it.each([
  ['exit 0', true],
  ['exit 1', false],
  ['kill $$', false],
])('a run in the background that ends with `%s` has passed: %s', async (script, hasPassed) => {
  expect(await startInBackground(['sh', '-c', script])()).toBe(hasPassed);
});
