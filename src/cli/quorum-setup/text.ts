// SPDX-License-Identifier: Apache-2.0
/** `manifests quorum NAME`. It reads no Secret. */
import { quorumTargetSchema } from '../../api/quorum.ts';
import { BUILT_IN, type ResourceType } from '../../kubernetes/client/resource.ts';
import { otherPartsOf, systemOf } from '../../kubernetes/objects/stores/recognize.ts';
import { DEFAULT_PLACE } from '../defaults.ts';
import { quorumSets } from '../doctor/quorum-targets.ts';
import { EXIT, Failure } from '../exit.ts';
import { KINDS } from '../kinds.ts';
import { written } from '../manifests/texts.ts';
import type { Asked } from '../subcommand.ts';
import { actionsFor, setupOf } from './objects.ts';
import { optionsOf, readObstacles } from './obstacles.ts';

export const quorumText = async (asked: Asked): Promise<string> => {
  const { args, options, program } = asked;
  const name = args[1]?.replace(/^(sts|statefulsets?(\.apps)?)\//i, '');
  if (!name)
    throw new Failure(
      EXIT.usage,
      `name the database's StatefulSet: ${program} manifests quorum NAME`,
    );
  const given = quorumTargetSchema.shape.system
    .optional()
    .safeParse(options['system']?.toString().toLowerCase());
  if (!given.success) throw new Failure(EXIT.usage, '--system takes etcd, patroni or sentinel');
  const cluster = await asked.cluster();
  const { namespace } = cluster;
  const list = async (type: ResourceType) => {
    const { items, missing } = await cluster.list({ type, namespace });
    if (missing !== '') throw new Failure(EXIT.finding, `cannot list ${type.resource}: ${missing}`);
    return items;
  };
  const sets = await list(BUILT_IN.statefulSets);
  const set = sets.find(({ metadata }) => metadata.name === name);
  const refusal = (why: string) =>
    new Failure(EXIT.finding, `StatefulSet ${namespace}/${name} ${why}`);
  if (set === undefined) {
    const found = sets
      .filter(systemOf)
      .map(({ metadata }) => metadata.name)
      .join(', ');
    throw refusal(
      `not found; ${found ? `the databases there are ${found}` : 'use -n to choose another namespace'}`,
    );
  }
  const system = given.data ?? systemOf(set);
  if (system === undefined)
    throw refusal(
      'does not seem to run etcd, Patroni, or Redis or Valkey with a Sentinel in each pod. If it does, set --system. Sentinels in pods of their own are not supported',
    );
  const others = otherPartsOf(set, sets).join(', ');
  if (others !== '')
    throw refusal(
      `shares its Patroni cluster with ${others}: a cluster in several StatefulSets is not supported`,
    );
  const operator = String(options['operator'] ?? DEFAULT_PLACE);
  const [pods, services, networkPolicies, policies, watched] = await Promise.all([
    list(BUILT_IN.pods),
    list(BUILT_IN.services),
    list(BUILT_IN.networkPolicies),
    list(KINDS.policies),
    quorumSets({ cluster, operator, program }, () => true, namespace),
  ]);
  const known = watched.sets.find(({ ref }) => ref.name === name);
  const watchedBy = known?.policies[0]?.metadata.name;
  const { notes, objects } = setupOf({
    set,
    system,
    operator,
    watchedBy,
    pods,
    services,
    networkPolicies,
    policies,
  });
  const steps = known ? optionsOf(known) : [{ target: { system }, actions: actionsFor(system) }];
  const obstacles = await readObstacles({ cluster, operator, program }, set, steps, objects);
  const all = [
    ...notes,
    // The label that is still missing has a note of its own.
    ...obstacles.filter(({ kind }) => kind !== 'label').map(({ message }) => message),
  ];
  return all.map((note) => `# ${note}.\n`).join('') + written(objects);
};
