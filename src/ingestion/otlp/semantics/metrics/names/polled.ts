// SPDX-License-Identifier: Apache-2.0
import { IGNORED_METRIC } from '../../../../../base/domain/telemetry/ignored-counters.ts';
import { CALL_METRIC, PROXY_METRIC } from '../../../../../base/domain/telemetry/metrics.ts';
import { distribution, increment, level, type Quantity } from './quantity.ts';

/** What the operator derives from Prometheus' series, and the conventions have no name for. */
export const POLLED: readonly Quantity[] = [
  level('container.cpu.throttled', 'ratio'),
  increment('k8s.pod.network.tcp.retransmits', 'count', { scope: 'pod' }),
  level(IGNORED_METRIC, 'count', { scope: 'service' }),
  distribution(PROXY_METRIC, 'time', {
    scope: 'service',
    attributes: ['proxy.backend', 'http.response.status_code'],
  }),
  distribution(CALL_METRIC, 'time', {
    scope: 'service',
    attributes: [
      'callee.kind',
      'callee.namespace',
      'callee.name',
      'http.response.status_code',
      'rpc.status_code',
      'error.type',
    ],
  }),
];
