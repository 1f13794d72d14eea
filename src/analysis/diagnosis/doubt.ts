// SPDX-License-Identifier: Apache-2.0
/** Safety rules that keep a suspect from being named as the root cause, whatever its rank. None is fitted. */

import type { FaultKind, Party } from '../../base/domain/diagnosis/fault.ts';
import type { Candidate } from './candidates.ts';
import { waitsOf } from './explained.ts';
import { isCause, isEstablished, isTogether, natureOf, only } from './finding.ts';
import { isBehind } from './pod-contrast.ts';
import { reachedFrom } from './reachable.ts';

export interface Doubt {
  /** A clause, not a full sentence. */
  readonly reason: string;
  /** Services without evidence against them whose fault would look the same. `text` is a clause about each. */
  readonly alike?: {
    readonly parties: readonly Party[];
    readonly kind: FaultKind;
    readonly text: string;
  };
}

export type DoubtCheck = (candidate: Candidate) => Doubt | null;

/** Requests that pile up behind a hung call also use memory and log errors. The longest silent callee is listed first. */
const openCalls: DoubtCheck = ({
  party,
  findings,
  leading,
  situation: { calls, aliveMs, changes },
}) => {
  const isOpen =
    findings.some(({ hasOpenCall }) => hasOpenCall) &&
    only(leading.filter(isEstablished), 'delay', 'failure').length === 0;
  if (!isOpen || only(leading, 'state').length > 0 || isBehind(leading, changes.get(party)))
    return null;
  const heardMs = (each: Party): number => aliveMs.get(each) || Number.MAX_SAFE_INTEGER;
  const parties = [...reachedFrom(party, (each) => calls.get(each))]
    .filter((each) => each !== party)
    .sort((a, b) => heardMs(a) - heardMs(b));
  return {
    reason: 'its requests lack a call that they usually make, and may be waiting for it',
    alike: {
      parties,
      kind: 'Silent',
      text: `${party.name} depends on it, and a call that never ends leaves no span`,
    },
  };
};

const symptomsOnly: DoubtCheck = ({ leading }) =>
  leading.some((each) => isCause(each) && isEstablished(each))
    ? null
    : { reason: 'no conclusive evidence shows that the fault originates here' };

/** A release that "fails more" counts abandoned requests too, though a caller's shorter timeout is enough for that. */
const impatience: DoubtCheck = ({ findings, leading }) => {
  const abandoned = findings.flatMap(({ isAbandoned }) => isAbandoned ?? []);
  const hasOtherEvidence =
    abandoned.includes(false) ||
    findings.some(({ family }) => family === 'slow') ||
    leading.some((each) => isCause(each) && each.family !== 'regression');
  return abandoned.length === 0 || hasOtherEvidence
    ? null
    : { reason: 'its requests fail because their callers give up, but it is not clearly slower' };
};

/** Timeouts let a few requests of a stuck workload finish, which is no recovery. */
const recovering: DoubtCheck = (candidate) =>
  candidate.leading.every(({ isFading }) => isFading)
    ? (waits(candidate) ?? { reason: 'it seems to be recovering' })
    : null;

/** Many programs use all the CPU that they get while they start, and some always do. */
const alwaysAtLimit: DoubtCheck = ({ leading }) =>
  leading.every(({ isFromStart }) => isFromStart)
    ? { reason: 'it has been at its CPU limit since it was first observed' }
    : null;

/** SDKs export metrics every minute. */
const SILENT_MS = 75_000;

/** Spans and metrics from before a process froze arrive up to this much later. */
const EXPORT_MS = 15_000;

/**
 * A frozen process sends no telemetry. One that still sends it but does not respond may be waiting for a callee, which
 * no span shows yet. Or, if its pods are Ready and only one caller is affected, that caller may be partitioned.
 */
const stillRuns: DoubtCheck = ({
  party,
  leading,
  onsetMs,
  situation: { calls, aliveMs, nowMs },
}) => {
  if (!leading.some(({ family }) => family === 'silence' || family === 'unready')) return null;
  if (leading.some(({ family }) => !['unready', 'silence', 'network'].includes(family)))
    return null;
  const unready = leading.find(({ family }) => family === 'unready');
  const heardMs = aliveMs.get(party) ?? 0;
  // Other replicas that are Ready send telemetry, and show that no callee is to blame.
  if (unready?.size !== undefined || nowMs - heardMs > SILENT_MS) return null;
  if (unready === undefined && heardMs < onsetMs + EXPORT_MS) return null;
  const callers = new Set(leading.flatMap(({ call }) => call?.caller ?? []));
  callers.delete(party);
  const parties = [
    ...(unready === undefined && callers.size === 1 ? callers : []),
    ...(calls.get(party) ?? []),
  ];
  if (parties.length === 0) return null;
  return {
    reason:
      'it still sends telemetry, so its requests may be blocked in a call, or may not reach it',
    alike: {
      parties,
      kind: 'Silent',
      text: `a call between it and ${party.name} that hangs or is lost leaves no span`,
    },
  };
};

const unreachable: DoubtCheck = ({ party, leading, situation: { calls, changes } }) => {
  if (leading[0]?.family !== 'unreachable' || isBehind(leading, changes.get(party))) return null;
  const parties = [...(calls.get(party) ?? [])].filter((callee) => !calls.has(callee));
  return {
    reason: 'it cannot reach something that its spans do not name',
    alike: {
      parties,
      kind: 'Upstream',
      text: `${party.name} calls it, and a failed connection often has no span`,
    },
  };
};

/** Requests that stop after a call look the same whether the caller broke or the response was wrong. */
const wrongAnswer: DoubtCheck = ({ party, leading }) => {
  const call = leading.find(
    ({ family, call }) => family === 'lastCall' && call?.caller === party,
  )?.call;
  if (call === undefined || leading.some((each) => natureOf(each) !== 'form')) return null;
  return {
    reason: `it may have received a wrong answer from ${call.callee.name}`,
    alike: {
      parties: [call.callee],
      kind: 'Code',
      text: `requests of ${party.name} stop after its answer`,
    },
  };
};

/** An error code such as 404 blames the request. But a callee that has begun to work differently may be wrong itself. */
const wrongCode: DoubtCheck = ({ party, leading, below, situation: { changes } }) => {
  const [first] = leading;
  const callee = below.find((each) => each.party === first?.rejectedBy);
  const hasChanged = callee?.findings.some(
    (each) =>
      first !== undefined &&
      ['form', 'logs', 'failure'].includes(natureOf(each)) &&
      isTogether(each, first),
  );
  return callee && hasChanged && !isBehind(leading, changes.get(party))
    ? {
        reason: `its requests fail after an error code from ${callee.party.name}, which has changed too`,
      }
    : null;
};

/** A change that caused the wait is still named, since undoing it does not needlessly restart a waiting pod. */
const waits: DoubtCheck = ({ party, leading, situation: { waiting, changes } }) =>
  waiting?.has(party) && !isBehind(leading, changes.get(party))
    ? { reason: 'its requests are stuck, and may only be waiting for a lock or a callee' }
    : null;

/**
 * A queue delays every request a little, while the slow calls that cause it delay a few a lot. Sampled traces therefore
 * establish the queue first, so slow calls count here before they are established.
 */
const queued: DoubtCheck = (candidate) => {
  const { waits, ofDelays } = waitsOf(candidate);
  const isOnlyDelayed = candidate.leading.every(({ family }) => family === 'selfTime');
  return isOnlyDelayed && waits.length > 0 && ofDelays === 1
    ? {
        reason: 'it loses more time in slow calls, so its requests may only be queuing behind them',
      }
    : null;
};

const harmless: DoubtCheck = ({ features }) =>
  features.explains > 0 ? null : { reason: 'no service is seen to be affected by it' };

/** Until traces are exported, complete and evaluated, a callee's fault may look like its caller's. */
const SETTLE_MS = 30_000;

const early: DoubtCheck = ({ party, onsetMs, situation: { nowMs, calls } }) =>
  nowMs - onsetMs < SETTLE_MS && (calls.get(party)?.size ?? 0) > 0
    ? { reason: 'the traces of its callees are still coming in' }
    : null;

/** A restored onset is old, so {@link early} does not apply. */
const restarted: DoubtCheck = ({ party, onsetMs, situation: { restoredMs } }) =>
  onsetMs < (restoredMs?.get(party) ?? Number.NEGATIVE_INFINITY)
    ? { reason: 'the operator has just restarted, and telemetry is still coming in' }
    : null;

/** Only the first check that applies is shown. */
export const DOUBTS: Readonly<Record<string, DoubtCheck>> = {
  openCalls,
  impatience,
  symptomsOnly,
  recovering,
  alwaysAtLimit,
  stillRuns,
  unreachable,
  wrongAnswer,
  wrongCode,
  waits,
  queued,
  harmless,
  early,
  restarted,
};
