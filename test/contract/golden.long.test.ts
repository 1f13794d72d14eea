// SPDX-License-Identifier: Apache-2.0
/** The cases that golden.test.ts leaves out. */
import { expect, it } from 'vitest';
import { CASES, SHORT } from '../golden/cases.ts';
import { differences, expectedOf } from '../golden/compare.ts';
import { record } from '../golden/record.ts';

it.each(CASES.filter(({ name }) => !SHORT.includes(name)))(
  '$name gives its golden output',
  async (each) => {
    expect(differences(expectedOf(each.name), (await record(each)).text())).toEqual([]);
  },
);
