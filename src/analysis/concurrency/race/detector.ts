// SPDX-License-Identifier: Apache-2.0

import { z } from 'zod';
import type { RecordedFault } from '../../../base/domain/diagnosis/open-fault.ts';
import type { ConcurrencyFinding } from '../../../base/domain/evidence/concurrency.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { CONCURRENCY_ATTRIBUTES } from '../../../base/domain/telemetry/telemetry.ts';
import { counted } from '../../../base/domain/text/format.ts';
import { observedFor } from '../../symptoms/rechecks.ts';
import {
  defineSymptom,
  type Finding,
  type Recheck,
  type Watch,
  type WorkloadView,
} from '../../triggers/symptom.ts';
import { ObservationStore } from '../observation/observation-store.ts';
import type { DatabaseStep } from '../observation/observed.ts';
import { interleavingOf } from '../request-order.ts';
import { NO_STATEMENTS, StatementReader } from '../statement-reader.ts';
import { Overlaps, REPORTED_MS, type RouteRace } from './overlaps.ts';

const REMEDIES = {
  update: [
    'Let the database compute the value, as in SET n = n + 1.',
    'Read the row with SELECT ... FOR UPDATE in the transaction that writes it. A transaction alone does not help.',
    'Add a version column to the WHERE clause, and retry if no row was changed.',
  ],
  insert: [
    'Add a unique constraint on the columns that are checked, and handle its violation.',
    'Check and insert under an advisory lock, or in a SERIALIZABLE transaction that is retried.',
  ],
  redis: [
    'Use one command that changes the value, such as INCR or SET NX, or a script.',
    'WATCH the key before reading it, write it in MULTI and EXEC, and retry if that fails.',
  ],
} as const;

const kindOf = ({ form }: DatabaseStep): keyof typeof REMEDIES => {
  if (form.tables.length === 0) return 'redis';
  return form.operation === 'INSERT' ? 'insert' : 'update';
};

/** What limits the certainty of a workload's findings. */
interface FindingContext {
  readonly isSampled: boolean;
  /** By uid. */
  readonly podNames: ReadonlyMap<string, string>;
  readonly isClockKnown: (podUid: string) => boolean;
}

const findingOf = (
  { route, pairs, example }: RouteRace,
  context: FindingContext,
): ConcurrencyFinding => {
  const { first, second, isClear } = example;
  const kind = kindOf(second.write);
  const [table] = second.write.form.tables;
  const pods = [first.request.podUid, second.request.podUid];
  const caveats = [
    !second.isExact && 'The spans do not name the row, so it is inferred from the id in the path.',
    !isClear && 'One read overlapped the other write, and may have seen it.',
    pods[0] !== pods[1] &&
      !pods.every(context.isClockKnown) &&
      'The clocks of the two pods could not be compared.',
    context.isSampled && 'Traces are sampled, so most overlaps are not seen.',
  ].filter((each) => each !== false);
  const did = {
    update: `read the same row of ${table}, and the later write replaced the earlier one`,
    insert: `checked ${table} for the same key, and both inserted a row`,
    redis: 'read the same Redis key, and the later write replaced the earlier one',
  }[kind];
  const harm =
    kind === 'insert'
      ? 'It is harmless if such rows may repeat.'
      : 'It is harmless if the new value does not depend on the old one.';
  return {
    kind: 'LostUpdate',
    subject: route,
    summary: `${counted(pairs, 'pair')} of concurrent requests to ${route} ${did}`,
    certainty: caveats.length === 0 ? 'Proven' : 'Suspected',
    caveat: [...caveats, harm].join(' '),
    interleaving: interleavingOf(
      [first.request, second.request],
      [
        { lane: 0, step: first.read },
        { lane: 1, step: second.read },
        { lane: 0, step: first.write },
        { lane: 1, step: second.write, isConflict: true },
      ],
      context.podNames,
    ),
    remedies: REMEDIES[kind],
  };
};

class RaceWatch implements Watch {
  readonly #reader = new StatementReader();
  readonly #overlaps = new Overlaps();

  recheck({ classification }: RecordedFault): Recheck | null {
    return classification === 'lost-update' ? observedFor(REPORTED_MS) : null;
  }

  look(view: WorkloadView, nowMs: UnixMs): Finding {
    const observation = view.use(ObservationStore).read(view.workload, nowMs);
    const skewMs = (a: string, b: string): number =>
      view.use(ObservationStore).clocks.skewMs(a, b, nowMs);
    for (const request of this.#reader.next(observation, nowMs))
      this.#overlaps.take(request, skewMs, nowMs);
    const races = this.#overlaps.races(nowMs);
    const seen = this.#reader.seen(nowMs);
    if (seen === null) return NO_STATEMENTS;
    const concurrency = races.map((each) =>
      findingOf(each, {
        isSampled: observation.isSampled,
        podNames: new Map(view.containers.map(({ ref }) => [ref.pod.uid, ref.pod.name])),
        isClockKnown: (podUid) =>
          view.use(ObservationStore).clocks.offsetMs(podUid, nowMs) !== null,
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

/** Finds lost updates and check-then-act races. */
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
