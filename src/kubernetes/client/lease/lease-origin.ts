// SPDX-License-Identifier: Apache-2.0
import { HomeostatError } from '../../../base/errors.ts';
import { isNotFound } from '../api-error.ts';
import { getObject, type SendOptions } from '../object-requests.ts';
import { apiVersionOf, BUILT_IN, type KubeObject, type ObjectMeta } from '../resource.ts';
import type { Transport } from '../transport/transport.ts';

/** What ties a Lease to its installation: who removes it, and to whom it belongs. */
export type LeaseOrigin = Pick<ObjectMeta, 'labels' | 'annotations' | 'ownerReferences'>;

/** Whose Lease it is. */
export interface LeaseOriginOptions {
  readonly transport: Transport;
  readonly namespace: string;
  /** The chart gives the Deployment and the Lease one name. */
  readonly name: string;
  /** True: without its Deployment this process is about to end, and must leave no Lease behind. */
  readonly runsInPod: boolean;
}

/**
 * Labels that stay the same from version to version. The others are left to the next upgrade: a server-side apply
 * would be refused for them, because another manager had set another value.
 */
const LASTING_LABELS = ['name', 'instance', 'part-of', 'managed-by'].map(
  (name) => `app.kubernetes.io/${name}`,
);

/** By these Helm knows what it may take over (helm: pkg/action/validate.go). */
const RELEASE_ANNOTATIONS = ['meta.helm.sh/release-name', 'meta.helm.sh/release-namespace'];

const picked = (
  from: Readonly<Record<string, string>> = {},
  names: readonly string[],
): Readonly<Record<string, string>> =>
  Object.fromEntries(Object.entries(from).filter(([name]) => names.includes(name)));

/**
 * Reads off the operator's Deployment what a Lease that is made anew needs, so that it goes with the Deployment and
 * stands in the way of no later installation.
 *
 * @throws ApiError
 * @throws HomeostatError `HOMEO_KUBE_LEASE_ORPHAN` when the installation is being removed
 */
export async function leaseOrigin(
  { transport, namespace, name, runsInPod }: LeaseOriginOptions,
  sending: SendOptions = {},
): Promise<LeaseOrigin> {
  const type = BUILT_IN.deployments;
  let deployment: KubeObject;
  try {
    deployment = await getObject(transport, type, { namespace, name }, sending);
  } catch (error) {
    if (!isNotFound(error)) throw error;
    if (runsInPod) throw orphan(namespace, name);
    return {};
  }
  const { uid, labels, annotations, deletionTimestamp } = deployment.metadata;
  if (uid === undefined || deletionTimestamp !== undefined) throw orphan(namespace, name);
  return {
    labels: picked(labels, LASTING_LABELS),
    annotations: picked(annotations, RELEASE_ANNOTATIONS),
    ownerReferences: [{ apiVersion: apiVersionOf(type), kind: type.kind, name, uid }],
  };
}

const orphan = (namespace: string, name: string): HomeostatError =>
  new HomeostatError('HOMEO_KUBE_LEASE_ORPHAN', { details: { namespace, name } });
