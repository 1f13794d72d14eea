// SPDX-License-Identifier: Apache-2.0

/** Why the API server refused a request. The HTTP status alone does not say, because several causes share one. */
export type RefusalCause =
  /** A PodDisruptionBudget does not allow the eviction. */
  | 'budget'
  /** Two PodDisruptionBudgets select the pod. Every eviction fails with a 500 until a user removes one. */
  | 'twoBudgets'
  /** The API server is overloaded: Priority and Fairness, or a limit on requests in flight. */
  | 'busy'
  /** An RBAC permission is missing. */
  | 'rbac'
  /** A webhook, an admission policy, a quota or Pod Security refuses the object. */
  | 'admission';

/**
 * Finds the cause from the API server's message, because the server has no code for it.
 * Source: kubernetes, pkg/registry/core/pod/storage/eviction.go; apiserver, pkg/endpoints/handlers/responsewriters/errors.go
 * and pkg/admission/plugin/webhook/errors/statuserror.go.
 *
 * @returns null for every other status
 */
export const refusalCause = (status: number, message: string): RefusalCause | null => {
  if (status === 500 && /more than one PodDisruptionBudget/.test(message)) return 'twoBudgets';
  if (status !== 403 && status !== 429) return null;
  const isRbac = /\bUser ".*" cannot /.test(message);
  // Budgets come first, because one with an invalid status also gives a 403 that says `is forbidden`.
  if (!isRbac && /disruption ?budget/i.test(message)) return 'budget';
  if (status === 429) return 'busy';
  const isAdmission = /denied (the )?request\b|\bis forbidden: /.test(message);
  return isAdmission && !isRbac ? 'admission' : 'rbac';
};

/** Returns the API server's message, with a remedy added for the cases that we know. */
export const refusalText = (status: number, message: string): string => {
  if (message.includes("cannot set an ownerRef on a resource you can't delete"))
    return `${message}; the chart value \`rbac.podOwners=true\` allows that for pods`;
  return refusalCause(status, message) === 'twoBudgets'
    ? `${message} Remove one of them: \`kubectl get pdb\` in the pod's namespace lists them.`
    : message;
};

/** `pods "web-1" is forbidden: User "x" cannot ...` */
const RBAC_DENIAL = /^\S+( "[^"]*")? is forbidden: User "[^"]*" cannot /;
/** `admission webhook "x" denied the request`, `Deployment.apps "web" is invalid` */
const REFUSAL_START =
  /^(admission webhook "[^"]*" denied the request|\S+( "[^"]*")? is (invalid|forbidden))/;

/** Keeps who refused a request, and drops the explanation, in which validation and webhooks quote the object. */
export const withoutQuotedValues = (message: string): string => {
  if (RBAC_DENIAL.test(message)) return message;
  const start = REFUSAL_START.exec(message)?.[0] ?? 'the request failed';
  return `${start}: the details are left out, because they may quote a password`;
};
