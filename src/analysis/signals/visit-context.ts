// SPDX-License-Identifier: Apache-2.0
import type { Call } from '../../theory/flow/path.ts';
import type { TraceSpan } from './held-spans.ts';
import type { Levels } from './levels.ts';
import type { TraceLine } from './open-traces.ts';
import type { KnownService } from './services.ts';
import type { ObservationSource, Operation } from './signals.ts';

/** The context in which a visit is observed. */
export interface VisitContext {
  readonly levels: Levels;
  readonly operation: Operation;
  readonly witness: ObservationSource;
  /** The lines that were logged in each span. */
  readonly lines: ReadonlyMap<number, readonly Pick<TraceLine, 'name' | 'namespace'>[]>;
  /** It began before the analysis did, so some of its spans and log lines were exported too early to be seen. */
  readonly isPartial?: boolean;
  /** The callee that a span's attributes name. */
  readonly peerOf: (span: TraceSpan) => KnownService | null;
}

export type ResolvedCall = Call<TraceSpan> & { readonly callee: KnownService | null };

/** A prior of a few successes, so that an operation that fails from its first request is also detected. */
export const HEALTHY_PRIOR = { count: 3, odd: 0 };
