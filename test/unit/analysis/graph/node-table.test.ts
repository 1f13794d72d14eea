// SPDX-License-Identifier: Apache-2.0
/** The graph has room for so many nodes: what finds none is told as such, and changes no service. */
import { describe, expect, it } from 'vitest';
import {
  DEFAULT_TRACE_LIMITS,
  type GraphStore,
  PAIRING_MS,
} from '../../../../src/analysis/graph/graph-store.ts';
import { readServed } from '../../../../src/analysis/graph/read-graph.ts';
import { podDelta } from '../../../fixtures/traces/cluster-objects.ts';
import { edgesOf, knowledge, settled } from '../../../fixtures/traces/graph-view.ts';
import { NOW_MS, type TestSpan } from '../../../fixtures/traces/span-rows.ts';

const FORGER = { service: 'forger', speaksFor: ['evil'] };
const { maxNodes, maxServices } = DEFAULT_TRACE_LIMITS;

let traceIds = 0;

/** Requests to a service's pod, each in a trace of its own. */
const requests = (service: string, count: number, change: Partial<TestSpan> = {}): TestSpan[] =>
  Array.from({ length: count }, () => {
    traceIds += 1;
    return {
      trace: traceIds,
      id: 1,
      kind: 'server',
      service,
      podUid: `${service}-1`,
      ...change,
    };
  });

const deltas = ['bank', 'shop'].map((name) =>
  podDelta({ uid: `${name}-1`, namespace: 'live', workload: name }),
);

const servedBy = (traces: GraphStore) =>
  readServed(traces, { sinceMs: NOW_MS - 60_000, untilMs: NOW_MS + 60_000 }).map(
    ({ service: { name, saidBy }, requests: count }) => [name, saidBy, count],
  );

describe('services without a node of their own', () => {
  const first = requests('first', 1);
  const others = [...requests('bank', 3), ...requests('shop', 4)];
  const full = () => settled([first, others], { deltas, traces: knowledge({ maxNodes: 3 }) });

  it('have requests of their own all the same', () => {
    const forged = requests('bank', 2, { ...FORGER, service: 'bank' });
    const traces = settled([forged], { traces: full() });
    expect(servedBy(traces)).toEqual([
      ['first', undefined, 1],
      ['bank', undefined, 3],
      ['shop', undefined, 4],
      ['bank', 'evil', 2],
    ]);
  });

  it('take no name away from the pods that they are', () => {
    expect(full().serviceOfPod('bank-1')).toBeNull();
  });
});

describe('the room for nodes', () => {
  it('is kept for services that send spans, however many other ends are named', () => {
    const calls = Array.from(
      { length: maxNodes },
      (_, id): TestSpan => ({
        ...FORGER,
        trace: 1,
        id: id + 2,
        kind: 'client',
        peerKind: 'service',
        peer: `invented-${id}`,
      }),
    );
    const traces = settled([calls]);
    const { nodes } = traces.counters().overflow;
    expect(nodes).toBeGreaterThan(0);
    const names = Array.from({ length: maxServices - 3 }, (_, index) => `service-${index}`);
    const real = [...names, 'bank', 'shop'].flatMap((name) => requests(name, 1));
    settled([real], { deltas, traces });
    traces.expire(NOW_MS + 2 * PAIRING_MS);
    expect(traces.counters().overflow).toMatchObject({ services: 0, nodes });
    expect(traces.serviceOfPod('bank-1')).toEqual({ namespace: '', name: 'bank' });
    expect(traces.serviceOfPod('shop-1')).toEqual({ namespace: '', name: 'shop' });
    expect(edgesOf(traces)).toContain('user:user -> shop virtual 1/0');
  });

  it('is not used up by the services that one restricted sender names', () => {
    const forged = Array.from({ length: 20 }, (_, index) =>
      requests(`forged-${index}`, 1, { ...FORGER, service: `forged-${index}` }),
    );
    const traces = settled(forged, { traces: knowledge({ maxNodes: 12 }) });
    settled([[...requests('bank', 1), ...requests('shop', 1)]], { deltas, traces });
    expect(traces.serviceOfPod('bank-1')).toEqual({ namespace: '', name: 'bank' });
    expect(traces.serviceOfPod('shop-1')).toEqual({ namespace: '', name: 'shop' });
  });
});
