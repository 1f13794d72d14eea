// SPDX-License-Identifier: Apache-2.0
/** The parent of an Application, after the source of Argo CD 3.2. It reacts to each write at once, which is the worst case. */
import { GITOPS_KINDS } from '../../../src/control/gitops/application.ts';
import { APPLICATION_SETS } from '../../../src/control/gitops/parent.ts';
import type { GitOpsWorld } from '../../model/gitops-world.ts';

export const RULE = { jsonPointers: ['/spec/syncPolicy/automated'] };
export const CHILD = { group: 'argoproj.io', kind: 'Application' };
export const TOLERANT = {
  ApplicationSet: { ignoreApplicationDifferences: [RULE] },
  Application: {
    ignoreDifferences: [{ ...CHILD, ...RULE }],
    syncPolicy: { syncOptions: ['RespectIgnoreDifferences=true'] },
  },
};
export type ParentKind = keyof typeof TOLERANT;

export const addParent = (
  { server, place }: Pick<GitOpsWorld, 'server' | 'place'>,
  kind: ParentKind,
  spec: object = TOLERANT[kind],
) => {
  const isSet = kind === 'ApplicationSet';
  const { automated } = server.find(GITOPS_KINDS.Application, place)!.spec.syncPolicy;
  const managedFields = [
    {
      manager: isSet ? 'argocd-applicationset-controller' : 'argocd-controller',
      operation: 'Update',
      fieldsV1: { 'f:spec': { 'f:syncPolicy': { 'f:automated': {} } } },
    },
  ];
  server.put(isSet ? APPLICATION_SETS : GITOPS_KINDS.Application, {
    kind,
    metadata: { ...place, name: 'root' },
    spec: { destination: { name: 'in-cluster' }, ...spec },
    status: { resources: [{ ...CHILD, ...place }] },
  });
  server.update(GITOPS_KINDS.Application, place, (child) => {
    Object.assign(child, { apiVersion: 'argoproj.io/v1alpha1' });
    const annotations = { 'argocd.argoproj.io/tracking-id': `${place.namespace}_root:` };
    Object.assign(
      child.metadata,
      isSet ? { ownerReferences: [{ kind, name: 'root' }] } : { annotations },
    );
  });
  const parent = {
    /** Whatever its spec says. */
    restores: false,
    reconcile: () =>
      server.update(GITOPS_KINDS.Application, place, (child) => {
        if (isSet) child.metadata.annotations = {};
        if (!parent.restores) return;
        child.spec.syncPolicy.automated = automated;
        Object.assign(child.metadata, { managedFields });
      }),
  };
  const handle = server.handle.bind(server);
  server.handle = (user, request) => {
    const reply = handle(user, request);
    if (request.resource === 'applications' && request.verb === 'patch' && !request.dryRun)
      parent.reconcile();
    return reply;
  };
  return parent;
};
