// SPDX-License-Identifier: Apache-2.0
/** What the calls of a visit show: whom they go to, how long they take, and which fail. */

import type { Call } from '../../theory/flow/path.ts';
import { CONNECTION_WAIT } from '../core/connection-wait.ts';
import type { FlowSpan } from './held-spans.ts';
import { idOf, type KnownParty } from './parties.ts';
import { PRESUMED, type Scene } from './scene.ts';

/** Enough for failures of half the calls to show, and too few for a usual few percent. */
const EXPERIENCED = { count: 50, odd: 0 };
/** The step that stands for all statements to a database. */
const ANY_STATEMENT = 'a statement';
/** A Service without pods leads to no workload, but mostly has the name of the one that used to answer. */
const namesake = (peer: KnownParty | null, { operation }: Scene): KnownParty | null =>
  peer === null || peer.workload !== null || peer.isDatabase
    ? peer
    : ([...operation.answerers.values()].find((each) => each?.name === peer.name) ?? peer);

/** Finds whom a call goes to. Who does not answer is the one who always did. */
export const calleeOf = (
  { step, inner, answer }: Call<FlowSpan>,
  scene: Scene,
): KnownParty | null => {
  const { answerers, takeRoom } = scene.operation;
  const key = `${inner.peer} ${step.name}`;
  const usual = answerers.get(key);
  // A producer span names the queue, and the call below it the broker.
  const [first, second] = step.role === 'sends' ? [inner, step] : [step, inner];
  if (answer === null) return usual ?? namesake(scene.peerOf(first) ?? scene.peerOf(second), scene);
  if (usual === undefined) {
    if (takeRoom()) answerers.set(key, answer.place);
  } else answerers.set(key, idOf(usual) === idOf(answer.place) ? answer.place : null);
  return answer.place;
};

/** Streams and waits for a message last as long as somebody wants them to. */
export const isTimed = ({ kind }: FlowSpan): boolean => kind !== 'stream' && kind !== 'waiting';

/** True for a call that failed at either end. */
export const hasFailed = ({ step, answer }: Call<FlowSpan>): boolean =>
  step.isFailed || answer?.isFailed === true;

const detailOf = ({ step, inner, answer }: Call<FlowSpan>): string | undefined =>
  // The caller's own words: those of the callee may be another tenant's.
  step === answer ? undefined : (step.detail ?? inner.detail);

/** Observes one call. */
export const observeCall = (
  call: Call<FlowSpan>,
  callee: KnownParty | null,
  scene: Scene,
): void => {
  const { operation } = scene;
  const { step, answer } = call;
  const detail = detailOf(call);
  const witness = detail === undefined ? scene.witness : { ...scene.witness, detail };
  const to = callee ?? undefined;
  const isLost = step.isFailed && answer === null;
  // An operation that never made this call before did not fail by it either.
  const before = operation.form.requests > EXPERIENCED.count ? EXPERIENCED : PRESUMED;
  operation.observe({ measure: 'unanswered', callee: to, before }, isLost, witness);
  operation.observe({ measure: 'failedCalls', callee: to, before }, hasFailed(call), witness);
  if (!isTimed(step)) return;
  if (answer !== null && answer !== step) {
    const gapMs = Math.max(0, step.durationMs - answer.durationMs);
    operation.observe({ measure: 'gap', callee: to }, gapMs, { ...witness, podUid: answer.podUid });
  } else if (callee?.isDatabase && answer === null) {
    // Only the caller's own span names a statement: that of the callee may be another tenant's.
    const measure = CONNECTION_WAIT.inDiagnosis.test(step.name) ? 'connect' : 'query';
    operation.observe({ measure, callee, step: step.name }, step.durationMs, witness);
    // A new statement has no past but that of the others.
    if (measure === 'query')
      operation.observe({ measure, callee, step: ANY_STATEMENT }, step.durationMs, witness);
  } else if (!callee?.isTraced) {
    operation.observe({ measure: 'remote', callee: to }, step.durationMs, witness);
  }
};
