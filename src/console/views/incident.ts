// SPDX-License-Identifier: Apache-2.0

import type { HealingAction, Phase } from '../../api/healing-action.ts';
import type { IncidentDiagnosis } from '../../api/incident-diagnosis.ts';
import type { IncidentSource } from '../../api/incident-source.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { Series } from '../../base/domain/messages/series.ts';
import { ACTION_PHASES } from '../../base/domain/reasons/status.ts';
import {
  adviceOf,
  applicationText,
  changeText,
  commitText,
  locationText,
  objectTexts,
  patchCommand,
  pullRequestText,
  shortCommit,
} from '../../control/gitops/source-text.ts';
import { endOfHarm } from '../../control/incidents/harm-end.ts';
import { calibratedPercent, faultLabel, kindText } from '../../control/incidents/text/diagnosis.ts';
import { factsOf, isOpenedByTrigger, placeOf } from '../../control/incidents/text/facts.ts';
import { furtherEvidence } from '../../control/incidents/text/further-evidence.ts';
import { mainLogLine } from '../../control/incidents/text/investigation.ts';
import { logLineOf } from '../../control/incidents/text/log-line.ts';
import { modelNoteText } from '../../control/incidents/text/model-note.ts';
import { summaryOf } from '../../control/incidents/text/summary.ts';
import { isWholeDeploy } from '../../control/incidents/text/suspect.ts';
import type { Reading } from '../../control/incidents/text/time.ts';
import { timelineOf } from '../../control/incidents/text/timeline.ts';
import { afterTrial } from '../../control/incidents/text/trial.ts';
import { phaseOf } from '../../kubernetes/objects/healing-action.ts';
import type { ActionRow, IncidentDetail, IncidentView, SourceView } from '../model/incident.ts';
import type { Health, Missing, Part } from '../model/parts.ts';
import { type ConsoleSettings, doctorCommand, runnable } from '../reader.ts';
import { titleOf } from './approvals.ts';
import { branchesOf } from './chain.ts';
import { changesView } from './changes.ts';
import { beganMs } from './faults.ts';
import { findingView } from './finding.ts';
import { type GuardFacts, guardVerdicts } from './guards.ts';
import { asActedOn, incidentPlots, replicaPlots } from './incident-plots.ts';
import { incidentRow } from './incident-row.ts';
import { investigationView } from './investigation.ts';
import type { AnyIncident } from './objects.ts';
import { mapPart, msOf } from './parts.ts';
import { postMortem } from './post-mortem.ts';
import { quorumMatrix } from './quorum.ts';
import { trialPlots } from './trial-plots.ts';

/** What the screen of an Incident is made of. */
export interface IncidentFacts extends Pick<IncidentDetail, 'approvals' | 'outcomes'> {
  readonly incident: AnyIncident;
  /** Its own, oldest first. */
  readonly actions: Part<readonly HealingAction[]>;
  /** The stored plot with the newest samples; `null` for an Incident that has no plot by its nature. */
  readonly series: Part<Series> | null;
  /** Those that are known, to link the affected services. */
  readonly workloads: readonly Omit<WorkloadRef, 'apiVersion'>[];
  readonly skippedGuards: GuardFacts['skipped'];
  readonly reading: Reading;
}

const PHASE_HEALTH: Readonly<Partial<Record<Phase, Health>>> = {
  Succeeded: 'ok',
  Failed: 'critical',
  Undone: 'critical',
  Inconclusive: 'unknown',
  Simulated: 'neutral',
  Rejected: 'neutral',
};

const actionRow = (action: HealingAction): ActionRow => {
  const { metadata, spec, status } = action;
  const phase = phaseOf(action);
  // While it waits, its message is the command that approves it.
  const message = phase === 'AwaitingApproval' ? status?.approval?.problem : status?.message;
  return {
    namespace: metadata.namespace,
    name: metadata.name,
    what: titleOf(action),
    mode: spec.mode,
    state: { health: PHASE_HEALTH[phase] ?? 'warning', text: phase },
    outcome: message || ACTION_PHASES[phase],
    approver: status?.approval?.approver ?? null,
    createdMs: Date.parse(metadata.creationTimestamp),
    actedMs: msOf(status?.actedAt),
    finishedMs: msOf(status?.finishedAt),
  };
};

/** Fills in the template of a trace's URL. An ID comes from a workload, so anything but hex digits is not linked. */
const traceUrlOf = (template: string | null, id: string): string | null =>
  template !== null && /^[0-9a-f]{1,32}$/i.test(id) ? template.replaceAll('{traceId}', id) : null;

const rootOf = (diagnosis: IncidentDiagnosis) => {
  const [{ cause }, percent] = [diagnosis, calibratedPercent(diagnosis)];
  if (cause === undefined) return null;
  const label = faultLabel(cause, percent);
  return percent === undefined
    ? { ...cause, fact: true, label }
    : { ...cause, label: `${label} probable` };
};

const diagnosisOf = (
  { cause, doubt, contradiction, chain, others }: IncidentDiagnosis,
  workloads: IncidentFacts['workloads'],
): Omit<NonNullable<IncidentDetail['diagnosis']>, 'root'> => ({
  doubt: doubt ?? contradiction ?? null,
  others: others.map((each) => ({ ...each, label: kindText(each) })),
  chain: (cause === undefined ? [] : branchesOf(cause.name, chain)).map(
    ({ link, parent, isLast }) => {
      const found = workloads.find(({ uid }) => uid === link.workloadUid);
      return {
        name: link.name,
        through: parent,
        symptom: link.suffers,
        depth: isLast.length,
        workload: found ? { namespace: found.namespace, kind: found.kind, name: found.name } : null,
      };
    },
  ),
});

const noPlot = (reason: Missing['reason'], message: string, command: string | null) => ({
  missing: { what: 'the plot', reason, message, command },
});

const plotsOf = (facts: IncidentFacts, settings: ConsoleSettings): IncidentDetail['plots'] => {
  const { incident, actions, series, reading } = facts;
  if (series === null || !isOpenedByTrigger(incident))
    return noPlot('NotRecorded', 'Incidents of quorum groups and invariants have no plot.', null);
  const plots = mapPart(series, (each) =>
    incidentPlots(incident, actions.value ?? [], each, reading.nowMs),
  );
  const replicas = replicaPlots(incident, actions.value ?? [], reading.nowMs);
  const { outage } = incident.status ?? {};
  const [trial, others] = [trialPlots(actions.value ?? []), plots.value ?? []];
  // The plot of a trial ends before the recovery.
  const first = endOfHarm(incident.status ?? {}) ? others.slice(0, 1) : [];
  if (trial.length > 0)
    return { value: [...new Set([...first, ...trial, ...others, ...replicas])] };
  // Behind a Service that leads nowhere, the replicas show no failure.
  if (outage !== undefined && replicas.length > 0)
    return {
      value: outage.ready < outage.desired ? [...replicas, ...others] : [...others, ...replicas],
    };
  if (plots.value?.length !== 0) return plots;
  return noPlot(
    'NoTelemetry',
    'The Incident has no stored plot, and the operator has no samples of the workload for that time.',
    doctorCommand(settings),
  );
};

const subjectOf = (incident: AnyIncident) => {
  if (!isOpenedByTrigger(incident))
    return {
      sinceMs: beganMs(incident),
      pod: null,
      container: null,
    };
  const { spec, status } = incident;
  const place = placeOf(incident);
  // A fault in another service is not that of the pod in which it first showed.
  const { cause } = status?.diagnosis ?? {};
  const isOwn = cause === undefined || cause.workloadUid === spec.subject.workload.uid;
  return {
    sinceMs: beganMs(incident),
    pod: isOwn && place ? place.pod.name : null,
    container: isOwn && place ? place.container : null,
  };
};

/** Describes where in Git a bad release came from. */
export const sourceView = (source: IncidentSource): SourceView => {
  const { pullRequest, revert } = source;
  return {
    application: applicationText(source),
    location: locationText(source),
    goodRevision: shortCommit(source.goodRevision ?? ''),
    badRevision: shortCommit(source.badRevision ?? ''),
    missing: source.missing ?? null,
    commits: (source.commits ?? []).map(commitText),
    changes: [...objectTexts(source), ...source.changes.map(changeText)],
    advice: adviceOf(source).concat(
      revert === undefined && source.goodTemplateHash
        ? 'Values of variables and arguments are masked. The subcommand `fix` prints the patch with them.'
        : [],
    ),
    command: pullRequest?.state === 'Merged' ? null : (revert ?? patchCommand(source) ?? null),
    pullRequest: pullRequest
      ? { text: pullRequestText(pullRequest), url: pullRequest.url ?? null }
      : null,
  };
};

/** Describes one Incident in full. */
export const incidentDetail = (facts: IncidentFacts, settings: ConsoleSettings): IncidentDetail => {
  const actions = facts.actions.value ?? [];
  const { incident, reading } = facts;
  const plotted = isOpenedByTrigger(incident) ? asActedOn(incident, actions) : incident;
  const textFacts = factsOf(incident, actions);
  const summary = summaryOf(textFacts, reading, settings.program);
  const { cause, impact } = summary;
  const trace = (id: string) => ({ id, url: traceUrlOf(settings.traceUrl, id) });
  const { spec, status } = incident;
  const row = incidentRow(incident, actions, reading);
  const [namespace = '', name] = status?.foldedInto?.split('/') ?? [];
  const guardFacts = { status, actions, tables: settings.actions, skipped: facts.skippedGuards };
  const findings = status?.concurrency ?? [];
  const detail = {
    ...row,
    ...((cause !== row.cause || impact !== row.impact) && { inFull: { impact, cause } }),
    ...subjectOf(plotted),
    policy: 'policyRef' in spec ? spec.policyRef.name : null,
    plots: plotsOf({ ...facts, incident: plotted }, settings),
    diagnosis: status?.diagnosis
      ? {
          root: rootOf(status.diagnosis),
          ...diagnosisOf(status.diagnosis, facts.workloads),
          ...(afterTrial(textFacts) && { isBeforeTrial: true }),
        }
      : null,
    findings: findings.map((each) => findingView(each, trace)),
    evidence: furtherEvidence(textFacts, reading, true).map(({ text, traceIds }) => ({
      text,
      traces: traceIds.map(trace),
    })),
    // Without its HealingActions, an earlier refusal would look like the last word.
    guards: isOpenedByTrigger(incident) && facts.actions.value ? guardVerdicts(guardFacts) : null,
    actions: mapPart(facts.actions, (all) => all.map(actionRow)),
    approvals: facts.approvals,
    outcomes: facts.outcomes,
    quorum: status?.quorum ? quorumMatrix(status.quorum, status.state !== 'Resolved') : null,
    source: status?.source ? sourceView(status.source) : null,
    advice: {
      text: summary.todo,
      commands: summary.commands.flatMap((each) => runnable(each, settings)),
    },
    changes: changesView(status),
    timeline: timelineOf(textFacts),
    foldedInto: name === undefined ? null : { namespace, name },
  };
  return {
    ...detail,
    postMortem: {
      fileName: `${row.name}.md`,
      markdown: postMortem(
        detail,
        summaryOf(textFacts, { ...reading, medium: 'stored' }, settings.program),
        findings,
      ),
    },
  };
};

export const extrasOf = ({ spec, status }: AnyIncident): NonNullable<IncidentView['extras']> => ({
  log: logLineOf(status) ?? mainLogLine(status?.investigation, spec.subject.workload),
  investigation: investigationView(status),
  proposals: status?.proposals?.map(modelNoteText),
  isWholeDeploy: status !== undefined && isWholeDeploy(status),
  victims: status?.platform?.workloads.filter(({ role }) => role !== 'Backend') ?? [],
});
