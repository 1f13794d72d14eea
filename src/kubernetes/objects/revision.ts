// SPDX-License-Identifier: Apache-2.0
/** The revision that the controllers of Deployments and Argo Rollouts write on a workload and on its ReplicaSets. */

const ARGO_REVISION = 'rollout.argoproj.io/revision';

/** A Rollout that was converted from a Deployment may still carry that one's annotation. */
export const revisionKeyIn = (annotations: object = {}): string =>
  ARGO_REVISION in annotations ? ARGO_REVISION : 'deployment.kubernetes.io/revision';

/** Reads it from the annotations of either; `undefined`: there is none yet. */
export const revisionIn = (annotations: Readonly<Record<string, string>>): number | undefined => {
  const text = annotations[revisionKeyIn(annotations)];
  return /^\d{1,15}$/.test(text ?? '') ? Number(text) : undefined;
};
