// SPDX-License-Identifier: Apache-2.0
import type { ReplicaHoldStatus } from '../../api/replica-hold.ts';
import { HOLDS, type ReplicaHold } from '../../api/replica-hold.ts';
import { holdConditions } from '../../api/replica-hold-conditions.ts';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import { writeStatus } from '../../kubernetes/client/write-status.ts';
import type { AffectedWorkloadsIn } from './affected-workloads.ts';
import type { ScalingClaim, ScalingClaims } from './claims.ts';
import { NamespaceReader } from './gather.ts';
import { endHold, releaseFloors, releaseReplicas } from './owner/release.ts';
import { SharedFields } from './owner/shared-fields.ts';
import type { ScalingOptions, ScalingPorts } from './ports.ts';
import { WorkloadScaler } from './workload-scaler.ts';

/** Time between two sweeps for floors and ReplicaHolds that no policy claims any more. */
const SWEEP_MS = 15_000;
/** The same where nothing is held, so that quiet namespaces cost few requests. */
const QUIET_SWEEP_MS = 120_000;
/** Workloads that are handled concurrently, in one turn of the namespace. */
const BATCH_SIZE = 8;
/** The reason of a ReplicaHold that is kept, with its forecast, until its policy is corrected. */
const POLICY_INVALID = 'PolicyInvalid';

/** What all namespaces share in one round. */
export interface ScalingRound {
  readonly troubled: AffectedWorkloadsIn;
  readonly invalidPolicyUids: ReadonlySet<string>;
}

/** The autoscaling of one namespace. It shares no state, error or backoff with that of another. */
export class NamespaceScaling {
  readonly #ports: ScalingPorts;
  readonly #options: ScalingOptions;
  readonly #namespace: string;
  readonly #shared: SharedFields;
  /** By the name of the hold. One outlives its claim until its replicas are released. */
  readonly #scalers = new Map<string, WorkloadScaler>();
  #sweptMs: MonoMs = Number.NEGATIVE_INFINITY;
  /** False: the last sweep failed, or left something behind. */
  #isSwept = false;

  constructor(ports: ScalingPorts, options: ScalingOptions, namespace: string) {
    this.#ports = ports;
    this.#options = options;
    this.#namespace = namespace;
    this.#shared = new SharedFields(ports, options.argocdNamespace);
  }

  /** True: nothing is scaled, and nothing is left to release. */
  get isClean(): boolean {
    return this.#isSwept && this.#scalers.size === 0;
  }

  /** Returns the status of a claim; `null`: nothing was decided yet. */
  statusOf({ hold }: ScalingClaim): WorkloadScaler['status'] {
    return this.#scalers.get(hold)?.status ?? null;
  }

  /** Splits a pass into turns, which must run in order. Nothing happens before the first is called. */
  turns(claims: ScalingClaims, round: ScalingRound): readonly (() => Promise<unknown>)[] {
    const all = [...claims.values()];
    let reader: NamespaceReader | undefined;
    const batches = Array.from({ length: Math.ceil(all.length / BATCH_SIZE) }, (_, index) => () => {
      reader ??= new NamespaceReader(this.#ports, this.#options, this.#namespace, {
        troubled: round.troubled,
        shared: this.#shared,
      });
      return this.#scale(all.slice(index * BATCH_SIZE, (index + 1) * BATCH_SIZE), reader);
    });
    return this.#isSweepDue(claims) ? [() => this.#sweep(claims, round), ...batches] : batches;
  }

  #isSweepDue(claims: ScalingClaims): boolean {
    const { clock, state } = this.#ports;
    const ageMs = clock.monoMs() - this.#sweptMs;
    if (ageMs < SWEEP_MS) return false;
    if (ageMs >= QUIET_SWEEP_MS || !this.#isSwept) return true;
    // After a change, its second patch may have failed.
    const isActive = ({ status }: WorkloadScaler): boolean =>
      (status?.held ?? status?.intent) !== undefined ||
      clock.wallMs() - Date.parse(status?.changes?.at(-1)?.time ?? '') < QUIET_SWEEP_MS;
    return (
      [...this.#scalers].some(([name, scaler]) => !claims.has(name) || isActive(scaler)) ||
      state
        .holds(this.#namespace)
        .some(({ metadata, status }) => !claims.has(metadata.name) || status?.held !== undefined)
    );
  }

  #scale(claims: readonly ScalingClaim[], reader: NamespaceReader): Promise<unknown> {
    return Promise.all(
      claims.map((claim) => {
        const scaler = this.#scalers.getOrInsertComputed(
          claim.hold,
          () => new WorkloadScaler(this.#ports),
        );
        return scaler.step(claim, reader).catch((error: unknown) => {
          this.#ports.log.error('a scaling pass failed', {
            entity: claim.hold,
            error: String(error),
          });
        });
      }),
    );
  }

  /** Removes floors that have expired or have no claim, then deletes the unclaimed ReplicaHolds. */
  async #sweep(claims: ScalingClaims, { invalidPolicyUids }: ScalingRound): Promise<void> {
    const { clock, log } = this.#ports;
    this.#sweptMs = clock.monoMs();
    this.#isSwept = false;
    const floors = await releaseFloors(
      this.#ports,
      ({ hold, until }) => !claims.has(hold) || Date.parse(until) <= clock.wallMs(),
      this.#namespace,
    );
    const left = [...floors];
    for (const hold of this.#unclaimed(claims)) {
      // While its floor may still exist, the ReplicaHold stays to show the command that removes it.
      if (floors.length > 0 && hold.status?.held?.until !== undefined) continue;
      const failures = invalidPolicyUids.has(hold.spec.policyRef.uid)
        ? await this.#suspend(hold)
        : await endHold(this.#ports, hold);
      if (failures.length === 0) this.#scalers.delete(hold.metadata.name);
      left.push(...failures);
    }
    if (left.length > 0)
      log.warn('some floors or replicas could not be released', { detail: left.join('; ') });
    this.#isSwept = left.length === 0;
  }

  /** Includes holds that were deleted together with their policy, as long as this leader remembers them. */
  #unclaimed(claims: ScalingClaims): readonly ReplicaHold[] {
    const holds = new Map<string, ReplicaHold>();
    for (const [name, { hold }] of this.#scalers) {
      if (hold !== null) holds.set(name, hold);
      else if (!claims.has(name)) this.#scalers.delete(name);
    }
    for (const hold of this.#ports.state.holds(this.#namespace))
      holds.set(hold.metadata.name, hold);
    return [...holds.values()].filter(({ metadata }) => !claims.has(metadata.name));
  }

  /** A typo in a policy must not lose the forecast, an approval, or the replicas that the workload had before. */
  async #suspend(hold: ReplicaHold): Promise<readonly string[]> {
    const { status, spec } = hold;
    if (status === undefined || status.reason === POLICY_INVALID) return [];
    const left = await releaseReplicas(this.#ports, hold);
    if (left.length > 0) return left;
    const { held } = status;
    const isKept = held?.uid === spec.workload.uid && held.value > held.before;
    const next: ReplicaHoldStatus = {
      ...status,
      ...(!isKept && { held: undefined, undo: undefined, intent: undefined, wanted: undefined }),
      phase: 'Blocked',
      reason: POLICY_INVALID,
      message: `the policy ${spec.policyRef.name} is invalid, so nothing is scaled: its condition Ready says what to correct`,
    };
    const conditions = holdConditions(hold, next, this.#ports.clock.wallMs());
    const reply = await writeStatus(this.#ports.cluster, HOLDS.resource, hold, {
      ...next,
      conditions,
    });
    const isDone = reply.kind === 'ok' || (reply.kind === 'refused' && reply.status === 404);
    return isDone ? [] : [`ReplicaHold ${this.#namespace}/${hold.metadata.name}: ${reply.message}`];
  }
}
