// SPDX-License-Identifier: Apache-2.0
/** Builds observed requests, and plays them to a detector of one workload, five seconds at a time. */

import type {
  DatabaseStep,
  ObservedRequest,
  StatementForm,
} from '../../../../../src/analysis/concurrency/observation/observed.ts';
import type { Finding, Watch, WorkloadView } from '../../../../../src/analysis/triggers/symptom.ts';
import { NOW_MS } from '../../../../fixtures/traces/span-rows.ts';
import { factsOf } from '../../view-of.ts';

const EFFECTS: Readonly<Record<string, StatementForm['effect']>> = {
  SELECT: 'read',
  UPDATE: 'write',
  BEGIN: 'begin',
  COMMIT: 'commit',
  ROLLBACK: 'rollback',
};

/** A statement such as `UPDATE orders`. Times are in ms from the start of the test. */
export const step = (
  text: string,
  atMs: number,
  more: Partial<DatabaseStep> = {},
): DatabaseStep => {
  const [operation = '', ...tables] = text.split(' ');
  return {
    kind: 'database',
    system: 'postgresql',
    server: 'db',
    database: 'shop',
    keys: new Map(),
    form: {
      text,
      operation,
      tables,
      effect: EFFECTS[operation]!,
      guards: [],
      conditions: [],
      assigned: [],
    },
    startMs: NOW_MS + atMs,
    endMs: NOW_MS + atMs + 1,
    failed: false,
    conflict: null,
    ...more,
  } as DatabaseStep;
};

let traces = 0;

export const request = (fromMs: number, toMs: number, more: Partial<ObservedRequest> = {}) => {
  traces += 1;
  return {
    podUid: 'a',
    traceId: traces.toString(16).padStart(32, '0'),
    route: 'POST /bid',
    startMs: NOW_MS + fromMs,
    endMs: NOW_MS + toMs,
    arrivedMs: NOW_MS + toMs,
    failed: false,
    isProbe: false,
    message: null,
    steps: [] as ObservedRequest['steps'],
    ...more,
  } as ObservedRequest;
};

export const podOf = (uid: string, templateHash = 'v1') => {
  const facts = factsOf({ templateHash });
  return { ...facts, ref: { ...facts.ref, pod: { ...facts.ref.pod, uid, name: uid } } };
};

interface Setting {
  readonly isSampled?: boolean;
  readonly podsAt?: (second: number) => WorkloadView['containers'];
}

/** Returns the finding of each analysis, with its second. */
export const play = <F extends Finding | null>(
  watch: { look(...args: Parameters<Watch['look']>): F },
  requests: readonly ObservedRequest[],
  seconds: number,
  { isSampled = false, podsAt = () => [podOf('a'), podOf('b')] }: Setting = {},
) => {
  const due = Map.groupBy(requests, ({ arrivedMs }) => Math.ceil((arrivedMs - NOW_MS) / 5_000));
  return Array.from({ length: seconds / 5 + 1 }, (_, round) => {
    const finished = () => ({ requests: due.get(round) ?? [], cursor: round });
    const view = {
      containers: podsAt(5 * round),
      workload: factsOf().ref.workload,
      // Stands in for `ContestedFields` and `ObservationStore`.
      use: () => ({ of: () => [], read: () => ({ isSampled, finished }) }),
    } as unknown as WorkloadView;
    return { second: 5 * round, finding: watch.look(view, NOW_MS + 5_000 * round) };
  });
};
