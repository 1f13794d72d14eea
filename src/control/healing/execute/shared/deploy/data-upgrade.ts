// SPDX-License-Identifier: Apache-2.0
/**
 * A new version of a database converts its files when it first starts, and the previous version cannot read them after
 * that. Kubernetes shows neither, so a new image that runs on the pod's own volume claim is taken to do so. Pure.
 */

import { isNotReadyYet, type PodFacts } from '../../../../../base/domain/healing.ts';
import { PROGRESS_DEADLINE_MS } from '../../../../../base/domain/workload-kinds.ts';
import { releaseTraits } from '../../../../../kubernetes/objects/job-facts.ts';
import { at, listAt, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import type { Templates, Undo } from './facts.ts';

/** A program that exits sooner has most likely refused to start. */
const MIN_UPGRADE_MS = 30_000;

/** The containers that have a new image and may write to a claim. A StatefulSet's claims are not among the template's volumes. */
const newWriters = ({ from, to }: Templates, field: 'containers' | 'initContainers') => {
  const oldImages = releaseTraits(null, to).images;
  const others = listAt(from, 'spec', 'volumes')
    .filter((volume) => at(volume, 'persistentVolumeClaim') === undefined)
    .map((volume) => textAt(volume, 'name'));
  const writes = (container: unknown): boolean =>
    ['volumeMounts', 'volumeDevices']
      .flatMap((each) => listAt(container, each))
      .some((mount) => at(mount, 'readOnly') !== true && !others.includes(textAt(mount, 'name')));
  const all = listAt(from, 'spec', field);
  // A webhook may add the mount.
  const writers = field === 'containers' && !all.some(writes) ? all : all.filter(writes);
  return writers.filter((each) => !oldImages.includes(textAt(each, 'image')));
};

/** A claim that replicas share holds uploads or the like, whose format no single pod changes. */
const isNewMember = (pod: PodFacts, { isNew, peers }: Undo): boolean =>
  isNew(pod) &&
  pod.writableVolume !== undefined &&
  (pod.claims.length === 0 ||
    pod.claims.some((claim) =>
      peers.every(
        ({ uid, deleting, phase, claims }) =>
          uid === pod.uid || deleting || phase !== 'Running' || !claims.includes(claim),
      ),
    ));

const runOf = ({ containers }: PodFacts, spec: unknown) =>
  containers.find(({ name }) => name === textAt(spec, 'name'));

/** Returns the pods. Without a startup probe, the first run of a new image on its data gets the deadline of the rollout. */
export const withTimeToUpgrade = (undo: Undo): readonly PodFacts[] => {
  const unprobed = newWriters(undo, 'containers').filter((each) => !at(each, 'startupProbe'));
  const allowedMs = undo.workload.progressDeadlineMs ?? PROGRESS_DEADLINE_MS;
  return undo.peers.map((pod) => {
    if (!isNotReadyYet(pod) || !isNewMember(pod, undo)) return pod;
    const ends = unprobed
      .flatMap((spec) => runOf(pod, spec) ?? [])
      .map(({ restartCount, startedAtMs }) =>
        restartCount === 0 && startedAtMs !== null ? startedAtMs + allowedMs : 0,
      );
    return { ...pod, startsUntilMs: Math.max(pod.startsUntilMs ?? 0, ...ends) };
  });
};

/** Names a pod whose new image has started on its data, or has worked on it before it crashed. */
export const upgradedMember = (undo: Undo): string | undefined => {
  const { peers, nowMs, release } = undo;
  const hasWorked = (pod: PodFacts, spec: unknown): boolean => {
    const { startedAtMs, lastTermination: last } = runOf(pod, spec) ?? {};
    const ranMs = Math.max(last?.ranMs ?? 0, release?.longestRunMs ?? 0);
    // A container that a probe stops before it is Ready has had its time to start.
    if (last && !last.isStopped && ranMs >= MIN_UPGRADE_MS) return true;
    if (typeof startedAtMs !== 'number' || isNotReadyYet(pod)) return false;
    const hasProbe = Boolean(at(spec, 'readinessProbe') ?? at(spec, 'startupProbe'));
    return hasProbe || nowMs - startedAtMs >= MIN_UPGRADE_MS;
  };
  const writers = newWriters(undo, 'containers');
  const hasInit = newWriters(undo, 'initContainers').some((each) =>
    /upgrad|convert/.test(textAt(each, 'name')),
  );
  const member = peers
    .filter((pod) => pod.phase !== 'Pending' && isNewMember(pod, undo))
    .find((pod) => hasInit || writers.some((spec) => hasWorked(pod, spec)));
  return member && `the new image of pod ${member.name}`;
};
