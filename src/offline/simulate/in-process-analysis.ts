// SPDX-License-Identifier: Apache-2.0
import type { AnalysisEngine } from '../../analysis/engine.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { Analysis } from '../../base/domain/messages/analysis.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';

/** The engine as the main thread's {@link Analysis}, with the round in the caller's hand. */
export interface InProcessAnalysis extends Analysis {
  /** Runs the due detectors at the clock's time, tells the listeners, and returns the evidence. */
  tick(): readonly Evidence[];
}

/** Wraps an engine: everything happens inside the call. */
export const inProcessAnalysis = (
  engine: AnalysisEngine,
  clock: Pick<Clock, 'wallMs'>,
): InProcessAnalysis => {
  const listeners: ((evidence: readonly Evidence[]) => void)[] = [];
  return {
    apply: (deltas, services) => engine.apply(deltas, services),
    observe: (readings) => engine.observe(readings, clock.wallMs()),
    bind: (bindings, faults) => engine.bind(bindings, faults),
    query: (query) => Promise.resolve(engine.query(query)),
    onEvidence: (listener) => {
      listeners.push(listener);
    },
    tick: () => {
      engine.expire(clock.wallMs());
      const evidence = engine.tick(clock.wallMs());
      if (evidence.length > 0) for (const listener of listeners) listener(evidence);
      return evidence;
    },
  };
};
