// SPDX-License-Identifier: Apache-2.0
import type { Call } from '../../theory/flow/path.ts';
import type { FlowSpan } from './held-spans.ts';
import type { FlowLine } from './open-traces.ts';
import type { KnownParty } from './parties.ts';
import type { Operation, Witness } from './signals.ts';

/** What a visit is observed with. */
export interface Scene {
  readonly operation: Operation;
  readonly witness: Witness;
  /** The lines that were logged in each span. */
  readonly lines: ReadonlyMap<number, readonly FlowLine[]>;
  /** Whom a span says that it calls. */
  readonly peerOf: (span: FlowSpan) => KnownParty | null;
}

/** A call with whom it goes to. */
export type Placed = Call<FlowSpan> & { readonly callee: KnownParty | null };

/** As if a few had gone well: what fails from its first request on is a fault too. */
export const PRESUMED = { count: 3, odd: 0 };
