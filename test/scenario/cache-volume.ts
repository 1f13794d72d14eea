// SPDX-License-Identifier: Apache-2.0
// What examples/rules/filling-volume needs: a claim on a small tmpfs, and an authenticated Collector that measures it.
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { parseAllDocuments } from 'yaml';
import { IMAGES, named, workload } from '../../demo/scenarios/rule/workloads.ts';
import { OPERATOR_NAMESPACE } from '../../demo/stage.ts';
import { textOf } from '../docs/markdown.ts';
import { apply, namespaceObject } from '../rig/operator/objects.ts';
import type { RealNodeCluster } from '../rig/real-node/real-node-cluster.ts';

const FOLDER = '/run/thumbnails';
const TOKEN = randomUUID();

/** Runs a script on the node, in the volume's folder. */
export const inVolume = async (cluster: RealNodeCluster, script: string): Promise<string> => {
  const all = `mkdir -p ${FOLDER}; cd ${FOLDER}; ${script}`;
  const { code, stdout, stderr } = await cluster.exec(['/bin/sh', '-ec', all]);
  if (code !== 0) throw new Error(stderr);
  return stdout.trim();
};

export const startThumbnails = async (cluster: RealNodeCluster): Promise<void> => {
  await inVolume(cluster, `mount -t tmpfs -o size=10m tmpfs ${FOLDER}`);
  const [name, accessModes, size] = ['thumbnails-cache', ['ReadWriteOnce'], { storage: '10Mi' }];
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'Exists' }];
  const nodeAffinity = { required: { nodeSelectorTerms: [{ matchExpressions }] } };
  const volumeMounts = [{ name: 'cache', mountPath: '/cache' }];
  await apply(cluster, [
    {
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name },
      // The kubelet does not measure a hostPath.
      spec: { accessModes, capacity: size, local: { path: FOLDER }, nodeAffinity },
    },
    {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: named(name),
      spec: { accessModes, resources: { requests: size } },
    },
    workload('Deployment', 'thumbnails', 1, {
      containers: [{ name: 'thumbnails', image: IMAGES.shell, volumeMounts }],
      volumes: [{ name: 'cache', persistentVolumeClaim: { claimName: name } }],
    }),
  ]);
};

/** Returns the chart values that admit only the Collector. */
export const secureIngestion = async (cluster: RealNodeCluster): Promise<readonly string[]> => {
  const { certFile, keyFile } = await cluster.pki.issue({
    name: 'otlp',
    commonName: 'otlp',
    addresses: [`homeostat.${OPERATOR_NAMESPACE}`],
  });
  const stringData = {
    'tls.crt': readFileSync(certFile, 'utf8'),
    'tls.key': readFileSync(keyFile, 'utf8'),
    'senders.yaml': 'senders: [{ name: nodes, namespaces: "*", tokenFile: token }]',
    token: TOKEN,
  };
  const metadata = { name: 'otlp', namespace: OPERATOR_NAMESPACE };
  await apply(cluster, [
    namespaceObject(OPERATOR_NAMESPACE),
    { apiVersion: 'v1', kind: 'Secret', metadata, stringData },
  ]);
  return ['otlp.tls.existingSecret=otlp', 'otlp.auth.existingSecret=otlp'];
};

export const startVolumeCollector = (cluster: RealNodeCluster): Promise<void> => {
  const exporter = {
    tls: { insecure: false, ca_file: '/var/run/secrets/kubernetes.io/serviceaccount/ca.crt' },
    headers: { authorization: `Bearer ${TOKEN}` },
  };
  const data = {
    'config.yaml': textOf('examples/collector/kubeletstats.yaml'),
    'volumes.yaml': textOf('examples/collector/volumes.yaml'),
    'token.yaml': JSON.stringify({ exporters: { otlp_grpc: exporter } }),
  };
  const args = Object.keys(data).map((file) => `--config=/etc/collector/${file}`);
  const objects = parseAllDocuments(
    textOf('examples/collector/kubeletstats-daemonset.yaml').replace(
      /args: .*/,
      `args: ${JSON.stringify(args)}`,
    ),
  ).map((each) => each.toJS());
  const metadata = { name: 'node-collector', namespace: OPERATOR_NAMESPACE };
  const configMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data };
  return apply(cluster, [configMap, ...objects]);
};
