// SPDX-License-Identifier: Apache-2.0
import type { HealingApproval } from '../../api/healing-approval.ts';
import { isActingMode } from '../../api/healing-policy.ts';
import { stepMode } from '../../api/step-mode.ts';
import { type Fact, known, unknown } from '../../base/domain/actions/fact.ts';
import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { DemandFigure, ReplicaOwner } from '../../base/domain/actions/scaling.ts';
import { type Evidence, subjectKey } from '../../base/domain/evidence/evidence.ts';
import type { Livelock } from '../../base/domain/evidence/livelock.ts';
import { basisOf, type Sources } from '../../base/domain/evidence/sources.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import type { ObservedPod } from '../../kubernetes/objects/pod-facts.ts';
import { ownersByTarget, targetKey } from '../../kubernetes/objects/replica-owner.ts';
import { sampleSecondsFor } from '../../theory/control/queue-sample.ts';
import { modeOf, watchedFacts } from '../change/watched-facts.ts';
import { gatherWatchedInvariantInputs } from '../gather/invariants.ts';
import { bothFacts, mapFact } from '../gather/reads.ts';
import { orUnattributed, readSources } from '../gather/sources.ts';
import { inStepMode } from '../safety/change-facts.ts';
import type { AffectedWorkloadsIn } from './affected-workloads.ts';
import type { ScalingClaim } from './claims.ts';
import { mayScale, scalingStepRef } from './claims.ts';
import { triggerState } from './decide/add-replicas.ts';
import {
  type AutoscaleFacts,
  type LiveScalingFacts,
  NOT_READ,
  removesPods,
} from './decide/change.ts';
import type { ScalingFacts, TriggerState } from './decide/facts.ts';
import { areIdle } from './decide/idle-pods.ts';
import { goalOf } from './decide/rules.ts';
import { readNewestPod } from './newest-pod.ts';
import {
  type DiscoveryCache,
  readCoresByPod,
  readCpu,
  readMinAvailable,
  readPodsOf,
  readScalable,
  readScalers,
} from './owner/read.ts';
import type { SharedFields } from './owner/shared-fields.ts';
import type { ScalingOptions, ScalingPorts } from './ports.ts';

const ENDED: ReadonlySet<string> = new Set(['Succeeded', 'Failed']);

/** A workload with its pods. */
export interface WorkloadWithPods {
  readonly workload: WorkloadFacts;
  readonly pods: readonly ObservedPod[];
  /** The workload itself as the owner of its replicas; `null`: that was not read. */
  readonly itself: ReplicaOwner | null;
}

export const runningPods = ({ pods }: WorkloadWithPods): ScalingFacts['pods'] =>
  pods
    .map(({ facts, readySinceMs }) => ({ ...facts, readySinceMs }))
    .filter(({ deleting, phase }) => !deleting && !ENDED.has(phase));

const approvalsByNamespace = oncePer((all: readonly HealingApproval[]) =>
  Map.groupBy(all, ({ metadata }) => metadata.namespace),
);

/** Reads the facts for one scaling pass over a namespace. Its workloads share one list of the autoscalers. */
export class NamespaceReader {
  /** How many HealingApprovals the namespace has, and the uids of its ReplicaHolds, as the watches see them. */
  readonly approvals: number;
  readonly holdUids: ReadonlySet<string>;
  readonly #ports: ScalingPorts;
  readonly #options: ScalingOptions;
  readonly #affected: ReturnType<AffectedWorkloadsIn>;
  readonly #shared: SharedFields;
  readonly #discovered: DiscoveryCache = new Map();
  #livelocks: Promise<readonly Livelock[] | undefined> | null = null;
  #autoscalers: Promise<Fact<ReturnType<typeof ownersByTarget>>> | null = null;

  constructor(
    ports: ScalingPorts,
    options: ScalingOptions,
    namespace: string,
    { troubled, shared }: { readonly troubled: AffectedWorkloadsIn; readonly shared: SharedFields },
  ) {
    const { state } = ports;
    this.#ports = ports;
    this.#options = options;
    this.#shared = shared;
    this.#affected = troubled(namespace);
    this.approvals = approvalsByNamespace(state.approvals()).get(namespace)?.length ?? 0;
    this.holdUids = new Set(state.holds(namespace).map(({ metadata }) => metadata.uid));
  }

  /** Finds the workload and its pods, in the watch cache if its kind is watched. */
  async workloadWithPods({ watched, target }: ScalingClaim): Promise<Fact<WorkloadWithPods>> {
    const { state, clock } = this.#ports;
    if (watched !== null) {
      return known(
        { workload: watched, pods: state.podsOf(watched.ref.uid), itself: null },
        clock.wallMs(),
        'watch',
      );
    }
    const read = await readScalable(this.#ports, target, this.#discovered);
    if (read.kind === 'unknown') return read;
    if (read.value === null) return unknown(`there is no such object of ${target.apiVersion}`);
    const { workload, itself } = read.value;
    return mapFact(await readPodsOf(this.#ports, read.value), (pods) => ({
      workload,
      pods,
      itself,
    }));
  }

  /** Queries the demand on the workload's pods. */
  async demand(
    { hold, step }: ScalingClaim,
    { workload, pods }: WorkloadWithPods,
  ): Promise<Fact<DemandFigure>> {
    const { analysis, clock } = this.#ports;
    if (step.rule) return unknown('a rule follows its triggers, and not the demand');
    try {
      const { figure } = await analysis.query({
        kind: 'demand',
        key: hold,
        podUids: pods.map(({ facts }) => facts.uid),
        goal: goalOf(step.params),
        namespace: workload.ref.namespace,
        troubled: this.#affected.filter(({ uid }) => uid !== workload.ref.uid),
        nowMs: clock.wallMs(),
        ...(step.params.surge === true && { queueSeconds: sampleSecondsFor(goalOf(step.params)) }),
      });
      return figure;
    } catch (error) {
      return unknown(error instanceof Error ? error.message : 'the telemetry query failed');
    }
  }

  /** Reads the rest of what a decision needs. */
  async facts(
    claim: ScalingClaim,
    workloadWithPods: WorkloadWithPods,
    reported: Fact<DemandFigure>,
  ): Promise<Fact<ScalingFacts>> {
    const { hold, policy, step, others } = claim;
    const { ref } = workloadWithPods.workload;
    const owners = await this.#owners(workloadWithPods);
    if (owners.kind === 'unknown') return owners;
    const [first, ...otherOwners] = owners.value;
    const resolved = await this.#shared.resolve(first);
    this.#livelocks ??= this.#ports.analysis
      .query({ kind: 'livelocks', namespace: ref.namespace })
      .then(
        ({ livelocks }) => livelocks,
        () => undefined,
      );
    const livelocks = (await this.#livelocks)?.filter(({ workloadUid }) => workloadUid === ref.uid);
    const demand = await this.#withIdlePods(reported, workloadWithPods);
    const mode = stepMode(
      modeOf(this.#ports, this.#options, policy),
      policy,
      scalingStepRef(policy),
    );
    const rivals = others.filter((each) => isActingMode(mode) && mayScale(each));
    const snapshot = watchedFacts(this.#ports, this.#options, {
      policy,
      workload: workloadWithPods.workload,
      rivals,
    });
    if (snapshot.namespace.kind === 'unknown') return snapshot.namespace;
    const pods = runningPods(workloadWithPods);
    const triggers = step.rule && (await this.#triggers(step.rule, policy.metadata.uid, ref.uid));
    const newestPod = triggers?.firing && (await readNewestPod(this.#ports, pods));
    return mapFact(resolved, (owner) => ({
      hold,
      policy,
      step,
      owner,
      demand,
      livelocks,
      mode,
      snapshot: inStepMode(snapshot, scalingStepRef(policy)),
      triggers,
      newestPod,
      nowMs: snapshot.nowMs,
      workload:
        owner.bounds === null
          ? { ...workloadWithPods.workload, desiredReplicas: owner.value }
          : workloadWithPods.workload,
      pods,
      otherOwners: otherOwners.map(({ text }) => text),
      group: this.#ports.group(ref.uid),
    }));
  }

  /** Reads what the guards need for a change. */
  async liveFacts(facts: AutoscaleFacts): Promise<LiveScalingFacts> {
    const { workload, pods } = facts.scaling;
    const ports = this.#ports;
    const invariantInputs = await gatherWatchedInvariantInputs(ports, {
      workload,
      pods,
      podUid: null,
    });
    if (!removesPods(facts)) return { invariantInputs, removal: NOT_READ };
    if (facts.scaling.step.rule && pods[0]) {
      const read = await readMinAvailable(ports, pods[0]);
      return { invariantInputs, removal: mapFact(read, (budgets) => ({ budgets, cpu: null })) };
    }
    // Pods of a surge that never started have no metrics.
    const [first, ...rest] = facts.endsSurge ? pods.filter(({ ready }) => ready) : pods;
    if (first === undefined)
      return { invariantInputs, removal: unknown('the workload has no pods') };
    const read = await Promise.all([
      readMinAvailable(ports, first),
      readCpu(ports, workload, [first, ...rest]),
    ]);
    return { invariantInputs, removal: bothFacts(...read, (budgets, cpu) => ({ budgets, cpu })) };
  }

  async #triggers(
    rule: NonNullable<ScalingClaim['step']['rule']>,
    policyUid: string,
    workloadUid: string,
  ): Promise<TriggerState> {
    const evidence = (this.#ports.evidenceOf?.(policyUid) ?? []).filter(
      (each) => subjectKey(each) === workloadUid && !each.outage?.shift,
    );
    const sources = new Map<Evidence, Sources>();
    for (const each of evidence.filter(({ firing }) => firing))
      sources.set(
        each,
        orUnattributed(await readSources(this.#ports, basisOf(each), each.measures)),
      );
    const trustOf = (each: Evidence) => ({ ...this.#options, sources: sources.get(each) });
    return triggerState(rule, evidence, trustOf, this.#ports.clock.wallMs());
  }

  async #withIdlePods(
    demand: Fact<DemandFigure>,
    found: WorkloadWithPods,
  ): Promise<Fact<DemandFigure>> {
    if (demand.kind === 'unknown' || demand.value.silentPods === undefined) return demand;
    const cores = await readCoresByPod(this.#ports, found.workload);
    return cores.kind === 'known' &&
      areIdle(demand.value.silentPods, runningPods(found), cores.value)
      ? { ...demand, value: { ...demand.value, doubt: null } }
      : demand;
  }

  async #owners({
    workload: { ref },
    itself,
  }: WorkloadWithPods): Promise<Fact<readonly [ReplicaOwner, ...ReplicaOwner[]]>> {
    const { namespace } = ref;
    this.#autoscalers ??= readScalers(this.#ports, { namespace }).then((read) =>
      mapFact(read, ownersByTarget),
    );
    const scalers = await this.#autoscalers;
    if (scalers.kind === 'unknown') return scalers;
    const [first = itself, ...rest] = scalers.value.get(targetKey(ref)) ?? [];
    if (first !== null) return { ...scalers, value: [first, ...rest] };
    const read = await readScalable(this.#ports, ref);
    if (read.kind === 'unknown') return read;
    return read.value?.itself.uid === ref.uid
      ? { ...read, value: [read.value.itself] }
      : unknown('the workload no longer exists');
  }
}
