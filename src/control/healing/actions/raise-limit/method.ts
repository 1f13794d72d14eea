// SPDX-License-Identifier: Apache-2.0
/** Chooses between a resize in place and a change of the template. */
import { isUndoneByAbort } from '../../../../base/domain/cluster/workload-kinds.ts';
import { containerStatus } from '../../../../kubernetes/objects/pod-total.ts';
import { at } from '../../../../kubernetes/objects/raw-json.ts';
import type { Objection } from '../../../safety/gathered-facts.ts';
import { ownerOf } from '../../diagnose/limits/edit.ts';
import {
  containerText,
  inPod,
  inTemplate,
  oomRunMs,
  resourceOf,
  restartsOnResize,
} from '../../diagnose/limits/target.ts';
import type { ActionVariant } from '../../execute/action.ts';
import type { Params, RaiseLimitFacts } from './params.ts';

/**
 * A container that is killed sooner than this after each start is hard to resize, because it has to be running then.
 */
const BRIEF_RUN_MS = 30_000;

/** Says why the container cannot be resized in its running pod; `null` if it can. */
export const whyNotInPlace = (facts: RaiseLimitFacts): string | null => {
  const { rawTarget, container, history, sinceMs = 0 } = facts;
  // Only a kubelet that can resize pods reports a container's resources in its status.
  if (at(containerStatus(rawTarget, container), 'resources') === undefined)
    return 'its kubelet cannot resize pods, which needs Kubernetes 1.33 or later';
  if (restartsOnResize(inPod(facts)?.spec, resourceOf(facts)))
    return 'its `resizePolicy` would restart it without a replacement';
  // A resize that was sent and then refused during this failure would only be refused again.
  const refused = history.find(
    ({ action, reason, createdAtMs, actedAtMs }) =>
      action === 'raiseLimit' &&
      reason === 'Refused' &&
      actedAtMs !== null &&
      createdAtMs >= sinceMs,
  );
  return refused ? `a resize has been refused, see HealingAction ${refused.name}` : null;
};

/** Says why the limit cannot be raised in the pod template; `null` if it can. */
export const whyNotTemplate = (facts: RaiseLimitFacts): string | null => {
  const { ref, update } = facts.workload;
  if (facts.trial?.suspicion === 'WorkersKilled' || facts.trial?.suspicion === 'Killed')
    return 'OOM kills that are only suspected do not justify a new template';
  if (facts.trial?.suspicion === 'CpuBursts')
    return 'throttling that is only suspected does not justify a new template';
  const owner = ownerOf(facts.read?.['workload'], 'template');
  if (owner !== undefined) return `its template belongs to ${owner.name}`;
  if (isUndoneByAbort(ref.kind))
    return 'a new template would have to pass the steps of the Rollout';
  if (inTemplate(facts) === undefined) return 'the pod template does not have this container';
  return update.mode === 'Rolling' && update.partition === 0
    ? null
    : 'a new template would not reach all pods, because updates are paused, partitioned or `OnDelete`';
};

/**
 * Takes the method that the policy names, or else one that can work. Refuses if neither can.
 * @param denied `null` on the first call. If the dry run of that choice fails, this is called again with the reason.
 */
export const resolve = (
  facts: RaiseLimitFacts,
  denied: string | null,
): ActionVariant<Params> | Objection => {
  const variant = (method: Params['method'], fallbackReason: string | null = null) => ({
    params: { ...facts.params, resource: resourceOf(facts), method },
    fallbackReason: fallbackReason && `the pods are not resized in place: ${fallbackReason}`,
  });
  if (facts.params.method !== undefined) return variant(facts.params.method);
  const inPlaceProblem = whyNotInPlace(facts);
  const templateProblem = whyNotTemplate(facts);
  if (inPlaceProblem !== null && templateProblem !== null) {
    const message = `the limit of ${containerText(facts)} cannot be raised: ${inPlaceProblem}, and ${templateProblem}`;
    return { reason: 'NotResizable', message };
  }
  if (templateProblem !== null) return variant('InPlace');
  if (inPlaceProblem !== null) return variant('Template', inPlaceProblem);

  // Both methods can work. If the preferred one is denied, the other is used. A resize is preferred, unless the
  // container is OOM-killed soon after each start; one that was never killed counts as running forever.
  const prefersInPlace = (oomRunMs(facts) ?? Infinity) >= BRIEF_RUN_MS;
  if (prefersInPlace) return denied === null ? variant('InPlace') : variant('Template', denied);
  return denied === null
    ? variant('Template', 'the container is killed too soon after each start')
    : variant('InPlace');
};
