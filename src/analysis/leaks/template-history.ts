// SPDX-License-Identifier: Apache-2.0

import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import { setNewest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** What happened to one run is evidence about the runs that start within this time, so that an accident is forgotten. */
const RELEVANT_MS = 24 * 3_600_000;
/** Entries for one workload: its containers, in the templates of a rollout. */
const MAX_ENTRIES = 16;

type Subject = Pick<ContainerFacts, 'ref' | 'templateHash' | 'startedAtMs'>;

const keyOf = ({ ref, templateHash }: Subject): string => `${templateHash}/${ref.container}`;

/** The newest event of one kind, for each container of each pod template of a workload. */
export class TemplateHistory<T> {
  readonly #entries = new Map<string, { readonly value: T; readonly atMs: UnixMs }>();

  /** Records an event, unless a later one is known. */
  note(facts: Subject, value: T, atMs: UnixMs): void {
    const key = keyOf(facts);
    if (atMs <= (this.#entries.get(key)?.atMs ?? Number.NEGATIVE_INFINITY)) return;
    setNewest(this.#entries, key, { value, atMs }, MAX_ENTRIES);
  }

  /** Returns the event that is evidence about a run; `null` if there is none. */
  of(facts: Subject): T | null {
    const entry = this.#entries.size === 0 ? undefined : this.#entries.get(keyOf(facts));
    return entry !== undefined && (facts.startedAtMs ?? 0) - entry.atMs < RELEVANT_MS
      ? entry.value
      : null;
  }
}
