// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { Normaliser } from '../../../../../src/ingestion/otlp/semantics/normalise.ts';
import { feed, HTTP, histogram, NOW, point, WORKING_SET } from '../../../../fixtures/otlp/feed.ts';
import { gauge, metricsRequest, POD, POD_CLAIM } from '../../../../fixtures/otlp/samples.ts';

type Sender = Parameters<typeof feed>[4];
type Resource = Record<string, string>;

const NODE = { 'k8s.node.name': 'node-1' };
const inNamespace = (name: string) => ({ 'k8s.namespace.name': name, 'k8s.pod.name': 'pod-1' });

const claimOf = (sender: Sender, resource: Resource, labels: Resource = {}) => {
  const attributes = Object.entries(labels).map(([key, stringValue]) => ({
    key,
    value: { stringValue },
  }));
  const request = metricsRequest([gauge(WORKING_SET, [point(NOW, { attributes })])], resource);
  const normaliser = new Normaliser({ trustedNamespaces: ['kube-system'] });
  return feed(normaliser, 'metrics', request, NOW, sender).metrics?.[0]?.series.claim;
};

describe('a resource', () => {
  it('claims the same through a trusted sender as from its own pod', () => {
    expect(claimOf('*', { ...POD, ...NODE })).toEqual(POD_CLAIM);
    expect(claimOf(['shop'], { ...POD, ...NODE })).toEqual(POD_CLAIM);
  });

  it('is limited to the last of several namespaces that it names', () => {
    const attributes = [
      ['k8s.namespace.name', 'kube-system'],
      ['k8s.pod.name', 'web-1'],
      ['k8s.namespace.name', 'shop'],
      ['k8s.namespace.name', ''],
    ].map(([key, stringValue]) => ({ key, value: { stringValue } }));
    const scopeMetrics = [{ metrics: [gauge(WORKING_SET, [point(NOW)])] }];
    const request = { resourceMetrics: [{ resource: { attributes }, scopeMetrics }] };
    const { gauges } = feed(
      new Normaliser({ trustedNamespaces: ['kube-system'] }),
      'metrics',
      request,
    );
    expect(gauges[0]?.claim).toEqual({ namespace: 'shop', podName: 'web-1', speaksFor: ['shop'] });
  });

  it.each<[Sender, Resource, true | undefined]>([
    ['unattributed', POD, true],
    ['*', { 'service.name': 'web' }, true],
    ['*', { 'k8s.pod.uid': 'uid-1' }, undefined],
    ['polled', { 'service.name': 'web' }, undefined],
  ])('from %s with %j is unattributed: %s', (sender, resource, expected) => {
    const claim = claimOf(sender, resource);
    expect([claim !== undefined, claim?.isUnattributed]).toEqual([true, expected]);
  });

  it.each<[Sender, Resource, boolean]>([
    ['*', NODE, true],
    ['*', inNamespace('kube-system'), true],
    ['*', inNamespace('shop'), false],
    ['*', { 'service.name': 'web' }, false],
    [['kube-system'], inNamespace('kube-system'), false],
    [['shop'], NODE, false],
  ])(
    "from %j with %j may name another namespace's pod in its labels: %s",
    (sender, resource, may) => {
      const claim = claimOf(sender, resource, { namespace: 'bank', pod: 'db-0', container: 'db' });
      expect(claim?.namespace === 'bank').toBe(may);
    },
  );

  it('stays unattributed in the pod that its labels name', () => {
    const claim = claimOf('unattributed', NODE, {
      namespace: 'bank',
      pod: 'db-0',
      container: 'db',
    });
    expect(claim).toMatchObject({ namespace: 'bank', isUnattributed: true });
  });

  it("has the operator's own attributes only if it was polled", () => {
    const own = {
      'homeostat.polled': 'cadvisor',
      'homeostat.reporter': 'a/b',
      'homeostat.label.cluster': 'east',
    };
    expect(claimOf('*', { ...POD, ...own })).toEqual(POD_CLAIM);
    expect(claimOf('polled', { ...POD, ...own })).toMatchObject({
      polled: 'cadvisor',
      reporter: 'a/b',
      cluster: { cluster: 'east' },
    });
  });
});

describe('a series', () => {
  const pointsOf = (senders: readonly Sender[], counts: readonly number[]) => {
    const normaliser = new Normaliser();
    return senders.map((sender, index) => {
      const metric = histogram(HTTP, counts[index]!, {
        startMs: NOW - 60_000,
        timeMs: NOW + counts[index]!,
      });
      return (feed(normaliser, 'metrics', metricsRequest([metric]), NOW, sender).metrics ?? []).map(
        ({ series: _, ...rest }) => rest,
      );
    });
  };

  it('is one series, whether it comes directly or through a trusted sender', () => {
    const counts = [10, 30, 30, 70];
    expect(pointsOf(['*', ['shop'], '*', ['shop']], counts)).toEqual(
      pointsOf(['*', '*', '*', '*'], counts),
    );
  });

  it('of a known sender is not moved by an unattributed one', () => {
    const mixed = pointsOf([['shop'], 'unattributed', ['shop']], [10, 500, 30]);
    expect(mixed[2]).toEqual(pointsOf([['shop'], ['shop']], [10, 30])[1]);
  });
});
