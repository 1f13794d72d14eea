// SPDX-License-Identifier: Apache-2.0

import type { ServiceName } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Distribution } from '../../base/domain/telemetry/metrics.ts';
import type { ProxyBackend } from '../../base/domain/telemetry/proxy-counters.ts';
import type { ReverseProxy } from './proxy.ts';

export const STATUS = 'http.response.status_code';
export const SPANS = 'the spans of a proxy';

export interface Counted {
  /** Of HTTP; `NaN`: not reported. */
  readonly status: number;
  readonly distribution: Distribution;
}

/** The requests that a proxy has passed to a Service in one interval. */
export interface Report {
  readonly proxy: ReverseProxy;
  readonly service: ServiceName;
  /** Present: only those of this pod, which the report for the whole Service has too. */
  readonly podUid?: string | undefined;
  /** No report names the pods, so each gets an equal share. */
  readonly isSplit: boolean;
  /** The proxy's pod, if this is from its metrics. */
  readonly reporterUid?: string | null;
  readonly polledBackend?: ProxyBackend;
  /** Reports with the same `via` and different senders are added up. */
  readonly via: string;
  readonly sender: string;
  readonly fromMs: UnixMs | null;
  readonly toMs: UnixMs;
  readonly counted: readonly Counted[];
}

export const countOf = (
  counted: readonly Counted[],
  has: (status: number) => boolean = () => true,
): number =>
  counted.reduce((sum, each) => sum + (has(each.status) ? each.distribution.count : 0), 0);
