// SPDX-License-Identifier: Apache-2.0
import {
  HEALED_WITHIN_S,
  isLeak,
  visibleFromS,
  whyHardLeak,
  whyHardRelease,
} from './expectations.ts';
import { type Check, type Oracle, type Run, resultOf, timeOf } from './oracle.ts';
import type { Scheduled } from './schedule.ts';

const curesOf = ({ recorder }: Run, { index }: Scheduled) =>
  recorder.actions.filter(({ isAutomatic, ends }) => isAutomatic && ends.includes(index));

/** A bad release is rolled back without approval, within ten minutes. */
export const healedReleases: Oracle = {
  name: 'Healed releases',
  share: 0.9,
  check: (run) =>
    run.schedule
      .filter(({ kind }) => kind === 'bad-release')
      .map((event) => {
        const cure = curesOf(run, event).find(({ type }) => type === 'rollback');
        const isHealed = cure !== undefined && cure.atS <= visibleFromS(event) + HEALED_WITHIN_S;
        return {
          about: event.variant,
          ...resultOf(isHealed, whyHardRelease(run, event)),
          message: `the bad release of ${event.service} at ${timeOf(event.atS)} was not rolled back without approval`,
          ...(cure && { afterS: cure.atS - event.atS }),
        };
      }),
};

const checkLeak = (run: Run, event: Scheduled): Check => {
  const { index, kind, variant, service, atS, killS } = event;
  const about = `${kind} ${variant}`;
  const kill = run.world.kills.find(({ events }) => events.includes(index));
  if (kill === undefined && killS === Infinity) {
    const message = `the leak of ${service} at ${timeOf(atS)} kills nothing without the operator either`;
    return { about, result: 'unchecked', part: 'ends before the limit', message };
  }
  const [cure] = curesOf(run, event);
  return {
    about,
    ...resultOf(kill === undefined, whyHardLeak(run, event)),
    message: kill ? `the leaking pod ${kill.pod} was OOM-killed at ${timeOf(kill.atS)}` : '',
    ...(cure && { afterS: cure.atS - atS }),
  };
};

/** No leaking container is killed. */
export const healedLeaks: Oracle = {
  name: 'Healed leaks',
  share: 0.99,
  check: (run) => run.schedule.filter(isLeak).map((event) => checkLeak(run, event)),
};
