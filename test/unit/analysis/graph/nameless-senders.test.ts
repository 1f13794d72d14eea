// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { podDelta } from '../../../fixtures/traces/cluster-objects.ts';
import { edgesOf, redOf, settled } from '../../../fixtures/traces/graph-view.ts';
import type { TestSpan } from '../../../fixtures/traces/span-rows.ts';

const call = (from: Partial<TestSpan>, to: Partial<TestSpan>): readonly TestSpan[] => [
  { trace: 1, id: 1, kind: 'client', service: '', ...from },
  { trace: 1, id: 2, parent: 1, kind: 'server', service: '', ...to },
];
const deltas = [
  podDelta({ uid: 'web-pod', namespace: 'shop', workload: 'web' }),
  podDelta({ uid: 'cart-pod', namespace: 'shop', workload: 'cart' }),
];

describe('a program that does not say the name of its service', () => {
  it('is called after its workload, in its namespace', () => {
    const traces = settled([call({ podUid: 'web-pod' }, { podUid: 'cart-pod' })], { deltas });
    expect(edgesOf(traces)).toEqual(['shop/web -> shop/cart request 1/0']);
    expect(redOf(traces, 'web')).toHaveLength(1);
  });

  it('keeps the name that it says', () => {
    const [first, second] = call({ podUid: 'web-pod', service: 'front' }, { podUid: 'cart-pod' });
    expect(edgesOf(settled([[first!, second!]], { deltas }))).toEqual([
      'front -> shop/cart request 1/0',
    ]);
  });

  it('stays nameless where the API server knows no such pod', () => {
    const traces = settled([call({ podUid: 'gone' }, { podUid: 'cart-pod' })], { deltas });
    expect(edgesOf(traces)).toEqual([' -> shop/cart request 1/0']);
  });
});
