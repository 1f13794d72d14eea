// SPDX-License-Identifier: Apache-2.0
/** Reads whether a member of etcd would come back from an eviction with its data, and as the same member. */
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { FORCE } from '../../../../base/domain/cluster/repair-site.ts';
import type { Why } from '../../../../base/domain/reasons/controllers.ts';
import { at, listAt, textAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import { type ReadPorts, readIfPermitted, readObject } from '../../../gather/reads.ts';
import { hasActiveHook } from '../containers.ts';
import { directoryOf, storesOnClaims } from './site.ts';
import { startObstacleOf } from './start.ts';

const CORE = { group: '', version: 'v1' };
const FORCED = /force.new.cluster(?![= ]+["']?(false|0|$))/im;

/** Adds the variables of the ConfigMaps that the operator may read. Charts put the data directory there. */
const withConfigMaps = async (ports: ReadPorts, namespace: string, container: unknown) => {
  const sources = listAt(container, 'envFrom').map(async (source) => {
    const name = textAt(source, 'configMapRef', 'name');
    if (name === '') return [];
    const read = await readIfPermitted(ports, { ...CORE, resource: 'configmaps', namespace, name });
    return Object.entries(textsAt(read.kind === 'known' ? read.value : null, 'data')).map(
      ([key, value]) => ({ name: textAt(source, 'prefix') + key, value }),
    );
  });
  const env = [...(await Promise.all(sources)).flat(), ...listAt(container, 'env')];
  return { ...(container as object), env };
};

const isForced = (container: unknown): boolean =>
  FORCED.test(
    [
      ...listAt(container, 'command'),
      ...listAt(container, 'args'),
      ...listAt(container, 'env').map((each) => `${textAt(each, 'name')}=${textAt(each, 'value')}`),
    ].join('\n'),
  );

/** Also as a DNS name, such as `10-0-0-1.db.pod`. */
const hasPodAddress = (pod: unknown, peerUrls: readonly string[]): boolean =>
  [
    textAt(pod, 'status', 'podIP'),
    ...listAt(pod, 'status', 'podIPs').map((each) => textAt(each, 'ip')),
  ]
    .flatMap((ip) => [`//${ip}:`, `//[${ip}]:`, `//${ip.replace(/[.:]/g, '-')}.`])
    .some((host) => peerUrls.some((url) => url.includes(host)));

const obstacleOf = (
  set: unknown,
  pod: unknown,
  containers: readonly unknown[],
  peerUrls: readonly string[],
): string | undefined => {
  const owner = listAt(set, 'metadata', 'ownerReferences').find(
    (each) => at(each, 'controller') === true,
  );
  if (owner !== undefined) return `${at(owner, 'kind')} ${at(owner, 'name')} manages the members`;
  const initContainers = listAt(pod, 'spec', 'initContainers');
  const startObstacle = startObstacleOf(containers, initContainers);
  if (startObstacle !== undefined) return startObstacle;
  const storing = containers.filter((each) => directoryOf(each, 'data') !== '');
  if (storing.length === 0)
    return 'its data directory is not known: set `--data-dir` or ETCD_DATA_DIR in the pod template, or the chart value `rbac.configMaps` if a ConfigMap has it';
  if (!storing.every((each) => storesOnClaims(each, set)))
    return 'its data or WAL is not on a volume of the `volumeClaimTemplates`';
  const hooked = [...containers, ...initContainers].find((each) => hasActiveHook(each, 'preStop'));
  if (hooked !== undefined)
    return `the \`preStop\` hook of container ${at(hooked, 'name')} may remove the member`;
  if (FORCE in textsAt(pod, 'metadata', 'annotations') || containers.some(isForced))
    return 'it may start a new cluster of its own';
  return hasPodAddress(pod, peerUrls) ? 'its peer URL has the address of this pod' : undefined;
};

/** Says why the member might not survive; `null`: it is sure to. */
export const readSurvival = async (
  ports: ReadPorts,
  { namespace, name }: WorkloadRef,
  member: string,
  peerUrls: readonly string[],
): Promise<Why | null> => {
  const [set, pod] = await Promise.all([
    readObject(ports, { ...CORE, group: 'apps', resource: 'statefulsets', namespace, name }),
    readObject(ports, { ...CORE, resource: 'pods', namespace, name: member }),
  ]);
  if (set.kind === 'unknown') return { reason: 'FactMissing', message: set.missing };
  if (pod.kind === 'unknown') return { reason: 'FactMissing', message: pod.missing };
  const containers = await Promise.all(
    listAt(pod.value, 'spec', 'containers').map((each) => withConfigMaps(ports, namespace, each)),
  );
  const obstacle = obstacleOf(set.value, pod.value, containers, peerUrls);
  return obstacle === undefined
    ? null
    : { reason: 'NotEvictable', message: `${member} is not evicted, because ${obstacle}` };
};
