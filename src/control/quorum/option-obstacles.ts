// SPDX-License-Identifier: Apache-2.0
/**
 * Says in advance which options of a policy a database's objects rule out. It calls the checks that the guards run
 * during a fault, so that the two agree. What only the members know, such as their peer URLs, is left to those. Pure.
 */
import { fence, moveLeader, type QuorumTarget, steer, stepOf } from '../../api/quorum.ts';
import { recoverQuorum, replaceMember } from '../../api/repair.ts';
import { selectorMatches } from '../../base/domain/cluster/label-selector.ts';
import { SERVING } from '../../base/domain/cluster/marks.ts';
import { joinMapOf } from '../../base/domain/cluster/repair-site.ts';
import { observedPods } from '../../kubernetes/objects/ownership.ts';
import { at, listAt, textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';
import { selectorAt } from '../../kubernetes/objects/selecting-facts.ts';
import { blockingAnnotation } from '../safety/guards/others-wishes.ts';
import { repositoryOf } from './adapters/containers.ts';
import { missingSetupOf } from './adapters/etcd/site.ts';
import { configMapsOf, survivalObstacleOf } from './adapters/etcd/survival.ts';
import { helloObstacleOf } from './adapters/sentinel/sidecars.ts';
import { misuseAmong } from './serving-label.ts';

/** What one policy says of a database. */
export interface Options {
  readonly target: Pick<QuorumTarget, 'system' | 'managedBy'>;
  readonly actions: Parameters<typeof stepOf>[1];
}

/** The database's StatefulSet and pods, and the other objects of its namespace. */
export interface DatabaseObjects
  extends Readonly<
    Record<'members' | 'services' | 'policies' | 'budgets' | 'volumes', readonly unknown[]>
  > {
  readonly set: unknown;
  /** Those of {@link neededConfigMaps}; `null`: it does not exist. */
  readonly configMaps: ReadonlyMap<string, unknown>;
  /** Whether the operator may read them; `null`: not known. */
  readonly readsConfigMaps: boolean | null;
  readonly nowMs: number;
}

export interface OptionObstacle {
  readonly option: string;
  /** `label`: the pods lack the serving label. `risk`: the operator reports it among the data risks. */
  readonly kind: 'label' | 'risk' | 'uncertain' | 'other';
  /** Names the option, the obstacle and the remedy. */
  readonly message: string;
}

const CLIENT_SETTINGS =
  'Or change the clients: see "Move clients that keep their connection" in docs/howto/watch-a-quorum.md';

const obstacle = (
  option: string,
  why: string | null | undefined | false,
  kind: OptionObstacle['kind'] = 'other',
): readonly OptionObstacle[] =>
  why ? [{ option, kind, message: `\`${option}\` cannot take effect, because ${why}` }] : [];

const templateOf = (set: unknown): unknown => at(set, 'spec', 'template');
const nameOf = (raw: unknown): string => textAt(raw, 'metadata', 'name');
const labelsOf = (raw: unknown) => textsAt(raw, 'metadata', 'labels');

/** Pods also have the containers that were injected. */
const podsOf = ({ set, members }: Pick<DatabaseObjects, 'set' | 'members'>): readonly unknown[] =>
  members.length > 0 ? members : [templateOf(set)];

const firstOf = (objects: DatabaseObjects, check: (pod: unknown) => string | null | undefined) =>
  podsOf(objects).map(check).find(Boolean) ?? undefined;

/** Names the ConfigMaps that the checks read. */
export const neededConfigMaps = (
  objects: Pick<DatabaseObjects, 'set' | 'members'>,
): readonly string[] => [
  ...new Set([templateOf(objects.set), ...objects.members].flatMap(configMapsOf)),
];

const steerObstacles = (objects: DatabaseObjects): readonly OptionObstacle[] => {
  const lacksLabel = labelsOf(templateOf(objects.set))[SERVING] !== 'true';
  const misuse = firstOf(objects, (pod) =>
    misuseAmong(objects, {
      name: nameOf(pod) || `${nameOf(objects.set)}-0`,
      labels: { ...labelsOf(pod), [SERVING]: 'true' },
    }),
  );
  const missing = `the pods lack the label \`${SERVING}: "true"\`: add it to the pod template`;
  return [...obstacle(steer.id, lacksLabel && missing, 'label'), ...obstacle(steer.id, misuse)];
};

/** The isolated member may still be Ready, so only a budget that lets any Ready pod go is sure to allow it. */
const blockingBudget = ({ set, budgets }: DatabaseObjects): string | undefined => {
  const replicas = Number(at(set, 'spec', 'replicas') ?? 1);
  const podsIn = (value: unknown): number =>
    String(value).endsWith('%')
      ? Math.ceil((replicas * Number.parseFloat(String(value))) / 100)
      : Number(value ?? Number.NaN);
  const found = budgets.find(
    (each) =>
      at(each, 'spec', 'selector') !== undefined &&
      at(each, 'spec', 'unhealthyPodEvictionPolicy') !== 'AlwaysAllow' &&
      selectorMatches(selectorAt(each, 'selector'), labelsOf(templateOf(set))) &&
      (podsIn(at(each, 'spec', 'maxUnavailable')) === 0 ||
        podsIn(at(each, 'spec', 'minAvailable')) >= replicas),
  );
  return found === undefined
    ? undefined
    : `PodDisruptionBudget ${nameOf(found)} allows no eviction: let it allow one`;
};

const survivalObstacles = (objects: DatabaseObjects, option: string) => {
  const { set, configMaps, readsConfigMaps } = objects;
  const [whole, blind] = [configMaps, new Map()].map((visible) =>
    firstOf(objects, (pod) => survivalObstacleOf(set, pod, visible, [])),
  );
  if (readsConfigMaps !== true && blind === undefined) return [];
  if (whole !== undefined)
    return obstacle(option, `a member is not sure to survive: ${whole}. ${CLIENT_SETTINGS}`);
  if (readsConfigMaps === true) return [];
  const remedy = "set Homeostat's chart value `rbac.configMaps`";
  if (readsConfigMaps === false)
    return obstacle(
      option,
      `the operator may not read the ConfigMap with the data directory: ${remedy}`,
    );
  const message = `\`${option}\` takes effect only if the operator may read the ConfigMap with the data directory, which could not be checked: ${remedy}`;
  return [{ option, kind: 'uncertain', message } as const];
};

const evictionObstacles = (objects: DatabaseObjects, { managedBy }: Options['target']) => {
  const option = 'steer.evictIsolated';
  if (managedBy !== undefined)
    return obstacle(option, `${managedBy} manages the members. ${CLIENT_SETTINGS}`);
  const annotation = observedPods(objects.members)
    .map(({ facts }) => blockingAnnotation(facts, objects.nowMs))
    .find(Boolean);
  return [
    ...survivalObstacles(objects, option),
    ...obstacle(option, blockingBudget(objects)),
    ...obstacle(option, annotation && `the pods have the annotation \`${annotation}\`: remove it`),
  ];
};

const repairObstacle = (objects: DatabaseObjects, { target }: Options, isRecovery: boolean) => {
  const { set, configMaps, volumes } = objects;
  const owner = listAt(set, 'metadata', 'ownerReferences').find((each) => at(each, 'controller'));
  const manager = target.managedBy ?? (owner && `${at(owner, 'kind')} ${at(owner, 'name')}`);
  if (manager) return `${manager} manages the members: repair them through it`;
  const joinMap = configMaps.get(joinMapOf(nameOf(set))) ?? null;
  const lack = missingSetupOf(set, joinMap, isRecovery ? templateOf(set) : undefined);
  if (lack !== null)
    return `the StatefulSet needs ${lack}: see "Prepare in advance" in docs/howto/watch-a-quorum.md`;
  const claims = listAt(set, 'spec', 'volumeClaimTemplates').flatMap((each) =>
    objects.members.map((pod) => `${nameOf(each)}-${nameOf(pod)}`),
  );
  const unretained = volumes.find(
    (each) =>
      textAt(each, 'spec', 'claimRef', 'namespace') === textAt(set, 'metadata', 'namespace') &&
      claims.includes(textAt(each, 'spec', 'claimRef', 'name')) &&
      textAt(each, 'spec', 'persistentVolumeReclaimPolicy') !== 'Retain',
  );
  return unretained === undefined
    ? undefined
    : `PersistentVolume ${nameOf(unretained)} would be deleted with its claim: set its reclaim policy to \`Retain\``;
};

const etcdObstacles = (objects: DatabaseObjects, options: Options): readonly OptionObstacle[] => [
  ...(stepOf(steer, options.actions)?.params.evictIsolated
    ? evictionObstacles(objects, options.target)
    : []),
  ...[replaceMember, recoverQuorum]
    .filter(({ id }) => options.actions.some((step) => id in step))
    .flatMap(({ id }) => obstacle(id, repairObstacle(objects, options, id === recoverQuorum.id))),
];

const sentinelObstacles = ({ set, members }: DatabaseObjects, { actions }: Options) => {
  const template = templateOf(set);
  const images = listAt(template, 'spec', 'containers').map(repositoryOf);
  const isRedis = images.some((each) => /(^|\/)redis$/.test(each));
  const pods = members.map((pod) => ({
    containers: listAt(pod, 'spec', 'containers').map((each) => textAt(each, 'name')),
  }));
  const hello =
    stepOf(fence, actions)?.params.disconnectClients && helloObstacleOf({ template, pods });
  const option = 'fence.disconnectClients';
  return [
    ...obstacle(
      moveLeader.id,
      isRedis &&
        stepOf(moveLeader, actions) !== null &&
        'a failover of Redis loses writes: hand over yourself after stopping the writes, or run Valkey 9',
    ),
    ...(hello
      ? [
          {
            option,
            kind: 'risk',
            message: `\`${option}\` has only a part of its effect. ${hello}, so a cut-off Sentinel is not told of the new primary: connect clients through a proxy that follows the majority of the Sentinels`,
          } as const,
        ]
      : []),
  ];
};

/** Lists what keeps the options of one policy from taking effect on one database. */
export const optionObstacles = (
  objects: DatabaseObjects,
  options: Options,
): readonly OptionObstacle[] => {
  const { system } = options.target;
  return [
    ...(stepOf(steer, options.actions) ? steerObstacles(objects) : []),
    ...(system === 'etcd' ? etcdObstacles(objects, options) : []),
    ...(system === 'sentinel' ? sentinelObstacles(objects, options) : []),
  ];
};

/** Lists the options of a policy that are for a database which none of its targets is. */
export const misplacedOptions = (
  actions: Options['actions'],
  systems: readonly QuorumTarget['system'][],
): readonly OptionObstacle[] =>
  obstacle(
    'steer.evictIsolated',
    stepOf(steer, actions)?.params.evictIsolated === true &&
      !systems.includes('etcd') &&
      'it is only for `system: etcd`: remove it',
  );
