// SPDX-License-Identifier: Apache-2.0

import { z } from 'zod';
import type { UnixMs } from '../../../domain/clock.ts';
import type { RecordedFault } from '../../../domain/open-fault.ts';
import { CONCURRENCY_ATTRIBUTES } from '../../../domain/telemetry.ts';
import { observedFor } from '../../symptoms/rechecks.ts';
import {
  defineSymptom,
  type Finding,
  type Recheck,
  type Watch,
  type WorkloadView,
} from '../../triggers/symptom.ts';
import { ConcurrencyBook } from '../observation/observation-store.ts';
import { NO_STATEMENTS, StatementReader } from '../statement-reader.ts';
import { Overlaps, REPORTED_MS } from './overlaps.ts';
import { findingOf } from './report.ts';

class RaceWatch implements Watch {
  readonly #reader = new StatementReader();
  readonly #overlaps = new Overlaps();

  recheck({ classification }: RecordedFault): Recheck | null {
    return classification === 'lost-update' ? observedFor(REPORTED_MS) : null;
  }

  look(view: WorkloadView, nowMs: UnixMs): Finding {
    const observation = view.use(ConcurrencyBook).read(view.workload, nowMs);
    const skewMs = (a: string, b: string): number =>
      view.use(ConcurrencyBook).clocks.skewMs(a, b, nowMs);
    for (const request of this.#reader.next(observation, nowMs))
      this.#overlaps.take(request, skewMs, nowMs);
    const races = this.#overlaps.races(nowMs);
    const seen = this.#reader.seen(nowMs);
    if (seen === null) return NO_STATEMENTS;
    const concurrency = races.map((each) =>
      findingOf(each, {
        isSampled: observation.isSampled,
        podNames: new Map(view.containers.map(({ ref }) => [ref.pod.uid, ref.pod.name])),
        isClockKnown: (podUid) => view.use(ConcurrencyBook).clocks.offsetMs(podUid, nowMs) !== null,
      }),
    );
    const [[worst], [finding]] = [races, concurrency];
    if (worst === undefined || finding === undefined) {
      return { state: 'fine', summary: 'no unguarded updates of one row overlapped', seen };
    }
    const { first, second } = worst.example;
    const others = races.length - 1;
    return {
      state: 'firing',
      classification: 'lost-update',
      summary:
        others === 0
          ? finding.summary
          : `${finding.summary}; ${others} more ${others === 1 ? 'route has' : 'routes have'} a race`,
      seen,
      sinceMs: Math.min(...races.map(({ sinceMs }) => sinceMs)),
      traceIds: [first.request.traceId, second.request.traceId],
      measures: { routes: races.length, pairs: races.reduce((sum, { pairs }) => sum + pairs, 0) },
      concurrency,
    };
  }
}

/** Finds lost updates, and checks that two requests pass at once. */
export const race = defineSymptom({
  id: 'Race',
  title: 'Concurrent requests read and then write the same row or key without a guard',
  needs: ['traces'],
  wantedAttributes: CONCURRENCY_ATTRIBUTES,
  quantity: 'db.client.operation.duration',
  params: z
    .object({})
    .describe('Watches for lost updates and check-then-act races. No action follows.'),
  reference:
    'Berenson et al., "A Critique of ANSI SQL Isolation Levels", SIGMOD 1995 (P4, lost update)',
  watch: () => new RaceWatch(),
});
