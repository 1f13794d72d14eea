// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { known } from '../../../../../src/base/domain/actions/fact.ts';
import { notInhibited } from '../../../../../src/control/safety/guards/not-inhibited.ts';
import { causeAt } from '../../../../model/disturbances.ts';
import { having, MINUTE, NOW, states, valid } from '../valid-input.ts';

const [web, db] = [
  { name: 'web', workload: valid.plan.target.workload },
  { name: 'db', workload: null },
];

it.each([
  ['a victim', causeAt([db, web]), 'restart', 'Refuse'],
  ['the victim of a guess', { ...causeAt([db, web]), isConfirmed: false }, 'restart', 'Pass'],
  ['the cause', causeAt([web]), 'restart', 'Pass'],
])('notInhibited: %s', (_, found, action, kind) => {
  const plan = { ...valid.plan, step: { ...valid.plan.step, action } };
  expect(notInhibited.check({ ...valid, plan, cause: known(found, 0, '') }).kind).toBe(kind);
});

it('lets the leak of a victim wait for ten minutes at most, unless its cure costs a ready replica', () => {
  const lasting = (minutes: number, ready: readonly number[]) => {
    const found = { ...causeAt([db, web]), onsetMs: NOW - minutes * MINUTE };
    const input = having({ predicted: states(ready) });
    return notInhibited.check({ ...input, cause: known(found, 0, '') });
  };
  expect(lasting(9, [1, 2, 1])).toMatchObject({ reason: 'Inhibited', againInMs: MINUTE });
  expect(lasting(10, [1, 2, 1])).toEqual({ kind: 'Pass' });
  expect(lasting(600, [3, 2, 3])).toMatchObject({ reason: 'Inhibited' });
});
