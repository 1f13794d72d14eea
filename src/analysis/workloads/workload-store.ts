// SPDX-License-Identifier: Apache-2.0
/**
 * What is known of workloads, beyond the lives of their pods. Telemetry counts by the pod that sent it, never by
 * `service.name`, which staging and production share. Only the API server and policies make it grow.
 */
import type { UnixMs } from '../../domain/clock.ts';
import type { ContainerFacts, ObjectDelta, WorkloadRef } from '../../domain/entity.ts';
import type { IdentityClaim } from '../../domain/identity-claim.ts';
import type { MetricPoint } from '../../domain/metrics.ts';
import { PEER_KIND, type SpanRows } from '../../domain/telemetry.ts';
import { endMs } from '../core/span-kinds.ts';
import { fingerprint } from '../core/statement-fingerprint.ts';
import type { SpanReader } from '../graph/graph-store.ts';
import type { RolloutRequests } from '../requests/traffic/rollout-requests.ts';
import { callOf, Traffic } from '../requests/traffic/traffic.ts';
import { PodHistory } from './pod-history.ts';
import { type Rollout, type SavedTemplates, Templates } from './templates.ts';

/** So long a workload without pods is remembered. */
export const ABSENCE_MS = 3_600_000;
/** What no detector has read for so long is no longer counted. */
const UNREAD_MS = 600_000;
const SWEEP_MS = 60_000;
const FINGERPRINTS = 512;

type Calls = 'served' | 'statements';

interface Workload {
  /** One container of each pod, by the pod's uid. */
  readonly pods: Map<string, ContainerFacts>;
  readonly templates: Templates;
  readonly history: PodHistory;
  readonly readMs: Map<Calls, UnixMs>;
  traffic: Traffic | null;
  emptyMs: UnixMs | null;
}

/** Holds the rollouts of all workloads, and the traffic of those that a detector reads. */
export class WorkloadBook {
  readonly #workloads = new Map<string, Workload>();
  readonly #byPod = new Map<string, Workload>();
  readonly #fingerprints = new Map<string, string>();
  #byNamespace: ReadonlyMap<string, readonly WorkloadRef[]> | null = null;
  #sweptMs: UnixMs = 0;
  /** Changes of pods come without a time, and {@link expire} is called every second. */
  #nowMs: UnixMs = 0;

  /** Applies changes of pods. */
  apply(deltas: readonly ObjectDelta[]): void {
    this.#byNamespace = null;
    const touched = new Map<Workload, ObjectDelta[]>();
    const touch = (workload: Workload, delta: ObjectDelta): void => {
      const own = touched.get(workload) ?? [];
      touched.set(workload, own);
      own.push(delta);
    };
    for (const delta of deltas) {
      const before = this.#byPod.get(delta.podUid);
      before?.pods.delete(delta.podUid);
      this.#byPod.delete(delta.podUid);
      const [first] = delta.kind === 'upsert' ? delta.containers : [];
      const workload = first?.ref.workload && this.#workload(first.ref.workload.uid);
      if (before !== undefined && before !== workload)
        touch(before, { kind: 'delete', podUid: delta.podUid });
      if (first === undefined || !workload) continue;
      workload.pods.set(delta.podUid, first);
      this.#byPod.set(delta.podUid, workload);
      touch(workload, delta);
    }
    for (const [{ templates, pods, history }, own] of touched) {
      templates.follow(pods.values());
      for (const delta of own) history.apply(delta, templates.rollout?.template, this.#nowMs);
    }
  }

  /** Lists the workloads of a namespace that have pods. */
  inNamespace(namespace: string): readonly WorkloadRef[] {
    this.#byNamespace ??= Map.groupBy(
      [...this.#workloads.values()].flatMap(
        ({ pods }) => pods.values().next().value?.ref.workload ?? [],
      ),
      (workload) => workload.namespace,
    );
    return this.#byNamespace.get(namespace) ?? [];
  }

  /** `null`: none was seen. */
  rolloutOf(workloadUid: string): Rollout | null {
    return this.#workloads.get(workloadUid)?.templates.rollout ?? null;
  }

  /** `undefined`: the workload is not known. */
  historyOf(workloadUid: string): PodHistory | undefined {
    return this.#workloads.get(workloadUid)?.history;
  }

  /** `undefined`: no detector reads the workload's requests. */
  aroundRolloutOf(workloadUid: string): RolloutRequests | undefined {
    return this.#workloads.get(workloadUid)?.traffic?.aroundRollout;
  }

  saveTemplates(workloadUid: string): SavedTemplates | undefined {
    return this.#workloads.get(workloadUid)?.templates.save();
  }

  restoreTemplates(workloadUid: string, saved: SavedTemplates): void {
    const workload = this.#workloads.get(workloadUid);
    workload?.templates.restore(saved, workload.pods.values());
  }

  /** Gives the traffic of a workload; these calls of it are counted from the first such question on. */
  read(workloadUid: string, calls: Calls, nowMs: UnixMs): Traffic {
    const workload = this.#workload(workloadUid);
    workload.readMs.set(calls, nowMs);
    workload.traffic ??= new Traffic(workload.pods, workload.templates, nowMs);
    return workload.traffic;
  }

  /** The traffic that a pod's requests go into; `null`: no detector reads its workload. */
  trafficOf(podUid: string): Traffic | null {
    return this.#byPod.get(podUid)?.traffic ?? null;
  }

  /** Gives what counts the statements of a pod; `null`: nobody reads them. */
  readerOf(podUid: string, nowMs: UnixMs): SpanReader | null {
    const workload = this.#byPod.get(podUid);
    const [pod, traffic] = [workload?.pods.get(podUid), workload?.traffic];
    if (!pod || !traffic || !workload?.readMs.has('statements')) return null;
    return (spans, row) => {
      if (spans.peerKind[row] !== PEER_KIND.database) return;
      const call = callOf(spans, row, Math.min(nowMs, Math.round(endMs(spans, row))));
      traffic.addStatement(pod, this.#statementOf(spans, row), call, nowMs);
    };
  }

  /** Counts the points that report statements. */
  take(
    points: readonly MetricPoint[],
    pods: { podUid(claim: IdentityClaim): string | null },
    nowMs: UnixMs,
  ): void {
    for (const point of points) {
      if (point.kind !== 'distribution' || point.series.quantity !== 'db.client.operation.duration')
        continue;
      const podUid = pods.podUid(point.series.claim) ?? '';
      const workload = this.#byPod.get(podUid);
      const pod = workload?.pods.get(podUid);
      if (pod === undefined || !workload?.readMs.has('statements')) continue;
      workload.traffic?.addMeasuredStatements(pod, point, nowMs);
    }
  }

  /** Forgets what nobody reads, and workloads that are gone. */
  expire(nowMs: UnixMs): void {
    this.#nowMs = nowMs;
    if (Math.abs(nowMs - this.#sweptMs) < SWEEP_MS) return;
    this.#sweptMs = nowMs;
    for (const [uid, workload] of this.#workloads) {
      const { readMs, pods } = workload;
      for (const [calls, atMs] of readMs) if (nowMs - atMs > UNREAD_MS) readMs.delete(calls);
      if (readMs.size === 0) workload.traffic = null;
      workload.emptyMs = pods.size > 0 ? null : (workload.emptyMs ?? nowMs);
      if (nowMs - (workload.emptyMs ?? nowMs) > ABSENCE_MS) this.#workloads.delete(uid);
    }
  }

  #workload(uid: string): Workload {
    const workload = this.#workloads.get(uid) ?? {
      pods: new Map(),
      templates: new Templates(),
      history: new PodHistory(),
      readMs: new Map(),
      traffic: null,
      emptyMs: null,
    };
    this.#workloads.set(uid, workload);
    return workload;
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
