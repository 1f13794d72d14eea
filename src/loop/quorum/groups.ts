// SPDX-License-Identifier: Apache-2.0
/** The groups of one term of leadership. Each has its own pace, so one whose members are silent delays no other. */

import { GROUPS } from '../../api/quorum-group.ts';
import type { GroupLookup } from '../../domain/group-standing.ts';
import { returning } from '../../execute/holds/serving-label.ts';
import { deletion } from '../../execute/protocol/expire.ts';
import { isCut, standingOf } from '../../plan/quorum/view.ts';
import type { LoopOptions, LoopPorts } from '../ports.ts';
import type { WatchedPolicy } from '../targets.ts';
import { type Claim, claimsOf } from './claims.ts';
import { groupsFinding } from './condition.ts';
import { GroupIncidents } from './incidents.ts';
import { Keeper } from './keeper.ts';
import { triggerRows } from './triggers.ts';

/** See the top of this file. */
export class Groups {
  readonly #ports: LoopPorts;
  readonly #options: LoopOptions;
  readonly #incidents: GroupIncidents;
  /** By uid of the workload. */
  readonly #kept = new Map<string, { readonly keeper: Keeper; readonly end: AbortController }>();
  readonly #running = new Set<Promise<void>>();

  constructor(ports: LoopPorts, options: LoopOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#incidents = new GroupIncidents(ports);
  }

  /** Begins and ends keepers; returns at once. From then on `standing` knows every group. */
  round(watched: readonly WatchedPolicy[], signal: AbortSignal): void {
    const claims = claimsOf(watched, this.#ports.state);
    for (const [uid, { end }] of this.#kept) {
      if (claims.has(uid) && !end.signal.aborted) continue;
      end.abort();
      this.#kept.delete(uid);
    }
    for (const [uid, claim] of claims) {
      const kept = this.#kept.get(uid);
      if (kept === undefined) this.#begin(claim, signal);
      else kept.keeper.claim = claim;
    }
  }

  /** Tells how a group stands. */
  readonly standing: GroupLookup = (workloadUid) => {
    const kept = this.#kept.get(workloadUid);
    if (kept === undefined) return undefined;
    const { view, record } = kept.keeper;
    const standing = standingOf(view, this.#ports.clock.monoMs());
    // Between two steps it can be Healthy with a voter less.
    return record.status?.repair?.state === 'Running'
      ? { ...standing, isCalm: false, text: `${standing.text}, and being repaired` }
      : standing;
  };

  /** The condition `QuorumHealthy` of a policy, with its triggers on groups; `undefined`: it names no group. */
  findingOf({ policy, targets }: WatchedPolicy) {
    if (policy.spec.targets.every(({ quorum }) => quorum === undefined)) return undefined;
    const keepers = targets.workloads.flatMap(({ ref }) => this.#kept.get(ref.uid)?.keeper ?? []);
    return {
      ...groupsFinding(keepers),
      triggers: triggerRows(
        policy,
        keepers.map(({ record }) => record.status),
      ),
    };
  }

  /** Sees to the Incidents about groups. */
  tell(watched: readonly WatchedPolicy[], signal: AbortSignal): Promise<void> {
    return this.#incidents.round(
      [...this.#kept.values()].map(({ keeper }) => keeper),
      watched.map(({ policy }) => policy),
      signal,
    );
  }

  /** Returns the members, and deletes the records, of what is no group any more. */
  async sweep(signal: AbortSignal): Promise<void> {
    const { state, cluster } = this.#ports;
    for (const { facts } of state.withdrawnPods()) {
      if (!signal.aborted && !this.#kept.has(facts.controller?.uid ?? ''))
        await cluster.send(returning(facts));
    }
    for (const { metadata, spec } of state.groups()) {
      if (!signal.aborted && !this.#kept.has(spec.workload.uid))
        await cluster.send(deletion(GROUPS.resource, metadata));
    }
  }

  /** Resolves when all keepers have ended, which they do with the term. */
  async idle(): Promise<void> {
    await Promise.all(this.#running);
  }

  #begin(claim: Claim, signal: AbortSignal): void {
    const { uid, namespace } = claim.workload.ref;
    const alsoCut = (): readonly string[] =>
      [...this.#kept.values()]
        .flatMap((each) => (isCut(each.keeper.view) ? each.keeper.claim.workload.ref : []))
        .filter((ref) => ref.namespace === namespace && ref.uid !== uid)
        .map(({ name }) => name);
    const [keeper, end] = [
      new Keeper(this.#ports, this.#options, claim, alsoCut),
      new AbortController(),
    ];
    this.#kept.set(uid, { keeper, end });
    const running = keeper.run(AbortSignal.any([signal, end.signal])).then(() => {
      this.#running.delete(running);
      end.abort();
    });
    this.#running.add(running);
  }
}
