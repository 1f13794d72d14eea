// SPDX-License-Identifier: Apache-2.0
/** A quarantine or a kill switch looks exactly like a fault, so a revert asks, except in one case. Pure. */
import { AUTO_REVERT } from '../../../../base/domain/marks.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { whyStateful } from '../../state-at-risk.ts';
import { type Facts, hasStartedSince, needsRestart, restarts, restoresTemplate } from './pods.ts';

/** One exit may be a dependency that was not up yet. */
export const MIN_CRASHES = 2;

/** The pods that have not read the ConfigMap show that nothing else is wrong. */
const isAutomatic = (facts: Facts): boolean => {
  const { revert, peers, policyParams, workload } = facts;
  const [edit, ...others] = revert?.edits ?? [];
  if (edit?.object.kind !== 'ConfigMap' || others.length > 0) return false;
  const { true: started = [], false: old = [] } = Object.groupBy(
    peers.filter(({ deleting }) => !deleting),
    (pod) => String(hasStartedSince(pod, edit.atMs)),
  );
  return (
    Object(policyParams).automatic === true &&
    textAt(revert?.live[0], 'metadata', 'annotations', AUTO_REVERT) === 'true' &&
    workload.rollout !== null &&
    workload.argo === undefined &&
    old.length > 0 &&
    old.every(({ ready }) => ready) &&
    started.every(({ ready }) => !ready) &&
    started.some(
      ({ createdAtMs, containers }) =>
        createdAtMs > edit.atMs - 1_000 &&
        containers.some(({ restartCount }) => restartCount >= MIN_CRASHES),
    )
  );
};

export const approvalReason = (facts: Facts): string | null => {
  const { revert, workload, peers } = facts;
  const { name } = workload.ref;
  const replacesPods = restarts(facts) || restoresTemplate(facts);
  const doubts = [
    ...(revert?.doubts ?? []),
    replacesPods && peers.some(whyStateful) && `the pods of ${name} may hold data`,
  ].filter(Boolean);
  if (doubts.length === 0 && isAutomatic(facts)) return null;
  const consequence = replacesPods
    ? `the pods of ${name} are replaced`
    : needsRestart(facts) && `restart ${name} yourself afterwards`;
  return [
    `${revert?.summary} before the failure, but that may have been intended`,
    consequence,
    ...doubts,
  ]
    .filter(Boolean)
    .join('; ');
};
