// SPDX-License-Identifier: Apache-2.0
/**
 * Finds pods whose new image may have converted their data. A new version of a database converts its files when it
 * first starts, and the previous version cannot read them after that. Kubernetes shows neither, so any new image that
 * runs on the pod's own volume claim may have done so. Such a pod is called a "member".
 */

import { isNotReadyYet, type PodFacts } from '../../../../../base/domain/actions/healing.ts';
import { PROGRESS_DEADLINE_MS } from '../../../../../base/domain/cluster/workload-kinds.ts';
import { releaseTraits } from '../../../../../kubernetes/objects/job-facts.ts';
import { at, listAt, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import type { Templates, Undo } from '../../../diagnose/release/undo.ts';
import { ROUNDING_MS } from '../timestamps.ts';

/** A program that exits sooner than this has most likely refused to start, and converted nothing. */
const MIN_UPGRADE_MS = 10_000;

/**
 * Returns the containers that have a new image and may write to a claim. A StatefulSet's claims are not among the
 * template's volumes, so any mount counts unless its volume is known to be something else.
 */
const newWriters = ({ from, to }: Templates, field: 'containers' | 'initContainers') => {
  const oldImages = releaseTraits(null, to).images;
  const nonClaimVolumes = listAt(from, 'spec', 'volumes')
    .filter((volume) => at(volume, 'persistentVolumeClaim') === undefined)
    .map((volume) => textAt(volume, 'name'));
  const writes = (container: unknown): boolean =>
    ['volumeMounts', 'volumeDevices']
      .flatMap((each) => listAt(container, each))
      .some(
        (mount) =>
          at(mount, 'readOnly') !== true && !nonClaimVolumes.includes(textAt(mount, 'name')),
      );
  const all = listAt(from, 'spec', field);
  // If no container has such a mount, a webhook may add it, so all of them count.
  const writers = field === 'containers' && !all.some(writes) ? all : all.filter(writes);
  return writers.filter((each) => !oldImages.includes(textAt(each, 'image')));
};

/**
 * Whether a new pod writes to a volume of its own. A claim that replicas share contains uploads or the like, whose
 * format no single pod changes.
 */
const isNewMember = (pod: PodFacts, { isNew, peers }: Undo): boolean => {
  if (!isNew(pod) || pod.writableVolume === undefined) return false;
  const isShared = (claim: string): boolean =>
    peers.some(
      ({ uid, deleting, phase, claims }) =>
        uid !== pod.uid && !deleting && phase === 'Running' && claims.includes(claim),
    );
  // If the pod has a writable volume but lists no claim, nothing shows that the volume is shared.
  return pod.claims.length === 0 || pod.claims.some((claim) => !isShared(claim));
};

const containerStatus = ({ containers }: PodFacts, spec: unknown) =>
  containers.find(({ name }) => name === textAt(spec, 'name'));

/**
 * Returns the workload's pods, with more time to start for those that may be converting data: without a startup probe,
 * the first run of a new image gets the deadline of the rollout.
 */
export const withTimeToUpgrade = (undo: Undo): readonly PodFacts[] => {
  const unprobed = newWriters(undo, 'containers').filter((each) => !at(each, 'startupProbe'));
  const allowedMs = undo.workload.progressDeadlineMs ?? PROGRESS_DEADLINE_MS;
  return undo.peers.map((pod) => {
    if (!isNotReadyYet(pod) || !isNewMember(pod, undo)) return pod;
    const deadlinesMs = unprobed
      .flatMap((spec) => containerStatus(pod, spec) ?? [])
      .map(({ restartCount, startedAtMs }) =>
        restartCount === 0 && startedAtMs !== null ? startedAtMs + allowedMs : 0,
      );
    return { ...pod, startsUntilMs: Math.max(pod.startsUntilMs ?? 0, ...deadlinesMs) };
  });
};

/**
 * Whether a container has run for long enough, or come far enough, to have converted its data. Its last finished run is
 * judged first, and then the present one.
 */
const hasWorked = (pod: PodFacts, spec: unknown, { nowMs, release }: Undo): boolean => {
  const { startedAtMs, lastTermination } = containerStatus(pod, spec) ?? {};
  // A startup probe says how long a start can take. A container that was stopped after that has failed to start.
  const hasStartupProbe = Boolean(at(spec, 'startupProbe'));
  if (lastTermination) {
    // `isStopped`: the exit code shows that a signal ended the run, as when the kubelet gives up on a probe.
    const failedToStart = lastTermination.isStopped && hasStartupProbe;
    const ranMs = Math.max(lastTermination.ranMs ?? 0, release?.longestRunMs ?? 0);
    if (!failedToStart && ranMs >= MIN_UPGRADE_MS) return true;
  }
  const isRunning = typeof startedAtMs === 'number';
  if (!isRunning) return false;
  const hasRun = nowMs - startedAtMs >= MIN_UPGRADE_MS;
  // A pod that has not been Ready yet counts only once its time to start is over. With a startup probe it never does,
  // because the kubelet stops the container when that time is over.
  if (isNotReadyYet(pod)) return hasRun && !hasStartupProbe && nowMs >= (pod.startsUntilMs ?? 0);
  // The pod has been Ready in this run. If that took passing a probe, the program has started, however short the run.
  return hasRun || hasStartupProbe || Boolean(at(spec, 'readinessProbe'));
};

/** The images of databases and brokers that are known to convert their files, such as `bitnami/postgresql:17`. */
const DATABASE_IMAGE =
  /(?:^|\/)(?:postgres|postgis|timescale|pgvector|spilo|mysql|mariadb|percona|mssql|mongo|redis|valkey|keydb|dragonfly|etcd|zookeeper|(?:cp-)?kafka|redpanda|rabbitmq|elasticsearch|opensearch|solr|clickhouse|cassandra|scylla|cockroach|couch|influxdb|neo4j)/;

const isDatabase = (container: unknown): boolean => DATABASE_IMAGE.test(textAt(container, 'image'));

/** A new image that has worked on a member's data. */
export interface Upgrade {
  /** Names the image in a message. */
  readonly by: string;
  /** It is a known database, or an init container is named for the upgrade. Otherwise the conversion is a guess. */
  readonly isKnown: boolean;
  /** It belongs to a template between the previous and the present one. */
  readonly isSkipped?: true;
}

/**
 * Lists the pods whose new image has worked on their data. If a new init container is named for an upgrade, it is
 * enough that the pod has left the phase Pending, since that container has then finished.
 */
const upgradedMembers = (undo: Undo): readonly Upgrade[] => {
  const hasUpgradeInitContainer = newWriters(undo, 'initContainers').some((each) =>
    /upgrad|convert/.test(textAt(each, 'name')),
  );
  return withTimeToUpgrade(undo)
    .filter((pod) => pod.phase !== 'Pending' && isNewMember(pod, undo))
    .flatMap((pod) => {
      const worked = newWriters(undo, 'containers').filter((spec) => hasWorked(pod, spec, undo));
      if (worked.length === 0 && !hasUpgradeInitContainer) return [];
      const isKnown = hasUpgradeInitContainer || worked.some(isDatabase);
      return { by: `the new image of pod ${pod.name}`, isKnown };
    });
};

/** Once a member has been replaced, nothing shows what its image did, so one that was deployed for long enough counts. */
const skippedUpgrades = (undo: Undo): readonly Upgrade[] =>
  (undo.skipped ?? []).flatMap(({ from, fromMs, untilMs }) => {
    // The undo as if the skipped template were the present one, and all pods created since `ms` had it.
    const undoSince = (ms: number): Undo => ({
      ...undo,
      from,
      isNew: ({ createdAtMs }) => createdAtMs > ms - ROUNDING_MS,
    });
    const isReplaced = undo.peers.some((pod) => isNewMember(pod, undoSince(untilMs)));
    if (!isReplaced) return upgradedMembers(undoSince(fromMs));
    if (untilMs - fromMs < MIN_UPGRADE_MS) return [];
    return newWriters(undoSince(fromMs), 'containers').map((each) => ({
      by: `image ${textAt(each, 'image')}`,
      isKnown: isDatabase(each),
    }));
  });

/** Lists the upgrades of all releases that an undo takes back. */
export const upgradesIn = (undo: Undo): readonly Upgrade[] => [
  ...upgradedMembers(undo),
  ...skippedUpgrades(undo).map((each) => ({ ...each, isSkipped: true as const })),
];
