// SPDX-License-Identifier: Apache-2.0
/**
 * One adapter for each kind of change: which fields of an object it covers, and which workloads they concern. What no
 * other adapter of an object covers is a change of the kind `Settings`.
 */

import type { Selector } from '../../../base/domain/cluster/label-selector.ts';
import { FLOOR } from '../../../base/domain/cluster/marks.ts';
import { WORKLOAD_KINDS } from '../../../base/domain/cluster/workload-kinds.ts';
import type { ChangeKind } from '../../../base/domain/diagnosis/change.ts';
import { digest } from '../../../base/domain/runtime/hash-name.ts';
import { parseJson } from '../../../base/domain/runtime/json.ts';
import { ARGO_HASH } from '../argo-rollout.ts';
import { configurationOf, settingsOf } from '../configuration.ts';
import { isControlPlane, nodeFacts } from '../placement.ts';
import { controllerOf } from '../pod-facts.ts';
import { at, listAt, textAt, textsAt } from '../raw-json.ts';
import {
  type Backend,
  backendKey,
  httpRouteBackends,
  ingressBackends,
  ingressRouteBackends,
} from '../route-backends.ts';
import { selectingService, selectorAt } from '../selecting-facts.ts';
import {
  type Fields,
  fieldsExcept,
  type Group,
  groupOf,
  type Members,
  shown,
  summarized,
} from './fields.ts';
import { isByAuthor, isByTool, metadataGroup } from './metadata.ts';

/** What an object applies to, where its kind and name do not say. */
export interface Scope {
  readonly pods?: Selector | undefined;
  readonly services?: readonly string[];
  readonly nodeLabels?: Readonly<Record<string, string>>;
  readonly isControlPlane?: true;
  readonly workload?: string;
  /** What a pod template reads, for `usesOf`, and the addresses that it names. It may have no pods that show it. */
  readonly configuration?: string;
  readonly addresses?: readonly string[];
}

export interface Adapter {
  readonly kind: ChangeKind;
  /** Returns whether the manager of an entry of `managedFields` may have made a change. */
  isWriter(entry: unknown): boolean;
  /** It reports nothing when its object is deleted, or created again with the same fields. */
  readonly onlyUpdates?: true;
  /** Its managers write much else, so the time of their last write does not show an earlier change. */
  readonly needsPrevious?: true;
  /** Its `spec` is kept, for the command that restores it. */
  readonly keepsSpec?: true;
  fields(raw: object): Fields;
  scope?(raw: object): Scope;
}

const MAX_CONTAINERS = 6;
const MAX_BACKENDS = 32;

const manages =
  (...paths: readonly (readonly string[])[]) =>
  (entry: unknown): boolean =>
    paths.some((path) => at(entry, 'fieldsV1', ...path) !== undefined);

const managesSpec = manages(['f:spec']);

const byName = (items: readonly unknown[]): Group =>
  Object.fromEntries(items.map((each) => [textAt(each, 'name'), digest(each)]));

/** The API server writes these into every template. */
const DEFAULTS: Readonly<Record<string, unknown>> = {
  dnsPolicy: 'ClusterFirst',
  restartPolicy: 'Always',
  schedulerName: 'default-scheduler',
  terminationGracePeriodSeconds: 30,
  terminationMessagePath: '/dev/termination-log',
  terminationMessagePolicy: 'File',
};

const membersOf = (value: unknown, ...except: readonly string[]): Group =>
  groupOf(value, digest, [
    ...except,
    ...Object.keys(DEFAULTS).filter((name) => at(value, name) === DEFAULTS[name]),
  ]);

const containerFields = (path: string, container: unknown): Fields => {
  const resources = ['requests', 'limits'].flatMap((bound) =>
    Object.entries(groupOf(at(container, 'resources', bound), shown)).map(([name, value]) => [
      `resources.${bound}.${name}`,
      value,
    ]),
  );
  return {
    [path]: {
      image: shown(textAt(container, 'image')),
      ...Object.fromEntries(resources),
      ...membersOf(container, 'name', 'image', 'resources', 'env'),
    },
    [`${path}.resources`]: groupOf(at(container, 'resources'), digest, ['requests', 'limits']),
    [`${path}.env`]: byName(listAt(container, 'env')),
  };
};

const ADDRESS =
  /(?<![\w.-])([a-z][a-z\d-]{0,62})(?:\.([a-z\d-]{1,63})(?:\.svc[a-z.]{0,64})?)?:(\d{1,5})\b/g;
const MAX_ADDRESSES = 16;

/** `user:1234` looks like an address, so none is kept as text. */
export const addressDigest = (service: string, port: string): string =>
  digest(`${service}:${port}`);

const templateScope = (pod: unknown, namespace: string): Scope => {
  const settings = listAt(pod, 'spec', 'containers').flatMap(settingsOf).join(' ');
  const addresses = [...settings.matchAll(ADDRESS)]
    .filter(([, , its = namespace]) => its === namespace)
    .slice(0, MAX_ADDRESSES)
    .map(([, service = '', , port = '']) => addressDigest(service, port));
  return {
    ...configurationOf({ spec: at(pod, 'spec') }),
    ...(addresses.length > 0 && { addresses }),
  };
};

const template: Adapter = {
  scope: (raw) => templateScope(at(raw, 'spec', 'template'), textAt(raw, 'metadata', 'namespace')),
  kind: 'Template',
  isWriter: manages(['f:spec', 'f:template']),
  needsPrevious: true,
  fields: (raw) => {
    const [metadata, spec] = ['metadata', 'spec'].map((part) => at(raw, 'spec', 'template', part));
    const lists = ['containers', 'initContainers'].filter(
      (list) => listAt(spec, list).length <= MAX_CONTAINERS,
    );
    const containers = lists.flatMap((list) =>
      listAt(spec, list).map((each) =>
        containerFields(`spec.template.spec.${list}[${textAt(each, 'name')}]`, each),
      ),
    );
    return Object.assign({}, ...containers, {
      'spec.template.spec': membersOf(spec, ...lists),
      'spec.template.metadata.labels': groupOf(at(metadata, 'labels')),
      'spec.template.metadata.annotations': groupOf(at(metadata, 'annotations')),
    });
  },
};

const jobTemplate: Adapter = {
  ...template,
  scope: (raw) =>
    templateScope(
      at(raw, 'spec', 'jobTemplate', 'spec', 'template'),
      textAt(raw, 'metadata', 'namespace'),
    ),
  isWriter: manages(['f:spec', 'f:jobTemplate']),
  fields: (raw) =>
    Object.fromEntries(
      Object.entries(template.fields(Object(at(raw, 'spec', 'jobTemplate')))).map(
        ([path, group]) => [`spec.jobTemplate.${path}`, group],
      ),
    ),
};

const replicas: Adapter = {
  kind: 'Replicas',
  isWriter: manages(['f:spec', 'f:replicas']),
  onlyUpdates: true,
  needsPrevious: true,
  fields: (raw) => ({ spec: { replicas: shown(at(raw, 'spec', 'replicas') ?? 1) } }),
};

const configMap: Adapter = {
  kind: 'ConfigMap',
  isWriter: manages(['f:data'], ['f:binaryData']),
  fields: (raw) => ({ data: groupOf(at(raw, 'data')), binaryData: groupOf(at(raw, 'binaryData')) }),
};

const portText = (port: unknown): string =>
  `${at(port, 'port')}:${at(port, 'targetPort') ?? at(port, 'port')}/${textAt(port, 'protocol') || 'TCP'}`;

const portsOf = (ports: readonly unknown[]): string =>
  summarized(
    ports.map(portText).join(' '),
    ports.map((port) => ['name', 'appProtocol', 'nodePort'].map((each) => at(port, each))),
  );

const service: Adapter = {
  kind: 'Service',
  isWriter: managesSpec,
  fields: (raw) => ({
    'spec.selector': groupOf(at(raw, 'spec', 'selector'), shown, [ARGO_HASH]),
    spec: {
      ...groupOf(at(raw, 'spec'), shown, [
        'selector',
        'clusterIP',
        'clusterIPs',
        'ipFamilies',
        'ipFamilyPolicy',
      ]),
      ...groupOf({ ipFamilyPolicy: at(raw, 'spec', 'ipFamilyPolicy') }),
      ...(at(raw, 'spec', 'clusterIP') === 'None' && { clusterIP: digest('None') }),
      ports: portsOf(listAt(raw, 'spec', 'ports')),
    },
  }),
  scope: (raw) => ({ pods: selectingService(raw)?.selector }),
};

const route = (backendsOf: (raw: object) => readonly Backend[]): Adapter => ({
  kind: 'Route',
  keepsSpec: true,
  isWriter: isByAuthor,
  fields: (raw) => ({
    spec: {
      backends: shown([...new Set(backendsOf(raw).map(backendKey))].join(' ')),
      ...groupOf(at(raw, 'spec')),
    },
    // Ingress controllers are configured by annotations.
    'metadata.annotations': metadataGroup(raw, 'annotations', isByAuthor),
  }),
  scope: (raw) => ({
    services: [...new Set(backendsOf(raw).map(({ service }) => service))].slice(0, MAX_BACKENDS),
  }),
});

const networkPolicy: Adapter = {
  kind: 'NetworkPolicy',
  keepsSpec: true,
  isWriter: managesSpec,
  fields: (raw) => ({ spec: groupOf(at(raw, 'spec')) }),
  scope: (raw) => ({ pods: selectorAt(raw, 'podSelector') }),
};

const quota: Adapter = {
  kind: 'Quota',
  keepsSpec: true,
  isWriter: managesSpec,
  fields: (raw) => ({
    'spec.hard': groupOf(at(raw, 'spec', 'hard'), shown),
    spec: groupOf(at(raw, 'spec'), digest, ['hard']),
  }),
};

/** Kubernetes sets these taints to mirror a condition or a cordon. */
const MIRRORED = /^node\.(cloudprovider\.)?kubernetes\.io\/(?!out-of-service)/;

const node: Adapter = {
  kind: 'Node',
  isWriter: manages(['f:spec', 'f:taints'], ['f:spec', 'f:unschedulable']),
  onlyUpdates: true,
  needsPrevious: true,
  fields: (raw) => ({
    spec: at(raw, 'spec', 'unschedulable') === true ? { unschedulable: shown(true) } : {},
    'spec.taints': Object.fromEntries(
      listAt(raw, 'spec', 'taints')
        .filter(
          (each) =>
            !MIRRORED.test(textAt(each, 'key')) && at(each, 'effect') !== 'PreferNoSchedule',
        )
        .map((each) => [`${at(each, 'key')}:${at(each, 'effect')}`, digest(at(each, 'value'))]),
    ),
  }),
  scope: (raw) => ({
    nodeLabels: textsAt(raw, 'metadata', 'labels'),
    ...(isControlPlane(nodeFacts(raw)) && { isControlPlane: true }),
  }),
};

/** The minimum that its owner has set. Homeostat raises it for a while, which is no change of settings. */
const ownMinimum = (raw: object): unknown => {
  const minimum = at(raw, 'spec', 'minReplicas') ?? 1;
  const floor = parseJson(textAt(raw, 'metadata', 'annotations', FLOOR) || 'null');
  return at(floor, 'value') === minimum ? (at(floor, 'before') ?? 1) : minimum;
};

const autoscaler: Adapter = {
  kind: 'Autoscaler',
  isWriter: managesSpec,
  fields: (raw) => ({
    spec: {
      ...groupOf(at(raw, 'spec')),
      minReplicas: shown(ownMinimum(raw)),
      maxReplicas: shown(at(raw, 'spec', 'maxReplicas')),
    },
  }),
  scope: (raw) => ({
    workload: ['kind', 'name'].map((each) => textAt(raw, 'spec', 'scaleTargetRef', each)).join('/'),
  }),
};

/** The labels, the annotations, and every other field but the status and those that are covered. */
const otherFields = (raw: object, { metadata, ...covered }: Members): Fields => {
  // The controller that has made an object keeps its own notes there.
  const counts = controllerOf(raw) ? isByTool : isByAuthor;
  return {
    ...fieldsExcept(raw, {
      apiVersion: true,
      kind: true,
      metadata: true,
      status: true,
      ...covered,
    }),
    'metadata.labels': metadataGroup(raw, 'labels', counts),
    ...(!at(metadata, 'annotations') && {
      'metadata.annotations': metadataGroup(raw, 'annotations', counts),
    }),
  };
};

const budget: Adapter = {
  kind: 'Settings',
  isWriter: isByAuthor,
  fields: (raw) => otherFields(raw, { spec: {} }),
  scope: (raw) => ({ pods: selectorAt(raw, 'selector') }),
};

/** @param covered what the other adapters of the object cover */
const settings = (covered: Members): Adapter => ({
  kind: 'Settings',
  isWriter: isByAuthor,
  needsPrevious: true,
  onlyUpdates: true,
  fields: (raw) => otherFields(raw, covered),
});

/** `paused` and `restartAt` steer a rollout, and are no part of what is deployed. */
const ofWorkload = settings({
  spec: { template: true, replicas: true, paused: true, restartAt: true },
});
const besidesSpec = settings({ spec: true });
const ofRoute = settings({ spec: true, metadata: { annotations: true } });

/** By resource: the kind of its objects, and their adapters. The first gives the scope for all. */
export const ADAPTERS = new Map<string, readonly [string, ...Adapter[]]>([
  ...WORKLOAD_KINDS.map(
    ({ resource, kind }) => [resource, [kind, template, replicas, ofWorkload]] as const,
  ),
  [
    'cronjobs',
    ['CronJob', jobTemplate, settings({ spec: { jobTemplate: { spec: { template: true } } } })],
  ],
  ['configmaps', ['ConfigMap', configMap, settings({ data: true, binaryData: true })]],
  ['services', ['Service', service, besidesSpec]],
  ['ingresses', ['Ingress', route(ingressBackends), ofRoute]],
  ['httproutes', ['HTTPRoute', route(httpRouteBackends), ofRoute]],
  ['ingressroutes', ['IngressRoute', route(ingressRouteBackends), ofRoute]],
  ['networkpolicies', ['NetworkPolicy', networkPolicy, besidesSpec]],
  ['resourcequotas', ['ResourceQuota', quota, besidesSpec]],
  ['limitranges', ['LimitRange', quota, besidesSpec]],
  ['horizontalpodautoscalers', ['HorizontalPodAutoscaler', autoscaler, besidesSpec]],
  ['poddisruptionbudgets', ['PodDisruptionBudget', budget]],
  ['nodes', ['Node', node]],
]);
