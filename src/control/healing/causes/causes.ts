// SPDX-License-Identifier: Apache-2.0

import type { ContainerDecision } from '../../../api/container-decision.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import { actionOf } from '../../../api/healing-policy.ts';
import type { Incident } from '../../../api/incident.ts';
import { policyUidOf } from '../../../api/policy-ref.ts';
import type { MonoMs } from '../../../base/domain/clock.ts';
import { isConcurrencyDetector } from '../../../base/domain/deadlock.ts';
import { isRootOf, isSure, SURE } from '../../../base/domain/disturbance.ts';
import type { WorkloadRef } from '../../../base/domain/entity.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../base/domain/evidence.ts';
import { hashName } from '../../../base/domain/hash-name.ts';
import { diagnosisOf } from '../../../base/domain/healing.ts';
import type { NamespaceQueue } from '../../../base/domain/namespace-queue.ts';
import { UNAVAILABLE } from '../../../base/domain/outage.ts';
import { suspicionOf } from '../../../base/domain/release.ts';
import { namespaceQueue, serveTasks, type Task } from '../../../base/domain/tasks.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import type { ObservedPod } from '../../../kubernetes/objects/pod-facts.ts';
import { symptomUidOf } from '../../incidents/new-incident.ts';
import { actionNames, isGivenUp, isUnresolved } from '../../incidents/status.ts';
import { IncidentWriter } from '../../incidents/writer.ts';
import { IncidentChanges } from '../changes/incident-changes.ts';
import type { ChangeTracker } from '../changes/tracker.ts';
import type { HealingParts } from '../controller.ts';
import { VerdictReader } from '../gather/release-verdict.ts';
import { hasTriggerFor } from '../leaks.ts';
import type { HealingOptions, HealingPorts } from '../ports.ts';
import { Submissions } from '../submissions.ts';
import { actionsByIncident, actionsOn, containersOf } from '../workload-history.ts';
import { casesOf, type FaultCase, ownsIncident, symptomsIn, workloadUidOf } from './cases.ts';
import { isUnexplained, withCoincidence } from './coincidence.ts';
import { concurrencyCases } from './concurrency-cases.ts';
import { updateDiagnosis, updateGroupDiagnosis } from './diagnosis.ts';
import { withGroup } from './groups.ts';
import { Openings, symptomKey } from './opening.ts';
import { beganWithLoss, isNodeLoss, isOutage, withMissingPods } from './outages.ts';
import { type Offer, type Policies, Proposals } from './proposals.ts';
import { RecentDeadlocks } from './recent-deadlocks.ts';
import { ofOccurrence, recurringOf, reopened, supersedesEscalation } from './recurrence.ts';
import { SharedCauses } from './shared-causes.ts';
import { caseReport, inhibitedBy } from './status.ts';

const INTERVAL_MS = 1_000;

const isWatched = (incident: Incident, by: WatchedPolicy | undefined): boolean =>
  by?.policy.metadata.namespace === incident.metadata.namespace &&
  by.policy.spec.triggers.some(({ name }) => name === incident.spec.trigger) &&
  by.targets.workloads.some(
    ({ ref, desiredReplicas }) => ref.uid === symptomUidOf(incident) && desiredReplicas > 0,
  );

/** Returns whether a release is the confirmed cause of a case, and a policy with a symptom there has a `rollback` step. */
const mayRollBack = (
  { disturbance, symptoms }: Omit<FaultCase, 'incident'>,
  policies: Policies,
): boolean =>
  disturbance !== null &&
  isSure(disturbance) &&
  (disturbance.suspects[0].kind === 'Rollout' || disturbance.suspects[0].release !== undefined) &&
  symptoms.some(
    (each) =>
      isRootOf(disturbance, subjectKey(each)) &&
      policies
        .get(each.trigger.policyUid)
        ?.policy.spec.actions.some((step) => actionOf(step).type === 'rollback'),
  );

const isBeingConfirmed = ({ firing, measures }: Evidence): boolean =>
  !firing && (measures['confirmations'] ?? 0) > 0;

/** The first scrape of a new pod shows no rate yet, so its callers fail visibly before it does. */
const isUnprovenRelease = ({ detector, classification }: Evidence): boolean =>
  detector === 'RolloutRegression' && classification === 'unknown';

/** The outage of a lost node keeps an Incident open, whichever workload has it, and says more than a doubtful cause. */
const shownOf = (own: FaultCase | undefined, cases: readonly FaultCase[]): FaultCase | undefined =>
  own !== undefined && (own.symptoms.some(isOutage) || (own.disturbance && isSure(own.disturbance)))
    ? own
    : (cases.find(({ symptoms }) => isNodeLoss(symptoms[0])) ?? own);

const ladderOf = (offer: Offer | undefined) =>
  offer === undefined ? 'observed' : offer.plans.length === 0 ? 'none' : 'step';

/**
 * Opens one Incident at the root cause of a set of symptoms, and proposes the next step there. It runs on the leader,
 * concurrently with the control loop, and sends no queries while no symptom fires.
 */
export class RootCauseController {
  readonly #ports: HealingPorts;
  readonly #proposals: Proposals;
  readonly #parts: HealingParts;
  readonly #incidents: IncidentWriter;
  readonly #submissions: Submissions;
  readonly #edits: ChangeTracker;
  readonly #changes: IncidentChanges;
  readonly #shared: SharedCauses;
  readonly #releases: VerdictReader;
  readonly #queue: NamespaceQueue;
  readonly #deadlocks = new RecentDeadlocks();
  readonly #openings = new Openings();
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
    this.#proposals = new Proposals(ports, options);
    this.#parts = parts;
    this.#incidents = new IncidentWriter(ports);
    this.#submissions = new Submissions(ports, parts);
    this.#edits = changes;
    this.#changes = new IncidentChanges(ports, changes);
    this.#shared = new SharedCauses(ports);
    this.#releases = new VerdictReader(ports);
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
    const cause = found?.group ?? found?.deadlock;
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
      (found) => found.deadlock !== undefined && workloadUidOf(found) === workloadUid,
    );
  }

  async #analyze(watched: readonly WatchedPolicy[], signal: AbortSignal): Promise<void> {
    const { state } = this.#ports;
    const { evidenceStore } = this.#parts;
    const firing = watched
      .filter(({ policy }) => evidenceStore.isFiring(policy.metadata.uid))
      .flatMap(({ policy }) =>
        evidenceStore
          .firing(policy.metadata.uid)
          .filter((each) => each.symptom !== undefined && hasTriggerFor(policy, each)),
      );
    const policies = new Map(watched.map((each) => [each.policy.metadata.uid, each]));
    const cases = await this.#casesOf(firing, policies);
    const unresolved = state.incidents().filter(isUnresolved);
    this.#cases = new Map(
      cases.flatMap((found) => found.symptoms.map((each) => [symptomKey(each), found] as const)),
    );
    const due = this.#openings.due(cases, {
      unresolved,
      hasDownCause: (found) => this.#downCause(found) !== undefined,
      suspectedBeside: (symptom) => this.#suspectedBeside(symptom),
      nowMs: this.#ports.clock.monoMs(),
    });
    if (cases.length + unresolved.length === 0) return;
    const byIncident = Map.groupBy(cases, ({ incident }) => incident?.metadata.uid);
    const opening = due.map(
      (symptom): Task => ({
        namespace: symptom.subject.pod.namespace,
        run: () => this.#open(symptom, policies),
      }),
    );
    const updating = unresolved.map((incident): Task => {
      const { namespace, uid } = incident.metadata;
      const own = byIncident.get(uid) ?? [];
      const run = () =>
        incident.spec.since === undefined
          ? this.#addToLeak(incident, own)
          : this.#reconcile(incident, own, policies, signal);
      return { namespace, run };
    });
    // Not awaited: a slow namespace skips the next pass and does not delay the others.
    void serveTasks(this.#queue, [...this.#addToGroups(cases), ...opening, ...updating], signal);
  }

  async #casesOf(firing: readonly Evidence[], policies: Policies): Promise<readonly FaultCase[]> {
    const { state, analysis, clock } = this.#ports;
    const nowMs = clock.wallMs();
    const { true: findings = [], false: symptoms = [] } = Object.groupBy(firing, ({ detector }) =>
      String(isConcurrencyDetector(detector)),
    );
    const own = findings.length === 0 ? [] : concurrencyCases(findings, state.incidents());
    this.#deadlocks.update(own, nowMs);
    if (symptoms.length === 0) return own;
    const diagnose = async () =>
      (await analysis.query({ kind: 'disturbances', nowMs })).disturbances;
    const first = symptoms.every(isOutage) ? [] : await diagnose();
    const newest = (await this.#edits.sendToAnalysis(first)) ? await diagnose() : first;
    const disturbances = await this.#shared.join(
      newest.map((each) => withMissingPods(this.#edits.withDoubt(each), state)),
      new Set(symptoms.filter(isNodeLoss).map(({ subject }) => subject.pod.namespace)),
    );
    const groups = state.violations();
    const incidents = state.incidents().filter(({ spec }) => !isConcurrencyDetector(spec.detector));
    const others = casesOf(symptoms, disturbances, {
      incidents,
      nowMs,
      mayRollBack: (found) => mayRollBack(found, policies),
    });
    return [
      ...own,
      ...others.map((found) =>
        this.#deadlocks.attach(withGroup(withCoincidence(found, incidents, nowMs), groups, nowMs)),
      ),
    ];
  }

  /** The quorum controller handles the group. This only adds the affected workloads to its Incident. */
  #addToGroups(cases: readonly FaultCase[]): readonly Task[] {
    return [...Map.groupBy(cases, (each) => each.group)].flatMap(([group, own]) => {
      if (group?.status?.state !== 'Open') return [];
      const run = () =>
        this.#incidents.amend(group, { diagnosis: updateGroupDiagnosis(group, own) });
      return [{ namespace: group.metadata.namespace, run }];
    });
  }

  #suspectedBeside(symptom: Evidence): readonly string[] {
    return this.#parts.evidenceStore
      .of(symptom.trigger.policyUid)
      .filter((each) => each.symptom && (isBeingConfirmed(each) || isUnprovenRelease(each)))
      .map(subjectKey)
      .filter((uid) => uid !== subjectKey(symptom));
  }

  /** Returns a node that was lost as an Incident began, while the trigger `unavailable` has yet to report it. */
  #lostNodeOf(incident: Incident): string | undefined {
    const { state } = this.#ports;
    const isLost = ({ facts, trouble }: ObservedPod): boolean =>
      trouble?.state === 'NodeLost' && !facts.deleting;
    if (!state.pods(incident.metadata.namespace).some(isLost)) return undefined;
    const [pod] = this.#parts.evidenceStore
      .of(policyUidOf(incident))
      .filter((each) => each.detector === UNAVAILABLE && isBeingConfirmed(each))
      .flatMap(({ subject }) => subject.workload ?? [])
      .flatMap((workload) =>
        state
          .podsOf(workload.uid)
          .filter(isLost)
          .filter(({ trouble }) => trouble && beganWithLoss(incident, workload, trouble.sinceMs)),
      );
    return pod?.facts.nodeName ?? undefined;
  }

  /** Returns the root cause of a case if it has no symptom, but the API server confirms that it cannot serve. */
  #downCause(found: FaultCase): WorkloadRef | undefined {
    const { disturbance, symptoms } = found;
    const cause = disturbance?.suspects[0].party.workload;
    if (!cause || disturbance.suspects[0].probability < SURE || cause.uid === workloadUidOf(found))
      return undefined;
    const isDown = this.#ports.state
      .podsOf(cause.uid)
      .every(({ facts }) => !facts.ready || facts.deleting);
    return isDown && cause.namespace === symptoms[0].subject.pod.namespace ? cause : undefined;
  }

  #templateOf({ subject }: Evidence): string {
    return this.#ports.state.pod(subject.pod.uid)?.facts.templateHash ?? '';
  }

  #reopen(incident: Incident, found: FaultCase): Promise<void> {
    const symptoms = symptomsIn(incident.metadata.namespace, found);
    const template = this.#templateOf(symptoms[0] ?? found.symptoms[0]);
    const nowMs = this.#ports.clock.wallMs();
    return this.#incidents.report(incident, reopened(incident, symptoms, template, nowMs));
  }

  /** Reopens the Incident of a recurring fault, or creates one. Its name is derived from the onset, so a retry cannot create a duplicate. */
  async #open(first: Evidence, policies: Policies): Promise<void> {
    const { state, clock } = this.#ports;
    const policy = policies.get(first.trigger.policyUid)?.policy;
    if (policy === undefined) return;
    const { pod, workload, container } = first.subject;
    const found = this.#cases.get(symptomKey(first));
    const cause = found?.symptoms[0] === first ? this.#downCause(found) : undefined;
    const about = cause ?? workload;
    const closed = state
      .incidents(pod.namespace)
      .filter((each) => each.spec.subject.workload.uid === about?.uid && !isUnresolved(each));
    const recurring = found && recurringOf(closed, found, this.#templateOf(first), clock.wallMs());
    if (found && recurring) return this.#reopen(recurring, found);
    const name = hashName(about?.name ?? pod.name, [
      subjectKey(first),
      beganAtMs(first),
      closed.length,
      // A symptom of the same workload may have begun at the same time.
      ...(isConcurrencyDetector(first.detector) ? [first.detector] : []),
    ]);
    const restartCount =
      state.pod(pod.uid)?.facts.containers.find((each) => each.name === container)?.restartCount ??
      0;
    await this.#incidents.open({
      kind: 'trigger',
      policy,
      diagnosis: diagnosisOf(name, first),
      restartCount,
      cause,
    });
  }

  /** The healing controller handles the leak. This only adds the affected workloads to its Incident. */
  async #addToLeak(incident: Incident, cases: readonly FaultCase[]): Promise<void> {
    const { status, metadata } = incident;
    const { uid } = incident.spec.subject.workload;
    const found = cases.find(
      ({ disturbance }) =>
        disturbance !== null &&
        isRootOf(disturbance, uid) &&
        (isSure(disturbance) || disturbance.suspects[0].kind === 'Memory'),
    );
    if (status === undefined || !found?.disturbance) return;
    // The kills look like crashes, but the leak causes them.
    const cause = { ...found.disturbance.suspects[0], kind: 'Memory' } as const;
    const ofLeak: FaultCase = {
      ...found,
      disturbance: { ...found.disturbance, suspects: [cause] },
    };
    await this.#incidents.amend(incident, {
      diagnosis: updateDiagnosis(metadata.namespace, ofLeak, status.diagnosis, {
        stage: 'settled',
      }),
    });
  }

  async #reconcile(
    incident: Incident,
    cases: readonly FaultCase[],
    policies: Policies,
    signal: AbortSignal,
  ): Promise<void> {
    const { state, clock } = this.#ports;
    const { evidenceStore, refusals } = this.#parts;
    const { name, namespace } = incident.metadata;
    const own = cases.find(ownsIncident);
    if (own && incident.status?.occurrences && supersedesEscalation(incident, own))
      return this.#reopen(incident, own);
    const watcher = policies.get(policyUidOf(incident));
    const newest = evidenceStore.about(incident, symptomUidOf(incident));
    // An Incident may record several symptoms, and lasts as long as any of them.
    const recalled = evidenceStore.recalled(incident, watcher?.policy.spec.triggers ?? []);
    const evidence = newest?.firing === true ? newest : (recalled ?? newest);
    const all = (actionsByIncident(state.actions(namespace)).get(name) ?? []).toSorted((a, b) =>
      a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp),
    );
    const actions = ofOccurrence(incident, all);
    const found =
      shownOf(own, cases) ?? (evidence && this.#cases.get(symptomKey(evidence))) ?? null;
    const suspicion = suspicionOf(found?.disturbance, found?.symptoms ?? []);
    const verdict = await this.#releases.verdictOn(suspicion, policies.values());
    const offer = own && this.#proposals.offerFor(own, policies, actions);
    const [plan, ...later] = offer?.plans ?? [];
    if (
      offer !== undefined &&
      !isGivenUp(incident.status) &&
      plan !== undefined &&
      !refusals.isBackingOff(name, offer.policy.metadata.generation, clock.monoMs())
    ) {
      await this.#submissions.submit(offer.policy, plan, signal, later);
    }
    const report = caseReport({
      incident: this.#changes.plain(incident),
      evidence,
      actions,
      podsOf: ({ uid }) => state.podsOf(uid),
      coinciding: cases.filter((each) => !ownsIncident(each) && isUnexplained(each)),
      containers: containersOf(state, incident),
      pods: state.pods(namespace),
      historyOf: (uid) => ({
        pods: state
          .podsOf(uid)
          .map(({ facts }) => facts)
          .filter((pod) => pod.namespace === namespace && !pod.deleting),
        actions: actionsOn(state, namespace, uid),
      }),
      refusal: refusals.of(name),
      nowMs: clock.wallMs(),
      found,
      verdict,
      lostNode: found === null ? this.#lostNodeOf(incident) : undefined,
      isWatched: isWatched(incident, watcher),
      ladder: own === undefined ? 'none' : ladderOf(offer),
    });
    const explained = await this.#changes.explain(incident, report);
    await this.#incidents.report(incident, { ...explained, ...actionNames(all) });
  }
}
