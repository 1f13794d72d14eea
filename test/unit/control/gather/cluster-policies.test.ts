// SPDX-License-Identifier: Apache-2.0

import { describe, expect, it } from 'vitest';
import { clusterPolicySpecSchema } from '../../../../src/api/cluster-healing-policy.ts';
import { uidIn } from '../../../../src/api/policy-ref.ts';
import { known } from '../../../../src/base/domain/actions/fact.ts';
import { clusterPolicyAmong } from '../../../../src/control/change/controls.ts';
import { gatherClusterPolicies } from '../../../../src/control/gather/cluster-policies.ts';
import { registered } from '../../../../src/control/registered.ts';
import { ModelApiServer } from '../../../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import { policySpec } from '../safety/valid-input.ts';

const GROUP = 'homeostat.dev';

const open = () => {
  const clock = new VirtualClock();
  const server = new ModelApiServer(clock);
  const wide = server.put(
    { group: GROUP, resource: 'clusterhealingpolicies' },
    {
      metadata: { name: 'wide' },
      spec: clusterPolicySpecSchema(registered).parse({
        ...policySpec(),
        namespaceSelector: { matchLabels: { team: 'x' } },
      }),
    },
  );
  const putOwn = (spec: object) =>
    server.put(
      { group: GROUP, resource: 'healingpolicies' },
      { metadata: { name: 'own', namespace: 'shop' }, spec },
    );
  /** The policy of a plan of `wide`, while the namespace has these labels. */
  const read = async (labels: Readonly<Record<string, string>>) => {
    const place = known({ name: 'shop', labels, annotations: {} }, 0, 'GET namespaces/shop');
    const ports = { cluster: server.portFor('operator'), clock };
    const policies = await gatherClusterPolicies(ports, Promise.resolve(place), 'homeostat-system');
    return clusterPolicyAmong(policies, {
      namespace: 'shop',
      name: wide.metadata.name,
      uid: uidIn(wide.metadata.uid, 'shop'),
    });
  };
  return { server, putOwn, read };
};

describe('gatherClusterPolicies', () => {
  it('finds the policy of a plan as it is in the namespace now, beside those of the namespace', async () => {
    const { putOwn, read } = open();
    putOwn(policySpec());
    expect(await read({ team: 'x' })).toMatchObject({
      kind: 'known',
      value: {
        metadata: { name: 'wide', namespace: 'shop' },
        cluster: { own: [{ metadata: { name: 'own' } }] },
      },
    });
  });

  it('knows none when the namespace is not selected any more, so that nothing is done there', async () => {
    expect(await open().read({ team: 'y' })).toMatchObject({
      kind: 'unknown',
      missing: expect.stringContaining('no longer selects namespace'),
    });
  });

  it('knows none while a policy of the namespace cannot be read, which might win', async () => {
    const { putOwn, read } = open();
    putOwn({ targets: 'all' });
    expect(await read({ team: 'x' })).toMatchObject({
      kind: 'unknown',
      missing: expect.stringMatching(/HealingPolicy shop\/own.*is invalid/),
    });
  });
});
