// SPDX-License-Identifier: Apache-2.0
/** Finds databases that are not watched, and Services that select both a database's members and other pods. */
import { MAX_STORES, MAX_STORES_OF_NAMESPACE } from '../../api/quorum-group.ts';
import { BUILT_IN } from '../../kubernetes/client/resource.ts';
import { storesAmong, workloadWithStore } from '../../kubernetes/objects/stores/recognize.ts';
import { mixedServices } from '../quorum-setup/selection.ts';
import type { Check, CheckContext, Finding } from './check.ts';
import { installationOf, operatorFlag } from './installation.ts';
import { quorumGroups, quorumSets } from './quorum-targets.ts';

const NAMES = { etcd: 'etcd', patroni: 'Patroni', sentinel: 'Sentinel' } as const;

const cannotCheck = (why: string): Finding[] => [
  { state: 'unknown', says: `cannot check the setup of databases: ${why}` },
];

/** How to get a database watched, by whether `quorum.watchStores` is on. */
const WATCH_ADVICE = {
  off: 'To be told of its faults, set the chart value `quorum.watchStores`. To have them handled too, generate a policy',
  on: `\`quorum.watchStores\` leaves out system and protected namespaces, and watches at most ${MAX_STORES_OF_NAMESPACE} stores of a namespace and ${MAX_STORES} in all. Generate a policy`,
};

const unwatchedStores = async (
  { cluster, program, operator }: CheckContext,
  known: { readonly uids: ReadonlySet<string>; readonly watchesStores: boolean },
  place: { readonly namespace?: string },
): Promise<Finding[]> => {
  const { items, missing } = await cluster.list({ type: BUILT_IN.statefulSets, ...place });
  if (missing !== '') return cannotCheck(missing);
  const workloads = items.flatMap((set) => workloadWithStore(set, 'StatefulSet') ?? []);
  return [...Map.groupBy(workloads, ({ ref }) => ref.namespace).values()]
    .flatMap(storesAmong)
    .filter(({ ref }) => !known.uids.has(ref.uid))
    .map(({ ref: { namespace, name }, store }) => ({
      state: 'warning',
      says: `StatefulSet ${namespace}/${name} runs ${NAMES[store.target.system]}, but is not watched: Homeostat sees neither its partitions nor which pod leads. ${WATCH_ADVICE[known.watchesStores ? 'on' : 'off']}`,
      mend: [`${program} manifests quorum ${name} -n ${namespace}${operatorFlag({ operator })}`],
    }));
};

export const quorumSetup: Check = async (context) => {
  const [{ sets, missing }, { watched, watchesStores }, listed] = await Promise.all([
    quorumSets(context, ({ spec }) => spec.targets.some(({ quorum }) => quorum)),
    installationOf(context),
    quorumGroups(context),
  ]);
  if (missing !== undefined) return cannotCheck(missing);
  if (watchesStores && listed.missing !== '') return cannotCheck(listed.missing);
  const uids = new Set([
    ...sets.map(({ ref }) => ref.uid),
    ...listed.groups.flatMap(({ spec, status }) => (status?.discovered ? spec.workload.uid : [])),
  ]);
  const findings: Finding[] = [];
  const places = watched.length === 0 ? [{}] : watched.map((namespace) => ({ namespace }));
  for (const place of places)
    findings.push(...(await unwatchedStores(context, { uids, watchesStores }, place)));
  for (const [namespace, setsHere] of Map.groupBy(sets, ({ ref }) => ref.namespace)) {
    const [pods, services] = await Promise.all([
      context.cluster.list({ type: BUILT_IN.pods, namespace }),
      context.cluster.list({ type: BUILT_IN.services, namespace }),
    ]);
    const why = pods.missing || services.missing;
    const mixed = setsHere.flatMap(({ raw }) =>
      mixedServices(raw, { pods: pods.items, services: services.items }),
    );
    if (why) findings.push(...cannotCheck(why));
    else findings.push(...mixed.map((says): Finding => ({ state: 'warning', says })));
  }
  return findings;
};
