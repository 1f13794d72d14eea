// SPDX-License-Identifier: Apache-2.0
import { afterEach, describe, expect, it } from 'vitest';
import { compile, evaluate } from '../../../../src/control/expression/expression.ts';

const zoneOfMachine = process.env['TZ'];

afterEach(() => {
  if (zoneOfMachine === undefined) delete process.env['TZ'];
  else process.env['TZ'] = zoneOfMachine;
});

const judged = (text: string) => {
  const { program, faults } = compile(text, {});
  return program === undefined ? faults : evaluate(program, {});
};

describe('the parts of a time', () => {
  it('are the same wherever the operator runs', () => {
    // The night on which clocks in Berlin go from 2 to 3.
    const time = "timestamp('2026-03-29T02:30:00Z')";
    for (const zone of ['UTC', 'Europe/Berlin', 'America/New_York']) {
      process.env['TZ'] = zone;
      expect(judged(`${time}.getHours() == 2 && ${time}.getDayOfYear() == 87`)).toEqual({
        kind: 'true',
      });
    }
  });

  it('follow the zone that is asked for', () => {
    const time = "timestamp('2026-03-29T02:30:00Z')";
    expect(judged(`${time}.getHours('Europe/Berlin') == 4`)).toEqual({ kind: 'true' });
    expect(judged(`${time}.getHours('-05:30') == 21`)).toEqual({ kind: 'true' });
    expect(judged(`${time}.getDate('America/New_York') == 28`)).toEqual({ kind: 'true' });
    expect(judged(`${time}.getHours('Mars/Olympus') == 4`)).toMatchObject({ kind: 'fault' });
  });
});
