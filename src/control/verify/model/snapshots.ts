// SPDX-License-Identifier: Apache-2.0
/** Turns abstract states into the facts that the operator's own actions, guards and invariants take. */

import { actionOf, type HealingPolicy } from '../../../api/healing-policy.ts';
import type { InvariantSpec } from '../../../api/invariant-spec.ts';
import { movingStepOf } from '../../../api/quorum.ts';
import { asksFirst, stepsInUse } from '../../../api/step-mode.ts';
import { type Fact, known, unknown } from '../../../base/domain/actions/fact.ts';
import {
  type Plan,
  type PodFacts,
  type PodSurroundings,
  type PredictedState,
  readyReplicasIn,
  type WorkloadFacts,
} from '../../../base/domain/actions/healing.ts';
import type { GroupStanding } from '../../../base/domain/cluster/group-standing.ts';
import { oncePer } from '../../../base/domain/runtime/once-per.ts';
import { at, listAt, textsAt } from '../../../kubernetes/objects/raw-json.ts';
import {
  selectingBudget,
  selectingNetworkPolicy,
  selectingService,
} from '../../../kubernetes/objects/selecting-facts.ts';
import { actions } from '../../healing/actions/index.ts';
import type { Action, ActionFacts } from '../../healing/execute/action.ts';
import type { WorkloadSnapshot } from '../../safety/change-facts.ts';
import type { InvariantInputs } from '../../safety/gathered-facts.ts';
import { windowBlockOf } from '../../safety/window-state.ts';
import { hasPrimary, minReadyOf } from '../group-kind.ts';
import type { Manifest } from '../manifest.ts';
import { budgetStatus } from './disruption-budget.ts';
import { cachedBy, type ModelProblem, podsKey, type State } from './state.ts';
import { CURRENT_HASH, type World, ZONES } from './world.ts';

/** A fact that the model does not have. */
export const NOT_MODELLED = unknown('telemetry is not modelled');

/** Finds the action of a plan. */
export const actionFor = ({ step }: Plan): Action =>
  actions.find(({ id }) => id === step.action) as Action;

const selectingOf = oncePer((manifests: readonly Manifest[]) =>
  manifests.flatMap(
    ({ id, raw }) => (id.kind === 'Service' ? selectingService : selectingNetworkPolicy)(raw) ?? [],
  ),
);

/** An outage spares the pod with the problem where it can, because that is the worse case. */
const isDownIn = ({ outage, problem, replicas }: State): ((index: number) => boolean) => {
  if (outage === null) return () => false;
  if (outage.kind === 'zone') return (index) => index % ZONES.length === outage.extent;
  const first = replicas - outage.extent;
  const spared = problem?.pod ?? -1;
  return (index) => index !== spared && index >= (spared >= first ? first - 1 : first);
};

const [MINUTE_MS, DAY_MS] = [60_000, 86_400_000];
const PREVIOUS_HASH = 'previous';

/** What `rollback` reads after a bad release: a new image was rolled out a minute ago, after a day of the previous one. */
const releaseReads = ({ inventory, workload, nowMs }: World) => {
  const { raw } = inventory.workload;
  const template = at(raw, 'spec', 'template');
  const containers = listAt(template, 'spec', 'containers').map((each, index) =>
    index === 0 ? { ...(each as object), image: 'the previous image' } : each,
  );
  const previous = {
    ...(template as object),
    spec: { ...(at(template, 'spec') as object), containers },
  };
  const revision = (number: number, hash: string, ageMs: number, content: unknown) => ({
    metadata: {
      creationTimestamp: new Date(nowMs - ageMs).toISOString(),
      labels: { 'pod-template-hash': hash },
      ownerReferences: [{ uid: workload.ref.uid, controller: true }],
    },
    revision: number,
    spec: { template: content },
  });
  const keepsHistory = at(raw, 'spec', 'revisionHistoryLimit') !== 0;
  return {
    workload: {
      metadata: { ...(at(raw, 'metadata') as object), generation: workload.generation },
      spec: at(raw, 'spec'),
      status: { currentPodHash: CURRENT_HASH, stableRS: PREVIOUS_HASH },
    },
    revisions: [
      revision(2, CURRENT_HASH, MINUTE_MS, template),
      ...(keepsHistory || workload.ref.kind === 'Rollout'
        ? [revision(1, PREVIOUS_HASH, DAY_MS, previous)]
        : []),
    ],
  };
};

/** The facts of each state of one workload. */
export class Snapshots {
  readonly world: World;
  /** The members of the quorum group, which are the pods at the start. */
  readonly #voters: readonly string[];
  readonly #times = new Map<string, number>();
  #releaseReads: ActionFacts['read'];

  constructor(world: World, initialReplicas: number) {
    this.world = world;
    this.#voters = world.pods(initialReplicas).map(({ name }) => name);
  }

  /** Wraps a value as a known fact. */
  seen<T>(value: T): Fact<T> {
    return known(value, this.world.nowMs, 'the model');
  }

  /** The pods of a state. During an action they are what the action itself predicts. */
  readonly podsIn: (state: State) => PredictedState = cachedBy(podsKey, (state) => {
    const { replicas, problem, action } = state;
    const isDown = isDownIn(state);
    const all = this.world.pods(replicas);
    const down = new Set(
      all.filter((_, index) => problem?.kind === 'crashingRelease' || isDown(index)),
    );
    const pods = action === null ? all : this.#predicted(state);
    return {
      pods: pods.map((pod) => (down.has(pod) ? { ...pod, ready: false } : pod)),
      desiredReplicas: replicas,
    };
  });

  /** All states that the running action passes through, if nothing else happens. */
  readonly phasesOf = cachedBy(
    ({ replicas, problem, action }) => `${replicas} ${problem?.id} ${action?.plan.step.index}`,
    (state): readonly PredictedState[] => {
      const { action } = state;
      if (action === null) return [];
      const facts = this.actionFacts({ ...state, action: null, outage: null }, action.plan);
      return actionFor(action.plan).predict({ ...facts, params: action.params });
    },
  );

  /** By the time that a predicted pod exists, it has a name and a node. */
  #predicted(state: State): readonly PodFacts[] {
    const { pods = [] } = this.phasesOf(state)[state.action?.phase ?? 0] ?? {};
    const identities = this.world.pods(state.replicas + pods.length).slice(state.replicas);
    return pods.map((pod) => {
      const fresh = pod.uid === '' ? identities.shift() : undefined;
      return fresh === undefined ? pod : { ...fresh, ready: pod.ready };
    });
  }

  workloadIn(state: State): WorkloadFacts {
    const { replicas } = state;
    return {
      ...this.world.workload,
      desiredReplicas: replicas,
      presentReplicas: replicas,
      updatedReplicas: replicas,
      readyReplicas: readyReplicasIn(this.podsIn(state)),
    };
  }

  /** Pod 0 leads, unless a policy can move the leader away from a pod that is to be restarted. */
  groupIn(state: State): GroupStanding | undefined {
    if (!this.world.isQuorum) return undefined;
    const { groupKind, pods } = this.world;
    // A replica joins by itself.
    const voters = hasPrimary(groupKind)
      ? pods(state.replicas).map(({ name }) => name)
      : this.#voters;
    const ready = new Set(this.podsIn(state).pods.flatMap((pod) => (pod.ready ? pod.name : [])));
    const serving = voters.filter((name) => ready.has(name));
    const isCalm = serving.length === voters.length;
    const canMove = this.world.policies.some(({ value }) => movingStepOf(stepsInUse(value)));
    const leader = canMove ? undefined : voters[0];
    const standing = { voters, serving, isCalm, leader, text: isCalm ? 'Healthy' : 'Degraded' };
    if (!hasPrimary(groupKind)) return standing;
    // A removed member keeps its vote.
    const minReady = minReadyOf(groupKind, Math.max(voters.length, this.#voters.length));
    const replication = {
      minReady,
      synchronous: [],
      withoutPersistence: [],
      canMoveLeader: canMove,
    };
    return { ...standing, replication };
  }

  invariantInputs(state: State, specs: readonly InvariantSpec[]): InvariantInputs {
    return {
      specs,
      nodes: this.seen(this.world.nodes(state.replicas)),
      workload: this.seen(this.workloadIn(state)),
      requests: NOT_MODELLED,
      objects: new Map(),
      telemetry: new Map(),
      group: this.groupIn(state),
    };
  }

  /** The input of an action for the problem of a state. */
  actionFacts(state: State, plan: Plan): ActionFacts {
    const { policy, pod } = state.problem as ModelProblem;
    const { nowMs, rawPod, container } = this.world;
    const { pods: peers } = this.podsIn(state);
    const action = actionFor(plan);
    const step = policy.value.spec.actions[plan.step.index];
    if (action.reads !== undefined) this.#releaseReads ??= releaseReads(this.world);
    return {
      nowMs,
      peers,
      container,
      rawTarget: rawPod,
      history: [],
      sinceMs: nowMs,
      target: peers[pod] as PodFacts,
      workload: this.workloadIn(state),
      surroundings: this.seen(this.#surroundings(state)),
      params: action.params.safeParse(step && actionOf(step).params).data ?? {},
      read: this.#releaseReads ?? {},
      needsApproval: asksFirst(policy.value, action.id),
      record: { name: 'model', untilMs: nowMs },
    };
  }

  /** A claim that the input lacks is taken to be shared, so that its absence causes no finding. */
  #surroundings(state: State): PodSurroundings {
    const { selecting, budgets, claims } = this.world.inventory;
    const ready = readyReplicasIn(this.podsIn(state));
    const modesOf = (name: string): readonly string[] => {
      const claim = claims.find(({ id }) => id.name === name);
      return claim ? listAt(claim.raw, 'spec', 'accessModes').map(String) : ['ReadWriteMany'];
    };
    const evaluated = budgets.flatMap((budget) => {
      const { healthy, required } = budgetStatus(budget, state.replicas, ready);
      const facts = selectingBudget(budget.raw);
      return facts === null ? [] : [{ ...facts, isMet: healthy >= required }];
    });
    const names = this.world.pods(1).flatMap((pod) => pod.claims);
    return {
      selecting: [...selectingOf(selecting), ...evaluated],
      claims: Object.fromEntries(names.map((name) => [name, modesOf(name)])),
    };
  }

  /** The next time at which the maintenance windows allow a step, or now if they never do. */
  #timeFor({ metadata, spec }: HealingPolicy, step: string): number {
    const { nowMs } = this.world;
    const key = `${metadata.uid} ${step}`;
    return this.#times.getOrInsertComputed(
      key,
      () => windowBlockOf(spec.windows ?? [], step, nowMs)?.opensAtMs ?? nowMs,
    );
  }

  /** What every guard may read, at a time when earlier actions no longer count. */
  changeFacts(
    state: State,
    policy: HealingPolicy,
    { step, rivals }: { readonly step: string; readonly rivals: readonly HealingPolicy[] },
  ): WorkloadSnapshot {
    const { operatorNamespace, allowedProviderNamespaces, inventory } = this.world;
    const workload = this.workloadIn(state);
    const marks = (field: string) => textsAt(inventory.namespace?.raw, 'metadata', field);
    const name = workload.ref.namespace;
    return {
      nowMs: this.#timeFor(policy, step),
      plan: { policyUid: policy.metadata.uid, target: { workload: workload.ref }, live: true },
      policy: this.seen(policy),
      namespace: this.seen({ name, labels: marks('labels'), annotations: marks('annotations') }),
      operatorNamespace,
      allowedProviderNamespaces,
      operatorAnnotations: this.seen({}),
      operatorMaxMode: 'Auto',
      leadership: this.seen({ mayWrite: true }),
      workload: this.seen(workload),
      target: this.seen(null),
      records: this.seen([]),
      rivals: this.seen(
        rivals.map(({ metadata, spec }) => ({ ...metadata, priority: spec.priority })),
      ),
      dryRun: null,
    };
  }
}
