// SPDX-License-Identifier: Apache-2.0
/**
 * State of workloads that outlives their pods. Telemetry is attributed by the pod that sent it, never by
 * `service.name`, which staging and production share. Only the API server and policies make this store grow.
 */

import type { ContainerFacts, ObjectDelta, WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { ObservedChange } from '../../base/domain/diagnosis/change.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { throttle } from '../core/throttle.ts';
import { PodHistory } from './pod-history.ts';
import { type Rollout, type SavedTemplates, Templates } from './templates.ts';

/** How long a workload without pods is remembered. */
export const ABSENCE_MS = 3_600_000;
const SWEEP_MS = 60_000;

export interface Workload {
  /** One container of each pod, by the pod's uid. */
  readonly pods: Map<string, ContainerFacts>;
  readonly templates: Templates;
  readonly history: PodHistory;
  /** A copy of the ConfigMap edits in the change log, sent while it is a suspect. */
  edits?: readonly ObservedChange[];
  emptyMs: UnixMs | null;
}

export class WorkloadStore {
  readonly #workloads = new Map<string, Workload>();
  readonly #byPod = new Map<string, Workload>();
  #byNamespace: ReadonlyMap<string, readonly WorkloadRef[]> | null = null;
  readonly #isSweepDue = throttle(SWEEP_MS);
  /** Changes of pods come without a time, and {@link expire} is called every second. */
  #nowMs: UnixMs = 0;

  apply(deltas: readonly ObjectDelta[]): void {
    if (deltas.length > 0) this.#byNamespace = null;
    const touched = new Map<Workload, ObjectDelta[]>();
    const touch = (workload: Workload, delta: ObjectDelta): void => {
      const own = touched.getOrInsert(workload, []);
      own.push(delta);
    };
    for (const delta of deltas) {
      const before = this.#byPod.get(delta.podUid);
      before?.pods.delete(delta.podUid);
      this.#byPod.delete(delta.podUid);
      const [first] = delta.kind === 'upsert' ? delta.containers : [];
      const workload = first?.ref.workload && this.open(first.ref.workload.uid);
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

  editsOf(workloadUid: string): readonly ObservedChange[] {
    return this.#workloads.get(workloadUid)?.edits ?? [];
  }

  find(workloadUid: string): Workload | undefined {
    return this.#workloads.get(workloadUid);
  }

  ofPod(podUid: string): Workload | undefined {
    return this.#byPod.get(podUid);
  }

  saveTemplates(workloadUid: string): SavedTemplates | undefined {
    return this.#workloads.get(workloadUid)?.templates.save();
  }

  restoreTemplates(workloadUid: string, saved: SavedTemplates): void {
    const workload = this.#workloads.get(workloadUid);
    workload?.templates.restore(saved, workload.pods.values());
  }

  expire(nowMs: UnixMs): void {
    this.#nowMs = nowMs;
    if (!this.#isSweepDue(nowMs)) return;
    for (const [uid, workload] of this.#workloads) {
      const { pods } = workload;
      workload.emptyMs = pods.size > 0 ? null : (workload.emptyMs ?? nowMs);
      if (nowMs - (workload.emptyMs ?? nowMs) > ABSENCE_MS) this.#workloads.delete(uid);
    }
  }

  open(uid: string): Workload {
    return this.#workloads.getOrInsertComputed(uid, () => ({
      pods: new Map(),
      templates: new Templates(),
      history: new PodHistory(),
      emptyMs: null,
    }));
  }
}
