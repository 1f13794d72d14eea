// SPDX-License-Identifier: Apache-2.0
/**
 * The admission policy that proves who created an approval. This is its only definition: the chart's copy is
 * generated from here, and the operator compares the installed policy with it before an approval counts. Any
 * difference, even an extra rule, makes approvals invalid.
 */
import { isDeepStrictEqual } from 'node:util';
import { MAX_WRITTEN } from '../../../api/revert.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { at, countAt, listAt, textAt } from '../../../kubernetes/objects/raw-json.ts';

/** Which installation a policy belongs to. */
export interface AdmissionPlace {
  /** Of the operator: none of its accounts may approve. */
  readonly namespace: string;
  /** Name of the policy and of its binding. */
  readonly name: string;
}

/** Names policy and binding as the chart does, which gives Deployment and Lease one name. */
export const admissionPlace = (namespace: string, leaseName: string): AdmissionPlace => ({
  namespace,
  name: `${namespace}-${leaseName}-approvals`,
});

const isSameSpec = "request.operation == 'UPDATE' && object.spec == oldObject.spec";

/**
 * `spec` of the policy and of its binding. Every default is written out, as the API server gives it back. An
 * update that leaves `spec` alone passes: else no garbage collector could remove a finalizer.
 */
export const admissionSpecs = ({ namespace, name }: AdmissionPlace) => ({
  policy: {
    failurePolicy: 'Fail',
    matchConstraints: {
      matchPolicy: 'Equivalent',
      namespaceSelector: {},
      objectSelector: {},
      resourceRules: [
        {
          apiGroups: ['homeostat.dev'],
          apiVersions: ['*'],
          operations: ['CREATE', 'UPDATE'],
          resources: ['healingapprovals'],
          scope: '*',
        },
      ],
    },
    validations: [
      {
        expression: `(${isSameSpec}) || object.spec.approver == request.userInfo.username`,
        messageExpression: "'spec.approver must be your own name: ' + request.userInfo.username",
        reason: 'Forbidden',
      },
      {
        expression: `(${isSameSpec}) || !request.userInfo.username.startsWith('system:serviceaccount:${namespace}:')`,
        message: 'the operator must not approve what it wants to do itself',
        reason: 'Forbidden',
      },
    ],
  },
  binding: { policyName: name, validationActions: ['Deny'] },
});

/** Proves who made a proposal. It is a policy of its own, since a change to the one above would void approvals. */
export const proposerPolicy = ({ namespace, name }: AdmissionPlace) => {
  const place = { namespace, name: `${name}-proposals` };
  const { policy, binding } = admissionSpecs(place);
  const resourceRules = policy.matchConstraints.resourceRules.map((rule) => ({
    ...rule,
    resources: ['healingproposals'],
  }));
  const validations = [
    {
      expression: `(${isSameSpec}) || object.spec.proposer == request.userInfo.username`,
      messageExpression: "'spec.proposer must be your own name: ' + request.userInfo.username",
      reason: 'Forbidden',
    },
  ];
  const matchConstraints = { ...policy.matchConstraints, resourceRules };
  return { place, specs: { policy: { ...policy, matchConstraints, validations }, binding } };
};

/** What the first policy on objects checks. It cannot grow: a change to it would void the approvals that exist. */
export const FIRST_OBJECTS = 4;

/**
 * Lets an approval name only objects that its creator may write. The authorizer knows their groups, which an approval does
 * not record. The cost limit allows two of its checks in an expression, so each object has its own.
 */
const permissionPolicy = (place: AdmissionPlace, from: number, to: number) => {
  const { policy, binding } = admissionSpecs(place);
  const validations = Array.from({ length: to - from }, (_, offset) => {
    const index = from + offset;
    const each = `object.spec.objects[${index}]`;
    // RBAC knows no name for a creation.
    const check = `authorizer.group(${each}.group).resource(${each}.resource).namespace(request.namespace).name(${each}.verb == 'create' ? '' : ${each}.name).check(${each}.verb)`;
    return {
      expression: `(${isSameSpec}) || !has(object.spec.objects) || size(object.spec.objects) <= ${index} || ${check}.allowed()`,
      messageExpression: `'you may not ' + ${each}.verb + ' ' + ${each}.resource + '/' + ${each}.name + ', so ask someone who may to approve this'`,
      reason: 'Forbidden',
    };
  });
  return { place, specs: { policy: { ...policy, validations }, binding } };
};

/** The policies that the chart installs with `revert`: for the first objects of an approval, and for the others. */
export const permissionPolicies = ({ namespace, name }: AdmissionPlace) => ({
  first: permissionPolicy({ namespace, name: `${name}-objects` }, 0, FIRST_OBJECTS),
  more: permissionPolicy({ namespace, name: `${name}-more-objects` }, FIRST_OBJECTS, MAX_WRITTEN),
});

/** Whether approvals are proven, and since when. */
export type Admission =
  | { readonly kind: 'inForce'; readonly sinceMs: UnixMs }
  /** `problem` is a message for the user. */
  | { readonly kind: 'notInForce'; readonly problem: string };

/** API servers load a new or changed policy within seconds; until then they admit without it. */
export const PROPAGATION_MS = 10_000;

/** When anything but the status of an object was last written; NaN: it was changed at an unknown time. */
const changedAtMs = (raw: unknown): UnixMs => {
  const created = textAt(raw, 'metadata', 'creationTimestamp');
  const written = listAt(raw, 'metadata', 'managedFields')
    .filter((each) => textAt(each, 'subresource') !== 'status')
    .map((each) => textAt(each, 'time'));
  const isAsCreated = countAt(raw, 1, 'metadata', 'generation') <= 1;
  if (written.length === 0 && !isAsCreated) return Number.NaN;
  // A server-side apply that takes fields over without changing them leaves an entry without a time.
  const times = isAsCreated ? written.filter((time) => time !== '') : written;
  return Math.max(...[created, ...times].map((time) => Date.parse(time)));
};

/**
 * Compares the installed policy and binding with the expected ones.
 * @param found raw objects; `null`: there is none
 */
export const checkAdmissionPolicy = (
  place: AdmissionPlace,
  found: { readonly policy: unknown; readonly binding: unknown },
  needed: { readonly policy: object; readonly binding: object } = admissionSpecs(place),
): Admission => {
  const rows = [
    { kind: 'ValidatingAdmissionPolicy', raw: found.policy, spec: needed.policy },
    { kind: 'ValidatingAdmissionPolicyBinding', raw: found.binding, spec: needed.binding },
  ];
  const wrong = rows.find(({ raw, spec }) => !isDeepStrictEqual(at(raw, 'spec'), spec));
  if (wrong !== undefined) {
    const how = wrong.raw === null ? 'is missing' : 'differs from the one that the chart installs';
    return { kind: 'notInForce', problem: `${wrong.kind} ${place.name} ${how}` };
  }
  const sinceMs = Math.max(...rows.map(({ raw }) => changedAtMs(raw))) + PROPAGATION_MS;
  return Number.isNaN(sinceMs)
    ? { kind: 'notInForce', problem: `the time of the last change to ${place.name} is unknown` }
    : { kind: 'inForce', sinceMs };
};
