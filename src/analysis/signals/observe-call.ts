// SPDX-License-Identifier: Apache-2.0
/** Observes the calls of a visit: their callees, durations and failures. */

import type { Call } from '../../theory/flow/path.ts';
import { connectionWaitOf } from '../core/connection-wait.ts';
import type { TraceSpan } from './held-spans.ts';
import { idOf, type KnownService, mayImplicate } from './services.ts';
import { HEALTHY_PRIOR, type VisitContext } from './visit-context.ts';

/** Prior successes: enough to detect half of the calls failing, too few to flag a normal rate of a few percent. */
const ESTABLISHED_PRIOR = { count: 50, odd: 0 };
/** The step that stands for all statements to a database. */
const ANY_STATEMENT = 'a statement';
/** A Service without pods resolves to no workload, but usually has the name of the one that used to respond. */
const resolveByName = (
  peer: KnownService | null,
  { operation }: VisitContext,
): KnownService | null =>
  peer === null || peer.workload !== null || peer.isDatabase
    ? peer
    : ([...operation.answerers.values()].find((each) => each?.name === peer.name) ?? peer);

/** Finds the callee. Without a span from the callee, it is the service that has always responded to this call. */
export const calleeOf = (
  { step, inner, answer }: Call<TraceSpan>,
  scene: VisitContext,
): KnownService | null => {
  const { answerers, reserve } = scene.operation;
  const key = `${inner.peer} ${step.name}`;
  const usual = answerers.get(key);
  // A producer span names the queue, and the call below it the broker.
  const [first, second] = step.role === 'sends' ? [inner, step] : [step, inner];
  if (answer === null)
    return usual ?? resolveByName(scene.peerOf(first) ?? scene.peerOf(second), scene);
  if (usual === undefined) {
    if (reserve()) answerers.set(key, answer.place);
  } else answerers.set(key, idOf(usual) === idOf(answer.place) ? answer.place : null);
  return answer.place;
};

/** The duration of a stream or of a wait for a message says nothing about health. */
export const isTimed = ({ kind }: TraceSpan): boolean => kind !== 'stream' && kind !== 'waiting';

/** True for a call that failed at either end. */
export const hasFailed = ({ step, answer }: Call<TraceSpan>): boolean =>
  step.isFailed || answer?.isFailed === true;

const detailOf = ({ step, inner, answer }: Call<TraceSpan>): string | undefined =>
  // Use only the caller's own text: the callee's may belong to another tenant.
  step === answer ? undefined : (step.detail ?? inner.detail);

const observeTransit = (
  step: TraceSpan,
  { place: callee, podUid, durationMs }: TraceSpan,
  { operation, levels }: VisitContext,
  witness: VisitContext['witness'],
): void => {
  const gapMs = Math.max(0, step.durationMs - durationMs);
  operation.observe({ measure: 'gap', callee }, gapMs, { ...witness, podUid });
  if (mayImplicate(step.place, callee.tenant.name))
    levels.of(callee, 'transit').add(witness.timeMs, gapMs);
};

export const observeCall = (
  call: Call<TraceSpan>,
  callee: KnownService | null,
  scene: VisitContext,
): void => {
  const { operation } = scene;
  const { step, answer } = call;
  const detail = detailOf(call);
  const witness = detail === undefined ? scene.witness : { ...scene.witness, detail };
  const to = callee ?? undefined;
  const isLost = step.isFailed && answer === null;
  // An operation that has never made this call has never failed because of it either.
  const before =
    operation.form.requests > ESTABLISHED_PRIOR.count ? ESTABLISHED_PRIOR : HEALTHY_PRIOR;
  operation.observe({ measure: 'unanswered', callee: to, before }, isLost, witness);
  operation.observe({ measure: 'failedCalls', callee: to, before }, hasFailed(call), witness);
  if (!isTimed(step)) return;
  if (answer !== null && answer !== step) {
    observeTransit(step, answer, scene, witness);
  } else if (callee?.isDatabase && answer === null) {
    // Only the caller's own span names a statement: the callee's may belong to another tenant.
    const measure = connectionWaitOf(step.name) === null ? 'query' : 'connect';
    operation.observe({ measure, callee, step: step.name }, step.durationMs, witness);
    // A new statement has no baseline of its own, so it is also compared with all statements.
    if (measure === 'query')
      operation.observe({ measure, callee, step: ANY_STATEMENT }, step.durationMs, witness);
  } else if (!callee?.isTraced) {
    operation.observe({ measure: 'remote', callee: to }, step.durationMs, witness);
  }
};
