// SPDX-License-Identifier: Apache-2.0
/** Reads what `manifests quorum` and `doctor` need to say that an option cannot take effect. It reads no Secret. */
import { quorumTargetOf } from '../../api/policy-target.ts';
import { recoverQuorum, replaceMember } from '../../api/repair.ts';
import { typeOf } from '../../base/domain/cluster/workload-kinds.ts';
import {
  misplacedOptions,
  neededConfigMaps,
  type OptionObstacle,
  type Options,
  optionObstacles,
} from '../../control/quorum/option-obstacles.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import { BUILT_IN, type KubeObject, type ResourceType } from '../../kubernetes/client/resource.ts';
import { workloadFacts } from '../../kubernetes/objects/pod-facts.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';
import type { CheckContext } from '../doctor/check.ts';
import { installationOf } from '../doctor/installation.ts';
import { isAllowed } from '../doctor/permissions.ts';
import type { QuorumSet } from '../doctor/quorum-targets.ts';
import { isMember } from './selection.ts';

const READ_MAPS = { apiGroups: [''], resources: ['configmaps'], verbs: ['get'], why: '' } as const;
const VOLUMES: ResourceType = {
  group: '',
  version: 'v1',
  resource: 'persistentvolumes',
  kind: 'PersistentVolume',
  namespaced: false,
};

interface PolicyOptions extends Options {
  /** Those of all its `quorum` targets, if there may be others. */
  readonly systems?: readonly Options['target']['system'][];
}

/** What the policies of a database say of it. */
export const optionsOf = ({ raw, policies }: QuorumSet): readonly PolicyOptions[] => {
  const workload = workloadFacts(raw, typeOf('StatefulSet'));
  return policies.flatMap((policy) => {
    const target = workload && quorumTargetOf(policy, workload);
    const systems = policy.spec.targets.flatMap(({ quorum }) => quorum?.system ?? []);
    return target ? { target, actions: policy.spec.actions, systems } : [];
  });
};

/** `null`: the caller may not ask. */
const operatorReadsConfigMaps = async (context: CheckContext, namespace: string) =>
  isAllowed(context, await installationOf(context), {
    grant: READ_MAPS,
    verb: 'get',
    namespace,
  }).catch((error: unknown) => {
    if (error instanceof ApiError && error.code !== 0) return null;
    throw error;
  });

/** @param planned objects that are about to be applied */
export const readObstacles = async (
  context: CheckContext,
  set: KubeObject,
  options: readonly PolicyOptions[],
  planned: readonly object[] = [],
): Promise<readonly OptionObstacle[]> => {
  const { cluster, now: nowMs = Date.now() } = context;
  const { namespace = '' } = set.metadata;
  const unread: string[] = [];
  const list = async (type: ResourceType, more: object = { namespace }) => {
    const { items, missing } = await cluster.list({ type, ...more });
    if (missing !== '') unread.push(missing);
    return items;
  };
  const isEtcd = options.some(({ target }) => target.system === 'etcd');
  const repairs = options.some(({ actions }) =>
    actions.some((step) => replaceMember.id in step || recoverQuorum.id in step),
  );
  const [pods, services, policies, budgets, volumes] = await Promise.all([
    list(BUILT_IN.pods),
    list(BUILT_IN.services),
    list(BUILT_IN.networkPolicies),
    list(BUILT_IN.podDisruptionBudgets),
    isEtcd && repairs ? list(VOLUMES, {}) : [],
  ]);
  const members = pods.filter((pod) => isMember(pod, set));
  const configMaps = new Map<string, unknown>();
  for (const name of isEtcd ? neededConfigMaps({ set, members }) : []) {
    const [found = null] = await list(BUILT_IN.configMaps, {
      namespace,
      fieldSelector: `metadata.name=${name}`,
    });
    configMaps.set(name, found);
  }
  if (unread.length > 0) {
    const message = `Cannot check whether the options can take effect: ${unread[0]}`;
    return [{ option: '', kind: 'uncertain', message }];
  }
  const objects = {
    set,
    members,
    services: [...services, ...planned.filter((each) => at(each, 'kind') === 'Service')],
    policies,
    budgets,
    volumes,
    configMaps,
    readsConfigMaps: configMaps.size === 0 || (await operatorReadsConfigMaps(context, namespace)),
    nowMs,
  };
  const all = options.flatMap((each) => [
    ...optionObstacles(objects, each),
    ...misplacedOptions(each.actions, each.systems ?? [each.target.system]),
  ]);
  return [...new Map(all.map((each) => [each.message, each])).values()];
};
