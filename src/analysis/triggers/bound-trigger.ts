// SPDX-License-Identifier: Apache-2.0

import { containerKey } from '../../base/domain/cluster/entity.ts';
import {
  type Evidence,
  isReportOnly,
  subjectKey,
  type TriggerRef,
} from '../../base/domain/evidence/evidence.ts';
import type { Binding } from '../../base/domain/messages/analysis.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import type { BoundDetector, Detector } from '../core/detector.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import type { DetectorView } from '../core/view.ts';
import { LiveView } from '../windows/live-view.ts';
import { WindowStore } from '../windows/window-store.ts';
import { ABSENCE_MS } from '../workloads/workload-store.ts';
import { type DetectorInstance, DetectorInstances } from './detector-instances.ts';
import { SeriesSources } from './series-sources.ts';

const MESSAGE_CHARS = 256;
/** A workload without telemetry is evaluated only this often, since the result cannot change. */
const SILENT_PAUSE_MS = 300_000;

/** A detector that could not be bound, or threw. The failed evaluation gave no evidence. */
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
 * Runs one trigger of a policy, with one detector instance for each workload. So the replicas of a workload are
 * evaluated together, a round can pause between workloads for ingestion, and a detector that throws loses the state of
 * only one workload. Triggers with the same detector and parameters share instances.
 */
export class BoundTrigger {
  readonly #detector: Detector | undefined;
  readonly #instances = new Map<string, DetectorInstance<BoundTrigger>>();
  readonly #shared: DetectorInstances<BoundTrigger>;
  /** By `subjectKey`. */
  readonly #newest = new Map<string, Evidence>();
  /** The windows that the detector needs, the finest first; `null`: it could not be bound and never runs. */
  readonly windows: readonly [WindowSpec, ...WindowSpec[]] | null;
  readonly #intervalMs: number;
  #binding: Binding;
  #keys: ReadonlySet<string>;
  /** The generation of the pod directory from which `#targets` was built; `null`: the selection has changed. */
  #assignedAt: number | null = null;
  /** The selected containers by workload, as of its last round. */
  #targets: Targets = new Map();
  #lastRunMs: UnixMs | null = null;
  #failures = 0;
  #lastFailure = '';

  constructor(
    binding: Binding,
    detector: Detector | undefined,
    shared = new DetectorInstances<BoundTrigger>(),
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

  /** The namespace of the policy. */
  get namespace(): string {
    return this.#binding.trigger.policyNamespace;
  }

  /** Keys of the containers that the policy selects. */
  get containers(): ReadonlySet<string> {
    return this.#keys;
  }

  get wantedAttributes(): readonly string[] {
    return this.#detector?.wantedAttributes ?? [];
  }

  /** Whether a binding is the same except for its containers. */
  isSameAs(binding: Binding): boolean {
    return (
      binding.detector === this.#binding.detector &&
      JSON.stringify(binding.params) === JSON.stringify(this.#binding.params)
    );
  }

  /** Replaces the selected containers, and keeps the state of those that stay. */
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

  /** Detector instances that other triggers share are kept. */
  unbind(): void {
    for (const workload of this.#instances.keys()) this.#leave(workload);
  }

  evidence(): readonly Evidence[] {
    return [...this.#newest.values()];
  }

  /** Leaves out what is only reported. */
  firing(): readonly Evidence[] {
    return this.evidence().filter((each) => each.firing && !isReportOnly(each));
  }

  /** Lists the uid of each watched workload, and whether there is enough data to evaluate it. */
  *workloads(): Generator<readonly [uid: string, isEvaluated: boolean]> {
    const isKnown = (key: string): boolean =>
      (this.#newest.get(key)?.classification ?? 'unknown') !== 'unknown';
    for (const [uid, targets] of this.#targets)
      yield [uid, isKnown(uid) || targets.some(({ key }) => isKnown(key))];
  }

  /** Drops the evidence about a container whose run has ended. */
  forget(key: string): void {
    this.#newest.delete(key);
  }

  /** @param key a `subjectKey` */
  newest(key: string): Evidence | null {
    return this.#newest.get(key) ?? null;
  }

  failure(): DetectorFailure | null {
    if (this.#failures === 0) return null;
    return {
      trigger: this.#binding.trigger,
      detector: this.#binding.detector,
      message: this.#lastFailure,
      count: this.#failures,
    };
  }

  /** Time until the next round is due; also 0 if the clock was set back. */
  dueInMs(nowMs: UnixMs): number {
    if (this.windows === null) return Number.POSITIVE_INFINITY;
    if (this.#lastRunMs === null || nowMs < this.#lastRunMs) return 0;
    return Math.max(0, this.#lastRunMs + this.#intervalMs - nowMs);
  }

  /** A round should end before the next one is due. */
  deadlineMs(nowMs: UnixMs): UnixMs {
    const dueMs = Math.min(nowMs, (this.#lastRunMs ?? nowMs) + this.#intervalMs);
    return dueMs + this.#intervalMs;
  }

  /**
   * Runs one round, and yields after each workload; the stores may change meanwhile. A detector that throws loses its
   * state for that workload, and starts again in the next round.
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
      const instance = this.#instances.get(workload);
      if (instance === undefined || this.#runnerOf(instance, workload) !== this) continue;
      if (this.#isSilent(instance, targets, store, nowMs)) continue;
      instance.evaluatedAtMs = nowMs;
      found.push(
        ...this.#detect(instance, workload, new LiveView(windows, store.sources(targets), use)),
      );
      yield;
    }
    // A trigger without instances was unbound during the round.
    return found
      .filter(([subscriber]) => subscriber.#instances.size > 0)
      .map(([, evidence]) => evidence);
  }

  /** Runs a detector, and returns its evidence once for each subscribed trigger. */
  #detect(
    { detector, subscribers, evaluatedAtMs }: DetectorInstance<BoundTrigger>,
    workload: string,
    view: DetectorView,
  ): readonly (readonly [BoundTrigger, Evidence])[] {
    try {
      const faults = this.#shared.faultsOf(workload);
      return detector.detect(view, evaluatedAtMs, faults).flatMap((found) => {
        const evidence = view.use(SeriesSources).mark(found);
        const key = containerKey(evidence.subject.pod.uid, evidence.subject.container);
        if (!this.#keys.has(key)) {
          this.#fail('evidence about a container that the policy does not select');
        }
        const selecting = [...subscribers].filter((subscriber) => subscriber.#keys.has(key));
        return selecting.map((subscriber) => [subscriber, subscriber.#keep(evidence)] as const);
      });
    } catch (error) {
      for (const subscriber of subscribers) {
        subscriber.#fail(error);
        subscriber.#leave(workload);
      }
      return [];
    }
  }

  /** Whether a workload has no telemetry, and recent evidence already says so for each of its containers. */
  #isSilent(
    { evaluatedAtMs }: DetectorInstance<BoundTrigger>,
    targets: readonly Target[],
    store: WindowStore,
    nowMs: UnixMs,
  ): boolean {
    return (
      nowMs >= evaluatedAtMs &&
      nowMs - evaluatedAtMs < SILENT_PAUSE_MS &&
      targets.every((target) => this.#newest.has(target.key) && store.isSilent(target))
    );
  }

  #keep(evidence: Evidence): Evidence {
    const { trigger } = this.#binding;
    const own = evidence.trigger === trigger ? evidence : { ...evidence, trigger };
    this.#newest.set(subjectKey(own), own);
    return own;
  }

  #runnerOf(
    { subscribers }: DetectorInstance<BoundTrigger>,
    workload: string,
  ): BoundTrigger | undefined {
    return [...subscribers].find((subscriber) => subscriber.#targets.has(workload));
  }

  /** Attaches a detector instance, another trigger's if that selects the same containers. Returns its evidence. */
  #join(workload: string, targets: readonly Target[]): readonly Evidence[] {
    const fits = (instance: DetectorInstance<BoundTrigger>): boolean => {
      const runner = this.#runnerOf(instance, workload) ?? this;
      // Compare the current keys: pods may have changed since the round began.
      if (runner === this) return true;
      const keys = [...targets, ...(runner.#targets.get(workload) ?? [])].map(({ key }) => key);
      const hasDeselected = !keys.some((key) => runner.#keys.has(key));
      return hasDeselected || keys.every((key) => runner.#keys.has(key) === this.#keys.has(key));
    };
    const own = this.#instances.get(workload);
    if (own !== undefined && fits(own)) return [];
    this.#leave(workload);
    const instanceKey = JSON.stringify([this.#binding.detector, this.#binding.params, workload]);
    const instance = this.#shared.of(instanceKey).find(fits) ?? this.#open(instanceKey, workload);
    if (instance === null) return [];
    const runner = this.#runnerOf(instance, workload);
    instance.subscribers.add(this);
    this.#instances.set(workload, instance);
    return [workload, ...targets.map(({ key }) => key)]
      .flatMap((key) => runner?.newest(key) ?? [])
      .map((evidence) => this.#keep(evidence));
  }

  #open(instanceKey: string, uid: string): DetectorInstance<BoundTrigger> | null {
    const detector = this.#bindDetector();
    return detector === null
      ? null
      : this.#shared.open(instanceKey, { uid, namespace: this.namespace }, detector);
  }

  #leave(workload: string): void {
    const instance = this.#instances.get(workload);
    if (instance !== undefined) this.#shared.leave(instance, this);
    this.#instances.delete(workload);
    this.#newest.delete(workload);
  }

  /** Releases the detectors of absent workloads. Detectors of whole workloads wait a while for new pods. */
  #release(nowMs: UnixMs): void {
    for (const [workload, { evaluatedAtMs }] of this.#instances) {
      if (this.#targets.has(workload)) continue;
      this.#newest.delete(workload);
      const waits =
        this.#detector?.evaluatesWorkloads === true && nowMs - evaluatedAtMs < ABSENCE_MS;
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
      groups.getOrInsert(workload, []).push(target);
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
