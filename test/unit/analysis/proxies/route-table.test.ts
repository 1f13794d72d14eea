// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { bestOf, onlyService, RouteTable } from '../../../../src/analysis/proxies/route-table.ts';
import { serviceKey } from '../../../../src/base/domain/cluster/entity.ts';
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
  docs: [
    { metadata: { name: 'site' }, ...ingress('docs.example', '/', 'wiki') },
    {
      metadata: { name: 'trial', annotations: { 'nginx.ingress.kubernetes.io/canary': 'true' } },
      ...ingress('docs.example', '/', 'next', { name: 'http-web' }),
    },
    {
      metadata: { name: 'split', namespace: 'docs' },
      spec: {
        routes: [
          { match: 'Host(`split.example`)', services: [{ name: 'both', kind: 'TraefikService' }] },
        ],
      },
    },
  ],
  'shop-eu': [ingress('both.example', '/', 'web'), ingress('shop.example', '/eu', 'web')],
};
const gateway = (rule: number, end: string) =>
  `httproute-shop-main-gw-edge-my-gw-ep-web-${rule}-${'af'.repeat(10)}-${end}@kubernetesgateway`;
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
  [gateway(0, 'svc-shop-cart-0'), 'shop/cart'],
  [gateway(0, 'wrr'), 'shop/cart'],
  [gateway(1, 'svc-shop-next-1'), 'shop/next'],
  [gateway(1, 'wrr'), undefined],
  [gateway(2, 'svc-bank-cart-0'), undefined],
  ['docs-site-wiki-80@kubernetesingressnginx', 'docs/wiki'],
  ['docs-site-wiki-80-canary@kubernetesingressnginx', 'docs/next'],
  ['docs-site-wiki-80-wrr@kubernetesingressnginx', undefined],
  ['docs-next-http-web', 'docs/next'],
  ['docs-wiki-v2-80@kubernetescrd', 'docs/wiki-v2'],
  ['blog_test.route_0_lb@kubernetescrd', 'blog/cart'],
  ['blog_test.route_1_wrr_0_blog_web_http@kubernetescrd', 'blog/web'],
  ['blog_test.route_3_wrr_0_shop_cart_80@kubernetescrd', undefined],
  ['httproute/shop/main/rule/1/backend/1', 'shop/next'],
  ['service/shop/cart/80/http', 'shop/cart'],
  ['shop_my.site_svc_web_http', 'shop/web'],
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

it.each([
  [gateway(1, 'wrr'), ['main', 'main']],
  [gateway(2, 'svc-bank-cart-0'), ['main']],
  ['docs-both@kubernetescrd', ['split']],
])('finds the route of %s, which has no single Service', (name, routes) => {
  expect(table.routesNamed(name).map(({ rule }) => rule.of?.name)).toEqual(routes);
});

it('resolves the default backend while only one namespace has one', () => {
  const own = new RouteTable();
  const rules = rulesOf({
    spec: { defaultBackend: { service: { name: 'web', port: { number: 80 } } } },
  });
  const found = ['a', 'b'].map((namespace) => {
    own.set(namespace, rules);
    return own.named('default-backend@kubernetes')?.namespace;
  });
  expect(found).toEqual(['a', undefined]);
});
