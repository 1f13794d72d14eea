// SPDX-License-Identifier: Apache-2.0

import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { race } from '../../../../../src/analysis/concurrency/race/detector.ts';
import { situationOf } from '../../../../../src/analysis/diagnosis/situation.ts';
import { RACE_FIXTURES, scoreRaces } from '../../../../bench/race-score.ts';
import {
  podNamed,
  request,
  type Span,
  type Statement,
  sendSpans,
  traceId,
} from '../../../../fixtures/traces/requests.ts';
import { NOW_MS } from '../../../../fixtures/traces/span-rows.ts';
import { Analysis } from '../../../../rig/concurrency-replay.ts';
import { stateOf } from '../../watched.ts';

const [A, B, GATEWAY] = [podNamed('web-a'), podNamed('web-b'), podNamed('gateway-a')];
const AT = NOW_MS + 5_000;
const READ = 'SELECT n FROM carts WHERE id = $1';
const WRITE = 'UPDATE carts SET n = $1 WHERE id = $2';

const started = (): Analysis => {
  const analysis = new Analysis([race], NOW_MS);
  for (const pod of [A, B, GATEWAY]) analysis.put(pod);
  analysis.advanceTo(AT + 2_000);
  return analysis;
};
const newest = (analysis: Analysis, afterMs = 10_000) => {
  analysis.advanceTo(analysis.nowMs + afterMs);
  return analysis.said.findLast(({ evidence }) => evidence.subject.container === 'web')!.evidence;
};
/** One statement every 20 ms. */
const spaced = (texts: readonly string[]): Statement[] =>
  texts.map((text, at) => [text, 20 * at, 20 * at + 2]);

/** Two pods run the same statements 5 ms apart. */
const twice = async (
  texts: readonly string[],
  targets = ['POST /carts/7'],
  more: readonly Span[] = [],
) => {
  const analysis = started();
  await sendSpans(analysis, B, request(2, targets.at(-1)!, AT + 5, spaced(texts)));
  await sendSpans(analysis, A, [...request(1, targets[0]!, AT, spaced(texts)), ...more]);
  return { analysis, evidence: newest(analysis) };
};

describe('race', () => {
  it('reports a route with both traces, the interleaving and no value', async () => {
    const { evidence, analysis } = await twice([READ, WRITE], ['POST /carts/987654']);
    expect(evidence).toMatchObject({
      firing: true,
      symptom: { traceIds: [traceId(1), traceId(2)] },
    });
    expect(evidence.concurrency).toMatchObject([
      { kind: 'LostUpdate', subject: 'POST /carts/:id', certainty: 'Suspected' },
    ]);
    expect(evidence.concurrency![0]!.interleaving!.steps).toMatchObject([
      { lane: 0, offsetMs: 0 },
      { lane: 1, offsetMs: 5 },
      { lane: 0, offsetMs: 20 },
      { lane: 1, offsetMs: 25, isConflict: true },
    ]);
    expect(JSON.stringify(evidence)).not.toContain('987654');
    // A race is no failure that another workload's symptoms could be blamed on.
    expect(situationOf(analysis.engine.use, analysis.nowMs).findings).toEqual([]);
  });

  it.each<[string, string[], string[]?]>([
    ['a plain transaction', ['BEGIN', READ, WRITE, 'COMMIT']],
    ['two routes of one resource', [READ, WRITE], ['POST /carts/7/add', 'POST /carts/7/remove']],
    [
      'a key in the text',
      ["SELECT * FROM a WHERE code = 'x'", 'UPDATE a SET n = 1 WHERE id = 3'],
      ['POST /pay'],
    ],
    [
      'a check before an insert',
      ['SELECT 1 FROM a WHERE code = $1', 'INSERT INTO a (code) VALUES ($1)'],
    ],
    ['Redis', ['get n:7', 'set n:7 ?'], ['POST /count']],
  ])('fires on %s', async (_, texts, targets) => {
    expect((await twice(texts, targets)).evidence.firing).toBe(true);
  });

  it.each<[string, string[], string[]?]>([
    ['FOR UPDATE', [`${READ} FOR UPDATE`, WRITE]],
    ['a version column', [READ, `${WRITE} AND version = $3`]],
    ['a compared state', [`${READ} AND n = $2`, `${WRITE} AND n = $3`]],
    ['n = n + 1', [READ, 'UPDATE carts SET n = n + 1 WHERE id = $1']],
    ['WATCH', ['watch n:7', 'get n:7', 'multi', 'set n:7 ?', 'exec']],
    ['REPEATABLE READ', ['BEGIN ISOLATION LEVEL REPEATABLE READ', READ, WRITE, 'COMMIT']],
    ['a rollback', ['BEGIN', READ, WRITE, 'ROLLBACK']],
    ['different rows', [READ, WRITE], ['POST /carts/7', 'POST /carts/8']],
    ['one path for all users', [READ, WRITE], ['POST /cart']],
    ['a row for each user of one path', [`${READ} AND user_id = $2`, `${WRITE} AND user_id = $3`]],
    ["the caller's session", [READ, WRITE].map((text) => text.replace('carts', 'sessions'))],
    ['a column that was not read', [READ, 'UPDATE carts SET title = $1 WHERE id = $2']],
    ['a timestamp', ['SELECT * FROM a WHERE id = $1', 'UPDATE a SET last_seen = $1 WHERE id = $2']],
    ['filling a cache', ['get n:7', READ, 'set n:7 ?']],
    ['a GET', [READ, WRITE], ['GET /carts/7']],
  ])('is silent on %s', async (_, texts, targets) => {
    expect(stateOf((await twice(texts, targets)).evidence)).toBe('fine');
  });

  it('is silent on a route whose conflicts the database refuses, and on rows that may repeat', async () => {
    const refused = request(3, 'POST /carts/9', AT, [
      [WRITE, 0, 1, { error: 'could not serialize access' }],
    ]);
    expect(stateOf((await twice([READ, WRITE], undefined, refused)).evidence)).toBe('fine');
    const append = [
      'SELECT * FROM notes WHERE cart_id = $1',
      'INSERT INTO notes (cart_id) VALUES ($1)',
    ];
    const later = request(3, 'POST /carts/7', AT + 500, spaced(append));
    expect(stateOf((await twice(append, undefined, later)).evidence)).toBe('fine');
  });

  it('is proven by an exact key on one clock, and suspected if traces are sampled', async () => {
    const certainties = [];
    for (const traceState of ['', 'ot=th:8']) {
      const analysis = started();
      const spans = [1, 2].flatMap((trace) =>
        request(trace, 'POST /count', AT + trace, spaced(['get n', 'set n ?'])),
      );
      await sendSpans(
        analysis,
        A,
        spans.map((span) => ({ ...span, traceState })),
      );
      certainties.push(newest(analysis).concurrency?.[0]?.certainty);
    }
    expect(certainties).toEqual(['Proven', 'Suspected']);
  });

  it.each([
    ['sent a message', 3, false],
    ['is unrelated', 99, true],
  ])(
    'orders by edges when the first request %s, whatever the clocks say',
    async (_, parent, fires) => {
      const analysis = started();
      const publish: Span = {
        trace: 1,
        id: 30,
        parent: 1,
        kind: 'producer',
        name: 'send',
        startMs: AT + 22.5,
        endMs: AT + 23,
      };
      await sendSpans(analysis, A, [
        ...request(1, 'POST /carts/7', AT, spaced([READ, WRITE])),
        publish,
      ]);
      const caused = request(2, 'POST /carts/7', AT + 5, spaced([READ, WRITE]));
      await sendSpans(
        analysis,
        B,
        caused.map((span) => (span.kind === 'server' ? { ...span, parent: 10 * parent } : span)),
      );
      expect(newest(analysis).firing).toBe(fires);
    },
  );

  it("measures a pod's clock by its callers, and finds no overlap within the skew", async () => {
    const analysis = started();
    const call: Span = {
      trace: 5,
      id: 9,
      kind: 'client',
      name: 'GET',
      startMs: AT + 300,
      endMs: AT + 310,
    };
    await sendSpans(analysis, GATEWAY, [call]);
    await sendSpans(analysis, B, [{ ...request(5, 'GET /', AT, [])[0]!, parent: 9 }]);
    await sendSpans(analysis, A, request(1, 'POST /carts/7', AT, spaced([READ, WRITE])));
    await sendSpans(analysis, B, request(2, 'POST /carts/7', AT + 5, spaced([READ, WRITE])));
    expect(stateOf(newest(analysis))).toBe('fine');
    const { workloads } = analysis.engine.query({
      kind: 'concurrency-coverage',
      nowMs: analysis.nowMs,
    });
    expect(workloads).toContainEqual(
      expect.objectContaining({ detectors: ['Race'], clocks: [{ pod: 'web-b', offsetMs: -300 }] }),
    );
  });

  it('takes silence for no recovery, and clears after 15 minutes without an overlap', async () => {
    const { analysis } = await twice([READ, WRITE]);
    expect(stateOf(newest(analysis, 900_000))).toBe('unknown');
    await sendSpans(
      analysis,
      A,
      request(3, 'POST /carts/7', analysis.nowMs - 100, spaced([READ, WRITE])),
    );
    expect(stateOf(newest(analysis))).toBe('fine');
  });

  it.each(['java', 'node', 'python'])(
    'finds the lost updates of a real %s program, and no safe route',
    async (language) => {
      const { routes, safeRoutes, covered, lost, right, pairs } = (await scoreRaces(
        join(RACE_FIXTURES, `lost-update-${language}`),
      ))!;
      expect(safeRoutes).toEqual([]);
      expect(routes.length).toBeGreaterThanOrEqual(3);
      // Parts this short vary; `bench:races` holds the targets on whole recordings.
      expect(covered / lost).toBeGreaterThanOrEqual(0.75);
      expect(right / pairs).toBeGreaterThanOrEqual(0.6);
    },
  );
});
