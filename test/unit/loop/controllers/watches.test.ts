// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it, onTestFinished } from 'vitest';
import { Watches } from '../../../../src/loop/controllers/watches.ts';
import { VirtualClock } from '../../../../src/simulate/virtual-clock.ts';
import { silentLog } from '../../../rig/silent-log.ts';
import { FakeTransport, pod, podList } from '../../kube/fake-transport.ts';

const podOf = (uid: string, version: number, phase: string) => {
  const owner = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: uid, uid, controller: true };
  const { metadata } = pod(`${uid}-0`, version);
  return {
    metadata: { ...metadata, creationTimestamp: '2026-01-01T00:00:00Z', ownerReferences: [owner] },
    status: { phase },
  };
};

describe('Watches', () => {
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
