// SPDX-License-Identifier: Apache-2.0
/** Finds databases that no policy watches, and Services that mix the members of one with other pods. */
import { BUILT_IN } from '../../kubernetes/client/resource.ts';
import { countAt } from '../../kubernetes/objects/raw-json.ts';
import { DEFAULT_PLACE } from '../operator-pages.ts';
import { otherPartsOf, systemOf } from '../quorum-setup/recognize.ts';
import { mixedServices } from '../quorum-setup/selection.ts';
import type { Check, Finding, Patient } from './check.ts';
import { installationOf } from './installation.ts';
import { type QuorumSet, quorumSets } from './quorum-targets.ts';

const NAMES = { etcd: 'etcd', patroni: 'Patroni', sentinel: 'Sentinel' } as const;

const unread = (why: string): Finding[] => [
  { state: 'unknown', says: `cannot check the setup of databases: ${why}` },
];

const unwatched = async (
  { cluster, program, operator }: Patient,
  sets: readonly QuorumSet[],
  place: { readonly namespace?: string },
): Promise<Finding[]> => {
  const { items, missing } = await cluster.list({ type: BUILT_IN.statefulSets, ...place });
  if (missing !== '') return unread(missing);
  const flag = operator === DEFAULT_PLACE ? '' : ` --operator ${operator}`;
  return items.flatMap((set): Finding[] => {
    const [system, { name, namespace, uid }] = [systemOf(set), set.metadata];
    if (system === undefined || sets.some(({ ref }) => ref.uid === uid)) return [];
    if (countAt(set, 1, 'spec', 'replicas') < 2 || otherPartsOf(set, items).length > 0) return [];
    return [
      {
        state: 'warning',
        says: `StatefulSet ${namespace}/${name} runs ${NAMES[system]}, but is no \`quorum\` target of any policy: Homeostat sees neither its partitions nor which pod leads`,
        mend: [`${program} manifests quorum ${name} -n ${namespace}${flag}`],
      },
    ];
  });
};

export const quorumSetup: Check = async (patient) => {
  const [{ sets, missing }, { watched }] = await Promise.all([
    quorumSets(patient, ({ spec }) => spec.targets.some(({ quorum }) => quorum)),
    installationOf(patient),
  ]);
  if (missing !== undefined) return unread(missing);
  const found: Finding[] = [];
  for (const place of watched.length === 0 ? [{}] : watched.map((namespace) => ({ namespace })))
    found.push(...(await unwatched(patient, sets, place)));
  for (const [namespace, local] of Map.groupBy(sets, ({ ref }) => ref.namespace)) {
    const [pods, services] = await Promise.all([
      patient.cluster.list({ type: BUILT_IN.pods, namespace }),
      patient.cluster.list({ type: BUILT_IN.services, namespace }),
    ]);
    const why = pods.missing || services.missing;
    const mixed = local.flatMap(({ raw }) =>
      mixedServices(raw, { pods: pods.items, services: services.items }),
    );
    found.push(...(why ? unread(why) : mixed.map((says) => ({ state: 'warning', says }) as const)));
  }
  return found;
};
