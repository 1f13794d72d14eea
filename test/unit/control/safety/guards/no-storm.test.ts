// SPDX-License-Identifier: Apache-2.0
import { describe } from 'vitest';
import { noStorm } from '../../../../../src/control/safety/guards/no-storm.ts';
import {
  afterStorm,
  HOUR,
  having,
  MINUTE,
  plan,
  policy,
  population,
  states,
} from '../valid-input.ts';
import { itJudges } from './expect-verdict.ts';

const of = (healthy: number, total: number, storm: object = {}) =>
  having({ population: population(healthy, total), policy: policy({ safety: { storm } }) });
const ended = (ageMs: number, storm: object = {}) =>
  having({ policy: afterStorm(policy({ safety: { storm } }), 20 * MINUTE, ageMs) });
const undo = (needsApproval: boolean) => ({
  plan: { ...plan, step: { ...plan.step, action: 'rollback' }, needsApproval },
});
const harmless = { predicted: states([3, 3, 4, 3]) };

describe('noStorm', () => {
  itJudges(
    noStorm,
    ['policy', 'population'],
    [
      { when: '40 % are unhealthy', input: of(6, 10), says: 'Pass' },
      {
        when: 'more than 40 % are unhealthy',
        input: of(5, 10),
        says: ['StormActive', '5 of 10', '40%', 'pod sick-0', 'pod sick-4'],
      },
      {
        when: 'an undo runs alone',
        input: { ...of(5, 10), ...undo(false) },
        says: ['StormActive'],
      },
      { when: 'an undo asks', input: { ...of(5, 10), ...undo(true) }, says: 'Pass' },
      {
        when: 'a restart asks',
        input: { ...of(5, 10), plan: { ...plan, needsApproval: true } },
        says: ['StormActive'],
      },
      { when: 'all are unhealthy', input: of(0, 3), says: ['StormActive', '3 of 3'] },
      { when: 'one pod of two is unhealthy', input: of(1, 2), says: 'Pass' },
      {
        when: 'none may be unhealthy and one is',
        input: of(9, 10, { unhealthyAbove: 0 }),
        says: ['StormActive'],
      },
      {
        when: 'they have been unhealthy for ten minutes',
        input: having({ population: population(2, 4, 10 * MINUTE) }),
        says: 'Pass',
      },
      {
        when: 'their node was lost half an hour ago',
        input: having({ population: population(2, 4, HOUR / 2, true), ...harmless }),
        says: ['StormActive'],
      },
      {
        when: 'a node is lost during a storm that is too old to block',
        input: having({
          population: population(2, 4, 0, true),
          policy: afterStorm(policy(), 5 * HOUR),
        }),
        says: ['StormActive'],
      },
      {
        when: 'a leak is cured without loss during the cooldown',
        input: having(harmless, ended(MINUTE)),
        says: 'Pass',
      },
      {
        when: 'the storm is not yet stored as ended',
        input: having({ policy: afterStorm(policy(), MINUTE) }),
        says: ['StormActive'],
      },
      { when: 'the policy bears more', input: of(5, 10, { unhealthyAbove: '50%' }), says: 'Pass' },
      {
        when: 'two may be unhealthy and are',
        input: of(8, 10, { unhealthyAbove: 2 }),
        says: 'Pass',
      },
      {
        when: 'two may be unhealthy and three are',
        input: of(7, 10, { unhealthyAbove: 2 }),
        says: ['StormActive', '3 of 10'],
      },
      {
        when: 'one in text may be unhealthy and two are',
        input: of(8, 10, { unhealthyAbove: '1' }),
        says: ['StormActive'],
      },
      { when: 'there is no pod at all', input: of(0, 0), says: ['Unknown', '0 of 0'] },
      { when: 'more pods are healthy than exist', input: of(4, 3), says: ['Unknown', '4 of 3'] },
      { when: 'the numbers are none', input: of(Number.NaN, 3), says: ['Unknown'] },
      { when: 'the last storm ended five minutes ago', input: ended(5 * MINUTE), says: 'Pass' },
      {
        when: 'the last storm ended less than five minutes ago',
        input: ended(5 * MINUTE - 1),
        says: ['StormActive', 'spec.safety.storm.cooldown', '5m'],
      },
      {
        when: 'the policy waits longer after a storm',
        input: ended(5 * MINUTE, { cooldown: '6m' }),
        says: ['StormActive', '6m'],
      },
      {
        when: 'the end of the storm lies in the future',
        input: ended(-MINUTE),
        says: ['StormActive'],
      },
    ],
  );
});
