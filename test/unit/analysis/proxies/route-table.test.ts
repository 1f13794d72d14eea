// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { bestOf, onlyService, RouteTable } from '../../../../src/analysis/proxies/route-table.ts';
import { serviceKey } from '../../../../src/base/domain/entity.ts';
import { rulesOf } from '../../../../src/kubernetes/objects/route-rules.ts';

const ingress = (host: string, path: string, name: string, port: object = { number: 80 }) => ({
  spec: { rules: [{ host, http: { paths: [{ path, backend: { service: { name, port } } }] } }] },
});
const CART = { name: 'cart', port: 80 };
const ROUTES = {
  shop: [
    ingress('shop.example', '/', 'web'),
    ingress('shop.example', '/api(/|$)(.*)', 'api', { name: 'http' }),
    ingress('*.shop.example', '/', 'eu-web'),
    ingress('both.example', '/', 'web'),
    {
      metadata: { name: 'main', namespace: 'shop' },
      spec: {
        hostnames: ['cart.example'],
        rules: [
          { backendRefs: [CART, { name: 'next', port: 80, weight: 0 }] },
          {
            matches: [{ path: { value: '/split' } }],
            backendRefs: [CART, { ...CART, name: 'next' }],
          },
          {
            matches: [{ path: { value: '/other' } }],
            backendRefs: [{ ...CART, namespace: 'bank' }],
          },
        ],
      },
    },
  ],
  'shop-eu': [ingress('both.example', '/', 'web'), ingress('shop.example', '/eu', 'web')],
};
const table = new RouteTable();
for (const [namespace, all] of Object.entries(ROUTES)) table.set(namespace, all.flatMap(rulesOf));

it.each([
  ['shop-web-80@kubernetes', 'shop/web'],
  ['shop-api-http@kubernetes', 'shop/api'],
  ['shop-cart-http-80@kubernetesgateway', 'shop/cart'],
  ['httproute/shop/main/rule/0', 'shop/cart'],
  ['shop_eu-web_80', 'shop/eu-web'],
  ['shop_svc_web_80', 'shop/web'],
  ['shop/web/80/da39a3ee5e', 'shop/web'],
  ['shop/web', 'shop/web'],
  ['shop-eu-web-80@kubernetes', undefined],
  ['shop-web-80@file', undefined],
  ['httproute/shop/main/rule/1', undefined],
  ['httproute/shop/main/rule/2', undefined],
])('resolves the backend %s to %s', (name, expected) => {
  const found = table.named(name);
  expect(found && serviceKey(found)).toBe(expected);
});

it.each([
  ['shop.example', '/items', 'shop/web'],
  ['shop.example', '/api/7', 'shop/api'],
  ['shop.example', '/eu/7', 'shop-eu/web'],
  ['de.shop.example', '/', 'shop/eu-web'],
  ['cart.example', '/', 'shop/cart'],
  ['cart.example', '/other', undefined],
  ['both.example', '/', undefined],
  ['unknown.example', '/', undefined],
])('resolves a request for %s%s to %s', (host, path, expected) => {
  const found = onlyService(bestOf(table.matching(host, path)));
  expect(found && serviceKey(found)).toBe(expected);
});
