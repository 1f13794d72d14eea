// SPDX-License-Identifier: Apache-2.0

import type { HealingAction } from '../../api/healing-action.ts';
import { CLUSTER_POLICY, type PolicyRef } from '../../api/policy-ref.ts';
import type { ObjectMeta } from '../../api/scalars.ts';
import type { ApiRequest } from '../../base/domain/cluster/cluster.ts';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import type { Task } from '../../base/domain/runtime/tasks.ts';
import type { ControllerPorts } from '../../kubernetes/cache/ports.ts';
import { isStopgapRecord } from '../../kubernetes/objects/healing-action.ts';
import { deletion, expire, expiredViolations } from './retention.ts';
import type { History } from './track-record/count.ts';
import { TrackRecordWriter } from './track-record/writer.ts';

interface Counted {
  readonly metadata: ObjectMeta;
  readonly spec: { readonly policyRef: PolicyRef };
}

const namespaceOf = ({ metadata }: Pick<Counted, 'metadata'>): string => metadata.namespace;

const INTERVAL_MS = 60_000;
/** Deletions per round and namespace, so that a backlog is spread over several rounds. */
const MAX_DELETIONS = 200;

/** Adds finished HealingActions and closed Incidents to the track record, and deletes those that no limit counts any more. */
export class HistoryCleaner {
  readonly #ports: ControllerPorts;
  readonly #records: TrackRecordWriter | undefined;
  #dueAtMs: MonoMs = Number.NEGATIVE_INFINITY;

  constructor(ports: ControllerPorts, keepsTrackRecords = false) {
    this.#records = keepsTrackRecords ? new TrackRecordWriter(ports) : undefined;
    this.#ports = ports;
  }

  /**
   * Lists the deletions that are due, once a minute. The windows of an invalid policy are unknown, so nothing is
   * deleted in its namespace. An invalid ClusterHealingPolicy keeps the objects of all ClusterHealingPolicies.
   */
  tasks(): readonly Task[] {
    const { clock, state } = this.#ports;
    if (clock.monoMs() < this.#dueAtMs) return [];
    this.#dueAtMs = clock.monoMs() + INTERVAL_MS;
    const unclear = new Set(state.invalidPolicies().map(namespaceOf));
    const isClear = ({ metadata, spec }: Counted): boolean =>
      !(
        unclear.has(metadata.namespace) ||
        (spec.policyRef.kind === CLUSTER_POLICY && unclear.has(''))
      );
    // The HealingAction is the only record that a pod has had its one stopgap.
    const isInForce = (record: HealingAction): boolean =>
      isStopgapRecord(record) &&
      record.status?.actedAt !== undefined &&
      state.pod(record.spec.target.uid) !== undefined;
    const policies = Map.groupBy(state.policies(), namespaceOf);
    const violations = Map.groupBy(state.violations(), namespaceOf);
    const namespaces = new Set(
      [...state.actions(), ...state.incidents(), ...state.violations(), ...state.policies()].map(
        namespaceOf,
      ),
    );
    this.#records?.retain(namespaces);
    const approvals = Map.groupBy(state.approvals(), namespaceOf);
    // Each namespace separately: a long window or a refused deletion in one must not retain the history of another.
    return [...namespaces].flatMap((namespace) => {
      const expired = expire({
        nowMs: clock.wallMs(),
        policies: policies.get(namespace) ?? [],
        records: state.actions(namespace).filter((record) => isClear(record) && !isInForce(record)),
        incidents: state.incidents(namespace).filter(isClear),
      });
      const resolved = expiredViolations(violations.get(namespace) ?? [], clock.wallMs());
      const deletions = [
        ...expired.records.map((each) => deletion('healingactions', each)),
        ...[...expired.incidents, ...resolved].map((each) => deletion('incidents', each)),
      ].slice(0, MAX_DELETIONS);
      const history = {
        incidents: [...state.incidents(namespace), ...(violations.get(namespace) ?? [])],
        actions: state.actions(namespace),
        approvals: approvals.get(namespace) ?? [],
      };
      return this.#tasksIn(namespace, history, deletions);
    });
  }

  /** Nothing is deleted before it is counted. */
  #tasksIn(namespace: string, history: History, deletions: readonly ApiRequest[]): readonly Task[] {
    if (this.#records === undefined && deletions.length === 0) return [];
    const save = oncePer(async (objects: History) => {
      const isCounted = (await this.#records?.save(namespace, objects)) ?? true;
      if (isCounted && deletions.length > 0)
        this.#ports.log.info('expired objects were deleted', {
          entity: namespace,
          count: deletions.length,
        });
      return isCounted;
    });
    return [
      { namespace, run: () => save(history) },
      ...deletions.map((request) => ({
        namespace,
        run: async () => (await save(history)) && this.#delete(request),
      })),
    ];
  }

  async #delete(request: ApiRequest): Promise<void> {
    const { cluster, log } = this.#ports;
    const reply = await cluster.send(request);
    if (reply.kind !== 'ok')
      log.debug('an expired object could not be deleted yet', {
        entity: request.name ?? '',
        error: reply.message,
      });
  }
}
