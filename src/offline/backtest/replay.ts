// SPDX-License-Identifier: Apache-2.0
/**
 * An operator in the past: the decoder, engine, loop and executor of the real one, in mode DryRun, on a virtual clock.
 * Nothing leaves the process.
 */

import { isDeepStrictEqual } from 'node:util';
import { type AnalysisEngine, createEngine, engineSink } from '../../analysis/engine.ts';
import { DETECTORS } from '../../analysis/registry.ts';
import { ResourceMetricsStore } from '../../analysis/windows/resource-metrics.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import type { Incident } from '../../api/incident.ts';
import { asksFirst } from '../../api/step-mode.ts';
import { isReplacement, isUndo } from '../../base/domain/actions/action-traits.ts';
import type { Plan } from '../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Log } from '../../base/instrumentation/log.ts';
import { noTracer } from '../../base/instrumentation/trace.ts';
import { BudgetLedger } from '../../control/change/budget-ledger.ts';
import { actions as remedies } from '../../control/healing/actions/index.ts';
import { MigrationLogReader } from '../../control/healing/actions/undo/data/migration-logs.ts';
import type { Action } from '../../control/healing/execute/action.ts';
import { Executor } from '../../control/healing/execute/executor.ts';
import type { Submission } from '../../control/healing/execute/executor-ports.ts';
import { refusalKey } from '../../control/healing/plan/refusals.ts';
import type { Execution } from '../../control/healing/ports.ts';
import { createDatabases } from '../../control/quorum/adapters/databases.ts';
import type { GuardInput } from '../../control/safety/guard.ts';
import type { DeclaredOptions } from '../../ingestion/declared/declaration.ts';
import { Ingest } from '../../ingestion/otlp/ingest.ts';
import { Normaliser } from '../../ingestion/otlp/semantics/normalise.ts';
import type { ExportJob } from '../../ingestion/otlp/server/port-messages.ts';
import type { ClusterState } from '../../kubernetes/cache/cluster-state.ts';
import { Loop } from '../../operator/manager/loop.ts';
import type { ModelApiServer } from '../simulate/api-server.ts';
import { type InProcessAnalysis, inProcessAnalysis } from '../simulate/in-process-analysis.ts';
import { VirtualClock } from '../simulate/virtual-clock.ts';
import { MAX_REQUEST_BYTES } from './exporter-file.ts';
import { type Hindsight, inHindsight, judgeInHindsight } from './hindsight.ts';
import type { Change } from './history.ts';
import { Journal } from './journal.ts';
import { PastCluster, placeOf } from './past-cluster.ts';
import { Sight } from './sight.ts';
import type { Tape } from './tape.ts';
import { watchedState } from './watched-state.ts';

/** A policy or an InvariantSpec, with its defaults filled in. */
export type Manifest = Parameters<ModelApiServer['put']>[1];

/** What one version of the policies would have done. */
export interface Outcome extends Pick<Journal, 'incidents' | 'actions' | 'blocked'> {
  /** What was not seen or not played. */
  readonly notes: readonly string[];
}

const ROUND_MS = 1_000;
const COVERAGE_ROUNDS = 60;
/** Of a longer gap in the recording only so much is played. */
const GAP_MS = 600_000;
const OPTIONS = {
  operatorNamespace: 'homeostat-system',
  operatorMaxMode: 'DryRun',
  writeDeadlineMs: 3_000,
  resourceMetricsIntervalMs: GAP_MS,
} as const;
const LEADERSHIP = {
  identity: 'backtest',
  leaseName: 'backtest',
  epoch: () => 1,
  mayWrite: () => true,
};

/** The recording goes on as if nothing had been done. That must neither count again, nor hold up the next pod. */
const ANSWERED = {
  kind: 'Refuse',
  reason: 'TargetChanged',
  message: 'it would have been acted on; the recording continues without that action',
} as const;

/** Some actions are permitted only because a person is asked. That person is taken to agree at once. */
const asIn = (policy: HealingPolicy | undefined, plan: Plan): Plan => ({
  ...plan,
  needsApproval: policy !== undefined && asksFirst(policy, plan.step),
});

const NO_LOGS =
  'The logs of pods are not recorded, so they are taken to show no migration. In a cluster, a rollback asks if they show one or cannot be read';

const ignore = (): void => undefined;

export class Replay {
  readonly engine: AnalysisEngine;
  readonly #over = new AbortController();
  readonly #said = new Map<string, Hindsight>();
  readonly #sight: Sight;
  readonly #clock: VirtualClock;
  readonly #cluster: PastCluster;
  readonly #journal: Journal;
  readonly #analysis: InProcessAnalysis;
  readonly #ingest: Ingest;
  readonly #loop: Loop;
  readonly #hasPolicies: boolean;
  #rounds = 0;
  #wanted: unknown;
  #tape: Tape | undefined;

  constructor(
    manifests: readonly Manifest[],
    changes: readonly Change[],
    fromMs: UnixMs,
    { trustedNamespaces = [], declaredMetrics }: DeclaredOptions = {},
  ) {
    this.engine = createEngine({ detectors: DETECTORS, trustedNamespaces });
    const clock = new VirtualClock(fromMs - ROUND_MS);
    const cluster = new PastCluster(clock, changes);
    const analysis = inProcessAnalysis(this.engine, clock);
    [this.#clock, this.#cluster, this.#analysis] = [clock, cluster, analysis];
    this.#journal = new Journal(clock);
    this.#hasPolicies = manifests.some(({ kind }) => kind !== 'InvariantSpec');
    this.#ingest = new Ingest({
      normaliser: new Normaliser({
        trustedNamespaces,
        declaredMetrics,
        isContainer: (claim) => this.engine.isContainer(claim),
      }),
      sink: engineSink(this.engine, clock),
      limitBytes: MAX_REQUEST_BYTES,
    });
    for (const manifest of manifests) cluster.server.put(placeOf(manifest), manifest);
    cluster.server.onChange(({ resource, object }) => {
      if (resource === 'incidents') this.#journal.see(object as Incident);
    });
    const state = watchedState(cluster.server, (resource) => cluster.knows(resource));
    this.#sight = new Sight(state);
    const complain: Log['warn'] = (message, keys) => this.#sight.fault(message, keys?.error ?? '');
    const metrics = new ResourceMetricsStore();
    const parts = {
      clock,
      cluster,
      analysis,
      metrics,
      leadership: LEADERSHIP,
      ledger: new BudgetLedger({ cluster, clock }),
    };
    const executor = new Executor(
      {
        ...parts,
        evaluate: (action, input) => this.#decide(action, input),
        group: (uid) => this.#loop.group(uid),
        changes: state.changes,
        // `NO_LOGS` says so.
        migrationLogs: new MigrationLogReader(clock, async () => ''),
        platformCause: (uid) => this.#loop.platformCause(uid),
        isDeadlockVictim: (uid) => this.#loop.isDeadlockVictim(uid),
        evidenceOf: (trigger) => this.#loop.evidenceOf(trigger),
        diagnosesIn: (namespace) => this.#loop.diagnosesIn(namespace),
        causeOf: (ranking, plan) => this.#loop.causeOf(ranking, plan),
      },
      OPTIONS,
      remedies.map((each) => cluster.withRecordedReads(inHindsight(each))),
    );
    this.#loop = new Loop(
      {
        ...parts,
        state,
        remedies,
        tracer: noTracer,
        events: { emit: ignore },
        execution: this.#witnessed(executor, state),
        log: { debug: ignore, info: ignore, warn: ignore, error: complain },
        databases: { ...createDatabases(''), access: async () => 'the past cannot be probed' },
        denials: () => [],
      },
      OPTIONS,
    );
    this.#loop.lead(this.#over.signal);
  }

  /** Keeps the objects and the analysis of every time on a tape. */
  recordOn(tape: Tape): void {
    this.#tape = tape;
    tape.follow(this.#cluster.server, () => this.#clock.wallMs());
  }

  /** Lets the time pass. */
  async passUntil(untilMs: UnixMs): Promise<void> {
    const gapFromMs = this.#clock.wallMs() + GAP_MS;
    while (this.#clock.wallMs() < untilMs) {
      const nowMs = this.#clock.wallMs();
      if (nowMs >= gapFromMs) await this.#clock.advance(Math.max(0, untilMs - nowMs - ROUND_MS));
      await this.#round();
    }
  }

  /** Lets the time pass until a request came, and takes it in. */
  async hear(job: ExportJob): Promise<void> {
    await this.passUntil(job.receivedAtMs);
    const answer = await this.#ingest.accept({ ...job, receivedAtMs: this.#clock.wallMs() });
    if ('message' in answer && (answer.kind !== 'partial' || answer.rejected > 0)) {
      this.#sight.fault('Telemetry was refused', answer.message);
    }
  }

  /** Decides on the last requests, and ends. */
  async finish(isFromPrometheus = false): Promise<Outcome> {
    await this.#round();
    this.#tape?.sample(this.engine, this.#clock.wallMs(), true);
    this.#over.abort();
    this.#cover();
    for (const { trigger, message } of this.engine.failures()) {
      this.#sight.fault(`The trigger ${trigger.trigger} failed`, message);
    }
    const { incidents, actions, blocked } = this.#journal;
    return {
      incidents,
      actions,
      blocked,
      notes: [
        ...this.#sight.notes(this.#hasPolicies, isFromPrometheus),
        ...(actions.some(({ action }) => isUndo(action)) ? [NO_LOGS] : []),
      ],
    };
  }

  async #round(): Promise<void> {
    this.#cluster.catchUp();
    this.#sight.see(this.#analysis.tick());
    this.#sight.see(this.#loop.invariantEvidence());
    this.#rounds += 1;
    if (this.#rounds % COVERAGE_ROUNDS === 0) this.#cover();
    this.#tape?.sample(this.engine, this.#clock.wallMs());
    // It may sleep on this clock.
    void this.#loop.round();
    await this.#clock.advance(ROUND_MS);
    const wanted = this.engine.wantedAttributes();
    // Building the decoder's tables costs more than the rest of a round.
    if (!isDeepStrictEqual(wanted, this.#wanted)) this.#ingest.want(wanted);
    this.#wanted = wanted;
  }

  #cover(): void {
    const coverage = this.engine.query({ kind: 'coverage', nowMs: this.#clock.wallMs() });
    this.#sight.cover(coverage.workloads);
    this.#sight.noteIgnored(coverage.otherClusters, coverage.ignoredCounters);
  }

  #decide(action: Action, input: GuardInput): Hindsight['refusal'] {
    if (input.recordName === null && this.#journal.isAnswered(input.plan)) return ANSWERED;
    const { policy, approvalReason: why } = input;
    // Approval of a restart is also the second source for a symptom.
    const plan =
      (isReplacement(input.plan.step.action) || input.plan.trial || input.plan.rule) &&
      why?.kind === 'known' &&
      why.value !== null
        ? { ...input.plan, needsApproval: true }
        : asIn(policy.kind === 'known' ? policy.value : undefined, input.plan);
    const said = judgeInHindsight(action, { ...input, plan }, this.#cluster);
    this.#said.set(refusalKey(input.plan), said);
    return said.refusal;
  }

  #witnessed(executor: Executor, state: ClusterState): Execution {
    const submit = async (proposed: Plan): Promise<Submission> => {
      const plan = asIn(
        state.policies().find(({ metadata }) => metadata.uid === proposed.policyUid),
        proposed,
      );
      const submission = await executor.submit(plan);
      const said = this.#said.get(refusalKey(plan));
      this.#said.delete(refusalKey(plan));
      if (!this.#journal.isAnswered(plan)) this.#journal.judged(plan, submission, said);
      return submission;
    };
    return {
      submit,
      drive: (record, signal) => executor.drive(record, signal),
      adopt: () => executor.adopt(),
      // A pod that an operator took out of its ReplicaSet at the time goes its recorded way.
      recover: async () => null,
    };
  }
}
