// SPDX-License-Identifier: Apache-2.0
/** A thread that plays the trials it is sent, one after the other. */
import { parentPort } from 'node:worker_threads';
import { drawCourse } from './course.ts';
import { playCourse } from './product.ts';
import type { Result, Trial } from './trials.ts';

parentPort?.on('message', ({ family, seed }: Trial) => {
  const course = drawCourse(family, seed);
  const { plannedMs, neededMs, evidence } = playCourse(course);
  const { leaks, lengthMs } = course;
  const classification = evidence?.classification ?? '';
  parentPort?.postMessage({
    family,
    seed,
    leaks,
    lengthMs,
    neededMs,
    plannedMs,
    classification,
  } satisfies Result);
});
