// SPDX-License-Identifier: Apache-2.0
// The chart still takes the values that the manual of the last release shows.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { MANUAL, MANUAL_DOCUMENTS, manualCommands } from '../fixtures/released/manual.ts';
import { template } from './helm.ts';

const SHOWN_VALUES = ['image', 'queries', 'shards', 'console', 'declaredMetrics'];

/** Some snippets add to the values of the shared console, as the manual's `--reuse-values` does. */
const CONSOLE =
  '--set=console.url=https://console.test,console.oidc.issuer=https://login.test,console.oidc.clientID=homeostat';

const files = MANUAL_DOCUMENTS.filter(
  ({ where, value }) => where.endsWith('-values.yaml') || SHOWN_VALUES.some((key) => key in value),
).map(({ where, value }, index) => {
  const path = join(MANUAL, `values-${index}.json`);
  writeFileSync(path, JSON.stringify(value));
  return { where, args: ['-f', path, CONSOLE] };
});

const commands = manualCommands(/helm (?:upgrade|template)/)
  .map((argv) => argv.filter((_, index) => argv[index - 1] === '--set').join(','))
  .filter((settings) => settings !== '');

it.each(files)('renders the values in $where', async ({ args }) => {
  expect(await template(args)).toMatchObject({ code: 0, stderr: '' });
});

it.each([...new Set(commands)])('renders --set %s', async (settings) => {
  expect(await template([CONSOLE, '--set', settings])).toMatchObject({ code: 0, stderr: '' });
});
