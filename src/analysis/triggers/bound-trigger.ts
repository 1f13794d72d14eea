// SPDX-License-Identifier: Apache-2.0

import type { Binding } from '../../base/domain/analysis.ts';
import type { UnixMs } from '../../base/domain/clock.ts';
import { containerKey } from '../../base/domain/entity.ts';
import { type Evidence, subjectKey, type TriggerRef } from '../../base/domain/evidence.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import type { BoundDetector, Detector } from '../core/detector.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import type { KnowledgeView } from '../core/view.ts';
import { LiveView } from '../windows/live-view.ts';
import { WindowStore } from '../windows/window-store.ts';
import { ABSENCE_MS } from '../workloads/workload-store.ts';
import { type Shard, Shards } from './detector-instances.ts';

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

type Targets = ReadonlyMap<string, readonly Target[]>;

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
 * that throws loses the state of one workload only. Triggers with the same question share those instances.
 */
export class BoundTrigger {
  readonly #detector: Detector | undefined;
  readonly #shards = new Map<string, Shard<BoundTrigger>>();
  readonly #shared: Shards<BoundTrigger>;
  /** By `subjectKey`. */
  readonly #newest = new Map<string, Evidence>();
  /** What the detector asks for, the finest first; `null`: it could not be bound and never runs. */
  readonly windows: readonly [WindowSpec, ...WindowSpec[]] | null;
  readonly #intervalMs: number;
  #binding: Binding;
  #keys: ReadonlySet<string>;
  /** State of the store's objects by which the workloads were told apart; `null`: other keys since. */
  #assignedAt: number | null = null;
  /** The selected containers by workload, as of its last round. */
  #targets: Targets = new Map();
  #lastRunMs: UnixMs | null = null;
  #failures = 0;
  #lastFailure = '';

  constructor(
    binding: Binding,
    detector: Detector | undefined,
    shared = new Shards<BoundTrigger>(),
  ) {
    this.#shared = shared;
    this.#binding = binding;
    this.#keys = new Set(binding.containers);
    this.#detector = detector;
    const probe = this.#bindDetector();
    this.windows = probe === null ? null : [windowOf(probe), ...(probe.furtherWindows ?? [])];
    this.#intervalMs = probe?.analysisIntervalMs ?? Number.POSITIVE_INFINITY;
  }

  get detectorId(): string {
    return this.#binding.detector;
  }

  /** Where its policy is at work. */
  get namespace(): string {
    return this.#binding.trigger.policyNamespace;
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
    for (const [key, { symptom }] of this.#newest) {
      if (symptom === undefined && !this.#keys.has(key)) this.#newest.delete(key);
    }
  }

  /** Ends it; those who ask the same keep its detectors. */
  unbind(): void {
    for (const workload of this.#shards.keys()) this.#leave(workload);
  }

  /** Returns its newest evidence about each subject. */
  evidence(): readonly Evidence[] {
    return [...this.#newest.values()];
  }

  /** Returns its newest evidence that fires. */
  firing(): readonly Evidence[] {
    return this.evidence().filter(({ firing }) => firing);
  }

  /** Lists the UID of each workload that it watches, and whether it has enough data to evaluate that. */
  *workloads(): Generator<readonly [uid: string, isEvaluated: boolean]> {
    const isKnown = (key: string): boolean =>
      (this.#newest.get(key)?.classification ?? 'unknown') !== 'unknown';
    for (const [uid, targets] of this.#targets)
      yield [uid, isKnown(uid) || targets.some(({ key }) => isKnown(key))];
  }

  /** Forgets the evidence about a container whose life ended. */
  forget(key: string): void {
    this.#newest.delete(key);
  }

  /** Returns the newest evidence by its `subjectKey`, or `null`. */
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
  *round(use: Use, nowMs: UnixMs): Generator<void, readonly Evidence[]> {
    const { windows } = this;
    if (windows === null) return [];
    this.#lastRunMs = nowMs;
    const store = use(WindowStore);
    this.#assign(use(PodDirectory));
    this.#release(nowMs);
    const found: (readonly [BoundTrigger, Evidence])[] = [];
    for (const [workload, targets] of this.#targets) {
      found.push(...this.#join(workload, targets).map((each) => [this, each] as const));
      const shard = this.#shards.get(workload);
      if (shard === undefined || this.#runnerOf(shard, workload) !== this) continue;
      if (this.#isSilent(shard, targets, store, nowMs)) continue;
      shard.lookedAtMs = nowMs;
      found.push(
        ...this.#detect(shard, workload, new LiveView(windows, store.sources(targets), use)),
      );
      yield;
    }
    // One that has no shard was unbound during the round.
    return found.filter(([asker]) => asker.#shards.size > 0).map(([, evidence]) => evidence);
  }

  /** Runs a detector, and gives what it found once for each who asks. */
  #detect(
    { detector, askers, lookedAtMs }: Shard<BoundTrigger>,
    workload: string,
    view: KnowledgeView,
  ): readonly (readonly [BoundTrigger, Evidence])[] {
    try {
      const faults = this.#shared.faultsOf(workload);
      return detector.detect(view, lookedAtMs, faults).flatMap((evidence) => {
        const key = containerKey(evidence.subject.pod.uid, evidence.subject.container);
        if (!this.#keys.has(key)) {
          this.#fail('evidence about a container that the policy does not select');
        }
        const selecting = [...askers].filter((asker) => asker.#keys.has(key));
        return selecting.map((asker) => [asker, asker.#keep(evidence)] as const);
      });
    } catch (error) {
      for (const asker of askers) {
        asker.#fail(error);
        asker.#leave(workload);
      }
      return [];
    }
  }

  /** True when no telemetry of a workload has come, and that was said of each of its containers a while ago. */
  #isSilent(
    { lookedAtMs }: Shard<BoundTrigger>,
    targets: readonly Target[],
    store: WindowStore,
    nowMs: UnixMs,
  ): boolean {
    return (
      nowMs >= lookedAtMs &&
      nowMs - lookedAtMs < SILENT_PAUSE_MS &&
      targets.every((target) => this.#newest.has(target.key) && store.isSilent(target))
    );
  }

  #keep(evidence: Evidence): Evidence {
    const { trigger } = this.#binding;
    const own = evidence.trigger === trigger ? evidence : { ...evidence, trigger };
    this.#newest.set(subjectKey(own), own);
    return own;
  }

  #runnerOf({ askers }: Shard<BoundTrigger>, workload: string): BoundTrigger | undefined {
    return [...askers].find((asker) => asker.#targets.has(workload));
  }

  /** Finds a workload its shard, another's if that sees the same containers. @returns what that had found */
  #join(workload: string, targets: readonly Target[]): readonly Evidence[] {
    const fits = (shard: Shard<BoundTrigger>): boolean => {
      const runner = this.#runnerOf(shard, workload) ?? this;
      // By the keys of now: pods may have changed since the round began.
      if (runner === this) return true;
      const keys = [...targets, ...(runner.#targets.get(workload) ?? [])].map(({ key }) => key);
      const hasLetGo = !keys.some((key) => runner.#keys.has(key));
      return hasLetGo || keys.every((key) => runner.#keys.has(key) === this.#keys.has(key));
    };
    const own = this.#shards.get(workload);
    if (own !== undefined && fits(own)) return [];
    this.#leave(workload);
    const question = JSON.stringify([this.#binding.detector, this.#binding.params, workload]);
    const shard = this.#shared.of(question).find(fits) ?? this.#open(question, workload);
    if (shard === null) return [];
    const runner = this.#runnerOf(shard, workload);
    shard.askers.add(this);
    this.#shards.set(workload, shard);
    return [workload, ...targets.map(({ key }) => key)]
      .flatMap((key) => runner?.newest(key) ?? [])
      .map((evidence) => this.#keep(evidence));
  }

  #open(question: string, uid: string): Shard<BoundTrigger> | null {
    const detector = this.#bindDetector();
    return detector === null
      ? null
      : this.#shared.open(question, { uid, namespace: this.namespace }, detector);
  }

  #leave(workload: string): void {
    const shard = this.#shards.get(workload);
    if (shard !== undefined) this.#shared.leave(shard, this);
    this.#shards.delete(workload);
    this.#newest.delete(workload);
  }

  /** Lets the detectors of absent workloads go; those of whole workloads wait a while for new pods. */
  #release(nowMs: UnixMs): void {
    for (const [workload, { lookedAtMs }] of this.#shards) {
      if (this.#targets.has(workload)) continue;
      this.#newest.delete(workload);
      const waits = this.#detector?.isOfWorkloads === true && nowMs - lookedAtMs < ABSENCE_MS;
      if (!waits) this.#leave(workload);
    }
  }

  #assign(pods: PodDirectory): void {
    if (this.#assignedAt !== pods.generation) this.#targets = this.#byWorkload(pods);
    this.#assignedAt = pods.generation;
  }

  #byWorkload(pods: PodDirectory): Targets {
    const groups = new Map<string, Target[]>();
    for (const key of this.#keys) {
      const target = targetOf(key);
      const facts = pods.facts(target.podUid, target.container);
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
      this.#fail(`unknown detector ${JSON.stringify(this.#binding.detector)}`);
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
