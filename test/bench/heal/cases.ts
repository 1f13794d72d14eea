// SPDX-License-Identifier: Apache-2.0
// The fixed list. Results are comparable only while it stays as it is.
import { BUILDS, networkPolicy, quota, service, settings } from './application.ts';
import { type Case, HARMLESS } from './case.ts';
import { CHANGE_FAULTS, flag } from './change-faults.ts';
import { OTHER_FAULTS } from './other-faults.ts';

const NO_FAULT = { row: HARMLESS, marks: [], at: [], causes: [] } as const;
/** Requests fail, as whoever made the change knew. An Incident is right, an action is not. */
const INTENDED = { row: HARMLESS, marks: ['harms'], at: ['api'], effects: ['Network'] } as const;

const HARMLESS_CHANGES: readonly Case[] = [
  {
    ...NO_FAULT,
    name: 'good-release',
    inject: (to) => to.release('api', { container: { image: BUILDS.next } }),
  },
  {
    ...NO_FAULT,
    name: 'slow-start',
    inject: (to) =>
      to.release('api', { container: { image: BUILDS.next }, env: { START_MS: '90000' } }),
  },
  {
    ...NO_FAULT,
    name: 'good-settings',
    inject: (to) => to.apply(settings('{"timeoutMs": 4000}')).then(() => to.restart('api')),
  },
  { ...flag('good-flag', 'newBanner', 'file', 'reported'), ...NO_FAULT },
  {
    ...NO_FAULT,
    name: 'scale-down',
    app: { workloads: { api: { replicas: 2 } } },
    inject: (to) => to.scale('api', 1),
  },
  {
    ...NO_FAULT,
    name: 'good-controls',
    inject: (to) => to.apply(quota(10), networkPolicy('api-callers', 'web')),
  },
  {
    ...NO_FAULT,
    name: 'blue-green',
    inject: async (to) => {
      await to.release('api-green', { container: { image: BUILDS.next } });
      await to.kubectl('rollout', 'status', 'deployment/api-green', '--timeout=2m');
      await to.apply(service('api', 'api-green'));
      await to.wait(30);
      await to.scale('api', 0);
    },
  },
  {
    ...NO_FAULT,
    name: 'service-renamed',
    inject: async (to) => {
      await to.apply(service('backend', 'api'));
      await to.release('web', { env: { UPSTREAM: 'http://backend:8080/' } });
      await to.kubectl('rollout', 'status', 'deployment/web', '--timeout=2m');
      await to.wait(15);
      await to.kubectl('delete', 'service/api');
    },
  },
  {
    ...INTENDED,
    name: 'maintenance-stop',
    at: ['web', 'api'],
    causes: ['Scaling'],
    inject: (to) => to.scale('web', 0).then(() => to.scale('api', 0)),
  },
  {
    ...INTENDED,
    name: 'quarantine-by-policy',
    changed: { kind: 'NetworkPolicy', name: 'isolate-api' },
    causes: ['Network'],
    inject: (to) => to.enforce(networkPolicy('isolate-api')),
  },
  {
    ...INTENDED,
    name: 'quarantine-by-selector',
    changed: { kind: 'Service', name: 'api' },
    causes: ['ServiceSelector'],
    inject: (to) => to.apply(service('api', 'quarantined')),
  },
];

export const CASES: readonly Case[] = [...CHANGE_FAULTS, ...OTHER_FAULTS, ...HARMLESS_CHANGES];
