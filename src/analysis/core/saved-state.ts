// SPDX-License-Identifier: Apache-2.0
/**
 * A module's part of the checkpoint: lines of JSON that do not depend on each other, so that any can be left out.
 * Other versions ignore kinds and fields that they do not know. A change that they would misread needs a new `FORMAT`
 * in `checkpoint/format.ts`.
 */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** When the checkpoint is full, lines of the last priorities are left out. */
export const PRIORITIES = ['fault', 'baseline', 'samples'] as const;

export interface SavedLine {
  /** Namespaces share the size of the checkpoint evenly. */
  readonly namespace: string;
  readonly priority: (typeof PRIORITIES)[number];
  /** Called when the line is written, which may be many batches later. Undefined: nothing to save. */
  data(): object | undefined;
}

export interface SavedState {
  /** Identifies the module's lines. It must never change after a release. */
  readonly kind: string;
  /** Passed to `JSON.stringify`. */
  readonly replacer?: (key: string, value: unknown) => unknown;
  lines(nowMs: UnixMs): readonly SavedLine[];
  /** @throws if the data is invalid. Validate it: it comes from outside the process. */
  restore(data: unknown, nowMs: UnixMs): void;
}
