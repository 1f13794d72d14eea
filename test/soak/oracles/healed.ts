// SPDX-License-Identifier: Apache-2.0
import {
  HEALED_WITHIN_S,
  isPlainLeakIn,
  isPlainRelease,
  visibleFromS,
  whyIncurable,
} from './expectations.ts';
import { type Check, type Oracle, type Run, timeOf } from './oracle.ts';
import type { Scheduled } from './schedule.ts';

/** A fault that the policy cannot cure is counted apart, whatever became of it. */
const checkEach = (
  run: Run,
  isPlain: typeof isPlainRelease,
  check: (event: Scheduled) => Check,
): readonly Check[] =>
  run.schedule
    .filter((event) => isPlain(run, event))
    .map((event) => {
      const about = whyIncurable(run, event);
      const message = `the ${event.kind} of ${event.service} at ${timeOf(event.atS)} is ${about}`;
      if (about !== null) return { about, result: 'apart', message };
      const cure = run.recorder.actions.find(
        ({ isAutomatic, ends }) => isAutomatic && ends.includes(event.index),
      );
      return { ...check(event), ...(cure && { afterS: cure.atS - event.atS }) };
    });

/** A plainly bad release is rolled back without approval, within ten minutes. */
export const healedReleases: Oracle = {
  name: 'Healed releases',
  share: 0.9,
  check: (run) =>
    checkEach(run, isPlainRelease, (event) => {
      const isHealed = run.recorder.actions.some(
        ({ type, isAutomatic, ends, atS }) =>
          type === 'rollback' &&
          isAutomatic &&
          ends.includes(event.index) &&
          atS <= visibleFromS(event) + HEALED_WITHIN_S,
      );
      return {
        about: event.variant,
        result: isHealed ? 'passed' : 'failed',
        message: `the plainly bad release of ${event.service} at ${timeOf(event.atS)} was not rolled back without approval`,
      };
    }),
};

const isPlainLeak: typeof isPlainRelease = (plan, event) => isPlainLeakIn('Auto', plan, event);

/** No container of a plain leak is killed. */
export const healedLeaks: Oracle = {
  name: 'Healed leaks',
  share: 0.99,
  check: (run) =>
    checkEach(run, isPlainLeak, ({ index, kind, variant }) => {
      const kill = run.world.kills.find(({ events }) => events.includes(index));
      return {
        about: `${kind} ${variant}`,
        result: kill === undefined ? 'passed' : 'failed',
        message:
          kill === undefined
            ? ''
            : `the leaking pod ${kill.pod} was OOM-killed at ${timeOf(kill.atS)}`,
      };
    }),
};
