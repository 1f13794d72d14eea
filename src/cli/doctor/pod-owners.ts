// SPDX-License-Identifier: Apache-2.0
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import { grantsOf } from '../manifests/permissions.ts';
import type { Check, Patient } from './check.ts';
import { installationOf } from './installation.ts';
import { isAllowed } from './permissions.ts';

const OPENSHIFT = 'security.openshift.io';
const PLUGIN = 'OwnerReferencesPermissionEnforcement';

/** No API lists the admission plugins. OpenShift always has this one; elsewhere it shows in the API server's metrics. */
const hasPlugin = async ({ cluster }: Patient): Promise<boolean> => {
  const read = (path: string, isText = false) =>
    cluster.request({ method: 'GET', path, isText, retries: 0 }).catch(() => null);
  return (
    textAt(await read(`/apis/${OPENSHIFT}`), 'name') === OPENSHIFT ||
    String(await read('/metrics', true)).includes(`name="${PLUGIN}"`)
  );
};

export const podOwners: Check = async (patient) => {
  if (!(await hasPlugin(patient))) return [];
  const installation = await installationOf(patient);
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
  if (await isAllowed(patient, installation, deletion)) return [];
  const says = `no restart can start its replacement first: the admission plugin ${PLUGIN} requires the permission to delete pods for that. Set the chart value \`rbac.podOwners=true\`, which still denies real deletions`;
  return [{ state: 'warning', says }];
};
