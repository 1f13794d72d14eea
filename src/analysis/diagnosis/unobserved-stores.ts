// SPDX-License-Identifier: Apache-2.0
/** A proxy or a client library shows that a workload responds with errors, but not what it calls. Its database may be the cause. */
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Disturbance, Suspect } from '../../base/domain/disturbance.ts';
import { hasOrdinals } from '../../base/domain/workload-kinds.ts';
import type { Use } from '../core/stores.ts';
import { isNewerExporter } from '../proxies/advisory.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { WorkloadStore } from '../workloads/workload-store.ts';

/** Among more, nothing says which one it uses. */
const MAX_STORES = 2;

/** Adds the StatefulSets of its namespace as further suspects of a fault whose reason is not known. */
export const withUnobservedStores = (found: Disturbance, use: Use, nowMs: UnixMs): Disturbance => {
  const [{ party, kind, probability }, second] = found.suspects;
  if (party.workload === null || kind !== 'Code' || found.doubt === null || second) return found;
  const [{ uid, namespace }, ledger] = [party.workload, use(RequestLedger)];
  const has = (isNewer: boolean): boolean =>
    ledger.hasSource(uid, ({ via }) => isNewerExporter(via) === isNewer, nowMs);
  if (!ledger.isCountedByProxy(uid) && (has(false) || !has(true))) return found;
  const stores = [...use(WorkloadStore).inNamespace(namespace)].filter(
    (each) => hasOrdinals(each.kind) && !ledger.hasSource(each.uid, () => true, nowMs),
  );
  if (stores.length > MAX_STORES) return found;
  const text = `it may be the database of ${party.name}, and no telemetry shows whether it works`;
  const others = stores.map(
    (workload): Suspect => ({
      party: { name: workload.name, workload },
      podUid: null,
      kind: 'Database',
      probability: Math.min(probability, 1 - probability) / stores.length,
      signs: [{ text, namespace, traceIds: [] }],
    }),
  );
  return { ...found, suspects: [...found.suspects, ...others] };
};
