// SPDX-License-Identifier: Apache-2.0
import { join } from 'node:path';
import {
  type ApplicationStatus,
  application,
  applicationPath,
  startArgoCd,
} from '../rig/gitops/argo-cd.ts';
import { applyObjects } from '../rig/gitops/controller.ts';
import { startGitea } from '../rig/gitops/gitea.ts';
import type { Files } from '../rig/gitops/repository.ts';
import { ROOT, SHOP, type Stage } from './gitops-stage.ts';

/** As in the `argocd-cm` that Argo CD 3 installs. */
const EXCLUSIONS = [{ apiGroups: ['coordination.k8s.io'], kinds: ['Lease'] }];

/** The health of each resource of an Application, by `Kind/name`. */
export const healthOf = ({ resources = [] }: ApplicationStatus) =>
  Object.fromEntries(resources.map(({ kind, name, health }) => [`${kind}/${name}`, health]));

/** Starts Gitea and Argo CD, and adds the health checks with the command of the manual. */
export const addArgoCd = async ({ cluster, kubectl }: Pick<Stage, 'cluster' | 'kubectl'>) => {
  const settings = { 'resource.exclusions': JSON.stringify(EXCLUSIONS) };
  const [gitea, argo] = await Promise.all([startGitea(cluster), startArgoCd(cluster, settings)]);
  const patch = join(ROOT, 'examples/argocd/health-checks.yaml');
  await kubectl('patch', 'configmap', 'argocd-cm', '-n', 'argocd', '--patch-file', patch);
  return {
    ...argo,
    gitea,
    /** Creates an Application for the folder `app` of a new repository. */
    deploy: async (name: string, files: Files) => {
      const repository = await gitea.createRepository(name, files);
      await applyObjects(
        cluster,
        application(name, { url: repository.url, path: 'app', namespace: SHOP }),
      );
      return repository;
    },
    /** Waits until an Application's status passes a check. */
    until: (name: string, check: (status: ApplicationStatus) => void) =>
      cluster.waitFor(`Application ${name} is as expected`, async () => {
        check(
          (await cluster.request<{ status: ApplicationStatus }>('GET', applicationPath(name))).body
            .status,
        );
        return true;
      }),
  };
};

/** A started Argo CD. */
export type ArgoStage = Awaited<ReturnType<typeof addArgoCd>>;
