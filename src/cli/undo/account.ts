// SPDX-License-Identifier: Apache-2.0
/** Gets the token with which Helm writes. It is never that of the approver, who may be an administrator. */
import { ApiError, isNotFound } from '../../kubernetes/client/api-error.ts';
import { type KubeObject, objectPath } from '../../kubernetes/client/resource.ts';
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import type { Cluster } from '../cluster.ts';
import { EXIT, Failure } from '../exit.ts';

const RBAC = 'rbac.authorization.k8s.io';
const ACCOUNTS = {
  group: '',
  version: 'v1',
  resource: 'serviceaccounts',
  kind: 'ServiceAccount',
  namespaced: true,
};
/** Longer than Helm waits for a hook before and a hook after the rollback. */
const TOKEN_SECONDS = 900;

/** Turns a denial into a Failure with advice. */
const orAdvise = (advice: string) => (error: unknown) => {
  if (!(error instanceof ApiError) || error.code !== 403) throw error;
  throw new Failure(EXIT.finding, `nothing was approved: ${error.message}; ${advice}`);
};

export const tokenOf = async (cluster: Cluster, name: string): Promise<string> => {
  const path = objectPath(ACCOUNTS, { namespace: cluster.namespace, name }, 'token');
  const body = { spec: { expirationSeconds: TOKEN_SECONDS } };
  const issued = await cluster
    .request({ method: 'POST', path, body })
    .catch(orAdvise('ask someone who may edit this namespace to approve'));
  return textAt(issued, 'status', 'token');
};

/**
 * Creates a ServiceAccount with these rules, and returns its name. Disposing of `cleanup` deletes it, which also ends
 * its tokens. If this process is killed first, it goes with the HealingAction.
 */
export const temporaryAccount = async (
  cluster: Cluster,
  { action, rules }: { readonly action: KubeObject; readonly rules: readonly object[] },
  cleanup: AsyncDisposableStack,
  warn: (text: string) => void,
): Promise<string> => {
  const owner = { name: action.metadata.name, uid: action.metadata.uid };
  const metadata = {
    name: `homeostat-rollback-${crypto.randomUUID().slice(0, 8)}`,
    ownerReferences: [{ apiVersion: 'homeostat.dev/v1alpha1', kind: 'HealingAction', ...owner }],
  };
  const { name } = metadata;
  const create = async (api: string, resource: string, fields: object): Promise<void> => {
    const path = `${api}/namespaces/${cluster.namespace}/${resource}`;
    await cluster
      .request({ method: 'POST', path, body: { metadata, ...fields } })
      .catch(orAdvise('with --service-account NAME, helm runs as an existing account instead'));
    cleanup.defer(async () => {
      await cluster.request({ method: 'DELETE', path: `${path}/${name}` }).catch((error) => {
        if (isNotFound(error)) return;
        warn(`Left behind: run kubectl delete ${resource}/${name} -n ${cluster.namespace}`);
      });
    });
  };
  await create('/api/v1', 'serviceaccounts', { automountServiceAccountToken: false });
  await create(`/apis/${RBAC}/v1`, 'roles', { rules });
  await create(`/apis/${RBAC}/v1`, 'rolebindings', {
    roleRef: { apiGroup: RBAC, kind: 'Role', name },
    subjects: [{ kind: 'ServiceAccount', namespace: cluster.namespace, name }],
  });
  return name;
};
