// SPDX-License-Identifier: Apache-2.0
/** Brings the change log up to date for the fault of an Incident, and weighs its changes. */

import type { Incident } from '../../../../api/incident.ts';
import type { Versions } from '../../../../base/domain/actions/revert.ts';
import { visibleIn } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { CauseVerdict } from '../../../../base/domain/diagnosis/release.ts';
import { FairMap } from '../../../../base/domain/runtime/bounded-cache.ts';
import type { ControllerPorts } from '../../../../kubernetes/cache/ports.ts';
import { occurredAtMs } from '../../../incidents/occurrences.ts';
import { isFinding } from '../faults/cases.ts';
import type { IncidentCase } from '../model.ts';
import { addressedBy, needsOf } from './addresses.ts';
import { blamedIn, dependentsOf, sharedEdits } from './dependents.ts';
import { faultOf, type Observed } from './fault.ts';
import { type Involved, involvedIn } from './involved.ts';
import type { ChangeTracker } from './tracker.ts';
import { type Weighing, weighingOf } from './weighing.ts';

const MAX_INCIDENTS = 1_024;
/** While a fault stays the same, its changes are weighed this often. */
const KEPT_MS = 5_000;

type Ports = Pick<ControllerPorts, 'state' | 'clock'>;

interface Kept {
  readonly key: string;
  readonly atMs: number;
  readonly weighing: Weighing;
}

export class IncidentChanges {
  readonly #ports: Ports;
  readonly #tracker: ChangeTracker;
  readonly #versions: Versions | undefined;
  readonly #kept = new FairMap<Kept>(MAX_INCIDENTS);

  constructor(ports: Ports, tracker: ChangeTracker, versions?: Versions) {
    this.#versions = versions;
    this.#ports = ports;
    this.#tracker = tracker;
  }

  /** Returns `undefined` if there is nothing to diagnose. */
  async weigh(
    incident: Incident,
    incidentCase: IncidentCase | null,
    verdict: CauseVerdict | undefined,
    backendUids: readonly string[],
  ): Promise<Weighing | undefined> {
    const { state, clock } = this.#ports;
    const { namespace, uid } = incident.metadata;
    if (incidentCase === null || isFinding(incidentCase)) {
      this.#kept.delete(uid);
      return undefined;
    }
    const observed = this.#observe(incident, incidentCase, verdict);
    const [{ disturbance }, fault] = [observed, faultOf(observed)];
    const key = JSON.stringify([
      fault,
      disturbance?.suspects[0].party,
      disturbance?.victims.length,
      backendUids,
    ]);
    const last = this.#kept.get(uid);
    if (last?.key === key && clock.monoMs() - last.atMs < KEPT_MS) return last.weighing;
    const { onsetMs } = fault;
    const involved = () =>
      involvedIn(incident, { disturbance, onsetMs }, state, (each) =>
        this.#tracker.calleesOf(each),
      ).map((each) => ({ ...each, isLinked: backendUids.includes(each.workload.uid ?? '') }));
    await this.#tracker.refresh(involved(), onsetMs, last?.weighing.suspects);
    const weighing = this.#withDependents(
      namespace,
      weighingOf(state, observed, this.#withAddresses(involved(), onsetMs), fault),
    );
    this.#kept.set(namespace, uid, { key, atMs: clock.monoMs(), weighing });
    return weighing;
  }

  #withDependents(namespace: string, weighing: Weighing): Weighing {
    const [{ state, clock }, { suspects, weighed }] = [this.#ports, weighing];
    const changes = suspects.map(({ change }) => change).sort((a, b) => a.atMs - b.atMs);
    const dependents = dependentsOf(sharedEdits(changes), blamedIn(weighed, suspects[0]), {
      changes: state.changes,
      incidents: state.incidents(namespace),
      versions: this.#versions,
      nowMs: clock.wallMs(),
    });
    return { ...weighing, dependents };
  }

  #withAddresses(involved: readonly Involved[], onsetMs: number): readonly Involved[] {
    const cause = involved.find(({ role }) => role === 'cause')?.workload;
    if (cause === undefined || this.#versions === undefined) return involved;
    const test = addressedBy(
      this.#ports.state,
      cause.namespace,
      needsOf(this.#versions, cause, onsetMs),
    );
    return involved.map((each) => ({ ...each, isAddressed: test(each.workload.uid ?? '') }));
  }

  #observe(
    incident: Incident,
    incidentCase: IncidentCase,
    verdict: CauseVerdict | undefined,
  ): Observed {
    const { state, clock } = this.#ports;
    const { namespace } = incident.metadata;
    const shown = incidentCase.disturbance;
    const disturbance = shown && visibleIn(namespace, shown);
    const cause = disturbance?.suspects[0];
    return {
      namespace,
      disturbance,
      symptoms: incidentCase.symptoms,
      release: cause?.release && verdict?.verdict,
      detectedMs: incident.status ? occurredAtMs(incident) : clock.wallMs(),
      history: this.#versions,
      jobs: state.changes.jobs.in(namespace),
      pods: state.podsOf(cause?.party.workload?.uid ?? ''),
    };
  }
}
