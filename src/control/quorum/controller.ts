// SPDX-License-Identifier: Apache-2.0

import { isActingMode } from '../../api/healing-policy.ts';
import type { QuorumGroup } from '../../api/quorum-group.ts';
import { stepMode } from '../../api/step-mode.ts';
import type { GroupLookup } from '../../base/domain/cluster/group-standing.ts';
import type { Why } from '../../base/domain/reasons/controllers.ts';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import type { Task } from '../../base/domain/runtime/tasks.ts';
import type { WatchedPolicy } from '../../kubernetes/cache/targets.ts';
import { claimsOf, type GroupClaim } from './claims.ts';
import { quorumCondition } from './condition.ts';
import { isOpenFence } from './decide/member-changes.ts';
import { isUnfinished, RECORD_DELETED } from './decide/repair/unfinished.ts';
import { currentOf, isPartitioned, NO_VIEW, standingOf } from './decide/view.ts';
import { discoveredClaims } from './discovery.ts';
import { GroupWatcher, type NeighborGroups } from './group-watcher.ts';
import { GroupIncidents } from './incidents.ts';
import type { QuorumOptions, QuorumPorts } from './ports.ts';
import { reportUnfinished } from './record.ts';
import { returning } from './serving-label.ts';
import { triggerRows } from './triggers.ts';
import { invalidPolicyIn, keepOrDelete, reasonToKeep, reportForced } from './unclaimed.ts';
import { unfenceAll } from './unfence.ts';

/**
 * Groups that one namespace may have probed in a second. Each probe costs connections, queries of the analysis worker
 * and, while writes are refused, two requests out of the budget that all namespaces share.
 */
export const PROBES_PER_SECOND = 25;

/** The groups of one namespace. */
interface NamespaceGroups {
  readonly watchers: Set<GroupWatcher>;
  nextProbeMs: MonoMs;
}

/**
 * Watches the quorum groups during one term of leadership. Each group has its own loop, so unresponsive members delay
 * no other group, and each namespace has its own limit on probes.
 */
export class QuorumController {
  readonly #ports: QuorumPorts;
  readonly #options: QuorumOptions;
  readonly #incidents: GroupIncidents;
  /** By uid of the workload. */
  readonly #watchers = new Map<
    string,
    { readonly watcher: GroupWatcher; readonly end: AbortController }
  >();
  /** QuorumGroups that no policy claims, each with the uid of its workload and the reason to keep it. */
  #unclaimed: readonly { uid: string; group: QuorumGroup; why: Why | null }[] = [];
  /** Why an unclaimed QuorumGroup is kept, by the uid of its workload. */
  #suspended: ReadonlyMap<string, Why> = new Map();
  readonly #tenants = new Map<string, NamespaceGroups>();
  /** Uids of the forced pods that were reported. */
  #forced = new Set<string>();
  readonly #running = new Set<Promise<void>>();

  constructor(ports: QuorumPorts, options: QuorumOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#incidents = new GroupIncidents(ports);
  }

  /** Starts and stops watchers; returns at once. From then on `standing` knows every group. */
  round(watched: readonly WatchedPolicy[], signal: AbortSignal): void {
    const { state } = this.#ports;
    const invalidIn = invalidPolicyIn(state);
    const claims = this.#withDiscovered(claimsOf(watched, state, invalidIn), invalidIn);
    this.#unclaimed = state
      .groups()
      .filter(({ spec }) => !claims.has(spec.workload.uid))
      .map((group) => {
        const { uid } = group.spec.workload;
        const { namespace, name } = group.metadata;
        const exists = state.statefulSet(namespace, name)?.ref.uid === uid;
        return { uid, group, why: exists ? reasonToKeep(group, invalidIn(namespace)) : null };
      });
    this.#suspended = new Map(this.#unclaimed.flatMap(({ uid, why }) => (why ? [[uid, why]] : [])));
    const recorded = new Set(this.#unclaimed.map(({ uid }) => uid));
    for (const [uid, { watcher, end }] of this.#watchers) {
      // A policy acts only on what was observed with its own settings.
      const isSame = claims.get(uid)?.isDiscovered === watcher.claim.isDiscovered;
      if (claims.has(uid) && isSame && !end.signal.aborted) continue;
      end.abort();
      this.#forget(watcher, claims.has(uid) || recorded.has(uid));
    }
    for (const [uid, claim] of claims) {
      const kept = this.#watchers.get(uid);
      if (kept === undefined) this.#begin(claim, signal);
      else kept.watcher.claim = claim;
    }
    this.#reportForced();
    this.#publish();
  }

  /** Returns the current state of a group. */
  readonly standing: GroupLookup = (workloadUid) => {
    const watcher = this.#ofPolicy(workloadUid);
    if (watcher === undefined) {
      // A typo in one policy must not let another restart the members.
      const why = this.#suspended.get(workloadUid);
      return why
        ? { text: `not watched (${why.message})`, isCalm: false, voters: [], serving: null }
        : undefined;
    }
    const { view, record, claim } = watcher;
    const standing = standingOf(
      view,
      this.#ports.clock.monoMs(),
      claim.target,
      claim.workload.desiredReplicas,
    );
    // Between two steps of a repair, the group can be Healthy with one voter fewer.
    if (record.status?.repair?.state === 'Running')
      return { ...standing, isCalm: false, text: `${standing.text}, and being repaired` };
    const { replication } = standing;
    if (replication === undefined) return standing;
    const { moves = [], phase, mode = 'Observe' } = record.status ?? {};
    const ofPolicy = {
      canMoveLeader:
        replication.canMoveLeader &&
        claim.step !== null &&
        isActingMode(stepMode(mode, claim.policy, 'moveLeader')),
      handovers: moves
        .filter(({ outcome }) => outcome === 'Done' || outcome === 'Overtaken')
        .map(({ from, time }) => ({ from, atMs: Date.parse(time) })),
    };
    return {
      ...standing,
      // A switchover that was requested may begin at any moment.
      ...(phase === 'Moving' && { isCalm: false, text: `${standing.text}, and handing over` }),
      replication: { ...replication, ...ofPolicy },
    };
  };

  /** The condition `QuorumHealthy` of a policy, with its triggers on groups; `undefined`: it names no group. */
  conditionOf({ policy, targets }: WatchedPolicy) {
    if (policy.spec.targets.every(({ quorum }) => quorum === undefined)) return undefined;
    const watchers = targets.workloads.flatMap(({ ref }) => this.#ofPolicy(ref.uid) ?? []);
    return {
      ...quorumCondition(watchers),
      triggers: triggerRows(
        policy,
        watchers.map(
          ({ record: { status }, view }) =>
            status && { ...status, unexplained: view.course.finding.unexplained },
        ),
      ),
    };
  }

  /** Lists the work on Incidents about groups. */
  incidentTasks(watched: readonly WatchedPolicy[]): readonly Task[] {
    return this.#incidents.tasks(
      [...this.#watchers.values()].map(({ watcher }) => watcher),
      watched.map(({ policy }) => policy),
    );
  }

  /** Lists the work on what no policy claims any more: withdrawn pods, and QuorumGroups. */
  cleanupTasks(): readonly Task[] {
    const { state, cluster } = this.#ports;
    const unlessWatched = (namespace: string, uid: string, run: () => Promise<unknown>) =>
      // Checked again when its turn comes: the policy may be back by then.
      this.#watchers.has(uid)
        ? []
        : { namespace, run: async () => this.#watchers.has(uid) || (await run()) };
    return [
      ...state
        .withdrawnPods()
        .flatMap(({ facts }) =>
          unlessWatched(facts.namespace, facts.controller?.uid ?? '', () =>
            cluster.send(returning(facts)),
          ),
        ),
      ...this.#unclaimed.flatMap(({ uid, group, why }) =>
        unlessWatched(group.metadata.namespace, uid, () => keepOrDelete(this.#ports, group, why)),
      ),
    ];
  }

  /** Resolves when all watchers have stopped, which happens at the end of the term. */
  async idle(): Promise<void> {
    await Promise.all(this.#running);
  }

  /** A discovered group is only reported, so it is no group for guards or for the status of a policy. */
  #ofPolicy(workloadUid: string): GroupWatcher | undefined {
    const watcher = this.#watchers.get(workloadUid)?.watcher;
    return watcher?.claim.isDiscovered ? undefined : watcher;
  }

  #withDiscovered(
    claims: ReadonlyMap<string, GroupClaim>,
    invalidIn: (namespace: string) => Why | null,
  ): ReadonlyMap<string, GroupClaim> {
    if (!this.#options.watchStores) return claims;
    const { state } = this.#ports;
    const kept = new Set(
      state
        .groups()
        .filter((group) => reasonToKeep(group, invalidIn(group.metadata.namespace)) !== null)
        .map(({ metadata, spec }) => `${metadata.namespace}/${spec.workload.uid}`),
    );
    const discovered = discoveredClaims(
      state,
      this.#options.operatorNamespace,
      ({ ref }) => claims.has(ref.uid) || kept.has(`${ref.namespace}/${ref.uid}`),
    );
    return new Map([
      ...claims,
      ...discovered.map((each) => [each.workload.ref.uid, each] as const),
    ]);
  }

  /** From the probes and not from the stored status, so that the metrics stay true while the API server is down. */
  #publish(): void {
    const { observer, clock } = this.#ports;
    const watched = [...this.#watchers.values()].map(
      ({ watcher }) => [watcher.claim.workload.ref, watcher.view] as const,
    );
    const suspended = this.#unclaimed.flatMap(({ group, why }) =>
      why ? [[group.metadata, NO_VIEW] as const] : [],
    );
    observer?.groups?.(
      [...watched, ...suspended].map(([{ namespace, name }, view]) => {
        const { sight, course } = currentOf(view, clock.monoMs());
        return {
          namespace,
          name,
          verdict: course.finding.verdict,
          leader: sight.leader?.name,
          members: sight.voters,
        };
      }),
    );
  }

  #reportForced(): void {
    const pods = this.#ports.state
      .forcedPods()
      .map(({ facts }) => facts)
      .filter(({ controller }) => this.standing(controller?.uid ?? '') === undefined);
    for (const pod of pods) if (!this.#forced.has(pod.uid)) reportForced(this.#ports, pod);
    this.#forced = new Set(pods.map(({ uid }) => uid));
  }

  /** @param hasRecord false: policy and QuorumGroup were both deleted, so only this watcher knows of a repair or fence */
  #forget(watcher: GroupWatcher, hasRecord: boolean): void {
    const { ref } = watcher.claim.workload;
    const tenant = this.#tenants.get(ref.namespace);
    this.#watchers.delete(ref.uid);
    tenant?.watchers.delete(watcher);
    if (tenant?.watchers.size === 0) this.#tenants.delete(ref.namespace);
    const repair = watcher.record.last?.repair;
    const hasMoved = this.#ports.shard?.namespaces().has(ref.namespace) === false;
    if (hasRecord || hasMoved) return;
    const message = 'its policy and its QuorumGroup were deleted';
    void unfenceAll(this.#ports, ref, watcher.record.last?.memberChanges ?? [], message).then(
      (entries) => {
        for (const { member, message: detail } of entries.filter(isOpenFence))
          this.#ports.log.error('a member is still fenced', {
            entity: `${ref.namespace}/${member}`,
            detail,
          });
      },
    );
    if (!isUnfinished(repair)) return;
    reportUnfinished(this.#ports, ref, { ...repair, reason: RECORD_DELETED, message });
  }

  #begin(claim: GroupClaim, signal: AbortSignal): void {
    const { clock } = this.#ports;
    const { uid, namespace } = claim.workload.ref;
    const tenant = this.#tenants.get(namespace) ?? { watchers: new Set(), nextProbeMs: -Infinity };
    const neighbors: NeighborGroups = {
      cut: () =>
        [...tenant.watchers]
          .filter(
            (each) => each !== watcher && !each.claim.isDiscovered && isPartitioned(each.view),
          )
          .map((each) => each.claim.workload.ref.name),
      waitMs: () => {
        const nowMs = clock.monoMs();
        const turnMs = Math.max(nowMs, tenant.nextProbeMs);
        tenant.nextProbeMs = turnMs + 1_000 / PROBES_PER_SECOND;
        return turnMs - nowMs;
      },
    };
    const watcher = new GroupWatcher(this.#ports, this.#options, claim, neighbors);
    const end = new AbortController();
    tenant.watchers.add(watcher);
    this.#tenants.set(namespace, tenant);
    this.#watchers.set(uid, { watcher, end });
    const running = watcher.run(AbortSignal.any([signal, end.signal])).then(() => {
      this.#running.delete(running);
      end.abort();
    });
    this.#running.add(running);
  }
}
