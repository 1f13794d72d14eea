// SPDX-License-Identifier: Apache-2.0
/**
 * Scores the race detector by pairs of requests. A pair is right if one of its requests overwrote another's write, which
 * `requests.jsonl.gz` says by trace id. Only the pairs of routes that were reported count.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { z } from 'zod';
import { ObservationStore } from '../../src/analysis/concurrency/observation/observation-store.ts';
import { race } from '../../src/analysis/concurrency/race/detector.ts';
import { type Overlap, Overlaps } from '../../src/analysis/concurrency/race/overlaps.ts';
import { StatementReader } from '../../src/analysis/concurrency/statement-reader.ts';
import { defineSymptom } from '../../src/analysis/triggers/symptom.ts';
import { replayRecording } from '../rig/concurrency-replay.ts';

/** Parts of recordings of real SDKs. */
export const RACE_FIXTURES = join(import.meta.dirname, '../fixtures/concurrency');
/** So long after the end of a recording, its last requests have been evaluated. */
const AFTER_MS = 15_000;

/** The result of one recording. */
export interface RaceScore {
  readonly pairs: number;
  readonly right: number;
  /** Requests that overwrote, and those of them that are in a pair. */
  readonly lost: number;
  readonly covered: number;
  /** The routes that were ever reported, and those of them that `truth.json` calls safe. */
  readonly routes: readonly string[];
  readonly safeRoutes: readonly string[];
}

/** A finding shows one pair of each route. This runs the detector's own pairing beside it, and keeps all. */
const pairRecorder = (found: Overlap[]) =>
  defineSymptom({
    id: 'Pairs',
    title: '',
    needs: [],
    quantity: '',
    reference: '',
    params: z.object({}),
    watch: () => {
      const [reader, overlaps] = [new StatementReader(), new Overlaps()];
      return {
        look: (view, nowMs) => {
          for (const request of reader.next(
            view.use(ObservationStore).read(view.workload, nowMs),
            nowMs,
          )) {
            const pairs = overlaps.take(
              request,
              (a, b) => view.use(ObservationStore).clocks.skewMs(a, b, nowMs),
              nowMs,
            );
            for (const pair of pairs) if (overlaps.counts(pair)) found.push(pair);
          }
          overlaps.races(nowMs);
          return { state: 'fine', summary: '' };
        },
      };
    },
  });

/** Returns `null` for a recording that does not know of lost updates. */
export const scoreRaces = async (folder: string): Promise<RaceScore | null> => {
  const lines = gunzipSync(readFileSync(join(folder, 'requests.jsonl.gz')))
    .toString()
    .split('\n');
  const requests = lines
    .filter(Boolean)
    .map((line) => JSON.parse(line) as { traceId: string; overwrote?: boolean });
  if (requests.every(({ overwrote }) => overwrote === undefined)) return null;
  const lost = new Set(requests.filter(({ overwrote }) => overwrote).map(({ traceId }) => traceId));
  const found: Overlap[] = [];
  const said = await replayRecording(folder, [race, pairRecorder(found)], { afterEndMs: AFTER_MS });
  const routes = [
    ...new Set(
      said.flatMap(({ evidence }) => evidence.concurrency ?? []).map(({ subject }) => subject),
    ),
  ].sort();
  const pairs = found
    .filter(({ second }) => routes.includes(second.request.route))
    .map(({ first, second }) => [first.request.traceId, second.request.traceId]);
  const { routes: known = {} } = JSON.parse(readFileSync(join(folder, 'truth.json'), 'utf8')) as {
    routes?: Record<string, string>;
  };
  return {
    pairs: pairs.length,
    right: pairs.filter((pair) => pair.some((id) => lost.has(id))).length,
    lost: lost.size,
    covered: new Set(pairs.flat().filter((id) => lost.has(id))).size,
    routes,
    safeRoutes: routes.filter((route) => known[route.split('/')[1] ?? '']?.startsWith('safe')),
  };
};
