// SPDX-License-Identifier: Apache-2.0

import type { HealingAction } from '../../api/healing-action.ts';
import type { PodFacts } from '../../base/domain/actions/healing.ts';
import type { ContainerFacts, ObjectDelta } from '../../base/domain/cluster/entity.ts';
import { sharingParts } from '../../base/domain/runtime/shared-parts.ts';
import type { KnownPod, PodChanges } from '../../kubernetes/cache/pod-index.ts';
import { isStopgapRecord } from '../../kubernetes/objects/healing-action.ts';
import { resizeIn } from '../../kubernetes/objects/resizes.ts';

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
    ...(container.sharedMemory && { sharedMemory: container.sharedMemory }),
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

/** Adds the original limit of each container that has the limit of one of its pod's resizes. */
const withOriginalLimits = (delta: ObjectDelta, resizes: readonly HealingAction[] = []) => {
  if (delta.kind !== 'upsert' || resizes.length === 0) return delta;
  const containers = delta.containers.map((facts) => {
    const record = resizes.find(
      (each) =>
        each.spec.target.container === facts.ref.container &&
        resizeIn(each)?.toBytes === facts.memoryLimitBytes,
    );
    const resize = record && resizeIn(record);
    if (!resize) return facts;
    // The count alone would include a restart while the resize awaited approval.
    const isNewRun =
      String(facts.restartCount) !== record.spec.cause.measures['restartCount'] &&
      (facts.startedAtMs ?? 0) >= Date.parse(record.status?.actedAt ?? '');
    return {
      ...facts,
      originalLimitBytes: resize.fromBytes,
      ...(isNewRun && { startedWithRoom: true as const }),
    };
  });
  return { ...delta, containers };
};

/** Filters the changes of pods for the analysis worker: most change nothing that it reads. */
export class ObjectDeltas {
  readonly #sent = new Map<string, ObjectDelta>();
  #records: readonly HealingAction[] = [];
  /** By the uid of the pod. One that is deleted before its pod still counts here. */
  readonly #resizes = new Map<string, readonly HealingAction[]>();

  /** Takes the pods that changed since the last call, and all HealingActions. */
  next(pods: PodChanges['pods'], records: readonly HealingAction[] = []): readonly ObjectDelta[] {
    const deltas: ObjectDelta[] = [];
    const send = (podUid: string, upsert: ObjectDelta): void => {
      const before = this.#sent.get(podUid);
      const whole = withOriginalLimits(upsert, this.#resizes.get(podUid));
      const delta = sharingParts(before ?? deltas.at(-1), whole);
      if (delta === before) return;
      this.#sent.set(podUid, delta);
      deltas.push(delta);
    };
    for (const [podUid, known] of pods) {
      if (known !== null) send(podUid, upsertOf(known));
      else if (this.#sent.delete(podUid)) deltas.push({ kind: 'delete', podUid });
      if (known === null) this.#resizes.delete(podUid);
    }
    // The two watches are independent, so a resize may be seen before or after its effect, and before its pod.
    if (records === this.#records && deltas.length === 0) return deltas;
    this.#records = records;
    for (const record of records.filter(isStopgapRecord)) {
      const podUid = record.spec.target.uid;
      const [sent, known = []] = [this.#sent.get(podUid), this.#resizes.get(podUid)];
      if (!sent || known.some(({ metadata }) => metadata.uid === record.metadata.uid)) continue;
      if (resizeIn(record) === undefined) continue;
      this.#resizes.set(podUid, [...known, record]);
      send(podUid, sent);
    }
    return deltas;
  }
}
