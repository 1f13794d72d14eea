// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it, onTestFinished } from 'vitest';
import { Watches } from '../../../../../src/kubernetes/cache/watches/watches.ts';
import { VirtualClock } from '../../../../../src/offline/simulate/virtual-clock.ts';
import { silentLog } from '../../../../rig/silent-log.ts';
import { FakeTransport, pod, podList, status } from '../../client/fake-transport.ts';

const podOf = (uid: string, version: number, phase: string) => {
  const owner = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: uid, uid, controller: true };
  const { metadata } = pod(`${uid}-0`, version);
  return {
    metadata: { ...metadata, creationTimestamp: '2026-01-01T00:00:00Z', ownerReferences: [owner] },
    status: { phase },
  };
};

describe('Watches', () => {
  it('starts without a namespace whose list is forbidden, and shows it only once it is whole', async () => {
    const clock = new VirtualClock();
    const transport = new FakeTransport();
    let forbidden = /namespaces\/other\/healingpolicies/;
    transport.onRequest = ({ path }) =>
      forbidden.test(path) ? status(403, 'Forbidden') : podList(1, []);
    transport.onWatch = (watch) => {
      const { path } = watch.request;
      if (forbidden.test(path)) return status(403, 'Forbidden');
      const [, namespace] = /namespaces\/(\w+)\/pods/.exec(path) ?? [];
      const { metadata, ...rest } = podOf(`web-${namespace}`, 1, 'Running');
      if (namespace !== undefined)
        watch.send('ADDED', { ...rest, metadata: { ...metadata, namespace } });
      watch.bookmark('1', true);
      return null;
    };
    const watches = new Watches({
      transport,
      clock,
      log: silentLog,
      namespaces: ['other', 'shop'],
      operatorNamespace: 'own',
    });
    onTestFinished(() => watches.stop());
    await watches.start();
    const seen = () => ['other', 'shop'].map((namespace) => watches.state.pods(namespace).length);
    expect([seen(), watches.missing()]).toEqual([[0, 1], []]);
    forbidden = /^$/;
    await clock.advance(60_000);
    await expect.poll(seen).toEqual([1, 1]);
  });

  it('shows a shard only the namespaces that it owns, and asks for no others', async () => {
    const transport = new FakeTransport();
    transport.onRequest = () => podList(1, []);
    transport.onWatch = (watch) => {
      const { path } = watch.request;
      const [, namespace] = /namespaces\/(\w+)\/pods/.exec(path) ?? [];
      const { metadata, ...rest } = podOf(`web-${namespace}`, 1, 'Running');
      if (namespace !== undefined)
        watch.send('ADDED', { ...rest, metadata: { ...metadata, namespace } });
      for (const name of path === '/api/v1/namespaces' ? ['own', 'shop', 'other'] : [])
        watch.send('ADDED', { metadata: { name, uid: name, resourceVersion: '1' } });
      watch.bookmark('1', true);
      return null;
    };
    const watches = new Watches({
      transport,
      clock: new VirtualClock(),
      log: silentLog,
      namespaces: [],
      operatorNamespace: 'own',
      shard: { name: 'a', all: ['a'] },
    });
    onTestFinished(() => watches.stop());
    await watches.start();
    const seen = () => [
      ['own', 'shop', 'other'].filter((name) => watches.state.namespace(name) !== undefined),
      watches.state.pods('shop').length,
    ];
    watches.add('shop');
    expect([seen(), watches.missing()]).toEqual([[['own'], 0], []]);
    await watches.show('shop');
    expect(seen()).toEqual([['own', 'shop'], 1]);
    watches.remove('shop');
    expect([seen(), watches.shown().size]).toEqual([[['own'], 0], 0]);
    expect(await watches.neighbours('shop')).toBeNull();
    const paths = transport.watches.map(({ request }) => request.path);
    expect(paths.filter((path) => !path.includes('/namespaces/shop/'))).toEqual([
      '/api/v1/namespaces',
    ]);
  });

  it('wakes who waits for the pods of a workload by those alone', async () => {
    const clock = new VirtualClock();
    const transport = new FakeTransport();
    transport.onRequest = () => podList(1, []);
    transport.onWatch = (watch) => {
      watch.bookmark('1', true);
      return null;
    };
    const watches = new Watches({
      transport,
      clock,
      log: silentLog,
      namespaces: [],
      operatorNamespace: 'own',
    });
    onTestFinished(() => watches.stop());
    await watches.start();
    const pods = transport.watches.find(({ request }) => request.path === '/api/v1/pods')!;
    const woken: string[] = [];
    const wait = (uid: string): void =>
      void watches.podsChanged(uid, new AbortController().signal).then(() => woken.push(uid));
    wait('cart');
    for (const [type, object] of [
      ['ADDED', podOf('web', 2, 'Pending')],
      ['MODIFIED', podOf('web', 3, 'Running')],
      ['DELETED', podOf('web', 4, 'Running')],
    ] as const) {
      wait('web');
      pods.send(type, object);
      await clock.advance(10);
      expect(woken.splice(0)).toEqual(['web']);
    }
  });
});
