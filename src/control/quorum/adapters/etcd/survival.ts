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

/** Names the ConfigMaps from which the containers of a pod take their variables. */
export const configMapsOf = (pod: unknown): readonly string[] =>
  listAt(pod, 'spec', 'containers')
    .flatMap((container) => listAt(container, 'envFrom'))
    .flatMap((source) => textAt(source, 'configMapRef', 'name') || []);

/** Adds the variables of the ConfigMaps that could be read. Charts put the data directory there. */
const withConfigMaps = (container: unknown, configMaps: ReadonlyMap<string, unknown>) => {
  const variables = listAt(container, 'envFrom').flatMap((source) =>
    Object.entries(textsAt(configMaps.get(textAt(source, 'configMapRef', 'name')), 'data')).map(
      ([key, value]) => ({ name: textAt(source, 'prefix') + key, value }),
    ),
  );
  return { ...(container as object), env: [...variables, ...listAt(container, 'env')] };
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

/** Says why a member might not survive, in a clause. Pure. */
export const survivalObstacleOf = (
  set: unknown,
  pod: unknown,
  configMaps: ReadonlyMap<string, unknown>,
  peerUrls: readonly string[],
): string | undefined => {
  const containers = listAt(pod, 'spec', 'containers').map((each) =>
    withConfigMaps(each, configMaps),
  );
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
  const configMaps = await Promise.all(
    configMapsOf(pod.value).map(async (each) => {
      const place = { ...CORE, resource: 'configmaps', namespace, name: each };
      const read = await readIfPermitted(ports, place);
      return [each, read.kind === 'known' ? read.value : null] as const;
    }),
  );
  const obstacle = survivalObstacleOf(set.value, pod.value, new Map(configMaps), peerUrls);
  return obstacle === undefined
    ? null
    : { reason: 'NotEvictable', message: `${member} is not evicted, because ${obstacle}` };
};
