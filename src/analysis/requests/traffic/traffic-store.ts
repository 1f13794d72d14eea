// SPDX-License-Identifier: Apache-2.0
/** The requests and statements of workloads in time slices, kept only while something reads them. */

import type { ContainerFacts, WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { MetricPoint } from '../../../base/domain/telemetry/metrics.ts';
import { OnDemand } from '../../core/on-demand.ts';
import type { PodDirectory } from '../../core/pod-directory.ts';
import type { Sender, Span } from '../../core/span.ts';
import { throttle } from '../../core/throttle.ts';
import type { Workload, WorkloadStore } from '../../workloads/workload-store.ts';
import type { RolloutRequests } from './rollout-requests.ts';
import type { Slice } from './slices.ts';
import { Traffic } from './traffic.ts';

const UNREAD_MS = 600_000;
const SWEEP_MS = 60_000;

export class TrafficStore {
  readonly #pods: PodDirectory;
  readonly #workloads: WorkloadStore;
  readonly #followed = new OnDemand<Workload | undefined, Traffic>(UNREAD_MS);
  /** The followed workloads whose statements are read too. */
  readonly #withStatements = new OnDemand<Workload | undefined, Traffic>(UNREAD_MS);
  readonly #isSweepDue = throttle(SWEEP_MS);
  /** Where the statements of each sender of the current batch go. */
  #targets: readonly ({ pod: ContainerFacts; traffic: Traffic } | null)[] = [];
  #nowMs: UnixMs = 0;

  constructor(pods: PodDirectory, workloads: WorkloadStore) {
    this.#pods = pods;
    this.#workloads = workloads;
  }

  /** The requests that a workload served in the last slices, from spans or from metrics but never both. */
  served(workload: WorkloadRef, nowMs: UnixMs): readonly Slice[] {
    return this.#read(workload, nowMs).served(nowMs);
  }

  /** When all of the workload's pods that have begun to work are warm; 0: none has begun. */
  warmAtMs(workload: WorkloadRef, nowMs: UnixMs): UnixMs {
    return this.#read(workload, nowMs).warmUps.lastMs;
  }

  /** The statements that a workload sent to databases in the last slices. */
  statements(workload: WorkloadRef, nowMs: UnixMs): readonly Slice[] {
    const traffic = this.#read(workload, nowMs);
    this.#withStatements.set(this.#workloads.find(workload.uid), nowMs, traffic);
    return traffic.statements(nowMs);
  }

  /** Undefined: nothing reads the workload's requests. */
  aroundRolloutOf(workloadUid: string): RolloutRequests | undefined {
    return this.#followed.peek(this.#workloads.find(workloadUid))?.aroundRollout;
  }

  /** Where a pod's requests go; `null`: nothing reads them. */
  trafficOf(podUid: string): Traffic | null {
    return this.#followed.peek(this.#workloads.ofPod(podUid)) ?? null;
  }

  takeSenders(senders: readonly Sender[], nowMs: UnixMs): void {
    this.#nowMs = nowMs;
    this.#targets = senders.map(({ podUid }) => this.#statementsOf(podUid ?? ''));
  }

  /** Whether any sender of the current batch has its statements read. */
  get readsStatements(): boolean {
    return this.#targets.some((target) => target !== null);
  }

  /** Counts a span that reports a statement. */
  takeSpan(span: Span): void {
    const target = span.isDatabaseCall && this.#targets[span.sender.index];
    if (target) target.traffic.addStatement(target.pod, span, this.#nowMs);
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
    if (!this.#isSweepDue(nowMs)) return;
    this.#followed.expire(nowMs);
    this.#withStatements.expire(nowMs);
  }

  #read({ uid }: WorkloadRef, nowMs: UnixMs): Traffic {
    const workload = this.#workloads.open(uid);
    const create = () => new Traffic(workload, nowMs);
    return this.#followed.read(workload, nowMs, create);
  }

  #statementsOf(podUid: string) {
    const workload = this.#workloads.ofPod(podUid);
    const [pod, traffic] = [workload?.pods.get(podUid), this.#withStatements.peek(workload)];
    return pod && traffic ? { pod, traffic } : null;
  }
}
