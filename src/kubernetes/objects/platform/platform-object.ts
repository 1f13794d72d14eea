// SPDX-License-Identifier: Apache-2.0
/** What the rules of the platform read of an object of any kind. */

import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import type { Selector } from '../../../base/domain/cluster/label-selector.ts';
import { WATCHED_KINDS } from '../../../base/domain/cluster/workload-kinds.ts';
import type { ObjectName } from '../../../base/domain/diagnosis/change.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { isControlPlane, isLeaving, nodeFacts } from '../placement.ts';
import { controllerOf } from '../pod-facts.ts';
import { at, countAt, listAt, textAt, textsAt, timeAt } from '../raw-json.ts';
import { selectingBudget } from '../selecting-facts.ts';
import { conditionsOf, conditionText, dialectOf } from './conditions.ts';
import { healthOf, type Trouble } from './health.ts';
import { withHistory } from './retries.ts';

export interface Webhook {
  readonly name: string;
  /** Missing: it is called by its URL. */
  readonly service: ObjectName | undefined;
  readonly isIgnored: boolean;
  readonly resources: readonly string[];
  readonly namespaceSelector: Selector;
  readonly objectSelector: Selector;
  /** All that it covers is known to have a namespace. `namespaceSelector` does not apply to anything else. */
  readonly isNamespaced: boolean;
  /** It was switched off, and left in place. */
  readonly isOff: boolean;
}

export interface NodeState {
  /** Its condition Ready. */
  readonly ready:
    | { readonly status: string; readonly text: string; readonly sinceMs: UnixMs | null }
    | undefined;
  readonly isCordoned: boolean;
  readonly cordonedMs: UnixMs | null;
  /** An autoscaler or the cloud is removing it. */
  readonly isLeaving: boolean;
  readonly isControlPlane: boolean;
  /** EKS Auto Mode runs a DNS server on each node, outside any pod. */
  readonly hasOwnDns?: boolean;
}

export interface PlatformObject {
  /** The namespace is empty if it has none. */
  readonly ref: WorkloadRef;
  readonly createdMs: UnixMs;
  readonly ownerUid?: string | undefined;
  readonly isWell?: boolean;
  readonly trouble?: Trouble;
  /** `obstacles`: the conditions of a Namespace that say why. */
  readonly deletion?: {
    readonly dueMs: UnixMs;
    readonly finalizers: readonly string[];
    readonly obstacles: readonly string[];
  };
  /** The objects that it refers to, and cannot work without. */
  readonly needs?: readonly ObjectName[];
  /** The Secret that it writes. */
  readonly secret?: string;
  readonly node?: NodeState;
  readonly webhooks?: readonly Webhook[];
  /** Of a PodDisruptionBudget that allows no eviction. `isFinal`: although all its pods are healthy. */
  readonly budget?: { readonly selector: Selector; readonly isFinal: boolean };
  readonly certificate?: { readonly renewalMs: UnixMs; readonly expiryMs: UnixMs };
  /** Of a claim without a volume, and of a load balancer or an Ingress without an address. */
  readonly pending?: { readonly className: string; readonly why?: string | undefined };
  readonly isAtMaximum?: boolean;
  /** Of a StorageClass that binds a claim only once a pod uses it. */
  readonly waitsForPod?: boolean;
}

type Details = Omit<Partial<PlatformObject>, 'ref'>;

const MAX_REFERENCES = 16;

const node = (raw: object): Details => {
  const ready = conditionsOf(raw).find(({ type }) => type === 'Ready');
  const taints = listAt(raw, 'spec', 'taints');
  const cordon = taints.find((each) => at(each, 'key') === 'node.kubernetes.io/unschedulable');
  return {
    node: {
      ready: ready && {
        status: ready.status,
        sinceMs: ready.sinceMs,
        text: ready.status === 'True' ? '' : conditionText(ready),
      },
      isCordoned: at(raw, 'spec', 'unschedulable') === true,
      cordonedMs: timeAt(cordon, 'timeAdded'),
      isLeaving: isLeaving(raw),
      isControlPlane: isControlPlane(nodeFacts(raw)),
      hasOwnDns: at(raw, 'metadata', 'labels', 'eks.amazonaws.com/compute-type') === 'auto',
    },
  };
};

const referenceTo = (
  reference: unknown,
  usualKind: string,
  namespace = '',
): readonly ObjectName[] => {
  const [kind, name] = [textAt(reference, 'kind') || usualKind, textAt(reference, 'name')];
  const place = kind.startsWith('Cluster') ? '' : textAt(reference, 'namespace') || namespace;
  return name === '' ? [] : [{ kind, namespace: place, name }];
};

const OPERATORS = ['In', 'NotIn', 'Exists', 'DoesNotExist'] as const;

/** A saved file may have anything. What cannot be read excludes nothing. */
const selectorOf = (raw: unknown): Selector => ({
  matchLabels: textsAt(raw, 'matchLabels'),
  matchExpressions: listAt(raw, 'matchExpressions').flatMap((each) => {
    const operator = OPERATORS.find((name) => name === at(each, 'operator'));
    const values = listAt(each, 'values').filter((value) => typeof value === 'string');
    return operator ? { key: textAt(each, 'key'), operator, values } : [];
  }),
});

const NAMESPACED =
  /^(?:pods|services|configmaps|secrets|serviceaccounts|persistentvolumeclaims|deployments|replicasets|statefulsets|daemonsets|jobs|cronjobs|ingresses)(?:\/|$)/;

const isNamespaced = (rule: unknown): boolean =>
  at(rule, 'scope') === 'Namespaced' ||
  listAt(rule, 'resources').every((each) => typeof each === 'string' && NAMESPACED.test(each));

/** Istio selects by a label that nothing is meant to have. */
const isOff = (webhook: unknown): boolean =>
  ['namespaceSelector', 'objectSelector'].some(
    (each) => at(webhook, each, 'matchLabels', 'istio.io/deactivated') === 'never-match',
  ) ||
  listAt(webhook, 'matchConditions').some((each) => textAt(each, 'expression').trim() === 'false');

const webhooks = (raw: object): Details => ({
  webhooks: listAt(raw, 'webhooks').map((each) => ({
    name: textAt(each, 'name'),
    service: referenceTo(at(each, 'clientConfig', 'service'), 'Service')[0],
    isIgnored: at(each, 'failurePolicy') === 'Ignore',
    resources: listAt(each, 'rules')
      .flatMap((rule) => listAt(rule, 'resources'))
      .filter((name) => typeof name === 'string'),
    namespaceSelector: selectorOf(at(each, 'namespaceSelector')),
    objectSelector: selectorOf(at(each, 'objectSelector')),
    isNamespaced: listAt(each, 'rules').every(isNamespaced),
    isOff: isOff(each),
  })),
});

/** A manifest has no status at all. */
const lacksAddress = (raw: object): boolean =>
  at(raw, 'status', 'loadBalancer') !== undefined &&
  listAt(raw, 'status', 'loadBalancer', 'ingress').length +
    listAt(raw, 'spec', 'externalIPs').length ===
    0;

const DETAILS: ReadonlyMap<string, (raw: object) => Details> = new Map(
  Object.entries<(raw: object) => Details>({
    'Node.': node,
    'ValidatingWebhookConfiguration.admissionregistration.k8s.io': webhooks,
    'MutatingWebhookConfiguration.admissionregistration.k8s.io': webhooks,
    'Service.': (raw) => {
      if (at(raw, 'spec', 'type') !== 'LoadBalancer' || !lacksAddress(raw)) return {};
      const [why] = conditionsOf(raw)
        .filter(({ status }) => status === 'False')
        .map(conditionText);
      return { pending: { className: textAt(raw, 'spec', 'loadBalancerClass'), why } };
    },
    'Ingress.networking.k8s.io': (raw) =>
      lacksAddress(raw) ? { pending: { className: textAt(raw, 'spec', 'ingressClassName') } } : {},
    'PersistentVolumeClaim.': (raw) =>
      at(raw, 'status', 'phase') === 'Pending'
        ? { pending: { className: textAt(raw, 'spec', 'storageClassName') } }
        : {},
    'StorageClass.storage.k8s.io': (raw) => ({
      waitsForPod: at(raw, 'volumeBindingMode') === 'WaitForFirstConsumer',
    }),
    'PodDisruptionBudget.policy': (raw) => {
      const selector = selectingBudget(raw)?.selector;
      const isFinal =
        countAt(raw, 0, 'status', 'currentHealthy') >= countAt(raw, 0, 'status', 'expectedPods');
      return selector && at(raw, 'status', 'disruptionsAllowed') === 0
        ? { budget: { selector, isFinal } }
        : {};
    },
    'HorizontalPodAutoscaler.autoscaling': (raw) => ({
      isAtMaximum:
        countAt(raw, 1, 'spec', 'minReplicas') < countAt(raw, 0, 'spec', 'maxReplicas') &&
        conditionsOf(raw).some(
          ({ reason, status }) => reason === 'TooManyReplicas' && status === 'True',
        ),
    }),
    'Certificate.cert-manager.io': (raw) => {
      const expiryMs = timeAt(raw, 'status', 'notAfter');
      const renewalMs = timeAt(raw, 'status', 'renewalTime');
      return {
        secret: textAt(raw, 'spec', 'secretName'),
        ...(expiryMs !== null && { certificate: { expiryMs, renewalMs: renewalMs ?? expiryMs } }),
      };
    },
    'ExternalSecret.external-secrets.io': (raw) => ({
      secret: textAt(raw, 'spec', 'target', 'name') || textAt(raw, 'metadata', 'name'),
    }),
    'SealedSecret.bitnami.com': (raw) => ({ secret: textAt(raw, 'metadata', 'name') }),
  }),
);

/** An HPA and the namespace controller name the API that does not answer only in a message. */
const apisIn = (text: string): readonly ObjectName[] =>
  [
    ...[...text.matchAll(/([\w.-]{1,253})\/(v\d\w*): /g)].map(
      ([, group, version]) => `${version}.${group}`,
    ),
    ...(text.includes('resource metrics API') ? ['v1beta1.metrics.k8s.io'] : []),
  ].map((name) => ({ kind: 'APIService', namespace: '', name }));

const needsOf = (raw: object, { kind, namespace }: ObjectName): readonly ObjectName[] => {
  const to = (usualKind: string, ...path: readonly string[]) =>
    [at(raw, 'spec', ...path)]
      .flat()
      .slice(0, MAX_REFERENCES)
      .flatMap((each) => referenceTo(each, usualKind, namespace));
  return [
    ...to('Issuer', 'issuerRef'),
    ...to('SecretStore', 'secretStoreRef'),
    ...to('', 'sourceRef'),
    ...to('', 'chartRef'),
    ...to('', 'chart', 'spec', 'sourceRef'),
    ...to(kind, 'dependsOn'),
    ...to('Gateway', 'parentRefs'),
    ...to('Deployment', 'scaleTargetRef'),
    ...to('Service', 'service'),
    ...referenceTo({ name: at(raw, 'spec', 'nodeName') }, 'Node'),
  ];
};

const deletionOf = (raw: object): PlatformObject['deletion'] => {
  const dueMs = timeAt(raw, 'metadata', 'deletionTimestamp');
  if (dueMs === null) return undefined;
  const obstacles = conditionsOf(raw)
    .filter(
      ({ type, status }) => status === 'True' && /^Namespace(?:Deletion|Finalizers)/.test(type),
    )
    .map(conditionText);
  // Every Namespace has the finalizer `kubernetes` in its spec.
  const finalizers = ['metadata', 'spec']
    .flatMap((part) => listAt(raw, part, 'finalizers'))
    .filter((each) => typeof each === 'string')
    .filter((each) => each !== 'kubernetes');
  return { dueMs, finalizers, obstacles };
};

export const platformObject = (
  { group, version, kind }: Readonly<Record<'group' | 'version' | 'kind', string>>,
  raw: object,
): PlatformObject => {
  const [namespace = '', name = '', uid = ''] = ['namespace', 'name', 'uid'].map((each) =>
    textAt(raw, 'metadata', each),
  );
  const ref = { apiVersion: group ? `${group}/${version}` : version, kind, namespace, name, uid };
  // Pods and workloads have rules of their own.
  const isWorkload =
    kind === 'Pod' || WATCHED_KINDS.some((each) => each.kind === kind && each.group === group);
  const health = isWorkload ? undefined : healthOf(raw, dialectOf(kind, group));
  const [trouble, deletion] = [
    health === 'Well' ? undefined : health && withHistory(health, raw),
    deletionOf(raw),
  ];
  const details = DETAILS.get(`${kind}.${group}`)?.(raw);
  const said = deletion?.obstacles.join() ?? trouble?.text;
  return {
    ref,
    createdMs: timeAt(raw, 'metadata', 'creationTimestamp') ?? 0,
    ownerUid: controllerOf(raw)?.uid,
    isWell: health === 'Well',
    ...(trouble && { trouble }),
    ...(deletion && { deletion }),
    ...((said !== undefined || details?.certificate) && {
      needs: [...apisIn(said ?? ''), ...needsOf(raw, ref)],
    }),
    ...details,
  };
};

/** Most objects say nothing that a rule reads, and need not be kept. */
export const isTelling = ({ ref, createdMs: _, ownerUid: __, ...rest }: PlatformObject): boolean =>
  ref.kind.endsWith('Class') || Object.values(rest).some(Boolean);
