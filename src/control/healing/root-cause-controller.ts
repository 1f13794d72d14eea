// SPDX-License-Identifier: Apache-2.0
/**
 * Runs the stages of healing in their order: detect, diagnose, plan, report, execute. It decides nothing itself. The
 * control loop of the leader calls `round`, which starts a pass once a second, concurrently with the loop. While no
 * symptom fires, a pass sends no queries. README.md follows one fault through the stages.
 */

import type { ContainerDecision } from '../../api/container-decision.ts';
import type { HealingAction } from '../../api/healing-action.ts';
import type { Incident, Violation } from '../../api/incident.ts';
import type { TroublesOf } from '../../base/domain/diagnosis/clue.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import type { NamespaceQueue } from '../../base/domain/runtime/namespace-queue.ts';
import { namespaceQueue, serveTasks, type Task } from '../../base/domain/runtime/tasks.ts';
import type { WatchedPolicy } from '../../kubernetes/cache/targets.ts';
import { mergedInto } from '../incidents/status.ts';
import { IncidentWriter } from '../incidents/writer.ts';
import type { HealingParts } from './controller.ts';
import { Investigator } from './detect/investigate/investigator.ts';
import { Troubles } from './detect/investigate/troubles.ts';
import { withCorroboratedShifts } from './detect/stopped-responses/corroboration.ts';
import { firingSymptoms } from './detect/symptoms.ts';
import { isAboutToResolve, newOccurrenceOf, type Update } from './diagnose/grouping/update.ts';
import type { Assessment, Findings, IncidentCase, Opening } from './diagnose/model.ts';
import { type DiagnosisParts, DiagnosisPass, type Grouping } from './diagnose/pass.ts';
import { arePodsComing } from './execute/shared/pod-start.ts';
import { Submissions } from './execute/submissions.ts';
import { DuePlans } from './plan/due-plans.ts';
import type { AfterLadder } from './plan/model-requests.ts';
import { type Policies, Proposals } from './plan/proposals.ts';
import { runKey } from './plan/refusals.ts';
import type { HealingOptions, HealingPorts } from './ports.ts';
import { CrashLogs } from './report/crash-logs.ts';
import { IncidentReporter } from './report/reporter.ts';
import { decisionOnSymptom } from './report/symptom-decision.ts';

const INTERVAL_MS = 1_000;

type Parts = HealingParts & Pick<DiagnosisParts, 'changes'> & { afterLadder?: AfterLadder };

export class RootCauseController {
  readonly #ports: HealingPorts;
  readonly #parts: Parts;
  readonly #writer: IncidentWriter;
  readonly #queue: NamespaceQueue;

  // The stages.
  readonly #investigator: Investigator;
  readonly #troubles: Troubles;
  readonly #diagnosis: DiagnosisPass;
  readonly #proposals: Proposals;
  readonly #reporter: IncidentReporter;
  readonly #duePlans: DuePlans;
  readonly #submissions: Submissions;

  #dueAtMs: MonoMs = Number.NEGATIVE_INFINITY;
  #runningPass: Promise<void> | null = null;

  constructor(ports: HealingPorts, options: HealingOptions, parts: Parts) {
    const { state, clock } = ports;
    this.#ports = ports;
    this.#parts = parts;
    this.#writer = new IncidentWriter(ports);
    this.#queue = namespaceQueue(ports, 'the root cause analysis failed');
    this.#investigator = new Investigator(ports);
    this.#troubles = new Troubles(ports);
    const { cluesOf } = this.#investigator;
    this.#diagnosis = new DiagnosisPass(ports, options, { ...parts, cluesOf });
    this.#proposals = new Proposals(ports, options, {
      versions: parts.versions,
      readConfigMaps: (workload, sinceMs) =>
        void parts.changes.configMaps.refresh(workload, sinceMs),
    });
    this.#reporter = new IncidentReporter(ports, options, {
      writer: this.#writer,
      refusals: parts.refusals,
      cluesOf,
      crashLogs: new CrashLogs(ports),
      mayAct: (offer) => this.#proposals.mayAct(offer),
      isStarting: (action) =>
        arePodsComing(action, state.podsOf(action.spec.workload.uid), clock.wallMs()),
    });
    this.#duePlans = new DuePlans(clock, parts.refusals);
    this.#submissions = new Submissions(ports, parts);
  }

  /** Starts a pass if one is due, without waiting for it. */
  round(watched: readonly WatchedPolicy[], signal: AbortSignal): void {
    const { clock, log } = this.#ports;
    if (this.#runningPass !== null || clock.monoMs() < this.#dueAtMs) return;
    this.#runningPass = this.#runPass(watched, signal)
      .catch((error) =>
        log.error('the root cause analysis failed', {
          error: error instanceof Error ? (error.stack ?? '') : String(error),
        }),
      )
      .finally(() => {
        this.#dueAtMs = clock.monoMs() + INTERVAL_MS;
        this.#runningPass = null;
      });
  }

  /** Resolves when no pass is in progress. */
  async idle(): Promise<void> {
    await this.#runningPass;
    await this.#queue.idle();
  }

  async #runPass(watched: readonly WatchedPolicy[], signal: AbortSignal): Promise<void> {
    // Detect. The investigator reads logs and probes in the background.
    const firing = firingSymptoms(this.#parts.evidenceStore, watched);
    this.#investigator.follow(firing);
    this.#troubles.follow(firing);
    const symptoms = withCorroboratedShifts(firing, this.#ports.state, this.#investigator.cluesOf);

    // Diagnose, part 1: group the symptoms into Incidents.
    const grouping = await this.#diagnosis.group(watched, symptoms);

    const policies = new Map(watched.map((each) => [each.policy.metadata.uid, each]));
    this.#forgetOldRefusals(grouping.incidents, policies);
    const tasks = this.#tasksFor(grouping, policies, signal);
    // Not awaited: a slow namespace skips the next pass and does not delay the others.
    if (tasks.length > 0) void serveTasks(this.#queue, tasks, signal);
  }

  /** Makes a task for each Incident to open, for each to update, and for each whose victims are to be listed. */
  #tasksFor(
    { openings, updates, members }: Grouping,
    policies: Policies,
    signal: AbortSignal,
  ): readonly Task[] {
    const opens = openings.map((opening) => ({
      namespace: opening.symptoms[0].subject.pod.namespace,
      run: () => this.#open(opening, policies),
    }));
    const responses = updates.map((update) => ({
      namespace: update.incident.metadata.namespace,
      run: () => this.#update(update, policies, signal),
    }));
    const victims = [...members].flatMap(([incident, cases]) => {
      if (incident === null) return [];
      const { namespace } = incident.metadata;
      return { namespace, run: () => this.#reportVictims(incident, cases) };
    });
    return [...opens, ...responses, ...victims];
  }

  async #open(opening: Opening, policies: Policies): Promise<void> {
    const policy = policies.get(opening.symptoms[0].trigger.policyUid)?.policy;
    if (policy !== undefined) await this.#parts.opener.open(opening, policy);
  }

  /** Handles one Incident. A duplicate is only merged, and a new occurrence only reopened. Any other gets a report. */
  async #update(update: Update, policies: Policies, signal: AbortSignal): Promise<void> {
    const { incident, duplicateOf, leak, clearedMs } = update;
    if (duplicateOf) return this.#writer.report(incident, mergedInto(duplicateOf.metadata));
    const newOccurrence = newOccurrenceOf(update);
    if (newOccurrence) return this.#parts.opener.reopen(incident, newOccurrence);
    // The last report says what has ended the fault. That may be an edit that was not read yet, so read the changes
    // first.
    if (isAboutToResolve(update, this.#ports.state))
      await this.#parts.changes.catchUp(incident.metadata.namespace, clearedMs);
    if (!leak) return this.#respondToFault(update, policies, signal);

    // A leak needs no diagnosis, and controller.ts plans its fixes.
    const report = this.#reporter.reportOnLeak(update, leak);
    if (report !== null) await this.#reporter.write(incident, report);
  }

  async #respondToFault(update: Update, policies: Policies, signal: AbortSignal): Promise<void> {
    const { incident } = update;

    // Diagnose, part 2: decide the cause of this Incident.
    const diagnosed = await this.#diagnosis.diagnose(update, policies.values());
    const { input, assessedCase } = diagnosed;

    // Plan.
    const offer = assessedCase && this.#proposals.offerFor(assessedCase, policies, input.actions);

    // Report first, so that the status explains a fix before it starts. `report` also lets the diagnosis remember what
    // was reported. It returns the stored Incident, or `null` if the write has failed.
    const report = (target: Incident, assessment: Assessment) => {
      const status = this.#reporter.reportOnFault({ input, assessment, offer });
      this.#diagnosis.remember(update, assessment, status, signal);
      return this.#reporter.write(target, status);
    };
    const stored = await report(incident, diagnosed.assessment);
    const afterLadder = async () => {
      const fault = assessedCase && {
        assessedCase,
        inputs: () => this.#proposals.inputsFor(assessedCase, policies),
      };
      await this.#parts.afterLadder?.(stored ?? incident, fault, signal);
    };
    if (offer === undefined) return afterLadder();

    // Execute.
    const plans = this.#duePlans.afterWrite(incident, offer, stored !== null);
    const [plan, ...fallbacks] = plans;
    if (plan === undefined) return afterLadder();
    const isRecorded = await this.#submissions.submit(offer.policy, plan, signal, fallbacks);
    this.#parts.refusals.noteOffer(incident.metadata.name, plans);

    // Report again, now with the action or with the refusal.
    const outcome = isRecorded ? this.#diagnosis.assessForAction(diagnosed) : diagnosed.assessment;
    await report(stored ?? incident, outcome);
    // The watch does not show a new action yet, which a model may have chosen too.
    if (!isRecorded) await afterLadder();
  }

  async #reportVictims(
    incident: Incident | Violation,
    cases: readonly IncidentCase[],
  ): Promise<void> {
    const patch = this.#diagnosis.addVictims(incident, cases);
    if (patch !== undefined) await this.#writer.amend(incident, patch);
  }

  /**
   * Keeps only the refusals of existing Incidents and of firing leaks. Their keys are the names and the container runs.
   */
  #forgetOldRefusals(incidents: readonly Incident[], policies: Policies): void {
    const { refusals, evidenceStore } = this.#parts;
    const names = incidents.map(({ metadata }) => metadata.name);
    const runs = [...policies.keys()].flatMap((uid) => evidenceStore.firing(uid)).map(runKey);
    refusals.retain(new Set([...names, ...runs]));
  }

  // What the guards and the other controllers ask between two passes.

  /** Returns the actionable cause for the guards of a plan. */
  readonly causeOf: DiagnosisPass['causeForGuards'] = (ranking, plan) =>
    this.#diagnosis.causeForGuards(ranking, plan);

  /** Returns what is being done about a symptom, or why nothing is. */
  decisionOn(
    evidence: Evidence,
    inProgress: ReadonlyMap<string, HealingAction>,
  ): ContainerDecision {
    return decisionOnSymptom(evidence, this.#diagnosis.caseOf(evidence), inProgress);
  }

  /** Returns whether a deadlock explains the symptoms of a workload. */
  isDeadlockVictim(workloadUid: string): boolean {
    return this.#diagnosis.isDeadlockVictim(workloadUid);
  }

  readonly cluesOf: Investigator['cluesOf'] = (workload, onsetMs) =>
    this.#investigator.cluesOf(workload, onsetMs);

  readonly knownCluesOf: Investigator['knownCluesOf'] = (workload) =>
    this.#investigator.knownCluesOf(workload);

  readonly troublesOf: TroublesOf = (workload, onsetMs) => this.#troubles.of(workload, onsetMs);

  findingsOf(namespace: string, name: string): Findings | undefined {
    const incidents = this.#ports.state.incidents(namespace);
    const incident = incidents.find(({ metadata }) => metadata.name === name);
    return incident && this.#diagnosis.findingsOf(incident);
  }
}
