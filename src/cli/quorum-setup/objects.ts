// SPDX-License-Identifier: Apache-2.0
/** The policy, Services and NetworkPolicy for a database. Applying them changes no existing object, and no client's traffic. Pure. */
import { GROUP, VERSION } from '../../api/scalars.ts';
import { selectorMatches } from '../../base/domain/cluster/label-selector.ts';
import { SERVING } from '../../base/domain/cluster/marks.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { at, listAt } from '../../kubernetes/objects/raw-json.ts';
import { selectorAt } from '../../kubernetes/objects/selecting-facts.ts';
import {
  type Access,
  accessOf,
  patroniLayoutOf,
  podLabelsOf,
  type System,
} from '../../kubernetes/objects/stores/recognize.ts';
import { EXIT, Failure } from '../exit.ts';
import { foreignPods, isMember, type Labels, memberSelector, mixedServices } from './selection.ts';

/** What is in the namespace. */
type Live = Readonly<
  Record<'pods' | 'services' | 'networkPolicies' | 'policies', readonly KubeObject[]>
>;

interface Input extends Live {
  readonly set: KubeObject;
  readonly system: System;
  /** Namespace of the operator. */
  readonly operator: string;
  /** A policy that has the StatefulSet as a `quorum` target already. */
  readonly watchedBy: string | undefined;
}

interface Context extends Input, Access {
  readonly selector: Labels;
  readonly members: readonly Labels[];
}

/** An object to apply, or a note for the user. */
type Part = object | string;

const KINDS = {
  policies: { apiVersion: `${GROUP}/${VERSION}`, kind: 'HealingPolicy' },
  services: { apiVersion: 'v1', kind: 'Service' },
  networkPolicies: { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' },
} as const;

const OWN_ACTIONS = {
  etcd: [{ name: 'steer', steer: { evictIsolated: true } }],
  patroni: [
    { name: 'reload', reload: {} },
    { name: 'steer', steer: {} },
  ],
  sentinel: [
    { name: 'fence', fence: { disconnectClients: true } },
    { name: 'steer', steer: {} },
  ],
} as const;

export const actionsFor = (system: System) => [
  ...OWN_ACTIONS[system],
  { name: 'move', moveLeader: {} },
];

/** The second is the chart's hook, which removes fences at an uninstall. */
const OPERATOR_PODS = ['homeostat', 'homeostat-finish'];

const unlessTaken = (
  context: Context,
  list: keyof typeof KINDS,
  suffix: string,
  spec: object,
): Part => {
  const { name: set, namespace } = context.set.metadata;
  const name = `${set}-${suffix}`;
  return context[list].some(({ metadata }) => metadata.name === name)
    ? `${KINDS[list].kind} ${name} exists, and is left out. Its spec would be ${JSON.stringify(spec)}`
    : { ...KINDS[list], metadata: { name, namespace }, spec };
};

const policy = (context: Context): Part => {
  const { set, system, target, watchedBy } = context;
  if (watchedBy !== undefined) return `The policy ${watchedBy} already watches this database`;
  const quorum = { ...target, ...(system !== 'etcd' && { allowWithoutFailover: true }) };
  return unlessTaken(context, 'policies', 'quorum', {
    mode: 'DryRun',
    targets: [{ name: system, kind: 'StatefulSet', resourceName: set.metadata.name, quorum }],
    triggers: [
      { name: 'cut', networkPartition: {} },
      { name: 'loss', quorumLoss: {} },
      ...(system === 'etcd' ? [] : [{ name: 'replication', replicationFailure: {} }]),
    ],
    actions: actionsFor(system),
  });
};

const service = (context: Context, suffix: string, role: Labels = {}): Part =>
  unlessTaken(context, 'services', suffix, {
    selector: { ...context.selector, ...role, [SERVING]: 'true' },
    ports: [{ name: 'tcp-client', port: context.ports[0] }],
  });

const primaryService = (context: Context): Part => {
  const { scope, primaryLabelOf } = patroniLayoutOf(context.set);
  // Patroni writes the endpoints of this one, which is safer than a label that a cut primary keeps.
  if (
    context.services.some((each) => each.metadata.name === scope && !at(each, 'spec', 'selector'))
  )
    return `For writes, keep using Service ${scope}, which Patroni points at its primary`;
  for (const labels of context.members) {
    const key = primaryLabelOf({ labels });
    if (key !== undefined) return service(context, 'write', { [key]: labels[key] ?? '' });
  }
  return 'There is no Service for writes, because no pod is labeled as the primary. Run this again once one is';
};

const isOpenToAll = (rule: unknown, port: number): boolean => {
  const ports = listAt(rule, 'ports');
  return (
    listAt(rule, 'from').length === 0 &&
    (ports.length === 0 ||
      ports.some((each) => at(each, 'port') === port && (at(each, 'protocol') ?? 'TCP') === 'TCP'))
  );
};

/** The first NetworkPolicy that selects a pod shuts out all other clients, so ours must never be that one. */
const networkPolicy = (context: Context): readonly Part[] => {
  const { set, members, ports, selector, operator } = context;
  const isClosed = (labels: Labels): boolean => {
    const isolating = context.networkPolicies.filter(
      (each) =>
        listAt(each, 'spec', 'policyTypes').join() !== 'Egress' &&
        selectorMatches(selectorAt(each, 'podSelector'), labels),
    );
    const rules = isolating.flatMap((each) => listAt(each, 'spec', 'ingress'));
    return (
      isolating.length > 0 && !ports.every((port) => rules.some((rule) => isOpenToAll(rule, port)))
    );
  };
  const closed = [podLabelsOf(set), ...members].map(isClosed);
  if (!closed.includes(true)) return [];
  const rule = {
    from: [
      {
        namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': operator } },
        podSelector: {
          matchExpressions: [
            { key: 'app.kubernetes.io/name', operator: 'In', values: OPERATOR_PODS },
          ],
        },
      },
    ],
    ports: ports.map((port) => ({ port })),
  };
  if (closed.includes(false))
    return [
      `NetworkPolicies restrict only some members. Add this ingress rule to them: ${JSON.stringify(rule)}`,
    ];
  return [
    "If you remove the database's other NetworkPolicies, remove the one for Homeostat too: alone, it admits nobody else",
    unlessTaken(context, 'networkPolicies', 'homeostat', {
      podSelector: { matchLabels: selector },
      policyTypes: ['Ingress'],
      ingress: [rule],
    }),
  ];
};

const whereToLabel = (set: KubeObject): string => {
  const labels = { ...set.metadata.labels, ...podLabelsOf(set) };
  const chart = labels['helm.sh/chart'] ?? labels['chart'] ?? '';
  if (/^redis-ha-\d/.test(chart)) return 'the chart value `extraLabels`';
  if (/^(redis|valkey)-\d/.test(chart) && labels['app.kubernetes.io/component'] === 'node')
    return 'the chart value `replica.podLabels`';
  return labels['application'] === 'spilo'
    ? "the postgresql object, and its key to the operator's `inherited_labels` (never `cluster_labels`)"
    : 'the pod template';
};

const prerequisites = ({ set, system, target, operator }: Context): readonly string[] => {
  const prefix = `${set.metadata.namespace}_${set.metadata.name}_`;
  const login = `${system === 'sentinel' ? '' : `${prefix}username and `}${prefix}password`;
  const hasProbe = listAt(set, 'spec', 'template', 'spec', 'containers').some((each) =>
    at(each, 'readinessProbe'),
  );
  return [
    podLabelsOf(set)[SERVING] !== 'true' &&
      `The Services have no endpoints until you add the label ${SERVING}: "true" to ${whereToLabel(set)}. That replaces the pods`,
    !hasProbe &&
      'Give the pods a readiness probe: without one, a server that is down still gets clients',
    `If ${system === 'patroni' ? "Patroni's REST API" : 'the database'} needs a login, put ${login} into a Secret in ${operator}, and name that in Homeostat's chart value \`quorum.existingSecret\``,
    target.serverName !== undefined &&
      `It uses TLS: add ${prefix}ca.crt to that Secret, and for a client certificate ${prefix}tls.crt and ${prefix}tls.key. Check that \`serverName\` is in the members' certificates`,
    system === 'patroni' &&
      `To see whether clients can write, create the role homeostat in PostgreSQL, with LOGIN and no privileges, and add ${prefix}postgres-password to that Secret`,
    system === 'patroni' &&
      "If Patroni's store is ConfigMaps, set Homeostat's chart value `rbac.configMaps`",
  ].filter((note) => note !== false);
};

/** @throws Failure if no selector fits just the members */
export const setupOf = (input: Input) => {
  const { set, system, pods } = input;
  const selector = memberSelector(set, pods);
  const [foreign] = foreignPods(selector, set, pods);
  if (foreign !== undefined || Object.keys(selector).length === 0)
    throw new Failure(
      EXIT.finding,
      `no lasting label tells the pods of StatefulSet ${set.metadata.name} from ${foreign ?? 'others'}: add one to its pod template`,
    );
  const members = pods.filter((pod) => isMember(pod, set)).map((pod) => pod.metadata.labels ?? {});
  const context = { ...input, ...accessOf(set, system), selector, members };
  const parts: readonly Part[] = [
    ...prerequisites(context),
    ...mixedServices(set, input),
    policy(context),
    service(context, system === 'etcd' ? 'serving' : 'read'),
    ...(system === 'patroni' ? [primaryService(context)] : []),
    ...networkPolicy(context),
  ];
  return {
    notes: parts.filter((part) => typeof part === 'string'),
    objects: parts.filter((part) => typeof part !== 'string'),
  };
};
