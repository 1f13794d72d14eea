// SPDX-License-Identifier: Apache-2.0
/** Deploys an HPA the way users do. */
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { mustHelm } from '../../chart/helm.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { apply } from '../../rig/operator/objects.ts';

/** The HPA of the Deployment of the same name; a minimum that is left out is not in the manifest. */
export interface Release {
  readonly namespace: string;
  readonly name: string;
  readonly minReplicas?: number;
}

/** Throws when the deploy fails. */
type Deployer = (cluster: ControlPlane, release: Release) => Promise<unknown>;

const hpaOf = ({ namespace, name, minReplicas }: Release) => ({
  apiVersion: 'autoscaling/v2',
  kind: 'HorizontalPodAutoscaler',
  metadata: { namespace, name },
  spec: {
    scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name },
    minReplicas,
    maxReplicas: 20,
  },
});

/** A plain `helm upgrade --install`, which in Helm 4 applies server-side. */
export const helmUpgrade: Deployer = async (cluster, release) => {
  const { namespace, name } = release;
  const chart = join(cluster.dir, `chart-${name}`);
  await mkdir(join(chart, 'templates'), { recursive: true });
  await writeFile(
    join(chart, 'Chart.yaml'),
    JSON.stringify({ apiVersion: 'v2', name, version: '1.0.0' }),
  );
  await writeFile(join(chart, 'templates/hpa.yaml'), JSON.stringify(hpaOf(release), null, 1));
  return mustHelm(['upgrade', '--install', name, chart, '-n', namespace], cluster.kubeconfigPath);
};

/** `kubectl apply --server-side`. */
export const applyServerSide: Deployer = (cluster, release) => apply(cluster, [hpaOf(release)]);

/** A policy that holds at least six replicas, whatever the demand. */
export const sixReplicasPolicy = (namespace: string, name: string) => ({
  apiVersion: 'homeostat.dev/v1alpha1',
  kind: 'HealingPolicy',
  metadata: { namespace, name },
  spec: {
    mode: 'Auto',
    targets: [{ name, kind: 'Deployment', resourceName: name }],
    actions: [
      {
        name: 'scale',
        autoscale: { slo: { latency: '500ms', concurrency: 4 }, minReplicas: 6, maxReplicas: 6 },
      },
    ],
  },
});
