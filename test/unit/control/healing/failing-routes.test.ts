// SPDX-License-Identifier: Apache-2.0
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { Destination } from '../../../../src/base/domain/evidence/failing-route.ts';
import { FailingRoutes } from '../../../../src/control/healing/detect/failing-routes/failing-routes.ts';
import { RouteIndex } from '../../../../src/kubernetes/cache/route-index.ts';

const [NOW_MS, namespace, NAMES] = [Date.UTC(2026, 2, 2), 'shop', ['web', 'next']];
const WEIGHTED: Destination = {
  kind: 'route',
  namespace,
  route: { kind: 'HTTPRoute', name: 'main' },
  services: NAMES,
};
const UNKNOWN: Destination = { kind: 'unknown', name: 'legacy@file' };
const subject = { pod: { namespace }, workload: { uid: 'web' } };
const USUAL = {
  to: WEIGHTED as Destination,
  hasLasted: true,
  trigger: { errorRate: {} } as object,
  firing: [] as object[],
  readyReplicas: 2,
  isSelected: true,
  seesAllNamespaces: true,
};

it.each<[string, Partial<typeof USUAL>, string[]]>([
  ['a weighted route', {}, ['RouteFailing main']],
  [
    'one that lacks a replica too',
    { firing: [{ subject, symptom: {}, outage: { ready: 2, desired: 3 } }] },
    ['RouteFailing main'],
  ],
  ['a burst', { hasLasted: false }, []],
  [
    'errors that a trigger has found',
    { firing: [{ subject, symptom: {}, detector: 'ErrorRate' }] },
    [],
  ],
  ['errors that the policy tolerates', { trigger: { errorRate: { minIncreasePercent: 30 } } }, []],
  ['a policy for leaks', { trigger: { memoryLeak: {} } }, []],
  ['workloads that no policy selects', { isSelected: false }, []],
  ['workloads that are stopped', { readyReplicas: 0 }, []],
  ['an unknown backend', { to: UNKNOWN }, ['ProxyFailing edge']],
  ['one that another shard may know', { to: UNKNOWN, seesAllNamespaces: false }, []],
  ["the proxy's own errors", { to: { kind: 'none', mayLackPods: false } }, ['ProxyFailing edge']],
  ['its 503 for a Service without pods', { to: { kind: 'none', mayLackPods: true } }, []],
])('decides on %s', async (_, change, expected) => {
  const { to, hasLasted, trigger, firing, readyReplicas, isSelected, seesAllNamespaces } = {
    ...USUAL,
    ...change,
  };
  const routes = new RouteIndex();
  routes.seeRoute('HTTPRoute', namespace, 'main', {
    spec: { rules: [{ backendRefs: NAMES.map((name) => ({ name })) }] },
  });
  const workloads = NAMES.map((app) => ({ ref: { uid: app }, podLabels: { app }, readyReplicas }));
  const services = NAMES.map((name) => ({ namespace, name, selector: { app: name } }));
  const failing = [{ to, hasLasted, share: 0.2, failedMs: NOW_MS, proxy: { namespace: 'edge' } }];
  const watch = new FailingRoutes(
    Object({
      clock: { wallMs: () => NOW_MS },
      analysis: { query: async () => ({ failing }) },
      state: { routes, workloads: () => workloads, services: () => services, pods: () => [] },
    }),
  );
  const policy = { metadata: { namespace }, spec: { triggers: [{ name: 'own', ...trigger }] } };
  const round = () =>
    watch.round(
      [Object({ policy, targets: { workloads: isSelected ? workloads : [] } })],
      Object({ firing: () => firing }),
    );
  round();
  await setImmediate();
  round();
  const found = watch.findings({ open: new Set(), seesAllNamespaces });
  expect(found.map(({ reason, object }) => `${reason} ${object.name}`)).toEqual(expected);
});
