// SPDX-License-Identifier: Apache-2.0
/** When a suspect is not named as the root cause, however likely it is. These are safety rules, and none is fitted. */
import type { Candidate } from './candidates.ts';
import { isCause, isEstablished, natureOf } from './finding.ts';

/** Until traces are exported, complete and judged, a callee's fault may look like its caller's. */
const SETTLE_MS = 30_000;

/** Gives a doubt as a clause; `null`: it has none. */
export type Doubt = (candidate: Candidate) => string | null;

const symptomsOnly: Doubt = ({ leading }) =>
  leading.some((each) => isCause(each) && isEstablished(each))
    ? null
    : 'no conclusive evidence shows that the fault originates here';

const recovering: Doubt = ({ leading }) =>
  leading.every(({ isFading }) => isFading) ? 'it seems to be recovering' : null;

const harmless: Doubt = ({ features }) =>
  features.explains > 0 ? null : 'no service is seen to be affected by it';

/** SDKs export metrics every minute. */
const SILENT_MS = 75_000;

/** Pods that all fail their probes may be waiting for a callee, which no span shows yet. A frozen process sends nothing. */
const blocked: Doubt = ({ party, leading, situation: { calls, aliveMs, nowMs } }) => {
  const isAllUnready = leading.some(
    ({ family, size }) => family === 'unready' && size === undefined,
  );
  const callees = [...(calls.get(party) ?? [])].map(({ name }) => name);
  if (!isAllUnready || callees.length === 0 || nowMs - (aliveMs.get(party) ?? 0) > SILENT_MS)
    return null;
  return leading.every(({ family }) => ['unready', 'silence', 'network'].includes(family))
    ? `it still sends telemetry, so its requests may be blocked in a call to ${callees.slice(0, 3).join(' or ')}`
    : null;
};

/** Requests that stop after a call look the same whether the caller broke or the answer was wrong. */
const wrongAnswer: Doubt = ({ party, leading }) => {
  const stop = leading.find(({ family, call }) => family === 'lastCall' && call?.caller === party);
  return stop !== undefined && leading.every((each) => natureOf(each) === 'form')
    ? `it may have received a wrong answer from ${stop.call?.callee.name}`
    : null;
};

const early: Doubt = ({ party, onsetMs, situation: { nowMs, calls } }) =>
  nowMs - onsetMs < SETTLE_MS && (calls.get(party)?.size ?? 0) > 0
    ? 'the traces of its callees are still coming in'
    : null;

/** All doubts by name. The first that applies is shown. */
export const DOUBTS: Readonly<Record<string, Doubt>> = {
  symptomsOnly,
  recovering,
  blocked,
  wrongAnswer,
  harmless,
  early,
};
