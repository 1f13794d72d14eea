// SPDX-License-Identifier: Apache-2.0
import { get } from 'node:http';
import { connect } from 'node:net';
import { type ContainerSpec, type Probe, portNumber } from './pod-spec.ts';

/** Runs one probe until the returned function is called. */
export const startProbe = (options: {
  readonly kind: 'startupProbe' | 'readinessProbe' | 'livenessProbe';
  readonly probe: Probe;
  readonly spec: ContainerSpec;
  readonly podIp: string;
  /** False: the probe is not asked now. */
  readonly isDue: () => boolean;
  /** Called with each answer, and whether the failure threshold is reached. */
  readonly onAnswer: (isOk: boolean, hasFailed: boolean) => void;
}): (() => void) => {
  const { kind, probe, spec, podIp, isDue, onAnswer } = options;
  const port = (probe.httpGet ?? probe.tcpSocket)?.port;
  if (port === undefined) {
    throw new Error(`${kind}: only httpGet and tcpSocket are understood by the process node`);
  }
  const timeout = (probe.timeoutSeconds ?? 1) * 1000;
  const target = { host: podIp, port: portNumber(spec, port), timeout };
  const firstAtMs = performance.now() + (probe.initialDelaySeconds ?? 0) * 1000;
  let failures = 0;
  // One at a time, as the kubelet does. Otherwise one stall of the machine fails several at once.
  let isUnderWay = false;
  let isLate = false;
  const judge = (isOk: boolean): void => {
    isUnderWay = false;
    failures = isOk ? 0 : failures + 1;
    onAnswer(isOk, failures >= (probe.failureThreshold ?? 3));
    if (isLate) ask();
  };
  const ask = (): void => {
    isLate = isUnderWay;
    if (isUnderWay || !isDue() || performance.now() < firstAtMs) return;
    isUnderWay = true;
    const attempt =
      probe.httpGet === undefined
        ? connect(target, () => {
            attempt.destroy();
            judge(true);
          })
        : get({ ...target, path: probe.httpGet.path ?? '/' }, (response) => {
            response.resume();
            judge((response.statusCode ?? 500) < 400);
          });
    const events: NodeJS.EventEmitter = attempt;
    events.once('timeout', () => attempt.destroy(new Error('timeout')));
    events.once('error', () => judge(false));
  };
  const timer = setInterval(ask, (probe.periodSeconds ?? 10) * 1000);
  return () => {
    isLate = false;
    clearInterval(timer);
  };
};
