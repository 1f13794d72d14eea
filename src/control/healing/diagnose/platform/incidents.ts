// SPDX-License-Identifier: Apache-2.0
/**
 * Opens, updates and resolves one Incident for each fault of a platform object, as `PlatformWatch` finds them. The
 * Incident is in the object's namespace or, if all namespaces share the object, in the operator's. These faults need no
 * ranking, so they do not go through pass.ts.
 */

import { NOT_WATCHED, type Violation } from '../../../../api/incident.ts';
import type { MonoMs } from '../../../../base/domain/runtime/clock.ts';
import type { Task } from '../../../../base/domain/runtime/tasks.ts';
import type { ControllerPorts } from '../../../../kubernetes/cache/ports.ts';
import type { IncidentPorts } from '../../../incidents/ports.ts';
import { type IncidentReport, isUnresolved } from '../../../incidents/status.ts';
import { IncidentWriter } from '../../../incidents/writer.ts';
import {
  CALM_MS,
  type DatedFinding,
  isShared,
  keyOfIncident,
  type PlatformWatch,
} from '../../detect/platform/platform-watch.ts';
import { objectKey } from '../../detect/platform/rules.ts';
import { faultsOf, type PlatformFault, reportOn } from './report.ts';

/** The most open Incidents for one reason in one namespace. Further faults get theirs as these are resolved. */
const MAX_OPEN = 10;

interface PendingReport {
  readonly incident: Violation;
  readonly report: IncidentReport;
}

const keyOf = (incident: Violation): string =>
  `${incident.metadata.namespace} ${keyOfIncident(incident)}`;

export class PlatformIncidents {
  readonly #ports: ControllerPorts;
  readonly #watch: PlatformWatch;
  readonly #operatorNamespace: string;
  readonly #writer: IncidentWriter;
  /** Since when the fault of an open Incident has been absent, by the Incident's uid. */
  #clearSinceMs: ReadonlyMap<string, MonoMs> = new Map();

  constructor(
    ports: ControllerPorts & IncidentPorts,
    watch: PlatformWatch,
    operatorNamespace: string,
  ) {
    this.#ports = ports;
    this.#watch = watch;
    this.#operatorNamespace = operatorNamespace;
    this.#writer = new IncidentWriter(ports);
  }

  /**
   * Lists the writes that open, update and resolve the Incidents. Each call also updates since when the fault of each
   * Incident has been absent.
   */
  tasks(): readonly Task[] {
    const incidents = this.#ports.state
      .violations()
      // Only the Incidents of platform objects have `objectRef`. Oldest first, so that the last of an object is its
      // newest.
      .filter(({ spec }) => 'objectRef' in spec)
      .sort((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp));
    const byKey = Map.groupBy(incidents, keyOf);
    const incidentsOf = (finding: DatedFinding) =>
      byKey.get(`${this.#namespaceOf(finding)} ${objectKey(finding.object)}`) ?? [];
    const isOpen = (finding: DatedFinding): boolean => incidentsOf(finding).some(isUnresolved);
    const faults = faultsOf(this.#watch.findings, isOpen);

    const lasting = new Map(
      faults.flatMap((fault) =>
        incidentsOf(fault.finding)
          .filter(isUnresolved)
          .map((each) => [each, reportOn(fault, each.status?.platform)] as const),
      ),
    );
    const updates = [...lasting].map(([incident, report]) => ({ incident, report }));
    const resolutions = this.#resolutions(
      incidents.filter((each) => isUnresolved(each) && !lasting.has(each)),
    );
    const reportTasks = [...updates, ...resolutions].map(({ incident, report }) => ({
      namespace: incident.metadata.namespace,
      run: () => this.#writer.report(incident, report),
    }));
    const openTasks = this.#faultsToOpen(faults, isOpen).flatMap((fault) =>
      this.#opening(fault, incidentsOf(fault.finding).at(-1)),
    );
    return [...reportTasks, ...openTasks];
  }

  /** Lists the faults without an Incident, as far as `MAX_OPEN` allows. */
  #faultsToOpen(
    faults: readonly PlatformFault[],
    isOpen: (finding: DatedFinding) => boolean,
  ): readonly PlatformFault[] {
    const byReason = Map.groupBy(
      faults,
      ({ finding }) => `${this.#namespaceOf(finding)} ${finding.reason}`,
    );
    return [...byReason.values()].flatMap((similar) => {
      const unreported = similar.filter(({ finding }) => !isOpen(finding));
      const openCount = similar.length - unreported.length;
      return unreported.slice(0, Math.max(0, MAX_OPEN - openCount));
    });
  }

  #namespaceOf(finding: DatedFinding): string {
    return isShared(finding) ? this.#operatorNamespace : finding.object.namespace;
  }

  /**
   * Picks the policy that an Incident in this namespace is attributed to. A cluster-wide policy comes first, and then
   * the oldest, so that the choice does not change when a new tenant adds a policy.
   */
  #policyFor(namespace: string, reason: string | undefined) {
    const policies = this.#watch
      .policiesFor(reason)
      .filter(
        ({ metadata }) => namespace === this.#operatorNamespace || namespace === metadata.namespace,
      )
      .sort(
        ({ metadata: a }, { metadata: b }) =>
          a.creationTimestamp.localeCompare(b.creationTimestamp) || a.uid.localeCompare(b.uid),
      );
    return policies.find(({ cluster }) => cluster) ?? policies[0];
  }

  #opening({ finding }: PlatformFault, previous: Violation | undefined): readonly Task[] {
    const namespace = this.#namespaceOf(finding);
    const policy = this.#policyFor(namespace, finding.reason);
    if (policy === undefined) return [];
    const shard = namespace === this.#operatorNamespace ? this.#ports.shard?.name : undefined;
    return [
      {
        namespace,
        run: () =>
          this.#writer.open({
            kind: 'object',
            object: finding.object,
            namespace,
            policy,
            shard,
            previous,
          }),
      },
    ];
  }

  /** Resolves the Incidents whose fault has been absent for `CALM_MS`, and remembers the others. */
  #resolutions(withoutFault: readonly Violation[]): readonly PendingReport[] {
    const nowMs = this.#ports.clock.monoMs();
    const cleared = withoutFault.flatMap((incident) => {
      const report = this.#endOf(incident);
      const sinceMs = this.#clearSinceMs.get(incident.metadata.uid) ?? nowMs;
      return report ? { incident, report, sinceMs } : [];
    });
    this.#clearSinceMs = new Map(
      cleared.map(({ incident, sinceMs }) => [incident.metadata.uid, sinceMs]),
    );
    return cleared.filter(({ sinceMs }) => nowMs - sinceMs >= CALM_MS);
  }

  /**
   * Returns the report that resolves an Incident whose fault is not found now. An object that may not be read, or that
   * no policy covers, ends it as no longer watched. Returns `undefined` if the read has only failed, which is no
   * recovery.
   */
  #endOf({ metadata, spec, status }: Violation): IncidentReport | undefined {
    const reason = status?.platform?.reason;
    const state = this.#watch.readingOf(spec.subject.workload, reason)?.state ?? 'Denied';
    if (state === 'Denied' || this.#policyFor(metadata.namespace, reason) === undefined)
      return { state: 'Resolved', reason: NOT_WATCHED, message: 'the object is no longer watched' };
    const message = 'the fault has ended, or the object was deleted';
    return state === 'Read' ? { state: 'Resolved', reason: 'SignalCleared', message } : undefined;
  }
}
