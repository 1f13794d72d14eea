// SPDX-License-Identifier: Apache-2.0
// The request to restart a store names the Jobs that it would cut off.
import { expect, it } from 'vitest';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { say } from '../../model/people.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { backendStage } from './backend-stage.ts';
import { leakStage } from './leak-stage.ts';
import type { RevertStage } from './revert-stage.ts';

const CONFIG_MAPS = { group: '', resource: 'configmaps' };
const NO_SLOTS = 'FATAL: sorry, too many clients already';

const startJob = ({ server }: RevertStage, name: string, container: Json, phase = 'Running') => {
  const owner = { apiVersion: 'batch/v1', kind: 'Job', name, uid: name, controller: true };
  server.put(PODS, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace: 'shop', name: `${name}-x7k2p`, ownerReferences: [owner] },
    spec: { restartPolicy: 'Never', containers: [{ name: 'main', image: 'tool:1', ...container }] },
    status: { phase, containerStatuses: [{ name: 'main', state: { running: {} } }] },
  });
};

const stuckStore = async () => {
  const { stage, faults, requests } = await backendStage({ hasPooler: true });
  const [old] = stage.cluster.podsOf('db');
  faults['web'] = () => (stage.cluster.podsOf('db').includes(old!) ? NO_SLOTS : undefined);
  faults['db'] = (pod) => (pod === old ? NO_SLOTS : undefined);
  return { stage, requests };
};

const DUMP = { command: ['pg_dump', '-h', 'db'] };

it('names each Job that uses the store or may, and no other', async () => {
  const { stage } = await stuckStore();
  const metadata = { namespace: 'shop', name: 'export' };
  stage.server.put(CONFIG_MAPS, { metadata, data: { URL: 'postgres://db.shop.svc/shop' } } as Json);
  const using = {
    'by-argument': DUMP,
    'nightly-29000000': { env: [{ name: 'PGHOST', value: 'db' }] },
    'by-config-map': { envFrom: [{ configMapRef: { name: 'export' } }] },
    'by-secret': { envFrom: [{ secretRef: { name: 'login' } }] },
    'by-short-flag': { command: ['sh', '-c', 'mysqldump -hdb'] },
    'by-pooler': { command: ['psql', '-h', 'pooler'] },
  };
  const others = { 'calls-docs': { command: ['curl', 'http://docs/'] }, sleeps: {} };
  for (const [name, container] of Object.entries({ ...using, ...others }))
    startJob(stage, name, container);
  startJob(stage, 'finished', DUMP, 'Succeeded');
  const { spec } = (await stage.asked()).records[0];
  expect(spec.workload.name).toBe('db');
  const all = [...Object.keys({ ...using, ...others }), 'finished'];
  expect(all.filter((name) => spec.approvalReason.includes(name))).toEqual(Object.keys(using));
});

it('asks again if a Job has begun to use the store since the request', async () => {
  const { stage, requests } = await stuckStore();
  await (await stage.asked()).run(2);
  startJob(stage, 'late-backup', DUMP);
  say(stage.server, stage.records[0]);
  await stage.run(180, () => stage.records.length > 1 && stage.action?.phase);
  expect(requests()).toEqual(['try db Blocked', 'try db AwaitingApproval']);
  expect(stage.records[1].spec.approvalReason).toContain('late-backup');
});

it('asks before it restarts a leaking store that a Job uses', async () => {
  const { stage, until } = await leakStage({ kind: 'StatefulSet', replicas: 3, approves: false });
  startJob(stage, 'backup', { command: ['dump', '--host', 'web-0.web'] });
  expect(await until(460)).toMatchObject({ evictions: 0 });
  expect(stage.records[0].spec.approvalCase.reasons).toContain('DataAtRisk');
  expect(stage.records[0].spec.approvalReason).toContain('Job backup');
});
