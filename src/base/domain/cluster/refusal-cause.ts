// SPDX-License-Identifier: Apache-2.0

/** Why the API server refused a request: one status stands for several causes. */
export type RefusalCause =
  /** A PodDisruptionBudget stands against the eviction. */
  | 'budget'
  /** Two PodDisruptionBudgets select the pod: a 500 that is certain, until a person lets one go. */
  | 'twoBudgets'
  /** The API server has too much to do: Priority and Fairness, or a limit of requests under way. */
  | 'busy'
  /** A right is missing. */
  | 'rbac'
  /** A webhook, an admission policy, a quota or Pod Security refuses the object. */
  | 'admission';

/**
 * Tells the causes apart by the texts that the API server writes, as it gives no code for them.
 * Source: kubernetes, pkg/registry/core/pod/storage/eviction.go; apiserver, pkg/endpoints/handlers/responsewriters/errors.go
 * and pkg/admission/plugin/webhook/errors/statuserror.go.
 *
 * @returns null for every other status
 */
export const refusalCause = (status: number, message: string): RefusalCause | null => {
  if (status === 500 && /more than one PodDisruptionBudget/.test(message)) return 'twoBudgets';
  if (status !== 403 && status !== 429) return null;
  // Before the rest: a budget whose status cannot be is a 403 `poddisruptionbudgets.policy "x" is forbidden: ...`.
  const isRbac = /\bUser ".*" cannot /.test(message);
  if (!isRbac && /disruption ?budget/i.test(message)) return 'budget';
  if (status === 429) return 'busy';
  const isAdmission = /denied (the )?request\b|\bis forbidden: /.test(message);
  return isAdmission && !isRbac ? 'admission' : 'rbac';
};

/** What the API server said, with the remedy where it names none. */
export const refusalText = (status: number, message: string): string => {
  if (message.includes("cannot set an ownerRef on a resource you can't delete"))
    return `${message}; the chart value \`rbac.podOwners=true\` allows that for pods`;
  return refusalCause(status, message) === 'twoBudgets'
    ? `${message} Remove one of them: \`kubectl get pdb\` in the pod's namespace lists them.`
    : message;
};

/** Keeps who refused a request, and drops the explanation, in which validation and webhooks quote the object. */
export const withoutQuotedValues = (message: string): string =>
  /^\S+( "[^"]*")? is forbidden: User "[^"]*" cannot /.test(message)
    ? message
    : `${/^(admission webhook "[^"]*" denied the request|\S+( "[^"]*")? is (invalid|forbidden))/.exec(message)?.[0] ?? 'the request failed'}: the details are left out, because they may quote a password`;
