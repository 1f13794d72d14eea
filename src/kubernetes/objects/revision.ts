// SPDX-License-Identifier: Apache-2.0
/** The revision that the controllers of Deployments and Argo Rollouts write on a workload and on its ReplicaSets. */

/** Reads it from the annotations of either; `undefined`: there is none yet. */
export const revisionIn = (annotations: Readonly<Record<string, string>>): number | undefined => {
  // A Rollout that was converted from a Deployment may still carry that one's annotation.
  const text =
    annotations['rollout.argoproj.io/revision'] ?? annotations['deployment.kubernetes.io/revision'];
  return /^\d{1,15}$/.test(text ?? '') ? Number(text) : undefined;
};
