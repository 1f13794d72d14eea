// SPDX-License-Identifier: Apache-2.0
/**
 * The stage `report`: builds the status of an Incident, and writes it. The root cause controller calls it after the
 * planner, because the status says which fix is next, or why there is none. It reports the cause that the diagnosis has
 * decided, and never changes it. The summary and the notifications are worded from this status, in control/incidents.
 */

import type { HealingAction } from '../../../api/healing-action.ts';
import type { Incident } from '../../../api/incident.ts';
import type { RestartVerdict } from '../../../base/domain/diagnosis/cause.ts';
import type { CluesOf } from '../../../base/domain/diagnosis/clue.ts';
import { isSameStatus } from '../../../kubernetes/client/write-status.ts';
import {
  isPendingRequest,
  pluginCommand,
  requestOf,
} from '../../../kubernetes/objects/approval-request.ts';
import { withEscalation } from '../../incidents/escalation.ts';
import { actionNames, type IncidentReport } from '../../incidents/status.ts';
import { adviceFields } from '../../incidents/text/advice.ts';
import type { IncidentWriter } from '../../incidents/writer.ts';
import { investigationStatus } from '../detect/investigate/status.ts';
import type { AssessmentInput } from '../diagnose/assessment/assessment.ts';
import { withDependents, withWholeAdvice } from '../diagnose/changes/advice.ts';
import { changesBefore } from '../diagnose/changes/weighing.ts';
import { type Ending, endingOf } from '../diagnose/faults/ending.ts';
import { isFading } from '../diagnose/faults/problems.ts';
import {
  actionsFor,
  actionsOn,
  containersOf,
  historiesIn,
} from '../diagnose/faults/workload-history.ts';
import { ownCaseOf, type Update } from '../diagnose/grouping/update.ts';
import type { LeakState } from '../diagnose/leaks/recovery.ts';
import type { Assessment } from '../diagnose/model.ts';
import { type Refusals, ruleKey, runKey } from '../plan/refusals.ts';
import type { Offer } from '../plan/remedy.ts';
import type { HealingOptions, HealingPorts } from '../ports.ts';
import { alertsStatus } from './alerts.ts';
import type { CrashLogs } from './crash-logs.ts';
import { harmStatus } from './harm.ts';
import { leakReport } from './leak-status.ts';
import { withScaling } from './scaling.ts';
import { caseReport } from './status.ts';

interface ReporterParts {
  readonly writer: IncidentWriter;
  readonly refusals: Refusals;
  readonly cluesOf: CluesOf;
  readonly crashLogs: CrashLogs;
  /** Returns whether the policy of an offer is in a mode that changes the cluster. */
  readonly mayAct: (offer: Offer) => boolean;
  /** Returns whether the new pods of an action are on their way. */
  readonly isStarting: (action: HealingAction) => boolean;
}

/** What the earlier stages have made of one Incident. */
interface PlannedIncident {
  readonly input: AssessmentInput;
  readonly assessment: Assessment;
  /** Missing if no policy may act, or if the Incident has no fault of its own. */
  readonly offer: Offer | undefined;
}

/**
 * Returns whether a step of the policy remains to be tried (`step`) or not (`none`); `observed` if no policy may act.
 * An Incident without a fault of its own gets no fix, so it has no step.
 */
const ladderOf = (update: Update, offer: Offer | undefined) => {
  if (ownCaseOf(update) === undefined) return 'none';
  if (offer === undefined) return 'observed';
  return offer.plans.length > 0 || offer.wait ? 'step' : 'none';
};

/** Adds the planner's verdict on whether a restart may help to the reported cause. */
const withRestartVerdict = (
  assessment: Assessment,
  restart: RestartVerdict | undefined,
): Assessment => {
  const { reportedCause, stage } = assessment;
  if (!reportedCause || !restart) return assessment;
  const { verdict, check } = restart;
  // After an action, the new pods of its trial make the verdict `Wait`. Keep the verdict that has led to the action.
  if (stage === 'settled' && verdict === 'Wait') return assessment;
  return { ...assessment, reportedCause: { ...reportedCause, restart: { verdict, check } } };
};

/** While a request waits for the plugin, that is the way back: `helm rollback` by hand has no preview and no refusals. */
const withHelmRequest = (
  report: IncidentReport,
  actions: readonly HealingAction[],
): IncidentReport => {
  const { diagnosis } = report;
  const waiting = actions.find((each) => each.spec.revert?.helm && isPendingRequest(each));
  if (!waiting || !diagnosis?.nextStep?.command?.startsWith('helm rollback')) return report;
  const advice = adviceFields({
    subject: diagnosis.nextStep.subject,
    text: 'check the preview of the Helm rollback, and approve it if the evidence fits',
    command: pluginCommand(requestOf('healingaction', waiting)),
  });
  return { ...report, diagnosis: { ...diagnosis, ...advice } };
};

export class IncidentReporter {
  readonly #ports: HealingPorts;
  readonly #operatorNamespace: string;
  readonly #parts: ReporterParts;

  constructor(ports: HealingPorts, options: HealingOptions, parts: ReporterParts) {
    this.#ports = ports;
    this.#operatorNamespace = options.operatorNamespace;
    this.#parts = parts;
  }

  /** Builds the status for a fault of a whole workload. */
  reportOnFault(planned: PlannedIncident): IncidentReport {
    const report = this.#withDetails(this.#stateOf(planned), planned);
    return this.#withEscalation(report, planned);
  }

  /** Builds the status for a leak. Returns `null` if nothing is worth a write. */
  reportOnLeak(update: Update, leak: LeakState): IncidentReport | null {
    const { clock } = this.#ports;
    const { refusals } = this.#parts;
    return leakReport({
      ...update,
      leak,
      ending: () => this.#endingOf(update),
      refusalOf: (evidence) => refusals.forDisplay(runKey(evidence)),
      expectedRefusalOf: (evidence) => refusals.expected(runKey(evidence), clock.monoMs()),
      ruleRefusalOf: (evidence) => refusals.of(ruleKey(runKey(evidence))),
    });
  }

  /** Returns the Incident as it is stored afterwards; `null` if the write has failed. */
  write(incident: Incident, report: IncidentReport): Promise<Incident | null> {
    const { state } = this.#ports;
    // A leak or a deadlock has no diagnosis that lists the recent changes, so its first report gets them here.
    const changes = report.diagnosis ? {} : changesBefore(state, incident);
    // A notification that was recorded since this pass read the Incident would make the write fail with a conflict. So
    // the write starts from the newest version, if nothing but its `notices` has changed.
    const differsOnlyInNotices = ({ metadata, status }: Incident): boolean =>
      metadata.uid === incident.metadata.uid &&
      isSameStatus({ ...status, notices: {} }, { ...incident.status, notices: {} });
    const newest = state.incidents(incident.metadata.namespace).find(differsOnlyInNotices);
    return this.#parts.writer.stored(newest ?? incident, { ...report, ...changes });
  }

  /** The state, reason and message, with the cause. */
  #stateOf({ input, assessment, offer }: PlannedIncident): IncidentReport {
    const { state, clock } = this.#ports;
    const { update, reportedCase, actions } = input;
    const { incident } = update;
    const { name, namespace } = incident.metadata;
    return caseReport({
      ...update,
      incidentCase: reportedCase,
      assessment: withRestartVerdict(assessment, offer?.restart),
      actions,
      containers: containersOf(state, incident),
      ending: () => this.#endingOf(update),
      changesOf: ({ spec }) => state.changes.of({ ...spec.workload, namespace }, 0),
      workloadActions: actionsOn(state, namespace, incident.spec.subject.workload.uid),
      refusal: offer?.wait ?? this.#parts.refusals.of(name),
      nowMs: clock.wallMs(),
      ladder: ladderOf(update, offer),
      isLive: offer?.plans.some(({ live }) => live),
      hasLiveRule: offer?.plans.some(({ live, rule }) => live && rule),
    });
  }

  /** Adds the advice on a whole deploy, the harm, what the logs show, and the limits that were reached. */
  #withDetails(report: IncidentReport, { input, assessment }: PlannedIncident): IncidentReport {
    const { state, clock } = this.#ports;
    const { incident, incidentCase } = input.update;
    const { reached } = assessment.shortages;
    const advised = withDependents(withWholeAdvice(report), assessment.weighing?.dependents);
    return {
      ...withHelmRequest(advised, input.actions),
      ...actionNames(actionsFor(state, incident)),
      harm: harmStatus(state, input.update, clock.wallMs()),
      ...alertsStatus(incident, input.update.alerts),
      crashLog: this.#parts.crashLogs.of(incident),
      investigation: investigationStatus(this.#parts.cluesOf, incident, incidentCase, state),
      reachedLimits: reached?.length ? [...reached] : undefined,
    };
  }

  /** Escalates if the harm lasts, and neither a fix nor more replicas are on their way. */
  #withEscalation(report: IncidentReport, planned: PlannedIncident): IncidentReport {
    const { state, clock } = this.#ports;
    const { refusals, mayAct, isStarting } = this.#parts;
    const { input, assessment, offer } = planned;
    const { incident, incidentCase, coinciding } = input.update;
    const symptoms = incidentCase?.symptoms ?? [];
    const isEnding = isFading(symptoms) || assessment.decision?.check === 'BackendRestarted';
    const nowMs = clock.wallMs();
    return withEscalation(withScaling(report, incident, { state, nowMs, isFading: isEnding }), {
      incident,
      actions: input.actions,
      // The Incident's own symptoms count toward an escalation only if its policy may act.
      symptoms: offer && mayAct(offer) ? symptoms : [],
      refusal: offer?.plans[0] && refusals.of(incident.metadata.name),
      coinciding: coinciding.flatMap((each) => (isFading(each.symptoms) ? [] : each.symptoms)),
      isFading: isEnding,
      isStarting,
      ofPlatform: state.violations(this.#operatorNamespace),
      nowMs,
    });
  }

  /** Works out what has ended a fault. That is costly, so it is called only for an Incident that is being resolved. */
  #endingOf({ incident, before, problems, leak, clearedMs }: Update): Ending {
    const { state, clock } = this.#ports;
    const tracked = leak
      ? { ...before, incident: { ...incident, status: leak.status } }
      : { ...before, listed: problems };
    return endingOf(tracked, historiesIn(state, incident, clock.wallMs()), clearedMs);
  }
}
