// SPDX-License-Identifier: Apache-2.0
/** Keeps the status of each leak's Incident current. */

import { detectorOf, MODES } from '../../../api/healing-policy.ts';
import type { Incident } from '../../../api/incident.ts';
import { policyUidOf } from '../../../api/policy-ref.ts';
import { containerKey } from '../../../base/domain/entity.ts';
import { oncePer } from '../../../base/domain/once-per.ts';
import type { Task } from '../../../base/domain/tasks.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import { isUnresolved, mergedInto } from '../../incidents/status.ts';
import { IncidentWriter } from '../../incidents/writer.ts';
import { changesBefore } from '../changes/weighing.ts';
import type { EvidenceStore } from '../evidence-store.ts';
import type { HealingPorts } from '../ports.ts';
import { type Refusals, runKey } from '../refusals.ts';
import { actionsOn, containersOf } from '../workload-history.ts';
import { leakIncidents, leakKey, ongoingOf, recurringOf } from './identity.ts';
import { type DecidedRun, leakReport } from './status.ts';

/** The state that Incident statuses are computed from. */
export interface IncidentParts {
  readonly evidenceStore: EvidenceStore;
  readonly refusals: Refusals;
}

/** The policies of each namespace, those that may act first: their decisions are the ones to show. */
const byNamespace = oncePer((watched: readonly WatchedPolicy[]) =>
  Map.groupBy(
    watched.toSorted(
      ({ policy: { spec: a } }, { policy: { spec: b } }) =>
        MODES.indexOf(b.mode) - MODES.indexOf(a.mode) || b.priority - a.priority,
    ),
    ({ policy }) => policy.metadata.namespace,
  ),
);

const containerKeys = oncePer((keys: readonly string[]) => new Set(keys));

/** Updates the Incidents of one leak. */
class LeakUpdate {
  readonly #ports: HealingPorts;
  readonly #parts: IncidentParts;
  readonly #policies: readonly WatchedPolicy[];

  constructor(ports: HealingPorts, parts: IncidentParts, policies: readonly WatchedPolicy[]) {
    this.#ports = ports;
    this.#parts = parts;
    this.#policies = policies;
  }

  async run(incidents: readonly [Incident, ...Incident[]]): Promise<void> {
    const { state, clock } = this.#ports;
    const [{ metadata, spec }] = incidents;
    const nowMs = clock.wallMs();
    const actions = actionsOn(state, metadata.namespace, spec.subject.workload.uid);
    const ongoing = ongoingOf(incidents, actions);
    const runs = this.#runsOf(ongoing ?? incidents[0]);
    const leaking = runs.filter(({ pod, evidence }) => evidence?.firing === true && !pod.deleting);
    const pods = leaking.map(({ pod }) => pod);
    const incident = ongoing ?? recurringOf(incidents, pods, nowMs);
    if (incident === undefined) return;
    const desiredReplicas = this.#desiredReplicas(incident, runs);
    const report = leakReport({ incident, runs, actions, desiredReplicas, nowMs });
    const writer = new IncidentWriter(this.#ports);
    if (report !== null)
      await writer.report(incident, { ...report, ...changesBefore(state, incident) });
    for (const other of incidents)
      if (other !== incident && isUnresolved(other))
        await writer.report(other, mergedInto(incident.metadata));
  }

  /** The triggers that look for the leak, in any policy. */
  #triggersFor({ spec }: Incident) {
    return this.#policies.flatMap((watched) =>
      watched.policy.spec.triggers
        .filter((trigger) => detectorOf(trigger).type === spec.detector)
        .map(({ name }) => ({ watched, name })),
    );
  }

  #runsOf(incident: Incident): readonly DecidedRun[] {
    const { evidenceStore, refusals } = this.#parts;
    const triggers = this.#triggersFor(incident);
    return containersOf(this.#ports.state, incident)
      .filter(({ container }) => container.name === incident.spec.subject.container)
      .map(({ pod, container: { name, restartCount }, container }) => {
        const found = triggers
          .flatMap(
            ({ watched, name: trigger }) =>
              evidenceStore.get(
                watched.policy.metadata.uid,
                trigger,
                containerKey(pod.uid, name),
              ) ?? [],
          )
          .filter(({ measures }) => (measures['restartCount'] ?? restartCount) === restartCount);
        const firing = found.find((each) => each.firing);
        const refusal = firing ? refusals.forDisplay(runKey(firing)) : null;
        return { pod, container, refusal, evidence: firing ?? found[0] ?? null };
      });
  }

  #desiredReplicas(incident: Incident, runs: readonly DecidedRun[]): number {
    const { metadata, spec } = incident;
    const { uid } = spec.subject.workload;
    const workload = this.#ports.state
      .allWorkloads(metadata.namespace)
      .find(({ ref }) => ref.uid === uid);
    const selects = ({ targets }: WatchedPolicy): boolean =>
      targets.pods.some((each) => each.workload.ref.uid === uid)
        ? runs.some(({ pod, container }) =>
            containerKeys(targets.containers).has(containerKey(pod.uid, container.name)),
          )
        : targets.workloads.some(({ ref }) => ref.uid === uid);
    // An invalid policy may be mended, and the Incidents of a deleted one are resolved after a live read.
    const isPolicyMissing = this.#policies.every(
      ({ policy }) => policy.metadata.uid !== policyUidOf(incident),
    );
    const isWatched =
      isPolicyMissing || this.#triggersFor(incident).some(({ watched }) => selects(watched));
    return isWatched ? (workload?.desiredReplicas ?? 0) : 0;
  }
}

/** Lists the tasks that update, reopen and merge the Incidents of leaks. */
export const leakIncidentTasks = (
  ports: HealingPorts,
  parts: IncidentParts,
  watched: readonly WatchedPolicy[],
): readonly Task[] => {
  const { state } = ports;
  const firing = watched.flatMap(({ policy }) => parts.evidenceStore.firing(policy.metadata.uid));
  parts.refusals.retain(
    new Set([...state.incidents().map(({ metadata }) => metadata.name), ...firing.map(runKey)]),
  );
  const leaking = new Set(firing.map(leakKey));
  const namespaces = new Set(state.incidents().map(({ metadata }) => metadata.namespace));
  return [...namespaces].flatMap((namespace) => {
    const policies = byNamespace(watched).get(namespace) ?? [];
    const update = new LeakUpdate(ports, parts, policies);
    return [...leakIncidents(state.incidents(namespace))]
      .filter(([key, incidents]) => leaking.has(key) || incidents.some(isUnresolved))
      .map(([, incidents]) => ({
        namespace,
        run: () => update.run(incidents as [Incident, ...Incident[]]),
      }));
  });
};
