// SPDX-License-Identifier: Apache-2.0
/**
 * Creates the Incident of a fault, or reopens the Incident of the fault's last occurrence. The root cause controller
 * calls it for each `Opening` of a pass. The controller for leaks calls it too, when a restart cannot wait for a pass.
 */

import type { HealingPolicy } from '../../../../api/healing-policy.ts';
import type { Incident } from '../../../../api/incident.ts';
import { diagnosisOf } from '../../../../base/domain/actions/healing.ts';
import { isConcurrencyDetector } from '../../../../base/domain/evidence/deadlock.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { hashName } from '../../../../base/domain/runtime/hash-name.ts';
import type { ControllerPorts } from '../../../../kubernetes/cache/ports.ts';
import type { IncidentPorts } from '../../../incidents/ports.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { IncidentWriter } from '../../../incidents/writer.ts';
import { isLeaking, namespaceOf, symptomsIn } from '../faults/cases.ts';
import { firstKeyOf, problemKey, subjectOf } from '../faults/problems.ts';
import type { Fault, Opening } from '../model.ts';
import { recurringOf, reopened } from './recurrence.ts';

/** The name follows from the fault and the earlier Incidents, so a retry or a new leader cannot open a duplicate. */
const nameOf = (opening: Opening, earlier: readonly Incident[]): string => {
  const [first] = opening.symptoms;
  const { detector, subject } = first;
  // A leak has no onset, so the uids of its earlier Incidents make the name unique instead.
  if (isLeaking(opening)) {
    const sameLeak = earlier.filter((each) => firstKeyOf(each) === problemKey(first));
    return hashName(detector, [
      problemKey(first),
      ...sameLeak.map(({ metadata }) => metadata.uid).sort(),
    ]);
  }
  return hashName((opening.cause ?? subject.workload ?? subject.pod).name, [
    subjectKey(first),
    beganAtMs(first),
    earlier.length,
    // A concurrency finding and a symptom of the same workload may have begun at the same time, and need two names.
    ...(isConcurrencyDetector(detector) ? [detector] : []),
  ]);
};

export class Opener {
  readonly #ports: ControllerPorts;
  readonly #writer: IncidentWriter;
  /** The openings in progress, by problem key. Both controllers may open the Incident of one leak at the same time. */
  readonly #inFlight = new Map<string, Promise<string | null>>();

  constructor(ports: ControllerPorts & IncidentPorts) {
    this.#ports = ports;
    this.#writer = new IncidentWriter(ports);
  }

  /** Returns the name of the Incident; `null` if it could not be created. */
  open(opening: Opening, policy: HealingPolicy): Promise<string | null> {
    const key = problemKey(opening.symptoms[0]);
    return this.#inFlight.getOrInsertComputed(key, () =>
      this.#open(opening, policy).finally(() => this.#inFlight.delete(key)),
    );
  }

  reopen(incident: Incident, fault: Fault): Promise<void> {
    const symptoms = symptomsIn(incident.metadata.namespace, fault);
    const template = this.#templateOf(symptoms[0] ?? fault.symptoms[0]);
    return this.#writer.report(
      incident,
      reopened(incident, symptoms, template, this.#ports.clock.wallMs()),
    );
  }

  readonly #templateOf = ({ subject }: Evidence): string =>
    this.#ports.state.pod(subject.pod.uid)?.facts.templateHash ?? '';

  async #open(opening: Opening, policy: HealingPolicy): Promise<string | null> {
    const { state, clock } = this.#ports;
    const { cause, follows = [] } = opening;
    const [first] = opening.symptoms;
    const { pod, workload, container } = first.subject;
    const workloadIncidents = state
      .incidents(namespaceOf(opening))
      .filter((each) => subjectOf(each) === (cause ?? workload)?.uid);
    if (isLeaking(opening)) {
      // The other controller may have opened the Incident in the meantime.
      const opened = workloadIncidents.find(
        (each) => isUnresolved(each) && firstKeyOf(each) === problemKey(first),
      );
      if (opened) return opened.metadata.name;
    }

    // The Incidents that came before this fault: the resolved ones, and the open ones that it follows.
    const earlier = workloadIncidents.filter(
      (each) =>
        !isUnresolved(each) || follows.some(({ metadata }) => metadata.uid === each.metadata.uid),
    );
    const recurring = recurringOf(earlier, opening, this.#templateOf, clock.wallMs());
    if (recurring !== undefined) {
      await this.reopen(recurring, opening);
      return recurring.metadata.name;
    }

    const diagnosis = diagnosisOf(nameOf(opening, earlier), first);
    const { restartCount = 0 } =
      state.pod(pod.uid)?.facts.containers.find(({ name }) => name === container) ?? {};
    const isCreated = await this.#writer.open({
      kind: 'trigger',
      policy,
      diagnosis,
      restartCount,
      cause,
    });
    return isCreated ? diagnosis.incident : null;
  }
}
