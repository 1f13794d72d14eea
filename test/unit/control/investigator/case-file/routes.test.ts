// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { surroundingLanes } from '../../../../../src/control/investigator/case-file/items/surroundings.ts';

it.each([true, false])('shows the path of a route only if values may be shown: %s', (mayQuote) => {
  const backend = { service: { name: 'web', port: { number: 80 } } };
  const paths = [{ path: '/hidden-door', pathType: 'Exact', backend }];
  const ingress = {
    kind: 'Ingress',
    metadata: { namespace: 'shop', name: 'web' },
    spec: { rules: [{ host: 'shop.example', http: { paths } }] },
  };
  const facts = { mayQuote, members: [], objects: new Map([['Ingress', [ingress]]]) };
  const text = JSON.stringify(surroundingLanes(facts as never));
  expect([text.includes('shop.example'), text.includes('hidden-door')]).toEqual([true, mayQuote]);
});
