// SPDX-License-Identifier: Apache-2.0

import type { PodFacts } from '../../base/domain/actions/healing.ts';
import type { ContainerFacts, ObjectDelta } from '../../base/domain/cluster/entity.ts';
import { sharingParts } from '../../base/domain/runtime/shared-parts.ts';
import type { KnownPod, PodChanges } from '../../kubernetes/cache/pod-index.ts';

/** Phases of a pod whose containers will not run again: others have its addresses now. */
const ENDED = ['Succeeded', 'Failed'];

/** Gives the facts of every container of a pod, as the analysis worker wants them. */
export const containerFacts = ({ pod, owner }: KnownPod): readonly ContainerFacts[] =>
  pod.facts.containers.map((container) => ({
    ref: {
      pod: { namespace: pod.facts.namespace, name: pod.facts.name, uid: pod.facts.uid },
      workload: owner,
      container: container.name,
    },
    templateHash: pod.facts.templateHash,
    memoryLimitBytes: container.memoryLimitBytes,
    ...(container.heapCeiling !== undefined && { heapCeiling: container.heapCeiling }),
    ...(container.cpuLimitCores !== undefined && { cpuLimitCores: container.cpuLimitCores }),
    restartCount: container.restartCount,
    startedAtMs: container.startedAtMs,
    podCreatedAtMs: pod.facts.createdAtMs,
    podReady: pod.facts.ready,
    ...(pod.trouble !== undefined && { podTrouble: pod.trouble }),
    ...((pod.facts.deleting || ENDED.includes(pod.facts.phase)) && { podLeaving: true }),
    ...(pod.readySinceMs !== null && { readyAfterMs: pod.readySinceMs - pod.facts.createdAtMs }),
    ...(pod.graceMs !== undefined && { graceMs: pod.graceMs }),
    ...pod.probes,
    lastTermination: container.lastTermination,
  }));

/** The claim of an ephemeral volume is named after its pod. */
const claimsOf = ({ name, claims, writableVolume }: PodFacts): readonly string[] =>
  claims.length === 0 && writableVolume ? [`${name}-${writableVolume}`] : claims;

/** The update that is sent for a pod. */
const upsertOf = (known: KnownPod): ObjectDelta => {
  const { uid, nodeName, phase, labels } = known.pod.facts;
  const hasEnded = ENDED.includes(phase);
  const claims = hasEnded ? [] : claimsOf(known.pod.facts);
  return {
    kind: 'upsert',
    podUid: uid,
    containers: containerFacts(known),
    placement: { nodeName, ips: hasEnded ? [] : known.pod.ips },
    labels: hasEnded ? {} : labels,
    ...(claims.length > 0 && { claims }),
  };
};

/** Filters the changes of pods for the analysis worker: most change nothing that it reads. */
export class ObjectDeltas {
  readonly #sent = new Map<string, ObjectDelta>();

  /** Takes the pods that changed since the last call. */
  next(pods: PodChanges['pods']): readonly ObjectDelta[] {
    const deltas: ObjectDelta[] = [];
    for (const [podUid, known] of pods) {
      const before = this.#sent.get(podUid);
      if (known === null) {
        if (this.#sent.delete(podUid)) deltas.push({ kind: 'delete', podUid });
        continue;
      }
      const delta = sharingParts(before ?? deltas.at(-1), upsertOf(known));
      if (delta === before) continue;
      this.#sent.set(podUid, delta);
      deltas.push(delta);
    }
    return deltas;
  }
}
