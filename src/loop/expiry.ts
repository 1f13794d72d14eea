// SPDX-License-Identifier: Apache-2.0
import type { HealingAction } from '../api/healing-action.ts';
import { CLUSTER_POLICY, type PolicyRef } from '../api/policy-ref.ts';
import type { ObjectMeta } from '../api/scalars.ts';
import type { MonoMs } from '../domain/clock.ts';
import { deletion, expire, expiredViolations } from '../execute/protocol/expire.ts';
import { isStopgapRecord } from '../execute/protocol/record.ts';
import type { LoopPorts } from './ports.ts';

interface Counted {
  readonly metadata: ObjectMeta;
  readonly spec: { readonly policyRef: PolicyRef };
}

const INTERVAL_MS = 60_000;
/** Deletions of one round: a backlog is worked off over several rounds, without a burst. */
const MAX_DELETIONS = 200;

/** Deletes ended records and closed incidents that no limit looks back on any more. */
export class Expiry {
  readonly #ports: LoopPorts;
  #dueAtMs: MonoMs = Number.NEGATIVE_INFINITY;

  constructor(ports: LoopPorts) {
    this.#ports = ports;
  }

  /**
   * Runs once a minute. While a policy cannot be read its windows are unknown, and nothing goes in its
   * namespace, nor what belongs to any ClusterHealingPolicy if it is one; policies count no records of another.
   */
  async round(signal: AbortSignal): Promise<void> {
    const { clock, state, cluster, log } = this.#ports;
    if (clock.monoMs() < this.#dueAtMs) return;
    this.#dueAtMs = clock.monoMs() + INTERVAL_MS;
    const unclear = new Set(state.invalidPolicies().map(({ metadata }) => metadata.namespace));
    const isClear = ({ metadata, spec }: Counted): boolean =>
      !(
        unclear.has(metadata.namespace) ||
        (spec.policyRef.kind === CLUSTER_POLICY && unclear.has(''))
      );
    // Only its record says that a pod has had its one stopgap.
    const isInForce = (record: HealingAction): boolean =>
      isStopgapRecord(record) &&
      record.status?.actedAt !== undefined &&
      state.pod(record.spec.target.uid) !== undefined;
    const expired = expire({
      nowMs: clock.wallMs(),
      policies: state.policies(),
      records: state.actions().filter((record) => isClear(record) && !isInForce(record)),
      incidents: state.incidents().filter(isClear),
    });
    const deletions = [
      ...expired.records.map((each) => deletion('healingactions', each)),
      ...expired.incidents.map((each) => deletion('incidents', each)),
      ...expiredViolations(state.violations(), clock.wallMs()).map((each) =>
        deletion('incidents', each),
      ),
    ];
    for (const request of deletions.slice(0, MAX_DELETIONS)) {
      if (signal.aborted) return;
      const reply = await cluster.send(request);
      if (reply.kind !== 'ok')
        log.debug('not deleted yet', { entity: request.name ?? '', error: reply.message });
    }
    if (deletions.length > 0) log.info('ended records deleted', { count: deletions.length });
  }
}
