// SPDX-License-Identifier: Apache-2.0
/**
 * Warns if an admission plugin keeps restarts from starting the replacement first. Such a restart changes the owner
 * of the old pod, and the plugin allows that only to an account that may delete pods.
 */
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import { grantsOf } from '../manifests/permissions.ts';
import type { Check, CheckContext } from './check.ts';
import { installationOf } from './installation.ts';
import { isAllowed } from './permissions.ts';

const OPENSHIFT = 'security.openshift.io';
const PLUGIN = 'OwnerReferencesPermissionEnforcement';

/** No API lists the admission plugins. OpenShift always has this one; elsewhere it shows in the API server's metrics. */
const hasPlugin = async ({ cluster }: CheckContext): Promise<boolean> => {
  const read = (path: string, isText = false) =>
    cluster.request({ method: 'GET', path, isText, retries: 0 }).catch(() => null);
  return (
    textAt(await read(`/apis/${OPENSHIFT}`), 'name') === OPENSHIFT ||
    String(await read('/metrics', true)).includes(`name="${PLUGIN}"`)
  );
};

export const podOwners: Check = async (context) => {
  if (!(await hasPlugin(context))) return [];
  const installation = await installationOf(context);
  // The permission to delete pods is needed where the operator may evict them.
  const [eviction] = grantsOf(installation).flatMap(({ namespace, grants }) =>
    grants.flatMap((grant) =>
      grant.resources.includes('pods/eviction') ? { namespace, grant } : [],
    ),
  );
  if (eviction === undefined) return [];
  const deletion = {
    ...eviction,
    grant: { ...eviction.grant, resources: ['pods'] },
    verb: 'delete',
  };
  if (await isAllowed(context, installation, deletion)) return [];
  const says = `no restart can start its replacement first: the admission plugin ${PLUGIN} requires the permission to delete pods for that. Set the chart value \`rbac.podOwners=true\`, which still denies real deletions`;
  return [{ state: 'warning', says }];
};
