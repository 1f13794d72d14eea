// SPDX-License-Identifier: Apache-2.0
/** Objects of the platform as their controllers write them. Ages are seconds before `NOW_MS`, so a later time is negative. */
import { type Json, timestamp } from '../soak/cluster/objects.ts';
import { START_MS } from '../soak/episode.ts';

export const NOW_MS = START_MS;
export const DAY_S = 86_400;
export const ago = (seconds: number): string => timestamp(NOW_MS - 1_000 * seconds);

/** @param type such as `apps/v1 Deployment` @param id `namespace/name`, or a name */
export const object = (type: string, id: string, { metadata, ...fields }: Json = {}): Json => {
  const [[apiVersion, kind], [name, namespace]] = [type.split(' '), id.split('/').reverse()];
  const own = {
    name,
    ...(namespace && { namespace }),
    uid: `1-${kind}-${namespace}-${name}`,
    creationTimestamp: ago(9 * DAY_S),
  };
  return { apiVersion, kind, metadata: { ...own, ...metadata }, ...fields };
};

/** @param text such as `Ready False Expired, Issuing True` */
export const conditions = (text: string, ageS: number) => ({
  conditions: text.split(', ').map((each) => {
    const [type, status, reason, ...words] = each.split(' ');
    return { type, status, reason, message: words.join(' '), lastTransitionTime: ago(ageS) };
  }),
});

export const ownedBy = ({ apiVersion, kind, metadata: { name, uid } }: Json) => ({
  ownerReferences: [{ apiVersion, kind, name, uid, controller: true }],
});

export const node = (name: string, text = 'Ready True', ageS = DAY_S, fields: Json = {}): Json =>
  object('v1 Node', name, { spec: {}, status: conditions(text, ageS), ...fields });

const container = (fields: Json) => ({
  containerStatuses: [{ name: 'app', restartCount: 0, ...fields }],
});
const running = container({ state: { running: { startedAt: ago(DAY_S + 5) } } });
const unready = (ageS: number) => conditions('Ready False ContainersNotReady', ageS);
const waiting = (ageS: number, reason: string, message = '') => ({
  phase: 'Pending',
  ...unready(ageS),
  ...container({ state: { waiting: { reason, message } } }),
});

const STATES: Readonly<Record<string, (ageS: number) => Json>> = {
  well: () => ({ ...conditions('Ready True', DAY_S), ...running }),
  unready: (ageS) => ({ ...unready(ageS), ...running }),
  lost: (ageS) => ({ ...conditions('Ready False, ContainersReady True', ageS), ...running }),
  creating: (ageS) => waiting(ageS, 'ContainerCreating'),
  secretless: (ageS) => waiting(ageS, 'CreateContainerConfigError', 'secret "tls" not found'),
};

/** A Deployment and its pods. @param pods each such as `node-1 unready` */
export const app = (
  id: string,
  pods: readonly string[],
  { ageS = 300, replicas = pods.length, refusal, labels = { app: id.split('/')[1] } }: Json = {},
): Json[] => {
  const owner = object('apps/v1 Deployment', id, {
    spec: { replicas, selector: { matchLabels: labels } },
    status: {
      observedGeneration: 1,
      replicas: pods.length,
      readyReplicas: pods.filter((each) => !each.includes(' ')).length,
      ...(refusal && conditions(`ReplicaFailure True FailedCreate ${refusal}`, ageS)),
    },
  });
  const all = pods.map((each, index) => {
    const [nodeName, state = 'well'] = each.split(' ');
    const status = { phase: 'Running', ...STATES[state]!(ageS) };
    const creationTimestamp = ago(status.phase === 'Pending' ? ageS : DAY_S + 9);
    const metadata = {
      ...ownedBy(owner),
      creationTimestamp,
      labels: { ...labels, 'pod-template-hash': 'a' },
    };
    return object('v1 Pod', `${id}-${index}`, {
      metadata,
      spec: { nodeName, containers: [{ name: 'app' }] },
      status,
    });
  });
  return [owner, ...all];
};

export const dns = (pods: readonly string[], ageS = 400) =>
  app('kube-system/coredns', pods, { ageS, labels: { 'k8s-app': 'kube-dns' } });

export const openShiftDns = (pods: readonly string[], ageS = 400) =>
  app('openshift-dns/dns-default', pods, {
    ageS,
    labels: { 'dns.operator.openshift.io/daemonset-dns': 'default' },
  });

export const service = (id: string): Json =>
  object('v1 Service', id, {
    spec: { selector: { app: id.split('/')[1] }, ports: [{ port: 443 }] },
  });

export const ingress = (id: string): Json =>
  object('networking.k8s.io/v1 Ingress', id, {
    spec: { defaultBackend: { service: { name: id.split('/')[1], port: { number: 443 } } } },
  });

/** It calls the Service `policy/checker` for every new pod. */
export const webhook = (sort = 'Validating', fields: Json = {}): Json =>
  object(`admissionregistration.k8s.io/v1 ${sort}WebhookConfiguration`, 'policy', {
    webhooks: [
      {
        name: 'check.example.com',
        admissionReviewVersions: ['v1'],
        sideEffects: 'None',
        clientConfig: { service: { namespace: 'policy', name: 'checker' } },
        rules: [
          { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
        ],
        ...fields,
      },
    ],
  });

export const refused = (id: string, error = 'no endpoints available', ageS = 300): Json[] =>
  app(id, [], {
    ageS,
    replicas: 1,
    refusal: `Internal error occurred: failed calling webhook "check.example.com": ${error}`,
  });

export const event = ({ kind, metadata }: Json, reason: string): Json =>
  object('v1 Event', `${metadata.namespace}/${metadata.name}.1`, {
    involvedObject: { ...metadata, kind },
    reason,
    type: 'Warning',
    lastTimestamp: ago(5),
  });

export const failedJob = (id: string, ageS = 100): Json =>
  object('batch/v1 Job', id, { status: conditions('Failed True BackoffLimitExceeded', ageS) });

/** A CRD that accepts any fields. */
export const customKind = (group: string, kind: string) => {
  const plural = `${kind.toLowerCase()}s`;
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope: 'Namespaced',
      names: { kind, plural },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  };
};
