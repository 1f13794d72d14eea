// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { createLog } from '../../../../src/base/instrumentation/log.ts';
import type { AddressUpdate } from '../../../../src/ingestion/otlp/trust/address-book.ts';
import type { Watches } from '../../../../src/kubernetes/cache/watches/watches.ts';
import { trimmed } from '../../../../src/kubernetes/objects/trimmed.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import { AddressFeed } from '../../../../src/operator/manager/address-feed.ts';
import { settle } from '../../../rig/passing-time.ts';
import { FakeTransport } from '../../kubernetes/client/fake-transport.ts';

const CREATED = '2027-01-01T00:00:00Z';
const POD = {
  uid: 'uid-1',
  namespace: 'shop',
  name: 'web-1',
  serviceAccount: 'web',
  addresses: ['10.0.0.1', 'fd00::1'],
  createdAtMs: Date.parse(CREATED),
};

const setUp = (ageMs: number | null = 0) => {
  const updates: AddressUpdate[] = [];
  const listeners: Parameters<Watches['onChange']>[0][] = [];
  const feed = new AddressFeed({
    config: { otlpTrustedSenders: [], otlpRelays: [], watchNamespaces: [], shard: '' },
    watches: {
      onChange: (listener) => {
        listeners.push(listener);
        return () => {};
      },
      podsAge: async () => ageMs,
    },
    transport: new FakeTransport(),
    clock: new VirtualClock(),
    log: createLog('error'),
    onUpdate: (update) => updates.push(update),
  });
  const show = ({ metadata = {}, spec = {}, status = {} } = {}): void => {
    const { uid, namespace, name } = POD;
    const object = trimmed(
      { group: '', resource: 'pods' },
      {
        metadata: { uid, namespace, name, creationTimestamp: CREATED, ...metadata },
        spec: { serviceAccountName: 'web', ...spec },
        status: {
          phase: 'Running',
          hostIP: '192.0.2.1',
          podIP: '10.0.0.1',
          podIPs: [{ ip: '10.0.0.1' }, { ip: 'fd00:0::1' }],
          ...status,
        },
      },
    );
    listeners[0]?.('pods', { resource: 'pods', namespace, name, object, isRelevant: false });
  };
  /** What was sent since the last call. */
  const sent = async () => {
    await settle();
    const all = updates.splice(0);
    return {
      pods: all.flatMap(({ pods = [] }) => pods),
      gone: all.flatMap(({ gone = [] }) => gone),
      nodes: all.flatMap(({ nodes = [] }) => nodes),
    };
  };
  return { feed, updates, show, sent };
};

describe('AddressFeed', () => {
  it('sends a pod and its node once, and again for a new receiver', async () => {
    const { feed, show, sent } = setUp();
    const all = { pods: [POD], gone: [], nodes: ['192.0.2.1'] };
    show();
    expect(await sent()).toEqual(all);
    show({ metadata: { labels: { other: 'label' } } });
    expect(await sent()).toEqual({ pods: [], gone: [], nodes: [] });
    feed.resend();
    expect(await sent()).toEqual(all);
  });

  it("leaves out a pod on the host's network", async () => {
    const { show, sent } = setUp();
    show({ spec: { hostNetwork: true } });
    expect((await sent()).pods).toEqual([]);
  });

  it.each([
    [
      'is being deleted',
      { metadata: { deletionTimestamp: CREATED } },
      [{ ...POD, endsAtMs: POD.createdAtMs }],
      [],
    ],
    ['has finished', { status: { phase: 'Succeeded' } }, [], ['uid-1']],
    ['is replaced', { metadata: { uid: 'uid-2' } }, [{ ...POD, uid: 'uid-2' }], ['uid-1']],
  ])('follows a pod that %s', async (_, change, pods, gone) => {
    const { show, sent } = setUp();
    show();
    await sent();
    show(change);
    expect(await sent()).toMatchObject({ pods, gone });
  });

  it.each([
    [0, expect.any(Number)],
    [null, null],
  ])('sends a proof after the changes that it covers: age %s', async (ageMs, atMs) => {
    const { feed, updates, show } = setUp(ageMs);
    show();
    await feed.prove('shop');
    expect(updates[0]?.pods).toEqual([POD]);
    expect(updates.at(-1)).toEqual({ proof: { namespace: 'shop', atMs } });
    await feed.stop();
  });
});
