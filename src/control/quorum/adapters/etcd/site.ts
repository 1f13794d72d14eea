// SPDX-License-Identifier: Apache-2.0
/** Reads what a repair of etcd in a StatefulSet would touch. One read that fails makes all of it unknown. */
import { posix } from 'node:path';
import type { Repair } from '../../../../api/repair.ts';
import type { Fact } from '../../../../base/domain/actions/fact.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import {
  FORCE,
  joinMapOf,
  type MemberStorage,
  type RepairSite,
} from '../../../../base/domain/cluster/repair-site.ts';
import { at, listAt, textAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import { type ReadPorts, readList, readObject } from '../../../gather/reads.ts';

const CORE = { group: '', version: 'v1' };

const joins = (container: unknown, set: string): boolean =>
  textAt(listAt(container, 'envFrom').at(-1), 'configMapRef', 'name') === joinMapOf(set);

const isForcible = (container: unknown): boolean =>
  listAt(container, 'env').some(
    (each) =>
      textAt(each, 'name') === 'ETCD_FORCE_NEW_CLUSTER' &&
      textAt(each, 'valueFrom', 'fieldRef', 'fieldPath') === `metadata.annotations['${FORCE}']`,
  );

/** Where the spec of a container puts one of etcd's directories; empty: it does not say. */
export const directoryOf = (container: unknown, kind: 'data' | 'wal'): string => {
  const line = [...listAt(container, 'command'), ...listAt(container, 'args')].join(' ');
  const flag = [...line.matchAll(new RegExp(`-${kind}-dir[= ]+["']?([^\\s"']+)`, 'g'))].at(-1);
  const variable = listAt(container, 'env').findLast(
    (each) => at(each, 'name') === `ETCD_${kind.toUpperCase()}_DIR`,
  );
  return flag?.[1] ?? textAt(variable, 'value');
};

/** Data stored anywhere else would be lost when the survivor restarts, or outlast the deleted claims of the others. */
export const storesOnClaims = (container: unknown, set: unknown): boolean => {
  const folder = (path: string): string => posix.normalize(`${path}/`);
  const isOnClaim = (path: string): boolean => {
    const [deepest] = listAt(container, 'volumeMounts')
      .map((each) => ({ name: textAt(each, 'name'), root: folder(textAt(each, 'mountPath')) }))
      .filter(({ root }) => folder(path).startsWith(root))
      .toSorted((a, b) => b.root.length - a.root.length);
    return listAt(set, 'spec', 'volumeClaimTemplates').some(
      (each) => textAt(each, 'metadata', 'name') === deepest?.name,
    );
  };
  const data = directoryOf(container, 'data');
  return isOnClaim(data) && isOnClaim(directoryOf(container, 'wal') || data);
};

/** @param survivor the pod that a recovery forces, which may be of an older template; `undefined`: it is no recovery */
export const missingSetupOf = (
  set: unknown,
  joinMap: unknown,
  survivor: unknown,
): string | null => {
  const name = textAt(set, 'metadata', 'name');
  const etcdOf = (pod: unknown) =>
    listAt(pod, 'spec', 'containers').find((each) => joins(each, name));
  const etcd = etcdOf(at(set, 'spec', 'template'));
  if (etcd === undefined || joinMap === null)
    return `a ConfigMap ${joinMapOf(name)} as the last \`envFrom\` of etcd`;
  const settings = JSON.stringify(['command', 'args', 'env'].map((field) => at(etcd, field)));
  if (/initial.cluster(?!.token)|config.file/i.test(settings))
    return 'its initial cluster and state from `envFrom` alone';
  if (listAt(set, 'spec', 'volumeClaimTemplates').length === 0) return '`volumeClaimTemplates`';
  const running = survivor ? etcdOf(survivor) : etcd;
  if (![etcd, running].every((each) => storesOnClaims(each, set)))
    return 'a `--data-dir`, or ETCD_DATA_DIR in `env`, on a volume of its `volumeClaimTemplates`, and no `--wal-dir` elsewhere';
  if (survivor === undefined) return null;
  if (textAt(set, 'spec', 'podManagementPolicy') !== 'Parallel')
    return '`podManagementPolicy: Parallel`';
  return isForcible(running) ? null : `ETCD_FORCE_NEW_CLUSTER from the annotation ${FORCE}`;
};

const isDeleting = (raw: unknown): boolean => textAt(raw, 'metadata', 'deletionTimestamp') !== '';

const podOf = (raw: unknown, set: string): MemberStorage['pod'] => {
  if (raw === null || isDeleting(raw)) return null;
  const containers = listAt(raw, 'spec', 'containers');
  const container = containers.findIndex((each) => joins(each, set));
  const status = listAt(raw, 'status', 'containerStatuses').find(
    (each) => at(each, 'name') === at(containers[container], 'name'),
  );
  const id = textAt(status, 'imageID').replace('docker-pullable://', '');
  const annotations = textsAt(raw, 'metadata', 'annotations');
  return {
    container,
    annotations,
    uid: textAt(raw, 'metadata', 'uid'),
    resourceVersion: textAt(raw, 'metadata', 'resourceVersion'),
    isForced: FORCE in annotations,
    // A tag is ignored when there is a digest.
    sameImage: id === at(containers[container], 'image') ? id.replace('@', ':forced@') : id,
  };
};

const isFenced = (node: unknown): boolean =>
  listAt(node, 'spec', 'taints').some(
    (each) => at(each, 'key') === 'node.kubernetes.io/out-of-service',
  ) ||
  listAt(node, 'status', 'conditions').some(
    (each) => at(each, 'type') === 'Ready' && at(each, 'status') === 'True',
  );

/** Label selectors that cover the nodes on which a volume can be used. */
const nodeSelectorsOf = (volume: unknown): readonly string[] =>
  listAt(volume, 'spec', 'nodeAffinity', 'required', 'nodeSelectorTerms').flatMap((term) => {
    const among = listAt(term, 'matchExpressions').find((each) => at(each, 'operator') === 'In');
    return listAt(among, 'values').map((value) => `${at(among, 'key')}=${value}`);
  });

/**
 * Reads the objects of a repair, or returns what could not be read.
 * @param touched the members whose pods the steps change
 */
export const readSite = async (
  ports: ReadPorts,
  { namespace, name }: WorkloadRef,
  { action, member }: Pick<Repair, 'action' | 'member'>,
  touched: readonly string[],
): Promise<RepairSite | string> => {
  const missing: string[] = [];
  const taken = <T>(fact: Fact<T>): T | null => {
    if (fact.kind === 'known') return fact.value;
    missing.push(fact.missing);
    return null;
  };
  const get = async (resource: string, named: string, where: object = { namespace }) =>
    named === ''
      ? null
      : taken(await readObject(ports, { ...CORE, resource, name: named, ...where }));
  const nodesWith = async (labelSelector: string) =>
    taken(await readList(ports, { ...CORE, resource: 'nodes', labelSelector })) ?? [];
  const [set, joinMap, ...pods] = await Promise.all([
    get('statefulsets', name, { namespace, group: 'apps' }),
    get('configmaps', joinMapOf(name)),
    ...touched.map((each) => get('pods', each)),
  ]);
  const lodgingOf = async (podName: string, index: number): Promise<MemberStorage> => {
    const names = listAt(set, 'spec', 'volumeClaimTemplates').map(
      (each) => `${textAt(each, 'metadata', 'name')}-${podName}`,
    );
    const claims = await Promise.all(names.map((each) => get('persistentvolumeclaims', each)));
    const volumes = await Promise.all(
      claims.map((each) => get('persistentvolumes', textAt(each, 'spec', 'volumeName'), {})),
    );
    const nodeName = textAt(pods[index], 'spec', 'nodeName');
    // A force-deleted pod may still be running on the node of its volume.
    const nodes =
      nodeName === ''
        ? (await Promise.all(volumes.flatMap(nodeSelectorsOf).map(nodesWith))).flat()
        : [await get('nodes', nodeName, {})];
    return {
      name: podName,
      pod: podOf(pods[index], name),
      isFenced: nodes.length > 0 && nodes.every(isFenced),
      claims: names.map((claim, place) => ({
        name: claim,
        uid: textAt(claims[place], 'metadata', 'uid'),
        isDeleting: isDeleting(claims[place]),
        volume: textAt(volumes[place], 'metadata', 'name'),
        isRetained: at(volumes[place], 'spec', 'persistentVolumeReclaimPolicy') === 'Retain',
      })),
    };
  };
  const lodgings = await Promise.all(touched.map(lodgingOf));
  const owner = listAt(set, 'metadata', 'ownerReferences').find(
    (each) => at(each, 'controller') === true,
  );
  const isJoining = at(joinMap, 'data', 'ETCD_INITIAL_CLUSTER_STATE') === 'existing';
  return (
    missing.toSorted()[0] ?? {
      lodgings,
      owner: owner === undefined ? null : `${at(owner, 'kind')} ${at(owner, 'name')}`,
      lack: missingSetupOf(
        set,
        joinMap,
        action === 'recoverQuorum' ? pods[touched.indexOf(member)] : undefined,
      ),
      announced: isJoining ? textAt(joinMap, 'data', 'ETCD_INITIAL_CLUSTER').split(',') : [],
    }
  );
};
