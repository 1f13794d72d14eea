// SPDX-License-Identifier: Apache-2.0
// Who the NetworkPolicy admits, by the rules of the API, for the pods that the chart itself renders. The network plugin
// of the test node does not enforce policies.
import { describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { at, listAt, textAt } from '../../src/kubernetes/objects/raw-json.ts';
import { NAMESPACE, template } from './helm.ts';

interface Client {
  readonly namespace: string;
  readonly labels: unknown;
}

const matches = (selector: unknown, labels: unknown): boolean =>
  Object.entries(at(selector, 'matchLabels') ?? {}).every(([k, value]) => at(labels, k) === value);

const isPeer = (peer: unknown, { namespace, labels }: Client): boolean => {
  const namespaces = at(peer, 'namespaceSelector');
  const isInNamespace = namespaces
    ? matches(namespaces, { 'kubernetes.io/metadata.name': namespace })
    : namespace === NAMESPACE;
  return isInNamespace && matches(at(peer, 'podSelector'), labels);
};

const admits = (rule: unknown, client: Client, port: number): boolean => {
  const [from, ports] = [listAt(rule, 'from'), listAt(rule, 'ports')];
  return (
    (from.length === 0 || from.some((peer) => isPeer(peer, client))) &&
    (ports.length === 0 || ports.some((each) => at(each, 'port') === port))
  );
};

/** The ports of the operator that each kind of client reaches. */
const reachable = async (...args: readonly string[]) => {
  const values = 'crds.enabled=false,networkPolicy.enabled=true';
  const { stdout } = await template(['--set', values, ...args]);
  const objects = parseAllDocuments(stdout).map((each): unknown => each.toJSON());
  const of = (kind: string) => objects.find((each) => textAt(each, 'kind') === kind);
  const labelsOf = (kind: string) => at(of(kind), 'spec', 'template', 'metadata', 'labels');
  const policy = at(of('NetworkPolicy'), 'spec');
  expect(at(policy, 'policyTypes')).toEqual(['Ingress']);
  expect(matches(at(policy, 'podSelector'), labelsOf('Deployment'))).toBe(true);
  expect(matches(at(policy, 'podSelector'), labelsOf('Job'))).toBe(false);
  const portsOf = (namespace: string, labels: unknown = {}) =>
    [4317, 4318, 4319, 8080].filter((port) =>
      listAt(policy, 'ingress').some((rule) => admits(rule, { namespace, labels }, port)),
    );
  return {
    replica: portsOf(NAMESPACE, labelsOf('Deployment')),
    helmTest: portsOf(NAMESPACE, at(of('Pod'), 'metadata', 'labels')),
    prometheus: portsOf('monitoring'),
    collector: portsOf('telemetry'),
    nodeCollector: portsOf(NAMESPACE, { 'app.kubernetes.io/name': 'node-collector' }),
    // The labels of a replica count only in the operator's namespace.
    tenant: portsOf('shop', labelsOf('Deployment')),
  };
};

describe('the NetworkPolicy', () => {
  const OTLP = [4317, 4318];
  const replica = [...OTLP, 4319, 8080];

  it('admits telemetry from everyone, and scrapes from the namespace monitoring', async () => {
    expect(await reachable()).toEqual({
      replica,
      prometheus: [...OTLP, 8080],
      helmTest: OTLP,
      nodeCollector: OTLP,
      collector: OTLP,
      tenant: OTLP,
    });
  });

  it('admits those that the values name, and still the replicas and `helm test`', async () => {
    const matchLabels = { 'kubernetes.io/metadata.name': 'telemetry' };
    const peers = JSON.stringify([{ namespaceSelector: { matchLabels } }]);
    const json = `networkPolicy.otlpFrom=${peers},networkPolicy.metricsFrom=${peers}`;
    expect(await reachable('--set-json', json)).toEqual({
      replica,
      helmTest: OTLP,
      nodeCollector: OTLP,
      collector: [...OTLP, 8080],
      prometheus: [],
      tenant: [],
    });
  });
});
