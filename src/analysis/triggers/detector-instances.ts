// SPDX-License-Identifier: Apache-2.0

import type { OpenFault } from '../../base/domain/diagnosis/open-fault.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { BoundDetector } from '../core/detector.ts';

/** One detector on one workload, shared by all triggers with the same parameters. */
export interface DetectorInstance<Subscriber> {
  /** Detector, parameters and workload. */
  readonly instanceKey: string;
  readonly workload: { readonly uid: string; readonly namespace: string };
  readonly detector: BoundDetector;
  /** The first subscriber that selects the workload runs the detector for all. */
  readonly subscribers: Set<Subscriber>;
  evaluatedAtMs: UnixMs;
}

/** An instance lives as long as any trigger subscribes to it, so a new policy inherits what it has learned. */
export class DetectorInstances<Subscriber> {
  readonly #byKey = new Map<string, Set<DetectorInstance<Subscriber>>>();
  #faults: ReadonlyMap<string, readonly OpenFault[]> = new Map();

  /** Called with each new detector before it runs. */
  onOpen: (instanceKey: string, detector: BoundDetector) => void = () => {};

  /** Replaces the faults that open Incidents record. */
  recall(faults: readonly OpenFault[]): void {
    this.#faults = Map.groupBy(faults, ({ workloadUid }) => workloadUid);
  }

  /** Includes the Incidents of all policies, because a shared detector runs only once. */
  faultsOf(workloadUid: string): readonly OpenFault[] {
    return this.#faults.get(workloadUid) ?? [];
  }

  /** There are several if policies select different containers of the workload. */
  of(instanceKey: string): readonly DetectorInstance<Subscriber>[] {
    return [...(this.#byKey.get(instanceKey) ?? [])];
  }

  all(): readonly DetectorInstance<Subscriber>[] {
    return [...this.#byKey.values()].flatMap((each) => [...each]);
  }

  open(
    instanceKey: string,
    workload: DetectorInstance<Subscriber>['workload'],
    detector: BoundDetector,
  ): DetectorInstance<Subscriber> {
    this.onOpen(instanceKey, detector);
    const instance: DetectorInstance<Subscriber> = {
      instanceKey,
      workload,
      detector,
      subscribers: new Set(),
      evaluatedAtMs: Number.NEGATIVE_INFINITY,
    };
    this.#byKey.set(instanceKey, new Set([...this.of(instanceKey), instance]));
    return instance;
  }

  leave(instance: DetectorInstance<Subscriber>, subscriber: Subscriber): void {
    instance.subscribers.delete(subscriber);
    if (instance.subscribers.size > 0) return;
    const all = this.#byKey.get(instance.instanceKey);
    all?.delete(instance);
    if (all?.size === 0) this.#byKey.delete(instance.instanceKey);
  }
}
