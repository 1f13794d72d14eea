// SPDX-License-Identifier: Apache-2.0
// Makes the operator's Lease anew as the operator does, with the rights that the chart grants.
import { systemClock } from '../../src/base/instrumentation/system-clock.ts';
import { LeaseClient } from '../../src/kubernetes/client/lease/lease-client.ts';
import { leaseOrigin } from '../../src/kubernetes/client/lease/lease-origin.ts';
import { kubeconfigEndpoint } from '../../src/kubernetes/client/transport/kubeconfig.ts';
import { connect } from '../cluster/kube/connect.ts';
import type { ControlPlane } from '../rig/control-plane/control-plane.ts';
import { NAMESPACE } from './helm.ts';

/** Makes it, and resolves when it is there. */
export const restoreLease = async (cluster: Pick<ControlPlane, 'kubeconfigFor'>): Promise<void> => {
  const at = { namespace: NAMESPACE, name: 'homeostat' };
  const path = await cluster.kubeconfigFor({ serviceAccount: at });
  const transport = connect(await kubeconfigEndpoint({ path }));
  const client = new LeaseClient({
    ...at,
    transport,
    clock: systemClock,
    identity: 'pod-a',
    leaseMs: 15_000,
    deadlineMs: 10_000,
    origin: () => leaseOrigin({ ...at, transport, runsInPod: true }),
  });
  if ((await client.restore()) === null) throw new Error('there is a Lease already');
  await transport.close();
};
