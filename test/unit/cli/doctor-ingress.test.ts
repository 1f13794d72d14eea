// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { CheckContext } from '../../../src/cli/doctor/check.ts';
import { ingress } from '../../../src/cli/doctor/ingress.ts';

const TRUST = '--prometheus-trusted-namespaces';
const TRAEFIK = {
  metadata: { namespace: 'edge', labels: { 'app.kubernetes.io/name': 'traefik' } },
};

it.each([
  [[], 'note', '={kube-system,edge}'],
  [[`${TRUST}=`], 'note', 'prometheus.trustedNamespaces={edge}'],
  [[`${TRUST}=metrics`], 'note', 'prometheus.trustedNamespaces={metrics,edge}'],
  [[`${TRUST}=edge`], 'fine', 'edge'],
])('with %j, doctor gives an ingress a %s with %s', async (args, state, value) => {
  const list = async ({ namespace }: { namespace?: string }) => ({
    items: namespace ? [{ spec: { containers: [{ args }] } }] : [TRAEFIK, TRAEFIK],
  });
  const context = { cluster: { list }, operator: 'homeostat-system' } as unknown as CheckContext;
  expect(await ingress(context)).toEqual([{ state, says: expect.stringContaining(value) }]);
});
