// SPDX-License-Identifier: Apache-2.0
/**
 * The detector contract: a detector turns a view into evidence, and never does anything else.
 *
 * - Same view, same `now`, same history of calls: same evidence. It reads no clock and does no I/O.
 * - No data, stale data: classification `unknown`, not firing. An empty view gives no evidence.
 * - Every duration is a multiple of the resolution it looks at; scaling time and resolution together leaves
 *   every verdict unchanged.
 * - State between calls (confirmation counters) belongs to the bound instance, and is bounded by the
 *   number of containers in the view.
 *
 * A new detector is one folder below `detectors/`, one test, one line in `detectors/index.ts`
 * (docs/howto/add-a-detector.md).
 */
import type { z } from 'zod';
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Evidence, TriggerRef } from '../../base/domain/evidence.ts';
import type { OpenFault } from '../../base/domain/open-fault.ts';
import type { SignalKind } from '../../base/domain/telemetry.ts';
import type { WindowSpec } from './bucket-frame.ts';
import type { KnowledgeView } from './view.ts';

/**
 * A detector bound to one trigger, one instance for each workload that the policy selects; called
 * once per analysis interval with a fresh view. Between two workloads the worker takes requests in. Evidence
 * that says nothing new may be left out: the newest about a container stays.
 */
export interface BoundDetector {
  /** Bucket length in ms that the view must have. */
  readonly resolutionMs: number;
  /** Window length in buckets that the view should keep; 0: it reads no memory. */
  readonly windowBuckets: number;
  /** Further windows of the same containers, for {@link KnowledgeView.at}; missing: none. */
  readonly furtherWindows?: readonly WindowSpec[];
  /** Time between two calls in ms. */
  readonly analysisIntervalMs: number;
  /** @param faults those that open Incidents record of the workload */
  detect(view: KnowledgeView, nowMs: UnixMs, faults?: readonly OpenFault[]): readonly Evidence[];
  /** Returns what it has learned, as JSON data. */
  save?(): unknown;
  /**
   * Continues from what `save` returned in another process. That alone must not make it fire.
   * @throws if the data is not valid
   */
  restore?(saved: unknown): void;
  /** Whether it knows of a fault that has not ended. */
  readonly hasFault?: boolean;
}

/** A detector as registered: its parameters are erased, so that unlike detectors fit one list. */
export interface Detector<Id extends string = string> {
  /** API name, for example `MemoryLeak`; the file carries the kebab form. */
  readonly id: Id;
  readonly title: string;
  /** Empty: the facts of the API server are enough. */
  readonly needs: readonly SignalKind[];
  /** True: it judges whole workloads (`symptom.ts`), and its state outlives their pods. */
  readonly isOfWorkloads?: boolean;
  /** Attributes of spans and log records that it reads; others may not be decoded. */
  readonly wantedAttributes?: readonly string[];
  /**
   * Schema of its field in the policy's trigger, in the CRD word for word. Without defaults, which the
   * API server would write into stored policies: `bind` fills in what was left out.
   */
  readonly params: z.ZodObject;
  /** Schema of the form that the first release had, `detector.params`: no new detector has one. */
  readonly releasedParams?: z.ZodType;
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
  readonly releasedParams?: z.ZodType;
  readonly reference: string;
  readonly bind: (params: z.output<P>, trigger: TriggerRef) => BoundDetector;
}): Detector<Id> => {
  // A parameter that this version does not know may change what all the others mean.
  const strict = definition.params.strict();
  return {
    ...definition,
    bind: (params, trigger) => definition.bind(strict.parse(params) as z.output<P>, trigger),
  };
};
