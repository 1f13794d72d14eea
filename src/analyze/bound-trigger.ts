// SPDX-License-Identifier: Apache-2.0
import type { Binding } from '../domain/analysis.ts';
import type { UnixMs } from '../domain/clock.ts';
import { containerKey } from '../domain/entity.ts';
import type { Evidence, TriggerRef } from '../domain/evidence.ts';
import type { KnowledgeStore } from '../knowledge/store.ts';
import type { WindowSpec } from '../knowledge/windows/bucket-frame.ts';
import type { BoundDetector, Detector } from './detector.ts';

const MESSAGE_CHARS = 256;
/** A workload of which nothing is heard is looked at again after this time: there is nothing new to say. */
const SILENT_PAUSE_MS = 300_000;

/** A detector that could not be bound or has thrown; it has given no evidence where it failed. */
export interface DetectorFailure {
  readonly trigger: TriggerRef;
  readonly detector: string;
  /** What was thrown, cut to 256 characters. */
  readonly message: string;
  /** Failures of this trigger so far. */
  readonly count: number;
}

interface Target {
  readonly key: string;
  readonly podUid: string;
  readonly container: string;
}

interface Shard {
  readonly detector: BoundDetector;
  targets: readonly Target[];
  lookedAtMs: UnixMs;
}

const messageOf = (error: unknown): string =>
  (error instanceof Error ? error.message : String(error)).slice(0, MESSAGE_CHARS);

const windowOf = ({ resolutionMs, windowBuckets }: BoundDetector): WindowSpec => ({
  resolutionMs,
  windowBuckets,
});

const targetOf = (key: string): Target => {
  const slash = key.indexOf('/');
  return { key, podUid: key.slice(0, slash), container: key.slice(slash + 1) };
};

/**
 * One trigger of a policy at work: its detector, one instance for each workload. So replicas of one
 * workload are seen together, a round can pause between workloads to let requests in, and a detector
 * that throws loses the state of one workload only.
 */
export class BoundTrigger {
  readonly #detector: Detector | undefined;
  readonly #shards = new Map<string, Shard>();
  readonly #newest = new Map<string, Evidence>();
  /** What the detector asks for, the finest first; `null`: it could not be bound and never runs. */
  readonly windows: readonly [WindowSpec, ...WindowSpec[]] | null;
  readonly #intervalMs: number;
  #binding: Binding;
  #keys: ReadonlySet<string>;
  /** State of the store's objects by which the workloads were told apart; `null`: other keys since. */
  #assignedAt: number | null = null;
  #lastRunMs: UnixMs | null = null;
  #failures = 0;
  #lastFailure = '';

  constructor(binding: Binding, detector: Detector | undefined) {
    this.#binding = binding;
    this.#keys = new Set(binding.containers);
    this.#detector = detector;
    const probe = this.#bindDetector();
    this.windows = probe === null ? null : [windowOf(probe), ...(probe.furtherWindows ?? [])];
    this.#intervalMs = probe?.analysisIntervalMs ?? Number.POSITIVE_INFINITY;
  }

  /** Keys of the containers that the policy selects. */
  get containers(): ReadonlySet<string> {
    return this.#keys;
  }

  /** Attributes of spans that its detector reads. */
  get wantedAttributes(): readonly string[] {
    return this.#detector?.wantedAttributes ?? [];
  }

  /** True when a binding differs from this one in nothing but its containers. */
  isSameAs(binding: Binding): boolean {
    return (
      binding.detector === this.#binding.detector &&
      JSON.stringify(binding.params) === JSON.stringify(this.#binding.params)
    );
  }

  /** Takes other containers over and keeps the state of those that stay. */
  reselect(binding: Binding): void {
    const { containers } = binding;
    const before = this.#binding.containers;
    if (before.length === containers.length && before.every((key, at) => key === containers[at])) {
      return;
    }
    this.#binding = binding;
    this.#keys = new Set(containers);
    this.#assignedAt = null;
    for (const key of this.#newest.keys()) if (!this.#keys.has(key)) this.#newest.delete(key);
  }

  /** Forgets the evidence about a container whose life ended. */
  forget(key: string): void {
    this.#newest.delete(key);
  }

  /** Returns the newest evidence about a container, or `null`. */
  newest(key: string): Evidence | null {
    return this.#newest.get(key) ?? null;
  }

  /** Returns the failure to report, or `null` when there was none. */
  failure(): DetectorFailure | null {
    if (this.#failures === 0) return null;
    return {
      trigger: this.#binding.trigger,
      detector: this.#binding.detector,
      message: this.#lastFailure,
      count: this.#failures,
    };
  }

  /** Time in ms until the analysis interval has passed since the last round; 0 too when the clock was set back. */
  dueInMs(nowMs: UnixMs): number {
    if (this.windows === null) return Number.POSITIVE_INFINITY;
    if (this.#lastRunMs === null || nowMs < this.#lastRunMs) return 0;
    return Math.max(0, this.#lastRunMs + this.#intervalMs - nowMs);
  }

  /** When the round that is due should have ended: before the next one is. */
  deadlineMs(nowMs: UnixMs): UnixMs {
    const dueMs = Math.min(nowMs, (this.#lastRunMs ?? nowMs) + this.#intervalMs);
    return dueMs + this.#intervalMs;
  }

  /**
   * Runs one round, and pauses after every workload; the store may change in a pause. A detector that
   * throws loses its state for that workload and starts again in the next round.
   */
  *round(store: KnowledgeStore, nowMs: UnixMs): Generator<void, readonly Evidence[]> {
    const { windows } = this;
    if (windows === null) return [];
    this.#lastRunMs = nowMs;
    this.#assign(store);
    const found: Evidence[] = [];
    for (const [workload, shard] of this.#shards) {
      if (this.#isSilent(shard, store, nowMs)) continue;
      shard.lookedAtMs = nowMs;
      try {
        const evidence = shard.detector.detect(store.view(shard.targets, ...windows), nowMs);
        for (const each of evidence) if (this.#keep(each)) found.push(each);
      } catch (error) {
        this.#fail(error);
        this.#shards.delete(workload);
        this.#assignedAt = null;
      }
      yield;
    }
    return found;
  }

  /** True when no telemetry of a workload has come, and that was said of each of its containers a while ago. */
  #isSilent({ targets, lookedAtMs }: Shard, store: KnowledgeStore, nowMs: UnixMs): boolean {
    return (
      nowMs >= lookedAtMs &&
      nowMs - lookedAtMs < SILENT_PAUSE_MS &&
      targets.every((target) => this.#newest.has(target.key) && store.isSilent(target))
    );
  }

  #keep(evidence: Evidence): boolean {
    const { subject } = evidence;
    const key = containerKey(subject.pod.uid, subject.container);
    if (!this.#keys.has(key)) {
      this.#fail('evidence about a container that the policy does not select');
      return false;
    }
    this.#newest.set(key, evidence);
    return true;
  }

  /** Gives every workload that is there a detector of its own, and lets those of the others go. */
  #assign(store: KnowledgeStore): void {
    if (this.#assignedAt === store.objectChanges) return;
    this.#assignedAt = store.objectChanges;
    const groups = this.#byWorkload(store);
    for (const workload of this.#shards.keys()) {
      if (!groups.has(workload)) this.#shards.delete(workload);
    }
    for (const [workload, targets] of groups) {
      const shard = this.#shards.get(workload);
      const detector = shard === undefined ? this.#bindDetector() : null;
      if (shard !== undefined) shard.targets = targets;
      else if (detector !== null) {
        this.#shards.set(workload, { detector, targets, lookedAtMs: Number.NEGATIVE_INFINITY });
      }
    }
  }

  #byWorkload(store: KnowledgeStore): ReadonlyMap<string, readonly Target[]> {
    const groups = new Map<string, Target[]>();
    for (const key of this.#keys) {
      const target = targetOf(key);
      const facts = store.facts(target.podUid, target.container);
      if (facts === null) continue;
      const workload = facts.ref.workload?.uid ?? target.podUid;
      const group = groups.get(workload);
      if (group === undefined) groups.set(workload, [target]);
      else group.push(target);
    }
    return groups;
  }

  #bindDetector(): BoundDetector | null {
    if (this.#detector === undefined) {
      this.#fail(`there is no detector ${JSON.stringify(this.#binding.detector)}`);
      return null;
    }
    try {
      return this.#detector.bind(this.#binding.params, this.#binding.trigger);
    } catch (error) {
      this.#fail(error);
      return null;
    }
  }

  #fail(error: unknown): void {
    this.#failures += 1;
    this.#lastFailure = messageOf(error);
  }
}
