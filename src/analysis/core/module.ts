// SPDX-License-Identifier: Apache-2.0
/**
 * The module contract. A module is one feature of the analysis: its stores, detectors, queries and saved state. The
 * engine calls the hooks of all modules in the order of `registry.ts`, so a module sees each event after the modules
 * that it uses. No hook reads a clock or does I/O. See docs/howto/add-a-detector.md.
 */

import type { ServiceDelta } from '../../base/domain/cluster/entity.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { Answers, Binding } from '../../base/domain/messages/analysis.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Batch } from '../../base/domain/telemetry/telemetry.ts';
import type { Detector } from './detector.ts';
import type { DropCounts } from './drop-reason.ts';
import type { PodChange } from './pod-directory.ts';
import type { SavedState } from './saved-state.ts';
import type { Sender, Span, SpanBatchTraits } from './span.ts';
import type { Use } from './stores.ts';

export interface Module<Options = { readonly seed?: number }> {
  readonly detectors?: readonly Detector[];
  /** Creates the module's state for one engine. `use` returns the stores of earlier modules. */
  start?(use: Use, options: Options): Hooks;
}

export interface Hooks {
  /** What detectors and later modules may `use`. */
  readonly stores?: readonly object[];
  /** Called after the pod directory has applied the changes. */
  objects?(pods: readonly PodChange[], services: readonly ServiceDelta[]): void;
  /** Returns the part of a batch that the modules may see. */
  admit?(batch: Batch, nowMs: UnixMs): Batch;
  /** Receives a batch without its spans. Adds what it drops to `dropped`, and must not throw. */
  batch?(batch: Omit<Batch, 'spans'>, nowMs: UnixMs, dropped: DropCounts): void;
  /** Called before the spans of a batch, so that a module can cache lookups by `span.sender.index`. */
  senders?(senders: readonly Sender[], nowMs: UnixMs): void;
  /** Called after `senders`. False: `span` would ignore all of this batch, and is not called. */
  wantsSpans?(batch: SpanBatchTraits): boolean;
  /** Called once for each span, however often the span is sent. Must not throw. */
  span?(span: Span): void;
  /** Called about once a second, also when no telemetry arrives. */
  expire?(nowMs: UnixMs): void;
  /** Called before `expire`. Returns telemetry that the module has computed, for the `batch` of all modules. */
  derived?(nowMs: UnixMs): Iterable<Batch>;
  /** Called with all triggers whenever one changes. */
  bind?(bindings: readonly Binding[]): void;
  /** Called with the result of each round of a trigger. */
  evidence?(evidence: readonly Evidence[], nowMs: UnixMs): void;
  /** Span attributes that the module needs now. Attributes that no module needs are not decoded. */
  wantedAttributes?(): readonly string[];
  readonly queries?: Partial<Answers>;
  readonly saved?: SavedState;
}
