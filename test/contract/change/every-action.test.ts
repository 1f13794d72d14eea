// SPDX-License-Identifier: Apache-2.0
// Every action against every guard, through the whole operator on a virtual clock.

import { describe, expect, it } from 'vitest';
import { guardedActions } from '../../../src/control/registered.ts';
import { isExempt } from '../../../src/control/safety/guard-table.ts';
import { guards } from '../../../src/control/safety/guards/index.ts';
import type { Fixture } from './fixture.ts';
import { FIXTURES } from './fixtures/index.ts';
import { NOT_COVERED, SCENARIOS } from './matrix.ts';
import type { Scenario } from './scenario.ts';
import { Trial } from './trial.ts';

const isListed = (
  cells: Readonly<Partial<Record<string, readonly string[]>>>,
  title: string,
  { action, name }: Fixture,
): boolean => cells[title]?.some((each) => each === action || each === name) === true;

const expectationOf = (fixture: Fixture, concern: string, title: string) => {
  const action = guardedActions.find(({ id }) => id === fixture.action)!;
  const guard = guards.find(({ id }) => id === concern)?.id;
  // A rejection is enforced by the approval step, which no action is exempt from.
  if (guard !== undefined && guard !== 'notRejected' && isExempt(action, guard)) return 'exempt';
  return isListed(NOT_COVERED, title, fixture) ? 'not covered' : 'applies';
};

for (const fixture of Object.values(FIXTURES).flat()) {
  describe(fixture.name, () => {
    const runs = new Map<Scenario['run'], Promise<object>>();

    for (const [concern, scenarios] of Object.entries(SCENARIOS)) {
      for (const [title, { run, enforced, ignored }] of Object.entries(scenarios)) {
        const expectation = expectationOf(fixture, concern, title);
        it(`${concern}: ${title} (${expectation})`, async () => {
          if (!runs.has(run)) runs.set(run, Trial.run(fixture, run));
          const observed = await runs.get(run);
          expect(observed).toMatchObject(expectation === 'applies' ? enforced(fixture) : ignored);
        });
      }
    }
  });
}
