// SPDX-License-Identifier: Apache-2.0
import type { FieldRevert } from '../../base/domain/evidence/livelock.ts';
import { writesIn, writtenFieldsOf } from '../objects/written-fields.ts';

interface Followed {
  readonly summary: string;
  /** For each field that has changed hands, its value before its present writer took it. */
  readonly before?: ReadonlyMap<string, string>;
}

/**
 * Finds the writes in a watch that undo those of another field manager. It takes a watch: `managedFields` names only
 * the last writer, and gives no time for a write through `/scale`.
 */
export class FieldReverts {
  readonly #workloads = new Map<string, Followed>();
  #found: FieldRevert[] = [];

  /** Takes the next version of a workload. */
  see(workloadUid: string, raw: object): void {
    const summary = writtenFieldsOf(raw);
    const last = this.#workloads.get(workloadUid);
    if (last?.summary === summary) return;
    const before = last && this.#compare(workloadUid, last, summary);
    this.#workloads.set(workloadUid, before?.size ? { summary, before } : { summary });
  }

  #compare(workloadUid: string, last: Followed, summary: string): Followed['before'] {
    const previous = writesIn(last.summary);
    const before = new Map<string, string>();
    for (const [field, restored] of writesIn(summary)) {
      const undone = previous.get(field);
      const earlier = last.before?.get(field);
      if (undone === undefined) continue;
      const changesHands = undone.value !== restored.value && undone.manager !== restored.manager;
      const kept = changesHands ? undone.value : earlier;
      if (kept !== undefined) before.set(field, kept);
      if (changesHands && restored.value === earlier && undone.manager && restored.manager)
        this.#found.push({ workloadUid, field, undone, restored });
    }
    return before;
  }

  forget(workloadUid: string): void {
    this.#workloads.delete(workloadUid);
  }

  /** Returns the reverts since the last call, oldest first. */
  take(): readonly FieldRevert[] {
    const found = this.#found;
    this.#found = [];
    return found;
  }
}
