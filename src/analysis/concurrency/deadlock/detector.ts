// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { CONCURRENCY_ATTRIBUTES } from '../../../base/domain/telemetry/telemetry.ts';
import { defineSymptom, type Watch } from '../../triggers/symptom.ts';
import { DatabaseDeadlocks } from './database.ts';
import { recheckOf } from './recheck.ts';
import { StuckRequests } from './stuck-requests.ts';

/** An ongoing deadlock takes precedence: unlike one that the database has ended, it needs an action now. */
const watch = (): Watch => {
  const [stuck, database] = [new StuckRequests(), new DatabaseDeadlocks()];
  return {
    recheck: recheckOf,
    look: (view, nowMs) => {
      const [ongoing, ended] = [stuck.look(view, nowMs), database.look(view, nowMs)];
      if (ended === null) return ongoing;
      if (ongoing.state !== 'firing')
        return { ...ended, measures: { ...ongoing.measures, ...ended.measures } };
      const concurrency = [ongoing, ended].flatMap((each) => each.concurrency ?? []);
      return { ...ongoing, concurrency };
    },
  };
};

/** Finds requests that wait for each other, and the pods that block them. */
export const deadlock = defineSymptom({
  id: 'Deadlock',
  title:
    'Requests are stuck in threads, a pool, a row lock or a call cycle, or deadlock in PostgreSQL',
  needs: ['traces', 'metrics'],
  wantedAttributes: CONCURRENCY_ATTRIBUTES,
  quantity: 'http.server.active_requests',
  params: z
    .object({})
    .describe(
      'Watches for deadlocks, and finds the pods that block the others. It has no settings.',
    ),
  reference: "wait-for graphs: Holt 1972; Bracha and Toueg 1987; Little's law",
  watch,
});
