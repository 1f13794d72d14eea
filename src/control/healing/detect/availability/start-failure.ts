// SPDX-License-Identifier: Apache-2.0
/**
 * Finds in its Events what keeps the kubelet from starting a pod. The pod's status says only `ContainerCreating`.
 */

import { type PodFacts, serves } from '../../../../base/domain/actions/healing.ts';
import type { ObjectEvent } from './finding.ts';

const START_FAILURES = ['FailedMount', 'FailedAttachVolume', 'FailedCreatePodSandBox'];
/**
 * The kubelet's summary of a failed mount. It follows the Event with the cause, so it is used only if there is no
 * other.
 */
const MOUNT_TIMEOUT = 'Unable to attach or mount volumes';

/** Matches `secret "db" not found`, `couldn't find key url in ConfigMap` and `references non-existent config key`. */
export const MISSING_CONFIG =
  /(?:configmap|secret) "[^"]+" not found|couldn't find key|non-existent \w+ key/i;

/**
 * Returns the newest failure, unless an image pull or a start has followed it.
 * @param events newest first
 */
export const startFailureIn = (events: readonly ObjectEvent[]): ObjectEvent | undefined => {
  const steps = events.filter(
    ({ reason }) => /^Pull|^Started/.test(reason) || START_FAILURES.includes(reason),
  );
  const newest = steps.find(({ message }) => !message.startsWith(MOUNT_TIMEOUT)) ?? steps[0];
  return newest && START_FAILURES.includes(newest.reason) ? newest : undefined;
};

export const isVolumeEvent = ({ reason, message }: ObjectEvent): boolean =>
  /Mount|Volume/.test(reason) && !MISSING_CONFIG.test(message);

/**
 * Finds the serving replica that holds the volume on another node, from an Event such as `Multi-Attach error for volume
 * "data" Volume is already used by pod(s) web-1`. This wait never ends: a rolling update does not stop that replica
 * before the new pod is Ready.
 */
export const volumeHolder = (
  failure: ObjectEvent | undefined,
  peers: readonly PodFacts[],
): PodFacts | undefined => {
  const users = /^Multi-Attach .* used by pod\(s\) (.*)/
    .exec(failure?.message ?? '')?.[1]
    ?.split(/,? /);
  return users && peers.find((pod) => serves(pod) && users.includes(pod.name));
};
