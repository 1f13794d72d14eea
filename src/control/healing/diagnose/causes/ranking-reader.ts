// SPDX-License-Identifier: Apache-2.0
/**
 * Queries the analysis for its ranking of suspects. pass.ts calls it once in each pass in which a symptom fires. It also
 * brings the change log up to date, because the ranking depends on what was edited.
 */

import type { Disturbance, Quote } from '../../../../base/domain/diagnosis/disturbance.ts';
import {
  beganAtMs,
  type Evidence,
  isReportedByCallers,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { hasQuote, withoutQuotes } from '../../../../base/domain/telemetry/quotation.ts';
import { type Withholds, withholdsIn } from '../../detect/investigate/withheld.ts';
import type { HealingPorts } from '../../ports.ts';
import type { ChangeTracker } from '../changes/tracker.ts';
import { isOutage } from '../faults/outages.ts';

const MAX_CALLERS = 48;

/** A caller's error may repeat its backend's, so one marked party withholds all quotes of its namespace in a fault. */
const withheldDisturbance = (fault: Disturbance, withholds: Withholds): Disturbance => {
  const [first, ...others] = fault.suspects;
  const workloads = [...fault.suspects, ...fault.victims].flatMap(
    ({ party }) => party.workload ?? [],
  );
  const shown = <T extends Quote>(quote: T): T =>
    hasQuote(quote.text) &&
    workloads.some((each) => each.namespace === quote.namespace && withholds(each))
      ? withoutQuotes(quote)
      : quote;
  const shownSuspect = (suspect: typeof first) => ({ ...suspect, signs: suspect.signs.map(shown) });
  return {
    ...fault,
    suspects: [shownSuspect(first), ...others.map(shownSuspect)],
    victims: fault.victims.map(shown),
  };
};

export class RankingReader {
  readonly #ports: HealingPorts;
  readonly #changes: ChangeTracker;

  constructor(ports: HealingPorts, changes: ChangeTracker) {
    this.#ports = ports;
    this.#changes = changes;
  }

  async read(symptoms: readonly Evidence[]): Promise<readonly Disturbance[]> {
    const { analysis, clock, state } = this.#ports;
    await this.#readCallees(symptoms);
    const nowMs = clock.wallMs();
    const query = async () => {
      const { disturbances } = await analysis.query({ kind: 'disturbances', nowMs });
      return disturbances.map((each) => withheldDisturbance(each, withholdsIn(state)));
    };
    // Kubernetes reports the reason for an outage, so outages alone need no ranking.
    const ranking = symptoms.every(isOutage) ? [] : await query();
    const hasSentChanges = await this.#changes.sendToAnalysis(ranking);
    // The first ranking was made without the edits that were just sent, so it is made again.
    return hasSentChanges ? await query() : ranking;
  }

  /**
   * Makes the change tracker learn which workloads call which, in each namespace where several workloads do not respond
   * to their callers. They may share one caller, which must be known before their Incidents open.
   */
  async #readCallees(symptoms: readonly Evidence[]): Promise<void> {
    const unresponsive = symptoms.filter(isReportedByCallers);
    const byNamespace = Map.groupBy(unresponsive, ({ subject }) => subject.pod.namespace);
    for (const [namespace, reported] of byNamespace) {
      if (new Set(reported.map(subjectKey)).size < 2) continue;
      const callers = this.#ports.state.workloads(namespace).slice(0, MAX_CALLERS);
      await this.#changes.refresh(
        // The role `other` makes the tracker read each workload only once for this fault.
        callers.map(({ ref }) => ({ workload: ref, role: 'other' })),
        Math.min(...reported.map(beganAtMs)),
      );
    }
  }
}
