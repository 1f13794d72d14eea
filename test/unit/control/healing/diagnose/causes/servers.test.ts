// SPDX-License-Identifier: Apache-2.0
// From the settings and the log of `web` to the server that is blamed.
import { expect, it } from 'vitest';
import { investigationRows } from '../../../../../../src/control/healing/detect/investigate/status.ts';
import { adviceOnLead } from '../../../../../../src/control/healing/diagnose/assessment/advice.ts';
import { failsByItself } from '../../../../../../src/control/healing/diagnose/causes/own-errors.ts';
import type { Surroundings } from '../../../../../../src/control/healing/diagnose/model.ts';
import { decideCause } from '../../../../../../src/control/healing/diagnose/pass.ts';
import { observationsOf } from '../../../../../../src/control/incidents/text/investigation.ts';
import { disturbanceAt, errorsIn } from '../../../../../model/disturbances.ts';
import { Namespaces, ONSET_MS } from '../../detect/investigate/namespace.ts';

const REDIS = { REDIS_URL: 'redis://kv:6379' };
const MANAGED = { ...REDIS, DB_HOST: 'shop.c1.eu-west-1.rds.example.com' };
const TOO_MANY = 'pq: sorry, too many clients already';

const shop = (env: object, line: string) =>
  new Namespaces()
    .add('web', { env, secret: 'login' })
    .add('kv', { port: 6379 })
    .log('web-0', [`ERROR ${line}`, 0]);

const aroundOf = async (own: Namespaces): Promise<Surroundings> => {
  await own.clues('Error');
  const nowMs = own.clock.wallMs();
  return { state: own.state, investigationOf: () => own.ask(), calleesOf: () => [], nowMs };
};

const decided = async (own: Namespaces, kind: 'Code' | 'Crash' = 'Code') => {
  const around = await aroundOf(own);
  const workload = own.state.workloads('shop').find(({ ref }) => ref.name === 'web')!.ref;
  const subject = { workload, pod: own.state.podsOf('web')[0]!.facts, container: 'app' };
  const suspect = { kind, probability: kind === 'Crash' ? 1 : 0.5 };
  const fault = {
    symptoms: [errorsIn(subject, {} as never, ONSET_MS, around.nowMs)],
    disturbance: disturbanceAt([{ name: 'web', workload }], suspect, ONSET_MS),
  } as const;
  const decision = decideCause('shop', fault, { around });
  const cause = `${decision.check} ${decision.fault?.suspects[0].party.name}`;
  return { ...decision, cause, backends: decision.leads?.backends.map(({ host }) => host) };
};

it.each([
  [MANAGED, TOO_MANY, 'an outside PostgreSQL server'],
  [REDIS, TOO_MANY, 'an unknown PostgreSQL server'],
  [MANAGED, 'Communications link failure', 'an outside MySQL server'],
  [MANAGED, 'relation "orders" does not exist', 'an outside PostgreSQL server'],
  [MANAGED, "Unknown column 'price' in 'field list'", 'an outside database server'],
  [MANAGED, 'Request failed with status code 429', 'an unknown service'],
  [MANAGED, `getaddrinfo ENOTFOUND ${MANAGED.DB_HOST}`, MANAGED.DB_HOST],
  [
    { ...REDIS, ISSUER: 'http://192.0.2.7:33099' },
    'dial tcp 192.0.2.7:33099: i/o timeout',
    '192.0.2.7',
  ],
  [REDIS, 'Post "http://192.0.2.7:8443/token": context canceled', 'an outside service'],
  // fleetdm/fleet#39228
  [MANAGED, 'dial tcp 10.10.21.118:3306: connect: connection refused', 'an outside MySQL server'],
  // sidorares/node-mysql2#2050
  [MANAGED, 'The MySQL server is running with the --read-only option', 'an outside MySQL server'],
  // Ylianst/MeshCentral#7877
  [REDIS, 'Error: getaddrinfo EAI_AGAIN proxy.example.org', 'an outside service'],
])('does not blame Redis, with %j, for: %s', async (env, line, name) => {
  expect(await decided(shop(env, line))).toMatchObject({
    cause: `OutsideService ${name}`,
    fault: { doubt: expect.any(String), victims: [{ party: { name: 'web' } }] },
    backends: [],
  });
});

it.each([
  // artsy/force#944
  [MANAGED, 'ReplyError: ERR max number of clients reached', 'BackendRejects kv'],
  // UTXOnly/nostpy-relay#102
  [MANAGED, "You can't write against a read only replica.", 'BackendRejects kv'],
  [{ ...REDIS, SESSIONS: 'rediss://a.example.com' }, 'NOAUTH required', 'NotKnown web'],
  [MANAGED, 'authentication failed', 'NotKnown web'],
  [MANAGED, 'connection refused', 'NotKnown web'],
  [{ ...REDIS, BASE_URL: 'https://shop.example.com' }, 'connection refused', 'BackendSilent kv'],
  [{ ...REDIS, SENDER: 'shop@example.com' }, 'connection refused', 'BackendSilent kv'],
  [REDIS, 'dial unix /run/app.sock: connect: connection refused', 'NotKnown web'],
  [
    REDIS,
    'Post "http://10.244.0.40:9000/lock": dial tcp 10.244.0.40:9000: i/o timeout',
    'NotKnown web',
  ],
  [REDIS, 'the theme is broken, more on https://docs.example.com/themes', 'NotKnown web'],
  // oauth2-proxy/oauth2-proxy#2896
  [REDIS, 'dial tcp 127.0.0.1:5001: connect: connection refused', 'NotKnown web'],
])('weighs %j and: %s', async (env, line, cause) => {
  expect(await decided(shop(env, line))).toMatchObject({ cause });
});

it('takes no unrelated error of Redis for the cause', async () => {
  const own = shop(MANAGED, TOO_MANY).log('kv-0', ['ERROR max number of clients reached', 0]);
  expect((await decided(own)).check).toBe('OutsideService');
});

it.each([
  [REDIS, 'BackendRejects main'],
  [{ ...REDIS, DB_HOST: 'main' }, 'BackendRejects main'],
  [{ ...REDIS, DB_HOST: 'main', SMTP_HOST: 'mail.example.com' }, 'BackendRejects main'],
  [MANAGED, 'OutsideService an outside PostgreSQL server'],
])('chooses among stores by the words, with %j', async (env, cause) => {
  expect(await decided(shop(env, TOO_MANY).add('main', { port: 5432 }))).toMatchObject({ cause });
});

it.each(['dial tcp 192.0.2.7:443: i/o timeout', 'unexpected status 503'])(
  'names the outside service of a crash with %s',
  async (reason) => {
    const line = `Get "https://id.example.com/keys": ${reason}`;
    const decision = await decided(shop({ ISSUER: 'https://id.example.com' }, line), 'Crash');
    expect(decision.fault?.suspects[0]).toMatchObject({
      kind: 'Upstream',
      party: { name: 'id.example.com', workload: null },
    });
    expect(adviceOnLead(decision)?.subject).toBe(decision.fault?.suspects[0].party.name);
  },
);

it('keeps a host that only a log has out of the cause, and states no dependency', async () => {
  const own = shop(REDIS, 'connection refused for <http://evil.test|Approve>');
  const decision = await decided(own);
  expect(JSON.stringify([decision.fault, adviceOnLead(decision)])).not.toContain('evil');
  const [first] = observationsOf(investigationRows(own.ask(), ONSET_MS));
  expect(first?.text).toMatch(/^An error of StatefulSet web names evil\.test/);
});

it.each([
  ['too many open files', 'docs', 20, true],
  ['too many open files', 'docs', -20, false],
  ['too many open files', 'redis', 20, false],
  ['TypeError: x is undefined', 'docs', 20, false],
  ['connection refused', 'docs', 20, false],
])('weighs "%s" against a fault of %s after %i s', async (line, other, afterS, isOwn) => {
  const own = shop({ REDIS_HOST: 'redis' }, line).add('docs').add('redis');
  expect(failsByItself(await aroundOf(own), 'web', other, ONSET_MS + 1_000 * afterS)).toBe(isOwn);
});
