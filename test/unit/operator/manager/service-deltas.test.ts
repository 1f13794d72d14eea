// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import type { ServiceFacts } from '../../../../src/base/domain/cluster/entity.ts';
import { ServiceDeltas } from '../../../../src/operator/manager/bindings.ts';

const service = (name: string, ip = '10.96.0.1'): ServiceFacts => ({
  namespace: 'shop',
  name,
  ips: [ip],
  selector: { app: name },
});

describe('ServiceDeltas', () => {
  it('sends each Service once, and nothing for what stayed the same', () => {
    const deltas = new ServiceDeltas();
    const cart = service('cart');
    expect(deltas.next([cart])).toEqual([{ kind: 'upsert', service: cart }]);
    expect(deltas.next([cart])).toEqual([]);
    expect(deltas.next([service('cart')])).toEqual([]);
  });

  it('sends changes and deletions alone', () => {
    const deltas = new ServiceDeltas();
    deltas.next([service('cart'), service('mail')]);
    const moved = service('cart', '10.96.0.2');
    expect(deltas.next([moved])).toEqual([
      { kind: 'upsert', service: moved },
      { kind: 'delete', service: { namespace: 'shop', name: 'mail' } },
    ]);
    expect(deltas.next([moved])).toEqual([]);
  });
});
