// SPDX-License-Identifier: Apache-2.0
import { afterEach, describe, expect, it } from 'vitest';
import { createLog } from '../../../../src/base/instrumentation/log.ts';
import { type PeerView, sharedMonoMs } from '../../../../src/ingestion/otlp/peers/peer-messages.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import { PeerDirectory } from '../../../../src/operator/manager/peer-directory.ts';
import {
  PEER_ANNOTATION,
  type PeerAnnouncement,
} from '../../../../src/operator/manager/peer-view.ts';
import { settle } from '../../../rig/passing-time.ts';
import { FakeTransport, pod, podList, status } from '../../kubernetes/client/fake-transport.ts';

const card: PeerAnnouncement = {
  identity: 'a_1',
  lease: 'homeostat',
  port: 4_319,
  key: 'A'.repeat(43),
};
const other: PeerAnnouncement = { ...card, identity: 'b_1' };

const said = (name: string, version: number, by: PeerAnnouncement | null) => {
  const plain = pod(name, version);
  const annotations = by === null ? {} : { [PEER_ANNOTATION]: JSON.stringify(by) };
  return {
    ...plain,
    metadata: { ...plain.metadata, annotations },
    status: { podIP: '10.0.0.2', phase: 'Running' },
  };
};

const running: PeerDirectory[] = [];
afterEach(async () => {
  for (const directory of running.splice(0)) await directory.stop();
});

const setUp = () => {
  const clock = new VirtualClock();
  const transport = new FakeTransport();
  const views: PeerView[] = [];
  const world = {
    clock,
    transport,
    views,
    holder: { identity: '', knownUntil: 15_000 } as { identity: string; knownUntil: number } | null,
    /** What a patch of the own pod is answered with. */
    patched: () => ({ body: said('a', 20, card) }) as ReturnType<FakeTransport['onRequest']>,
    patches: () => transport.requests.filter(({ method }) => method === 'PATCH'),
    role: () => views.at(-1)?.role,
  };
  transport.onRequest = (request) =>
    request.method === 'PATCH'
      ? world.patched()
      : podList(10, [said('a', 5, null), said('b', 6, other)]);
  const directory = new PeerDirectory({
    transport,
    clock,
    log: createLog('error'),
    namespace: 'default',
    podName: 'a',
    card,
    election: { holder: () => world.holder },
    onUpdate: (view) => views.push(view),
  });
  running.push(directory);
  directory.start();
  return { ...world, world, directory };
};

/** Answers the streamed list as an API server without it does, and lets the reflector fall back. */
const listed = async ({ clock, transport }: ReturnType<typeof setUp>): Promise<void> => {
  await settle();
  const watch = transport.watches.at(-1);
  if (watch?.request.query['sendInitialEvents'] === 'true') {
    watch.send('ADDED', said('a', 5, null));
    watch.send('ADDED', said('b', 6, other));
    watch.bookmark('10', true);
  }
  await settle();
  await clock.advance(0);
};

describe('PeerDirectory', () => {
  it('writes on the own pod how it is reached, and again when that is gone', async () => {
    const rig = setUp();
    await listed(rig);
    expect(rig.patches()[0]).toMatchObject({
      path: '/api/v1/namespaces/default/pods/a',
      contentType: 'application/merge-patch+json',
      body: { metadata: { annotations: { [PEER_ANNOTATION]: JSON.stringify(card) } } },
    });
    rig.transport.lastWatch.send('MODIFIED', said('a', 20, card));
    await rig.clock.advance(60_000);
    const before = rig.patches().length;
    await rig.clock.advance(60_000);
    expect(rig.patches()).toHaveLength(before);
    rig.transport.lastWatch.send('MODIFIED', said('a', 30, null));
    await rig.clock.advance(2_000);
    expect(rig.patches().length).toBeGreaterThan(before);
  });

  it('tries again, ever more slowly, when it may not write', async () => {
    const rig = setUp();
    rig.world.patched = () => status(403, 'Forbidden');
    await listed(rig);
    await rig.clock.advance(10 * 60_000);
    const { length } = rig.patches();
    expect(length).toBeGreaterThan(10);
    expect(length).toBeLessThan(40);
  });

  it('tells only what has changed, in the time of the receiver', async () => {
    const rig = setUp();
    expect(rig.views).toHaveLength(1);
    expect(rig.role()).toMatchObject({ kind: 'unknown' });
    await listed(rig);
    const role = rig.role();
    expect(role).toMatchObject({ kind: 'nobody' });
    expect(rig.views.at(-1)?.peers.map(({ identity }) => identity)).toEqual(['b_1']);
    // 15 s of the injected clock, which has not moved: at most so far from now on the shared one.
    const leftMs = (role as { untilMs: number }).untilMs - sharedMonoMs();
    expect(leftMs).toBeLessThanOrEqual(15_000);
    const told = rig.views.length;
    await rig.clock.advance(10_000);
    expect(rig.views).toHaveLength(told);
    rig.world.holder = { identity: 'b_1', knownUntil: 30_000 };
    await rig.clock.advance(250);
    expect(rig.role()).toMatchObject({ kind: 'standby', active: { identity: 'b_1' } });
    rig.transport.lastWatch.send('DELETED', said('b', 40, other));
    await settle();
    expect(rig.role()).toMatchObject({ kind: 'unknown' });
    expect(rig.views.at(-1)?.peers).toEqual([]);
  });

  it('never lets the receiver lead again once the term is over, whatever the Lease says', async () => {
    const rig = setUp();
    await listed(rig);
    rig.world.holder = { identity: 'a_1', knownUntil: 10_000 };
    rig.directory.refresh();
    expect(rig.role()).toMatchObject({ kind: 'active' });
    rig.directory.leave();
    expect(rig.role()).toMatchObject({ kind: 'unknown' });
    await rig.clock.advance(5_000);
    expect(rig.role()).toMatchObject({ kind: 'unknown' });
    // Copies still find their way.
    expect(rig.views.at(-1)?.peers).toHaveLength(1);
  });
});
