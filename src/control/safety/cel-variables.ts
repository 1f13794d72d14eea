// SPDX-License-Identifier: Apache-2.0
/** The variables that CEL can read in an InvariantSpec: their types, and their values in a state. */
import { type Binding, bindingSchema } from '../../api/binding.ts';
import { listBy } from '../../api/rule.ts';
import type { PodFacts } from '../../base/domain/actions/healing.ts';
import { Missing } from '../expression/outcome.ts';
import type { Values } from '../expression/program.ts';
import type { Schema, Variables } from '../expression/schema.ts';
import { boundValue, REQUESTS, requestsValue } from './bound-values.ts';
import type { InvariantFacts } from './gathered-facts.ts';
import type { InvariantState } from './invariant.ts';

// Names and labels identify an object. An annotation can be anything, such as a copy of the whole manifest.
const NAME: Schema = { kind: 'string', maxLength: 253, isPublic: true };
const texts = (marked: { readonly isPublic?: true }): Schema => ({
  kind: 'map',
  key: { kind: 'string', maxLength: 317, ...marked },
  maxItems: 128,
  value: { kind: 'string', maxLength: 32_768, ...marked },
});
const metadata = {
  name: NAME,
  namespace: NAME,
  labels: texts({ isPublic: true }),
  annotations: texts({}),
};

const object = (name: string, fields: Readonly<Record<string, Schema>>): Schema => ({
  kind: 'object',
  name,
  fields,
});

const container = object('ContainerStatus', { name: NAME, restartCount: { kind: 'int' } });

/** Fields have the paths that Kubernetes gives them. Only what is known of every state is here: another is a typo. */
const pod = object('Pod', {
  metadata: object('metadata of a Pod', { ...metadata, creationTimestamp: { kind: 'timestamp' } }),
  spec: object('spec of a Pod', { nodeName: NAME }),
  status: object('status of a Pod', {
    phase: NAME,
    containerStatuses: { kind: 'list', element: container, maxItems: 64 },
  }),
  ready: { kind: 'bool' },
});

/** With more, a rule that reads `pods` is Unknown. */
export const MAX_PODS = 1_000;

/** The variables that need no binding. */
export const VARIABLES: Variables = {
  pods: { kind: 'list', element: pod, maxItems: MAX_PODS },
  replicas: { kind: 'int' },
  requests: REQUESTS,
  workload: object('workload', { kind: NAME, metadata: object('metadata', metadata) }),
  now: { kind: 'timestamp' },
};

/** Schema of the `bindings` of a rule. */
export const bindingsSchema = listBy('name', bindingSchema(Object.keys(VARIABLES)), {
  min: 1,
  max: 8,
}).optional();

/** The steps to make the values of a pod, whether the rule reads them or not. */
export const POD_STEPS = 2;

const podValue = (facts: PodFacts, now: unknown) => {
  const { namespace, labels, annotations, containers, deleting } = facts;
  const isToCome = facts.uid === '';
  const name = isToCome ? new Missing('the name of a pod that does not exist yet') : facts.name;
  const nodeName = isToCome
    ? new Missing('the node of a pod that does not exist yet')
    : facts.nodeName;
  const created = isToCome ? now : new Date(facts.createdAtMs);
  // It is copied from the pod that it replaces, whatever became of that.
  const phase = isToCome ? (facts.ready ? 'Running' : 'Pending') : facts.phase;
  return {
    metadata: { name, namespace, labels, annotations, creationTimestamp: created },
    spec: { nodeName },
    status: { phase, containerStatuses: containers },
    ready: facts.ready && !deleting,
  };
};

/**
 * Computes the values of all variables.
 * @param isWithoutGone without the telemetry of the pod that is gone in this state
 */
export const valuesOf = (
  { bindings = [] }: { readonly bindings?: readonly Binding[] | undefined },
  state: InvariantState,
  facts: InvariantFacts,
  isWithoutGone: boolean,
): Values => {
  const { workload } = facts;
  const isKnown = workload.kind === 'known';
  const now = isKnown ? new Date(workload.observedAtMs) : new Missing(workload.missing);
  const bound = bindings.map((each) => [each.name, boundValue(each, state, facts, isWithoutGone)]);
  return {
    pods: state.pods.map((each) => podValue(each, now)),
    replicas: state.desiredReplicas,
    requests: requestsValue(state, facts, isWithoutGone),
    workload: isKnown
      ? { kind: workload.value.ref.kind, metadata: { ...workload.value.ref, ...workload.value } }
      : now,
    now,
    ...Object.fromEntries(bound),
  };
};
