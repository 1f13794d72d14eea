// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { serviceFacts } from '../../../../src/kubernetes/objects/service-facts.ts';

const raw = (spec: Readonly<Record<string, unknown>> = {}) => ({
  metadata: { namespace: 'shop', name: 'cart' },
  spec: {
    type: 'ClusterIP',
    clusterIP: '10.96.0.7',
    clusterIPs: ['10.96.0.7', 'fd00::7'],
    selector: { app: 'cart' },
    ...spec,
  },
});

const CART = { namespace: 'shop', name: 'cart', selector: { app: 'cart' } };

describe('serviceFacts', () => {
  it('reads where a Service is and what it selects', () => {
    expect(serviceFacts(raw())).toEqual({ ...CART, ips: ['10.96.0.7', 'fd00::7'] });
  });

  it.each([
    ['is headless', { clusterIP: 'None', clusterIPs: ['None'] }],
    ['has no address yet', { clusterIP: '', clusterIPs: undefined }],
    ['has addresses that are none', { clusterIP: 7, clusterIPs: [null, {}] }],
  ])('gives no address to one that %s', (_, spec) => {
    expect(serviceFacts(raw(spec))).toEqual({ ...CART, ips: [] });
  });

  it.each([
    ['without selector', { selector: undefined }],
    ['with an empty selector', { selector: {} }],
    ['of type ExternalName, whatever it selects', { type: 'ExternalName' }],
  ])('passes over one %s', (_, spec) => {
    expect(serviceFacts(raw(spec))).toBeNull();
  });

  it.each([[null], [{}], [{ metadata: { name: 'cart' }, spec: raw().spec }]])(
    'passes over what is no Service: %j',
    (object) => {
      expect(serviceFacts(object)).toBeNull();
    },
  );
});
