// SPDX-License-Identifier: Apache-2.0

import type { ContainerDecision } from '../../api/container-decision.ts';
import type { HealingAction } from '../../api/healing-action.ts';
import { actionOf } from '../../api/healing-policy.ts';
import type { Incident, Violation } from '../../api/incident.ts';
import { policyUidOf } from '../../api/policy-ref.ts';
import { restoresTemplate } from '../../base/domain/action-traits.ts';
import { FairMap } from '../../base/domain/bounded-cache.ts';
import type { Cause } from '../../base/domain/cause.ts';
import type { MonoMs } from '../../base/domain/clock.ts';
import { isConcurrencyDetector } from '../../base/domain/deadlock.ts';
import { isRootOf, isSure } from '../../base/domain/disturbance.ts';
import { type Evidence, subjectKey } from '../../base/domain/evidence.ts';
import type { Plan } from '../../base/domain/healing.ts';
import type { NamespaceQueue } from '../../base/domain/namespace-queue.ts';
import { oncePer } from '../../base/domain/once-per.ts';
import { suspicionOf } from '../../base/domain/release.ts';
import { namespaceQueue, serveTasks, type Task } from '../../base/domain/tasks.ts';
import type { WatchedPolicy } from '../../kubernetes/cache/targets.ts';
import { isSameStatus } from '../../kubernetes/client/write-status.ts';
import { isOpen, isSuspending } from '../../kubernetes/objects/healing-action.ts';
import { withEscalation } from '../incidents/escalation.ts';
import { symptomUidOf } from '../incidents/new-incident.ts';
import {
  actionNames,
  type IncidentReport,
  isGivenUp,
  isUnresolved,
  mergedInto,
} from '../incidents/status.ts';
import { isOfTrigger } from '../incidents/text/facts.ts';
import { IncidentWriter } from '../incidents/writer.ts';
import type { HealingParts } from './controller.ts';
import { Investigator } from './detect/investigate/investigator.ts';
import { investigationStatus } from './detect/investigate/status.ts';
import { hasTriggerFor } from './detect/triggers.ts';
import {
  type Assessment,
  type AssessmentInput,
  assess,
  assessedCase,
  type Findings,
  withRestart,
} from './diagnose/assessment/assessment.ts';
import { updateGroupDiagnosis, withFault } from './diagnose/assessment/diagnosis.ts';
import { FindingsMemory } from './diagnose/assessment/memory.ts';
import { checkObjects } from './diagnose/causes/checks.ts';
import { CauseFinder } from './diagnose/causes/finder.ts';
import type { Ranking } from './diagnose/causes/ranking.ts';
import { backendsOf, clientOf } from './diagnose/causes/surroundings.ts';
import { withDependents, withWholeAdvice } from './diagnose/changes/advice.ts';
import { IncidentChanges } from './diagnose/changes/incident-changes.ts';
import type { ChangeTracker } from './diagnose/changes/tracker.ts';
import { changesBefore } from './diagnose/changes/weighing.ts';
import { type FaultCase, namespaceOf, workloadUidOf } from './diagnose/faults/cases.ts';
import { type Ending, endingOf } from './diagnose/faults/ending.ts';
import { isFading, isLeak, symptomKey } from './diagnose/faults/problems.ts';
import {
  actionsFor,
  actionsOn,
  containersOf,
  historiesIn,
} from './diagnose/faults/workload-history.ts';
import type { Observations } from './diagnose/grouping/observations.ts';
import { NO_MEMORY, type Opening, reconcile } from './diagnose/grouping/reconcile.ts';
import { ofOccurrence, supersedesEscalation } from './diagnose/grouping/recurrence.ts';
import { whyUnwatched } from './diagnose/grouping/unwatched.ts';
import type { Update } from './diagnose/grouping/update.ts';
import { leakFactsOf, leakingRuns } from './diagnose/leaks/runs.ts';
import { LimitFinder } from './diagnose/limits/finder.ts';
import { VerdictReader } from './diagnose/release/reader.ts';
import { arePodsComing } from './execute/shared/pod-start.ts';
import { Submissions } from './execute/submissions.ts';
import { type Offer, type Policies, Proposals } from './plan/proposals.ts';
import { ruleKey, runKey } from './plan/refusals.ts';
import type { HealingOptions, HealingPorts } from './ports.ts';
import { CrashLogs } from './report/crash-logs.ts';
import { harmStatus } from './report/harm.ts';
import { leakReport } from './report/leak-status.ts';
import { withScaling } from './report/scaling.ts';
import { caseReport, inhibitedBy } from './report/status.ts';

const INTERVAL_MS = 1_000;
/** A fix waits for the status that explains it, but a status that cannot be written must not stop all healing. */
const MAX_FAILED_WRITES = 3;
const MAX_INCIDENTS = 1_024;

const replicasOf = (incident: Incident, by: WatchedPolicy | undefined): number | undefined =>
  by?.policy.metadata.namespace === incident.metadata.namespace &&
  by.policy.spec.triggers.some(({ name }) => name === incident.spec.trigger)
    ? by.targets.workloads.find(({ ref }) => ref.uid === symptomUidOf(incident))?.desiredReplicas
    : undefined;

const ladderOf = (offer: Offer | undefined) =>
  offer === undefined ? 'observed' : offer.plans.length === 0 && !offer.wait ? 'none' : 'step';

/** An approver must be able to read in the Incident why a change is reverted or a remedy is tried. */
const needingNoStatus = (plans: readonly Plan[]): readonly Plan[] => {
  const index = plans.findIndex(({ revert, trial }) => revert ?? trial);
  return index < 0 ? plans : plans.slice(0, index);
};

/**
 * Keeps the Incidents of all triggers, one for each fault, and proposes the next step at a root cause. It runs on the
 * leader, concurrently with the control loop, and sends no queries while no symptom fires.
 */
export class RootCauseController {
  readonly #ports: HealingPorts;
  readonly #operatorNamespace: string;
  readonly #proposals: Proposals;
  readonly #parts: HealingParts;
  readonly #incidents: IncidentWriter;
  readonly #submissions: Submissions;
  readonly #edits: ChangeTracker;
  readonly #changes: IncidentChanges;
  readonly #causes: CauseFinder;
  readonly #releases: VerdictReader;
  readonly #limits: LimitFinder;
  readonly #crashLogs: CrashLogs;
  readonly #investigator: Investigator;
  readonly #queue: NamespaceQueue;
  readonly #findings = new FindingsMemory();
  /** How often in a row the write before a request has failed, by the uid of the Incident. */
  readonly #failedWrites = new FairMap<number>(MAX_INCIDENTS);
  #memory = NO_MEMORY;
  /** The case of each firing symptom. */
  #cases = new Map<string, FaultCase>();
  #dueAtMs: MonoMs = Number.NEGATIVE_INFINITY;
  #busy: Promise<void> | null = null;

  constructor(
    ports: HealingPorts,
    options: HealingOptions,
    parts: HealingParts,
    changes: ChangeTracker,
  ) {
    this.#ports = ports;
    this.#operatorNamespace = options.operatorNamespace;
    this.#proposals = new Proposals(ports, options, parts.versions);
    this.#parts = parts;
    this.#incidents = new IncidentWriter(ports);
    this.#submissions = new Submissions(ports, parts);
    this.#edits = changes;
    this.#changes = new IncidentChanges(ports, changes, parts.versions);

    this.#releases = new VerdictReader(ports);
    this.#investigator = new Investigator(ports);
    this.#limits = new LimitFinder(ports, options.singleProcessOomKill);
    this.#crashLogs = new CrashLogs(ports);
    this.#causes = new CauseFinder(ports, changes, this.#limits, this.#investigator.cluesOf);
    this.#queue = namespaceQueue(ports, 'the root cause analysis failed');
  }

  /** Starts an analysis pass if one is due, without waiting for it. */
  round(watched: readonly WatchedPolicy[], signal: AbortSignal): void {
    const { clock, log } = this.#ports;
    if (this.#busy !== null || clock.monoMs() < this.#dueAtMs) return;
    this.#busy = this.#analyze(watched, signal)
      .catch((error) =>
        log.error('the root cause analysis failed', {
          error: error instanceof Error ? (error.stack ?? '') : String(error),
        }),
      )
      .finally(() => {
        this.#dueAtMs = clock.monoMs() + INTERVAL_MS;
        this.#busy = null;
      });
  }

  /** Resolves when no analysis pass is in progress. */
  async idle(): Promise<void> {
    await this.#busy;
    await this.#queue.idle();
  }

  /**
   * Returns what is being done about a symptom, or why nothing is. @param inProgress open HealingActions by Incident
   */
  decisionOn(
    evidence: Evidence,
    inProgress: ReadonlyMap<string, HealingAction>,
  ): ContainerDecision {
    const found = evidence.firing ? this.#cases.get(symptomKey(evidence)) : undefined;
    const incident = found?.incident ?? null;
    const cause = found?.causedBy;
    if (cause !== undefined)
      return { evidence, incident, refusal: inhibitedBy(cause), action: null };
    if (incident?.status === undefined) return { evidence, incident, refusal: null, action: null };
    if (incident.spec.subject.workload.uid !== subjectKey(evidence))
      return { evidence, incident, refusal: inhibitedBy(incident), action: null };
    const action = inProgress.get(incident.metadata.name) ?? null;
    const { reason = 'Detected', message = '' } = incident.status;
    return {
      evidence,
      incident,
      action,
      refusal: action === null && reason !== 'Detected' ? { reason, message } : null,
    };
  }

  /** Returns whether a deadlock explains the symptoms of a workload. */
  isDeadlockVictim(workloadUid: string): boolean {
    return [...this.#cases.values()].some(
      (found) =>
        found.causedBy && isOfTrigger(found.causedBy) && workloadUidOf(found) === workloadUid,
    );
  }

  causeOf(ranking: Ranking, plan: Plan): Cause | null {
    return this.#causes.causeOf(ranking, plan, [...this.#cases.values()]);
  }

  findingsOf(namespace: string, name: string): Findings | undefined {
    const incident = this.#ports.state
      .incidents(namespace)
      .find(({ metadata }) => metadata.name === name);
    return incident && this.#findings.of(incident);
  }

  async #analyze(watched: readonly WatchedPolicy[], signal: AbortSignal): Promise<void> {
    const policies = new Map(watched.map((each) => [each.policy.metadata.uid, each]));
    const seen = await this.#observe(watched, policies);
    this.#findings.retain(seen.incidents);
    const { cases, members, openings, updates, memory } = reconcile(seen, this.#memory);
    [this.#cases, this.#memory] = [cases, memory];
    const { refusals, evidenceStore } = this.#parts;
    const runs = [...policies.keys()].flatMap((uid) => evidenceStore.firing(uid)).map(runKey);
    refusals.retain(new Set([...seen.incidents.map(({ metadata }) => metadata.name), ...runs]));
    this.#limits.retain(seen.incidents);
    const tasks: readonly Task[] = [
      ...openings.map((each) => ({
        namespace: namespaceOf(each),
        run: () => this.#open(each, policies),
      })),
      ...updates.map((each) => ({
        namespace: each.incident.metadata.namespace,
        run: () => this.#update(each, policies, signal),
      })),
      ...[...members].flatMap(([to, own]) =>
        to ? { namespace: to.metadata.namespace, run: () => this.#addVictims(to, own) } : [],
      ),
    ];
    // Not awaited: a slow namespace skips the next pass and does not delay the others.
    if (tasks.length > 0) void serveTasks(this.#queue, tasks, signal);
  }

  async #observe(watched: readonly WatchedPolicy[], policies: Policies): Promise<Observations> {
    const { state, clock } = this.#ports;
    const symptomsOf = (own: readonly WatchedPolicy[], read: 'of' | 'firing') =>
      own.flatMap(({ policy }) =>
        this.#parts.evidenceStore[read](policy.metadata.uid).filter(
          (each) => each.symptom !== undefined && hasTriggerFor(policy, each),
        ),
      );
    const firing = symptomsOf(watched, 'firing');
    this.#investigator.follow(firing);
    const disturbances = await this.#causes.find(
      firing.filter(({ detector }) => !isConcurrencyDetector(detector)),
    );
    // Otherwise the symptoms of other namespaces decide whether this pass reads before or after its round's writes.
    await clock.sleep(0);
    const byNamespace = Map.groupBy(watched, ({ policy }) => policy.metadata.namespace);
    const policiesOf = ({ metadata }: Incident) => byNamespace.get(metadata.namespace) ?? [];
    const evidenceOf = oncePer((own: readonly WatchedPolicy[]) => symptomsOf(own, 'of'));
    const { evidenceStore } = this.#parts;
    const leaking = watched
      .flatMap((each) => leakingRuns(evidenceStore, each))
      .flatMap(({ pod, evidence }) => (pod.deleting ? [] : evidence));
    return {
      firing: [...firing, ...leaking],
      leakFactsOf: (incident) => leakFactsOf(state, evidenceStore, policiesOf(incident), incident),
      whyUnwatched: (incident) => whyUnwatched(state, policiesOf(incident), incident),
      disturbances,
      incidents: state.incidents(),
      trackedOf: this.#findings.trackedOf,
      around: this.#causes.around,
      groups: state.violations(),
      evidenceIn: (namespace) => evidenceOf(byNamespace.get(namespace) ?? []),
      podsOf: (uid) => state.podsOf(uid),
      workloadsIn: (namespace) => state.workloads(namespace),
      actionsOf: oncePer((incident: Incident) =>
        ofOccurrence(incident, actionsFor(state, incident)),
      ),
      changesOf: (workload, fromMs) => state.changes.of(workload, fromMs),
      replicasOf: (incident) => replicasOf(incident, policies.get(policyUidOf(incident))),
      hasRollbackStep: ({ trigger }) =>
        (policies.get(trigger.policyUid)?.policy.spec.actions ?? []).some(
          (step) =>
            restoresTemplate(actionOf(step).type) && step.mode !== 'Observe' && !step.triggers,
        ),
      nowMs: clock.wallMs(),
      monoMs: clock.monoMs(),
    };
  }

  async #open(opening: Opening, policies: Policies): Promise<void> {
    const policy = policies.get(opening.symptoms[0].trigger.policyUid)?.policy;
    if (policy !== undefined) await this.#parts.opener.open(opening, policy);
  }

  /** A quorum group and a leak need no diagnosis. This adds the affected workloads to their Incidents. */
  async #addVictims(incident: Incident | Violation, cases: readonly FaultCase[]): Promise<void> {
    const { status, metadata } = incident;
    if (status === undefined || !isUnresolved(incident)) return;
    if (!isOfTrigger(incident))
      return this.#incidents.amend(incident, { diagnosis: updateGroupDiagnosis(incident, cases) });
    if (!isLeak(incident)) return;
    const { uid } = incident.spec.subject.workload;
    const found = cases.find(
      ({ disturbance }) =>
        disturbance !== null &&
        isRootOf(disturbance, uid) &&
        (isSure(disturbance) || disturbance.suspects[0].kind === 'Memory'),
    );
    if (!found?.disturbance) return;
    // The kills look like crashes, but the leak causes them.
    const cause = { ...found.disturbance.suspects[0], kind: 'Memory' } as const;
    const ofLeak: FaultCase = {
      ...found,
      disturbance: { ...found.disturbance, suspects: [cause] },
    };
    await this.#incidents.amend(incident, {
      diagnosis: withFault(metadata.namespace, ofLeak, status.diagnosis),
    });
  }

  async #update(update: Update, policies: Policies, signal: AbortSignal): Promise<void> {
    const { state, clock } = this.#ports;
    const { refusals, opener } = this.#parts;
    const { incident, found, leak, recovery, clearedMs, duplicateOf } = update;
    const { namespace } = incident.metadata;
    if (duplicateOf) return this.#incidents.report(incident, mergedInto(duplicateOf.metadata));
    if (
      found?.incident === incident &&
      incident.status?.occurrences &&
      supersedesEscalation(incident, found)
    )
      return opener.reopen(incident, found);
    const isEnding =
      found === null &&
      recovery.state === 'Clear' &&
      !actionsFor(state, incident).some((each) => isOpen(each) || isSuspending(each));
    if (isEnding) await this.#edits.catchUp(namespace, clearedMs);
    const counted = leak
      ? { ...update.before, incident: { ...incident, status: leak.status } }
      : { ...update.before, listed: update.problems };
    const ending = () => endingOf(counted, historiesIn(state, incident, clock.wallMs()), clearedMs);
    if (!leak) return this.#respond(update, ending, policies, signal);
    const refusalOf = (evidence: Evidence) => refusals.forDisplay(runKey(evidence));
    const expectedRefusalOf = (evidence: Evidence) =>
      refusals.expected(runKey(evidence), clock.monoMs());
    const ruleRefusalOf = (evidence: Evidence) => refusals.of(ruleKey(runKey(evidence)));
    const lookups = { refusalOf, expectedRefusalOf, ruleRefusalOf };
    const report = leakReport({ ...update, ...lookups, leak, ending });
    if (report !== null) await this.#write(incident, report);
  }

  #write(incident: Incident, report: IncidentReport): Promise<Incident | null> {
    const { state } = this.#ports;
    const listed = report.diagnosis ? {} : changesBefore(state, incident);
    // A notification that was recorded meanwhile would make the write fail with a conflict.
    const newest = state
      .incidents(incident.metadata.namespace)
      .find(
        ({ metadata, status }) =>
          metadata.uid === incident.metadata.uid &&
          isSameStatus({ ...status, notices: {} }, { ...incident.status, notices: {} }),
      );
    return this.#incidents.stored(newest ?? incident, { ...report, ...listed });
  }

  async #gather(update: Update, policies: Policies): Promise<AssessmentInput> {
    const [{ state, clock }, { incident, found }] = [this.#ports, update];
    const actions = ofOccurrence(incident, actionsFor(state, incident));
    const suspicion = suspicionOf(found?.disturbance, found?.symptoms ?? []);
    const verdict = await this.#releases.verdictOn(suspicion, policies.values());
    const [{ around }, observed] = [
      this.#causes,
      found && checkObjects(incident.metadata.namespace, found),
    ];
    const backends = backendsOf(around, (observed && clientOf(observed))?.uid ?? '');
    return {
      update,
      actions,
      verdict,
      around,
      weighing: await this.#changes.weigh(
        incident,
        observed,
        verdict,
        backends.map(({ server }) => server.uid),
      ),
      shortages:
        found?.incident === incident ? await this.#limits.find(incident, found) : { reached: [] },
      podsOf: ({ uid }) => state.podsOf(uid),
      nowMs: clock.wallMs(),
    };
  }

  /** Assesses a fault of a whole workload, reports on it, and then proposes the next step. */
  async #respond(
    update: Update,
    ending: () => Ending,
    policies: Policies,
    signal: AbortSignal,
  ): Promise<void> {
    const { incident, found } = update;
    const input = await this.#gather(update, policies);
    const assessment = assess(input, this.#findings.of(incident));
    const offer =
      found?.incident === incident
        ? this.#proposals.offerFor(assessedCase(found, assessment), policies, input.actions)
        : undefined;
    const write = (to: Incident, own: Assessment) => {
      const report = this.#report(input, withRestart(own, offer?.restart), offer, ending);
      this.#findings.keep(update.before, own, report, signal);
      return this.#write(to, report);
    };
    const stored = await write(incident, assessment);
    if (offer === undefined) return;
    const [plan, ...later] = this.#duePlans(incident, offer, stored !== null);
    if (plan === undefined) return;
    const isRecorded = await this.#submissions.submit(offer.policy, plan, signal, later);
    this.#parts.refusals.noteOffer(incident.metadata.name, [plan, ...later]);
    await write(stored ?? incident, isRecorded ? assess(input, assessment, 'acting') : assessment);
  }

  #duePlans(
    { metadata, status }: Incident,
    { plans, policy }: Offer,
    isStored: boolean,
  ): readonly Plan[] {
    const [{ refusals }, { namespace, name, uid }] = [this.#parts, metadata];
    const failures = isStored ? 0 : (this.#failedWrites.get(uid) ?? 0) + 1;
    if (isStored) this.#failedWrites.delete(uid);
    else this.#failedWrites.set(namespace, uid, failures);
    if (isGivenUp(status) || (!isStored && failures < MAX_FAILED_WRITES)) return [];
    const possible = isStored ? plans : needingNoStatus(plans);
    const isDue =
      refusals.isNewOffer(name, possible) ||
      !refusals.isBackingOff(name, policy.metadata.generation, this.#ports.clock.monoMs());
    return isDue ? possible : [];
  }

  #report(
    { update, actions }: AssessmentInput,
    assessment: Assessment,
    offer: Offer | undefined,
    ending: () => Ending,
  ): IncidentReport {
    const [{ state, clock }, { incident, found }] = [this.#ports, update];
    const [{ name, namespace }, { reached }] = [incident.metadata, assessment.shortages];
    const report = caseReport({
      ...update,
      assessment,
      actions,
      containers: containersOf(state, incident),
      ending,
      changesOf: ({ spec }) => state.changes.of({ ...spec.workload, namespace }, 0),
      workloadActions: actionsOn(state, namespace, incident.spec.subject.workload.uid),
      refusal: offer?.wait ?? this.#parts.refusals.of(name),
      nowMs: clock.wallMs(),
      ladder: found?.incident === incident ? ladderOf(offer) : 'none',
      isLive: offer?.plans.some(({ live }) => live),
      hasLiveRule: offer?.plans.some(({ live, rule }) => live && rule),
    });
    const whole = {
      ...withDependents(withWholeAdvice(report), assessment.weighing?.dependents),
      ...actionNames(actionsFor(state, incident)),
      harm: harmStatus(state, update, clock.wallMs()),
      crashLog: this.#crashLogs.of(incident),
      investigation: investigationStatus(this.#investigator.cluesOf, incident, found),
      reachedLimits: reached?.length ? [...reached] : undefined,
    };
    const now = {
      state,
      nowMs: clock.wallMs(),
      isFading:
        isFading(found?.symptoms ?? []) || assessment.decision?.check === 'BackendRestarted',
    };
    return withEscalation(withScaling(whole, incident, now), {
      incident,
      actions,
      symptoms: found && offer && this.#proposals.mayAct(offer) ? found.symptoms : [],
      refusal: offer?.plans[0] && this.#parts.refusals.of(name),
      coinciding: update.coinciding.flatMap(({ symptoms }) => (isFading(symptoms) ? [] : symptoms)),
      isFading: now.isFading,
      isStarting: (one) => arePodsComing(one, state.podsOf(one.spec.workload.uid), clock.wallMs()),
      ofPlatform: state.violations(this.#operatorNamespace),
      nowMs: clock.wallMs(),
    });
  }
}
