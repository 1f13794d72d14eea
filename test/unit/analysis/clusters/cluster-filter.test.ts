// SPDX-License-Identifier: Apache-2.0
/** OTLP of several clusters. Prometheus has the same rule: see test/contract/prometheus/clusters.test.ts. */
import { describe, expect, it } from 'vitest';
import { createEngine } from '../../../../src/analysis/engine.ts';
import { Normaliser } from '../../../../src/ingestion/otlp/semantics/normalise.ts';
import { feed, NOW } from '../../../fixtures/otlp/feed.ts';
import { serverSpan, tracesRequest } from '../../../fixtures/otlp/samples.ts';
import { podDelta } from '../../../fixtures/traces/cluster-objects.ts';

const DB = { 'k8s.namespace.name': 'prod', 'k8s.pod.name': 'db-0', 'service.name': 'db' };
const WEB = { 'k8s.pod.uid': 'a', 'service.name': 'web' };

const cluster = () => {
  const [engine, normaliser] = [createEngine({ detectors: [] }), new Normaliser()];
  engine.apply([
    podDelta({ uid: '0', workload: 'db', kind: 'StatefulSet' }),
    podDelta({ uid: 'a', workload: 'web' }),
  ]);
  return {
    /** Sends a span. @returns whether it counted */
    counts: (resource: Record<string, string>, nowMs = NOW, sender?: 'unattributed'): boolean => {
      const before = engine.counters().traces.spans;
      const request = tracesRequest([serverSpan(nowMs)], resource);
      engine.ingest(feed(normaliser, 'traces', request, nowMs, sender), nowMs);
      return engine.counters().traces.spans > before;
    },
    found: (nowMs = NOW) => engine.query({ kind: 'coverage', nowMs }).otherClusters,
  };
};

describe.each(['k8s.cluster.name', 'k8s.cluster.uid'])('spans with %s', (label) => {
  const [prod, test] = [{ [label]: 'prod' }, { [label]: 'test' }];

  it('do not count for a pod that two clusters have, until one has stopped', () => {
    const { counts, found } = cluster();
    const sent = [prod, test, prod].map((each) => counts({ ...DB, ...each }));
    expect(sent).toEqual([true, false, false]);
    expect(found()).toMatchObject([{ namespace: 'prod', source: 'otlp', label }]);
    expect(counts({ ...DB, ...prod }, NOW + 400_000)).toBe(true);
    expect(found(NOW + 400_000)).toEqual([]);
  });

  it("do not count if it is not that of this cluster's pods", () => {
    const { counts } = cluster();
    const sent = [
      { ...WEB, ...prod },
      { ...DB, ...test },
      { ...DB, ...test, 'k8s.pod.uid': 'x' },
    ];
    expect(sent.map((each) => counts(each))).toEqual([true, false, false]);
  });

  it('count whatever an unattributed sender says, but not the other way round', () => {
    const { counts } = cluster();
    const sent = [
      counts({ ...WEB, ...test }, NOW, 'unattributed'),
      counts({ ...DB, ...prod }),
      counts({ ...WEB, ...prod }),
      counts({ ...DB, ...test }, NOW, 'unattributed'),
      counts({ ...DB, ...prod }),
    ];
    expect(sent).toEqual([true, true, true, false, true]);
  });

  it('always count with the uid of a pod', () => {
    const { counts } = cluster();
    expect([prod, test, {}].map((each) => counts({ ...WEB, ...each }))).toEqual([true, true, true]);
  });

  it('count if only some senders of one cluster set it', () => {
    const { counts, found } = cluster();
    const sent = [
      { ...DB, 'k8s.pod.name': 'web-a' },
      { ...DB, ...prod },
      { ...DB, 'service.name': 'proxy' },
    ];
    expect([sent.map((each) => counts(each)), found()]).toEqual([[true, true, true], []]);
  });
});
