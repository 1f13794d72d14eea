// SPDX-License-Identifier: Apache-2.0
/**
 * The diagnosis, from top to bottom. This is the only file that starts a step, so it shows their whole order. The root
 * cause controller runs a pass once a second, in two parts:
 *
 * 1. `group`, once for the cluster: ranks the suspects, groups the symptoms into faults, and the faults into Incidents.
 * 2. `diagnose`, once for each unresolved Incident: reads its release, changes and limits, and decides its cause.
 *
 * A pass has two results. The **reported cause** is what the Incident says. It may rest on logs, which any client can
 * write into. The **actionable cause** is what remedies and guards rely on, and no check of a lead takes part in it.
 *
 * The class reads the cluster and remembers the last pass. The functions below it are pure. model.ts has the types, and
 * ../README.md follows one fault through these steps.
 */

import type { Incident, Violation } from '../../../api/incident.ts';
import type { Plan } from '../../../base/domain/actions/healing.ts';
import type { Versions } from '../../../base/domain/actions/revert.ts';
import type { Cause } from '../../../base/domain/diagnosis/cause.ts';
import type { CluesOf, Investigation } from '../../../base/domain/diagnosis/clue.ts';
import { type Disturbance, visibleIn } from '../../../base/domain/diagnosis/disturbance.ts';
import { suspicionOf } from '../../../base/domain/diagnosis/release.ts';
import { isConcurrencyDetector } from '../../../base/domain/evidence/deadlock.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import type { IncidentReport } from '../../incidents/status.ts';
import { isOpenedByTrigger } from '../../incidents/text/facts.ts';
import type { EvidenceStore } from '../detect/evidence-store.ts';
import type { HealingOptions, HealingPorts } from '../ports.ts';
import {
  type AssessmentInput,
  assessmentOf,
  type FaultInput,
  findingsOf,
  hasFaultToDiagnose,
} from './assessment/assessment.ts';
import { withContradiction } from './assessment/contradiction.ts';
import { describeDecision } from './assessment/diagnosis.ts';
import { holdEarlierCause } from './assessment/hold.ts';
import { FindingsMemory } from './assessment/memory.ts';
import { confirmByRollback } from './assessment/rollback-proof.ts';
import { stageOf } from './assessment/stage.ts';
import { addVictims, type VictimsPatch } from './assessment/victims.ts';
import {
  awaitsCpu,
  checkBackends,
  checkChanges,
  checkIdentity,
  checkLeads,
  checkMeasured,
  checkObjects,
  checkPlaces,
  checkSlowness,
} from './causes/checks.ts';
import type { MeasuredInput } from './causes/measured.ts';
import { type DecisionFacts, leadsToFollow } from './causes/open-reason.ts';
import { PlacementReader } from './causes/placement-reader.ts';
import { causeFor, causeIn, causeOutsideWorkload, type FaultRanking } from './causes/ranking.ts';
import { RankingReader } from './causes/ranking-reader.ts';
import { doubtOverload } from './causes/retries.ts';
import { doubtLoggedCause } from './causes/second-clue.ts';
import { backendsOf, clientOf, investigationsOf, NO_CLUES } from './causes/surroundings.ts';
import { separateUnlinked } from './causes/unlinked.ts';
import { awaitedWorkers } from './causes/workers.ts';
import { doubtByChanges, overruleRanking } from './changes/concluded.ts';
import { IncidentChanges } from './changes/incident-changes.ts';
import type { ChangeTracker } from './changes/tracker.ts';
import { namespaceOf, workloadUidOf } from './faults/cases.ts';
import { doubtSlightDelay, groupSymptoms } from './faults/group-symptoms.ts';
import { symptomKey } from './faults/problems.ts';
import { actionsFor } from './faults/workload-history.ts';
import type { Observations } from './grouping/observations.ts';
import { observe } from './grouping/observe.ts';
import { type Memory, NO_MEMORY, type Reconciled, reconcile } from './grouping/reconcile.ts';
import { ofOccurrence } from './grouping/recurrence.ts';
import { ownCaseOf, type Update } from './grouping/update.ts';
import { LimitFinder } from './limits/finder.ts';
import type {
  AssessedCase,
  Assessment,
  Decision,
  Fault,
  Findings,
  IncidentCase,
  RankedFault,
  Stage,
  Surroundings,
} from './model.ts';
import { withRemainingHarm } from './recovery/reader.ts';
import { withoutRemovedCause } from './recovery/removed-cause.ts';
import { VerdictReader } from './release/reader.ts';

/** What the diagnosis shares with the rest of the control loop. */
export interface DiagnosisParts {
  readonly evidenceStore: EvidenceStore;
  readonly changes: ChangeTracker;
  readonly versions?: Versions | undefined;
  /** What the investigator has read so far. No pass waits for it. */
  readonly cluesOf: CluesOf;
}

/** The result of part 1. */
export interface Grouping extends Pick<Reconciled, 'openings' | 'updates' | 'members'> {
  /** All Incidents about workloads, as this pass has seen them. */
  readonly incidents: readonly Incident[];
}

/** The result of part 2. */
export interface DiagnosedIncident {
  readonly input: AssessmentInput;
  /** Has the reported cause. */
  readonly assessment: Assessment;
  /** Has the actionable cause. Missing if the Incident has no fault of its own, and so gets no fix. */
  readonly assessedCase?: AssessedCase;
}

export class DiagnosisPass {
  readonly #ports: HealingPorts;
  readonly #parts: DiagnosisParts;

  // The readers.
  readonly #ranking: RankingReader;
  readonly #placements: PlacementReader;
  readonly #releases: VerdictReader;
  readonly #changes: IncidentChanges;
  readonly #limits: LimitFinder;

  // What the last pass has left. A new leader starts from the status of the Incidents.
  readonly #findings = new FindingsMemory();
  #groupingMemory = NO_MEMORY;
  #rankedSymptoms: readonly Evidence[] = [];
  #investigations: ReadonlyMap<string, Investigation> = new Map();
  #cases: Reconciled['cases'] = new Map();

  constructor(ports: HealingPorts, options: HealingOptions, parts: DiagnosisParts) {
    this.#ports = ports;
    this.#parts = parts;
    this.#ranking = new RankingReader(ports, parts.changes);
    this.#placements = new PlacementReader(ports);
    this.#releases = new VerdictReader(ports);
    this.#changes = new IncidentChanges(ports, parts.changes, parts.versions);
    this.#limits = new LimitFinder(ports, options.singleProcessOomKill);
  }

  /**
   * Part 1: decides which Incidents to open, and which fault each unresolved one has now. It also replaces what this
   * class remembers of the last pass, so call it once in each pass, before `diagnose`.
   */
  async group(watched: readonly WatchedPolicy[], symptoms: readonly Evidence[]): Promise<Grouping> {
    // A concurrency finding names its own cause, so it needs no ranking.
    this.#rankedSymptoms = symptoms.filter(({ detector }) => !isConcurrencyDetector(detector));
    this.#investigations = investigationsOf(this.#rankedSymptoms, this.#parts.cluesOf);
    const disturbances = await this.#rank(this.#rankedSymptoms);
    // `#rank` waits for queries only if there are symptoms, and the watches catch up during that wait. Yield in either
    // case. Otherwise, whether this pass sees recent writes would depend on whether some other namespace has symptoms.
    await this.#ports.clock.sleep(0);

    const seen = observe(this.#ports, {
      watched,
      symptoms,
      disturbances,
      evidenceStore: this.#parts.evidenceStore,
      around: this.#surroundings(),
      trackedOf: this.#findings.trackedOf,
    });
    // Forget what was kept for the Incidents that are resolved or deleted.
    this.#findings.retain(seen.incidents);
    this.#limits.retain(seen.incidents);

    const { cases, memory, openings, updates, members } = groupIntoIncidents(
      seen,
      this.#groupingMemory,
    );
    this.#cases = cases;
    this.#groupingMemory = memory;
    return { incidents: seen.incidents, openings, updates, members };
  }

  /** Gets the ranking of the analysis, corrects it, and merges the faults that share a node or a zone. */
  async #rank(symptoms: readonly Evidence[]): Promise<readonly RankedFault[]> {
    if (symptoms.length === 0) return [];
    const ranking = await this.#ranking.read(symptoms);
    const corrected = this.#correctRanking(ranking);
    const merged = checkSlowness(corrected, { state: this.#ports.state, firing: symptoms });
    return checkPlaces(merged, await this.#placements.read(merged, symptoms));
  }

  /** The analysis knows only telemetry. These steps add what the cluster's objects and metrics-server show. */
  #correctRanking(ranking: readonly Disturbance[]): readonly RankedFault[] {
    const around = this.#surroundings();
    const measured: MeasuredInput = {
      state: this.#ports.state,
      throttlingOf: (workload, sinceMs) => this.#limits.throttlingOf(workload, sinceMs),
      hasUnreadSettings: (uid) => this.#parts.changes.hasUnreadSettings(uid),
    };
    return ranking
      .map((fault) => checkIdentity(fault, measured))
      .flatMap((fault) => separateUnlinked(fault, this.#rankedSymptoms, around))
      .map((fault) => checkMeasured(fault, measured));
  }

  /** Part 2: decides the cause of one Incident. */
  async diagnose(grouped: Update, watched: Iterable<WatchedPolicy>): Promise<DiagnosedIncident> {
    const { state } = this.#ports;
    // If the alarms have ended: has the harm too?
    const update = await withRemainingHarm(this.#ports, this.#parts.cluesOf, grouped);
    const { incident, incidentCase } = update;
    const ownCase = ownCaseOf(update);
    const actions = ofOccurrence(incident, actionsFor(state, incident));

    // Did the last release cause the fault?
    const suspicion = suspicionOf(incidentCase?.disturbance, incidentCase?.symptoms ?? []);
    const verdict = await this.#releases.verdictOn(suspicion, watched);

    // Does Kubernetes report an outage that says more than the ranking?
    const reportedCase = incidentCase && checkObjects(incident.metadata.namespace, incidentCase);

    // Which recent changes fit the fault, in the workload or in its backends?
    const around = this.#surroundings();
    const client = reportedCase && clientOf(reportedCase);
    const backendUids = [
      ...backendsOf(around, client?.uid ?? '').map(({ server }) => server),
      ...(reportedCase && client ? awaitedWorkers(reportedCase, client, around) : []),
    ].map(({ uid }) => uid);
    const weighing = await this.#changes.weigh(incident, reportedCase, verdict, backendUids);

    // Has the workload reached one of its limits?
    const shortages = ownCase ? await this.#limits.find(incident, ownCase) : { reached: [] };

    const input: AssessmentInput = {
      update,
      reportedCase,
      actions,
      verdict,
      around,
      weighing,
      shortages,
      podsOf: ({ uid }) => state.podsOf(uid),
    };

    // The first result is `assessment.reportedCause`.
    const assessment = assess(input, this.#findings.of(incident));
    if (ownCase === undefined) return { input, assessment };

    // The second result is what remedies and guards rely on. So it starts again from the fault of part 1, and leaves
    // out `checkObjects`, the leads, and any cause that is held from an earlier pass.
    const disturbance = overruleRanking(ownCase.disturbance, weighing);
    const actionableCause = disturbance && causeIn(namespaceOf(ownCase), disturbance);
    const assessedCase = { ...ownCase, disturbance, assessment, actionableCause };
    return { input, assessment, assessedCase };
  }

  /**
   * Assesses an Incident again when an action is being recorded. The Incident must then report the cause that led to
   * the action, so the stage `acting` keeps an earlier cause from being held in its place.
   */
  assessForAction({ input, assessment }: DiagnosedIncident): Assessment {
    return assess(input, assessment, 'acting');
  }

  /** In place of part 2, for the Incident of a leak or a quorum group, whose cause is observed directly. */
  addVictims(
    incident: Incident | Violation,
    cases: readonly IncidentCase[],
  ): VictimsPatch | undefined {
    return addVictims(incident, cases);
  }

  /** Keeps what was reported for the next pass, until this leader's term ends. */
  remember(
    update: Update,
    assessment: Assessment,
    report: IncidentReport,
    term: AbortSignal,
  ): void {
    this.#findings.keep(update.before, assessment, report, term);
  }

  /** Returns the actionable cause again, for the guards of a plan, from a ranking that they have just queried. */
  causeForGuards({ disturbances }: FaultRanking, plan: Plan): Cause | null {
    const rankedCause = causeFor({ disturbances: this.#correctRanking(disturbances) }, plan);
    const lastFaults = [...this.#cases.values()];
    return causeOutsideWorkload(plan, rankedCause, lastFaults, this.#surroundings()) ?? rankedCause;
  }

  /** Returns the case that the last pass has put a symptom into. */
  caseOf(evidence: Evidence): IncidentCase | undefined {
    return evidence.firing ? this.#cases.get(symptomKey(evidence)) : undefined;
  }

  findingsOf(incident: Incident): Findings {
    return this.#findings.of(incident);
  }

  /**
   * Returns whether the last pass has put the fault of a workload down to a deadlock. `causedBy` is the Incident of
   * either a deadlock or a quorum group, and only the former is opened by a trigger.
   */
  isDeadlockVictim(workloadUid: string): boolean {
    return [...this.#cases.values()].some(
      (each) =>
        each.causedBy && isOpenedByTrigger(each.causedBy) && workloadUidOf(each) === workloadUid,
    );
  }

  #surroundings(): Surroundings {
    return {
      state: this.#ports.state,
      investigationOf: (uid) => this.#investigations.get(uid) ?? NO_CLUES,
      calleesOf: (uid) => this.#parts.changes.calleesOf(uid),
      nowMs: this.#ports.clock.wallMs(),
    };
  }
}

/** The pure end of part 1: from symptoms and ranked faults to Incidents. */
export const groupIntoIncidents = (seen: Observations, memory: Memory): Reconciled => {
  const grouped = groupSymptoms(seen.firing, seen.disturbances);
  const doubted = grouped.map(doubtSlightDelay).map(doubtLoggedCause);
  const faults = checkBackends(doubted, seen.around);
  return reconcile({ faults, seen, memory, awaitsCpu: (fault) => awaitsCpu(fault, seen.around) });
};

/** The pure end of part 2: arrives at the reported cause. Without a fault, the findings of the last pass stay. */
export const assess = (
  input: AssessmentInput,
  previous: Findings,
  stage: Stage = stageOf(input, previous.reportedCause),
): Assessment => {
  const findings = hasFaultToDiagnose(input)
    ? assessFault(input, previous, stage)
    : { ...withoutRemovedCause(previous, input.update), decision: undefined };
  const proven = findings.reportedCause && confirmByRollback(findings.reportedCause, input.actions);
  const reportedCause = proven && withContradiction(proven, findings, input);
  return assessmentOf({ ...findings, reportedCause }, input, stage);
};

/** Decides the cause from the evidence of this pass, and then chooses between that and the cause of the last pass. */
const assessFault = (input: FaultInput, previous: Findings, stage: Stage) => {
  const { namespace } = input.update.incident.metadata;
  const decision = decideCause(namespace, input.reportedCase, input);
  const current = describeDecision(namespace, input.reportedCase, decision, input);
  const held = holdEarlierCause(current, previous, input, stage);
  return { ...findingsOf({ current, held, previous }, input, stage), decision };
};

/** Runs the last two steps of the table: first the changes, then the leads. */
export const decideCause = (
  namespace: string,
  { symptoms, disturbance }: Fault,
  facts: DecisionFacts,
): Decision => {
  const visible = disturbance && visibleIn(namespace, disturbance);
  const doubted = doubtByChanges(visible, facts.weighing);
  const afterChanges = doubtOverload(
    { symptoms, disturbance: checkChanges(doubted, facts) },
    facts,
  );
  const leads = leadsToFollow(namespace, { symptoms, disturbance: afterChanges }, facts);
  const fault = leads ? checkLeads(leads) : afterChanges;

  // A fault without a `check` was changed by none, so its cause is the one that the telemetry has ranked first.
  const check = fault === null ? 'NotKnown' : (fault.check ?? 'Telemetry');
  // If the first suspect is a release, add the verdict on that release.
  const template = fault?.suspects[0].release?.template;
  if (template === undefined || facts.verdict === undefined) return { check, fault, leads };
  const release = { template, verdict: facts.verdict.verdict, check: facts.verdict.check };
  return { check, fault, leads, release };
};
