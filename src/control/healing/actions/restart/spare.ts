// SPDX-License-Identifier: Apache-2.0
/**
 * Delays the eviction of a pod that may be a cache rather than a leak. Its replacement is Ready already, so it is safe
 * to watch whether the pod's memory levels off. If it does, the pod is given back to its ReplicaSet.
 */

import { serves } from '../../../../base/domain/actions/healing.ts';
import { selectorMatches } from '../../../../base/domain/cluster/label-selector.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import type { ActionFacts, SettleInput, SettleQuery, SettleResult } from '../../execute/action.ts';
import { triggerOf } from '../../execute/protocol/plan-of-record.ts';
import { releaseAnnotationOf } from '../../execute/shared/replacement/release.ts';

const CHECK_EVERY_MS = 3_000;

/**
 * Returns whether a pod may be kept for the test. Pods behind a Service share its requests, whereas two schedulers or
 * consumers may each do all the work.
 */
export const mayStayBesideSpare = ({ evidence, surroundings, target }: ActionFacts): boolean =>
  // The analysis sets `untested` until it knows whether the memory of this template levels off.
  evidence?.measures['untested'] !== undefined &&
  surroundings.kind === 'known' &&
  surroundings.value.selecting.some(
    ({ kind, selector, isForMonitoring }) =>
      kind === 'Service' && !isForMonitoring && selectorMatches(selector, target.labels),
  );

/**
 * Decides on a released pod that could be evicted now. It queries the pod's evidence, and is called again with the
 * `answer`. The pod is given back if its memory has leveled off, and is otherwise kept while there is time. Returns
 * `null` to evict it, which is also the result in any doubt.
 */
export const whileMemoryMayLevelOff = (input: SettleInput): SettleResult | SettleQuery | null => {
  const { record, pods, templateHash, done, answer, nowMs } = input;
  const { spec, status } = record;
  const { uid: podUid, container } = spec.target;
  const isEvictionPending = done < spec.intents.length;
  if (!isEvictionPending) return null;
  const pod = pods.find(({ facts }) => facts.uid === podUid && serves(facts))?.facts;
  const annotation = pod && releaseAnnotationOf(pod);
  // Only the current ReplicaSet would keep the pod. If it cannot stay in the end, watching it is pointless.
  if (annotation?.hash !== templateHash) return null;

  // An earlier call has found that the memory levels off, so the pod must not be evicted any more.
  if (status?.reason === 'SignalCleared')
    return { kind: 'waiting', what: 'it is being given back' };
  if (!annotation.mayStay) return null;
  if (answer === undefined)
    return {
      kind: 'query',
      query: { kind: 'evidence', trigger: triggerOf(record), podUid, container },
    };
  // There is no evidence to watch, or the action is being undone for another reason.
  if (answer?.kind !== 'evidence' || answer.evidence === null || status?.phase === 'Undoing')
    return null;

  const { measures, summary } = answer.evidence;
  // `plateauBytes` is set once the memory has leveled off. `runsUntilMs` is how long the pod may safely be kept.
  const { plateauBytes, runsUntilMs = 0 } = measures;
  if (plateauBytes !== undefined)
    return { kind: 'obsolete', reason: 'SignalCleared', what: summary };
  const timeoutAtMs = Date.parse(status?.actedAt ?? '') + durationMs(spec.limits.timeout);
  const hasTimeLeft = nowMs < Math.min(runsUntilMs, timeoutAtMs);
  if (!hasTimeLeft) return null;
  return {
    kind: 'waiting',
    what: 'its memory may level off',
    keepWaiting: true,
    againInMs: CHECK_EVERY_MS,
  };
};
