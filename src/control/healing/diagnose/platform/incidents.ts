// SPDX-License-Identifier: Apache-2.0
/** Keeps one Incident for each fault of an object: in the object's namespace or, if it is shared, in the operator's. */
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

/** For one reason in one namespace. The others follow as these are resolved. */
const MAX_OPEN = 10;

const keyOf = (incident: Violation): string =>
  `${incident.metadata.namespace} ${keyOfIncident(incident)}`;

export class PlatformIncidents {
  readonly #ports: ControllerPorts;
  readonly #watch: PlatformWatch;
  readonly #operatorNamespace: string;
  readonly #writer: IncidentWriter;
  /** By the uid of each open Incident whose fault is not there. */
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

  /** Lists the work that opens, updates and resolves them. */
  tasks(): readonly Task[] {
    const own = this.#ports.state
      .violations()
      .filter(({ spec }) => 'objectRef' in spec)
      .sort((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp));
    const byKey = Map.groupBy(own, keyOf);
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
    const ended = this.#ended(own.filter((each) => isUnresolved(each) && !lasting.has(each)));
    const fresh = [
      ...Map.groupBy(
        faults,
        ({ finding }) => `${this.#namespaceOf(finding)} ${finding.reason}`,
      ).values(),
    ].flatMap((same) => {
      const others = same.filter(({ finding }) => !isOpen(finding));
      return others.slice(0, Math.max(0, MAX_OPEN - same.length + others.length));
    });
    return [
      ...[...lasting, ...ended].map(([incident, report]) => ({
        namespace: incident.metadata.namespace,
        run: () => this.#writer.report(incident, report),
      })),
      ...fresh.flatMap((fault) => this.#opening(fault, incidentsOf(fault.finding).at(-1))),
    ];
  }

  #namespaceOf(finding: DatedFinding): string {
    return isShared(finding) ? this.#operatorNamespace : finding.object.namespace;
  }

  /** An administrator's policy comes first, and then the oldest, so that a new tenant changes nothing. */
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

  #ended(clear: readonly Violation[]): readonly (readonly [Violation, IncidentReport])[] {
    const nowMs = this.#ports.clock.monoMs();
    const all = clear.flatMap((incident) => {
      const report = this.#endOf(incident);
      return report
        ? { incident, report, sinceMs: this.#clearSinceMs.get(incident.metadata.uid) ?? nowMs }
        : [];
    });
    this.#clearSinceMs = new Map(
      all.map(({ incident, sinceMs }) => [incident.metadata.uid, sinceMs]),
    );
    return all
      .filter(({ sinceMs }) => nowMs - sinceMs >= CALM_MS)
      .map(({ incident, report }) => [incident, report]);
  }

  /** `undefined`: its object could not be read, which is no recovery. */
  #endOf({ metadata, spec, status }: Violation): IncidentReport | undefined {
    const reason = status?.platform?.reason;
    const state = this.#watch.readingOf(spec.subject.workload, reason)?.state ?? 'Denied';
    if (state === 'Denied' || this.#policyFor(metadata.namespace, reason) === undefined)
      return { state: 'Resolved', reason: NOT_WATCHED, message: 'the object is no longer watched' };
    const message = 'the fault has ended, or the object was deleted';
    return state === 'Read' ? { state: 'Resolved', reason: 'SignalCleared', message } : undefined;
  }
}
