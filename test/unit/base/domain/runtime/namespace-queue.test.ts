// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  NamespaceQueue,
  Pacer,
  SLOW_ITEM_MS,
} from '../../../../../src/base/domain/runtime/namespace-queue.ts';
import { systemClock } from '../../../../../src/base/instrumentation/system-clock.ts';
import { VirtualClock } from '../../../../../src/offline/simulate/virtual-clock.ts';

/** Items are written `a1`: namespace `a`, first item. */
const setUp = (work: (item: string, clock: VirtualClock) => Promise<unknown> | undefined) => {
  const clock = new VirtualClock();
  const stop = new AbortController();
  const started = new Map<string, number>();
  const failed: string[] = [];
  const queue = new NamespaceQueue(clock, (_, namespace) => failed.push(namespace));
  const serve = (...items: string[]) =>
    queue.serve({
      items,
      namespaceOf: (item) => item.charAt(0),
      signal: stop.signal,
      work: (item) => {
        started.set(item, clock.monoMs());
        return work(item, clock);
      },
    });
  return { clock, stop, started, failed, queue, serve };
};

describe('NamespaceQueue', () => {
  it('serves namespaces in turn, and the items of each in order', async () => {
    const { started, serve } = setUp(() => undefined);
    await serve('a1', 'a2', 'a3', 'b1', 'c1', 'c2');
    expect([...started.keys()]).toEqual(['a1', 'b1', 'c1', 'a2', 'c2', 'a3']);
  });

  it('goes on after an item that throws', async () => {
    const { started, failed, serve } = setUp((item) => {
      if (item === 'a1') throw new Error('broken');
      return undefined;
    });
    await serve('a1', 'a2', 'b1');
    expect([started.size, failed]).toEqual([3, ['a']]);
  });

  it('serves others, pass after pass, while a request of one namespace hangs', async () => {
    const { clock, started, queue, serve } = setUp((item, time) =>
      item === 'a1' ? time.sleep(30_000) : undefined,
    );
    void serve('a1', 'a2', 'b1');
    await clock.advance(1_000);
    await serve('a3', 'b2');
    await clock.advance(30_000);
    await queue.idle();
    expect(Object.fromEntries(started)).toEqual({ a1: 0, b1: SLOW_ITEM_MS, b2: 1_000, a2: 30_000 });
    expect(clock.sleeping).toBe(0);
  });

  it('starts nothing after the signal has aborted', async () => {
    const { stop, started, serve } = setUp(() => void stop.abort());
    await serve('a1', 'a2', 'b1');
    expect([...started.keys()]).toEqual(['a1']);
  });

  it('lets a timer run during a long pass', async () => {
    const { clock, started, serve } = setUp(() => undefined);
    const seen = clock.sleep(0).then(() => started.size);
    void serve(...Array.from({ length: 500 }, (_, index) => `a${index}`));
    await clock.advance(0);
    expect(await seen).toBeLessThan(100);
    expect(started.size).toBe(500);
  });
});

describe('Pacer', () => {
  it('yields to the event loop after few steps when they are slow', async () => {
    let steps = 0;
    const pacer = new Pacer({ ...systemClock, monoMs: () => steps * 50 });
    const seen = new Promise<number>((resolve) => setTimeout(() => resolve(steps), 0));
    for (; steps < 10; steps += 1) await pacer.step();
    expect(await seen).toBeLessThan(3);
  });
});
