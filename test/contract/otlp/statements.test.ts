// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { engineSink } from '../../../src/analysis/engine.ts';
import { Ingest } from '../../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../../src/ingestion/otlp/semantics/normalise.ts';
import { Watched } from '../../unit/analysis/watched.ts';

const attributes = (all: Record<string, string>) =>
  Object.entries(all).map(([key, stringValue]) => ({ key, value: { stringValue } }));

it.each([
  ['db.system.name', 'db.query.text'],
  ['db.system', 'db.statement'],
])(
  'a slow statement told by %s and %s is found, and counted once though sent twice',
  async (system, text) => {
    const web = new Watched('SlowQuery');
    const sink = engineSink(web.engine, { wallMs: () => web.nowMs });
    const ingest = new Ingest({ normaliser: new Normaliser(), sink, limitBytes: 1 << 20 });
    ingest.want(web.engine.wantedAttributes());
    for (let round = 1; round <= 5; round += 1) {
      const spans = [1, 2, 3, 4].map((at) => ({
        traceId: `${round}${at}`.repeat(16),
        spanId: '1'.repeat(16),
        name: 'query',
        kind: 3,
        startTimeUnixNano: `${web.nowMs - 2_000}000000`,
        endTimeUnixNano: `${web.nowMs}000000`,
        attributes: attributes({
          [system]: 'postgresql',
          [text]: `SELECT a FROM t WHERE b = 'ann${at}'`,
        }),
      }));
      const resource = { attributes: attributes({ 'k8s.pod.uid': 'b' }) };
      const request = JSON.stringify({ resourceSpans: [{ resource, scopeSpans: [{ spans }] }] });
      for (const body of [request, request]) {
        await ingest.accept({
          signal: 'traces',
          contentType: 'json',
          encoding: '',
          speaksFor: '*',
          receivedAtMs: web.nowMs,
          body: new TextEncoder().encode(body).buffer,
        });
      }
      web.run(5, { isLost: true });
    }
    expect(web.evidence).toMatchObject({
      firing: true,
      samples: 20,
      subject: { pod: { uid: 'b' } },
      summary: 'web: `SELECT a FROM t WHERE b = ?` takes 2 s',
    });
  },
);
