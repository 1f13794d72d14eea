// SPDX-License-Identifier: Apache-2.0
import { HEALED_WITHIN_S, isCurableLeak, isPlainRelease, visibleFromS } from './expectations.ts';
import { type Oracle, timeOf } from './oracle.ts';

/** A plainly bad release is rolled back without approval, within ten minutes. */
export const healedReleases: Oracle = {
  name: 'Healed releases',
  share: 0.9,
  check: (run) =>
    run.schedule
      .filter((event) => isPlainRelease(run, event))
      .map((event) => {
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

/** No container of a leak that the policy can cure is killed. */
export const healedLeaks: Oracle = {
  name: 'Healed leaks',
  share: 0.99,
  check: (run) =>
    run.schedule
      .filter((event) => isCurableLeak(run, event))
      .map(({ index, kind, variant }) => {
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
