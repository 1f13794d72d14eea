// SPDX-License-Identifier: Apache-2.0
import { GITOPS_KINDS } from '../../../src/control/gitops/application.ts';
import { GitHistory } from '../../model/git-history.ts';
import { memoryHosts } from '../../model/memory-hosts.ts';
import { DEPLOYMENTS, type Json, timestamp } from '../../soak/cluster/objects.ts';
import { MAPS, type RevertStage, SERVICES, WEB } from '../loop/revert-stage.ts';

export const FLUX = 'kustomize-controller';

/** Lets a Kustomization deploy `web`. @returns a function that applies the next commit, and returns its hash */
export const deployByFlux = (stage: RevertStage) => {
  const { server, clock, cluster } = stage;
  server.put(GITOPS_KINDS.GitRepository, { metadata: WEB, spec: { url: 'https://git.test/shop' } });
  server.put(GITOPS_KINDS.Kustomization, {
    metadata: WEB,
    spec: { sourceRef: { kind: 'GitRepository', name: WEB.name }, path: 'apps' },
    status: {
      history: [],
      inventory: {
        entries: ['apps_Deployment', '_ConfigMap', '_Service'].map((kind) => ({
          id: `shop_web_${kind}`,
        })),
      },
    },
  });
  for (const [kind, collection] of Object.entries({
    Deployment: DEPLOYMENTS,
    ConfigMap: MAPS,
    Service: SERVICES,
  }))
    server.update(collection, WEB, (object: Json) => {
      const { metadata } = Object.assign(object, { kind });
      for (const [key, value] of Object.entries(WEB))
        metadata.labels = { ...metadata.labels, [`kustomize.toolkit.fluxcd.io/${key}`]: value };
    });
  stage.surroundings = { ...stage.surroundings, git: memoryHosts(new GitHistory(), () => false) };
  stage.kill();
  let count = 0;
  return (edit?: (template: Json) => unknown): string => {
    const [commit, now] = [String(++count).repeat(40), timestamp(clock.wallMs())];
    const metadata = { revision: `main@sha1:${commit}` };
    server.update(GITOPS_KINDS.Kustomization, WEB, ({ status }) =>
      status.history.unshift({
        digest: commit,
        firstReconciled: now,
        lastReconciled: now,
        metadata,
      }),
    );
    const { template } = structuredClone(stage.get(DEPLOYMENTS).spec);
    edit?.(template);
    if (edit) cluster.edit(WEB.name, { template }, FLUX);
    return commit;
  };
};
