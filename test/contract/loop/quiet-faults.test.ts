// SPDX-License-Identifier: Apache-2.0
// Faults that leave no error with a class in the log of the workload that fails.
import { expect, it } from 'vitest';
import type { Json } from '../../soak/cluster/objects.ts';
import { backendStage } from './backend-stage.ts';

const idle = () => 0.01;
const usualCores = { web: idle, pooler: idle, db: idle };
const TIMEOUT = 'ERROR query timed out';
const accessLine = (status: number) =>
  `192.0.2.1 - - [01/Mar/2026:10:00:00 +0000] "GET /cart HTTP/1.1" ${status} 212`;

it.each([
  ['db', ['db']],
  ['pooler', ['pooler', 'db']],
])('names the frozen %s behind a client that only times out', async (name, still) => {
  const { stage, faults, cores, diagnoses } = await backendStage({ hasPooler: true, usualCores });
  faults['web'] = () => TIMEOUT.replace('query', 'connection to pooler:5432');
  for (const each of still) cores[each] = () => 0;
  await stage.run(160);
  expect(diagnoses()).toMatchObject([{ check: 'Frozen', cause: { name, kind: 'Silent' } }]);
});

it('does not call a backend frozen that only gets no work', async () => {
  const { stage, faults, cores, diagnoses } = await backendStage({ usualCores });
  faults['web'] = () => 'ERROR open /etc/web/key: permission denied';
  cores['db'] = () => 0;
  await stage.run(160);
  expect(diagnoses()).toMatchObject([{ check: 'OwnError', cause: { name: 'web' } }]);
});

it.each([
  [0.5, { kind: 'SlowQuery' }],
  [0.01, { kind: 'Database', errorClass: 'Locked' }],
])('tells by its %d cores why a database does not complete statements', async (used, cause) => {
  const { stage, faults, cores, diagnoses } = await backendStage({ usualCores });
  faults['web'] = () => accessLine(499);
  faults['db'] = () => 'ERROR:  canceling statement due to user request';
  cores['db'] = () => used;
  await stage.run(160);
  expect(diagnoses()).toMatchObject([{ check: 'StatementsWait', cause: { name: 'db', ...cause } }]);
});

it.each([
  [['db'], { check: 'BackendBusy', cause: { name: 'db', kind: 'SlowQuery' } }],
  [['db', 'web'], { check: 'NotKnown' }],
])('weighs a rise in the CPU use of %j while calls time out', async (busy, expected) => {
  const { stage, faults, cores, diagnoses } = await backendStage({ usualCores, hasPooler: true });
  faults['web'] = () => 'ERROR QueuePool limit of size 5 reached';
  for (const each of busy) cores[each] = () => 0.07;
  await stage.run(160);
  expect(diagnoses()).toMatchObject([expected]);
});

it('has the sample that shows a frozen database before it reports a client that hangs', async () => {
  const policy = { triggers: [{ name: 'outage', unavailable: { after: '10s' } }] };
  const { stage, cores, diagnoses } = await backendStage({ usualCores, policy });
  for (const { process, name, object } of stage.cluster.podsOf('web')) {
    process!.frozenMs = stage.clock.wallMs();
    stage.server.put({ group: '', resource: 'events' }, {
      metadata: { namespace: 'shop', name },
      type: 'Warning',
      reason: 'Unhealthy',
      message: 'Readiness probe failed: Get "http://10.0.0.1/up": context deadline exceeded',
      involvedObject: { kind: 'Pod', name, uid: object.metadata.uid },
      lastTimestamp: new Date(stage.clock.wallMs() + 5_000).toISOString(),
    } as Json);
  }
  await stage.run(5);
  const stoppedMs = stage.clock.wallMs();
  cores['db'] = () => (stage.clock.wallMs() - stoppedMs < 50_000 ? 0.002 : 0);
  await stage.run(130, () => diagnoses().some(Boolean));
  expect(diagnoses()).toMatchObject([{ check: 'Frozen', cause: { name: 'db' } }]);
});

it.each([
  [['PAUSE command issued'], { check: 'BackendError', cause: { name: 'pooler', kind: 'Silent' } }],
  [['PAUSE command issued', 'RESUME command issued'], { check: 'NotKnown' }],
])('reads what a proxy has announced once: %j', async (lines, expected) => {
  const { stage, faults, logs, diagnoses } = await backendStage({ hasPooler: true });
  for (const line of lines)
    logs.write(stage.cluster.podsOf('pooler')[0]!, stage.clock.wallMs(), `[1] LOG ${line}`);
  faults['web'] = () => '';
  await stage.run(160);
  expect(diagnoses()).toMatchObject([expected]);
});

it('names the replica that has only access lines, and why its database refuses it', async () => {
  const { stage, faults, diagnoses } = await backendStage();
  const bad = stage.cluster.podsOf('web')[1]!;
  faults['web'] = (pod) => (pod === bad ? accessLine(500) : undefined);
  faults['db'] = () => `[ERROR] Unknown database 'staging'`;
  await stage.run(200);
  expect(diagnoses()).toMatchObject([
    { check: 'OneReplica', cause: { name: 'web', pod: bad.name, errorClass: 'UnknownDatabase' } },
  ]);
});

it.each([
  [503, { check: 'Maintenance', cause: { name: 'web', errorClass: 'ServerState' } }],
  [500, { check: 'NotKnown' }],
])('reads status %i in all replicas', async (status, expected: Json) => {
  const { stage, faults, diagnoses } = await backendStage();
  faults['web'] = () => accessLine(status);
  await stage.run(160);
  expect(diagnoses()).toMatchObject([expected]);
  expect(stage.incident.investigation.errors).toEqual([]);
});
