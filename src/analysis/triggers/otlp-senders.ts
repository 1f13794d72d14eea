// SPDX-License-Identifier: Apache-2.0
/**
 * Remembers which values of each workload have come over OTLP, where a sender can make them up. That includes what its
 * callers and proxies report. `prometheus.trusted` applies only to the others.
 */
import { z } from 'zod';
import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import { isLogCount, type MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import type { PodDirectory } from '../core/pod-directory.ts';
import { timeMs } from '../core/saved-schemas.ts';
import { throttle } from '../core/throttle.ts';
import { REQUEST_METRICS } from '../requests/definition.ts';

/** A temporal rule may remember a value for long. */
const KEPT_MS = 86_400_000;
const SWEEP_MS = 60_000;

/** Series are tracked in a few groups, so that memory grows with the workloads and not with their series. */
const GROUPS = ['requests', 'volumes', 'declared', 'other'] as const;
type Group = (typeof GROUPS)[number];

/** When each group of a workload's series last came over OTLP. */
export const sentTimesSchema = z.partialRecord(z.enum(GROUPS), timeMs);
type SentTimes = z.output<typeof sentTimesSchema>;

const groupOf = (quantity: string): Group => {
  if (REQUEST_METRICS.has(quantity) || quantity.startsWith('request.')) return 'requests';
  if (quantity.startsWith('k8s.pod.volume.')) return 'volumes';
  return quantity.startsWith('gauge:') || quantity.startsWith('counter:') ? 'declared' : 'other';
};

const ownerUid = ({ ref }: ContainerFacts): string => ref.workload?.uid ?? ref.pod.uid;

export class OtlpSenders {
  readonly #pods: PodDirectory;
  readonly #areTrusted: boolean;
  /** By the uid of a workload, or of a pod that has none. */
  readonly #sent = new Map<string, SentTimes>();
  readonly #isSweepDue = throttle(SWEEP_MS);
  #isBatchPolled = false;
  #hasPolled = false;

  constructor(pods: PodDirectory, areTrusted = false) {
    this.#pods = pods;
    this.#areTrusted = areTrusted;
  }

  /** Whether the points that are being counted come from Prometheus. Their claims cannot tell: a sender can set those. */
  get isBatchPolled(): boolean {
    return this.#isBatchPolled;
  }

  /** Call it before any module counts the points of a batch. */
  beginBatch(isPolled: boolean): void {
    this.#isBatchPolled = isPolled;
    this.#hasPolled ||= isPolled;
  }

  notePoints(points: readonly MetricPoint[], nowMs: UnixMs): void {
    if (this.#isBatchPolled || this.#areTrusted) return;
    let lastClaim: IdentityClaim | undefined;
    let sent: SentTimes | undefined;
    for (const { series } of points) {
      // The points of a sender follow each other, so its pod is looked up once.
      if (series.claim !== lastClaim) {
        lastClaim = series.claim;
        const [pod] = this.#pods.containersOf(this.#pods.podUid(lastClaim) ?? '');
        sent = pod && this.#open(ownerUid(pod));
      }
      if (sent) sent[groupOf(series.quantity)] = nowMs;
    }
  }

  noteSpansOf(pod: ContainerFacts, nowMs: UnixMs): void {
    this.#noteRequests(ownerUid(pod), nowMs);
  }

  /** A caller or a proxy has reported on a workload. */
  noteCall(workloadUid: string, source: 'span' | 'point', nowMs: UnixMs): void {
    if (source === 'span' || !this.#isBatchPolled) this.#noteRequests(workloadUid, nowMs);
  }

  expire(nowMs: UnixMs): void {
    if (!this.#isSweepDue(nowMs)) return;
    for (const [uid, sent] of this.#sent) {
      for (const group of GROUPS) if (nowMs - (sent[group] ?? nowMs) > KEPT_MS) delete sent[group];
      if (Object.keys(sent).length === 0) this.#sent.delete(uid);
    }
  }

  /** `undefined`: the sources are not tracked. */
  save(workloadUid: string): SentTimes | undefined {
    return this.#areTrusted ? undefined : (this.#sent.get(workloadUid) ?? {});
  }

  /** @param saved missing: it is not known what the restored baselines were learned from, so it may have been OTLP */
  restore(workloadUid: string, saved: SentTimes | undefined, nowMs: UnixMs): void {
    if (this.#areTrusted) return;
    const times: SentTimes = saved ?? { requests: nowMs, volumes: nowMs };
    for (const group of GROUPS) {
      const savedMs = times[group];
      if (savedMs === undefined) continue;
      const sent = this.#open(workloadUid);
      sent[group] = Math.max(sent[group] ?? 0, savedMs);
    }
  }

  /** Whether no sender of OTLP can have supplied a quantity of these pods or of their workloads. */
  isOnlyPolled(quantity: string, podUids: readonly string[]): boolean {
    // With trusted senders it would decide nothing. Logs never come from Prometheus.
    if (this.#areTrusted || !this.#hasPolled || isLogCount(quantity)) return false;
    const group = groupOf(quantity);
    const isPolled = (podUid: string): boolean => {
      const [pod] = this.#pods.containersOf(podUid);
      // The pod may have sent before its workload was known.
      const uids = pod ? [ownerUid(pod), podUid] : [];
      return uids.length > 0 && uids.every((uid) => this.#sent.get(uid)?.[group] === undefined);
    };
    return podUids.length > 0 && podUids.every(isPolled);
  }

  #noteRequests(uid: string, nowMs: UnixMs): void {
    if (!this.#areTrusted) this.#open(uid).requests = nowMs;
  }

  #open(uid: string): SentTimes {
    const known = this.#sent.get(uid);
    if (known) return known;
    const sent = {};
    this.#sent.set(uid, sent);
    return sent;
  }
}
