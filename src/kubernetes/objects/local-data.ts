// SPDX-License-Identifier: Apache-2.0
/** What a pod may keep outside of volume claims, judged by its images and mounts. */
import type { PodFacts } from '../../base/domain/actions/healing.ts';
import { isOnEachNode } from '../../base/domain/cluster/workload-kinds.ts';
import { at, listAt, textAt } from './raw-json.ts';

const STORE_IMAGE =
  /(?:^|\/)(?:redis(?:-stack(?:-server)?)?|valkey|keydb|dragonfly|postgres(?:ql)?|mysql|mariadb|mongo(?:db)?|etcd|rabbitmq|kafka)(?:[:@][^/]*)?$/;

/** Mount paths whose files a new pod does not need, or gets again. */
const SCRATCH_PATHS = [
  /\/(?:te?mp|run|\.?cache|shm|pid|var\/log)(?:\/|$)/,
  // Added by meshes, by injectors of secrets, and by those of instrumentation.
  /^\/(?:etc\/istio|var\/lib\/istio|consul\/connect-inject|vault\/secrets|home\/vault)(?:\/|$)/,
  /^\/(?:otel-auto-instrumentation|datadog-lib|opt\/datadog)/,
];

const runsDataStore = (pod: unknown): boolean =>
  listAt(pod, 'spec', 'containers').some((each) => STORE_IMAGE.test(textAt(each, 'image')));

/**
 * Computes it for a whole pod, or returns what a trimmed one carries.
 * @param containers those that run as long as the pod. What only init containers write, a new pod gets again.
 */
export const localDataOf = (
  pod: unknown,
  containers: readonly unknown[],
): Pick<PodFacts, 'runsStore' | 'localVolume'> => {
  // The next pod of a DaemonSet finds the files of its node.
  const keepsNode = listAt(pod, 'metadata', 'ownerReferences').some((owner) =>
    isOnEachNode(textAt(owner, 'kind')),
  );
  const written = containers
    .flatMap((each) => listAt(each, 'volumeMounts'))
    .filter((mount) => at(mount, 'readOnly') !== true)
    .filter((mount) => !SCRATCH_PATHS.some((path) => path.test(textAt(mount, 'mountPath'))))
    .map((mount) => textAt(mount, 'name'));
  const volume = listAt(pod, 'spec', 'volumes')
    .filter((each) => at(each, 'emptyDir') || (at(each, 'hostPath') && !keepsNode))
    .find((each) => written.includes(textAt(each, 'name')));
  const localVolume = textAt(pod, 'localVolume') || textAt(volume, 'name');
  return {
    ...((at(pod, 'runsStore') === true || runsDataStore(pod)) && { runsStore: true }),
    ...(localVolume !== '' && { localVolume }),
  };
};
