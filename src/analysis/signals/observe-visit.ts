// SPDX-License-Identifier: Apache-2.0
/** What one visit tells the signals of its operation: where the time went, who failed, which steps were taken. */
import { criticalPath } from '../../theory/flow/critical-path.ts';
import type { Taken } from '../../theory/flow/form.ts';
import type { Visit } from '../../theory/flow/path.ts';
import type { FlowSpan } from './held-spans.ts';
import { calleeOf, hasFailed, isTimed, observeCall } from './observe-call.ts';
import type { KnownParty } from './parties.ts';
import { type Placed, PRESUMED, type Scene } from './scene.ts';
import type { Witness } from './signals.ts';

/**
 * How runtimes and drivers say that they could not reach or lost the other end. Many have no span for a connection that
 * fails, so only these words show that the request did not fail by itself.
 */
const OF_CONNECTION =
  /connection (?:refused|reset|closed|failed|lost)|ECONN|ENOTFOUND|EAI_AGAIN|ETIMEDOUT|timed out|unreachable|no such host|(?:Connect(?:ion)?|UnknownHost|Socket|Timeout|Operational)(?:Error|Exception)/i;
const LOGGED: readonly Taken[] = [{ startMs: 0, durationMs: 0 }];

/** Frameworks often record the exception on a span below the server's, which only has the status code. */
const errorOf = ({ entry, work }: Visit<FlowSpan>): string | undefined => {
  const inner = work.findLast(({ isFailed }) => isFailed)?.detail;
  if (inner === undefined || entry.detail === undefined) return entry.detail ?? inner;
  const outer = entry.detail;
  // Both often have the status code.
  return [outer, ...inner.split(', ').filter((part) => !outer.includes(part))].join(', ');
};

const rejectedOf = (calls: readonly Placed[]): Witness['rejected'] => {
  const last = calls.findLast(
    ({ step, inner }) => (step.rejection ?? inner.rejection) !== undefined,
  );
  return last && { by: last.callee, code: last.step.rejection ?? last.inner.rejection ?? '' };
};

const observeLastCall = (calls: readonly Placed[], { operation, witness }: Scene): void => {
  const last = calls.reduce<Placed | undefined>(
    (found, each) =>
      found === undefined || each.step.startMs >= found.step.startMs ? each : found,
    undefined,
  );
  for (const callee of new Set(calls.map((each) => each.callee))) {
    if (callee?.isTraced)
      operation.observe({ measure: 'lastCall', callee }, callee === last?.callee, witness);
  }
};

const observeForm = (
  { entry, work }: Visit<FlowSpan>,
  calls: readonly Placed[],
  { operation, witness, lines }: Scene,
): void => {
  // The names of steps are quoted as this party's, so none may come from another namespace.
  const home = entry.place.workload?.namespace;
  const called = calls.map(({ step, callee }) => {
    if (callee === null) return step;
    const own = step.place.workload?.namespace === home ? step.name : 'a call';
    const name = `${own} to ${callee.name}`;
    if (operation.form.knows(name)) operation.callees.set(name, callee);
    return { name, startMs: step.startMs, durationMs: step.durationMs };
  });
  const steps: Map<string, readonly Taken[]> = Map.groupBy(
    [...work, ...called],
    ({ name }) => name,
  );
  for (const { id } of [entry, ...work]) {
    for (const { name, namespace } of lines.get(id) ?? [])
      if (namespace === home) steps.set(name, LOGGED);
  }
  for (const { step, departure, isSo, before } of operation.form.compare(
    steps,
    operation.takeRoom,
  )) {
    operation.observe({ measure: departure, step, before }, isSo, witness);
  }
};

const observeTime = (
  entry: FlowSpan,
  calls: readonly Placed[],
  isLetDown: boolean,
  { operation, witness }: Scene,
): void => {
  const { selfMs, waitsMs } = criticalPath(
    entry,
    calls.map(({ step }) => step),
  );
  operation.observe({ measure: 'latency' }, entry.durationMs, witness);
  // After a failed call a request pauses and retries. That is no work of this party.
  if (!isLetDown) operation.observe({ measure: 'self' }, selfMs, witness);
  const waits = new Map<KnownParty, number>();
  for (const [index, { callee }] of calls.entries())
    if (callee !== null) waits.set(callee, (waits.get(callee) ?? 0) + (waitsMs[index] ?? 0));
  for (const [callee, waitMs] of waits)
    operation.observe({ measure: 'wait', callee }, waitMs, witness);
};

/** Observes one visit. */
export const observeVisit = (visit: Visit<FlowSpan>, scene: Scene): void => {
  const { entry } = visit;
  const { operation, witness } = scene;
  const calls = visit.calls.map((call): Placed => {
    const { step, inner, answer } = call;
    return { step, inner, answer, callee: calleeOf(call, scene) };
  });
  const ofError = entry.isFailed
    ? { ...witness, detail: errorOf(visit), rejected: rejectedOf(calls) }
    : witness;
  const isLost = !calls.some(hasFailed) && OF_CONNECTION.test(ofError.detail ?? '');
  const isLetDown = isLost || calls.some(hasFailed);
  operation.observe({ measure: 'errors', before: PRESUMED }, entry.isFailed, ofError);
  operation.observe(
    { measure: 'ownErrors', before: PRESUMED },
    entry.isFailed && !isLetDown,
    ofError,
  );
  operation.observe({ measure: 'unanswered', step: 'untraced', before: PRESUMED }, isLost, ofError);
  for (const call of calls) observeCall(call, call.callee, scene);
  if (isTimed(entry) && calls.every(({ step, answer }) => isTimed(answer ?? step)))
    observeTime(entry, calls, isLetDown, scene);
  // A failure leaves steps out, and is evidence enough by itself.
  if (isLetDown || entry.isFailed) return;
  observeLastCall(calls, scene);
  observeForm(visit, calls, scene);
};
