// SPDX-License-Identifier: Apache-2.0
// Records that a released version left open are taken up wherever they stand, and driven to their end.
import { describe, expect, it } from 'vitest';
import type { HealingActionSpec, HealingActionStatus } from '../../../src/api/healing-action.ts';
import { recordName } from '../../../src/control/healing/execute/protocol/record.ts';
import { RECORDS } from '../../../src/kubernetes/objects/healing-action.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { releasedObjects } from '../../fixtures/released/read-released.ts';
import { settle } from '../../model/history.ts';
import { OperatorProcess } from '../../model/operator-process.ts';
import { Shop } from '../../model/shop.ts';

const released = releasedObjects('4ff5a61').find(
  ({ kind, metadata }) => kind === 'HealingAction' && metadata.name.startsWith('leaks-'),
);
const iso = (ms: number): string => new Date(ms).toISOString();

/** The spec as it was stored, about the pod of this world. */
const specIn = (shop: Shop): HealingActionSpec => {
  const spec = released?.spec as HealingActionSpec;
  const { name, uid, resourceVersion } = shop.target.metadata;
  const [intent] = spec.intents;
  const path = intent!.path.replace(spec.target.name, name);
  return {
    ...spec,
    policyRef: { ...spec.policyRef, name: 'web-leaks', uid: shop.policyUid },
    target: { ...spec.target, name, uid, resourceVersion },
    workload: { ...spec.workload, name: 'web', uid: shop.web.uid },
    peersBefore: shop.web.pods().map(({ metadata }) => metadata.uid),
    intents: [{ ...intent!, path, preconditions: { uid, resourceVersion } }],
  };
};

const OPEN = ['Planned', 'Admitted', 'Executing', 'Settling', 'Verifying'] as const;

describe('a record of the first release', () => {
  it.each(OPEN)('that stands at %s is driven to its end', async (phase) => {
    const shop = await Shop.open();
    const spec = specIn(shop);
    const startedAt = shop.clock.wallMs();
    const reached = OPEN.indexOf(phase);
    const { namespace = '', name, uid } = shop.target.metadata;
    if (reached >= OPEN.indexOf('Settling')) {
      const { preconditions } = spec.intents[0]!;
      const place = { group: '', version: 'v1', resource: 'pods', namespace, name };
      const body = { deleteOptions: { preconditions } };
      shop.server.handle('old', { verb: 'create', ...place, subresource: 'eviction', body });
      if (phase === 'Verifying') await shop.clock.advance(10_000);
    }
    const replacement = shop.server
      .all(PODS)
      .find(({ metadata }) => !spec.peersBefore.includes(metadata.uid));
    const status: HealingActionStatus = {
      phase,
      fence: { epoch: 1, holder: 'old' },
      ...(reached > 0 ? { admittedAt: iso(startedAt) } : {}),
      ...(reached > 1 ? { steps: [{ seq: 0, sentAt: iso(startedAt) }] } : {}),
      ...(reached > 2 ? { actedAt: iso(startedAt) } : {}),
      ...(replacement === undefined
        ? {}
        : {
            replacement: {
              name: replacement.metadata.name,
              uid: replacement.metadata.uid,
              readyAt: iso(shop.clock.wallMs()),
            },
            verification: { startedAt: iso(shop.clock.wallMs()), samples: 0 },
          }),
    };
    const key = { policyUid: '', incident: '', targetUid: uid, step: '', live: true };
    const metadata = { name: recordName('web-leaks', key, 1), namespace: 'shop' };
    shop.server.put(RECORDS, {
      apiVersion: 'homeostat.dev/v1alpha1',
      kind: 'HealingAction',
      metadata: { ...metadata, creationTimestamp: iso(startedAt) },
      spec,
      ...(phase === 'Planned' ? {} : { status }),
    });
    const process = await OperatorProcess.start(shop, 'new');
    await settle(shop);
    process.kill();
    expect(shop.records()[0]?.status).toMatchObject({ phase: 'Succeeded', reason: 'Effective' });
    expect(shop.evictions()).toEqual([uid]);
  });
});
