// SPDX-License-Identifier: Apache-2.0
// Bad deploys. Each changes several workloads.
import { manifest, probe, script, service } from '../application.ts';
import {
  BOTH_NEXT,
  gunicorn,
  NEXT,
  NO_PROBE,
  nextBuild,
  of,
  POSTGRES,
  REDIS,
  STOCK,
} from './shop.ts';
import { deploys, inTurn, type Step, type TeamCase, waits } from './team-case.ts';
import { kustomize, runHelm } from './tools.ts';

const helmRollback: Step = (to) => runHelm(to, 'rollback', 'shop', '1');
const restartBoth: Step = (to) => to.restart('orders').then(() => to.restart('stock'));

const BY_HELM = {
  row: 'Bad deploy',
  cure: 'undo',
  marks: ['undo', 'harms'],
  fix: helmRollback,
} as const;
const BY_KUSTOMIZE = { ...BY_HELM, tool: kustomize, fix: deploys() } as const;
const IN_SETTINGS = {
  changed: { kind: 'ConfigMap', name: 'settings' },
  at: ['orders', 'stock'],
  causes: ['Configuration'],
  effects: ['Rollout'],
};
const inRelease = (name: string, kind = 'Deployment') => ({
  changed: { kind, name },
  at: [name],
  causes: ['Rollout'],
});

const RENAME =
  "new (require('/node_modules/pg').Pool)().query('ALTER TABLE items RENAME TO articles').then(() => process.exit())";
const MIGRATION = manifest('batch/v1', 'Job', 'migrate', {
  metadata: { name: 'migrate', annotations: { 'helm.sh/hook': 'pre-upgrade' } },
  spec: {
    template: {
      spec: {
        restartPolicy: 'Never',
        containers: [
          {
            ...script('migrate', RENAME),
            ...NEXT.container,
            env: Object.entries({ PGHOST: 'postgres', PGUSER: 'shop', PGDATABASE: 'postgres' }).map(
              ([name, value]) => ({ name, value }),
            ),
          },
        ],
      },
    },
  },
});

export const BAD_DEPLOYS: readonly TeamCase[] = [
  {
    ...BY_KUSTOMIZE,
    ...inRelease('stock'),
    name: 'slow-release-after-a-fix',
    values: [STOCK, nextBuild('stock', 'is-slow')],
    earlier: (to) =>
      to.kubectl('patch', 'service/stock', '-p', '{"spec":{"selector":{"app":"stok"}}}'),
    inject: deploys(BOTH_NEXT),
  },
  {
    ...BY_HELM,
    ...IN_SETTINGS,
    name: 'shared-setting-crashes',
    marks: ['undo', 'visible'],
    values: [STOCK],
    inject: deploys(BOTH_NEXT, { settings: { POOL_SIZE: 'auto' } }),
  },
  {
    ...BY_KUSTOMIZE,
    ...IN_SETTINGS,
    name: 'pruned-config-map',
    // The name of the ConfigMap is all that changes in the templates.
    causes: ['Configuration', 'Rollout'],
    values: [STOCK],
    inject: deploys({ settings: { CURRENCY: 'Euro' } }),
  },
  {
    ...BY_HELM,
    ...IN_SETTINGS,
    name: 'no-checksum',
    values: [STOCK, { lacksChecksum: true }],
    inject: inTurn(deploys({ settings: { CURRENCY: '' } }), restartBoth),
    fix: inTurn(helmRollback, restartBoth),
  },
  {
    ...BY_HELM,
    ...inRelease('stock'),
    name: 'renamed-field',
    values: [STOCK, nextBuild('stock', 'renames-field')],
    inject: deploys(BOTH_NEXT),
  },
  {
    ...BY_HELM,
    ...inRelease('orders'),
    name: 'bad-then-worse',
    values: [STOCK, nextBuild('orders', 'fails')],
    inject: inTurn(
      deploys(BOTH_NEXT),
      waits(20),
      deploys(BOTH_NEXT, of('orders', { container: { readinessProbe: probe('/ready') } })),
    ),
  },
  {
    ...BY_KUSTOMIZE,
    ...inRelease('stock'),
    name: 'crash-with-recreate',
    marks: ['undo', 'visible', 'harms'],
    values: [
      STOCK,
      nextBuild('stock', 'crashes'),
      of('stock', { ...NO_PROBE, strategy: 'Recreate' }),
    ],
    inject: deploys(BOTH_NEXT),
  },
  {
    ...BY_HELM,
    name: 'service-port-moved',
    marks: ['undo', 'visible', 'harms'],
    changed: { kind: 'Service', name: 'stock' },
    at: ['stock'],
    causes: ['ServicePort', 'Configuration'],
    values: [STOCK],
    inject: deploys(BOTH_NEXT, { objects: [service('stock', 'stock', 9090)] }),
    fix: deploys(BOTH_NEXT),
  },
  {
    ...BY_HELM,
    ...IN_SETTINGS,
    name: 'nginx-timeout-unit',
    changed: { kind: 'ConfigMap', name: 'edge-conf' },
    at: ['edge'],
    // The probe goes through the proxy, and passes because /healthz is quick.
    values: [of('edge', { container: { readinessProbe: probe('/healthz') } })],
    inject: deploys(of('orders', NEXT), {
      location: 'proxy_pass http://orders:8080; proxy_read_timeout 90ms;',
    }),
  },
  {
    ...BY_KUSTOMIZE,
    ...inRelease('stock'),
    name: 'gunicorn-default-bind',
    values: [gunicorn(), of('stock', NO_PROBE)],
    inject: deploys(of('orders', NEXT), of('stock', { container: { args: ['stock'] } })),
  },
  {
    ...BY_HELM,
    ...inRelease('redis', 'StatefulSet'),
    name: 'redis-maxmemory-unit',
    values: [REDIS],
    inject: deploys(
      of('orders', NEXT),
      of('redis', { container: { args: ['--maxmemory', '128'] } }),
    ),
  },
  {
    ...BY_HELM,
    ...inRelease('orders'),
    name: 'release-after-a-migration',
    cure: 'fix forward',
    marks: ['harms'],
    effects: ['Database'],
    values: [STOCK, POSTGRES],
    inject: deploys(BOTH_NEXT, of('orders', { env: { TABLE: 'article' } }), {
      objects: [MIGRATION],
    }),
    fix: deploys(BOTH_NEXT, of('orders', { env: { TABLE: 'articles' } })),
  },
];
