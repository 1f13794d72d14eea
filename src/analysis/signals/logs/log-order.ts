// SPDX-License-Identifier: Apache-2.0
/**
 * Learns which log line follows which within a trace. Sampling drops spans but seldom logs, so the lines of the dropped
 * traces still show where requests have begun to stop.
 */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { Taken } from '../../../theory/flow/form.ts';
import type { Trace, TraceLine } from '../open-traces.ts';
import { type ObservationSource, type Operation, type ShiftedSignal, Signals } from '../signals.ts';

const LOGGED: readonly Taken[] = [{ startMs: 0, durationMs: 0 }];

const observeNext = (
  operation: Operation,
  next: readonly TraceLine[],
  witness: ObservationSource,
): void => {
  const steps = new Map(next.map(({ name }) => [name, LOGGED]));
  const compared = operation.form.compare(steps, operation.reserve);
  for (const { name, service } of next)
    if (operation.form.knows(name)) operation.callees.set(name, service);
  for (const { step, departure: measure, isSo, before } of compared)
    if (measure === 'missing') operation.observe({ measure, step, before }, isSo, witness);
};

/** Each line is an operation whose steps are the lines that come next. They have a quota of their own. */
export class LogOrder {
  readonly #signals = new Signals();
  readonly quota = this.#signals.quota;

  observe({ id, lines, touchedMs }: Trace, nowMs: UnixMs): void {
    const witness = { timeMs: touchedMs, podUid: null, traceId: id };
    // A line's name is shown to the service before it, so none may come from another namespace.
    for (const own of Map.groupBy(lines, ({ namespace }) => namespace).values()) {
      own.sort((a, b) => a.timeMs - b.timeMs);
      const places = Map.groupBy(own.keys(), (at) => `${own[at]?.service.name} ${own[at]?.name}`);
      for (const all of places.values()) {
        const [line, next] = [own[all[0] ?? 0], all.flatMap((at) => own[at + 1] ?? [])];
        const operation = line && this.#signals.operation(line.service, line.name, nowMs);
        if (operation) observeNext(operation, next, witness);
      }
    }
  }

  /** The lines that have stopped following another. `callee` is the service that used to log them. */
  missing(nowMs: UnixMs): readonly ShiftedSignal[] {
    return this.#signals.shifted(nowMs);
  }

  expire(nowMs: UnixMs): void {
    this.#signals.expire(nowMs);
  }
}
