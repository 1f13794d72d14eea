// SPDX-License-Identifier: Apache-2.0
/** Holds the evidence that the analysis and the other detectors produce, for the stages that follow. */

import { type Evidence, isReportOnly, subjectKey } from '../../../base/domain/evidence/evidence.ts';
import { sharingParts } from '../../../base/domain/runtime/shared-parts.ts';

/** What a policy watches. Evidence about anything else is outdated. */
export interface WatchedSubjects {
  /** Keys of containers and workloads (see `subjectKey`). */
  readonly subjects: ReadonlySet<string>;
  /** Uids of the workloads that are scaled to zero. Only evidence about that scaling is kept for them. */
  readonly stopped?: ReadonlySet<string>;
  readonly triggers: ReadonlySet<string>;
}

/** The evidence of one policy, with one row for each trigger and container. */
interface PolicyEvidence {
  readonly rows: Map<string, Evidence>;
  readonly firing: Map<string, Evidence>;
  version: number;
}

/**
 * The newest evidence of each trigger about each container. Every replica keeps it, so that a new leader need not wait
 * for the next round. Its size is bounded by the number of watched containers.
 */
export class EvidenceStore {
  /** The uids of the workloads with a route whose requests all fail. `Availability` renews them in each round. */
  failingEntirely: ReadonlySet<string> = new Set();
  readonly #byPolicy = new Map<string, PolicyEvidence>();
  /** `null` until the first call of `retain`. All evidence is accepted until then. */
  #watched: ReadonlyMap<string, WatchedSubjects> | null = null;

  /** Stores the evidence of one analysis round. */
  add(evidence: readonly Evidence[]): void {
    let last: Evidence | undefined;
    for (const incoming of evidence) {
      if (!this.#isWatched(incoming)) {
        this.#drop(incoming);
        continue;
      }
      const { policyUid, trigger } = incoming.trigger;
      const stored = this.#byPolicy.getOrInsert(policyUid, {
        rows: new Map(),
        firing: new Map(),
        version: 0,
      });
      const row = `${trigger}/${subjectKey(incoming)}`;
      // To save memory, equal parts are shared with the row's previous evidence, or else with its neighbour.
      const compacted = sharingParts(stored.rows.get(row) ?? last, incoming);
      last = compacted;
      stored.rows.set(row, compacted);
      if (compacted.firing) stored.firing.set(row, compacted);
      else stored.firing.delete(row);
      stored.version += 1;
    }
  }

  /** Drops the policies, triggers and containers that are no longer watched, and ignores later evidence about them. */
  retain(watched: ReadonlyMap<string, WatchedSubjects>): void {
    const before = this.#watched;
    this.#watched = watched;
    for (const [policyUid, stored] of this.#byPolicy) {
      if (!watched.has(policyUid)) {
        this.#byPolicy.delete(policyUid);
        continue;
      }
      // The same object as last time: what the policy watches has not changed.
      if (before?.get(policyUid) === watched.get(policyUid)) continue;
      for (const evidence of stored.rows.values())
        if (!this.#isWatched(evidence)) this.#drop(evidence);
    }
  }

  /** Newest evidence of a policy, or of all, one row per trigger and container. */
  of(policyUid?: string): readonly Evidence[] {
    const byPolicy =
      policyUid === undefined ? this.#byPolicy.values() : [this.#byPolicy.get(policyUid)];
    return [...byPolicy].flatMap((stored) => [...(stored?.rows.values() ?? [])]);
  }

  /** Returns the firing evidence of a policy, without what is only reported. */
  firing(policyUid: string): readonly Evidence[] {
    return this.#firing(policyUid).filter((each) => !isReportOnly(each));
  }

  /** Returns the rest of it. */
  onlyReported(policyUid: string): readonly Evidence[] {
    return this.#firing(policyUid).filter(isReportOnly);
  }

  #firing(policyUid: string): readonly Evidence[] {
    return [...(this.#byPolicy.get(policyUid)?.firing.values() ?? [])];
  }

  /** Returns whether any trigger of a policy fires. */
  isFiring(policyUid: string): boolean {
    return (this.#byPolicy.get(policyUid)?.firing.size ?? 0) > 0;
  }

  /** A number that changes whenever the evidence of a policy does. */
  versionOf(policyUid: string): number {
    return this.#byPolicy.get(policyUid)?.version ?? 0;
  }

  /** Newest evidence of a trigger about one subject; `null`: none. */
  get(policyUid: string, trigger: string, key: string): Evidence | null {
    return this.#byPolicy.get(policyUid)?.rows.get(`${trigger}/${key}`) ?? null;
  }

  #drop(evidence: Evidence): void {
    const stored = this.#byPolicy.get(evidence.trigger.policyUid);
    const row = `${evidence.trigger.trigger}/${subjectKey(evidence)}`;
    if (!stored?.rows.delete(row)) return;
    stored.firing.delete(row);
    stored.version += 1;
  }

  #isWatched(evidence: Evidence): boolean {
    if (this.#watched === null) return true;
    const { policyUid, trigger } = evidence.trigger;
    const watched = this.#watched.get(policyUid);
    if (!watched?.triggers.has(trigger)) return false;
    const key = subjectKey(evidence);
    return (
      watched.subjects.has(key) ||
      (evidence.outage?.reason === 'ScaledToZero' && watched.stopped?.has(key) === true)
    );
  }
}
