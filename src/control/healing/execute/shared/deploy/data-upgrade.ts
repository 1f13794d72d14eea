// SPDX-License-Identifier: Apache-2.0
/**
 * A new version of a database converts its files when it first starts, and the previous version cannot read them after
 * that. Kubernetes shows neither, so a new image that runs on the pod's own volume claim is taken to do so. Pure.
 */

import { isNotReadyYet, type PodFacts } from '../../../../../base/domain/actions/healing.ts';
import { PROGRESS_DEADLINE_MS } from '../../../../../base/domain/cluster/workload-kinds.ts';
import { releaseTraits } from '../../../../../kubernetes/objects/job-facts.ts';
import { at, listAt, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import type { Templates, Undo } from '../../../diagnose/release/undo.ts';

/** A program that exits sooner has most likely refused to start. */
const MIN_UPGRADE_MS = 10_000;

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

/** Names a pod whose new image has worked on its data. */
export const upgradedMember = (undo: Undo): string | undefined => {
  const { nowMs, release } = undo;
  const hasWorked = (pod: PodFacts, spec: unknown): boolean => {
    const { startedAtMs, lastTermination: last } = runOf(pod, spec) ?? {};
    // With a startup probe, the owner has said how long a start can take. Past that it has failed.
    const hasLimit = Boolean(at(spec, 'startupProbe'));
    const ranMs = Math.max(last?.ranMs ?? 0, release?.longestRunMs ?? 0);
    if (last && !(last.isStopped && hasLimit) && ranMs >= MIN_UPGRADE_MS) return true;
    if (typeof startedAtMs !== 'number') return false;
    const hasRun = nowMs - startedAtMs >= MIN_UPGRADE_MS;
    return isNotReadyYet(pod)
      ? hasRun && !hasLimit && nowMs >= (pod.startsUntilMs ?? 0)
      : hasRun || hasLimit || Boolean(at(spec, 'readinessProbe'));
  };
  const writers = newWriters(undo, 'containers');
  const hasInit = newWriters(undo, 'initContainers').some((each) =>
    /upgrad|convert/.test(textAt(each, 'name')),
  );
  const member = withTimeToUpgrade(undo)
    .filter((pod) => pod.phase !== 'Pending' && isNewMember(pod, undo))
    .find((pod) => hasInit || writers.some((spec) => hasWorked(pod, spec)));
  return member && `the new image of pod ${member.name}`;
};

/** The same for the templates in between. Once a member has been replaced, nothing shows what its image did. */
export const skippedUpgrade = (undo: Undo): string | undefined =>
  undo.skipped
    ?.map(({ from, fromMs, untilMs }) => {
      const since = (ms: number): Undo => ({
        ...undo,
        from,
        isNew: ({ createdAtMs }) => createdAtMs > ms - 1_000,
      });
      const [writer] = newWriters(since(fromMs), 'containers');
      const isReplaced = undo.peers.some((pod) => isNewMember(pod, since(untilMs)));
      if (!isReplaced) return upgradedMember(since(fromMs));
      return writer !== undefined && untilMs - fromMs >= MIN_UPGRADE_MS
        ? `image ${textAt(writer, 'image')}`
        : undefined;
    })
    .find(Boolean);
