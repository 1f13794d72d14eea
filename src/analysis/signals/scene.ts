// SPDX-License-Identifier: Apache-2.0
import type { Call } from '../../theory/flow/path.ts';
import type { FlowSpan } from './held-spans.ts';
import type { FlowLine } from './open-traces.ts';
import type { KnownParty } from './parties.ts';
import type { Operation, Witness } from './signals.ts';

/** The context in which a visit is observed. */
export interface Scene {
  readonly operation: Operation;
  readonly witness: Witness;
  /** The lines that were logged in each span. */
  readonly lines: ReadonlyMap<number, readonly FlowLine[]>;
  /** The callee that a span's attributes name. */
  readonly peerOf: (span: FlowSpan) => KnownParty | null;
}

export type Placed = Call<FlowSpan> & { readonly callee: KnownParty | null };

/** A prior of a few successes, so that an operation that fails from its first request is also detected. */
export const PRESUMED = { count: 3, odd: 0 };
