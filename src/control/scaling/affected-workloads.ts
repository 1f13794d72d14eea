// SPDX-License-Identifier: Apache-2.0
/** The workloads that have an open Incident, as each namespace may see them. */

import type { TroubledWorkload } from '../../base/domain/actions/scaling.ts';
import type { ConcurrencyKind } from '../../base/domain/evidence/concurrency.ts';
import type { ClusterState } from '../../kubernetes/cache/cluster-state.ts';
import { workloadText } from '../safety/object-names.ts';

/** The limit for the namespace's own workloads, and again for those of all other namespaces together. */
const MAX_AFFECTED = 64;
/** Pods of each workload that are used to identify its service. */
const SAMPLE_PODS = 4;
const FOREIGN = 'a workload that is affected by an open Incident in another namespace';

type AffectedWorkload = TroubledWorkload & { readonly uid: string };

/** Lists the affected workloads that a namespace may see. */
export type AffectedWorkloadsIn = (namespace: string) => readonly AffectedWorkload[];

/** Findings that can stay open for weeks while the workload answers as fast as ever. */
const HARMLESS_TO_CALLERS: ReadonlySet<string> = new Set<ConcurrencyKind>([
  'ControllerFight',
  'LostUpdate',
  'StaleRead',
]);

const affectedWorkloadsOf = (state: ClusterState): readonly AffectedWorkload[] => {
  const open = [...state.incidents(), ...state.violations()].filter(
    // Settings that wait for an approval say nothing about the workload's health.
    ({ spec, status }) =>
      status !== undefined &&
      status.closedAt === undefined &&
      !('holdRef' in spec) &&
      !('objectRef' in spec) &&
      status.reason !== 'RecoveryUnconfirmed' &&
      !HARMLESS_TO_CALLERS.has(status.cause?.type ?? ''),
  );
  const named = open.flatMap(({ metadata: { namespace, name }, spec, status }) => {
    const { workload } = spec.subject;
    const subject = `${workloadText({ ...workload, namespace })}, which has the open Incident ${name}`;
    return [
      ...(status?.diagnosis?.chain ?? []).map(({ name: victim, workloadUid = '' }) => ({
        uid: workloadUid,
        namespace,
        text: `${victim}, which is affected by the open Incident ${name}`,
      })),
      { uid: workload.uid, namespace, text: subject },
    ];
  });
  return [...new Map(named.map((each) => [each.uid, each])).values()].flatMap((each) => {
    const pods = state.podsOf(each.uid).slice(0, SAMPLE_PODS);
    const namespace = pods[0]?.facts.namespace;
    if (namespace === undefined) return [];
    const text = namespace === each.namespace ? each.text : FOREIGN;
    return [{ uid: each.uid, namespace, text, podUids: pods.map(({ facts }) => facts.uid) }];
  });
};

/** Reads the open Incidents once. Namespaces contribute in turn, so that none crowds out those of another. */
export const affectedWorkloadsIn = (state: ClusterState): AffectedWorkloadsIn => {
  const byNamespace = Map.groupBy(affectedWorkloadsOf(state), ({ namespace }) => namespace);
  const shared = [...byNamespace.values()]
    .flatMap((all) => all.slice(0, MAX_AFFECTED).map((each, turn) => ({ each, turn })))
    .toSorted((a, b) => a.turn - b.turn)
    .slice(0, MAX_AFFECTED)
    .map(({ each }) => ({ ...each, text: FOREIGN }));
  return (namespace) => [
    ...(byNamespace.get(namespace) ?? []).slice(0, MAX_AFFECTED),
    ...shared.filter((each) => each.namespace !== namespace),
  ];
};
