// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { changeText } from '../../../../src/base/domain/diagnosis/change.ts';
import { ClusterIndex } from '../../../../src/kubernetes/cache/cluster-index.ts';
import type { WatchedResource } from '../../../../src/kubernetes/cache/cluster-state.ts';
import { snapshotOf } from '../../../../src/kubernetes/objects/changes/snapshot.ts';
import { watchedForm } from '../../../../src/kubernetes/objects/trimmed.ts';

const START_MS = Date.UTC(2026, 0, 1);
const WEB = { kind: 'Deployment', namespace: 'shop', name: 'web' };
const app = { app: 'web' };

const deployment = (container: object = {}, replicas = 2) => ({
  replicas,
  selector: { matchLabels: app },
  template: { spec: { containers: [{ name: 'app', image: 'web:1', ...container }] } },
});

const cluster = (denied = '') => {
  let nowMs = START_MS;
  const index = new ClusterIndex('', {
    nowMs: () => nowMs,
    watchedSince: (resource) => (resource === denied ? null : START_MS),
  });
  const put = (resource: WatchedResource, spec: object | null, meta: object = {}) => {
    nowMs += 10_000;
    const metadata = {
      name: 'web',
      namespace: 'shop',
      uid: resource,
      resourceVersion: '1',
      ...meta,
    };
    const { trim } = watchedForm({ group: '', resource });
    // A list is trimmed before it is stored, and again then.
    index.apply({ ...metadata, resource, object: spec && trim(trim({ metadata, spec })) });
  };
  put('namespaces', {}, { name: 'shop', namespace: '' });
  put('deployments', deployment());
  put('services', { selector: app, ports: [{ port: 80 }] });
  const { changes } = index;
  return { put, changes, texts: () => changes.of(WEB, 0).map(changeText) };
};

const ingress = (name: string) => ({ defaultBackend: { service: { name, port: { number: 80 } } } });
const route = (port: number, namespace?: string) => ({
  rules: [{ backendRefs: [{ name: 'web', port, namespace }] }],
});
const policy = (name: string) => ({ podSelector: { matchLabels: { app: name } } });

describe('the change log', () => {
  it.each<[WatchedResource, readonly object[], readonly string[]]>([
    ['deployments', [deployment()], []],
    ['deployments', [deployment({}, 0)], ['spec.replicas']],
    ['services', [{ selector: { app: 'x' }, ports: [{ port: 80 }] }], ['spec.selector.app']],
    ['services', [{ selector: app, ports: [{ port: 80, targetPort: 81 }] }], ['spec.ports']],
    ['ingresses', [ingress('web'), ingress('x')], ['spec.backends', 'spec.defaultBackend']],
    ['ingresses', [ingress('x'), ingress('y')], []],
    ['httproutes', [route(80), route(81)], ['spec.backends', 'spec.rules']],
    ['httproutes', [route(80, 'other'), route(81, 'other')], []],
    ['networkpolicies', [policy('web'), policy('x')], ['spec.podSelector']],
    ['networkpolicies', [policy('x'), policy('y')], []],
    ['resourcequotas', [{ hard: { pods: '9' } }, { hard: { pods: '1' } }], ['spec.hard.pods']],
  ])('has the fields of %s that reach a workload: %#', (resource, versions, paths) => {
    const { put, changes } = cluster();
    for (const spec of versions) put(resource, spec);
    expect(changes.of(WEB, 0).flatMap(({ fields }) => fields.map(({ path }) => path))).toEqual(
      paths,
    );
  });

  const target = { scaleTargetRef: { kind: 'Deployment', name: 'web' }, maxReplicas: 9 };
  const ports = { selector: app, ports: [{ port: 80 }] };
  const budget = { selector: { matchLabels: app } };
  const annotations = { 'example.com/mode': 'hunter2' };
  const writtenBy = (manager: string, more: object = {}) => ({
    manager,
    fieldsV1: { 'f:metadata': { 'f:annotations': { 'f:example.com/mode': {} } }, ...more },
  });

  it.each<[string, WatchedResource, before: object, spec: object, meta?: object]>([
    ['Settings spec.strategy', 'deployments', deployment(), { strategy: { type: 'hunter2' } }],
    ['Settings metadata.labels.team', 'deployments', deployment(), {}, { labels: { team: 'a' } }],
    ['Settings metadata.annotations.example.com/mode', 'services', ports, {}, { annotations }],
    ['Service spec.ports', 'services', ports, { ports: [{ port: 80, name: 'hunter2' }] }],
    [
      'Route metadata.annotations.example.com/mode',
      'ingresses',
      ingress('web'),
      {},
      { annotations },
    ],
    ['Autoscaler spec.maxReplicas', 'horizontalpodautoscalers', target, { maxReplicas: 1 }],
    ['Autoscaler spec.behavior', 'horizontalpodautoscalers', target, { behavior: 'hunter2' }],
    ['Settings spec.minAvailable', 'poddisruptionbudgets', budget, { minAvailable: 2 }],
  ])('sees %s of %s without its value', (expected, resource, before, spec, meta) => {
    const { put, changes } = cluster();
    put(resource, before);
    put(resource, { ...before, ...spec }, meta);
    const seen = changes.of(WEB, 0);
    expect(seen.flatMap(({ kind, fields }) => fields.map(({ path }) => `${kind} ${path}`))).toEqual(
      [expected],
    );
    expect(JSON.stringify(seen)).not.toContain('hunter2');
  });

  it.each<[string, number, object]>([
    ['kubectl', 2, { managedFields: [writtenBy('kubectl-annotate')] }],
    [
      'the tool that writes the spec',
      2,
      { managedFields: [writtenBy('pulumi', { 'f:spec': { 'f:ports': {} } })] },
    ],
    ['a controller', 0, { managedFields: [writtenBy('load-balancer')] }],
    [
      'a scaler',
      0,
      { managedFields: [writtenBy('downscaler', { 'f:spec': { 'f:replicas': {} } })] },
    ],
    [
      'the operator that owns the object',
      0,
      {
        managedFields: [writtenBy('operator', { 'f:spec': { 'f:ports': {} } })],
        ownerReferences: [{ apiVersion: 'a/v1', kind: 'A', name: 'a', uid: 'a', controller: true }],
      },
    ],
  ])('takes an annotation that %s adds and removes for %d changes', (_, count, meta) => {
    const { put, changes } = cluster();
    put('services', ports, { annotations, ...meta });
    put('services', ports);
    expect(changes.of(WEB, 0)).toHaveLength(count);
  });

  it("ignores version labels, bookkeeping, addresses and Homeostat's own floor", () => {
    const { put, texts } = cluster();
    put(
      'deployments',
      { ...deployment(), paused: true },
      {
        generation: 2,
        finalizers: ['a'],
        labels: { 'helm.sh/chart': 'web-2', 'app.kubernetes.io/version': '2' },
        annotations: { 'deployment.kubernetes.io/revision': '2', 'homeostat.dev/queue': 'a' },
      },
    );
    put('services', { ...ports, clusterIP: '10.0.0.1', clusterIPs: ['10.0.0.1'] });
    put('horizontalpodautoscalers', { ...target, minReplicas: 2 });
    const floor = { 'homeostat.dev/floor': JSON.stringify({ before: 2, value: 5 }) };
    put('horizontalpodautoscalers', { ...target, minReplicas: 5 }, { annotations: floor });
    expect(texts()).toEqual([]);
  });

  it('makes up no change from a saved version that has only the template and the replicas', () => {
    const { put, changes } = cluster();
    put('deployments', { ...deployment(), minReadySeconds: 5 }, { name: 'api', labels: app });
    const { template, replicas } = deployment();
    const saved = { metadata: { uid: 'deployments' }, spec: { template, replicas } };
    const before = {
      snapshot: snapshotOf('deployments', saved),
      readMs: START_MS,
      savedMs: START_MS,
    };
    expect(changes.catchUp('deployments', { ...WEB, name: 'api' }, before)).toBe(true);
    expect(changes.in('shop', 0)).toEqual([]);
  });

  it('compares a recreated workload with the deleted one', () => {
    const { put, texts } = cluster();
    put('deployments', null);
    put('deployments', deployment({ image: 'web:2' }), { uid: 'next' });
    expect(texts()).toEqual([
      'Deployment web was deleted',
      'Deployment web was recreated (containers[app].image from web:1 to web:2)',
    ]);
  });

  it.each([1, 500])('keeps no value of %d variables, and little else', (length) => {
    const { put, changes } = cluster();
    const env = Array.from({ length }, (_, at) => ({
      name: at ? `V${at}` : '__proto__',
      value: 'hunter2',
    }));
    const spec = deployment({ env, args: ['--password=hunter2'] });
    put('deployments', spec);
    const kept = JSON.stringify(changes.of(WEB, 0)) + snapshotOf('deployments', { spec });
    expect(changes.of(WEB, 0)[0]?.fields).toHaveLength(2);
    expect(kept).not.toContain('hunter2');
    expect(kept.length).toBeLessThan(1_000);
  });

  it('does not put a removal down to the previous writer', () => {
    const { put, changes } = cluster();
    const time = new Date(START_MS + 40_000).toISOString();
    const managedFields = [{ manager: 'helm', time, fieldsV1: { 'f:spec': { 'f:template': {} } } }];
    put('deployments', deployment({ args: ['a'] }), { managedFields });
    put('deployments', deployment(), { managedFields });
    expect(changes.of(WEB, 0).map(({ manager }) => manager)).toEqual(['helm', '']);
  });

  it('shows a cordon only to workloads with a pod that could use the node', () => {
    const { put, changes } = cluster();
    for (const name of ['a', 'b'])
      for (const unschedulable of [false, true])
        put('nodes', { unschedulable }, { name, namespace: '', labels: { pool: name } });
    expect(changes.of(WEB, 0)).toEqual([]);
    const ownerReferences = [
      { ...WEB, apiVersion: 'apps/v1', uid: 'deployments', controller: true },
    ];
    put(
      'pods',
      { nodeSelector: { pool: 'b' } },
      { ownerReferences, creationTimestamp: '2026-01-01T00:00:00Z' },
    );
    expect(changes.of(WEB, 0)).toMatchObject([{ object: { kind: 'Node', name: 'b' } }]);
  });

  it('knows nothing of a kind that is not watched, or of the time before its start', () => {
    const { changes } = cluster('ingresses');
    expect(changes.unknown(WEB, START_MS, START_MS)).toEqual(['Route']);
    expect(changes.unknown(WEB, START_MS - 1, START_MS)).toContain('Template');
  });

  it('drops the entries of the busiest namespaces, which are then unknown', () => {
    const { put, changes, texts } = cluster();
    put('deployments', deployment({ image: 'web:2' }));
    for (let replicas = 0; replicas < 1_000; replicas += 1)
      put('deployments', deployment({ image: 'web:2' }, replicas));
    const before = texts();
    for (let at = 0; at < 5_000; at += 1)
      for (const name of ['a', 'b'])
        put('networkpolicies', policy(name), { name: `p${at}`, namespace: `busy-${at % 20}` });
    expect([texts(), before.length, changes.unknown(WEB, START_MS, START_MS)]).toEqual([
      before,
      9,
      [],
    ]);
    expect(changes.unknown({ ...WEB, namespace: 'busy-0' }, START_MS, START_MS)).toEqual([
      'NetworkPolicy',
    ]);
  });

  it('forgets a namespace that is deleted or leaves the shard', () => {
    const { put, texts } = cluster();
    put('deployments', deployment({}, 0));
    put('namespaces', null, { name: 'shop', namespace: '' });
    put('deployments', null);
    expect(texts()).toEqual([]);
  });
});
