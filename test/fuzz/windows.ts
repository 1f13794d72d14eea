// SPDX-License-Identifier: Apache-2.0
/** Maintenance windows as users write them, with a bias towards days that are rare or do not exist. */
import * as fc from 'fast-check';

const field = (min: number, max: number, ...special: string[]): fc.Arbitrary<string> => {
  const value = fc.integer({ min, max });
  const range = fc.tuple(value, value).map((ends) => ends.toSorted((a, b) => a - b).join('-'));
  const step = fc.integer({ min: 1, max: max - min });
  const part = fc.oneof(
    value.map(String),
    range,
    step.map((each) => `*/${each}`),
    fc.tuple(range, step).map((each) => each.join('/')),
    fc.constantFrom(...special),
  );
  const parts = fc.array(part, { minLength: 1, maxLength: 2 }).map((each) => each.join(','));
  return fc.oneof(fc.constant('*'), fc.constantFrom(...special), parts);
};

const minute = field(0, 59, '0', '15', '30');
const hour = field(0, 23, '0', '1', '2', '3', '23');
const days = fc.oneof(
  fc.constantFrom('* * *', '* * *', '30 2 *', '31 2,4,6,9,11 *', '29 2 *', '31W 2 *', '* 3 0L'),
  fc
    .tuple(
      field(1, 31, '29', '30', '31', 'L', 'LW', '1W', '15W', '31W'),
      field(1, 12, '2', 'FEB', 'MAR-OCT'),
      field(0, 7, '0L', '5L', 'MON-FRI', 'SAT-SUN'),
    )
    .map((each) => each.join(' ')),
);

/** A valid schedule. */
const schedule = fc.tuple(minute, hour, days).map((each) => each.join(' '));

const window = fc.record({
  kind: fc.constantFrom('deny', 'deny', 'allow'),
  schedule: fc.oneof(schedule, fc.constantFrom('0 0 30 2 *', '* * * * *', '*/30 2 * 3 0L')),
  duration: fc.constantFrom('1m', '1h', '24h', '744h'),
  timeZone: fc.constantFrom(
    'UTC',
    ...Intl.supportedValuesOf('timeZone').filter((_, at) => at % 20 === 0),
  ),
});

/** A window that never ends makes the search for an opening go on to its limit. */
const ALWAYS = { kind: 'deny', schedule: '0 0 * * *', duration: '24h', timeZone: 'UTC' };

/** `spec.windows`, often with one window many times. */
export const windows = fc
  .tuple(
    fc.constantFrom([], [ALWAYS]),
    fc.oneof(
      fc.array(window, { minLength: 1, maxLength: 15, size: 'max' }),
      window.map((each) => Array.from({ length: 15 }, () => each)),
    ),
  )
  .map((lists) => lists.flat().map((each, index) => ({ ...each, name: `w${index}` })));
