// SPDX-License-Identifier: Apache-2.0
// Every Collector of ours that has an OTLP receiver, and one of a user, as objects for a real node.
import { parseAllDocuments } from 'yaml';
import { at } from '../../src/kubernetes/objects/raw-json.ts';
import { textOf } from '../docs/markdown.ts';
import { COLLECTOR_IMAGE } from '../rig/collector/collector-image.ts';
import { namespaceObject } from '../rig/operator/objects.ts';
import { CHART, mustHelm, NAMESPACE } from './helm.ts';

export const URLS = {
  direct: `http://homeostat.${NAMESPACE}:4318`,
  gateway: `http://homeostat-gateway.${NAMESPACE}:4318`,
  balancer: `http://balancer.${NAMESPACE}:4318`,
  shards: `http://edge-homeostat.${NAMESPACE}:4318`,
  sidecar: 'http://127.0.0.1:4318',
  own: 'http://otel.observability:4318',
} as const;

const GATEWAY = textOf('examples/collector/gateway-deployment.yaml');

const objectsIn = (text: string): readonly unknown[] =>
  parseAllDocuments(text).map((each): unknown => each.toJS());

const configMap = (namespace: string, name: string, config: string) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata: { namespace, name },
  data: { 'config.yaml': config },
});

/** A sound Collector that we do not ship, as the sender `observability/otel`. */
export const ownCollector = (): readonly unknown[] => {
  const pipeline = {
    receivers: ['otlp'],
    processors: ['resource', 'k8s_attributes', 'batch'],
    exporters: ['otlp_http'],
  };
  const config = {
    receivers: {
      otlp: { protocols: { grpc: { endpoint: ':4317' }, http: { endpoint: ':4318' } } },
    },
    processors: {
      resource: { attributes: [{ action: 'delete', pattern: '^k8s\\.' }] },
      k8s_attributes: { pod_association: [{ sources: [{ from: 'connection' }] }] },
      batch: {},
    },
    exporters: { otlp_http: { endpoint: URLS.direct } },
    service: { pipelines: { traces: pipeline, metrics: pipeline, logs: pipeline } },
  };
  const renamed = GATEWAY.replaceAll('homeostat-gateway', 'otel')
    .replaceAll(NAMESPACE, 'observability')
    .replace(/.*trusted-sender.*\n/, '');
  return [
    namespaceObject('observability'),
    configMap('observability', 'otel', JSON.stringify(config)),
    ...objectsIn(renamed),
  ];
};

/** loadbalancing.yaml beside the gateway, with the operator's pods as its receivers. */
export const balancer = (): readonly unknown[] => [
  configMap(NAMESPACE, 'balancer', textOf('examples/collector/loadbalancing.yaml')),
  ...objectsIn(GATEWAY.replaceAll('name: homeostat-gateway', 'name: balancer')).filter((each) =>
    ['Deployment', 'Service'].includes(String(at(each, 'kind'))),
  ),
  {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { namespace: NAMESPACE, name: 'ingest' },
    spec: {
      clusterIP: 'None',
      selector: { 'app.kubernetes.io/name': 'homeostat' },
      ports: [{ port: 4317 }],
    },
  },
];

/** The Collector of the shards, in front of an installation without shards. That trusts it by the gateway's ServiceAccount. */
export const shardsCollector = async (): Promise<readonly unknown[]> => {
  const config = { exporters: { 'otlp_grpc/a': { endpoint: `homeostat.${NAMESPACE}:4317` } } };
  const shards = { names: ['a'], collector: { samplingPercentage: 100, config } };
  const values = ['--set-json', `shards=${JSON.stringify(shards)}`];
  const args = ['template', 'edge', CHART, '-n', NAMESPACE, '-s', 'templates/collector.yaml'];
  const text = await mustHelm([...args, ...values]);
  return objectsIn(text.replace(/serviceAccountName: .*/, 'serviceAccountName: homeostat-gateway'));
};

/** What a pod needs for sidecar.yaml. */
export const sidecar = (namespace: string) => ({
  configMap: configMap(namespace, 'sidecar', textOf('examples/collector/sidecar.yaml')),
  volume: { name: 'sidecar', configMap: { name: 'sidecar' } },
  container: {
    name: 'sidecar',
    image: COLLECTOR_IMAGE,
    args: ['--config=/etc/collector/config.yaml'],
    env: [
      ...['namespace', 'name', 'uid'].map((field) => ({
        name: `POD_${field.toUpperCase()}`,
        valueFrom: { fieldRef: { fieldPath: `metadata.${field}` } },
      })),
      { name: 'APP_CONTAINER', value: 'forger' },
    ],
    volumeMounts: [{ name: 'sidecar', mountPath: '/etc/collector' }],
  },
});
