// SPDX-License-Identifier: Apache-2.0
/** The kubelet's volume metrics can explain a fault also where no trigger watches them. */

import { hasOrdinals } from '../../base/domain/cluster/workload-kinds.ts';
import type { Disturbance } from '../../base/domain/diagnosis/disturbance.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { fullClaimOf } from '../volumes/detector.ts';
import { WorkloadStore } from '../workloads/workload-store.ts';

/** Bounds the work for each fault. */
const MAX_STORES = 16;

export const fullClaimsIn = (
  {
    suspects: [
      {
        party: { workload },
      },
    ],
  }: Disturbance,
  use: Use,
  nowMs: UnixMs,
): Pick<Disturbance, 'fullClaims'> => {
  if (workload === null) return {};
  const pods = use(PodDirectory);
  const stores = [...use(WorkloadStore).inNamespace(workload.namespace)].filter(
    ({ kind, uid }) => hasOrdinals(kind) && uid !== workload.uid,
  );
  const fullClaims = [workload, ...stores.slice(0, MAX_STORES)].flatMap((each) => {
    const containers = pods.podsOf(each).flatMap((uid) => pods.containersOf(uid));
    const full = fullClaimOf({ use, containers }, nowMs);
    return full ? { workloadUid: each.uid, claim: full.claim, what: full.what } : [];
  });
  return fullClaims.length > 0 ? { fullClaims } : {};
};
