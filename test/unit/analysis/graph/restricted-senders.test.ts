// SPDX-License-Identifier: Apache-2.0
/** A sender that may speak for some namespaces only may name any service, and change none of others. */
import { describe, expect, it } from 'vitest';
import { traceMetricsText } from '../../../../src/analysis/graph/prometheus-text.ts';
import { podDelta, serviceDelta } from '../../../fixtures/traces/cluster-objects.ts';
import { edgesOf, redOf, settled, unpairedOf } from '../../../fixtures/traces/graph-view.ts';
import type { TestSpan } from '../../../fixtures/traces/span-rows.ts';

const client = (change: Partial<TestSpan> = {}): TestSpan => ({
  trace: 1,
  id: 1,
  kind: 'client',
  service: 'shop',
  durationMs: 30,
  ...change,
});
const server = (change: Partial<TestSpan> = {}): TestSpan => ({
  trace: 1,
  id: 2,
  parent: 1,
  kind: 'server',
  service: 'bank',
  durationMs: 20,
  ...change,
});
const FORGER = { speaksFor: ['evil'] };

describe('a service that a restricted sender names', () => {
  it('has its own rows of RED beside the service of that name', () => {
    const forged = { ...server(FORGER), trace: 2, parent: 0, status: 'error' as const };
    const rows = redOf(
      settled([
        [client(), server()],
        [forged, { ...forged, id: 3 }],
      ]),
      'bank',
    );
    expect(rows.map(({ service, requests, errors }) => [service.saidBy, requests, errors])).toEqual(
      [
        ['evil', 2, 2],
        [undefined, 1, 0],
      ],
    );
  });

  it('is another node of the graph', () => {
    const traces = settled([
      [client(), server()],
      [client({ trace: 2 }), server({ ...FORGER, trace: 2 })],
    ]);
    expect(edgesOf(traces)).toEqual(['shop -> bank request 1/0', 'shop -> bank[evil] request 1/0']);
    expect(unpairedOf(traces)).toEqual({ shop: 0, bank: 0, 'bank[evil]': 0 });
  });

  it('is the same one for each sender of the same namespaces', () => {
    const spans = ['a', 'b'].map((podUid, index) =>
      server({ trace: index + 1, parent: 0, podUid, speaksFor: ['shop', 'till'] }),
    );
    expect(edgesOf(settled([spans]))).toEqual(['user:user -> bank[shop,till] virtual 2/0']);
  });

  it('is told apart from one whose sender has no namespace at all, and from the unrestricted one', () => {
    const spans = [undefined, [], ['shop']].map((speaksFor, index) =>
      server({ trace: index + 1, parent: 0, ...(speaksFor && { speaksFor }) }),
    );
    expect(redOf(settled([spans])).map(({ service }) => service.saidBy)).toEqual([
      undefined,
      '-',
      'shop',
    ]);
  });

  it('is not who a caller means by a name that an unrestricted sender uses as well', () => {
    const call = client({ trace: 9, peerKind: 'service', peer: 'bank' });
    const known = server({ trace: 2, parent: 0, namespace: 'pay' });
    const forged = server({ ...FORGER, trace: 3, parent: 0 });
    for (const order of [
      [known, forged],
      [forged, known],
    ]) {
      expect(edgesOf(settled([order, [call]]))).toContain('shop -> pay/bank virtual 1/0');
    }
  });

  it('is who a caller means where nobody else uses the name', () => {
    const call = client({ trace: 9, peerKind: 'service', peer: 'bank' });
    const only = server({ speaksFor: ['pay'], trace: 2, parent: 0 });
    expect(edgesOf(settled([[only], [call]]))).toContain('shop -> bank[pay] virtual 1/0');
    const other = server({ speaksFor: ['evil'], trace: 3, parent: 0 });
    expect(edgesOf(settled([[only, other], [call]]))).toContain('shop -> bank virtual 1/0');
  });

  it('does not make the true span a repetition by sending its ids first', () => {
    const forged = { ...client(FORGER), durationMs: 1 };
    const rows = redOf(settled([[forged], [client(), client()]]), 'shop');
    expect(rows.map(({ service, requests }) => [service.saidBy, requests]).sort()).toEqual([
      [undefined, 1],
      ['evil', 1],
    ]);
  });

  it('gets the prefix of its namespace if another has used the name first', () => {
    const deltas = ['prod', 'test'].map((uid) => podDelta({ uid, namespace: uid }));
    const spans = ['prod', 'test'].map((podUid, index) =>
      server({ trace: index + 1, parent: 0, podUid, speaksFor: [podUid] }),
    );
    const rows = redOf(settled([spans], { deltas }));
    expect(rows.map(({ service }) => service.namespace).sort()).toEqual(['', 'test']);
  });

  it.each([
    ['prod', false],
    ['evil', true],
  ])('answers a call to a Service in %s: %s', (namespace, isPaired) => {
    const deltas = [
      podDelta({ uid: 'caller' }),
      podDelta({ uid: 'callee', namespace, labels: { app: 'bank' } }),
    ];
    const [services, host] = [[serviceDelta(namespace, 'bank')], `bank.${namespace}`];
    const call = client({
      podUid: 'caller',
      speaksFor: ['prod'],
      peerKind: 'address',
      peer: host,
      host,
    });
    const edges = edgesOf(settled([[call, server(FORGER)]], { deltas, services }));
    expect(edges.includes('shop[prod] -> bank[evil] request 1/0')).toBe(isPaired);
  });

  it('has labels of its own in the text for Prometheus, so that no line comes twice', () => {
    const spans = [
      client(),
      server(),
      client({ ...FORGER, trace: 2 }),
      server({ ...FORGER, trace: 2 }),
    ];
    const lines = traceMetricsText(settled([spans]), 100)
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('#'))
      .map((line) => line.slice(0, line.lastIndexOf(' ')));
    expect(new Set(lines).size).toBe(lines.length);
    expect(lines.some((line) => line.includes('server_said_by="evil"'))).toBe(true);
  });
});
