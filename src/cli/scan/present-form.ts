// SPDX-License-Identifier: Apache-2.0
/** Converts objects of old Kubernetes versions, and those that a tool has stripped, to what an API server sends today. */
import { podCondition } from '../../kubernetes/objects/pod-trouble.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';

/** A field that distinguishes each kind from the later ones. */
const SIGNS = {
  Pod: ['spec', 'containers'],
  Event: ['involvedObject'],
  Node: ['status', 'nodeInfo'],
  Service: ['spec', 'sessionAffinity'],
  Deployment: ['spec', 'strategy', 'type'],
  StatefulSet: ['spec', 'podManagementPolicy'],
  DaemonSet: ['status', 'desiredNumberScheduled'],
  CronJob: ['spec', 'jobTemplate'],
  Job: ['spec', 'backoffLimit'],
} as const;

/** Client libraries leave out the kind of what they have listed. Empty: unknown. */
export const kindByFields = (raw: unknown): string =>
  Object.entries(SIGNS).find(([, path]) => at(raw, ...path) !== undefined)?.[0] ?? '';

/** From `events.k8s.io`. */
const event = (raw: object) => ({
  involvedObject: at(raw, 'regarding'),
  message: at(raw, 'note'),
  lastTimestamp: at(raw, 'deprecatedLastTimestamp'),
  ...raw,
});

/** Only a kubelet reports on containers, so the pod has a node. `ContainersReady` came with Kubernetes 1.11. */
const pod = (raw: object) => {
  const statuses = listAt(raw, 'status', 'containerStatuses');
  if (statuses.length === 0) return raw;
  const conditions = [...listAt(raw, 'status', 'conditions')];
  if (!podCondition(raw, 'ContainersReady') && statuses.every((each) => at(each, 'ready')))
    conditions.push({ type: 'ContainersReady', status: 'True' });
  return {
    ...raw,
    spec: { nodeName: 'unknown', ...Object(at(raw, 'spec')) },
    status: { ...Object(at(raw, 'status')), conditions },
  };
};

/** From `v1beta1`, which was served until Kubernetes 1.21. */
const ingress = (raw: object) => {
  const spec = JSON.parse(JSON.stringify(at(raw, 'spec') ?? {}), (_, value) => {
    const [name, port] = [at(value, 'serviceName'), at(value, 'servicePort')];
    const field = typeof port === 'number' ? 'number' : 'name';
    return name ? { service: { name, port: { [field]: port } } } : value;
  });
  return { ...raw, spec: { defaultBackend: spec.backend, ...spec } };
};

/** `autoscaling/v1` has its conditions in an annotation. */
const horizontalpodautoscaler = (raw: object) => {
  try {
    const conditions = JSON.parse(
      textAt(raw, 'metadata', 'annotations', 'autoscaling.alpha.kubernetes.io/conditions'),
    );
    return { ...raw, status: { conditions } };
  } catch {
    return raw;
  }
};

const FORMS: Readonly<Record<string, (raw: object) => object>> = {
  event,
  pod,
  ingress,
  horizontalpodautoscaler,
};

export const presentForm = (raw: object, kind: string): object =>
  FORMS[kind.toLowerCase()]?.(raw) ?? raw;
