// SPDX-License-Identifier: Apache-2.0
import type { ObjectMeta } from '../../api/scalars.ts';
import type { ApiReply, ClusterPort } from '../../base/domain/cluster/cluster.ts';
import type { Fields } from '../../base/domain/runtime/json.ts';

/** Where an object of ours lives that has a status. */
type WithStatus =
  | 'clusterhealingpolicies'
  | 'healingapprovals'
  | 'healingpolicies'
  | 'healingproposals'
  | 'incidents'
  | 'invariantspecs'
  | 'quorumgroups'
  | 'releaseverdicts'
  | 'replicaholds'
  | 'trackrecords';

/** Where a policy object lives: only a ClusterHealingPolicy has no namespace. */
export const policyResource = ({ metadata }: { readonly metadata: ObjectMeta }): WithStatus =>
  metadata.namespace === '' ? 'clusterhealingpolicies' : 'healingpolicies';

/**
 * Replaces the status of an object of ours. The resourceVersion of the read it is computed from is
 * tested, so a stale view never overwrites a newer one; a refusal is fixed by the next round.
 */
export const writeStatus = (
  cluster: ClusterPort,
  resource: WithStatus,
  object: { readonly metadata: ObjectMeta },
  status: unknown,
): Promise<ApiReply> =>
  cluster.send({
    verb: 'patch',
    group: 'homeostat.dev',
    version: 'v1alpha1',
    resource,
    ...(object.metadata.namespace === '' ? {} : { namespace: object.metadata.namespace }),
    name: object.metadata.name,
    subresource: 'status',
    patchType: 'json',
    body: [
      { op: 'test', path: '/metadata/uid', value: object.metadata.uid },
      { op: 'test', path: '/metadata/resourceVersion', value: object.metadata.resourceVersion },
      { op: 'add', path: '/status', value: status },
    ],
  });

const isFields = (value: unknown): value is Fields => typeof value === 'object' && value !== null;

/** Tells whether two statuses say the same, whatever the order of their keys; what is undefined is not there. */
export const isSameStatus = (a: unknown, b: unknown): boolean => {
  if (Object.is(a, b)) return true;
  if (!isFields(a) || !isFields(b) || Array.isArray(a) !== Array.isArray(b)) return false;
  // Not `for in`, which makes a string of every index: this runs for each policy in every round.
  if (Array.isArray(a))
    return a.length === b['length'] && a.every((each, index) => isSameStatus(each, b[index]));
  for (const key in a) if (!isSameStatus(a[key], b[key])) return false;
  for (const key in b) if (b[key] !== undefined && a[key] === undefined) return false;
  return true;
};

/** A sentence without its numbers and their units: they go on changing while it says the same. */
export const withoutNumbers = (sentence: string): string =>
  sentence.replaceAll(/\d[\d.]*[a-z]*/g, '#');
