// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { defineDetector } from '../../../src/analysis/core/detector.ts';
import { createEngine } from '../../../src/analysis/engine.ts';
import { Ingest } from '../../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../../src/ingestion/otlp/semantics/normalise.ts';
import { sampleBytes } from '../../fixtures/otlp/samples.ts';

const NOW = 1_800_000_000_000;

const detector = (id: string, wantedAttributes?: readonly string[]) =>
  defineDetector({
    id,
    title: id,
    needs: ['traces'],
    params: z.object({}),
    reference: 'none',
    ...(wantedAttributes !== undefined && { wantedAttributes }),
    bind: () => ({
      resolutionMs: 1_000,
      windowBuckets: 1,
      analysisIntervalMs: 1_000,
      detect: () => [],
    }),
  });

const binding = (name: string) => ({
  trigger: { policyUid: 'p', policyNamespace: 'n', policyName: 'p', trigger: name },
  detector: name,
  params: {},
  containers: [],
});

describe('AnalysisEngine.wantedAttributes', () => {
  it('is the union of what the bound detectors read', () => {
    const engine = createEngine({
      detectors: [
        detector('A', ['thread.id', 'db.query.summary']),
        detector('B', ['thread.id']),
        detector('C'),
      ],
    });
    expect(engine.wantedAttributes()).toEqual([]);
    engine.bind(['A', 'B', 'C'].map(binding));
    expect(engine.wantedAttributes()).toEqual(['db.query.summary', 'thread.id']);
    engine.bind(['B', 'C', 'unknown'].map(binding));
    expect(engine.wantedAttributes()).toEqual(['thread.id']);
  });
});

describe('Ingest.want', () => {
  it('has them decoded from the next request on, with those that everybody gets', async () => {
    const seen: (readonly string[])[] = [];
    const normaliser = new Normaliser();
    const normalise = normaliser.normalise.bind(normaliser);
    normaliser.normalise = (...of) => {
      seen.push(of[0].wanted?.names ?? []);
      return normalise(...of);
    };
    const ingest = new Ingest({
      normaliser,
      sink: { offer: () => Promise.resolve({ kind: 'accepted' }) },
      limitBytes: 1 << 20,
    });
    const send = () =>
      ingest.accept({
        signal: 'traces',
        contentType: 'protobuf',
        encoding: '',
        receivedAtMs: NOW,
        body: Uint8Array.from(sampleBytes('traces', NOW)).buffer,
      });
    expect(await send()).toEqual({ kind: 'accepted' });
    ingest.want(['thread.id']);
    expect(await send()).toEqual({ kind: 'accepted' });
    ingest.want([]);
    await send();
    expect(seen[0]).toContain('peer.service');
    expect(new Set(seen[1])).toEqual(new Set([...seen[0]!, 'thread.id']));
    expect(seen[2]).toEqual(seen[0]);
  });
});
