// SPDX-License-Identifier: Apache-2.0

import type { ClusterHealingPolicy } from '../../api/cluster-healing-policy.ts';
import { withStalled } from '../../api/conditions.ts';
import type { HealingAction } from '../../api/healing-action.ts';
import type { HealingPolicy, HealingPolicyStatus } from '../../api/healing-policy.ts';
import type { Incident } from '../../api/incident.ts';
import { policyUidOf } from '../../api/policy-ref.ts';
import { ownPolicyOf, rivalPolicies } from '../../api/policy-target.ts';
import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import { protectingMark } from '../../base/domain/cluster/marks.ts';
import { isBatch } from '../../base/domain/cluster/workloads/batch.ts';
import { type MonoMs, timeText } from '../../base/domain/runtime/clock.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import type { Task } from '../../base/domain/runtime/tasks.ts';
import { chargesIn } from '../../kubernetes/cache/charges.ts';
import { freezesIn } from '../../kubernetes/cache/freezes.ts';
import type { WatchedPolicy } from '../../kubernetes/cache/targets.ts';
import { healableIn } from '../../kubernetes/cache/targets.ts';
import { policyResource, writeStatus } from '../../kubernetes/client/write-status.ts';
import { summarise } from '../../kubernetes/objects/healing-action.ts';
import type { FaultyPolicy } from '../../kubernetes/objects/parse-kinds.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { modeOf, type OperatorSettings } from '../change/watched-facts.ts';
import { population } from '../gather/population.ts';
import type { Decisions } from '../healing/plan/decisions.ts';
import { maySuspend } from '../healing/suspension/baselines.ts';
import { type ArgoOptions, UnlistedSources } from '../healing/suspension/unlisted-sources.ts';
import type { QuorumController } from '../quorum/controller.ts';
import { effectiveMode } from '../safety/effective-mode.ts';
import { scalingCondition } from '../scaling/condition.ts';
import type { ScalingController } from '../scaling/controller.ts';
import { clusterPolicyStatus, type NamespaceStatus } from './cluster-policy-status.ts';
import { type PolicyStatusInput, policyStatus } from './policy-status.ts';
import { PolicyStatusWriter, refreshMs } from './policy-status-writer.ts';
import type { StatusPorts } from './ports.ts';
import { shardPolicyStatus } from './shard-policy-status.ts';
import { type CoveragePoll, coverageStatus } from './telemetry-coverage.ts';
import type { Verifications } from './verifications.ts';

/** Time between two rounds over all policies. */
const ROUND_MS = 1_000;

/** The inputs of a computed status, as far as they are cheap to compare. */
interface ComputedStatus {
  readonly from: readonly unknown[];
  readonly untilMs: MonoMs;
  /** Set for a ClusterHealingPolicy in one namespace. Only the aggregate of all namespaces is written. */
  readonly namespaceStatus?: NamespaceStatus;
}

/** Cached, because one changed HealingAction makes every policy of its namespace count the same list again. */
const summariesOf = oncePer((records: readonly HealingAction[]) => records.map(summarise));

const byPolicy = oncePer((all: readonly (HealingAction | Incident)[]) =>
  Map.groupBy(all, (each) => policyUidOf(each)),
);

/** Indexes the policies by the workloads that they select, to avoid comparing each policy with all others. */
class PolicyIndex {
  #watched: readonly WatchedPolicy[] = [];
  #selecting = new Map<string, HealingPolicy[]>();

  refresh(watched: readonly WatchedPolicy[]): void {
    if (watched === this.#watched) return;
    this.#watched = watched;
    this.#selecting = new Map();
    for (const { policy, targets } of watched) {
      for (const { ref } of targets.workloads) {
        this.#selecting.getOrInsert(ref.uid, []).push(policy);
      }
    }
  }

  /** Lists the other policies that may act on any workload of a policy. */
  of(
    { metadata, cluster }: HealingPolicy,
    workloads: readonly WorkloadFacts[],
  ): readonly HealingPolicy[] {
    const near = new Set(workloads.flatMap(({ ref }) => this.#selecting.get(ref.uid) ?? []));
    // HealingPolicies never conflict with ClusterHealingPolicies, because they override them.
    const alike = [...near].filter(
      (each) => (each.cluster === undefined) === (cluster === undefined),
    );
    return rivalPolicies(alike, metadata.uid, workloads);
  }
}

const PAUSE_MS = 10_000;

/**
 * What other policies of a namespace do shows in a status only through shared budgets, which no guard reads there. While
 * many act, every status of the namespace would be computed again each second. So their changes count once in a while.
 */
export class OthersChanges {
  readonly #seen = new Map<string, { readonly lists: readonly unknown[]; readonly atMs: MonoMs }>();

  /** Returns a value that changes with the lists: at once after a quiet time, and then at most every ten seconds. */
  of(namespace: string, lists: readonly unknown[], nowMs: MonoMs): unknown {
    const before = this.#seen.get(namespace);
    const isSame = before?.lists.every((each, at) => each === lists[at]) === true;
    if (before !== undefined && (isSame || nowMs - before.atMs < PAUSE_MS)) return before;
    const now = { lists, atMs: before === undefined ? Number.NEGATIVE_INFINITY : nowMs };
    this.#seen.set(namespace, now);
    return now;
  }

  /** Forgets the namespaces without policies. */
  retain(namespaces: ReadonlySet<string>): void {
    for (const each of this.#seen.keys()) if (!namespaces.has(each)) this.#seen.delete(each);
  }
}

/** Keeps the status of every policy up to date. */
export class PolicyStatuses {
  readonly #ports: StatusPorts;
  readonly #options: OperatorSettings;
  readonly #decisions: Decisions;
  readonly #coverage: CoveragePoll;
  readonly #scaling: ScalingController;
  readonly #groups: QuorumController;
  readonly #verifications: Verifications | undefined;
  readonly #writer: PolicyStatusWriter;
  readonly #unlisted: UnlistedSources;
  readonly #computed = new Map<string, ComputedStatus>();
  readonly #others = new OthersChanges();
  readonly #rivals = new PolicyIndex();
  /** By uid of the policy, as of the last round. */
  #failures = new Map<string, ReturnType<NonNullable<StatusPorts['detectorFailures']>>>();
  #dueAtMs: MonoMs = Number.NEGATIVE_INFINITY;

  constructor(
    ports: StatusPorts,
    options: OperatorSettings & ArgoOptions,
    parts: {
      readonly decisions: Decisions;
      readonly coverage: CoveragePoll;
      readonly scaling: ScalingController;
      readonly groups: QuorumController;
      readonly verifications?: Verifications | undefined;
    },
  ) {
    this.#ports = ports;
    this.#writer = new PolicyStatusWriter(ports);
    this.#unlisted = new UnlistedSources(ports, options);
    this.#options = options;
    this.#decisions = parts.decisions;
    this.#coverage = parts.coverage;
    this.#scaling = parts.scaling;
    this.#groups = parts.groups;
    this.#verifications = parts.verifications;
  }

  /** Lists the work of one round over all policies, if that is due. */
  tasks(watched: readonly WatchedPolicy[]): readonly Task[] {
    const { clock, state, observer } = this.#ports;
    if (clock.monoMs() < this.#dueAtMs) return [];
    this.#dueAtMs = clock.monoMs() + ROUND_MS;
    this.#rivals.refresh(watched);
    const modes = { Observe: 0, DryRun: 0, Approve: 0, Auto: 0 };
    for (const { policy } of watched) modes[modeOf(this.#ports, this.#options, policy)] += 1;
    observer?.policies?.(modes);
    const ofCluster = state
      .clusterPolicies()
      .filter(({ metadata }) => metadata.deletionTimestamp === undefined);
    const policies = [...watched.map(({ policy }) => policy), ...ofCluster];
    const uids = new Set(policies.map(({ metadata }) => metadata.uid));
    this.#writer.retain(uids);
    this.#unlisted.retain(uids);
    this.#others.retain(new Set(watched.map(({ policy }) => policy.metadata.namespace)));
    for (const uid of this.#computed.keys()) if (!uids.has(uid)) this.#computed.delete(uid);
    this.#failures = Map.groupBy(
      this.#ports.detectorFailures?.() ?? [],
      ({ trigger }) => trigger.policyUid,
    );
    const expanded = Map.groupBy(watched, ({ policy }) => policy.cluster?.uid);
    return [
      // The per-namespace parts of a ClusterHealingPolicy write nothing. They are queued before their aggregate.
      ...watched.map((each) => ({
        namespace: each.policy.cluster === undefined ? each.policy.metadata.namespace : '',
        run: () => this.#reconcileIfDue(each),
      })),
      ...ofCluster.map((policy) => ({
        namespace: '',
        run: () => this.#reconcileClusterPolicy(policy, expanded.get(policy.metadata.uid) ?? []),
      })),
      ...state.invalidPolicies().map((each) => ({
        namespace: each.metadata.namespace,
        run: () => this.#reportInvalid(each),
      })),
    ];
  }

  async #reconcileIfDue(watched: WatchedPolicy): Promise<void> {
    const { uid } = watched.policy.metadata;
    const from = this.#inputsOf(watched);
    if (this.#isDue(uid, from))
      this.#computed.set(uid, { from, ...(await this.#reconcile(watched)) });
  }

  /** Returns values that change whenever the status may change. */
  #inputsOf({ policy, targets }: WatchedPolicy): readonly unknown[] {
    const { state } = this.#ports;
    const { uid, namespace } = policy.metadata;
    const errors = JSON.stringify([this.#ports.denials(namespace), [...this.#failuresOf(uid)]]);
    return [
      policy,
      targets,
      errors,
      this.#decisions.versionOf(uid),
      this.#coverage.version,
      ...(byPolicy(state.actions(namespace)).get(uid) ?? []),
      ...(byPolicy(state.incidents(namespace)).get(uid) ?? []),
      this.#others.of(
        namespace,
        [state.actions(namespace), state.incidents(namespace)],
        this.#ports.clock.monoMs(),
      ),
      scalingCondition(this.#scaling.of(uid)).message,
      JSON.stringify(this.#groups.conditionOf({ policy, targets })),
      this.#verifications?.conditionFor(policy).message,
      state.namespaceAnnotations(namespace),
      state.namespaceAnnotations(this.#options.operatorNamespace),
    ];
  }

  /** False if the status would be the same as the last one computed. */
  #isDue(uid: string, from: readonly unknown[]): boolean {
    const before = this.#computed.get(uid);
    if (before === undefined || this.#decisions.isFiring(uid)) return true;
    return (
      this.#ports.clock.monoMs() >= before.untilMs ||
      before.from.length !== from.length ||
      before.from.some((each, index) => each !== from[index])
    );
  }

  /** Computes the status. For a HealingPolicy it also writes it, if a write is due. */
  async #reconcile(watched: WatchedPolicy): Promise<Omit<ComputedStatus, 'from'>> {
    const { policy } = watched;
    const missing = (await this.#ports.permissions?.missingFor(policy)) ?? [];
    const support = await this.#ports.features?.conditionFor(policy);
    const git = maySuspend(policy) ? await this.#unlisted.conditionsFor(watched) : undefined;
    const status = this.#statusOf(watched, missing, { support, ...git });
    if (policy.cluster === undefined) return { untilMs: await this.#writer.write(policy, status) };
    const { namespace } = policy.metadata;
    const overridden = this.#ports.state.allWorkloads(namespace).flatMap((workload) => {
      const own = ownPolicyOf(policy, workload);
      const { kind, name } = workload.ref;
      return own === undefined ? [] : [`${kind} ${name} (${own.metadata.name})`];
    });
    const untilMs = this.#ports.clock.monoMs() + refreshMs(status);
    return { untilMs, namespaceStatus: { namespace, status, overridden } };
  }

  /** Aggregates the status of a ClusterHealingPolicy over its namespaces, and writes it if a write is due. */
  async #reconcileClusterPolicy(
    policy: ClusterHealingPolicy,
    watched: readonly WatchedPolicy[],
  ): Promise<void> {
    const { uid } = policy.metadata;
    const namespaceStatuses = watched
      .flatMap((each) => this.#computed.get(each.policy.metadata.uid)?.namespaceStatus ?? [])
      .toSorted((a, b) => (a.namespace < b.namespace ? -1 : 1));
    const unheard = this.#ports.unheard?.() ?? [];
    const from = [policy, ...namespaceStatuses, ...unheard.map(({ name }) => name)];
    if (!this.#isDue(uid, from)) return;
    const input = {
      policy,
      namespaceStatuses,
      unheard,
      nowMs: this.#ports.clock.wallMs(),
      effectiveMode: effectiveMode({
        specMode: policy.spec.mode,
        operatorMaxMode: this.#options.operatorMaxMode,
        namespaceAnnotations: {},
      }),
    };
    const { shard } = this.#ports;
    const status = shard ? shardPolicyStatus(input, shard) : clusterPolicyStatus(input);
    this.#computed.set(uid, { from, untilMs: await this.#writer.write(policy, status) });
  }

  /** Reports an invalid policy in its status, and preserves the stored storm. */
  async #reportInvalid({
    metadata,
    rawStatus,
    message,
    reason = 'Invalid',
  }: FaultyPolicy): Promise<void> {
    const before = at(rawStatus, 'conditions');
    const isReported = listAt(before).some(
      (each) =>
        textAt(each, 'type') === 'Stalled' &&
        textAt(each, 'reason') === reason &&
        at(each, 'observedGeneration') === metadata.generation,
    );
    if (isReported) return;
    const ready = {
      type: 'Ready',
      status: 'False',
      reason,
      message: `the policy is ignored: ${message}`.slice(0, 1024),
      observedGeneration: metadata.generation,
      lastTransitionTime: timeText(this.#ports.clock.wallMs()),
    } as const;
    const memory = Object.fromEntries(
      ['storm', 'storms', 'shards']
        .map((field) => [field, at(rawStatus, field)])
        .filter(([, value]) => value !== undefined),
    );
    const status = {
      ...memory,
      observedGeneration: metadata.generation,
      conditions: withStalled([ready]),
    };
    await writeStatus(this.#ports.cluster, policyResource({ metadata }), { metadata }, status);
  }

  #statusOf(
    { policy, targets, overLimit }: WatchedPolicy,
    missing: readonly string[],
    conditions: Pick<PolicyStatusInput, 'support' | 'gitFix' | 'gitParent'>,
  ): HealingPolicyStatus {
    const { state, clock, denials, isForActing } = this.#ports;
    const records = state.actions(policy.metadata.namespace);
    const { total, healthy, failed } = population(
      healableIn(targets),
      targets.pods.map(({ pod, workload }) => ({
        ...pod,
        workloadUid: workload.ref.uid,
      })),
      records,
      clock.wallMs(),
    );
    const { namespace, uid: policyUid } = policy.metadata;
    const denied = Object.groupBy(denials(namespace), (each) =>
      isForActing?.(each) ? 'toAct' : 'always',
    );
    return policyStatus({
      policy,
      overLimit,
      ...conditions,
      verified: this.#verifications?.conditionFor(policy),
      effectiveMode: modeOf(this.#ports, this.#options, policy),
      freezes: freezesIn(state, namespace, this.#options.operatorNamespace),
      scaled: this.#scaling.of(policyUid),
      groups: this.#groups.conditionOf({ policy, targets }),
      holds: chargesIn(state, namespace),
      targets: {
        workloads: targets.workloads.length,
        pods: total,
        healthy,
        protected: targets.workloads.filter((each) => protectingMark(each) !== null).length,
      },
      failed,
      decisions: this.#decisions.query({ namespace, policyUid }),
      failures: this.#failuresOf(policyUid),
      records: summariesOf(records),
      rivals: this.#rivals
        .of(policy, targets.workloads)
        .filter(({ spec }) => spec.priority >= policy.spec.priority)
        .map(({ metadata }) => metadata.name),
      denials: denied.always ?? [],
      deniedToAct: [...(denied.toAct ?? []), ...missing],
      coverage: this.#coverage.newest,
      ...this.#coverage.lossesIn(namespace),
      telemetry: coverageStatus(
        targets.workloads.flatMap(({ ref }) => (isBatch(ref) ? [] : ref)),
        this.#coverage.newest,
      ),
      nowMs: clock.wallMs(),
    });
  }

  /** Why the detector of a trigger fails, by the name of the trigger. */
  #failuresOf(policyUid: string): ReadonlyMap<string, string> {
    return new Map(
      this.#failures.get(policyUid)?.map(({ trigger, message }) => [trigger.trigger, message]),
    );
  }
}
