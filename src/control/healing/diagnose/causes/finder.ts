// SPDX-License-Identifier: Apache-2.0
/** Gathers what the checks read, and runs those that come before the grouping. */

import type { Cause } from '../../../../base/domain/cause.ts';
import type { CluesOf, Investigation } from '../../../../base/domain/clue.ts';
import { type Disturbance, isRootOf, isSure } from '../../../../base/domain/disturbance.ts';
import {
  beganAtMs,
  type Evidence,
  isReportedByCallers,
  subjectKey,
} from '../../../../base/domain/evidence.ts';
import { isShared } from '../../../../base/domain/fault.ts';
import type { Plan } from '../../../../base/domain/healing.ts';
import type { HealingPorts } from '../../ports.ts';
import type { ChangeTracker } from '../changes/tracker.ts';
import type { Fault } from '../faults/cases.ts';
import { isNodeLoss, isOutage } from '../faults/outages.ts';
import type { LimitFinder } from '../limits/finder.ts';
import { checkIdentity, checkMeasured, checkSlowness } from './checks.ts';
import type { Measured } from './measured.ts';
import { causeFor, causeIn, type Ranking, separated } from './ranking.ts';
import { SharedCauses } from './shared-causes.ts';
import { declaredBackendsOf, NO_CLUES, type Surroundings } from './surroundings.ts';

const MAX_CALLERS = 48;

export class CauseFinder {
  readonly #ports: HealingPorts;
  readonly #edits: ChangeTracker;
  readonly #shared: SharedCauses;
  readonly #measured: Measured;
  readonly #cluesOf: CluesOf;
  /** Of the last pass, like the investigations by workload. */
  #firing: readonly Evidence[] = [];
  #investigations = new Map<string, Investigation>();

  constructor(ports: HealingPorts, edits: ChangeTracker, limits: LimitFinder, cluesOf: CluesOf) {
    this.#ports = ports;
    this.#edits = edits;
    this.#cluesOf = cluesOf;
    this.#shared = new SharedCauses(ports);
    this.#measured = {
      state: ports.state,
      throttlingOf: (workload, sinceMs) => limits.throttlingOf(workload, sinceMs),
      hasUnreadSettings: (uid) => edits.hasUnreadSettings(uid),
    };
  }

  get around(): Surroundings {
    return {
      state: this.#ports.state,
      investigationOf: (uid) => this.#investigations.get(uid) ?? NO_CLUES,
      calleesOf: (uid) => this.#edits.calleesOf(uid),
      nowMs: this.#ports.clock.wallMs(),
    };
  }

  /** Begins a pass. */
  async find(symptoms: readonly Evidence[]): Promise<readonly Disturbance[]> {
    const { analysis, clock } = this.#ports;
    this.#firing = symptoms;
    this.#investigations = new Map();
    for (const [uid, own] of Map.groupBy(symptoms, subjectKey)) {
      const workload = own[0]?.subject.workload;
      if (workload)
        this.#investigations.set(uid, this.#cluesOf(workload, Math.min(...own.map(beganAtMs))));
    }
    if (symptoms.length === 0) return [];
    await this.#readCallees(symptoms);
    const nowMs = clock.wallMs();
    const rank = async () => (await analysis.query({ kind: 'disturbances', nowMs })).disturbances;
    const first = symptoms.every(isOutage) ? [] : await rank();
    const newest = (await this.#edits.sendToAnalysis(first)) ? await rank() : first;
    return this.#shared.join(
      checkSlowness(this.#checked(newest), { state: this.#ports.state, firing: symptoms }),
      new Set(symptoms.filter(isNodeLoss).map(({ subject }) => subject.pod.namespace)),
    );
  }

  /**
   * Returns the cause for the guards of a plan. They need a fresh ranking, but what the objects have shown of a node or a
   * backend comes from the last pass.
   */
  causeOf({ disturbances }: Ranking, plan: Plan, faults: readonly Fault[]): Cause | null {
    const {
      target: { workload },
      trial,
      rule,
    } = plan;
    const uid = trial?.callerUid ?? workload.uid;
    const fresh = causeFor({ disturbances: this.#checked(disturbances) }, plan);
    const isBackend = (found: Disturbance) =>
      declaredBackendsOf(this.around, uid).some(({ server }) => isRootOf(found, server.uid)) &&
      isSure(found) &&
      found.suspects[0].isFact &&
      !fresh?.release;
    const outside = faults.find(
      ({ disturbance, symptoms }) =>
        disturbance !== null &&
        symptoms.some((each) => subjectKey(each) === uid) &&
        (isShared(disturbance.suspects[0].kind) ? (trial ?? rule) : isBackend(disturbance)),
    )?.disturbance;
    return outside ? causeIn(workload.namespace, outside) : fresh;
  }

  /** Whether workloads that do not respond have one caller must be known before their Incidents open. */
  async #readCallees(symptoms: readonly Evidence[]): Promise<void> {
    const silent = Map.groupBy(
      symptoms.filter(isReportedByCallers),
      ({ subject }) => subject.pod.namespace,
    );
    for (const [namespace, own] of silent) {
      if (new Set(own.map(subjectKey)).size < 2) continue;
      const all = this.#ports.state.workloads(namespace).slice(0, MAX_CALLERS);
      await this.#edits.refresh(
        all.map(({ ref }) => ({ workload: ref, role: 'other' })),
        Math.min(...own.map(beganAtMs)),
      );
    }
  }

  #checked(ranked: readonly Disturbance[]): readonly Disturbance[] {
    return ranked
      .flatMap((each) => separated(checkIdentity(each, this.#measured), this.#firing, this.around))
      .map((each) => checkMeasured(each, this.#measured));
  }
}
