// SPDX-License-Identifier: Apache-2.0
/**
 * The detector contract: a detector turns a view into evidence, and does nothing else.
 *
 * - The same view, `now` and history of calls give the same evidence. It reads no clock and does no I/O.
 * - Missing or stale data gives the classification `unknown`, not firing. An empty view gives no evidence.
 * - Every duration is a multiple of the resolution, so scaling time and resolution together changes no verdict.
 * - State between calls belongs to the bound instance, and is bounded by the number of containers in the view.
 *
 * See docs/howto/add-a-detector.md.
 */
import type { z } from 'zod';
import type { OpenFault } from '../../base/domain/diagnosis/open-fault.ts';
import type { Evidence, TriggerRef } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { SignalKind } from '../../base/domain/telemetry/telemetry.ts';
import type { WindowSpec } from './bucket-frame.ts';
import type { DetectorView } from './view.ts';

/**
 * One instance for each trigger and workload, called once per analysis interval with a fresh view. Unchanged evidence
 * may be left out: the newest about each container is kept.
 */
export interface BoundDetector {
  /** Bucket length in ms that the view must have. */
  readonly resolutionMs: number;
  /** Window length in buckets; 0: the detector reads no memory samples. */
  readonly windowBuckets: number;
  /** Further windows of the same containers, for {@link DetectorView.at}; missing: none. */
  readonly furtherWindows?: readonly WindowSpec[];
  readonly analysisIntervalMs: number;
  /** @param faults the workload's faults that open Incidents record */
  detect(view: DetectorView, nowMs: UnixMs, faults?: readonly OpenFault[]): readonly Evidence[];
  /** Returns the learned state as JSON data. */
  save?(): unknown;
  /**
   * Continues from what `save` returned in another process. That alone must not make it fire.
   * @throws if the data is not valid
   */
  restore?(saved: unknown): void;
  /** Whether a known fault has not ended yet. */
  readonly hasFault?: boolean;
}

/** A registered detector. The type of its parameters is erased, so that all detectors fit in one list. */
export interface Detector<Id extends string = string> {
  /** API name, such as `MemoryLeak`. */
  readonly id: Id;
  readonly title: string;
  /** Empty: the facts of the API server are enough. */
  readonly needs: readonly SignalKind[];
  /** The detector evaluates whole workloads (`symptom.ts`), and its state outlives their pods. */
  readonly evaluatesWorkloads?: boolean;
  /** Attributes of spans and log records that it reads; others may not be decoded. */
  readonly wantedAttributes?: readonly string[];
  /**
   * Schema of its field in a policy's trigger, copied to the CRD. It has no defaults, because the API server would
   * write them into stored policies: `bind` fills them in.
   */
  readonly params: z.ZodObject;
  /** Source of the algorithm. */
  readonly reference: string;
  /** @throws when `params` does not satisfy {@link params}; the CRD has refused that already. */
  bind(params: unknown, trigger: TriggerRef): BoundDetector;
}

/** Ties a typed implementation to the erased {@link Detector} contract. */
export const defineDetector = <Id extends string, P extends z.ZodObject>(definition: {
  readonly id: Id;
  readonly title: string;
  readonly needs: readonly SignalKind[];
  readonly wantedAttributes?: readonly string[];
  readonly params: P;
  readonly reference: string;
  readonly bind: (params: z.output<P>, trigger: TriggerRef) => BoundDetector;
}): Detector<Id> => {
  // An unknown parameter may change the meaning of all others.
  const strict = definition.params.strict();
  return {
    ...definition,
    bind: (params, trigger) => definition.bind(strict.parse(params) as z.output<P>, trigger),
  };
};
