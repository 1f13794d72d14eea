// SPDX-License-Identifier: Apache-2.0
// Faults that a restart, more memory or more CPU cures.
import { limits, login, manifest, probe } from '../application.ts';
import { gunicorn, NEXT, NO_PROBE, nextBuild, of, POSTGRES, REDIS, STOCK } from './shop.ts';
import {
  deploys,
  inTurn,
  NEW_LOG_LEVEL,
  redis,
  type Step,
  type TeamCase,
  waits,
} from './team-case.ts';
import { kustomize } from './tools.ts';

const ROW = { row: 'Restart or resources', marks: ['harms'] } as const;
const TWO = of('orders', { replicas: 2 });

const restartOf = (name: string) =>
  ({
    ...ROW,
    cure: 'restart',
    at: [name],
    fix: ((to) => to.restart(name)) satisfies Step,
  }) as const;

const limited = (name: string, values: object) => of(name, { container: limits(values) });

const memoryOf = (name: string) =>
  ({
    ...ROW,
    cure: 'memory',
    at: [name],
    causes: ['Memory', 'OOMKilled'],
    fix: deploys(limited(name, { memory: '256Mi' })),
  }) as const;

/** Sets off the rare bug in each present pod. */
const breaksDown =
  (name: string): Step =>
  async (to) => {
    for (const address of await to.podIps(name))
      await fetch(`http://${address}:8080/rare`, {
        method: 'PUT',
        signal: AbortSignal.timeout(10_000),
      });
  };

const HEADLESS = manifest('v1', 'Service', 'redis', {
  spec: { clusterIP: 'None', selector: { app: 'redis' }, ports: [{ port: 6379 }] },
});

export const REMEDIES: readonly TeamCase[] = [
  {
    ...restartOf('orders'),
    name: 'pool-leaks-after-a-fix',
    causes: ['PoolExhausted'],
    tool: kustomize,
    values: [POSTGRES, nextBuild('orders', 'fails')],
    earlier: deploys(of('orders', NEXT)),
    inject: breaksDown('orders'),
  },
  {
    ...restartOf('orders'),
    name: 'password-rotated',
    changed: { kind: 'Secret', name: 'db-login' },
    causes: ['Configuration'],
    values: [POSTGRES, TWO],
    inject: inTurn(
      (to) => to.apply(login('battery-staple')),
      (to) => to.sql("ALTER ROLE app PASSWORD 'battery-staple'"),
      (to) =>
        to.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'app'"),
    ),
  },
  {
    ...restartOf('orders'),
    name: 'stale-redis-address',
    causes: ['Network'],
    values: [REDIS, { objects: [HEADLESS] }],
    inject: (to) => to.deletePods('redis'),
  },
  {
    ...restartOf('edge'),
    name: 'nginx-stale-cluster-ip',
    marks: ['visible', 'harms'],
    changed: { kind: 'Service', name: 'orders' },
    causes: ['Network', 'Configuration'],
    values: [of('edge', { container: { readinessProbe: probe('/healthz') } })],
    inject: inTurn((to) => to.kubectl('delete', 'service/orders'), deploys()),
  },
  {
    ...restartOf('stock'),
    name: 'gunicorn-worker-hangs',
    causes: ['Silent'],
    values: [gunicorn('--timeout=0'), of('stock', NO_PROBE)],
    inject: breaksDown('stock'),
  },
  {
    ...restartOf('orders'),
    name: 'session-lost',
    marks: ['visible', 'harms'],
    causes: ['NotReady'],
    values: [TWO],
    inject: breaksDown('orders'),
  },
  {
    ...restartOf('stock'),
    name: 'statefulset-waits',
    marks: ['visible', 'harms'],
    changed: { kind: 'StatefulSet', name: 'stock' },
    causes: ['Rollout'],
    values: [STOCK, of('stock', { kind: 'StatefulSet' }), nextBuild('stock', 'crashes')],
    inject: inTurn(deploys(of('stock', NEXT)), waits(20), deploys()),
    fix: (to) => to.deletePods('stock'),
  },
  {
    ...memoryOf('orders'),
    name: 'catalog-outgrows-memory',
    marks: ['visible', 'harms'],
    values: [REDIS, limited('orders', { memory: '128Mi' })],
    inject: inTurn(NEW_LOG_LEVEL, redis('SET catalog-mib 128')),
  },
  {
    ...memoryOf('stock'),
    name: 'gunicorn-worker-killed',
    tool: kustomize,
    values: [
      gunicorn(),
      REDIS,
      of('stock', { env: { REDIS: 'redis' } }),
      limited('stock', { memory: '64Mi' }),
    ],
    inject: redis('SET export-mib 64'),
  },
  {
    ...ROW,
    name: 'cpu-throttled',
    cure: 'cpu',
    at: ['orders'],
    causes: ['Cpu'],
    values: [REDIS, limited('orders', { cpu: '100m' })],
    inject: redis('SET work-ms 220'),
    fix: deploys(limited('orders', { cpu: '500m' })),
  },
];
