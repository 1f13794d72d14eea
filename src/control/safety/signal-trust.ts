// SPDX-License-Identifier: Apache-2.0
/** Whether an action may run on a signal without approval depends on where the signal comes from. Pure. */

import { because, type Clause, present } from '../../base/domain/actions/approval-case.ts';
import { ALERT } from '../../base/domain/evidence/alert.ts';
import { type Evidence, LOG_TEXT } from '../../base/domain/evidence/evidence.ts';
import { restsOnResponses, UNAVAILABLE } from '../../base/domain/evidence/outage.ts';
import { type Sources, UNATTRIBUTED_TEXT } from '../../base/domain/evidence/sources.ts';
import { BACKLOG } from '../../base/domain/telemetry/queue.ts';

/** These detectors read the API server. */
export const API_SERVER_DETECTORS = [UNAVAILABLE, 'CrashLoop'];

/** The administrator's settings. */
export interface SignalTrust {
  readonly areAlertsTrusted?: boolean | undefined;
  readonly isPrometheusTrusted?: boolean | undefined;
}

export interface TrustFacts extends SignalTrust {
  /** Of the telemetry that the action rests on. */
  readonly sources?: Sources | undefined;
}

type Signal = Partial<Pick<Evidence, 'detector' | 'outage'>>;

const UNATTRIBUTED: Clause = { reason: 'UntrustedSignal', text: UNATTRIBUTED_TEXT };

/** Applies to every action, and nothing waives it. The clause is always the same object, so a set has it once. */
export const senderDoubt = ({ sources }: TrustFacts): Clause | null =>
  sources?.isUnattributed ? UNATTRIBUTED : null;

export const prometheusDoubt = (
  { sources, isPrometheusTrusted }: TrustFacts,
  isPolled = sources?.isPolled,
): Clause | null =>
  because(
    'UntrustedSignal',
    isPolled &&
      !isPrometheusTrusted &&
      'its values come from Prometheus, and the chart value `prometheus.trusted` is not set',
  );

const whyUntrusted = ({ detector = '', outage }: Signal, trust: TrustFacts): Clause | null => {
  if (detector === ALERT)
    return because(
      'UntrustedSignal',
      !trust.areAlertsTrusted &&
        'anyone who can send an alert can give it these labels, and the chart value `alertmanager.trusted` is not set',
    );
  if (detector === LOG_TEXT || detector === 'NewLogPattern')
    return because(
      'LogEvidence',
      'a client can cause any text in a log, so no setting lets this run without approval',
    );
  // These outages, and `RouteBackend`, rest on telemetry.
  if (restsOnResponses(outage))
    return because('MayBeIntended', 'the responses may have been stopped on purpose');
  if (detector === BACKLOG) return prometheusDoubt(trust, true);
  return API_SERVER_DETECTORS.includes(detector) && outage?.reason !== 'RouteBackend'
    ? null
    : prometheusDoubt(trust);
};

/** Returns a clause for each reason why a rule or a waiver may not act on a signal. */
export const signalDoubts = (signal: Signal, trust: TrustFacts): readonly Clause[] =>
  present([senderDoubt(trust), whyUntrusted(signal, trust)]);
