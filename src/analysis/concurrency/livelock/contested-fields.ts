// SPDX-License-Identifier: Apache-2.0

import type { FieldRevert } from '../../../base/domain/evidence/livelock.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';

/** How long a revert is remembered. Must allow for tools that reconcile only every ten minutes. */
export const REVERT_MEMORY_MS = 1_800_000;
const MAX_TIMES = 8;

/** A field in which the same two managers have undone each other's writes. */
export interface ContestedField {
  readonly newest: FieldRevert;
  readonly sinceMs: UnixMs;
  readonly reverts: number;
  /** Times of the last few reverts, oldest first. */
  readonly timesMs: readonly UnixMs[];
}

const managersOf = ({ undone, restored }: FieldRevert): string =>
  JSON.stringify([undone.manager, restored.manager].sort());

/** The recent reverts in the fields of each workload. Most workloads have none. */
export class ContestedFields {
  readonly #workloads = new Map<string, Map<string, ContestedField>>();
  #arrived: readonly FieldRevert[] = [];

  /** Reverts carry no timestamp, so they get the time of the next {@link expire}. */
  add(reverts: readonly FieldRevert[]): void {
    this.#arrived = this.#arrived.concat(reverts);
  }

  of(workloadUid: string): readonly ContestedField[] {
    return [...(this.#workloads.get(workloadUid)?.values() ?? [])];
  }

  expire(nowMs: UnixMs): void {
    for (const [uid, fields] of this.#workloads) {
      for (const [field, { timesMs }] of fields)
        if (nowMs - (timesMs.at(-1) ?? 0) > REVERT_MEMORY_MS) fields.delete(field);
      if (fields.size === 0) this.#workloads.delete(uid);
    }
    for (const revert of this.#arrived) this.#note(revert, nowMs);
    this.#arrived = [];
  }

  #note(newest: FieldRevert, nowMs: UnixMs): void {
    const fields = this.#workloads.getOrInsert(newest.workloadUid, new Map());
    const known = fields.get(newest.field);
    const same = known && managersOf(known.newest) === managersOf(newest) ? known : undefined;
    fields.set(newest.field, {
      newest,
      sinceMs: same?.sinceMs ?? nowMs,
      reverts: (same?.reverts ?? 0) + 1,
      timesMs: [...(same?.timesMs ?? []), nowMs].slice(-MAX_TIMES),
    });
  }
}
