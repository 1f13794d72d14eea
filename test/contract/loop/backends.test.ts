// SPDX-License-Identifier: Apache-2.0
// The cause of a fault whose calls no trace shows.
import { expect, it } from 'vitest';
import { ofLength } from '../../length.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { backendStage } from './backend-stage.ts';

const READ_ONLY = 'ERROR pq: cannot execute INSERT, because the database is read-only';
const REFUSED = 'Error: connect ECONNREFUSED db:5432';

it('blames neither the memory of a start nor a deploy next door, and tries a restart', async () => {
  const { stage, faults, release, diagnoses, requests } = await backendStage({ readsLogs: false });
  release('docs');
  faults['web'] = () => '';
  await stage.asked();
  expect(diagnoses()).toMatchObject([
    {
      check: 'NotKnown',
      cause: { name: 'web', kind: 'Code' },
      others: [{ name: 'db' }],
      restart: { verdict: 'MayHelp' },
    },
  ]);
  expect(requests()).toEqual(['try web AwaitingApproval']);
});

it.each([
  ['BackendError', READ_ONLY, []],
  ['BackendRejects', undefined, ['try web AwaitingApproval']],
])(
  'names a read-only database by %s, and withholds a restart only if it confirms that',
  async (check, ofServer, expected) => {
    const { stage, faults, diagnoses, requests } = await backendStage();
    Object.assign(faults, { web: () => READ_ONLY, db: () => ofServer });
    await stage.run(200);
    expect(diagnoses()).toMatchObject([
      { check, cause: { name: 'db', kind: 'Database', errorClass: 'ReadOnly' } },
    ]);
    expect(requests()).toEqual(expected);
    expect(stage.incident.state).toBe(ofServer ? 'Escalated' : 'Open');
    expect(JSON.stringify(stage.messages)).not.toContain('INSERT');
  },
);

it('offers to replace the one replica that logs errors', async () => {
  const { stage, faults, diagnoses, requests } = await backendStage();
  const bad = stage.cluster.podsOf('web')[1]!;
  faults['web'] = (pod) => (pod === bad ? 'ERROR database disk image is malformed' : undefined);
  await stage.asked();
  expect(diagnoses()).toMatchObject([
    { check: 'OneReplica', cause: { pod: bad.name, errorClass: 'DamagedData' } },
  ]);
  expect(requests()).toEqual(['try web AwaitingApproval']);
  await stage.decide();
  expect(stage.cluster.podsOf('web')).not.toContain(bad);
  expect(requests()).toEqual(['try web Succeeded']);
  expect(diagnoses()).toMatchObject([{ check: 'OneReplica' }]);
});

it.each(ofLength([true], [true, false]))(
  "undoes the deploy of a backend's proxy (logs: %s)",
  async (readsLogs) => {
    const { stage, faults, release, diagnoses, requests } = await backendStage({
      hasPooler: true,
      readsLogs,
    });
    release('pooler');
    await stage.run(15);
    faults['web'] = () => stage.cluster.templateOf('pooler').spec.containers[0].args && READ_ONLY;
    await stage.asked();
    expect(diagnoses()).toMatchObject([
      { check: 'Change', cause: { name: 'pooler', kind: 'Rollout' } },
    ]);
    await stage.decide();
    expect(requests()).toEqual(['undo pooler Succeeded']);
  },
);

it('tries the proxy that its client cannot reach', async () => {
  const { stage, faults, diagnoses, requests } = await backendStage({ hasPooler: true });
  faults['web'] = () => REFUSED.replace('db', 'pooler');
  await stage.asked();
  expect(diagnoses()).toMatchObject([{ check: 'BackendSilent', cause: { name: 'pooler' } }]);
  expect(requests()).toEqual(['try pooler AwaitingApproval']);
});

it('blames the restart of a database, and not an earlier sound edit', async () => {
  const policy = { triggers: [{ name: 'errors', errorRate: {} }] };
  const { stage, faults, diagnoses, requests } = await backendStage({ readsLogs: false, policy });
  stage.edit({ LOG: 'b' });
  await stage.run(150);
  const db = stage.cluster.podsOf('db')[0]!;
  db.program = { startS: 110 };
  db.kill('Error', 0);
  faults['web'] = () => (db.isEndpoint ? undefined : '');
  await stage.run(300);
  expect(diagnoses()).toMatchObject([{ cause: { name: 'db' }, chain: [{ name: 'web' }] }]);
  expect(requests()).toEqual([]);
});

it('has one Incident for a database that crashes on a full volume, and for its client', async () => {
  const { stage, faults, diagnoses, requests } = await backendStage();
  const db = stage.cluster.podsOf('db')[0]!;
  db.program = { startS: 5, crashAfterS: 2 };
  db.kill('Error', 1);
  Object.assign(faults, {
    web: () => REFUSED,
    db: () => 'PANIC: could not write to file "pg_wal/xlogtemp.9": No space left on device',
  });
  await stage.run(150);
  expect(diagnoses()).toMatchObject([
    { check: 'NoSpace', cause: { name: 'db', kind: 'Volume' }, chain: [{ name: 'web' }] },
  ]);
  expect(requests()).toEqual([]);
});

it('does not blame a probe that fails in all replicas at once', async () => {
  const adjust = (container: Json) =>
    Object.assign(container, { livenessProbe: { periodSeconds: 10 } });
  const { stage, faults, diagnoses } = await backendStage({ adjust });
  faults['web'] = ({ process, name, object: { metadata } }) => {
    process!.frozenMs = Math.min(process!.frozenMs, stage.clock.wallMs());
    for (const [reason, message] of [
      ['Unhealthy', 'Liveness probe failed: Get "http://10.0.0.1/up": context deadline exceeded'],
      ['Killing', 'Container app failed liveness probe, will be restarted'],
    ])
      stage.server.put({ group: '', resource: 'events' }, {
        metadata: { namespace: 'shop', name: `${name}.${reason}` },
        type: 'Warning',
        reason,
        message,
        involvedObject: { kind: 'Pod', name, uid: metadata.uid, fieldPath: 'spec.containers{app}' },
        lastTimestamp: new Date(stage.clock.wallMs()).toISOString(),
      } as Json);
    return undefined;
  };
  await stage.run(140);
  expect(diagnoses()).toMatchObject([{ check: 'NewProcessHangs', cause: { name: 'db' } }]);
  expect(stage.incident.reachedLimits).toBeUndefined();
});

it('merges no Incidents by their time, or by what a log says', async () => {
  const { stage, faults, diagnoses } = await backendStage();
  Object.assign(faults, { web: () => 'Error: connect ECONNREFUSED docs:80', docs: () => '' });
  await stage.run(200);
  expect(diagnoses().map(({ symptoms }) => symptoms.length)).toEqual([1, 1]);
});

it("only suspects a deploy beside its backend's full disk, and still offers the undo", async () => {
  const { stage, faults, release, diagnoses, requests } = await backendStage({ hasPooler: true });
  release('pooler');
  await stage.run(15);
  faults['web'] = () => stage.cluster.templateOf('pooler').spec.containers[0].args && '';
  faults['db'] = () => 'ERROR could not write to file "base/1": No space left on device';
  await stage.asked();
  await stage.run(30);
  const [{ cause, contradiction }] = diagnoses();
  expect([cause.name, requests()]).toEqual(['pooler', ['undo pooler AwaitingApproval']]);
  expect(contradiction).toMatch(/^db\b.*disk space/);
  expect(stage.incident.title).toContain('(suspected)');
  expect(stage.incident.summary.cause).toContain(contradiction);
  expect(JSON.stringify(stage.messages)).toContain(contradiction);
});
