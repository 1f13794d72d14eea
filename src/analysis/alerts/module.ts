// SPDX-License-Identifier: Apache-2.0
import {
  type Alert,
  backendLabelOf,
  PROXY_ALERTS_NAMESPACE,
} from '../../base/domain/telemetry/polled.ts';
import { ClusterFilter } from '../clusters/cluster-filter.ts';
import type { Module } from '../core/module.ts';
import { RouteTable } from '../proxies/route-table.ts';
import { AlertStore } from './alert-store.ts';
import { ClaimMounts } from './claim-mounts.ts';
import { alert } from './detector.ts';
import { placeAlert, placeProxyAlert } from './placement.ts';

/** Takes the alerts that the operator reads from Alertmanager, and finds what they are about. */
export const alerts: Module = {
  detectors: [alert],
  start: (use) => {
    const [store, mounts] = [new AlertStore(), new ClaimMounts()];
    return {
      stores: [store, mounts],
      objects: (pods) => {
        for (const each of pods) mounts.apply(each);
      },
      queries: {
        alerts: ({ kind, reading: { byNamespace, ...poll }, nowMs }) => {
          const ofProxies = Map.groupBy(
            byNamespace.get(PROXY_ALERTS_NAMESPACE) ?? [],
            ({ labels }) => use(RouteTable).named(backendLabelOf(labels) ?? '')?.namespace,
          );
          const placed = (namespace: string, own: readonly Alert[]) =>
            [
              ...own.map((each) => placeAlert(each, namespace, use)),
              ...(ofProxies.get(namespace) ?? [])
                .filter(({ labels }) => labels['namespace'] !== namespace)
                .map((each) => placeProxyAlert(each, namespace, use)),
            ].filter(({ labels }) => use(ClusterFilter).admitsAlert(namespace, labels, nowMs));
          const all = [...byNamespace].filter(([name]) => name !== PROXY_ALERTS_NAMESPACE);
          const unplaced = (ofProxies.get(undefined) ?? []).filter(
            ({ labels, isPending }) => !labels['namespace'] && !isPending,
          );
          const unevaluated = new Map(
            unplaced.flatMap((each) => (each.unevaluated ? [[each.unevaluated.rule, each]] : [])),
          );
          store.replace(
            all.map(([name, own]) => [name, placed(name, own)]),
            { ...poll, unplaced: new Set(unplaced.map(({ name }) => name)), unevaluated },
            nowMs,
          );
          return { kind };
        },
      },
    };
  },
};
