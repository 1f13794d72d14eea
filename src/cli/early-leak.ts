// SPDX-License-Identifier: Apache-2.0
/**
 * A leak that the operator sees, but has no Incident for yet. It comes from `/decisions`: the status of a policy
 * describes only one of its containers, with numbers that can be minutes old.
 */

import { clockText, type Reading } from '../control/incidents/text/time.ts';
import { sentences } from '../control/incidents/text/words.ts';
import { at, listAt, textAt } from '../kubernetes/objects/raw-json.ts';

/** Memory of the other classes, such as a warm-up, is not expected to run out. */
const LEAKS = ['leak', 'leak-per-request', 'staircase'];

const isEarlyLeak = (row: unknown): boolean =>
  textAt(row, 'evidence', 'detector') === 'MemoryLeak' &&
  LEAKS.includes(textAt(row, 'evidence', 'classification')) &&
  at(row, 'evidence', 'firing') === false;

const hasOpenIncident = (row: unknown): boolean =>
  !['', 'Resolved'].includes(textAt(row, 'incident', 'state'));

const oomMs = (row: unknown): number =>
  Number(textAt(row, 'evidence', 'measures', 'ttoMedianTimeToOomMs') || Number.POSITIVE_INFINITY);

/** Describes the container that runs out of memory first. @param workload such as `Deployment/web` */
export const earlyLeakIn = (
  pages: readonly unknown[],
  workload: string,
  reading: Reading,
): readonly string[] =>
  pages
    .flatMap((page) => listAt(page, 'decisions'))
    .filter((row) => textAt(row, 'workload') === workload)
    .filter((row) => isEarlyLeak(row) && !hasOpenIncident(row))
    .toSorted((a, b) => oomMs(a) - oomMs(b))
    .slice(0, 1)
    .map((row) => {
      const time = clockText(Date.parse(textAt(row, 'evidence', 'observedAt')), reading);
      return sentences(
        `policy ${textAt(row, 'policy')} sees a possible leak in pod ${textAt(row, 'pod')}, as of ${time}: ${textAt(row, 'evidence', 'summary')}`,
        'nothing is proposed until the leak is confirmed and the OOM kill is near',
      );
    });
