// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { leaseOrigin } from '../../../../../src/kubernetes/client/lease/lease-origin.ts';
import { FakeTransport, status } from '../fake-transport.ts';

const metadata = {
  namespace: 'homeostat-system',
  name: 'homeostat',
  uid: 'u1',
  labels: {
    'app.kubernetes.io/name': 'homeostat',
    'app.kubernetes.io/instance': 'release',
    'app.kubernetes.io/managed-by': 'Helm',
    'app.kubernetes.io/version': '0.1.0',
    'helm.sh/chart': 'homeostat-0.1.0',
  },
  annotations: {
    'meta.helm.sh/release-name': 'release',
    'meta.helm.sh/release-namespace': 'homeostat-system',
    'deployment.kubernetes.io/revision': '3',
  },
};

const originFrom = (answer: () => object, runsInPod = true) => {
  const transport = new FakeTransport();
  transport.onRequest = () => ({ body: answer() });
  return leaseOrigin({
    transport,
    namespace: 'homeostat-system',
    name: 'homeostat',
    runsInPod,
  });
};

const missing = (): never => {
  throw status(404, 'NotFound');
};

describe('leaseOrigin', () => {
  it('gives what Helm asks for and what no upgrade changes, and the Deployment as the owner', async () => {
    expect(await originFrom(() => ({ metadata }))).toEqual({
      labels: {
        'app.kubernetes.io/name': 'homeostat',
        'app.kubernetes.io/instance': 'release',
        'app.kubernetes.io/managed-by': 'Helm',
      },
      annotations: {
        'meta.helm.sh/release-name': 'release',
        'meta.helm.sh/release-namespace': 'homeostat-system',
      },
      ownerReferences: [
        { apiVersion: 'apps/v1', kind: 'Deployment', name: 'homeostat', uid: 'u1' },
      ],
    });
  });

  it('refuses while the installation is being removed', async () => {
    const code = 'HOMEO_KUBE_LEASE_ORPHAN';
    await expect(originFrom(missing)).rejects.toMatchObject({ code });
    const deletionTimestamp = '2026-01-02T03:04:05Z';
    const ending = { metadata: { ...metadata, deletionTimestamp } };
    await expect(originFrom(() => ending, false)).rejects.toMatchObject({ code });
  });

  it('asks for no owner when the operator runs outside of the cluster', async () => {
    expect(await originFrom(missing, false)).toEqual({});
  });
});
