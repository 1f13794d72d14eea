// SPDX-License-Identifier: Apache-2.0
// From the bytes of a watch to the evidence.

import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { situationOf } from '../../../../../src/analysis/diagnosis/situation.ts';
import { ClusterIndex } from '../../../../../src/kubernetes/cache/cluster-index.ts';
import { JsonReader } from '../../../../../src/kubernetes/client/transport/read-json.ts';
import { ObjectStore } from '../../../../../src/kubernetes/client/watch/store.ts';
import { watchedForm } from '../../../../../src/kubernetes/objects/trimmed.ts';
import { Watched } from '../../watched.ts';

type Write = readonly [manager: string, value: number | string];
type Field = 'replicas' | 'image' | 'memory';

const FORM = watchedForm({ group: 'apps', resource: 'deployments' });

const inContainer = (fields: object) => ({
  'f:template': { 'f:spec': { 'f:containers': { 'k:{"name":"app"}': fields } } },
});
const OWNED = {
  replicas: { 'f:replicas': {} },
  image: inContainer({ 'f:image': {} }),
  memory: inContainer({ 'f:resources': { 'f:limits': { 'f:memory': {} } } }),
};

const deployment = (field: Field, [manager, value]: Write, version: number) => {
  const { replicas, image, memory }: Record<string, unknown> = {
    replicas: 2,
    image: 'web:1',
    memory: '1Gi',
    [field]: value,
  };
  const env = [{ name: 'PASSWORD', value: 'hunter2'.repeat(4_000) }];
  const containers = [{ name: 'app', image, env, resources: { limits: { memory } } }];
  const managedFields = Object.entries(OWNED).map(([name, owned]) => ({
    manager: name === field ? manager : 'helm',
    fieldsV1: { 'f:spec': owned },
  }));
  return {
    metadata: {
      namespace: 'shop',
      name: 'web',
      uid: 'web',
      resourceVersion: `${version}`,
      managedFields,
    },
    spec: { replicas, template: { spec: { containers } } },
  };
};

const watch = (writes: readonly Write[], { field = 'replicas' as Field, pause = 15 } = {}) => {
  const web = new Watched('Livelock').run(60, { isLost: true });
  const [store, index] = [new ObjectStore(FORM), new ClusterIndex()];
  let hasFired = false;
  for (const [at, write] of writes.entries()) {
    const bytes = Buffer.from(JSON.stringify(deployment(field, write, at + 1)));
    const parsed = new JsonReader(FORM.unread).read(bytes) as never;
    for (const { object } of store.put(store.prepare(parsed)))
      index.apply({ resource: 'deployments', namespace: 'shop', name: 'web', object });
    web.engine.query({ kind: 'reverted', reverts: index.takeChanges().reverts });
    hasFired = web.run(pause, { isLost: true }).hasFired || hasFired;
  }
  return { web, hasFired, kept: JSON.stringify(store.list()) };
};

const inTurn = (writes: readonly Write[], length: number): readonly Write[] =>
  Array.from({ length }, (_, at) => writes[at % writes.length]!);
const GIT: Write = ['argocd-controller', 1];
const HPA: Write = ['kube-controller-manager', 3];

describe('a fight', () => {
  it.each<[Field, string, Write, Write]>([
    ['replicas', 'spec.replicas', GIT, HPA],
    ['image', 'spec.template.spec.containers[app].image', ['flux', 'web:1'], ['keel', 'web:2']],
    [
      'memory',
      'spec.template.spec.containers[app].resources.limits.memory',
      ['flux', '1Gi'],
      ['sizer', '2Gi'],
    ],
  ])(
    'over %s names the field and both managers, without telemetry',
    (field, subject, one, other) => {
      const { web } = watch(inTurn([one, other], 5), { field });
      expect(web.evidence).toMatchObject({
        firing: true,
        concurrency: [{ kind: 'ControllerFight', subject, certainty: 'Proven' }],
      });
      const names = web.evidence?.concurrency?.[0]?.waitFor?.nodes.map(({ name }) => name);
      expect(names).toEqual([subject, one[0], other[0]]);
    },
  );

  it('is found when the autoscaler chooses another value each time', () => {
    const scaled = [3, 5, 4].flatMap((to): Write[] => [[HPA[0], 2], [HPA[0], to], GIT]);
    expect(watch([GIT, ...scaled]).web.state).toBe('firing');
  });

  it('lasts through the pauses of a slow reconciler, and ends after them', () => {
    const { web } = watch(inTurn([GIT, HPA], 5), { pause: 600 });
    expect(web.state).toBe('firing');
    expect(web.run(610, { isLost: true }).state).toBe('fine');
  });

  it.each<[string, readonly Write[], number]>([
    [
      'one manager that scales up and down',
      inTurn(
        [
          ['kubectl', 1],
          ['kubectl', 2],
        ],
        12,
      ),
      15,
    ],
    ['two reverts', inTurn([GIT, HPA], 4), 15],
    ['two managers that never go back', inTurn([GIT, HPA], 12).map(([name], at) => [name, at]), 15],
    ['two managers that agree', inTurn([GIT, [HPA[0], 1]], 12), 15],
    ['a schedule that takes turns every 20 minutes', inTurn([GIT, HPA], 6), 1_200],
  ])('is not seen in %s', (_, writes, pause) => {
    expect(watch(writes, { pause }).hasFired).toBe(false);
  });

  it('is told only to its own namespace', () => {
    const { engine } = watch(inTurn([GIT, HPA], 5)).web;
    const ask = (namespace: string) => engine.query({ kind: 'livelocks', namespace }).livelocks;
    expect(ask('shop')).toMatchObject([{ workloadUid: 'web', subject: 'spec.replicas' }]);
    expect(ask('other')).toEqual([]);
  });

  it('shows in what the watch keeps of a real HPA and its rival', () => {
    const file = new URL('../../../../fixtures/concurrency/fight.jsonl.gz', import.meta.url);
    const [reader, index] = [new JsonReader({ object: FORM.unread }), new ClusterIndex()];
    for (const line of gunzipSync(readFileSync(file)).toString().trim().split('\n')) {
      const { object } = reader.read(Buffer.from(line)) as { object: object };
      const place = { resource: 'deployments', namespace: 'default', name: 'web' } as const;
      index.apply({ ...place, object: FORM.trim(object) });
    }
    const restored = index.takeChanges().reverts.map((each) => Object.values(each.restored));
    expect(restored.map(([value, manager]) => [manager, Number(value)])).toEqual(
      inTurn([GIT, HPA], 13),
    );
  });

  it('is no suspect for the errors of others', () => {
    const { engine, nowMs } = watch(inTurn([GIT, HPA], 5)).web;
    expect(situationOf(engine.use, nowMs).findings).toEqual([]);
  });

  it('costs the watch a few hundred bytes for each workload', () => {
    const { kept } = watch([GIT]);
    expect(kept.length).toBeLessThan(700);
    expect(kept).not.toMatch(/managedFields|hunter2/);
  });
});
