// SPDX-License-Identifier: Apache-2.0
/** Autoscaling for one term of leadership, beside the rounds of healing and never in their way. */
import type { ReplicaHoldStatus } from '../../api/replica-hold.ts';
import type { MonoMs } from '../../domain/clock.ts';
import type { NamedWorkload } from '../../execute/holds/read.ts';
import { endHold, releaseFloors } from '../../execute/holds/release.ts';
import type { LoopOptions, LoopPorts } from '../ports.ts';
import type { WatchedPolicy } from '../targets.ts';
import { Budgets } from './budgets.ts';
import { type Claim, claimsOf } from './claims.ts';
import { Look } from './gather.ts';
import { Keeper } from './keeper.ts';

/** Time between two looks for new figures, and between two for floors that nobody holds. */
const LOOK_MS = 1_900;
const SWEEP_MS = 15_000;
/** Workloads that are seen to side by side. */
const AT_ONCE = 8;

/** How the scaling of one workload stands. */
export interface Scaled {
  readonly target: NamedWorkload;
  readonly status: ReplicaHoldStatus;
}

/** See the top of this file. */
export class Scaling {
  readonly #ports: LoopPorts;
  readonly #options: LoopOptions;
  readonly #budgets: Budgets;
  readonly #keepers = new Map<string, Keeper>();
  #byPolicy: ReadonlyMap<string, readonly Scaled[]> = new Map();
  #lookAtMs: MonoMs = Number.NEGATIVE_INFINITY;
  #sweepAtMs: MonoMs = Number.NEGATIVE_INFINITY;
  /** False: nothing was ever scaled, or all is given back. Then autoscalers are not even read. */
  #mayHold = false;
  #running: Promise<void> | null = null;

  constructor(ports: LoopPorts, options: LoopOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#budgets = new Budgets(ports.state);
  }

  /** Begins what is due; returns at once. */
  round(watched: readonly WatchedPolicy[], signal: AbortSignal): void {
    const { clock, log } = this.#ports;
    if (this.#running !== null || clock.monoMs() < this.#lookAtMs) return;
    this.#lookAtMs = clock.monoMs() + LOOK_MS;
    const claims = claimsOf(watched);
    this.#running = this.#sweep(claims)
      .then(() => this.#keep(claims, signal))
      .catch((error: unknown) => log.error('scaling failed', { error: String(error) }))
      .finally(() => {
        this.#running = null;
      });
  }

  /** Resolves when nothing is under way. */
  async idle(): Promise<void> {
    await this.#running;
  }

  /** Tells how the workloads of a policy stand. */
  of(policyUid: string): readonly Scaled[] {
    return this.#byPolicy.get(policyUid) ?? [];
  }

  async #keep(claims: ReadonlyMap<string, Claim>, signal: AbortSignal): Promise<void> {
    if (claims.size + this.#keepers.size === 0) return;
    for (const hold of this.#keepers.keys()) if (!claims.has(hold)) this.#keepers.delete(hold);
    const look = new Look(this.#ports, this.#options);
    const waiting = claims.values();
    const work = async (): Promise<void> => {
      for (const claim of waiting) {
        if (signal.aborted) return;
        const keeper = this.#keepers.get(claim.hold) ?? new Keeper(this.#ports, this.#budgets);
        this.#keepers.set(claim.hold, keeper);
        await keeper.step(claim, look).catch((error: unknown) => {
          this.#ports.log.error('scaling failed', { entity: claim.hold, error: String(error) });
        });
      }
    };
    await Promise.all(Array.from({ length: AT_ONCE }, work));
    const rows = [...claims.values()].flatMap(({ hold, policy, target }) => {
      const status = this.#keepers.get(hold)?.status ?? null;
      return status === null ? [] : [{ policy, target, status }];
    });
    this.#byPolicy = Map.groupBy(rows, ({ policy }) => policy.metadata.uid);
    this.#ports.observer?.scaling?.(
      rows.flatMap(
        ({ policy, target: { namespace, kind, name: workload }, status: { wanted, mode } }) =>
          wanted === undefined || mode === undefined
            ? []
            : [{ namespace, kind, workload, policy: policy.metadata.name, mode, wanted }],
      ),
    );
  }

  /** Gives back floors that have expired or whose policy is gone, and then deletes such records. */
  async #sweep(claims: ReadonlyMap<string, Claim>): Promise<void> {
    const { clock, state, log } = this.#ports;
    const holds = state.holds();
    this.#mayHold ||= claims.size + holds.length > 0;
    if (!this.#mayHold || clock.monoMs() < this.#sweepAtMs) return;
    this.#sweepAtMs = clock.monoMs() + SWEEP_MS;
    const left = [
      ...(await releaseFloors(
        this.#ports,
        ({ hold, until }) => !claims.has(hold) || Date.parse(until) <= clock.wallMs(),
      )),
    ];
    const ended = left.length > 0 ? [] : holds.filter(({ metadata }) => !claims.has(metadata.name));
    for (const hold of ended) left.push(...(await endHold(this.#ports, hold)));
    if (left.length > 0)
      log.warn('not all that was held could be given back', { detail: left.join('; ') });
    this.#mayHold = claims.size + left.length > 0;
  }
}
