// SPDX-License-Identifier: Apache-2.0
import { expect, test } from 'vitest';
import { patroniAdapter } from '../../../../../../src/control/quorum/adapters/patroni/adapter.ts';
import type { PatroniAnswers } from '../../../../../../src/control/quorum/adapters/patroni/answers.ts';
import { interpret } from '../../../../../../src/control/quorum/adapters/patroni/interpret.ts';
import { answersOf, groupOf, PRIMARY, sender } from './answers.ts';

const NEVER = new AbortController().signal;
const withClients = (...clients: object[]) =>
  answersOf([{ replication: [...PRIMARY.replication, ...clients] }]);

const adapterOn = (...answers: PatroniAnswers[]) =>
  patroniAdapter({
    readAnswers: async () => answers.shift() ?? answersOf(),
    post: async () => ({ kind: 'ok' }),
    close: () => undefined,
  });

test.each([
  ['a consumer', withClients(sender('Debezium Streaming')), 'Debezium Streaming'],
  ['a client without a name', withClients({ client_addr: '203.0.113.9' }), '203.0.113.9'],
  ["a standby elsewhere with a member's name", withClients(sender('pg-1')), 'pg-1'],
  ["one with the primary's name", withClients(sender('pg-0')), 'pg-0'],
  ['a backup', withClients({ ...sender('barman'), state: 'backup' }), 'barman'],
  ['a consumer on a replica', answersOf([{}, { replication: [sender('cdc')] }]), 'cdc'],
  ['a name with control characters', withClients(sender('a\n`b')), 'a??b'],
  ['many', withClients(...[...'edcba'].map((name) => sender(name))), '3 more'],
])('names %s', (_, answers, named) => {
  expect(interpret(answers, groupOf()).members[0]?.atStake).toContain(named);
});

test.each([
  ['cdc', [true, true, false]],
  ['pg_basebackup', [true, false, false]],
  ['pg-3', [true, false, false]],
])('how long %s counts after it has disconnected', async (name, expected) => {
  const adapter = adapterOn(withClients(sender(name)));
  const counts = async (nowMs: number) =>
    (await adapter.observe(groupOf({ nowMs }), NEVER)).members[0]?.atStake !== undefined;
  expect([await counts(0), await counts(299_000), await counts(300_000)]).toEqual(expected);
});

test.each([
  ['before', withClients(sender('cdc')), 'ok'],
  ['after', answersOf(), 'refused'],
])('a switchover with a client that connected %s the decision', async (_, decided, kind) => {
  const adapter = adapterOn(decided, withClients(sender('cdc')));
  await adapter.observe(groupOf(), NEVER);
  const move = { from: 'pg-0', to: 'pg-1', term: 2n };
  expect(await adapter.moveLeader(groupOf(), move, NEVER)).toMatchObject({ kind });
});

test.each([
  [{}, ['primary_stop_timeout', 'slots']],
  [{ master_stop_timeout: '20', slots: null }, ['slots']],
  [{ primary_stop_timeout: 20, slots: { cdc: { type: 'logical' } }, pause: true }, ['pause']],
])('the risks with a client and %j', (settings, expected) => {
  const config = { synchronous_mode: true, synchronous_mode_strict: true, ...settings };
  const { risks } = interpret({ ...withClients(sender('cdc')), config }, groupOf());
  expect(risks.map(({ setting }) => setting)).toEqual(expected);
});

test.each([
  [['cdc'], 'logical', true],
  [[], 'logical', false],
  ['unknown', 'logical', true],
  ['unknown', 'replica', false],
] as const)(
  'with the slots %j at risk and wal_level %s, a switchover asks: %s',
  (slotsAtRisk, wal_level, asks) => {
    const answers = answersOf();
    const members = {
      ...answers.members,
      'pg-0': { ...answers.members['pg-0']!, writeCheck: { slotsAtRisk } },
    };
    const config = { postgresql: { parameters: { wal_level } } };
    const [primary] = interpret({ ...answers, members, config }, groupOf()).members;
    expect(primary?.atStake !== undefined).toBe(asks);
  },
);
