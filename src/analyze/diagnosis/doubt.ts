// SPDX-License-Identifier: Apache-2.0
/** When a suspect is not named as the root cause, however it ranks. These are safety rules, and none is fitted. */
import type { FaultKind, Party } from '../../domain/disturbance.ts';
import type { Candidate } from './candidates.ts';
import { isCause, isEstablished, natureOf } from './finding.ts';

/** Why a suspect is not named. */
export interface Doubt {
  /** A clause. */
  readonly reason: string;
  /** Parties without evidence against them, whose fault would look the same. The text is a clause about each. */
  readonly alike?: {
    readonly parties: readonly Party[];
    readonly kind: FaultKind;
    readonly text: string;
  };
}

/** Gives a doubt; `null`: it has none. */
export type DoubtCheck = (candidate: Candidate) => Doubt | null;

const symptomsOnly: DoubtCheck = ({ leading }) =>
  leading.some((each) => isCause(each) && isEstablished(each))
    ? null
    : { reason: 'no conclusive evidence shows that the fault originates here' };

const recovering: DoubtCheck = ({ leading }) =>
  leading.every(({ isFading }) => isFading) ? { reason: 'it seems to be recovering' } : null;

/** SDKs export metrics every minute. */
const SILENT_MS = 75_000;

/** Pods that all fail their probes may be waiting for a callee, which no span shows yet. A frozen process sends nothing. */
const blocked: DoubtCheck = ({ party, leading, situation: { calls, aliveMs, nowMs } }) => {
  const isAllUnready = leading.some(
    ({ family, size }) => family === 'unready' && size === undefined,
  );
  const parties = [...(calls.get(party) ?? [])];
  if (!isAllUnready || parties.length === 0 || nowMs - (aliveMs.get(party) ?? 0) > SILENT_MS)
    return null;
  if (leading.some(({ family }) => !['unready', 'silence', 'network'].includes(family)))
    return null;
  return {
    reason:
      'it still sends telemetry, so its requests may be blocked in a call, for example by a lock',
    alike: {
      parties,
      kind: 'Slow',
      text: `${party.name} calls it, and a call that hangs leaves no span`,
    },
  };
};

/** Requests that stop after a call look the same whether the caller broke or the answer was wrong. */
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

const harmless: DoubtCheck = ({ features }) =>
  features.explains > 0 ? null : { reason: 'no service is seen to be affected by it' };

/** Until traces are exported, complete and judged, a callee's fault may look like its caller's. */
const SETTLE_MS = 30_000;

const early: DoubtCheck = ({ party, onsetMs, situation: { nowMs, calls } }) =>
  nowMs - onsetMs < SETTLE_MS && (calls.get(party)?.size ?? 0) > 0
    ? { reason: 'the traces of its callees are still coming in' }
    : null;

/** All checks by name. The first doubt is shown. */
export const DOUBTS: Readonly<Record<string, DoubtCheck>> = {
  symptomsOnly,
  recovering,
  blocked,
  wrongAnswer,
  harmless,
  early,
};
