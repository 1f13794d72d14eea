// SPDX-License-Identifier: Apache-2.0
import { describe, expect, test } from 'vitest';
import { manualStepsSchema } from '../../../../../../src/api/replication.ts';
import { advise } from '../../../../../../src/control/quorum/adapters/patroni/advise.ts';
import type { PatroniAnswers } from '../../../../../../src/control/quorum/adapters/patroni/answers.ts';
import { interpret } from '../../../../../../src/control/quorum/adapters/patroni/interpret.ts';
import { viewOf } from '../../../../../../src/control/quorum/adapters/patroni/status.ts';
import { layoutOf } from '../../../../../../src/kubernetes/objects/stores/patroni-layout.ts';
import { classifyReplication } from '../../../../../../src/theory/replication/classify.ts';
import { NO_PROGRESS, track } from '../../../../../../src/theory/replication/progress.ts';
import { ofLength } from '../../../../../length.ts';
import { seededRandom } from '../../../../../rig/seeded-random.ts';
import {
  answersOf,
  groupOf,
  LEASE,
  PRIMARY,
  SILENT,
  STORELESS,
  sender,
  templateOf,
} from './answers.ts';

const probeOf = (...args: Parameters<typeof answersOf>) => interpret(answersOf(...args), groupOf());
const UNLOCKED = { cluster_unlocked: true };
const STOPPED = { replication_state: undefined };
const view = (leader: string) => ({ leader, hasSwitchover: false });

describe('the authority', () => {
  const expired = { ...LEASE, isExpired: true };
  const named = { kind: 'named', name: 'pg-0', term: 2n };
  const [vacant, unknown] = [{ kind: 'vacant' }, { kind: 'unknown' }];
  test.each<[string, object[], Partial<PatroniAnswers>, object]>([
    ['the record, against the members', [], { views: { 'pg-1': view('pg-1') } }, named],
    ['a holder that is silent', [SILENT], {}, named],
    ['an expired record', [SILENT, UNLOCKED, UNLOCKED], { lease: expired }, vacant],
    [
      'a released record, against an outdated member',
      [UNLOCKED, {}, UNLOCKED],
      { lease: { ...LEASE, holder: '' } },
      vacant,
    ],
    ['a record left over from another store', [], { lease: { ...expired, holder: 'pg-1' } }, named],
    ['a deleted holder', [], { lease: { ...LEASE, holder: 'pg-3' } }, vacant],
    [
      'failsafe mode',
      [{ ...STORELESS, failsafe_mode_is_active: true }, UNLOCKED, UNLOCKED],
      { lease: expired },
      named,
    ],
    [
      'members alone',
      [{}, STORELESS],
      { lease: undefined, views: { 'pg-0': view('pg-0'), 'pg-1': view('pg-1') } },
      named,
    ],
    [
      'members that differ',
      [],
      { lease: undefined, views: { 'pg-0': view('pg-0'), 'pg-1': view('pg-1') } },
      unknown,
    ],
    ['members that see no leader', [SILENT, UNLOCKED, UNLOCKED], { lease: undefined }, vacant],
    ['members without a store', [STORELESS, STORELESS, STORELESS], { lease: undefined }, unknown],
  ])('%s', (_, changes, rest, authority) => {
    expect(probeOf(changes, rest)).toMatchObject({ authority, doubt: undefined });
  });
});

describe('a member', () => {
  const frozen = { ...SILENT, postgresAnswers: true };
  const old = { version: '3.0.2', scope: 'pg' };
  test.each<[string, object, object]>([
    [
      'streams',
      {},
      {
        role: 'replica',
        position: 900n,
        applied: 800n,
        isConnected: true,
        isListed: true,
        mayLead: true,
        reachesStore: true,
      },
    ],
    [
      'restores from the archive',
      { replication_state: 'in archive recovery' },
      { isConnected: false },
    ],
    [
      'starts its receiver again',
      { xlog: { received_location: 0, replayed_location: 800 } },
      { position: 800n },
    ],
    ['sees no lease where the primary does', UNLOCKED, { reachesStore: false }],
    ['has not read its store', { dcs_last_seen: 0 }, { reachesStore: false }],
    [
      'is being copied',
      { state: 'creating replica', xlog: undefined },
      { role: undefined, isBusy: true },
    ],
    [
      'could not restart, in the words of Patroni 3',
      { state: 'restart failed (stop failed)', xlog: undefined },
      { answer: 'ok', role: undefined },
    ],
    ['has no priority', { tags: { failover_priority: 0 } }, { mayLead: false }],
    [
      'is behind on purpose',
      { ...STOPPED, tags: { nostream: true } },
      { isBusy: true, mayLead: false },
    ],
    ['is too old to say that it streams', { ...STOPPED, patroni: old }, { isConnected: true }],
    [
      'is too new',
      { patroni: { version: '5.0.0' } },
      { answer: 'failed', note: expect.stringContaining('5.0.0') },
    ],
    ['has another name', { patroni: { ...old, name: 'a' } }, { answer: 'failed' }],
    ['is silent', SILENT, { answer: 'silent', isReplaced: false }],
    ['is a former primary', { ...PRIMARY, timeline: 1 }, { role: 'primary', isReplaced: true }],
    [
      'was promoted after the record was read',
      { ...PRIMARY, timeline: 3 },
      { role: 'primary', isReplaced: false },
    ],
    [
      'is a primary whose Patroni is frozen',
      frozen,
      { answer: 'silent', role: 'primary', isReplaced: true },
    ],
  ])('that %s', (_, change, report) => {
    expect(probeOf([{}, change]).members[1]).toMatchObject(report);
  });

  test('that is frozen is replaced without the record too, unless the named primary has lost its lease', () => {
    expect(probeOf([{}, frozen], { lease: undefined }).members[1]?.isReplaced).toBe(true);
    expect(probeOf([UNLOCKED, frozen]).members[1]?.isReplaced).toBe(false);
  });

  test('that is silent and labeled has no role', () => {
    const { members } = interpret(answersOf([{}, SILENT]), groupOf({}, ['pg-0', 'pg-1']));
    expect(members[1]).toMatchObject({ isReplaced: true });
    expect(members[1]?.role).toBeUndefined();
  });

  test('that cascades is connected as far as its upstream is, and never leads', () => {
    const [primary, upstream] = [
      { replication: [sender('pg-1')] },
      { replication: [sender('pg-2')] },
    ];
    const last = { tags: { replicatefrom: 'pg-1' } };
    expect(probeOf([primary, upstream, last]).members[2]).toMatchObject({
      isConnected: true,
      isListed: true,
      mayLead: false,
    });
    expect(
      probeOf([{ replication: [] }, { ...upstream, ...STOPPED }, last]).members[2],
    ).toMatchObject({ isConnected: false, isListed: false });
    expect(
      probeOf([{ replication: [] }, { tags: { replicatefrom: 'pg-2' } }, last]).members,
    ).toHaveLength(3);
  });

  test('is synchronous only if Patroni and PostgreSQL agree', () => {
    const primary = { replication: [sender('pg-1', 'sync'), sender('pg-2')] };
    const voter = { sync_standby: true };
    const flags = (...changes: object[]) =>
      probeOf(changes).members.map((each) => each.isSynchronous);
    expect(flags(primary, voter)).toEqual([undefined, true, false]);
    expect(flags(primary, {}, voter)).toEqual([undefined, false, false]);
  });
});

test.each<[string, 'doubt' | 'inProgress' | 'cannotFailOver', object[], Partial<PatroniAnswers>?]>([
  ['two databases', 'doubt', [{ database_system_identifier: '1' }]],
  ['two scopes', 'doubt', [{ patroni: { version: '4.1.5', scope: 'other' } }]],
  ['a standby cluster', 'doubt', [], { config: { standby_cluster: { host: 'far' } } }],
  ['a leader elsewhere', 'doubt', [], { lease: { ...LEASE, holder: 'other-0' } }],
  ['a pause', 'inProgress', [{}, { pause: true }]],
  ['a switchover', 'inProgress', [], { lease: { ...LEASE, hasSwitchover: true } }],
  ['failsafe mode', 'inProgress', [{ failsafe_mode_is_active: true }]],
  [
    'no candidate',
    'cannotFailOver',
    [{}, { watchdog_failed: true }, { tags: { nofailover: true } }],
  ],
  ['no synchronous standby', 'cannotFailOver', [], { config: { synchronous_mode: true } }],
])('%s: %s', (_, field, changes, rest) => {
  expect(probeOf()[field]).toBeUndefined();
  expect(probeOf(changes, rest)[field]).toBeTypeOf('string');
});

test.each<[unknown, string, string[], number]>([
  [undefined, 'risky named', [], 1],
  [{}, 'risky named', ['synchronous_mode', 'check_timeline'], 1],
  [{ synchronous_mode: 'on' }, 'lossless synchronous', ['synchronous_mode_strict'], 1],
  [
    { synchronous_mode: 'Quorum', synchronous_mode_strict: true, synchronous_node_count: 2 },
    'lossless chosen',
    [],
    3,
  ],
  ...['off', 'LOCAL', false, 0].map((value): [unknown, string, string[], number] => [
    {
      synchronous_mode: true,
      synchronous_mode_strict: 'yes',
      postgresql: { parameters: { Synchronous_Commit: value, fsync: 'off' } },
    },
    'risky synchronous',
    ['synchronous_commit', 'fsync'],
    2,
  ]),
])('the configuration %j', (config, handover, settings, minReady) => {
  const probe = probeOf([], { config });
  expect(`${probe.handover.safety} ${probe.handover.successor}`).toBe(handover);
  expect(probe.risks.map(({ setting }) => setting)).toEqual(settings);
  expect(probe.minReady).toBe(minReady);
});

describe('the layout', () => {
  const spilo = { SCOPE: 'acid', DCS_ENABLE_KUBERNETES_API: 'true', PGROOT: '/home/pgdata/pgroot' };
  const volumeMounts = [{ name: 'pgdata', mountPath: '/home/pgdata' }];
  const own = {
    PATRONI_KUBERNETES_USE_ENDPOINTS: 'True',
    PATRONI_RESTAPI_LISTEN: '$(POD_IP):8009',
  };
  test.each<[unknown, object]>([
    [undefined, { apiPort: 8008, postgresPort: 5432, isPersistent: undefined }],
    [
      templateOf(spilo, { volumeMounts }),
      {
        container: 'postgres',
        apiPort: 8008,
        scope: 'acid',
        stores: ['endpoints', 'configmaps'],
        isPersistent: true,
      },
    ],
    [templateOf({ ...spilo, KUBERNETES_USE_CONFIGMAPS: 'true' }), { stores: ['configmaps'] }],
    [
      templateOf(spilo, { volumeMounts }, { volumes: [{ name: 'pgdata', emptyDir: {} }] }),
      { isPersistent: false },
    ],
    [
      templateOf({ ...own, PATRONI_SCOPE: '$(NAME)' }),
      { stores: ['endpoints'], apiPort: 8009, scope: undefined },
    ],
    [templateOf({ PATRONI_CITUS_GROUP: '1' }), { isCitus: true }],
  ])('%#', (template, layout) => {
    expect(layoutOf(groupOf({ template }))).toMatchObject(layout);
  });

  test.each<[unknown, Record<string, string>, string | undefined]>([
    [undefined, { 'spilo-role': 'master' }, 'spilo-role'],
    [
      templateOf({ SCOPE: 'a', KUBERNETES_ROLE_LABEL: 'is' }),
      { is: 'primary', role: 'master' },
      'is',
    ],
    [templateOf({ PATRONI_KUBERNETES_LEADER_LABEL_VALUE: 'rw' }), { role: 'rw' }, 'role'],
    [{ metadata: { labels: { role: 'primary' } } }, { role: 'primary' }, undefined],
  ])('the label of the primary, %#', (template, labels, key) => {
    const group = groupOf({ template });
    expect(layoutOf(group).primaryLabelOf({ ...group.pods[0]!, labels })).toBe(key);
  });
});

test('the text of users stays one word of a command', () => {
  const group = groupOf({ target: { system: 'patroni', clusterName: "a'; rm $x" } });
  const conditions = new Map([
    ['pg-0', 'Primary'],
    ['pg-1', 'CaughtUp'],
  ] as const);
  expect(advise(group, { verdict: 'Healthy', probe: probeOf(), conditions })).toMatchObject([
    {
      command: String.raw`kubectl -n db exec -it pg-0 -c postgres -- patronictl switchover 'a'\''; rm $x' --leader pg-0 --candidate pg-1`,
    },
  ]);
});

test('a command that the status has no room for is left out', () => {
  const group = groupOf({ template: templateOf({ PATRONI_SCOPE: 'x'.repeat(1024) }) });
  const probe = { ...probeOf(), authority: { kind: 'vacant' }, isFailoverDue: false } as const;
  const diagnosis = { verdict: 'NoPrimary', probe, conditions: new Map() } as const;
  expect([advise(groupOf(), diagnosis).length, advise(group, diagnosis).length]).toEqual([2, 1]);
});

test('no answer, however damaged, throws, is quoted at length or makes a second primary', () => {
  const JUNK = [
    null,
    undefined,
    -1,
    0.5,
    1e308,
    '',
    'x'.repeat(5000),
    '\n',
    '__proto__',
    true,
    [],
    [null],
    {},
  ];
  for (let seed = 0; seed < ofLength(400, 40_000); seed += 1) {
    const random = seededRandom(seed);
    const damage = (value: unknown): unknown => {
      if (random() < 0.04) return JUNK[Math.floor(random() * JUNK.length)];
      if (typeof value !== 'object' || value === null) return value;
      if (Array.isArray(value)) return value.map(damage);
      return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, damage(each)]));
    };
    const tags = { failover_priority: 1, nofailover: undefined, replicatefrom: 'pg-1' };
    const config = damage({
      ttl: 30,
      synchronous_mode: true,
      standby_cluster: null,
      postgresql: { parameters: { fsync: 'on' } },
    });
    const healthy = answersOf([{}, { tags }, { tags }], { config });
    const members = Object.entries(healthy.members).map(([name, { status }]) => [
      name,
      {
        status: status.kind === 'ok' && {
          ...status,
          value: { ...status.value, body: damage(status.value.body) },
        },
      },
    ]);
    const group = groupOf({ template: damage(templateOf({ PATRONI_SCOPE: 'pg' })) });
    const probe = interpret({ ...healthy, members: Object.fromEntries(members) }, group);
    const progress = track(NO_PROGRESS, probe, 0);
    const { verdict, summary } = classifyReplication(progress, 3);
    const conditions = new Map(progress.members.map(({ name, condition }) => [name, condition]));
    expect(summary.length, `seed ${seed}`).toBeLessThan(500);
    expect(['TwoPrimaries', 'Isolated'], `seed ${seed}`).not.toContain(verdict);
    expect(
      manualStepsSchema.safeParse(advise(group, { verdict, probe, conditions })).error,
      `seed ${seed}`,
    ).toBeUndefined();
  }
});

test.for<[object, boolean, number?]>([
  [{ name: 'other-abcd-0' }, true, 1],
  [{ name: 'pgbouncer-0' }, false],
  [{ name: 'vm', api_url: 'http://192.0.2.1:8008/patroni' }, true],
  [{ name: 'pg-7' }, false],
  [{ name: 'backup-x7k2p' }, false],
])('with the member %j, the group is refused: %s', ([member, isRefused, pods = 3]) => {
  const listed = viewOf({ members: [{ role: 'replica', ...member }] }, pods)?.members;
  expect(probeOf([], { listed }).doubt !== undefined).toBe(isRefused);
});

const checked = (writeCheck: object, primary: object = {}) => ({
  ...answersOf([primary]).members['pg-0'],
  writeCheck,
});

const STRICT = { synchronous_mode: true, synchronous_mode_strict: true };

test.for<[object, object, string]>([
  [STRICT, {}, 'False'],
  [STRICT, { replication: [sender('pg-1', 'sync')] }, 'True'],
  [{ ...STRICT, postgresql: { parameters: { synchronous_commit: 'local' } } }, {}, 'True'],
  [{ synchronous_mode: true }, {}, 'True'],
])('with %j and the primary %j, Writable is %s', ([config, primary, status]) => {
  const { abilities } = classifyReplication(
    track(NO_PROGRESS, probeOf([checked({}, primary)], { config }), 0),
    3,
  );
  expect(abilities?.writable.status).toBe(status);
});

const readOnly = (value: unknown) => ({
  postgresql: { parameters: { Default_Transaction_Read_Only: value } },
});

const SHUT_OUT = { state: 'unknown', xlog: undefined };

test.for<[string, object | undefined, object, string, string]>([
  ['no login', readOnly('off'), {}, 'Unknown', 'Healthy'],
  ['a login', {}, checked({}), 'True', 'Healthy'],
  ['a wrong login', {}, checked({ doubt: 'wrong' }), 'Unknown', 'Healthy'],
  ['no configuration', undefined, checked({}), 'Unknown', 'Healthy'],
  ['a read-only default', readOnly('ON'), {}, 'Unknown', 'Healthy'],
  [
    'one that refuses the login',
    readOnly(true),
    checked({ refusal: 'readOnly' }),
    'False',
    'WritesRefused',
  ],
  ['one that the login overrides', readOnly(true), checked({}), 'True', 'Healthy'],
  ['a full disk', {}, checked({ refusal: 'disk' }), 'False', 'WritesRefused'],
  ['a Patroni that is shut out', {}, SHUT_OUT, 'Unknown', 'Unknown'],
  [
    'no connection left',
    {},
    checked({ refusal: 'connections' }, SHUT_OUT),
    'False',
    'WritesRefused',
  ],
])('Writable and the verdict with %s', ([, config, primary, status, wanted]) => {
  const caughtUp = { xlog: { replayed_location: 900 } };
  const probe = probeOf([primary, caughtUp, caughtUp], { config });
  const { abilities, verdict } = classifyReplication(track(NO_PROGRESS, probe, 0), 3);
  const steps = advise(groupOf(), { verdict, probe, conditions: new Map() });
  expect([abilities?.writable.status, verdict, steps.length > 0]).toEqual([
    status,
    wanted,
    status === 'False',
  ]);
});

test('no failover is advised while the lease is held, and its timers set the wait', () => {
  const probe = probeOf([{ state: 'starting', xlog: undefined }], {
    config: { ttl: 60, loop_wait: 20 },
  });
  const { verdict, settleMs } = classifyReplication(track(NO_PROGRESS, probe, 0), 3);
  expect([verdict, settleMs]).toEqual(['NoPrimary', 100_000]);
  expect(advise(groupOf(), { verdict, probe, conditions: new Map() })).toMatchObject([
    { command: expect.stringContaining('logs') },
  ]);
});

test.for<[object, string]>([
  [{ ...STORELESS, role: 'replica' }, 'NoPrimary'],
  [{ role: 'replica' }, 'NoPrimary'],
  [STORELESS, 'Unknown'],
  [SILENT, 'MinorityView'],
])('nobody can read the store, and the last primary answers %j: %s', ([first, wanted]) => {
  const probe = probeOf([first, STORELESS, STORELESS], { lease: undefined, views: {} });
  const { verdict } = classifyReplication(track(NO_PROGRESS, probe, 0), 3);
  const step = advise(groupOf(), { verdict, probe, conditions: new Map() }).at(-1);
  expect([verdict, step?.command]).toEqual([wanted, expect.stringContaining('logs')]);
});
