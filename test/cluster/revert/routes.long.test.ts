// SPDX-License-Identifier: Apache-2.0
// The real Helm 3 and 4 break a route, and change an autoscaler and settings too. After the revert, Helm must still work.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { mustHelm } from '../../chart/helm.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { deploymentOf, LiveShops, settingsOf } from './live-shops.ts';

const CASES = (['helm3', 'helm'] as const).flatMap((program) =>
  (['rollback', 'correction'] as const).map((next) => ({
    name: `${program}-${next}`,
    program,
    next,
  })),
);
const KINDS = 'revert.kinds={ConfigMap,Service,Deployment,Ingress,HorizontalPodAutoscaler}';
const RESTORED =
  '{..backend.service.name} {..maxReplicas} {..minReadySeconds} {..annotations.level}';

let shops: LiveShops;

/** The value `level` goes into a setting of each object. */
const chartOf = (namespace: string): string => {
  const chart = join(shops.cluster.dir, namespace);
  const web = deploymentOf(namespace, 'web', 'one');
  const metadata = { name: 'web', annotations: { level: 'v{{ .Values.level }}' } };
  const backend = { service: { name: '{{ .Values.backend }}', port: { number: 80 } } };
  const paths = [{ path: '/', pathType: 'Prefix', backend }];
  const objects = [
    settingsOf({ MODE: 'good' }),
    { ...web, spec: { ...web.spec, minReadySeconds: 'LEVEL' } },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { selector: web.spec.selector.matchLabels, ports: [{ port: 80, targetPort: 8080 }] },
    },
    {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'Ingress',
      metadata,
      spec: { rules: [{ host: `${namespace}.test`, http: { paths } }] },
    },
    {
      apiVersion: 'autoscaling/v2',
      kind: 'HorizontalPodAutoscaler',
      metadata: { name: 'web' },
      spec: {
        scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web' },
        maxReplicas: 'LEVEL',
      },
    },
  ];
  mkdirSync(join(chart, 'templates'), { recursive: true });
  writeFileSync(join(chart, 'Chart.yaml'), 'apiVersion: v2\nname: shop\nversion: 1.0.0\n');
  const text = objects.map((each) => stringify(each)).join('---\n');
  writeFileSync(join(chart, 'templates/all.yaml'), text.replaceAll('LEVEL', '{{ .Values.level }}'));
  return chart;
};

beforeAll(async () => {
  shops = new LiveShops(await startControlPlane({ name: 'routes' }));
  await shops.start(
    CASES.map(({ name }) => name),
    { values: [KINDS] },
  );
}, 20 * 60_000);

afterAll(() => shops?.stop());

it.concurrent.each(CASES)(
  '$name',
  async ({ name, program, next }) => {
    const chart = chartOf(name);
    const helm = (...args: string[]) =>
      mustHelm([...args, '-n', name], shops.cluster.kubeconfigPath, program);
    const upgrade = (values: string) =>
      helm('upgrade', '--install', 'shop', chart, `--set=${values}`);
    const get = ['get', '-n', name, 'deployment,service,ingress,hpa', `-o=jsonpath=${RESTORED}`];
    const state = async () => (await shops.cluster.kubectl(get)).stdout.trim();
    await upgrade('backend=web,level=1');
    await shops.known(name, 5);

    await upgrade('backend=typo,level=2');
    const { spec } = await shops.agree(name);
    expect(spec.revert?.objects.map(({ resource }) => resource).sort()).toEqual([
      'deployments',
      'horizontalpodautoscalers',
      'ingresses',
      'services',
    ]);
    await shops.until(name, 'all is written', (_, [action]) => action?.status?.verification);
    expect(await state()).toBe('web 1 1 v1 v1');

    if (next === 'rollback') await helm('rollback', 'shop', '1');
    else await upgrade('backend=web,level=3');
    expect(await state()).toBe(next === 'rollback' ? 'web 1 1 v1 v1' : 'web 3 3 v3 v3');
  },
  900_000,
);
