// SPDX-License-Identifier: Apache-2.0
/** What is in Git for ownership.long.test.ts, and the applications that deploy it. */
import {
  DEPLOYERS,
  type Deployer,
  WANTED,
  WORKLOADS,
  type Workload,
} from '../../fixtures/gitops/ownership-cases.ts';
import { application } from '../../rig/gitops/argo-cd.ts';
import { type FluxObject, helmRelease, kustomization } from '../../rig/gitops/flux.ts';
import type { Files } from '../../rig/gitops/repository.ts';
import { webDeployment } from '../../rig/operator/objects.ts';

/** The Deployment whose pod leaks. Git sets its replicas. */
export const LEAKY = 'leaky';

const manifestsOf = (namespace: string, { name, field, inGit }: Workload, release: number) => {
  // Every commit changes every object, so that no tool can skip one.
  const annotations = { 'example.com/release': `${release}` };
  const labels = name === LEAKY ? {} : { scaled: 'true' };
  const metadata = { namespace, name, annotations, labels };
  const { spec, ...type } = webDeployment(namespace, name);
  const replicas = field === 'replicas' ? inGit : undefined;
  const deployment = { ...type, metadata, spec: { ...spec, replicas } };
  if (field === 'replicas') return [deployment];
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name };
  const hpa = { apiVersion: 'autoscaling/v2', kind: 'HorizontalPodAutoscaler', metadata };
  return [deployment, { ...hpa, spec: { scaleTargetRef, minReplicas: inGit, maxReplicas: 10 } }];
};

/** Returns the files of these deployers at one release. */
export const filesAt = (release: number, deployers = DEPLOYERS): Files =>
  Object.fromEntries(
    deployers.flatMap(({ name, kind }) => {
      const folder = kind === 'HelmRelease' ? `${name}/templates` : name;
      const chart = [`${name}/Chart.yaml`, { apiVersion: 'v2', name, version: '1.0.0' }] as const;
      const manifests = [...WORKLOADS, { name: LEAKY, field: 'replicas', inGit: 2 } as const]
        .flatMap((workload) => manifestsOf(name, workload, release))
        .map((each) => [`${folder}/${each.kind}-${each.metadata.name}.yaml`, each] as const);
      return [...manifests, ...(kind === 'HelmRelease' ? [chart] : [])];
    }),
  );

/** Returns the object of Flux that deploys a folder. */
export const fluxObjectOf = ({ name, kind, spec }: Deployer, source: FluxObject) =>
  kind === 'HelmRelease'
    ? helmRelease(name, name, { source, path: name }, spec)
    : kustomization(name, name, { source, path: name }, spec);

/** Returns the Application that deploys a folder. */
export const applicationOf = ({ name, spec }: Deployer, url: string) =>
  application(name, { url, path: name, namespace: name }, spec);

/** Returns a policy that wants the same replicas for every workload, whatever the demand. */
export const scalingPolicy = ({ name: namespace }: Deployer) => ({
  apiVersion: 'homeostat.dev/v1alpha1',
  kind: 'HealingPolicy',
  metadata: { namespace, name: 'scale' },
  spec: {
    mode: 'Auto',
    targets: [{ name: 'all', kind: 'Deployment', selector: { matchLabels: { scaled: 'true' } } }],
    actions: [
      {
        name: 'scale',
        autoscale: {
          slo: { latency: '500ms', concurrency: 4 },
          minReplicas: WANTED,
          maxReplicas: WANTED,
        },
      },
    ],
  },
});
