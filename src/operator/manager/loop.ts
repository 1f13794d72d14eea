// SPDX-License-Identifier: Apache-2.0
/**
 * The MAPE loop: one round after the other, on an injected clock and injected ports.
 *
 * - Every replica keeps the analysis worker and the samples from metrics.k8s.io up to date.
 * - The leader adopts the open records first, then heals: evidence becomes incidents and plans, plans
 *   become records, records are driven to their end, incidents and policies say what happened.
 *
 * A round never overlaps another; records are driven beside the rounds, and so is whatever takes long.
 */

import type { ContainerDecision, DecisionFilter } from '../../api/container-decision.ts';
import { CONCERNS } from '../../api/policy-target.ts';
import type { GroupLookup } from '../../base/domain/cluster/group-standing.ts';
import type { TriggerRef } from '../../base/domain/evidence/evidence.ts';
import type { NamespaceQueue } from '../../base/domain/runtime/namespace-queue.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { namespaceQueue, serveTasks, stackOf, type Task } from '../../base/domain/runtime/tasks.ts';
import { approvalTasks } from '../../control/change/approval/status.ts';
import { recordedHolds } from '../../control/gitops/suspension.ts';
import { HealthyVersions } from '../../control/healing/actions/undo/revert/healthy-versions.ts';
import { returnedValueTasks } from '../../control/healing/actions/undo/revert/returned-values.ts';
import { SavedDeploys } from '../../control/healing/actions/undo/revert/saved-deploys.ts';
import { valuePruning } from '../../control/healing/actions/undo/revert/stored-values.ts';
import { HealingController } from '../../control/healing/controller.ts';
import { Availability } from '../../control/healing/detect/availability/availability.ts';
import { EvidenceStore } from '../../control/healing/detect/evidence-store.ts';
import { InvariantTriggers } from '../../control/healing/detect/invariant-triggers.ts';
import {
  withheldEvidence,
  withholdsIn,
} from '../../control/healing/detect/investigate/withheld.ts';
import { PlatformWatch } from '../../control/healing/detect/platform/platform-watch.ts';
import { QueueConsumers } from '../../control/healing/detect/queues/consumers.ts';
import { ResourceMetricsPoll } from '../../control/healing/detect/resource-metrics-poll.ts';
import { ChangeTracker } from '../../control/healing/diagnose/changes/tracker.ts';
import { Opener } from '../../control/healing/diagnose/grouping/opener.ts';
import { PlatformIncidents } from '../../control/healing/diagnose/platform/incidents.ts';
import type { ActionFacts } from '../../control/healing/execute/action.ts';
import { ActionRunner } from '../../control/healing/execute/action-runner.ts';
import { OrphanedPods } from '../../control/healing/execute/orphaned-pods.ts';
import { Takeover } from '../../control/healing/execute/takeover.ts';
import { Decisions } from '../../control/healing/plan/decisions.ts';
import { Refusals } from '../../control/healing/plan/refusals.ts';
import { RootCauseController } from '../../control/healing/root-cause-controller.ts';
import { SourceController } from '../../control/healing/source/controller.ts';
import { SuspensionController } from '../../control/healing/suspension/controller.ts';
import { HistoryCleaner } from '../../control/incidents/expiry.ts';
import { IncidentPlots } from '../../control/incidents/plots.ts';
import { isUnresolved } from '../../control/incidents/status.ts';
import { unwatchedTasks } from '../../control/incidents/unwatched.ts';
import { ModelCaller } from '../../control/investigator/endpoint/caller.ts';
import { ProposalController } from '../../control/investigator/proposals/controller.ts';
import { NotificationController } from '../../control/notifications/controller.ts';
import { QuorumController } from '../../control/quorum/controller.ts';
import { ScalingController } from '../../control/scaling/controller.ts';
import { HoldIncidents } from '../../control/scaling/incidents.ts';
import { InvariantStatuses } from '../../control/status/invariants.ts';
import { PolicyStatuses } from '../../control/status/policies.ts';
import { ReleaseVerdicts } from '../../control/status/release-verdicts.ts';
import { CoveragePoll } from '../../control/status/telemetry-coverage.ts';
import { Verifications } from '../../control/status/verifications.ts';
import type { WatchedPolicy } from '../../kubernetes/cache/targets.ts';
import { Bindings } from './bindings.ts';
import type { LoopOptions, LoopPorts } from './ports.ts';

/** How long a round waits for what is written about decisions; what takes longer goes on beside the next rounds. */
const MAX_WAIT_MS = 500;

/** One term of leadership. */
interface Term {
  readonly signal: AbortSignal;
  readonly takeover: Takeover;
}

/** Detectors report nothing about a workload without pods, so after a scaling to zero its last evidence would stay. */
const subjectsOf = oncePer(({ policy, targets }: WatchedPolicy) => ({
  subjects: new Set([
    ...targets.containers,
    ...targets.workloads.flatMap(({ ref, desiredReplicas }) =>
      desiredReplicas > 0 ? ref.uid : [],
    ),
  ]),
  stopped: new Set(
    targets.workloads.flatMap(({ ref, desiredReplicas }) => (desiredReplicas > 0 ? [] : ref.uid)),
  ),
  triggers: new Set(policy.spec.triggers.map(({ name }) => name)),
}));

/** Lists what is to be done in one round. A namespace that is still busy with the task's last list is left out. */
type TaskSource = (watched: readonly WatchedPolicy[], signal: AbortSignal) => readonly Task[];

const FAILED = 'a reconcile pass failed';

/**
 * Runs the work beside the rounds: statuses, Incidents and clean-up. Each kind has a queue of its own, so one that is
 * slow or throws delays no other.
 */
class BackgroundTasks {
  readonly #ports: Pick<LoopPorts, 'clock' | 'log'>;
  readonly #queues: ReadonlyMap<TaskSource, NamespaceQueue>;

  constructor(ports: Pick<LoopPorts, 'clock' | 'log'>, sources: readonly TaskSource[]) {
    this.#ports = ports;
    this.#queues = new Map(sources.map((source) => [source, namespaceQueue(ports, FAILED)]));
  }

  /** Starts every task. Resolves when what it started is done; never rejects. */
  async round(watched: readonly WatchedPolicy[], signal: AbortSignal): Promise<void> {
    const started = [...this.#queues].map(async ([source, queue]) => {
      try {
        await serveTasks(queue, source(watched, signal), signal);
      } catch (error) {
        this.#ports.log.error(FAILED, { error: stackOf(error) });
      }
    });
    await Promise.all(started);
  }

  /** Resolves when no task is in progress. */
  async idle(): Promise<void> {
    await Promise.all([...this.#queues.values()].map((queue) => queue.idle()));
  }
}

/** Runs rounds. */
export class Loop {
  readonly #ports: LoopPorts;
  readonly #options: LoopOptions;
  readonly #bindings = new Bindings();
  readonly #evidenceStore = new EvidenceStore();
  readonly #refusals = new Refusals();
  readonly #decisions: Decisions;
  readonly #runner: ActionRunner;
  readonly #healing: HealingController;
  readonly #changes: ChangeTracker;
  readonly #versions: HealthyVersions | undefined;
  readonly #causes: RootCauseController;
  readonly #proposals: ProposalController;
  readonly #availability: Availability;
  readonly #platform: PlatformWatch;
  readonly #invariantTriggers: InvariantTriggers;
  readonly #scaling: ScalingController;
  readonly #groups: QuorumController;
  readonly #coverage: CoveragePoll;
  readonly #metricsPoll: ResourceMetricsPoll;
  readonly #queues: QueueConsumers;
  readonly #verifications: Verifications | undefined;
  readonly #releases: ReleaseVerdicts | undefined;
  readonly #background: BackgroundTasks;
  readonly #notices: NotificationController;
  readonly #model: ModelCaller | undefined;
  #term: Term | null = null;
  #round: Promise<void> | null = null;

  /** Returns the quorum state of a workload. */
  readonly group: GroupLookup = (uid) => this.#groups.standing(uid);

  /** Returns whether a deadlock explains the symptoms of a workload. */
  readonly isDeadlockVictim = (uid: string): boolean => this.#causes.isDeadlockVictim(uid);

  readonly causeOf: RootCauseController['causeOf'] = (ranking, plan) =>
    this.#causes.causeOf(ranking, plan);

  readonly evidenceOf = ({ policyUid, trigger }: TriggerRef) =>
    this.#evidenceStore.of(policyUid).filter((each) => each.trigger.trigger === trigger);

  /** For a backtest, which sees the evidence of detectors itself. */
  readonly invariantEvidence = () => this.#invariantTriggers.newest;

  readonly findingsOf = (namespace: string, name: string) =>
    this.#causes.findingsOf(namespace, name);

  readonly cluesOf: RootCauseController['cluesOf'] = (workload, onsetMs) =>
    this.#causes.cluesOf(workload, onsetMs);

  readonly knownCluesOf: RootCauseController['knownCluesOf'] = (workload) =>
    this.#causes.knownCluesOf(workload);

  readonly troublesOf: RootCauseController['troublesOf'] = (workload, onsetMs) =>
    this.#causes.troublesOf(workload, onsetMs);

  readonly diagnosesIn = (namespace: string) =>
    this.#ports.state
      .incidents(namespace)
      .filter(isUnresolved)
      .flatMap(({ metadata }) => this.findingsOf(namespace, metadata.name)?.reportedCause ?? []);

  readonly failingIn = (namespace: string, name: string): readonly string[] =>
    this.#ports.state
      .incidents(namespace)
      .filter(({ metadata }) => metadata.name === name)
      .flatMap(({ status }) => status?.problems ?? [])
      .map(({ workloadUid }) => workloadUid);

  /** Returns the fault of the platform that explains the symptoms of a workload. */
  readonly platformCause = (uid: string): string | undefined => this.#platform.causeOf(uid);

  /** Returns what an Incident has recorded about its release in Git. */
  readonly inGit = (namespace: string, name: string): ActionFacts['inGit'] => {
    const { state } = this.#ports;
    const status = state
      .incidents(namespace)
      .find(({ metadata }) => metadata.name === name)?.status;
    return status && { ...status, holds: recordedHolds(state.actions()) };
  };

  constructor(world: Omit<LoopPorts, 'group'>, options: LoopOptions) {
    const ports = { ...world, group: this.group };
    this.#groups = new QuorumController(ports, options);
    this.#ports = ports;
    this.#options = options;
    this.#runner = new ActionRunner(ports);
    this.#versions = options.revertSecret
      ? new HealthyVersions(ports, this.#evidenceStore)
      : undefined;
    const parts = {
      versions: this.#versions,
      evidenceStore: this.#evidenceStore,
      refusals: this.#refusals,
      opener: new Opener(ports),
      runner: this.#runner,
    };
    this.#changes = new ChangeTracker(ports, this.#versions !== undefined);
    this.#proposals = new ProposalController(ports, options, this.#runner);
    this.#causes = new RootCauseController(ports, options, {
      ...parts,
      changes: this.#changes,
      afterLadder: this.#proposals.afterLadder,
    });
    this.#platform = new PlatformWatch(ports, options);
    this.#availability = new Availability(ports, this.#evidenceStore, this.#platform);
    this.#invariantTriggers = new InvariantTriggers(ports.clock, this.#evidenceStore);
    this.#decisions = new Decisions(ports.state, { ...parts, causes: this.#causes });
    this.#healing = new HealingController(ports, options, parts);
    this.#scaling = new ScalingController(
      { ...ports, evidenceOf: (uid) => this.#evidenceStore.of(uid) },
      options,
    );
    this.#coverage = new CoveragePoll(ports);
    this.#metricsPoll = new ResourceMetricsPoll(ports, options);
    this.#queues = new QueueConsumers(ports);
    this.#verifications = ports.verifier && new Verifications(ports, ports.verifier, options);
    this.#releases = options.comparesReleases === true ? new ReleaseVerdicts(ports) : undefined;
    this.#background = this.#createBackgroundTasks();
    this.#notices = new NotificationController(ports, options.operatorNamespace);
    this.#model = ports.model && new ModelCaller(ports, ports.model);
    ports.analysis.onEvidence((evidence) => {
      const withholds = withholdsIn(ports.state);
      this.#evidenceStore.add(evidence.map((each) => withheldEvidence(each, withholds)));
      if (evidence.some(({ firing }) => firing)) this.#healMeanwhile();
    });
  }

  /** A round may be waiting for other policies, or for metrics.k8s.io: what fires does not wait for its end. */
  #healMeanwhile(): void {
    const term = this.#term;
    if (this.#round === null || term?.takeover.isDone !== true || term.signal.aborted) return;
    try {
      this.#healing.begin(this.#watch(), term.signal);
    } catch (error) {
      this.#logFailure(error);
    }
  }

  /** Begins a term; `signal` aborts when it ends. Nothing is done before the next round. */
  lead(signal: AbortSignal): void {
    const namespaces = this.#options.watchNamespaces ?? [];
    this.#term = {
      signal,
      takeover: new Takeover(this.#ports, this.#runner, { signal, namespaces }),
    };
  }

  /** Returns what was observed and decided about containers; `isLeading` false: what is refused is not known here. */
  decisions(filter: DecisionFilter): {
    readonly isLeading: boolean;
    readonly rows: readonly ContainerDecision[];
  } {
    const isLeading = this.#term !== null && !this.#term.signal.aborted;
    return { isLeading, rows: this.#decisions.query(filter) };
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
    await this.#background.idle();
    await this.#verifications?.idle();
    await this.#term?.takeover.idle();
    await this.#runner.idle();
    await this.#notices.idle();
    await this.#model?.idle();
  }

  async #run(): Promise<void> {
    try {
      const watched = this.#watch();
      // A ClusterHealingPolicy may select a hundred namespaces without a single target.
      const targeting = watched.filter(
        ({ policy, targets }) =>
          CONCERNS.heals(policy) && (policy.cluster === undefined || targets.workloads.length > 0),
      );
      const namespaces = new Set(targeting.map(({ policy }) => policy.metadata.namespace));
      this.#changes.configMaps.round(namespaces);
      this.#versions?.round(watched);
      await this.#metricsPoll.round(namespaces);
      this.#coverage.round();
      this.#queues.round(watched);
      this.#releases?.round(watched);
      const term = this.#term;
      this.#availability.round(watched, term?.signal.aborted === false);
      this.#invariantTriggers.round(watched);
      if (term === null || term.signal.aborted) {
        this.#ports.observer?.groups?.([]);
        return this.#notices.standBy();
      }
      // Before any record is driven: its guards must know what is a group.
      this.#groups.round(watched, term.signal);
      await term.takeover.round();
      if (!term.takeover.isDone || term.signal.aborted) return;
      await this.#leadRound(watched, term.signal);
    } catch (error) {
      this.#logFailure(error);
    }
  }

  #logFailure(error: unknown): void {
    this.#ports.log.error('a reconcile pass failed', { error: stackOf(error) });
  }

  #watch(): readonly WatchedPolicy[] {
    const { state, analysis } = this.#ports;
    const { watched, isRebound } = this.#bindings.refresh(state, analysis);
    if (!isRebound) return watched;
    this.#evidenceStore.retain(
      new Map(watched.map((each) => [each.policy.metadata.uid, subjectsOf(each)])),
    );
    return watched;
  }

  async #leadRound(watched: readonly WatchedPolicy[], signal: AbortSignal): Promise<void> {
    const records = this.#ports.state.actions();
    this.#runner.retain(new Set(records.map(({ metadata }) => metadata.uid)));
    for (const record of records) this.#runner.start(record, signal);
    this.#causes.round(watched, signal);
    this.#scaling.round(watched, signal);
    await this.#healing.round(watched, signal);
    this.#notices.round(signal);
    this.#model?.round(signal);
    this.#verifications?.round(watched, signal);
    // Hundreds of statuses and deletions may be due at once: no leak waits until they are written.
    const background = this.#background.round(watched, signal);
    const over = new AbortController();
    await Promise.race([background, this.#ports.clock.sleep(MAX_WAIT_MS, over.signal)]);
    over.abort('over');
  }

  /** What reports the decisions, and cleans up. */
  #createBackgroundTasks(): BackgroundTasks {
    const ports = this.#ports;
    const [decisions, groups] = [this.#decisions, this.#groups];
    const parts = { decisions, groups, coverage: this.#coverage, scaling: this.#scaling };
    const policies = new PolicyStatuses(ports, this.#options, {
      ...parts,
      verifications: this.#verifications,
    });
    const invariants = new InvariantStatuses(ports, this.#invariantTriggers);
    const orphanedPods = new OrphanedPods(ports);
    const suspensions = new SuspensionController(ports, this.#options);
    const holdIncidents = new HoldIncidents(ports);
    const platformIncidents = new PlatformIncidents(
      ports,
      this.#platform,
      this.#options.operatorNamespace,
    );
    const historyCleaner = new HistoryCleaner(ports, this.#options.keepsTrackRecords);
    const plots = this.#options.storesPlots === true ? new IncidentPlots(ports) : null;
    const sources = new SourceController(ports, this.#options, this.#refusals);
    const deploys = this.#versions && new SavedDeploys(ports, this.#options, this.#versions);
    return new BackgroundTasks(ports, [
      (watched) => groups.incidentTasks(watched),
      () => holdIncidents.tasks(),
      () => platformIncidents.tasks(),
      () => unwatchedTasks(ports),
      () => plots?.tasks() ?? [],
      () => sources.recordTasks(),
      (watched, signal) => sources.hostTasks(watched, signal),
      () => approvalTasks(ports),
      () => this.#proposals.tasks(),
      (watched) => policies.tasks(watched),
      (_, signal) => invariants.tasks(signal),
      (watched) => this.#releases?.tasks(watched) ?? [],
      () => orphanedPods.tasks(),
      () => suspensions.tasks(),
      (watched) => deploys?.tasks(watched) ?? [],
      valuePruning(ports, this.#options),
      returnedValueTasks(ports, this.#options),
      () => historyCleaner.tasks(),
      () => groups.cleanupTasks(),
    ]);
  }
}
