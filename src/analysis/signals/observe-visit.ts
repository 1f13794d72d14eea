// SPDX-License-Identifier: Apache-2.0
/** Turns one visit into observations of its operation's signals: where the time went, what failed, which steps ran. */

import { lookupOf } from '../../base/domain/telemetry/logs/lookup-errors.ts';
import { criticalPath } from '../../theory/flow/critical-path.ts';
import type { Taken } from '../../theory/flow/form.ts';
import type { Visit } from '../../theory/flow/path.ts';
import type { TraceSpan } from './held-spans.ts';
import { calleeOf, hasFailed, isTimed, observeCall } from './observe-call.ts';
import { mayHaveOpenCall, noteAbsences } from './open-call.ts';
import type { KnownService } from './services.ts';
import type { ObservationSource } from './signals.ts';
import { HEALTHY_PRIOR, type ResolvedCall, type VisitContext } from './visit-context.ts';

/**
 * Messages of runtimes and drivers for a failed or lost connection. Many send no span for such a connection, so only
 * this text shows that the failure was not the service's own.
 */
const CONNECTION_ERROR =
  /connection (?:refused|reset|closed|failed|lost)|ECONN|ENOTFOUND|EAI_AGAIN|ETIMEDOUT|timed out|unreachable|no such host|(?:Connect(?:ion)?|UnknownHost|Socket|Timeout|Operational)(?:Error|Exception)/i;
const isConnectionError = (text: string): boolean =>
  text !== '' && (CONNECTION_ERROR.test(text) || lookupOf(text) !== undefined);
const LOGGED: readonly Taken[] = [{ startMs: 0, durationMs: 0 }];

/** Frameworks often record the exception on a span below the server's, which only has the status code. */
const errorOf = ({ entry, work }: Visit<TraceSpan>): string | undefined => {
  const inner = work.findLast(({ isFailed }) => isFailed)?.detail;
  if (inner === undefined || entry.detail === undefined) return entry.detail ?? inner;
  const outer = entry.detail;
  // Both often have the status code.
  return [outer, ...inner.split(', ').filter((part) => !outer.includes(part))].join(', ');
};

const rejectedOf = (calls: readonly ResolvedCall[]): ObservationSource['rejected'] => {
  const last = calls.findLast(
    ({ step, inner }) => (step.rejection ?? inner.rejection) !== undefined,
  );
  return last && { by: last.callee, code: last.step.rejection ?? last.inner.rejection ?? '' };
};

const observeLastCall = (
  calls: readonly ResolvedCall[],
  { operation, witness }: VisitContext,
): void => {
  const last = calls.reduce<ResolvedCall | undefined>(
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
  { entry, work }: Visit<TraceSpan>,
  calls: readonly ResolvedCall[],
  { operation, witness, lines }: VisitContext,
): void => {
  // Step names are shown as this service's, so none may come from another namespace.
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
  noteAbsences(operation, steps, witness.timeMs);
  for (const { id } of [entry, ...work]) {
    for (const { name, namespace } of lines.get(id) ?? [])
      if (namespace === home) steps.set(name, LOGGED);
  }
  for (const { step, departure, isSo, before } of operation.form.compare(
    steps,
    operation.reserve,
  )) {
    operation.observe({ measure: departure, step, before }, isSo, witness);
  }
};

const observeTime = (
  entry: TraceSpan,
  calls: readonly ResolvedCall[],
  hasFailedCall: boolean,
  { operation, witness }: VisitContext,
): void => {
  const { selfMs, waitsMs } = criticalPath(
    entry,
    calls.map(({ step }) => step),
  );
  operation.observe({ measure: 'latency' }, entry.durationMs, witness);
  // After a failed call a request backs off and retries, which is not this service's own work.
  if (!hasFailedCall && !witness.hasOpenCall)
    operation.observe({ measure: 'self' }, selfMs, witness);
  const waits = new Map<KnownService, number>();
  for (const [index, { callee }] of calls.entries())
    if (callee !== null) waits.set(callee, (waits.get(callee) ?? 0) + (waitsMs[index] ?? 0));
  for (const [callee, waitMs] of waits)
    operation.observe({ measure: 'wait', callee }, waitMs, witness);
};

const observeRequest = (
  visit: Visit<TraceSpan>,
  calls: readonly ResolvedCall[],
  scene: VisitContext,
): void => {
  const { entry } = visit;
  const { operation, witness } = scene;
  const { isAbandoned } = entry;
  const ofError = entry.isFailed
    ? { ...witness, detail: errorOf(visit), rejected: rejectedOf(calls), isAbandoned }
    : witness;
  // A caller may give up because it is impatient. If the request was slow, its times show where.
  const isLost = !isAbandoned && !calls.some(hasFailed) && isConnectionError(ofError.detail ?? '');
  const hasFailedCall = isLost || calls.some(hasFailed);
  operation.observe({ measure: 'errors', before: HEALTHY_PRIOR }, entry.isFailed, ofError);
  operation.observe(
    { measure: 'ownErrors', before: HEALTHY_PRIOR },
    entry.isFailed && !isAbandoned && !hasFailedCall && !witness.hasOpenCall,
    ofError,
  );
  operation.observe(
    { measure: 'unanswered', step: 'untraced', before: HEALTHY_PRIOR },
    isLost,
    ofError,
  );
  for (const call of calls) observeCall(call, call.callee, scene);
  if (isTimed(entry) && calls.every(({ step, answer }) => isTimed(answer ?? step)))
    observeTime(entry, calls, hasFailedCall, scene);
  // A failed request skips steps, and the failure is evidence enough.
  if (hasFailedCall || entry.isFailed || isAbandoned || scene.isPartial || witness.hasOpenCall)
    return;
  observeLastCall(calls, scene);
  observeForm(visit, calls, scene);
};

export const observeVisit = (visit: Visit<TraceSpan>, scene: VisitContext): void => {
  const calls = visit.calls.map((call): ResolvedCall => {
    const { step, inner, answer } = call;
    return { step, inner, answer, callee: calleeOf(call, scene) };
  });
  const hasOpenCall =
    isTimed(visit.entry) &&
    !calls.some(hasFailed) &&
    mayHaveOpenCall(visit.entry, calls, scene.operation);
  observeRequest(
    visit,
    calls,
    hasOpenCall ? { ...scene, witness: { ...scene.witness, hasOpenCall } } : scene,
  );
};
