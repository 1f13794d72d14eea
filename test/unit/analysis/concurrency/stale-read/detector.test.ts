// SPDX-License-Identifier: Apache-2.0
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { staleRead } from '../../../../../src/analysis/concurrency/stale-read/detector.ts';
import {
  type LagSource,
  podNamed,
  request,
  sendLag,
  sendSpans,
} from '../../../../fixtures/traces/requests.ts';
import { NOW_MS } from '../../../../fixtures/traces/span-rows.ts';
import { Analysis, replayRecording } from '../../../../rig/concurrency-replay.ts';
import { stateOf } from '../../watched.ts';

const POD = podNamed('web-a');

interface Story {
  /** Seconds of lag of each series. */
  readonly lags?: readonly (readonly [number, LagSource?])[];
  readonly afterMs?: number;
  readonly readId?: number;
  readonly readFrom?: string;
}

const started = (params = {}): Analysis => {
  const analysis = new Analysis([staleRead], NOW_MS, { params });
  analysis.put(POD);
  analysis.advanceTo(NOW_MS + 5_000);
  return analysis;
};

/** For 40 s a row is written every 5 s and then read. */
const run = async (
  analysis: Analysis,
  { lags = [[2]], afterMs = 100, readId = 7, readFrom = 'db-ro' }: Story,
) => {
  for (let round = 0; round < 8; round += 1) {
    const atMs = analysis.nowMs - 3_500;
    const attributes = { 'server.address': readFrom };
    await sendSpans(analysis, POD, [
      ...request(atMs + 1, `GET /notes/${readId}`, atMs + afterMs, [
        ['SELECT n FROM notes WHERE id = $1', 0, 1, { attributes }],
      ]),
      ...request(atMs, 'PUT /notes/7', atMs, [['UPDATE notes SET n = $1 WHERE id = $2', 0, 1]]),
    ]);
    for (const [seconds, source] of lags) await sendLag(analysis, seconds, source);
    analysis.advanceTo(analysis.nowMs + 5_000);
  }
  return analysis.said.findLast(({ evidence }) => evidence.subject.container === 'web')!.evidence;
};

describe('staleRead', () => {
  it('names the replica that is read too soon after a write, and clears when it has caught up', async () => {
    const analysis = started();
    const evidence = await run(analysis, {});
    expect(evidence).toMatchObject({
      firing: true,
      classification: 'stale-read',
      measures: { lagMs: 2_000 },
    });
    expect(evidence.concurrency).toMatchObject([
      { kind: 'StaleRead', subject: '10.0.0.2', certainty: 'Suspected' },
    ]);
    expect(evidence.symptom?.traceIds).toHaveLength(2);
    expect(stateOf(await run(analysis, { lags: [[0.001]] }))).toBe('fine');
  });

  it('names the pod of a replica, and needs no other replica to lag if it knows which is read', async () => {
    const analysis = started();
    const pod = podNamed('db-1');
    analysis.put(pod);
    const placement = { nodeName: 'n', ips: ['10.0.0.2'] };
    analysis.engine.apply([
      { kind: 'upsert', podUid: pod.uid, containers: [analysis.pods.get('db-1')!], placement },
    ]);
    const resource = { 'k8s.namespace.name': 'shop' };
    const lags = [
      [2, { resource }],
      [0, { resource, replica: '10.0.0.3' }],
    ] as const;
    expect((await run(analysis, { lags, readFrom: 'db-1.db' })).concurrency).toMatchObject([
      { subject: 'db-1' },
    ]);
  });

  it.each<[string, string, Story]>([
    ['fine', 'a read after the lag', { afterMs: 2_500 }],
    ['fine', 'a read before the write', { afterMs: -50 }],
    ['fine', 'another row', { readId: 8 }],
    ['fine', 'a read from the primary', { readFrom: 'db', lags: [[60]] }],
    [
      'fine',
      'a standby that may not be the one that is read',
      { lags: [[3_600], [0, { replica: '10.0.0.3' }]] },
    ],
    [
      'fine',
      'a lag that may only be rounded up',
      { afterMs: 600, lags: [[1, { name: 'postgresql.wal.lag' }]] },
    ],
    ['firing', 'a lag in whole seconds', { lags: [[1, { name: 'postgresql.wal.lag' }]] }],
    ['fine', 'a read from the primary by its full name', { readFrom: 'db.shop.svc.cluster.local' }],
    [
      'unknown',
      'a primary of the same name in another namespace',
      { lags: [[2, { resource: { 'service.instance.id': 'db.bank.svc:5432' } }]] },
    ],
    ...['fd00::2', '[fd00::2]', 'fd00:0:0:0:0:0:0:2'].map((readFrom): [string, string, Story] => [
      'firing',
      `the one lagging replica at ${readFrom}`,
      {
        readFrom,
        lags: [
          [2, { replica: 'fd00::2' }],
          [0, { replica: 'fd00::3' }],
        ],
      },
    ]),
    ['unknown', 'no lag metric', { lags: [] }],
    ['unknown', 'flush lag alone', { lags: [[2, { operation: 'flush' }]] }],
    [
      'unknown',
      'the lag of another primary',
      { lags: [[2, { resource: { 'service.instance.id': 'other:5432' } }]] },
    ],
    [
      'unknown',
      "another namespace's metrics",
      { lags: [[2, { resource: { 'k8s.namespace.name': 'bank' } }]] },
    ],
  ])('is %s with %s', async (state, _, story) => {
    expect(stateOf(await run(started(), story))).toBe(state);
  });

  it('proves a broken bound without a stale read', async () => {
    const story: Story = { readId: 8, lags: [[10]] };
    expect(stateOf(await run(started(), story))).toBe('fine');
    const evidence = await run(started({ maxLagSeconds: 5 }), story);
    expect(evidence).toMatchObject({
      classification: 'replication-lag',
      concurrency: [{ certainty: 'Proven' }],
    });
  });

  it('does not take missing metrics for a recovery', async () => {
    const analysis = started();
    await run(analysis, {});
    expect(stateOf(await run(analysis, { lags: [] }))).toBe('unknown');
  });

  it('shows only reads that were stale in a recording of a real replica and Collector', async () => {
    const folder = join(import.meta.dirname, '../../../../fixtures/concurrency/stale-read');
    const requests = gunzipSync(readFileSync(join(folder, 'requests.jsonl.gz')))
      .toString()
      .trim()
      .split('\n');
    const stale = requests
      .map((line) => JSON.parse(line))
      .flatMap((each) => (each.stale ? each.traceId : []));
    const said = await replayRecording(folder, [staleRead]);
    const reads = said.flatMap(({ evidence }) => evidence.symptom?.traceIds[1] ?? []);
    expect(reads.length).toBeGreaterThan(0);
    expect(stale).toEqual(expect.arrayContaining(reads));
  });
});
