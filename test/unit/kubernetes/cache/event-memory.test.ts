// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { KubernetesEvent } from '../../../../src/base/domain/cluster/told-event.ts';
import { EventMemory } from '../../../../src/kubernetes/cache/event-memory.ts';

const event = (id: number, name = 'web', lastMs = id): KubernetesEvent => ({
  id: `${name} ${id}`,
  namespace: 'shop',
  kind: 'HorizontalPodAutoscaler',
  name,
  by: 'horizontal-pod-autoscaler',
  reason: 'SuccessfulRescale',
  message: 'New size: 3',
  firstMs: lastMs,
  lastMs,
  count: 1,
});

const find = (memory: EventMemory, ...names: readonly string[]) =>
  memory.find({ namespace: 'shop', names });

describe('EventMemory', () => {
  it('gives the newest first, of the objects that are meant and what is called after them', () => {
    const memory = new EventMemory();
    for (const each of [event(1), event(3), event(2, 'web-5d9c-x2x1z'), event(4, 'webshop')]) {
      memory.remember(each);
    }
    expect(find(memory, 'web').map(({ lastMs }) => lastMs)).toEqual([3, 2, 1]);
    expect(memory.find({ namespace: 'other', names: ['web'] })).toEqual([]);
  });

  it('keeps a repeat in the place of what it repeats', () => {
    const memory = new EventMemory();
    memory.remember(event(1));
    memory.remember({ ...event(1), lastMs: 9, count: 5 });
    expect(find(memory, 'web')).toEqual([{ ...event(1), lastMs: 9, count: 5 }]);
  });

  it('lets one object push out only its own past, and says how far that reaches', () => {
    const memory = new EventMemory();
    memory.remember(event(0, 'quiet'));
    for (let i = 1; i <= 1_000; i += 1) memory.remember(event(i, 'restless'));
    expect(find(memory, 'quiet')).toHaveLength(1);
    expect(find(memory, 'restless').map(({ lastMs }) => lastMs)).toEqual(
      Array.from({ length: 50 }, (_, i) => 1_000 - i),
    );
    expect(memory.forgottenUntilMs).toBe(950);
  });

  it('is bounded, however many objects a namespace has, at the cost of that namespace alone', () => {
    const memory = new EventMemory();
    memory.remember({ ...event(0), namespace: 'quiet' });
    for (let i = 0; i < 30_000; i += 1) memory.remember(event(i, `pod-${i % 25_000}`));
    expect(memory.size).toBe(20_000);
    expect(find(memory, 'pod')).toHaveLength(19_999);
    expect(memory.find({ namespace: 'quiet', names: ['web'] })).toHaveLength(1);
  });

  it('holds as many as it can find, after any events', async () => {
    const some = fc.array(fc.tuple(fc.nat(80), fc.constantFrom('a', 'b', 'a-1')), {
      maxLength: 300,
    });
    await fc.assert(
      fc.property(some, (said) => {
        const memory = new EventMemory();
        for (const [id, name] of said) memory.remember(event(id, name));
        expect(find(memory, 'a', 'b')).toHaveLength(memory.size);
      }),
    );
  });
});
