// SPDX-License-Identifier: Apache-2.0
/** The analysis and the control loop produce exactly what test/golden/expected says. CONTRIBUTING.md says when to update it. */

import { readdirSync } from 'node:fs';
import { expect, it } from 'vitest';
import { WORSE } from '../../src/analysis/symptoms/excess.ts';
import { CASES, SHORT } from '../golden/cases.ts';
import { differences, EXPECTED, expectedOf, parseGolden } from '../golden/compare.ts';
import { DETECTOR_IDS } from '../golden/detectors.ts';
import { errors } from '../golden/generated-cases.ts';
import { episodeCase, episodeNamed } from '../golden/healing-cases.ts';
import { QUERY_KINDS } from '../golden/queries.ts';
import { record } from '../golden/record.ts';

it.each(SHORT)('%s gives its golden output', async (name) => {
  const outputs = await record(CASES.find((each) => each.name === name)!);
  expect(differences(expectedOf(name), outputs.text())).toEqual([]);
});

it('a threshold that is one percentage point higher is noticed, in the sections that it affects', async () => {
  const outputs = await record(errors({ minIncreasePercent: WORSE.errorPercent + 1 }));
  const sections = differences(expectedOf('errors'), outputs.text()).map(
    (line) => line.split(':')[0],
  );
  expect(sections).toEqual(expect.arrayContaining(['evidence/ErrorRate', 'query/symptom']));
  expect(sections).not.toContain('query/red');
});

it('an approval that comes one second later is noticed', async () => {
  const outputs = await record(episodeCase('x', { ...episodeNamed('cpu-limit'), approverS: 21 }));
  expect(differences(expectedOf('heal-cpu-limit'), outputs.text())).not.toEqual([]);
});

it('each case has a golden file, and together they have every query and every detector firing', () => {
  expect(readdirSync(EXPECTED).sort()).toEqual(CASES.map(({ name }) => `${name}.txt`).sort());
  const files = CASES.map(({ name }) => parseGolden(expectedOf(name)));
  const sections = new Set(files.flatMap((file) => [...file.sections.keys()]));
  const decisions = files.flatMap((file) => file.decisions).join('\n');
  expect(QUERY_KINDS.filter((kind) => !sections.has(`query/${kind}`))).toEqual([]);
  expect(DETECTOR_IDS.filter((id) => !decisions.includes(` ${id} fires`))).toEqual([]);
});
