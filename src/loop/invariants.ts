// SPDX-License-Identifier: Apache-2.0
import type { InvariantFacts } from '../api/gathered-facts.ts';
import {
  exceptionFor,
  type InvariantSpec,
  type InvariantStatus,
  isAbout,
} from '../api/invariant-spec.ts';
import type { MonoMs } from '../domain/clock.ts';
import { known } from '../domain/fact.ts';
import type { WorkloadFacts } from '../domain/healing.ts';
import { readBound } from '../execute/gather/bound-objects.ts';
import { readTelemetry } from '../execute/gather/bound-telemetry.ts';
import { NOT_ASKED, readNodes, readRequests } from '../execute/gather/gates.ts';
import { boundBy, faultOf, judgeInvariant, neededFor } from '../plan/judge-invariants.ts';
import { invariantStatus, type WorkloadJudgement } from './invariant-status.ts';
import type { LoopPorts } from './ports.ts';
import { Recent } from './recent.ts';
import { Violations } from './violations.ts';
import { isSameStatus, withoutNumbers, writeStatus } from './write-status.ts';

/** Time between two rounds over all invariants; longer where one takes long, as with thousands of workloads. */
const ROUND_MS = 1_000;
const MAX_ROUND_MS = 10_000;
const REST = 20;
/** Nodes seldom change their zone. */
const NODES_MS = 30_000;
/** Requests are judged over minutes. */
const REQUESTS_MS = 10_000;
/** Others may change at any moment. */
const BOUND_MS = 3_000;
/** One that differs only in the figures of its sentences is written at most this often, for the sake of etcd. */
const FIGURES_MS = 30_000;

/** What a person waits for: written at once. */
const withoutFigures = (status: InvariantStatus | undefined) => ({
  ...status,
  conditions: status?.conditions?.map((each) => ({
    ...each,
    message: withoutNumbers(each.message),
  })),
  workloads: status?.workloads?.map((each) => ({ ...each, values: withoutNumbers(each.values) })),
});

/** Keeps the status of every InvariantSpec true. Where there is none, nothing is done. */
export class InvariantStatuses {
  readonly #ports: LoopPorts;
  readonly #violations: Violations;
  readonly #writtenAt = new Map<string, MonoMs>();
  /** Generation that was judged last, by uid. */
  readonly #judged = new Map<string, number>();
  #dueAtMs: MonoMs = Number.NEGATIVE_INFINITY;
  readonly #nodes: Recent<InvariantFacts['nodes']>;
  /** By uid of the workload. */
  readonly #requests: Recent<InvariantFacts['requests']>;
  /** By uid of the workload, and what is asked. */
  readonly #telemetry: Recent<InvariantFacts['telemetry']>;
  /** By namespace, and what is asked. */
  readonly #objects: Recent<InvariantFacts['objects']>;

  constructor(ports: LoopPorts) {
    this.#ports = ports;
    this.#violations = new Violations(ports);
    this.#nodes = new Recent(ports.clock, NODES_MS);
    this.#requests = new Recent(ports.clock, REQUESTS_MS);
    this.#telemetry = new Recent(ports.clock, REQUESTS_MS);
    this.#objects = new Recent(ports.clock, BOUND_MS);
  }

  /** Runs a round over all invariants when one is due, and before that over those that somebody has just written. */
  async round(signal: AbortSignal): Promise<void> {
    const { clock, state } = this.#ports;
    const invariants = state.invariants();
    const startedAtMs = clock.monoMs();
    const isDue = startedAtMs >= this.#dueAtMs;
    const isNew = ({ metadata: { uid, generation } }: InvariantSpec): boolean =>
      this.#judged.get(uid) !== generation;
    for (const each of isDue ? invariants : invariants.filter(isNew)) {
      if (signal.aborted) return;
      const seen = await this.#judge(each);
      this.#judged.set(each.metadata.uid, each.metadata.generation);
      await this.#write(each, invariantStatus(each, seen, clock.wallMs()));
      await this.#violations.reconcile(each, seen.judged);
    }
    if (!isDue) return;
    const restMs = REST * (clock.monoMs() - startedAtMs);
    this.#dueAtMs = startedAtMs + Math.min(MAX_ROUND_MS, Math.max(ROUND_MS, restMs));
    const uids = new Set(invariants.map(({ metadata }) => metadata.uid));
    for (const kept of [this.#writtenAt, this.#judged]) {
      for (const uid of kept.keys()) if (!uids.has(uid)) kept.delete(uid);
    }
    for (const each of [this.#requests, this.#telemetry, this.#objects]) each.sweep();
  }

  async #judge(invariant: InvariantSpec): Promise<Parameters<typeof invariantStatus>[1]> {
    const { clock, state } = this.#ports;
    const nowMs = clock.wallMs();
    const { namespace } = invariant.metadata;
    const about = state.workloads(namespace).filter((workload) => isAbout(invariant, workload));
    const isExcepted = (workload: WorkloadFacts): boolean =>
      exceptionFor(invariant.spec, workload, nowMs) !== undefined;
    const needed = neededFor([invariant]);
    const nodes = needed.has('nodes')
      ? await this.#nodes.get('', () => readNodes(this.#ports))
      : NOT_ASKED;
    const bindings = boundBy([invariant]);
    const asked = JSON.stringify(bindings);
    const objects = await this.#objects.get(`${namespace} ${asked}`, () =>
      readBound(this.#ports, namespace, bindings),
    );
    const judged: WorkloadJudgement[] = [];
    for (const workload of about.filter((each) => !isExcepted(each))) {
      const { uid } = workload.ref;
      const pods = state.podsOf(uid).map(({ facts }) => facts);
      const podUids = pods.map((each) => each.uid);
      const requests = needed.has('requests')
        ? await this.#requests.get(uid, () => readRequests(this.#ports, podUids))
        : NOT_ASKED;
      const telemetry = await this.#telemetry.get(`${uid} ${asked}`, () =>
        readTelemetry(this.#ports, bindings, { namespace, podUids, besides: null }),
      );
      const now = { pods, desiredReplicas: workload.desiredReplicas, isPresent: true };
      const seen = known(workload, nowMs, 'watch');
      const facts = {
        nodes,
        requests,
        workload: seen,
        objects,
        telemetry,
        group: this.#ports.group(uid),
      };
      const said = judgeInvariant(invariant, now, facts);
      judged.push({ workload, said });
    }
    return { judged, excepted: about.filter(isExcepted), fault: faultOf(invariant) };
  }

  async #write(invariant: InvariantSpec, status: InvariantStatus): Promise<void> {
    const { clock, cluster } = this.#ports;
    const { uid } = invariant.metadata;
    if (isSameStatus(invariant.status, status)) return;
    const isSameSentence = isSameStatus(withoutFigures(invariant.status), withoutFigures(status));
    const writtenAt = this.#writtenAt.get(uid) ?? Number.NEGATIVE_INFINITY;
    if (isSameSentence && clock.monoMs() < writtenAt + FIGURES_MS) return;
    const reply = await writeStatus(cluster, 'invariantspecs', invariant, status);
    if (reply.kind === 'ok') this.#writtenAt.set(uid, clock.monoMs());
  }
}
