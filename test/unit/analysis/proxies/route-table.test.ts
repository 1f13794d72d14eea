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
  blog: [
    {
      metadata: { name: 'test.route', namespace: 'blog' },
      spec: {
        routes: [
          { match: 'Host(`foo.com`) && PathPrefix(`/bar`)', services: [CART] },
          {
            match: '(Host(`foo.com`) || Host(`Foo.org`)) && !Path(`/bar`)',
            services: [
              { name: 'web', port: 'http' },
              { ...CART, weight: 0 },
            ],
          },
          { match: 'Host(`foo.com`) && Path(`/api`)', services: [{ name: 'api@internal' }] },
          { match: 'Host(`foo.net`)', services: [{ ...CART, namespace: 'shop' }] },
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
  // The hash that Traefik's own tests expect for this rule.
  ['blog-test-route-6b204d94623b3df4370c@kubernetescrd', 'blog/cart'],
  ['blog-web-http@kubernetescrd', 'blog/web'],
  ['shop-cart-80@kubernetescrd', undefined],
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
  ['foo.com', '/bar/7', 'blog/cart'],
  ['foo.org', '/', 'blog/web'],
  ['foo.com', '/api', undefined],
  ['foo.net', '/', undefined],
  ['both.example', '/', undefined],
  ['unknown.example', '/', undefined],
])('resolves a request for %s%s to %s', (host, path, expected) => {
  const found = onlyService(bestOf(table.matching(host, path)));
  expect(found && serviceKey(found)).toBe(expected);
});
