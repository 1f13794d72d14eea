// SPDX-License-Identifier: Apache-2.0
import type { Contestant } from '../../offline/simulate/autoscale.ts';
import type { Page } from '../page.ts';
import { type Settings, settingsText } from './settings.ts';

/** Prints what a simulation rests on, and how each autoscaler did. */
export const printScores = (
  page: Page,
  settings: Settings,
  contestants: readonly Contestant[],
): void => {
  for (const line of settingsText(settings)) page.line(line);
  page.table(
    ['', 'TOO SLOW', 'POD-HOURS', 'CHANGES', 'REVERSALS IN 10 MIN'],
    contestants.map(({ name, score }) => [
      { strong: name },
      `${((100 * score.violatedSeconds) / score.seconds).toFixed(2)} % of the time`,
      score.podHours.toFixed(1),
      String(score.changes),
      String(score.flaps),
    ]),
  );
};
