// SPDX-License-Identifier: Apache-2.0
/** Whether a rule may act on its trigger without approval depends on where the signal comes from. Pure. */

import { because, type Clause, present } from '../../base/domain/actions/approval-case.ts';
import { ALERT } from '../../base/domain/evidence/alert.ts';
import { type Evidence, LOG_TEXT } from '../../base/domain/evidence/evidence.ts';
import { restsOnResponses, UNAVAILABLE } from '../../base/domain/evidence/outage.ts';
import { BACKLOG } from '../../base/domain/telemetry/queue.ts';

/** These detectors read the API server. */
export const API_SERVER_DETECTORS = [UNAVAILABLE, 'CrashLoop'];

/** The administrator's settings. */
export interface SignalTrust {
  /** True if the receiver accepts telemetry only from authenticated senders. */
  readonly isTelemetryAuthenticated?: boolean;
  readonly areAlertsTrusted?: boolean | undefined;
  readonly isPrometheusTrusted?: boolean | undefined;
}

type Signal = Partial<Pick<Evidence, 'detector' | 'outage' | 'measures' | 'symptom' | 'subject'>>;

interface TrustFacts extends SignalTrust {
  /** The workload that would be changed; missing: the one that the signal is about. */
  readonly workload?: { readonly ref: { readonly uid: string } };
}

/** The source is known for each workload, so the symptom of a caller says nothing about the values of its backend. */
const isPolled = ({ measures, subject }: Signal, { workload }: TrustFacts): boolean =>
  measures?.['polled'] === 1 &&
  (!workload || !subject || subject.workload?.uid === workload.ref.uid);

const FROM_PROMETHEUS =
  'its values come from Prometheus, and the chart value `prometheus.trusted` is not set';

const whyUntrusted = (signal: Signal, trust: TrustFacts): Clause | null => {
  const { detector = '', outage } = signal;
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
  if (detector === BACKLOG)
    return because('UntrustedSignal', !trust.isPrometheusTrusted && FROM_PROMETHEUS);
  if (
    trust.isTelemetryAuthenticated ||
    (API_SERVER_DETECTORS.includes(detector) && outage?.reason !== 'RouteBackend')
  )
    return null;
  return because(
    'UntrustedSignal',
    isPolled(signal, trust)
      ? !trust.isPrometheusTrusted && FROM_PROMETHEUS
      : 'the senders of telemetry are not authenticated, which takes the chart value `otlp.auth`',
  );
};

/** Returns a clause for each reason to ask. */
export const signalDoubts = (signal: Signal, trust: TrustFacts): readonly Clause[] =>
  present([whyUntrusted(signal, trust)]);
