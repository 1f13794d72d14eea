// SPDX-License-Identifier: Apache-2.0
import type { HealingPolicy, PolicyTarget } from '../../api/healing-policy.ts';
import { selectingTarget } from '../../api/policy-target.ts';
import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import { containerKey } from '../../base/domain/cluster/entity.ts';
import { isOnlyWatched } from '../../base/domain/cluster/workload-kinds.ts';
import { isBatch } from '../../base/domain/cluster/workloads/batch.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import type { ObservedPod } from '../objects/pod-facts.ts';
import type { ClusterState, StateChanges } from './cluster-state.ts';
import {
  byAge,
  CHECKS_PER_CONTAINER,
  MAX_POLICIES_OF_WORKLOAD,
  MIN_CHECKS,
} from './policy-limits.ts';

/** A pod together with the workload that owns it in the end. */
export interface OwnedPod {
  readonly pod: ObservedPod;
  readonly workload: WorkloadFacts;
}

/** What a policy's targets select, as the watches see it. */
export interface ResolvedTargets {
  readonly workloads: readonly WorkloadFacts[];
  readonly pods: readonly OwnedPod[];
  /** Keys (see `containerKey`) of the containers that the policy watches; the same array while these are. */
  readonly containers: readonly string[];
}

/** A policy with what its targets select now; the same object until one of the two changes. */
export interface WatchedPolicy {
  readonly policy: HealingPolicy;
  readonly targets: ResolvedTargets;
  /** Present: it selects nothing, because it is beyond a limit on policies or triggers. Says which. */
  readonly overLimit?: string;
}

/** Leaves out the workloads that no action applies to. */
export const healableIn = ({
  workloads,
}: Pick<ResolvedTargets, 'workloads'>): readonly WorkloadFacts[] =>
  workloads.filter(({ ref }) => !isOnlyWatched(ref));

/** A workload with its pods. */
interface WorkloadPods {
  readonly workload: WorkloadFacts;
  readonly pods: readonly OwnedPod[];
  /** One row for each container of each pod. */
  readonly containers: readonly { readonly name: string; readonly key: string }[];
}

/** Which of its targets selects a workload, by uid of the workload. */
type Selection = Map<string, PolicyTarget>;

interface Resolved extends WatchedPolicy {
  readonly selection: Selection;
  /** With `overLimit`: uid of the workload that has too many policies; empty: the namespace has too many checks. */
  readonly crowded?: string;
}

const workloadPodsOf = (state: ClusterState, workload: WorkloadFacts): WorkloadPods => {
  // The containers of a Job may grow, exit and be retried: only the result of a run counts.
  const pods = isBatch(workload.ref) ? [] : state.podsOf(workload.ref.uid);
  return {
    workload,
    pods: pods.map((pod) => ({ pod, workload })),
    containers: pods.flatMap(({ facts }) =>
      facts.containers.map(({ name }) => ({ name, key: containerKey(facts.uid, name) })),
    ),
  };
};

const isSameList = <T>(a: readonly T[], b: readonly T[]): boolean =>
  a.length === b.length && a.every((each, index) => each === b[index]);

const targetsOf = (
  selection: Selection,
  byWorkload: ReadonlyMap<string, WorkloadPods>,
  before: ResolvedTargets | undefined,
): ResolvedTargets => {
  const workloads: WorkloadFacts[] = [];
  const pods: OwnedPod[] = [];
  const containers: string[] = [];
  for (const [uid, target] of selection) {
    const entry = byWorkload.get(uid);
    if (entry === undefined) continue;
    workloads.push(entry.workload);
    for (const pod of entry.pods) pods.push(pod);
    for (const { name, key } of entry.containers) {
      if (target.containers?.includes(name) !== false) containers.push(key);
    }
  }
  const isSame = before !== undefined && isSameList(before.containers, containers);
  return { workloads, pods, containers: isSame ? before.containers : containers };
};

/** What changed in one namespace, by uid of the workload. */
interface Changed {
  /** Workloads that were added, changed or deleted. */
  readonly workloads: Set<string>;
  /** Those, and the ones whose pods changed. */
  readonly touched: string[];
}

const UNCHANGED: Changed = { workloads: new Set(), touched: [] };
const NO_TARGETS: ResolvedTargets = { workloads: [], pods: [], containers: [] };

const checksOf = ({ policy, targets }: WatchedPolicy): number =>
  policy.spec.triggers.length * targets.containers.length;

const TOO_MANY_CHECKS = `this policy selects nothing: its triggers times its containers, added to those of older HealingPolicies, exceed both ${MIN_CHECKS} and ${CHECKS_PER_CONTAINER} for each container of the namespace. Delete some triggers, or select fewer workloads`;

/** What decides which workloads a policy selects, or takes from a ClusterHealingPolicy. */
const selectorOf = oncePer(({ metadata, spec }: HealingPolicy) => ({
  text: JSON.stringify([
    metadata.deletionTimestamp,
    spec.targets,
    spec.triggers,
    spec.additive,
    spec.actions.map(({ triggers }) => triggers),
  ]),
}));

/** A status update creates a new policy object, but does not change what the policy selects. */
const selectsTheSame = (a: HealingPolicy, b: HealingPolicy): boolean => {
  if (a === b) return true;
  const [before, now] = [a.cluster?.own ?? [], b.cluster?.own ?? []];
  return (
    selectorOf(a).text === selectorOf(b).text &&
    before.length === now.length &&
    before.every((own, index) => selectsTheSame(own, now[index] as HealingPolicy))
  );
};

/** Knows what each policy selects, and evaluates again only the namespaces in which something changed. */
export class Targets {
  /** By namespace, then by uid of the workload. */
  readonly #byWorkload = new Map<string, Map<string, WorkloadPods>>();
  /** By uid of the workload. */
  readonly #namespaces = new Map<string, string>();
  #resolved = new Map<string, Resolved>();
  #byNamespace = new Map<string, readonly HealingPolicy[]>();
  #policies: readonly HealingPolicy[] = [];
  #watched: readonly Resolved[] = [];

  /**
   * Applies changes and returns every policy that is not being deleted; the same array while nothing of it
   * changes.
   */
  refresh(state: ClusterState, changes: StateChanges): readonly WatchedPolicy[] {
    const policies = state.policies();
    const isQuiet = changes.workloads.size + changes.owners.size === 0;
    if (isQuiet && policies === this.#policies) return this.#watched;
    this.#policies = policies;
    const changed = this.#follow(state, changes);
    const present = policies.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
    const byNamespace = Map.groupBy(present, ({ metadata }) => metadata.namespace);
    for (const [namespace, own] of byNamespace) {
      if (changed.has(namespace) || !isSameList(own, this.#byNamespace.get(namespace) ?? []))
        this.#resolveAll(namespace, own, changed.get(namespace) ?? UNCHANGED);
    }
    this.#byNamespace = byNamespace;
    const watched = present.flatMap(({ metadata }) => this.#resolved.get(metadata.uid) ?? []);
    if (isSameList(watched, this.#watched)) return this.#watched;
    this.#watched = watched;
    this.#resolved = new Map(watched.map((each) => [each.policy.metadata.uid, each]));
    return watched;
  }

  /** Counts the pods of workloads that changed, or whose pods did. @returns what changed, by namespace */
  #follow(state: ClusterState, { workloads, owners }: StateChanges): ReadonlyMap<string, Changed> {
    const changed = new Map<string, Changed>();
    const touch = (namespace: string, uid: string): Changed => {
      const own = changed.getOrInsert(namespace, { workloads: new Set(), touched: [] });
      own.touched.push(uid);
      return own;
    };
    for (const uid of new Set([...workloads.keys(), ...owners])) {
      const now = workloads.get(uid);
      const before = this.#namespaces.get(uid);
      const namespace = now?.ref.namespace ?? before;
      if (namespace === undefined) continue;
      // A pod elsewhere has named this uid as that of its owner.
      if (before !== undefined && before !== namespace) {
        this.#setWorkload(state, { namespace: before, uid }, null);
        touch(before, uid).workloads.add(uid);
      }
      this.#setWorkload(
        state,
        { namespace, uid },
        now === undefined ? this.#byWorkload.get(namespace)?.get(uid)?.workload : now,
      );
      const own = touch(namespace, uid);
      if (now !== undefined) own.workloads.add(uid);
    }
    return changed;
  }

  #setWorkload(
    state: ClusterState,
    { namespace, uid }: Pick<WorkloadFacts['ref'], 'namespace' | 'uid'>,
    workload: WorkloadFacts | null | undefined,
  ): void {
    const byWorkload = this.#byWorkload.get(namespace) ?? new Map<string, WorkloadPods>();
    if (workload) {
      this.#byWorkload.set(namespace, byWorkload.set(uid, workloadPodsOf(state, workload)));
      this.#namespaces.set(uid, namespace);
      return;
    }
    byWorkload.delete(uid);
    this.#namespaces.delete(uid);
    if (byWorkload.size === 0) this.#byWorkload.delete(namespace);
  }

  /** Resolves the policies of one namespace, the oldest first, as far as its limits leave room. */
  #resolveAll(namespace: string, policies: readonly HealingPolicy[], changed: Changed): void {
    const counts = new Map<string, number>();
    const full = new Set<string>();
    const count = (uid: string): void => {
      counts.set(uid, (counts.get(uid) ?? 0) + 1);
      if (counts.get(uid) === MAX_POLICIES_OF_WORKLOAD) full.add(uid);
    };
    const mayCrowd = policies.length > MAX_POLICIES_OF_WORKLOAD;
    let room = this.#maxChecks(namespace);
    for (const policy of policies.toSorted(byAge)) {
      const { uid } = policy.metadata;
      if (policy.cluster !== undefined) {
        this.#resolved.set(uid, this.#resolve(policy, changed));
        continue;
      }
      const wanted = this.#refuse(policy, full) ?? this.#resolve(policy, changed);
      const resolved =
        checksOf(wanted) > room ? this.#refused(policy, '', TOO_MANY_CHECKS) : wanted;
      room -= checksOf(resolved);
      this.#resolved.set(uid, resolved);
      if (mayCrowd) for (const workload of resolved.selection.keys()) count(workload);
    }
  }

  #maxChecks(namespace: string): number {
    let count = 0;
    for (const { containers } of this.#byWorkload.get(namespace)?.values() ?? [])
      count += containers.length;
    return Math.max(MIN_CHECKS, CHECKS_PER_CONTAINER * count);
  }

  /** The same object as before while policy and cause are, so that nothing is bound again. */
  #refused(policy: HealingPolicy, crowded: string, overLimit: string): Resolved {
    const before = this.#resolved.get(policy.metadata.uid);
    return before?.policy === policy && before.crowded === crowded
      ? before
      : { policy, selection: new Map(), targets: NO_TARGETS, overLimit, crowded };
  }

  /** `undefined`: it selects none of the workloads that have as many policies as they may. */
  #refuse(policy: HealingPolicy, full: ReadonlySet<string>): Resolved | undefined {
    const byWorkload = this.#byWorkload.get(policy.metadata.namespace);
    for (const uid of full) {
      const workload = byWorkload?.get(uid)?.workload;
      if (workload === undefined || selectingTarget(policy, workload) === undefined) continue;
      const { kind, name } = workload.ref;
      const overLimit = `this policy selects nothing: ${kind} ${name} is a target of ${MAX_POLICIES_OF_WORKLOAD} older HealingPolicies, which is the limit. Delete some, or exclude the workload here`;
      return this.#refused(policy, uid, overLimit);
    }
    return undefined;
  }

  #resolve(policy: HealingPolicy, changed: Changed): Resolved {
    const before = this.#resolved.get(policy.metadata.uid);
    const byWorkload =
      this.#byWorkload.get(policy.metadata.namespace) ?? new Map<string, WorkloadPods>();
    const isKnown =
      before !== undefined && before.crowded === undefined && selectsTheSame(before.policy, policy);
    const selection: Selection = isKnown ? before.selection : new Map();
    let isTouched = !isKnown || changed.touched.some((uid) => selection.has(uid));
    for (const uid of isKnown ? changed.workloads : byWorkload.keys()) {
      const workload = byWorkload.get(uid)?.workload;
      const target = workload && selectingTarget(policy, workload);
      if (target === undefined) selection.delete(uid);
      else selection.set(uid, target);
      isTouched ||= target !== undefined;
    }
    if (before === undefined || isTouched)
      return { policy, selection, targets: targetsOf(selection, byWorkload, before?.targets) };
    return before.policy === policy ? before : { ...before, policy };
  }
}
