// SPDX-License-Identifier: Apache-2.0
import { isTelemetry } from '../../api/binding.ts';
import {
  exceptionFor,
  type InvariantSpec,
  type InvariantStatus,
  isAbout,
} from '../../api/invariant-spec.ts';
import { type Fact, known } from '../../base/domain/actions/fact.ts';
import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import { Pacer } from '../../base/domain/runtime/namespace-queue.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { ReadCache } from '../../base/domain/runtime/read-cache.ts';
import type { Task } from '../../base/domain/runtime/tasks.ts';
import { isSameStatus, withoutNumbers, writeStatus } from '../../kubernetes/client/write-status.ts';
import { readBound } from '../gather/bound-objects.ts';
import { readTelemetry } from '../gather/bound-telemetry.ts';
import { NOT_ASKED, readNodes, readRequestMinutes, readRequests } from '../gather/invariants.ts';
import type { InvariantTriggers } from '../healing/detect/invariant-triggers.ts';
import { boundBy, evaluateInvariant, faultOf, neededFor } from '../safety/evaluate-invariants.ts';
import type { InvariantFacts } from '../safety/gathered-facts.ts';
import { StepBudget } from '../safety/step-budget.ts';
import { Histories } from './histories.ts';
import { invariantStatus, type WorkloadEvaluation } from './invariant-status.ts';
import type { StatusPorts } from './ports.ts';
import { sourcesOfViolation } from './violation-sources.ts';
import { ViolationIncidents } from './violations.ts';

/** Time between two passes over the invariants of a namespace. It grows with the duration of a pass. */
const ROUND_MS = 1_000;
const MAX_ROUND_MS = 10_000;
const REST = 20;
/** After this many evaluation steps a namespace pauses for about as long as they took, so it cannot saturate a core. */
const PAUSE_AFTER_STEPS = 40_000;
const PAUSE_MS = 10;
/** Nodes seldom change their zone. */
const NODES_MS = 30_000;
/** Request metrics cover minutes, so they change slowly. */
const REQUESTS_MS = 10_000;
/** Bound objects may change at any moment. */
const BOUND_MS = 3_000;
/** A status that differs only in the numbers in its messages is written at most this often, to limit writes to etcd. */
const NUMBERS_INTERVAL_MS = 30_000;

/** The part of a status whose changes are written immediately. */
const withoutMessageNumbers = (status: InvariantStatus | undefined) => ({
  ...status,
  conditions: status?.conditions?.map((each) => ({
    ...each,
    message: withoutNumbers(each.message),
  })),
  workloads: status?.workloads?.map((each) => ({ ...each, values: withoutNumbers(each.values) })),
});

/** By term of leadership: a replica that leads again has not observed the time in between. */
const historiesOf = oncePer((_term: AbortSignal) => new Histories());

/** The evaluation progress of one namespace. */
interface Progress {
  /** When the next pass over all of them is due. */
  dueAtMs: MonoMs;
  /** Steps since the last pause. */
  steps: number;
}

/** Keeps the status of every InvariantSpec up to date. */
export class InvariantStatuses {
  readonly #ports: StatusPorts;
  readonly #violations: ViolationIncidents;
  readonly #writtenAt = new Map<string, MonoMs>();
  /** The last evaluated generation, by uid. */
  readonly #generations = new Map<string, number>();
  /** By namespace. */
  readonly #progress = new Map<string, Progress>();
  #sweepAtMs: MonoMs = Number.NEGATIVE_INFINITY;
  readonly #nodes: ReadCache<InvariantFacts['nodes']>;
  /** By uid of the workload. */
  readonly #requests: ReadCache<InvariantFacts['requests']>;
  /** By uid of the workload. */
  readonly #minutes: ReadCache<InvariantFacts['requestMinutes']>;
  /** By uid of the workload and by query. */
  readonly #telemetry: ReadCache<InvariantFacts['telemetry']>;
  /** By namespace, kind and name. */
  readonly #objects: ReadCache<Fact<readonly unknown[]>>;

  readonly #triggers: InvariantTriggers | undefined;

  constructor(ports: StatusPorts, triggers?: InvariantTriggers) {
    this.#triggers = triggers;
    this.#ports = ports;
    this.#violations = new ViolationIncidents(ports);
    this.#nodes = new ReadCache(ports.clock);
    this.#requests = new ReadCache(ports.clock);
    this.#minutes = new ReadCache(ports.clock);
    this.#telemetry = new ReadCache(ports.clock);
    this.#objects = new ReadCache(ports.clock);
  }

  /** Lists the tasks of each namespace: all its invariants when a pass is due, otherwise only new or edited ones. */
  tasks(signal: AbortSignal): readonly Task[] {
    const invariants = this.#ports.state.invariants();
    this.#sweep(invariants, signal);
    const namespaces = Map.groupBy(invariants, ({ metadata }) => metadata.namespace);
    return [...namespaces].flatMap(([namespace, all]) => this.#tasksOf(namespace, all, signal));
  }

  #tasksOf(namespace: string, all: readonly InvariantSpec[], signal: AbortSignal): readonly Task[] {
    const { clock } = this.#ports;
    const startedAtMs = clock.monoMs();
    const progress = this.#progress.getOrInsert(namespace, { dueAtMs: startedAtMs, steps: 0 });
    const isDue = startedAtMs >= progress.dueAtMs;
    const isNew = ({ metadata: { uid, generation } }: InvariantSpec): boolean =>
      this.#generations.get(uid) !== generation;
    const pacer = new Pacer(clock);
    const work = async (invariant: InvariantSpec): Promise<void> => {
      this.#generations.set(invariant.metadata.uid, invariant.metadata.generation);
      const seen = await this.#evaluate(invariant, signal, (steps) =>
        this.#pause(progress, pacer, steps),
      );
      if (signal.aborted) return;
      const triggering = seen.evaluations.filter(({ workload, result, sources }) =>
        this.#triggers?.note(invariant, workload, result, sources),
      );
      const isFull = this.#violations.isFull(invariant);
      await this.#write(invariant, invariantStatus(invariant, { ...seen, isFull }, clock.wallMs()));
      await this.#violations.reconcile(invariant, seen.evaluations, triggering);
      if (!isDue) return;
      const restMs = REST * (clock.monoMs() - startedAtMs);
      progress.dueAtMs = startedAtMs + Math.min(MAX_ROUND_MS, Math.max(ROUND_MS, restMs));
    };
    return (isDue ? all : all.filter(isNew)).map((each) => ({ namespace, run: () => work(each) }));
  }

  #pause(progress: Progress, pacer: Pacer, steps: number): Promise<unknown> {
    progress.steps += steps;
    if (progress.steps < PAUSE_AFTER_STEPS) return pacer.step();
    const pauseMs = PAUSE_MS * Math.floor(progress.steps / PAUSE_AFTER_STEPS);
    progress.steps = 0;
    return this.#ports.clock.sleep(pauseMs);
  }

  #sweep(invariants: readonly InvariantSpec[], signal: AbortSignal): void {
    const nowMs = this.#ports.clock.monoMs();
    if (nowMs < this.#sweepAtMs) return;
    this.#sweepAtMs = nowMs + ROUND_MS;
    const keys = new Set(invariants.flatMap(({ metadata }) => [metadata.uid, metadata.namespace]));
    for (const kept of [this.#writtenAt, this.#generations, this.#progress]) {
      for (const key of kept.keys()) if (!keys.has(key)) kept.delete(key);
    }
    for (const each of [this.#requests, this.#minutes, this.#telemetry, this.#objects])
      each.sweep();
    historiesOf(signal).retain(keys);
  }

  /** @param pause awaited after each workload, with the steps that it took */
  async #evaluate(
    invariant: InvariantSpec,
    signal: AbortSignal,
    pause: (steps: number) => Promise<unknown>,
  ): Promise<Parameters<typeof invariantStatus>[1]> {
    const { clock, state } = this.#ports;
    const nowMs = clock.wallMs();
    const { namespace } = invariant.metadata;
    const about = state.workloads(namespace).filter((workload) => isAbout(invariant, workload));
    const isExcepted = (workload: WorkloadFacts): boolean =>
      exceptionFor(invariant.spec, workload, nowMs) !== undefined;
    const needed = neededFor([invariant]);
    const nodes = needed.has('nodes')
      ? await this.#nodes.get('', NODES_MS, () => readNodes(this.#ports))
      : NOT_ASKED;
    const bindings = boundBy([invariant]);
    const queryKey = JSON.stringify(bindings.filter(isTelemetry));
    const objects = await readBound(this.#ports, namespace, bindings, (key, read) =>
      this.#objects.get(key, BOUND_MS, read),
    );
    const budget = StepBudget.forStatus(about.length);
    const evaluations: WorkloadEvaluation[] = [];
    const evaluated = about.filter((each) => !isExcepted(each));
    const history = historiesOf(signal).of(
      invariant,
      evaluated,
      this.#violations.openOf(invariant),
    );
    for (const workload of evaluated) {
      if (signal.aborted) break;
      const { uid } = workload.ref;
      const pods = state.podsOf(uid).map(({ facts }) => facts);
      const podUids = pods.map((each) => each.uid);
      const all = { podUids, besides: null, withCallers: 'always' } as const;
      const requests = needed.has('requests')
        ? await this.#requests.get(uid, REQUESTS_MS, () => readRequests(this.#ports, all))
        : NOT_ASKED;
      const requestMinutes = needed.has('requestMinutes')
        ? await this.#minutes.get(uid, REQUESTS_MS, () =>
            readRequestMinutes(this.#ports, uid, podUids),
          )
        : undefined;
      const telemetry = await this.#telemetry.get(`${uid} ${queryKey}`, REQUESTS_MS, () =>
        readTelemetry(this.#ports, bindings, { namespace, ...all }),
      );
      const now = { pods, desiredReplicas: workload.desiredReplicas, isPresent: true };
      const seen = known(workload, nowMs, 'watch');
      const facts = {
        nodes,
        requests,
        requestMinutes,
        workload: seen,
        objects,
        telemetry,
        group: this.#ports.group(uid),
      };
      const before = budget.spent;
      const result =
        history?.observe(uid, { atMs: clock.wallMs(), state: now, facts }, budget) ??
        evaluateInvariant(invariant, now, facts, budget);
      // Only a gate compares `faults`, and the list can be long.
      evaluations.push({
        sources:
          result.verdict === 'False'
            ? await sourcesOfViolation(this.#ports, invariant, workload.ref, history !== undefined)
            : undefined,
        workload,
        result: result.verdict === 'False' ? { ...result, faults: [] } : result,
      });
      await pause(budget.spent - before);
    }
    return { evaluations, excepted: about.filter(isExcepted), fault: faultOf(invariant) };
  }

  async #write(invariant: InvariantSpec, status: InvariantStatus): Promise<void> {
    const { clock, cluster } = this.#ports;
    const { uid } = invariant.metadata;
    if (isSameStatus(invariant.status, status)) return;
    const isSameWording = isSameStatus(
      withoutMessageNumbers(invariant.status),
      withoutMessageNumbers(status),
    );
    const writtenAt = this.#writtenAt.get(uid) ?? Number.NEGATIVE_INFINITY;
    if (isSameWording && clock.monoMs() < writtenAt + NUMBERS_INTERVAL_MS) return;
    const reply = await writeStatus(cluster, 'invariantspecs', invariant, status);
    if (reply.kind === 'ok') this.#writtenAt.set(uid, clock.monoMs());
  }
}
