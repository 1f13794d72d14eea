// SPDX-License-Identifier: Apache-2.0

import type { OpenFault } from '../../base/domain/diagnosis/open-fault.ts';
import type { Evidence, TriggerRef } from '../../base/domain/evidence/evidence.ts';
import type { Binding } from '../../base/domain/messages/analysis.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Detector } from '../core/detector.ts';
import type { Use } from '../core/stores.ts';
import { selectWindows } from '../windows/selection.ts';
import { WindowStore } from '../windows/window-store.ts';
import { BoundTrigger } from './bound-trigger.ts';
import { DetectorInstances } from './detector-instances.ts';
import { DueRounds } from './due-rounds.ts';

const keyOf = ({ policyUid, trigger }: TriggerRef): string => JSON.stringify([policyUid, trigger]);

/** The triggers of all policies, and the schedule on which their detectors run. */
export class Triggers {
  readonly detectors: ReadonlyMap<string, Detector>;
  readonly instances = new DetectorInstances<BoundTrigger>();
  /** Span attributes that the bound detectors read. */
  wantedAttributes: readonly string[] = [];
  readonly #use: Use;
  readonly #due = new DueRounds();
  #bound = new Map<string, BoundTrigger>();
  #evidence = 0;

  constructor(detectors: readonly Detector[], use: Use) {
    this.detectors = new Map(detectors.map((detector) => [detector.id, detector]));
    this.#use = use;
  }

  /** Replaces all triggers. A trigger keeps its state if only its containers change. */
  bind(bindings: readonly Binding[], faults: readonly OpenFault[]): void {
    this.instances.recall(faults);
    const bound = new Map<string, BoundTrigger>();
    for (const binding of bindings) {
      const key = keyOf(binding.trigger);
      const present = this.#bound.get(key);
      if (present?.isSameAs(binding)) {
        present.reselect(binding);
        bound.set(key, present);
      } else {
        bound.set(
          key,
          new BoundTrigger(binding, this.detectors.get(binding.detector), this.instances),
        );
      }
    }
    for (const [key, trigger] of this.#bound) if (bound.get(key) !== trigger) trigger.unbind();
    this.#bound = bound;
    this.wantedAttributes = [...new Set(this.all().flatMap((each) => each.wantedAttributes))];
    this.#due.bind(this.all());
    this.#use(WindowStore).select(selectWindows(bound.values()));
  }

  all(): readonly BoundTrigger[] {
    return [...this.#bound.values()];
  }

  find(trigger: TriggerRef): BoundTrigger | undefined {
    return this.#bound.get(keyOf(trigger));
  }

  firing(): readonly Evidence[] {
    return this.all().flatMap((trigger) => trigger.firing());
  }

  dueInMs(nowMs: UnixMs): number {
    return this.#due.dueInMs(nowMs);
  }

  /**
   * Evaluates one workload for the trigger with the earliest deadline, so that a trigger with an interval of two
   * seconds does not wait for hundreds with ten. Every other step goes to the namespace that has waited longest
   * instead, so that an overloaded namespace cannot delay all others.
   * @returns the trigger's evidence, if this step ends its round
   */
  step(nowMs: UnixMs): readonly Evidence[] {
    const round = this.#due.next(nowMs);
    if (round === undefined) return [];
    round.steps ??= round.trigger.round(this.#use, nowMs);
    const step = round.steps.next();
    if (!step.done) return [];
    this.#due.end(round, nowMs);
    this.#evidence += step.value.length;
    return step.value;
  }

  counters() {
    return { bindings: this.#bound.size, rounds: this.#due.begun, evidence: this.#evidence };
  }
}
