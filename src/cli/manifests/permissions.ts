// SPDX-License-Identifier: Apache-2.0
/** Every default permission of the operator, as roles beside those of its installation. */
import { shardObjectName } from '../../base/domain/cluster/shards.ts';
import { type Grant, LEASE_NAME, OPERATOR_NAMESPACE, rbac } from '../../operator/rbac.ts';

/** How the operator was installed. */
export interface Installation {
  readonly namespace: string;
  readonly account: string;
  /** With shards: the part of their Leases' names that they have in common. */
  readonly leaseName: string;
  readonly shards?: readonly string[];
  /** Namespaces that it watches; empty: all. */
  readonly watched: readonly string[];
}

/** Names that a rule is limited to, as they are in this installation; empty: it is not limited. */
export const resourceNames = (
  { resourceNames: names = [] }: Grant,
  { namespace, leaseName }: Installation,
): readonly string[] =>
  names.map((name) => name.replace(OPERATOR_NAMESPACE, namespace).replace(LEASE_NAME, leaseName));

/** Each shard has its own Lease and Deployment. */
const ownGrants = (shards: readonly string[]): readonly Grant[] => {
  if (shards.length === 0) return rbac.own;
  const ofShard = (grant: Grant, shard: string): Grant => ({
    ...grant,
    resourceNames: (grant.resourceNames ?? []).map((name) =>
      name.replace(LEASE_NAME, shardObjectName(LEASE_NAME, shard)),
    ),
  });
  const own = rbac.own.flatMap((grant) =>
    grant.resourceNames === undefined ? grant : shards.map((shard) => ofShard(grant, shard)),
  );
  return [...own, ...rbac.shards];
};

/** What is granted where; an empty namespace is all of them. */
export const grantsOf = ({
  namespace,
  watched,
  shards = [],
}: Installation): readonly { readonly namespace: string; readonly grants: readonly Grant[] }[] =>
  watched.length === 0
    ? [
        { namespace: '', grants: [...rbac.watched, ...rbac.cluster, ...rbac.everywhere] },
        { namespace, grants: ownGrants(shards) },
      ]
    : [
        { namespace: '', grants: rbac.cluster },
        ...watched.map((each) => ({ namespace: each, grants: rbac.watched })),
        { namespace, grants: rbac.own },
      ];

/** Makes a role and its binding for each place. */
export const permissionObjects = (installation: Installation): readonly object[] => {
  const { namespace: operator, account } = installation;
  const apiVersion = 'rbac.authorization.k8s.io/v1';
  return grantsOf(installation).flatMap(({ namespace, grants }) => {
    const kind = namespace === '' ? 'ClusterRole' : 'Role';
    const isOwn = grants.some(({ resources }) => resources.includes('leases'));
    const name = `${operator}-${account}-rights${isOwn ? '-own' : ''}`;
    const metadata = { name, ...(namespace === '' ? {} : { namespace }) };
    const rules = grants.map((grant) => {
      const { apiGroups, resources, verbs } = grant;
      const names = resourceNames(grant, installation);
      return {
        apiGroups,
        resources,
        verbs,
        ...(names.length === 0 ? {} : { resourceNames: names }),
      };
    });
    return [
      { apiVersion, kind, metadata, rules },
      {
        apiVersion,
        kind: `${kind}Binding`,
        metadata,
        roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind, name },
        subjects: [{ kind: 'ServiceAccount', name: account, namespace: operator }],
      },
    ];
  });
};
