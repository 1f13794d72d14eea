// SPDX-License-Identifier: Apache-2.0
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import { grantsOf } from '../manifests/permissions.ts';
import type { Check } from './check.ts';
import { installationOf } from './installation.ts';
import { isAllowed } from './permissions.ts';

const OPENSHIFT = 'security.openshift.io';

/** No API lists the admission plugins, but OpenShift always has OwnerReferencesPermissionEnforcement. */
export const podOwners: Check = async (patient) => {
  const group = await patient.cluster
    .request({ method: 'GET', path: `/apis/${OPENSHIFT}`, retries: 0 })
    .catch(() => null);
  if (textAt(group, 'name') !== OPENSHIFT) return [];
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
  const says =
    'OpenShift does not let the operator change the owner of a pod, so no restart can start its replacement first: set the chart value `rbac.podOwners=true`';
  return [{ state: 'warning', says }];
};
