// SPDX-License-Identifier: Apache-2.0
/**
 * Filters the series polled from Prometheus. They only fill gaps, and never duplicate or override a pod's own
 * telemetry.
 */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import { IGNORED_METRIC, isCounterFault } from '../../base/domain/telemetry/ignored-counters.ts';
import { CALL_METRIC, type MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import type { Batch } from '../../base/domain/telemetry/telemetry.ts';
import { ExceededShares } from '../core/exceeded-shares.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { CounterFaults } from '../metrics/counter-faults.ts';
import { REQUEST_METRICS } from '../requests/definition.ts';
import { countForCallees } from './callee-counts.ts';
import { MeasuredCalls } from './measured-calls.ts';
import { PolledStore } from './polled-store.ts';
import { sharesOfPods } from './service-requests.ts';

/** Prometheus takes over after this long without OTLP data. */
const SILENCE_MS = 180_000;
/** Request metrics are not listed: the request ledger compares their sources itself. */
const REPLACEABLE = /^(?:(?:jvm|v8js)\.memory|container\.(?:memory|cpu)|k8s\.pod\.volume)\./;

const isPolled = ({ series }: MetricPoint): boolean => series.claim.polled !== undefined;

/** Keeps no state until the first polled batch. */
export class PolledIntake {
  readonly #use: Use;
  readonly #calls: MeasuredCalls;
  /** When each quantity of each pod last arrived by OTLP. */
  readonly #sentMs = new Map<string, UnixMs>();
  #sweptMs: UnixMs | null = null;

  constructor(use: Use) {
    this.#use = use;
    this.#calls = new MeasuredCalls(use);
  }

  /** Returns the part of a batch to store. Call metrics go to the service graph instead. */
  admit(batch: Batch, nowMs: UnixMs): Batch {
    const { metrics, gauges, rivals = [], presence = [] } = batch;
    if (batch.signal !== 'metrics' || metrics === undefined) return batch;
    if (!metrics.some(isPolled)) {
      if (this.#sweptMs !== null) this.#noteSent(batch, nowMs);
      return batch;
    }
    this.#sweep(nowMs);
    const isNeeded = (claim: IdentityClaim, quantity: string): boolean =>
      claim.polled === undefined ||
      nowMs - (this.#sentMs.get(this.#keyOf(claim, quantity) ?? '') ?? 0) > SILENCE_MS;
    const byKind = Object.groupBy(metrics, kindOf);
    for (const point of byKind.fault ?? []) this.#noteFault(point, nowMs);
    this.#calls.take(byKind.call ?? [], nowMs);
    const ofServices = this.#use(PolledStore).admitOfServices(byKind.ofService ?? [], nowMs);
    countForCallees([...(byKind.call ?? []), ...ofServices], this.#use, nowMs);
    for (const point of ofServices) this.#use(PolledStore).ingressFailures.take(point);
    const shares = sharesOfPods(ofServices, this.#use, nowMs);
    const own = (byKind.ofPod ?? []).filter(({ series }) =>
      isNeeded(series.claim, series.quantity),
    );
    const isCounted = ({ claim }: { claim: IdentityClaim }) => !this.#isIgnored(claim, nowMs);
    return {
      ...batch,
      gauges: gauges.filter(({ claim, quantity }) => isNeeded(claim, quantity)),
      rivals: rivals.filter(({ claim, quantity }) => isNeeded(claim, quantity)),
      metrics: [...own, ...shares].filter(
        ({ series }) => !REQUEST_METRICS.has(series.quantity) || isCounted(series),
      ),
      presence: [
        ...presence,
        ...shares.map(({ series }) => ({ claim: series.claim, signals: ['red' as const] })),
      ].filter(isCounted),
    };
  }

  #noteFault({ series: { claim, attributes } }: MetricPoint, nowMs: UnixMs): void {
    const { fault, counts = '', table, of = '' } = Object.fromEntries(attributes);
    if (table === 'prometheus' || table === 'buckets')
      this.#use(ExceededShares).note(table, of, nowMs);
    const { namespace = '', serviceName = '', polled: exporter = '' } = claim;
    const pods = this.#use(PodDirectory);
    const behind = this.#use(GraphStore).workloadOfService(namespace, serviceName);
    const podUid = behind === null ? pods.podUid(claim) : pods.podsOf(behind)[0];
    if (podUid && isCounterFault(fault))
      this.#use(CounterFaults).note(podUid, { exporter, counts, fault }, nowMs);
  }

  /** Returns whether the exporter of a claim has miscounted the requests of the pod's workload. */
  #isIgnored(claim: IdentityClaim, nowMs: UnixMs): boolean {
    if (claim.polled === undefined) return false;
    const pods = this.#use(PodDirectory);
    const uid = pods.containersOf(pods.podUid(claim) ?? '')[0]?.ref.workload?.uid ?? '';
    return this.#use(CounterFaults).ofRequests(uid, nowMs, claim.polled) !== undefined;
  }

  #keyOf(claim: IdentityClaim, quantity: string): string | null {
    const podUid = REPLACEABLE.test(quantity) ? this.#use(PodDirectory).podUid(claim) : null;
    return podUid === null ? null : `${podUid} ${quantity}`;
  }

  #noteSent({ metrics = [], gauges }: Batch, nowMs: UnixMs): void {
    this.#sweep(nowMs);
    for (const { claim, quantity } of [...gauges, ...metrics.map(({ series }) => series)]) {
      const key = this.#keyOf(claim, quantity);
      if (key !== null) this.#sentMs.set(key, nowMs);
    }
  }

  #sweep(nowMs: UnixMs): void {
    if (Math.abs(nowMs - (this.#sweptMs ?? 0)) < SILENCE_MS) return;
    this.#sweptMs = nowMs;
    for (const [key, sentMs] of this.#sentMs)
      if (Math.abs(nowMs - sentMs) > SILENCE_MS) this.#sentMs.delete(key);
    this.#calls.expire(nowMs);
    this.#use(PolledStore).expire(nowMs);
    this.#use(CounterFaults).expire(nowMs);
  }
}

/** Only the operator polls, and it is authorized for every namespace. */
const kindOf = ({ series: { claim, quantity } }: MetricPoint) => {
  if (claim.polled === undefined || claim.speaksFor !== undefined) return 'ofPod';
  if (quantity === IGNORED_METRIC) return 'fault';
  if (quantity === CALL_METRIC) return 'call';
  return claim.podName === undefined && REQUEST_METRICS.has(quantity) ? 'ofService' : 'ofPod';
};
