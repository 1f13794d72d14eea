// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/clock.ts';
import type { OpenFault } from '../../base/domain/open-fault.ts';
import type { BoundDetector } from '../core/detector.ts';

/** One detector at work on one workload, for all who ask the same of it. */
export interface Shard<Asker> {
  /** Detector, parameters and workload. */
  readonly question: string;
  readonly workload: { readonly uid: string; readonly namespace: string };
  readonly detector: BoundDetector;
  /** The first of them that selects the workload runs the detector, for all. */
  readonly askers: Set<Asker>;
  lookedAtMs: UnixMs;
}

/** The shards of all triggers. One lives as long as anybody asks, so a new policy inherits what was learned. */
export class Shards<Asker> {
  readonly #byQuestion = new Map<string, Set<Shard<Asker>>>();
  #faults: ReadonlyMap<string, readonly OpenFault[]> = new Map();

  /** Called with each new detector before it runs. */
  onOpen: (question: string, detector: BoundDetector) => void = () => {};

  /** Replaces the faults that open Incidents record. */
  recall(faults: readonly OpenFault[]): void {
    this.#faults = Map.groupBy(faults, ({ workloadUid }) => workloadUid);
  }

  /** Whichever policy opened the Incident: the detector that several share runs once. */
  faultsOf(workloadUid: string): readonly OpenFault[] {
    return this.#faults.get(workloadUid) ?? [];
  }

  /** There are several where policies select different containers of the workload. */
  of(question: string): readonly Shard<Asker>[] {
    return [...(this.#byQuestion.get(question) ?? [])];
  }

  all(): readonly Shard<Asker>[] {
    return [...this.#byQuestion.values()].flatMap((each) => [...each]);
  }

  open(
    question: string,
    workload: Shard<Asker>['workload'],
    detector: BoundDetector,
  ): Shard<Asker> {
    this.onOpen(question, detector);
    const shard: Shard<Asker> = {
      question,
      workload,
      detector,
      askers: new Set(),
      lookedAtMs: Number.NEGATIVE_INFINITY,
    };
    this.#byQuestion.set(question, new Set([...this.of(question), shard]));
    return shard;
  }

  leave(shard: Shard<Asker>, asker: Asker): void {
    shard.askers.delete(asker);
    if (shard.askers.size > 0) return;
    const all = this.#byQuestion.get(shard.question);
    all?.delete(shard);
    if (all?.size === 0) this.#byQuestion.delete(shard.question);
  }
}
