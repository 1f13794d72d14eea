// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { BUILT_IN } from '../../../../../src/kubernetes/client/resource.ts';
import { Freshness } from '../../../../../src/kubernetes/client/watch/freshness.ts';
import { VersionHorizon } from '../../../../../src/kubernetes/client/watch/version-horizon.ts';
import { VirtualClock } from '../../../../../src/offline/simulate/virtual-clock.ts';
import { FakeTransport, lost, pod, podList } from '../fake-transport.ts';

const MAX_AGE_MS = 5_000;

/** A cache that has seen everything up to version 50, before a server whose newest version is 60. */
const open = () => {
  const clock = new VirtualClock();
  const transport = new FakeTransport();
  transport.onRequest = () => podList(60, []);
  const horizon = new VersionHorizon();
  horizon.startFrom('50');
  const freshness = new Freshness({
    transport,
    clock,
    horizon,
    query: { type: BUILT_IN.pods, namespace: 'shop' },
  });
  /** What is answered after some time; `pending` until then. */
  const ask = (): { readonly age: number | null | 'pending' } => {
    const asked: { age: number | null | 'pending' } = { age: 'pending' };
    void freshness.age(MAX_AGE_MS).then((age) => {
      asked.age = age;
    });
    return asked;
  };
  return { clock, transport, horizon, ask };
};

describe('the age of a cache', () => {
  it('is proven by the next event that is as new as what the quorum said', async () => {
    const { clock, transport, horizon, ask } = open();
    const asked = ask();
    await clock.advance(20);
    horizon.advance('59');
    await clock.advance(20);
    expect(asked.age).toBe('pending');
    horizon.advance('61');
    await clock.advance(1);
    // As old as the question to the quorum, not as the event.
    expect(asked.age).toBe(40);
    expect(transport.watches).toHaveLength(0);
    expect(transport.requests).toMatchObject([{ retries: 0, query: { limit: '1' } }]);
  });

  it('is known without a question as long as the last proof holds', async () => {
    const { clock, transport, horizon, ask } = open();
    ask();
    await clock.advance(1);
    horizon.advance('60');
    await clock.advance(4_000);
    const second = ask();
    await clock.advance(1);
    expect(second.age).toBeGreaterThanOrEqual(4_000);
    expect(transport.requests).toHaveLength(1);
    await clock.advance(2_000);
    ask();
    await clock.advance(1);
    expect(transport.requests).toHaveLength(2);
  });

  it('is proven where nothing happens, by a second watch that has nothing to tell', async () => {
    const { clock, transport, ask } = open();
    const asked = ask();
    await clock.advance(200);
    expect(transport.lastWatch.request.query).toMatchObject({
      resourceVersion: '50',
      allowWatchBookmarks: 'true',
      timeoutSeconds: '3',
    });
    transport.lastWatch.bookmark('55');
    await clock.advance(10);
    expect(asked.age).toBe('pending');
    transport.lastWatch.bookmark('60');
    await clock.advance(10);
    expect(asked.age).toBeGreaterThanOrEqual(210);
    expect(transport.lastWatch.closedByClient).toBe(true);
  });

  it('is not proven before the cache has what the second watch told', async () => {
    const { clock, transport, horizon, ask } = open();
    const asked = ask();
    await clock.advance(200);
    transport.lastWatch.send('MODIFIED', pod('web', 57));
    transport.lastWatch.bookmark('60');
    await clock.advance(1_000);
    expect(asked.age).toBe('pending');
    horizon.advance('57');
    await clock.advance(10);
    expect(asked.age).toBeGreaterThan(1_000);
  });

  it.each([
    ['nobody answers', () => lost()],
    ['etcd was restored and is older than the cache', () => podList(40, [])],
    ['the answer has no version', () => ({ body: {} })],
  ])('is unknown, soon, when %s', async (_, answer) => {
    const { clock, transport, horizon, ask } = open();
    transport.onRequest = answer;
    const asked = ask();
    await clock.advance(10);
    horizon.advance('61');
    await clock.advance(5_000);
    expect(asked.age).toBeNull();
  });

  it('is unknown when the second watch is refused, or ends without a word', async () => {
    const refused = open();
    refused.transport.onWatch = () => lost();
    const silent = open();
    for (const { clock, transport, ask } of [refused, silent]) {
      const asked = ask();
      await clock.advance(200);
      transport.watches.at(-1)?.end();
      await clock.advance(5_000);
      expect(asked.age).toBeNull();
    }
  });
});
