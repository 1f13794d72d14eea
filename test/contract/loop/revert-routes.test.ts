// SPDX-License-Identifier: Apache-2.0
// A revert restores routes, autoscalers and settings, only after approval, and only where it may.
import { expect, it } from 'vitest';
import { FLOOR } from '../../../src/base/domain/cluster/marks.ts';
import { restorableCollection } from '../../../src/base/domain/cluster/restorable-kinds.ts';
import { type Json, noteWrite } from '../../soak/cluster/objects.ts';
import { configMap, deployment, installed, service, upgrade } from './chart-stage.ts';
import { BAD, GOOD, ours, type RevertStage, WEB } from './revert-stage.ts';

const API = { ...WEB, name: 'api' };
const HPA = 'HorizontalPodAutoscaler';
const TOKEN = 'hunter2-token';
const RELEASE = { 'meta.helm.sh/release-name': 'shop', 'meta.helm.sh/release-namespace': 'shop' };
const WAIVING = {
  actions: [{ name: 'undo', revert: { healthyFor: '20s' }, waive: ['UndoesDeploy'] }],
};

const chart = (URL: string, spec: object = {}): readonly Json[] => {
  const settings = configMap('settings', { URL });
  const api = deployment('api', '1', [settings]);
  Object.assign(api.spec, spec);
  return [settings, service('api', 80), service('api-active', 80), api];
};

const ingressTo = (name: string, host = 'shop.test') => {
  const backend = { service: { name, port: { number: 80 } } };
  return { rules: [{ host, http: { paths: [{ path: `/${TOKEN}`, backend }] } }] };
};
const httpRouteTo = (name: string) => ({ rules: [{ backendRefs: [{ name, port: 80 }] }] });
const scaling = (maxReplicas: number) => ({
  scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'api' },
  minReplicas: 1,
  maxReplicas,
});

const find = ({ server }: RevertStage, kind: string): Json =>
  server.find(restorableCollection(kind), API);

/** Writes the `spec` and the annotations of the object `api` of a kind, as Helm does. */
const helm = (stage: RevertStage, kind: string, spec: object, annotations: object = {}): void => {
  const write = (object: Json): Json => {
    Object.assign(object, { spec }).metadata.annotations = { ...RELEASE, ...annotations };
    const fieldsV1 = { 'f:spec': { 'f:rules': {} }, 'f:metadata': { 'f:annotations': {} } };
    noteWrite(object, { manager: 'helm', fieldsV1 }, stage.clock.wallMs());
    return object;
  };
  if (find(stage, kind)) stage.server.update(restorableCollection(kind), API, write);
  else stage.server.put(restorableCollection(kind), write({ kind, metadata: { ...API } }));
};

const released = (prepare: (stage: RevertStage) => void = () => undefined) =>
  installed(chart(GOOD), {
    policy: WAIVING,
    prepare: (stage: RevertStage) => {
      upgrade(stage, chart(GOOD));
      helm(stage, 'Ingress', ingressTo('api'));
      helm(stage, HPA, scaling(5));
      prepare(stage);
    },
  });

const requested = async (stage: RevertStage): Promise<Json> => {
  expect((await stage.asked()).action?.phase, stage.incident?.message).toBe('AwaitingApproval');
  return stage.records.at(-1).spec;
};
const resourcesOf = ({ revert }: Json): readonly string[] =>
  revert.objects.map(({ resource }: Json) => resource).sort();

it.each([
  ['Ingress', ingressTo, 'api-active', 'spec.rules[0].http.paths[0].backend.service.name'],
  ['HTTPRoute', httpRouteTo, 'typo', 'spec.rules[0].backendRefs[typo]'],
])(
  'restores the backend of an %s after approval, despite a waiver',
  async (kind, to, bad, path) => {
    const stage = await released((each) => helm(each, kind, to('api')));
    helm(stage, kind, to(bad));
    const spec = await requested(stage);
    expect(spec.approvalCase.reasons).toContain('OtherSettings');
    expect(spec.revert.fields[0]).toMatchObject({ kind, path });
    expect(stage.changed).toEqual([]);
    stage.kill();
    await stage.decide();
    expect([stage.action.phase, find(stage, kind).spec]).toEqual(['Succeeded', to('api')]);
    expect(stage.changed).toEqual([restorableCollection(kind).resource]);
    expect(JSON.stringify(stage.records)).not.toContain(TOKEN);
  },
);

it('requests nothing after a sound change of a route and an autoscaler', async () => {
  const stage = await released();
  helm(stage, 'Ingress', ingressTo('api', 'new.test'), { 'proxy.test/timeout': '5' });
  helm(stage, HPA, scaling(3));
  await stage.run(120);
  expect([stage.records, stage.server.peek(ours('incidents'))]).toEqual([[], []]);
});

it("leaves a route that it may not read to Helm's own rollback", async () => {
  const stage = await released((each) => {
    each.isDenied = ({ resource }) => resource === 'ingresses';
  });
  helm(stage, 'Ingress', ingressTo('typo'));
  expect(await requested(stage)).toMatchObject({
    revert: { helm: { unrestorable: ['Ingress/api'] } },
    approvalReason: expect.stringMatching(/^the undo may loosen access: Ingress api/),
  });
});

it('leaves nothing to a release of the same name in this namespace', async () => {
  const stage = await released((each) => {
    each.isDenied = ({ resource }) => resource === 'ingresses';
  });
  helm(stage, 'Ingress', ingressTo('typo'), { 'meta.helm.sh/release-namespace': 'platform' });
  await stage.asked();
  expect(stage.records.filter(({ spec }) => spec.revert?.helm)).toEqual([]);
  expect(stage.incident.manualStep.command).toContain('-n platform');
});

it('creates a deleted route again with the rest of a deploy, and says first that the undo opens access', async () => {
  const stage = await released();
  upgrade(stage, chart(BAD));
  stage.server.remove(restorableCollection('Ingress'), API);
  const spec = await requested(stage);
  expect(spec.approvalReason).toMatch(/^the undo opens access: Ingress api .*shop\.test/);
  expect(spec.revert.objects.at(-1)).toMatchObject({ verb: 'create', resource: 'ingresses' });
  await stage.decide();
  expect([stage.action.phase, find(stage, 'Ingress').spec]).toEqual([
    'Succeeded',
    ingressTo('api'),
  ]);
});

it("restores an autoscaler, a workload's settings and a Service's annotation", async () => {
  const stage = await released();
  upgrade(stage, chart(BAD, { progressDeadlineSeconds: 900 }));
  helm(stage, HPA, scaling(1));
  helm(stage, 'Service', find(stage, 'Service').spec, { 'mesh.test/key': TOKEN });
  const spec = await requested(stage);
  expect(resourcesOf(spec)).toEqual([
    'configmaps',
    'deployments',
    'horizontalpodautoscalers',
    'services',
  ]);
  await stage.decide();
  expect([
    stage.action.phase,
    find(stage, HPA).spec.maxReplicas,
    find(stage, 'Deployment').spec.progressDeadlineSeconds,
    find(stage, 'Service').metadata.annotations,
  ]).toEqual(['Succeeded', 5, 600, RELEASE]);
  expect(JSON.stringify(stage.records)).not.toContain(TOKEN);
});

it.each<[string, (hpa: Json) => unknown]>([
  [
    'a ReplicaHold has raised',
    ({ metadata }) => Object.assign(metadata.annotations, { [FLOOR]: '{}' }),
  ],
  [
    'KEDA owns',
    ({ metadata }) => {
      const owner = { apiVersion: 'keda.sh/v1alpha1', kind: 'ScaledObject', name: 'api', uid: 'k' };
      metadata.ownerReferences = [{ ...owner, controller: true }];
    },
  ],
])('does not write an autoscaler that %s', async (_, mark) => {
  const marked = (stage: RevertStage) => stage.server.update(restorableCollection(HPA), API, mark);
  const stage = await released(marked);
  upgrade(stage, chart(BAD));
  helm(stage, HPA, scaling(1));
  marked(stage);
  expect(resourcesOf(await requested(stage))).not.toContain('horizontalpodautoscalers');
});
