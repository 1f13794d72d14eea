// SPDX-License-Identifier: Apache-2.0
// Reads the cluster as a user could with kubectl, and the API server's audit log.
import { TERMINAL_PHASES } from '../src/api/healing-action.ts';
import type { AuditEvent } from '../test/rig/control-plane/audit.ts';
import type { Check } from './check.ts';
import { OPERATOR_NAMESPACE, type Stage } from './stage.ts';

const GROUPS = {
  pods: 'api/v1',
  services: 'api/v1',
  deployments: 'apis/apps/v1',
  events: 'apis/events.k8s.io/v1',
  horizontalpodautoscalers: 'apis/autoscaling/v2',
  healingactions: 'apis/homeostat.dev/v1alpha1',
  healingpolicies: 'apis/homeostat.dev/v1alpha1',
  incidents: 'apis/homeostat.dev/v1alpha1',
} as const;

/** Lists objects, or with `app` those that have this label. */
export const list = async <Item>(
  { cluster }: Stage,
  namespace: string,
  plural: keyof typeof GROUPS,
  app?: string,
): Promise<readonly Item[]> => {
  const query = app === undefined ? '' : `?labelSelector=app%3D${app}`;
  const path = `/${GROUPS[plural]}/namespaces/${namespace}/${plural}${query}`;
  const { status, body } = await cluster.request<{ items: readonly Item[] }>('GET', path);
  if (status !== 200) throw new Error(`GET ${path}: ${status} ${JSON.stringify(body)}`);
  return body.items;
};

/** Reads one object. @throws when it is not there */
export const read = async <Item>(
  { cluster }: Stage,
  namespace: string,
  plural: keyof typeof GROUPS,
  name: string,
): Promise<Item> => {
  const path = `/${GROUPS[plural]}/namespaces/${namespace}/${plural}/${name}`;
  const { status, body } = await cluster.request<Item>('GET', path);
  if (status !== 200) throw new Error(`GET ${path}: ${status} ${JSON.stringify(body)}`);
  return body;
};

/** Returns the cluster IP of a Service. */
export const serviceAddress = async (stage: Stage, namespace: string, name: string) =>
  (await read<{ spec: { clusterIP: string } }>(stage, namespace, 'services', name)).spec.clusterIP;

/** An object with conditions. */
export interface WithConditions {
  readonly status?: {
    readonly conditions?: readonly {
      readonly type: string;
      readonly status: string;
      readonly message?: string;
    }[];
  };
}

export const conditionOf = ({ status }: WithConditions, type: string) =>
  status?.conditions?.find((each) => each.type === type);

type Pod = WithConditions & {
  readonly metadata: { readonly name: string };
  readonly status?: {
    readonly containerStatuses?: readonly {
      readonly restartCount: number;
      readonly resources?: { readonly limits?: { readonly memory?: string } };
    }[];
  };
};

/** Lists the pods with this label `app`. */
export const podsOf = async (stage: Stage, namespace: string, app: string) =>
  (await list<Pod>(stage, namespace, 'pods', app)).map((pod) => ({
    name: pod.metadata.name,
    isReady: conditionOf(pod, 'Ready')?.status === 'True',
    restartCount: pod.status?.containerStatuses?.[0]?.restartCount ?? 0,
    /** As the kubelet has applied it. */
    memoryLimit: pod.status?.containerStatuses?.[0]?.resources?.limits?.memory,
  }));

/** The fields of a HealingAction that the demo reads. */
export interface ObservedAction {
  readonly spec: {
    readonly policyRef: { readonly name: string };
    readonly workload: { readonly name: string };
    readonly target: { readonly name: string };
    readonly action: object;
    readonly cause: {
      readonly observedAt: string;
      readonly measures: Readonly<Record<string, string>>;
    };
  };
  readonly status?: {
    readonly phase?: string;
    readonly reason?: string;
    readonly message?: string;
    readonly steps?: readonly {
      readonly seq: number;
      readonly sentAt: string;
      readonly httpStatus?: number;
    }[];
    readonly replacement?: { readonly name: string; readonly readyAt?: string };
  };
}

/** Lists the HealingActions of a policy, oldest first. */
export const actionsOf = async (stage: Stage, namespace: string, policy: string) =>
  (await list<ObservedAction & { metadata: { name: string } }>(stage, namespace, 'healingactions'))
    .filter(({ spec }) => spec.policyRef.name === policy)
    .sort((a, b) => a.spec.cause.observedAt.localeCompare(b.spec.cause.observedAt));

/** Whether an action has reached a final phase. */
export const hasEnded = ({ status }: ObservedAction): boolean =>
  TERMINAL_PHASES.some((phase) => phase === status?.phase);

const isSuccess = (code = 0): boolean => Math.floor(code / 100) === 2;

/** When the request of an action with this number was sent and accepted; `undefined`: not yet. */
export const sentAt = ({ status }: ObservedAction, seq: number): string | undefined =>
  status?.steps?.find((step) => step.seq === seq && isSuccess(step.httpStatus))?.sentAt;

/** Whether a request changed something: it was accepted, and no dry run. */
export const tookEffect = ({ requestURI, responseStatus }: AuditEvent): boolean =>
  isSuccess(responseStatus?.code) && !requestURI.includes('dryRun=All');

/** The operator's changes in a namespace, apart from its own kinds and Events. */
export const operatorWrites = (audit: readonly AuditEvent[], namespace: string) =>
  audit.filter(
    (event) =>
      event.user.username === `system:serviceaccount:${OPERATOR_NAMESPACE}:homeostat` &&
      event.objectRef?.namespace === namespace &&
      event.objectRef.apiGroup !== 'homeostat.dev' &&
      event.objectRef.resource !== 'events' &&
      tookEffect(event),
  );

/** Checks that these writes changed one object, given as `resource/name`, and no other. */
export const onlyChanged = (writes: readonly AuditEvent[], object: string): Check => {
  const changed = new Set(
    writes.map(({ objectRef }) => `${objectRef?.resource}/${objectRef?.name}`),
  );
  return {
    claim: 'Homeostat changed nothing else',
    hasPassed: [...changed].join() === object,
    detail: `audit log: ${[...changed].join(', ') || 'no change at all'}`,
  };
};

/** Checks that the operator had all permissions that a policy needs. */
export const permissionsSufficed = (policy: WithConditions): Check => {
  const { status = 'missing', message = '' } = conditionOf(policy, 'RBACSatisfied') ?? {};
  return {
    claim: "the chart's permissions were enough",
    hasPassed: status === 'True',
    detail: status === 'True' ? 'RBACSatisfied is True' : `RBACSatisfied is ${status}. ${message}`,
  };
};

/** Checks that the operator's own verification found an action effective. */
export const wasVerified = (action: ObservedAction | undefined): Check => {
  const { phase = 'missing', reason, message = '' } = action?.status ?? {};
  const hasPassed = phase === 'Succeeded';
  const outcome = `the HealingAction is ${phase}${reason === undefined ? '' : ` (${reason})`}`;
  return {
    claim: 'Homeostat verified the fix',
    hasPassed,
    detail: hasPassed ? outcome : `${outcome}. ${message}`,
  };
};
