// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { say } from '../invariant-of.ts';
import { pod } from '../valid-input.ts';

const ready = (count: number, desiredReplicas = 3) => ({
  pods: Array.from({ length: 3 }, (_, index) => ({ ...pod, ready: index < count })),
  desiredReplicas,
});

describe('MinReady', () => {
  it.each([
    [2, 2, 'True', '2 of 3 replicas ready, at least 2 required'],
    [2, 1, 'False', '1 of 3 replicas ready, at least 2 required'],
    ['51%', 2, 'True', '2 of 3 replicas ready, at least 2 required'],
    ['100%', 2, 'False', '2 of 3 replicas ready, at least 3 required'],
  ] as const)('%s with %i ready is %s', (replicas, count, verdict, values) => {
    const said = say({ minReady: { replicas } }, ready(count));
    expect(said).toMatchObject({ verdict, values });
  });

  it('does not count a pod that is on its way out', () => {
    const state = { pods: [pod, { ...pod, deleting: true }] };
    expect(say({ minReady: { replicas: 2 } }, state).verdict).toBe('False');
  });
});
