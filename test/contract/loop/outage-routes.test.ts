// SPDX-License-Identifier: Apache-2.0
import { afterEach, beforeEach, expect, it } from 'vitest';
import { served } from './outage-scenes.ts';
import { OutageStage } from './outage-stage.ts';

const namespace = 'shop';
const SERVICES = { group: '', resource: 'services' };
let stage: OutageStage;

const put = (place: typeof SERVICES, name: string, spec: object) =>
  stage.server.find(place, { namespace, name })
    ? stage.server.update(place, { namespace, name }, (each) => Object.assign(each, { spec }))
    : stage.server.put(place, { metadata: { name, namespace }, spec });
const ingress = (own: string, name: string, port: object = { number: 80 }) =>
  put({ group: 'networking.k8s.io', resource: 'ingresses' }, own, {
    defaultBackend: { service: { name, port } },
  });
const httpRoute = (...backendRefs: object[]) =>
  put({ group: 'gateway.networking.k8s.io', resource: 'httproutes' }, 'web', {
    rules: [{ backendRefs }],
  });

beforeEach(async () => {
  stage = served(new OutageStage()).service('front', { app: 'web' }, 8080);
  stage.workload('other', 1).pod('other-1');
  ingress('public', 'front');
  await stage.run(20);
});
afterEach(() => {
  stage.stop();
  expect(stage.complaints).toEqual([]);
});

it.each([
  ['a changed port', () => ingress('public', 'front', { name: 'htp' })],
  ['a deleted Service', () => stage.server.remove(SERVICES, { namespace, name: 'front' })],
  ['a route of its name that never worked', () => ingress('web-ingress', 'typo')],
  ['an HTTPRoute to a targetPort', () => httpRoute({ name: 'front', port: 8080 })],
])('reports %s for the workload that is meant', async (_, change) => {
  change();
  expect((await stage.run(90)).incidents).toMatchObject([
    { status: { outage: { reason: 'RouteBackend', workload: 'web' } } },
  ]);
});

it('names the edit, and stays open across a restart until the route is repaired', async () => {
  ingress('public', 'frontend');
  expect(
    (await stage.run(90)).incidents[0]?.status?.changes?.filter(({ suspect }) => suspect),
  ).toMatchObject([{ kind: 'Ingress', name: 'public' }]);
  stage.restart();
  expect((await stage.run(120)).incidents).toMatchObject([{ status: { state: 'Escalated' } }]);
  ingress('public', 'front');
  expect((await stage.run(45)).incidents).toMatchObject([{ status: { state: 'Resolved' } }]);
});

it('blames the edit that points a route at a Service without pods, also across a restart', async () => {
  await stage.service('leader', { app: 'web', role: 'leader' }, 8080).run(20);
  ingress('public', 'leader');
  const [{ status } = {}, ...others] = (await stage.run(30)).incidents;
  expect([status?.outage, others]).toMatchObject([
    { reason: 'RouteBackend', workload: 'web', service: 'leader' },
    [],
  ]);
  expect(status?.diagnosis?.doubt).toBeUndefined();
  expect(status?.changes?.filter(({ suspect }) => suspect)).toMatchObject([
    { kind: 'Ingress', name: 'public' },
  ]);
  stage.restart();
  expect((await stage.run(120)).incidents).toMatchObject([{ status: { state: 'Escalated' } }]);
  stage.pod('web-1', { labels: { role: 'leader' } });
  expect((await stage.run(45)).incidents).toMatchObject([{ status: { state: 'Resolved' } }]);
});

it('leaves alone an empty Service that no route was moved to, or that is of a stopped workload', async () => {
  stage.service('optional', { app: 'optional' }, 8080).service('green', { app: 'green' }, 8080);
  await stage.workload('green', 0).run(5);
  ingress('extra', 'optional');
  ingress('public', 'green');
  expect((await stage.run(120)).incidents).toEqual([]);
});

it('leaves alone backends that work, get no requests, or are meant for another workload', async () => {
  ingress('web', 'redirect', { name: 'use-annotation' });
  ingress('nginx', 'front', { number: 8080 });
  ingress('stale', 'gone');
  put(SERVICES, 'outside', { type: 'ExternalName' });
  ingress('public', 'outside');
  httpRoute(
    { name: 'front', port: 80 },
    { name: 'turned-off', port: 80 },
    { name: 'web', port: 80, weight: 0 },
    { name: 'web', port: 80, namespace: 'elsewhere' },
  );
  expect((await stage.run(120)).incidents).toEqual([]);
});

it.each([
  ['an edit of the port', () => ingress('public', 'front', { number: 81 }), 1],
  [
    "an edit of the Service's port",
    () =>
      put(SERVICES, 'front', { selector: { app: 'web' }, ports: [{ port: 81, targetPort: 8080 }] }),
    1,
  ],
  ['an edit of the name', () => ingress('public', 'frontend'), 1],
  ['a deleted Service', () => stage.server.remove(SERVICES, { namespace, name: 'front' }), 0],
])('reports only a misdirected route within 30 s: %s', async (_, change, count) => {
  stage.stop();
  stage = served(new OutageStage()).service('front', { app: 'web' }, 8080);
  ingress('public', 'front');
  await stage.run(30);
  change();
  expect((await stage.run(30)).incidents).toHaveLength(count);
});
