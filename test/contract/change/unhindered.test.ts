// SPDX-License-Identifier: Apache-2.0
// Every action once, from the fault to the change, through the whole operator on a virtual clock.
import { expect, it } from 'vitest';
import { controlOf } from './control.ts';
import { FIXTURES } from './fixtures/index.ts';

it.each(Object.values(FIXTURES).flat())(
  '$name is recorded and then sent once when nothing is in its way',
  async (fixture) => {
    expect(await controlOf(fixture)).toMatchObject({ wasRecordedFirst: true, sent: 1 });
  },
);
