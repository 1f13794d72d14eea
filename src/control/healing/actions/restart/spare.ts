// SPDX-License-Identifier: Apache-2.0
/** Keeps a pod beside its Ready replacement while that may show that its memory levels off. Pure. */

import { serves } from '../../../../base/domain/actions/healing.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import type { SettleInput, SettleQuery, SettleResult } from '../../execute/action.ts';
import { triggerOf } from '../../execute/protocol/plan-of-record.ts';
import { releaseAnnotationOf } from '../../execute/shared/replacement/release.ts';

const CHECK_EVERY_MS = 3_000;

/** Decides on a detached pod that could be evicted now; `null`: it is. In any doubt, it is. */
export const besideSpare = (input: SettleInput): SettleResult | SettleQuery | null => {
  const { record, pods, templateHash, done, answer, nowMs } = input;
  const { spec, status } = record;
  const { uid: podUid, container } = spec.target;
  const pod = pods.find(({ facts }) => facts.uid === podUid && serves(facts))?.facts;
  const isOpen = done < spec.intents.length && spec.cause.measures['untested'] !== undefined;
  if (!isOpen || pod === undefined || releaseAnnotationOf(pod)?.hash !== templateHash) return null;
  if (status?.reason === 'SignalCleared')
    return { kind: 'waiting', what: 'it is being given back' };
  if (answer === undefined)
    return {
      kind: 'query',
      query: { kind: 'evidence', trigger: triggerOf(record), podUid, container },
    };
  if (answer?.kind !== 'evidence' || answer.evidence === null || status?.phase === 'Undoing')
    return null;
  const {
    measures: { plateauBytes, runsUntilMs = 0 },
    summary,
  } = answer.evidence;
  if (plateauBytes !== undefined)
    return { kind: 'obsolete', reason: 'SignalCleared', what: summary };
  const endMs = Date.parse(status?.actedAt ?? '') + durationMs(spec.limits.timeout);
  return nowMs < Math.min(runsUntilMs, endMs)
    ? {
        kind: 'waiting',
        what: 'its memory may level off',
        keepWaiting: true,
        againInMs: CHECK_EVERY_MS,
      }
    : null;
};
