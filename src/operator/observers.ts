// SPDX-License-Identifier: Apache-2.0
/** What the parts tell about themselves, turned into metrics, logs and Events. */

import type { HealingAction } from '../api/healing-action.ts';
import { MEMBER_STATES } from '../api/quorum-group.ts';
import type { EventSink } from '../base/domain/cluster/cluster.ts';
import type { Evidence } from '../base/domain/evidence/evidence.ts';
import type { EventReason } from '../base/domain/reasons/events.ts';
import { type PollingStatus, problemOf } from '../base/domain/telemetry/polled.ts';
import type { Log } from '../base/instrumentation/log.ts';
import type { Metrics } from '../base/instrumentation/metrics.ts';
import type { DecisionSpan, DecisionTracer } from '../base/instrumentation/trace.ts';
import type { ExecutionObserver } from '../control/healing/execute/executor-ports.ts';
import { dueIntent } from '../control/healing/execute/protocol/record.ts';
import { waiverText } from '../control/incidents/text/action.ts';
import { requestTarget } from '../kubernetes/client/transport/request-target.ts';
import type { RequestLogEntry } from '../kubernetes/client/transport/transport.ts';
import { actionIdOf, isOpen, phaseOf } from '../kubernetes/objects/healing-action.ts';
import type { LoopObserver } from './manager/ports.ts';

/** Counts one attempt of a request to the API server. */
export const observeRequest = (metrics: Metrics, entry: RequestLogEntry): void => {
  metrics.apiRequests.inc({
    verb: entry.method,
    resource: requestTarget(entry.method, entry.path)?.resource.split('/')[0] ?? '',
    code: entry.status === 0 ? entry.reason : String(entry.status),
  });
  if (entry.method !== 'WATCH')
    metrics.apiSeconds.observe({ verb: entry.method }, entry.durationMs / 1000);
};

/** Counts the evidence of each analysis round. */
export const observeEvidence =
  (metrics: Metrics) =>
  (found: readonly Evidence[]): void => {
    for (const { detector, classification } of found) {
      metrics.evidence.inc({ detector, classification });
    }
  };

/** Sets the gauge of each polled API that is configured. */
export const observePolling = (
  { sourceUp }: Metrics,
  { prometheus, alertmanager }: PollingStatus,
): void => {
  if (alertmanager !== null) sourceUp.set({ source: 'alertmanager' }, Number(alertmanager.isRead));
  if (prometheus === null) return;
  const isUp = prometheus.isSurveyed && problemOf(prometheus) === null;
  sourceUp.set({ source: 'prometheus' }, Number(isUp));
};

const observeGroups =
  ({ quorumVerdict, quorumMembers, quorumLeader }: Metrics): NonNullable<LoopObserver['groups']> =>
  (rows) => {
    for (const gauge of [quorumVerdict, quorumMembers, quorumLeader]) gauge.reset();
    for (const { namespace, name, verdict, leader, members } of rows) {
      const group = { group_namespace: namespace, group: name };
      quorumVerdict.set({ ...group, verdict }, 1);
      if (leader !== undefined) quorumLeader.set({ ...group, member: leader }, 1);
      for (const state of MEMBER_STATES)
        quorumMembers.set(
          { ...group, state },
          members.filter((each) => each.state === state).length,
        );
    }
  };

/**
 * Counts decisions and outcomes.
 * @param onFenced called when this process turns out not to be the newest leader
 */
export const observeLoop = (metrics: Metrics, onFenced: () => void): LoopObserver => ({
  fenced: onFenced,
  decided: (result, reason) => metrics.decisions.inc({ result, reason }),
  ended: (action, phase) => metrics.actions.inc({ action, phase }),
  notified: (format, result) => metrics.notices.inc({ format, result }),
  modelCalled: (result, tokens) => {
    metrics.modelCalls.inc({ result });
    for (const [type, count] of Object.entries(tokens ?? {}))
      metrics.modelTokens.inc({ type }, count);
  },
  scaling: (rows) => {
    metrics.wantedReplicas.reset();
    for (const { wanted, ...labels } of rows) metrics.wantedReplicas.set(labels, wanted);
  },
  incident: (state) => metrics.incidents.inc({ state }),
  groups: observeGroups(metrics),
  coverage: (counts) => {
    for (const [signal, states] of Object.entries(counts)) {
      for (const [state, count] of Object.entries(states)) {
        metrics.coverage.set({ signal, state }, count);
      }
    }
  },
  policies: (byMode) => {
    for (const [mode, count] of Object.entries(byMode)) metrics.policies.set({ mode }, count);
  },
});

const eventOf = (
  record: HealingAction,
): { reason: EventReason; note: string; isWarning: boolean } => {
  const phase = phaseOf(record);
  const { reason = '', message = '' } = record.status ?? {};
  const action = actionIdOf(record);
  const notes: Readonly<Record<string, string>> = {
    Planned: `${record.spec.mode === 'DryRun' ? `would ${action}` : `${action} planned`}: ${record.spec.cause.summary}`,
    AwaitingApproval: `${action} waits: ${record.status?.message ?? ''}`,
    Admitted: `${action}: the guards passed again`,
    Executing: `${action}: sending ${dueIntent(record)?.intent.verb ?? 'a request'}`,
    Settling: [`${action}: sent, waiting until it settles`, waiverText(record)]
      .filter(Boolean)
      .join('. '),
    Verifying: `${action}: settled, verifying the effect`,
    Undoing: `${action}: undoing it, ${reason}: ${message}`,
  };
  return {
    reason: `Healing${phase}`,
    note: notes[phase] ?? [reason, message].filter((text) => text !== '').join(': '),
    isWarning: ['Failed', 'Inconclusive', 'Undoing', 'Undone', 'Blocked', 'Expired'].includes(
      phase,
    ),
  };
};

/**
 * Writes each change of phase into the trace of its decision, and the verification as a span of it,
 * from the replacement being Ready to the verdict.
 */
export const tracePhases = (
  tracer: DecisionTracer,
): Required<Pick<ExecutionObserver, 'phaseChanged'>> => {
  const verifications = new Map<string, DecisionSpan>();
  return {
    phaseChanged: (record, previous) => {
      const { uid, name } = record.metadata;
      const phase = phaseOf(record);
      const { reason = '', message = '', verification } = record.status ?? {};
      tracer.current().event('phase', {
        'homeostat.action': name,
        'homeostat.phase': phase,
        'homeostat.phase.previous': previous ?? '',
        'homeostat.reason': reason,
      });
      if (phase === 'Verifying') {
        verifications.set(uid, tracer.current().child('verify', { 'homeostat.action': name }));
      }
      if (isOpen(record)) return;
      const span = verifications.get(uid);
      verifications.delete(uid);
      span?.event('verdict', {
        'homeostat.verdict': verification?.verdict ?? '',
        'homeostat.samples': verification?.samples ?? 0,
        'homeostat.time_to_oom.before': verification?.beforeTimeToOom ?? '',
        'homeostat.time_to_oom.after': verification?.afterTimeToOom ?? '',
      });
      span?.end({ ok: phase === 'Succeeded', message });
    },
  };
};

/** Logs each change of phase, traces it, and tells it as an Event on the target. */
export const observeExecution = ({
  metrics,
  log,
  events,
  traces,
  onFenced,
}: {
  readonly metrics: Metrics;
  readonly log: Log;
  readonly events: EventSink;
  readonly traces: ReturnType<typeof tracePhases>;
  /** Called when this process turns out not to be the newest leader. */
  readonly onFenced: () => void;
}): ExecutionObserver => ({
  phaseChanged: (record, previous) => {
    traces.phaseChanged(record, previous);
    const { target, cause } = record.spec;
    const phase = phaseOf(record);
    const { reason, note, isWarning } = eventOf(record);
    log.info('a HealingAction has changed its phase', {
      action: record.metadata.name,
      entity: `${target.namespace}/${target.name}`,
      reason: previous === null ? phase : `${previous} to ${phase}`,
      detail: record.status?.message ?? '',
    });
    const { actedAt, steps = [] } = record.status ?? {};
    // Once for each record: not after its later writes, nor with the time that a person took.
    const isByItself = record.spec.mode !== 'Approve';
    if (isByItself && phase === 'Settling' && actedAt !== undefined && steps.at(-1)?.seq === 0) {
      const seconds = (Date.parse(actedAt) - Date.parse(cause.observedAt)) / 1000;
      metrics.detectSeconds.observe(Math.max(0, seconds));
    }
    events.emit({
      type: isWarning ? 'Warning' : 'Normal',
      reason,
      action: actionIdOf(record) || 'heal',
      note: note.slice(0, 1024),
      regarding: {
        apiVersion: 'v1',
        kind: 'Pod',
        namespace: target.namespace,
        name: target.name,
        uid: target.uid,
      },
    });
  },
  writeRefused: (record, status, message) =>
    log.error('cannot write a HealingAction', {
      action: record.metadata.name,
      reason: String(status),
      error: message,
    }),
  fenced: (record) => {
    log.error('a newer leader owns this HealingAction', { action: record.metadata.name });
    onFenced();
  },
});
