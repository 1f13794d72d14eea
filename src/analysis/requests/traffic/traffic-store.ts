// SPDX-License-Identifier: Apache-2.0
/** The requests and statements of workloads in slices of time. They are kept only while something reads them. */
import type { UnixMs } from '../../../domain/clock.ts';
import type { WorkloadRef } from '../../../domain/entity.ts';
import type { MetricPoint } from '../../../domain/metrics.ts';
import { PEER_KIND, type SpanRows } from '../../../domain/telemetry.ts';
import type { PodDirectory } from '../../core/pod-directory.ts';
import { endMs } from '../../core/span-kinds.ts';
import { fingerprint } from '../../core/statement-fingerprint.ts';
import type { Workload, WorkloadBook } from '../../workloads/workload-store.ts';
import type { RolloutRequests } from './rollout-requests.ts';
import type { Slice } from './slices.ts';
import { callOf, Traffic } from './traffic.ts';

const UNREAD_MS = 600_000;
const SWEEP_MS = 60_000;
const FINGERPRINTS = 512;

type Calls = 'served' | 'statements';

interface Followed {
  readonly traffic: Traffic;
  readonly readMs: Map<Calls, UnixMs>;
}

export class TrafficStore {
  readonly #pods: PodDirectory;
  readonly #workloads: WorkloadBook;
  readonly #followed = new Map<Workload | undefined, Followed>();
  readonly #fingerprints = new Map<string, string>();
  #sweptMs: UnixMs = 0;

  constructor(pods: PodDirectory, workloads: WorkloadBook) {
    this.#pods = pods;
    this.#workloads = workloads;
  }

  /** The requests that a workload served in the last slices, by spans or by metrics, never by both. */
  served(workload: WorkloadRef, nowMs: UnixMs): readonly Slice[] {
    return this.#read(workload, 'served', nowMs).served(nowMs);
  }

  /** When the last of its pods that have begun to work is warm; 0: none has begun. */
  warmAtMs(workload: WorkloadRef, nowMs: UnixMs): UnixMs {
    return this.#read(workload, 'served', nowMs).warmUps.lastMs;
  }

  /** The statements that it sent to databases in the last slices. */
  statements(workload: WorkloadRef, nowMs: UnixMs): readonly Slice[] {
    return this.#read(workload, 'statements', nowMs).statements(nowMs);
  }

  /** Undefined: nothing reads the workload's requests. */
  aroundRolloutOf(workloadUid: string): RolloutRequests | undefined {
    return this.#followed.get(this.#workloads.find(workloadUid))?.traffic.aroundRollout;
  }

  /** Where a pod's requests go; `null`: nothing reads them. */
  trafficOf(podUid: string): Traffic | null {
    return this.#followed.get(this.#workloads.ofPod(podUid))?.traffic ?? null;
  }

  /** Returns what counts the statements of a pod; `null`: nothing reads them. */
  readerOf(podUid: string, nowMs: UnixMs): ((spans: SpanRows, row: number) => void) | null {
    const target = this.#statementsOf(podUid);
    if (target === null) return null;
    return (spans, row) => {
      if (spans.peerKind[row] !== PEER_KIND.database) return;
      const call = callOf(spans, row, Math.min(nowMs, Math.round(endMs(spans, row))));
      target.traffic.addStatement(target.pod, this.#statementOf(spans, row), call, nowMs);
    };
  }

  /** Counts the points that report statements. */
  take(points: readonly MetricPoint[], nowMs: UnixMs): void {
    for (const point of points) {
      if (point.kind !== 'distribution' || point.series.quantity !== 'db.client.operation.duration')
        continue;
      const target = this.#statementsOf(this.#pods.podUid(point.series.claim) ?? '');
      target?.traffic.addMeasuredStatements(target.pod, point, nowMs);
    }
  }

  expire(nowMs: UnixMs): void {
    if (Math.abs(nowMs - this.#sweptMs) < SWEEP_MS) return;
    this.#sweptMs = nowMs;
    for (const [workload, { readMs }] of this.#followed) {
      for (const [calls, atMs] of readMs) if (nowMs - atMs > UNREAD_MS) readMs.delete(calls);
      if (readMs.size === 0) this.#followed.delete(workload);
    }
  }

  #read({ uid }: WorkloadRef, calls: Calls, nowMs: UnixMs): Traffic {
    const workload = this.#workloads.open(uid);
    const followed = this.#followed.get(workload) ?? {
      traffic: new Traffic(workload.pods, workload.templates, nowMs),
      readMs: new Map(),
    };
    this.#followed.set(workload, followed);
    followed.readMs.set(calls, nowMs);
    return followed.traffic;
  }

  #statementsOf(podUid: string) {
    const workload = this.#workloads.ofPod(podUid);
    const [pod, followed] = [workload?.pods.get(podUid), this.#followed.get(workload)];
    return pod && followed?.readMs.has('statements') ? { pod, traffic: followed.traffic } : null;
  }

  #statementOf(spans: SpanRows, row: number): string {
    const text = spans.statementText?.(row) ?? '';
    const name = spans.operationText(row);
    const key = `${name}\0${text}`;
    const known = this.#fingerprints.get(key);
    if (known !== undefined) return known;
    if (this.#fingerprints.size >= FINGERPRINTS) this.#fingerprints.clear();
    const made = fingerprint(text, name);
    this.#fingerprints.set(key, made);
    return made;
  }
}
