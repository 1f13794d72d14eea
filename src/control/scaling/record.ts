// SPDX-License-Identifier: Apache-2.0

import { policyRefOf } from '../../api/policy-ref.ts';
import { HOLDS, type ReplicaHold, type ReplicaHoldStatus } from '../../api/replica-hold.ts';
import { holdConditions } from '../../api/replica-hold-conditions.ts';
import { type Fact, known, unknown } from '../../base/domain/actions/fact.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import { REPLICA_HOLDS } from '../../kubernetes/cache/cluster-state.ts';
import { openRecord } from '../../kubernetes/cache/open-record.ts';
import { isSameStatus, writeStatus } from '../../kubernetes/client/write-status.ts';
import { parseReplicaHold } from '../../kubernetes/objects/parse-kinds.ts';
import type { ScalingClaim } from './claims.ts';
import { endHold } from './owner/release.ts';
import type { ScalingPorts } from './ports.ts';

/** A status in which only estimates and messages have changed is written at most this often, to spare etcd. */
const ESTIMATES_WRITE_MS = 60_000;

/** The fields that must survive a crash, or that a user is waiting for. */
const significantFieldsOf = ({
  message,
  reason,
  demand,
  asked,
  surge,
  replicas,
  learned,
  undo,
  conditions,
  ...rest
}: ReplicaHoldStatus) => ({
  ...rest,
  reason: rest.phase === 'Blocked' || reason === 'Idle' ? reason : '',
  isTooLateToSurge: surge?.state === 'TelemetryTooLate',
  isDemandUnknown: demand === undefined,
});

/** One ReplicaHold as this leader last wrote it, since the watch may be behind. After a failure it is read again. */
export class HoldRecord {
  /** As it was last read or written; no failure clears it. */
  last: ReplicaHold | null = null;
  readonly #ports: ScalingPorts;
  #hold: ReplicaHold | null = null;
  #writtenMs: MonoMs = Number.NEGATIVE_INFINITY;

  constructor(ports: ScalingPorts) {
    this.#ports = ports;
  }

  /** Reads the record, or creates it. @param watchedUids of the holds that the watch has seen */
  async open(
    { hold: name, policy }: ScalingClaim,
    { namespace, ...workload }: WorkloadRef,
    watchedUids: ReadonlySet<string>,
  ): Promise<Fact<ReplicaHold>> {
    const { clock } = this.#ports;
    if (!watchedUids.has(this.#hold?.metadata.uid ?? '')) {
      const spec = { policyRef: policyRefOf(policy), workload };
      const read = await openRecord(this.#ports, REPLICA_HOLDS, { name, namespace }, spec);
      if (read.kind === 'unknown') return read;
      this.#hold = parseReplicaHold(read.value);
      if (this.#hold?.status !== undefined) this.last = this.#hold;
    }
    const hold = this.#hold;
    if (hold === null)
      return unknown(`ReplicaHold ${name} cannot be read by this version: delete it`);
    if (hold.spec.workload.uid === workload.uid) return known(hold, clock.wallMs(), name);
    this.#hold = null;
    await endHold(this.#ports, hold);
    return unknown('the workload was recreated');
  }

  /** Writes a status if that is due. @returns why it could not be written; `null`: it is stored, or can wait */
  async write(desired: ReplicaHoldStatus, learned: () => string): Promise<string | null> {
    const { cluster, clock } = this.#ports;
    const hold = this.#hold;
    if (hold === null) return 'its ReplicaHold was changed meanwhile';
    const mayWait =
      hold.status !== undefined &&
      isSameStatus(significantFieldsOf(hold.status), significantFieldsOf(desired));
    if (mayWait && clock.monoMs() - this.#writtenMs < ESTIMATES_WRITE_MS) return null;
    const conditions = holdConditions(hold, desired, clock.wallMs());
    const status = {
      ...desired,
      conditions,
      message: desired.message.slice(0, 1024),
      learned: learned(),
    };
    if (isSameStatus(hold.status, status)) return null;
    const reply = await writeStatus(cluster, HOLDS.resource, hold, status);
    this.#hold = reply.kind === 'ok' ? parseReplicaHold(reply.body) : null;
    this.last = this.#hold ?? this.last;
    this.#writtenMs = clock.monoMs();
    return reply.kind === 'ok' ? null : `its ReplicaHold cannot be written: ${reply.message}`;
  }
}
