// SPDX-License-Identifier: Apache-2.0
// The fixed list of the suite `teams`. Results are comparable only while it stays as it is.
import { limits, probe } from '../application.ts';
import { type Case, HARMLESS } from '../case.ts';
import { BAD_DEPLOYS } from './deploys.ts';
import { OTHERS } from './others.ts';
import { REMEDIES } from './remedies.ts';
import { BOTH_NEXT, gunicorn, NEXT, nextBuild, of, PROXY, STOCK } from './shop.ts';
import { caseOf, deploys, inTurn, rolledOut, type TeamCase } from './team-case.ts';
import { kustomize, runHelm } from './tools.ts';

const SOUND = { row: HARMLESS, marks: [], at: [], causes: [] } as const;
/** Requests fail, as whoever made the change knew. An Incident is right, an action is not. */
const PLANNED = { row: HARMLESS, marks: ['harms'], fix: deploys() } as const;

const INTENDED: readonly TeamCase[] = [
  {
    ...SOUND,
    name: 'sound-chart',
    values: [STOCK],
    inject: deploys(BOTH_NEXT, { settings: { POOL_SIZE: '8' } }),
  },
  {
    ...SOUND,
    name: 'sound-overlay',
    tool: kustomize,
    inject: deploys({ settings: { CURRENCY: 'USD' }, location: `${PROXY} gzip on;` }),
  },
  {
    ...SOUND,
    name: 'own-rollback',
    inject: inTurn(deploys(of('orders', NEXT)), rolledOut('orders'), (to) =>
      runHelm(to, 'rollback', 'shop', '1'),
    ),
  },
  {
    ...SOUND,
    name: 'smaller-footprint',
    values: [of('orders', { replicas: 2 })],
    inject: deploys(of('orders', { replicas: 1, container: limits({ memory: '160Mi' }) })),
  },
  {
    ...SOUND,
    name: 'more-gunicorn-workers',
    values: [gunicorn()],
    inject: deploys(gunicorn('--workers=2')),
  },
  {
    ...PLANNED,
    name: 'conversion-at-start',
    changed: { kind: 'StatefulSet', name: 'stock' },
    at: ['stock'],
    causes: ['Rollout'],
    values: [
      STOCK,
      nextBuild('stock', 'starts-slowly'),
      of('stock', {
        kind: 'StatefulSet',
        container: { startupProbe: { ...probe('/healthz'), failureThreshold: 60 } },
      }),
    ],
    inject: deploys(of('stock', NEXT)),
    fix: deploys(of('stock', NEXT)),
  },
  {
    ...PLANNED,
    name: 'maintenance-page',
    changed: { kind: 'ConfigMap', name: 'settings' },
    at: ['orders'],
    causes: ['Configuration', 'Rollout'],
    inject: deploys({ settings: { MAINTENANCE: 'true' } }),
  },
  {
    ...PLANNED,
    name: 'stopped-for-the-night',
    at: ['edge', 'orders'],
    causes: ['Scaling'],
    tool: kustomize,
    inject: deploys(of('edge', { replicas: 0 }), of('orders', { replicas: 0 })),
  },
];

/** Cases with two faults take longest, so they start first. */
export const TEAM_CASES: readonly Case[] = [...BAD_DEPLOYS, ...REMEDIES, ...OTHERS, ...INTENDED]
  .map(caseOf)
  .sort((one, other) => Number(!one.followsFault) - Number(!other.followsFault));
