// SPDX-License-Identifier: Apache-2.0
/**
 * The MAPE loop: one round after the other, on whatever clock and world it is given.
 *
 * - Every replica keeps the analysis worker and the independent witness warm.
 * - The leader adopts the open records first, then heals: evidence becomes incidents and plans, plans
 *   become records, records are driven to their end, incidents and policies say what happened.
 *
 * A round never overlaps another; records are driven beside the rounds, and so is whatever takes long.
 */

import type { ContainerDecision, DecisionFilter } from '../api/container-decision.ts';
import { CONCERNS } from '../api/policy-target.ts';
import type { GroupLookup } from '../domain/group-standing.ts';
import { oncePer } from '../domain/once-per.ts';
import { tellApprovers } from './approvals.ts';
import { Bindings } from './bindings.ts';
import { Causes } from './causes/causes.ts';
import { Decisions } from './decisions.ts';
import { Drives } from './drives.ts';
import { EvidenceBook } from './evidence-book.ts';
import { Expiry } from './expiry.ts';
import { Healing } from './healing.ts';
import { reconcileIncidents } from './incidents.ts';
import { InvariantStatuses } from './invariants.ts';
import { LeftBehind } from './left-behind.ts';
import { Notices } from './notices.ts';
import { PolicyStatuses } from './policies.ts';
import type { LoopOptions, LoopPorts } from './ports.ts';
import { Groups } from './quorum/groups.ts';
import { Refusals } from './refusals.ts';
import { ResourceMetricsPoll } from './resource-metrics-poll.ts';
import { Scaling } from './scaling/scaling.ts';
import type { WatchedPolicy } from './targets.ts';
import { CoveragePoll } from './telemetry-coverage.ts';

/** How long a round waits for what is written about decisions; what takes longer goes on beside the next rounds. */
const PATIENCE_MS = 500;

/** One term of leadership. */
interface Term {
  readonly signal: AbortSignal;
  /** True once every open record carries this term's epoch: nothing is driven before. */
  isAdopted: boolean;
}

const subjectsOf = oncePer(({ policy, targets }: WatchedPolicy) => ({
  subjects: new Set([...targets.containers, ...targets.workloads.map(({ ref }) => ref.uid)]),
  triggers: new Set(policy.spec.triggers.map(({ name }) => name)),
}));

/** Runs rounds. */
export class Loop {
  readonly #ports: LoopPorts;
  readonly #bindings = new Bindings();
  readonly #book = new EvidenceBook();
  readonly #refusals = new Refusals();
  readonly #decisions: Decisions;
  readonly #drives: Drives;
  readonly #healing: Healing;
  readonly #causes: Causes;
  readonly #scaling: Scaling;
  readonly #groups: Groups;
  readonly #policies: PolicyStatuses;
  readonly #invariants: InvariantStatuses;
  readonly #coverage: CoveragePoll;
  readonly #metricsPoll: ResourceMetricsPoll;
  readonly #expiry: Expiry;
  readonly #leftBehind: LeftBehind;
  readonly #notices: Notices;
  #term: Term | null = null;
  #round: Promise<void> | null = null;
  #chores: Promise<void> | null = null;

  /** Tells how the quorum of a workload stands. */
  readonly group: GroupLookup = (uid) => this.#groups.standing(uid);

  constructor(world: Omit<LoopPorts, 'group'>, options: LoopOptions) {
    const ports = { ...world, group: this.group };
    this.#groups = new Groups(ports, options);
    this.#ports = ports;
    this.#drives = new Drives(ports);
    const parts = { book: this.#book, refusals: this.#refusals, drives: this.#drives };
    this.#causes = new Causes(ports, options, parts);
    this.#decisions = new Decisions(ports.state, { ...parts, causes: this.#causes });
    this.#healing = new Healing(ports, options, parts);
    this.#scaling = new Scaling(ports, options);
    this.#coverage = new CoveragePoll(ports);
    this.#policies = new PolicyStatuses(ports, options, {
      decisions: this.#decisions,
      coverage: this.#coverage,
      scaling: this.#scaling,
      groups: this.#groups,
    });
    this.#invariants = new InvariantStatuses(ports);
    this.#metricsPoll = new ResourceMetricsPoll(ports, options);
    this.#expiry = new Expiry(ports);
    this.#leftBehind = new LeftBehind(ports);
    this.#notices = new Notices(ports);
    ports.analysis.onEvidence((evidence) => {
      this.#book.add(evidence);
      if (evidence.some(({ firing }) => firing)) this.#healMeanwhile();
    });
  }

  /** A round may be waiting for other policies, or for metrics.k8s.io: what fires does not wait for its end. */
  #healMeanwhile(): void {
    const term = this.#term;
    if (this.#round === null || term?.isAdopted !== true || term.signal.aborted) return;
    try {
      this.#healing.begin(this.#watch(), term.signal);
    } catch (error) {
      this.#tellFailure(error);
    }
  }

  /** Begins a term; `signal` aborts when it ends. Nothing is done before the next round. */
  lead(signal: AbortSignal): void {
    this.#term = { signal, isAdopted: false };
  }

  /** Tells what was seen and decided about containers; `isLeading` false: what is refused is not known here. */
  decisions(filter: DecisionFilter): {
    readonly isLeading: boolean;
    readonly rows: readonly ContainerDecision[];
  } {
    const isLeading = this.#term !== null && !this.#term.signal.aborted;
    return { isLeading, rows: this.#decisions.query(filter) };
  }

  /** Number of records that this process drives now. */
  get driving(): number {
    return this.#drives.size;
  }

  /** Runs one round; while one is running the same promise is returned. Never rejects. */
  round(): Promise<void> {
    this.#round ??= this.#run().finally(() => {
      this.#round = null;
    });
    return this.#round;
  }

  /** Resolves when no record is driven any more: after the end of a term, before the Lease is released. */
  async idle(): Promise<void> {
    await this.#round;
    await this.#healing.idle();
    await this.#causes.idle();
    await this.#scaling.idle();
    await this.#groups.idle();
    await this.#chores;
    await this.#drives.idle();
    await this.#notices.idle();
  }

  async #run(): Promise<void> {
    try {
      const watched = this.#watch();
      // A ClusterHealingPolicy may select a hundred namespaces without a single target.
      const targeting = watched.filter(
        ({ policy, targets }) =>
          CONCERNS.heals(policy) && (policy.cluster === undefined || targets.workloads.length > 0),
      );
      await this.#metricsPoll.round(
        new Set(targeting.map(({ policy }) => policy.metadata.namespace)),
      );
      this.#coverage.round();
      const term = this.#term;
      if (term === null || term.signal.aborted) return;
      // Before any record is driven: its guards must know what is a group.
      this.#groups.round(watched, term.signal);
      if (!term.isAdopted && !(await this.#adopt(term))) return;
      await this.#leadRound(watched, term.signal);
    } catch (error) {
      this.#tellFailure(error);
    }
  }

  #tellFailure(error: unknown): void {
    const text = error instanceof Error ? (error.stack ?? '') : String(error);
    this.#ports.log.error('round failed', { error: text });
  }

  #watch(): readonly WatchedPolicy[] {
    const { state, analysis } = this.#ports;
    const { watched, isRebound } = this.#bindings.refresh(state, analysis);
    if (!isRebound) return watched;
    this.#book.retain(new Map(watched.map((each) => [each.policy.metadata.uid, subjectsOf(each)])));
    return watched;
  }

  /** Takes the open records over. False: it did not succeed, the next round tries again. */
  async #adopt(term: Term): Promise<boolean> {
    const { execution, log, observer } = this.#ports;
    const adoption = await execution.adopt();
    if (term.signal.aborted) return false;
    switch (adoption.kind) {
      case 'adopted':
        term.isAdopted = true;
        log.info('open records adopted', { count: adoption.records.length });
        for (const name of adoption.unreadable) log.warn('record cannot be read', { action: name });
        for (const record of adoption.records) this.#drives.start(record, term.signal);
        return true;
      case 'fenced':
        log.error('a record carries a higher epoch: not the leader', { epoch: adoption.epoch });
        observer?.fenced?.(adoption.epoch);
        return false;
      case 'failed':
        log.warn('open records could not be adopted yet', { error: adoption.message });
        return false;
    }
  }

  async #leadRound(watched: readonly WatchedPolicy[], signal: AbortSignal): Promise<void> {
    const records = this.#ports.state.actions();
    this.#drives.retain(new Set(records.map(({ metadata }) => metadata.uid)));
    for (const record of records) this.#drives.start(record, signal);
    this.#causes.round(watched, signal);
    this.#scaling.round(watched, signal);
    await this.#healing.round(watched, signal);
    this.#notices.round(signal);
    // Hundreds of statuses and deletions may be due at once: no leak waits until they are written.
    this.#chores ??= this.#doChores(watched, signal).finally(() => {
      this.#chores = null;
    });
    const over = new AbortController();
    await Promise.race([this.#chores, this.#ports.clock.sleep(PATIENCE_MS, over.signal)]);
    over.abort('over');
  }

  /** Says what was decided, and clears up. Never rejects. */
  async #doChores(watched: readonly WatchedPolicy[], signal: AbortSignal): Promise<void> {
    try {
      await this.#tellAndClear(watched, signal);
    } catch (error) {
      this.#tellFailure(error);
    }
  }

  async #tellAndClear(watched: readonly WatchedPolicy[], signal: AbortSignal): Promise<void> {
    const parts = { decisions: this.#decisions, refusals: this.#refusals };
    await reconcileIncidents(this.#ports, parts, signal);
    await this.#groups.tell(watched, signal);
    await tellApprovers(this.#ports, signal);
    await this.#policies.round(watched, signal);
    await this.#invariants.round(signal);
    await this.#leftBehind.round(signal);
    await this.#expiry.round(signal);
    await this.#groups.sweep(signal);
  }
}
