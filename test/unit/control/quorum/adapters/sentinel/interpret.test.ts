// SPDX-License-Identifier: Apache-2.0
// Recorded answers, changed into states that the lab did not produce.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type {
  Sentinel,
  Server,
} from '../../../../../../src/control/quorum/adapters/sentinel/answers.ts';
import { coordinatorOf } from '../../../../../../src/control/quorum/adapters/sentinel/coordinator.ts';
import { withPrimary } from '../../../../../../src/control/quorum/adapters/sentinel/data-loss.ts';
import { interpret } from '../../../../../../src/control/quorum/adapters/sentinel/interpret.ts';
import { membersOf } from '../../../../../../src/control/quorum/adapters/sentinel/members.ts';
import { type Frame, recording } from '../../../../../fixtures/sentinel/recordings.ts';
import { ofLength } from '../../../../../length.ts';

const SILENT = { kind: 'silent', reason: 'no answer in time' } as const;

const duringFault = (name: string): Frame => {
  const { frameAt, secondsOf } = recording(name);
  return frameAt(secondsOf('healed')[0]! - 5);
};
/** db-0 was replaced during a partition. */
const SPLIT = duringFault('redis-s2');
/** Each member announces a Service. */
const HEALTHY = recording('redis-s4').frameAt(5);

/** A copy whose parts can be changed. */
const copyOf = (frame: Frame) => {
  const answers = structuredClone(frame.answers);
  const servers = answers.map(({ server }) => (server as { value: Server }).value);
  const sentinels = answers.map(({ sentinel }) => (sentinel as { value: Sentinel }).value);
  return {
    answers,
    servers,
    sentinels,
    views: sentinels.map(({ view }) => view!),
    primary: servers.findLast(({ role }) => role === 'primary')!,
    silence: (at: number, ...processes: readonly ('server' | 'sentinel')[]) => {
      for (const process of processes) Object.assign(answers[at]!, { [process]: SILENT });
    },
    probe: () => interpret(answers, frame),
  };
};

type Change = (copy: ReturnType<typeof copyOf>) => unknown;

const promoteAgain: Change = ({ servers, primary }) => {
  Object.assign(servers[0]!, { history: 'new', parent: { history: primary.history, end: '9' } });
};

test.for<[string, boolean, Change]>([
  ['nothing else is wrong', true, () => {}],
  ['its Sentinel is silent', true, ({ silence }) => silence(0, 'sentinel')],
  ['it restarted from a copy of the primary', true, promoteAgain],
  [
    'a silent Sentinel may have promoted it',
    false,
    (copy) => [promoteAgain(copy), copy.silence(0, 'sentinel')],
  ],
  [
    'its Sentinel has a newer epoch',
    false,
    ({ views }) => Object.assign(views[0]!, { epoch: '99' }),
  ],
  [
    'a Sentinel is promoting a replica',
    false,
    ({ views }) => Object.assign(views[1]!, { failoverState: 'wait_promotion' }),
  ],
  ['only one of the majority answers', false, ({ silence }) => silence(1, 'sentinel')],
  [
    'the named primary is down',
    false,
    ({ views }) => views.map(({ primary }) => primary.flags.push('s_down')),
  ],
  [
    'the named primary has just restarted',
    false,
    ({ primary }) => Object.assign(primary, { runId: 'new' }),
  ],
  [
    'the named primary is a replica',
    false,
    ({ primary }) => Object.assign(primary, { role: 'replica' }),
  ],
])('a second primary, when %s: replaced is %s', ([, isReplaced, change]) => {
  const copy = copyOf(SPLIT);
  change(copy);
  expect(copy.probe().members[0]?.isReplaced).toBe(isReplaced);
});

const UNRELATED = { history: 'other' };

test.for<[string, boolean, Partial<Server>, [own: string, others: string]]>([
  ['a failover continued its history', false, { keys: 900, uptimeSeconds: 900 }, ['0', '1']],
  ['it started after a failover', false, UNRELATED, ['0', '1']],
  ['it is empty', false, { ...UNRELATED, keys: 0 }, ['0', '0']],
  ['it is still loading', true, { ...UNRELATED, keys: 0, isLoading: true }, ['0', '1']],
  ['the others started empty', true, UNRELATED, ['0', '0']],
  ['the others started from an old snapshot', true, {}, ['0', '0']],
  ['both sides have the same epoch', true, UNRELATED, ['2', '2']],
  [
    'the others started later and failed over',
    true,
    { ...UNRELATED, uptimeSeconds: 900 },
    ['0', '1'],
  ],
  ['it restarted with far more keys', true, { ...UNRELATED, keys: 900 }, ['0', '1']],
])('a second primary, when %s: its data is at stake is %s', ([, isAtStake, fields, epochs]) => {
  const { servers, primary, views, probe } = copyOf(SPLIT);
  Object.assign(primary, { keys: 10, uptimeSeconds: 60 });
  Object.assign(servers[0]!, { keys: 12, uptimeSeconds: 30 }, fields);
  for (const [at, view] of views.entries()) view.epoch = epochs[at === 0 ? 0 : 1];
  expect(probe().members[0]).toMatchObject({
    isReplaced: true,
    atStake: isAtStake ? expect.any(String) : undefined,
  });
});

const OUTSIDE = { host: '203.0.113.9', isOnline: true };
const commands =
  (found: object): Change =>
  ({ answers }) =>
    Object.assign(answers[2]!, { commands: { runId: '', unknown: [], denied: [], ...found } });
const tilted =
  (seconds: number, ...pods: number[]): Change =>
  ({ answers }) =>
    pods.map((at) => Object.assign(answers[at]!, { tilt: { fromMs: 0, toMs: seconds * 1_000 } }));

test.for<[string, string, Change]>([
  ['an outside replica', OUTSIDE.host, ({ primary }) => primary.listed.push(OUTSIDE)],
  ['one behind a member', OUTSIDE.host, ({ servers }) => servers[1]!.listed.push(OUTSIDE)],
  [
    "one at a member's address",
    'outside',
    ({ primary }) => primary.listed.push(primary.listed[0]!),
  ],
  [
    'one that only a Sentinel knows',
    OUTSIDE.host,
    ({ views: [view] }) => view!.replicas.push({ ...view!.replicas[0]!, ...OUTSIDE, runId: 'x' }),
  ],
  ['a command that one server lacks', 'SLAVEOF', commands({ unknown: ['SLAVEOF'] })],
  ['a denied command', 'FAILOVER', commands({ denied: ['FAILOVER'] })],
  ['an unfinished check', 'checked', commands({ denied: null })],
  ['lasting TILT', 'TILT', tilted(60, 1, 2)],
])('a handover does not account for %s', ([, named, change]) => {
  const copy = copyOf(HEALTHY);
  commands({})(copy);
  expect(copy.probe().members[0]?.atStake).toBeUndefined();
  change(copy);
  expect(copy.probe().members[0]?.atStake).toContain(named);
});

test.for<[string, boolean, Change]>([
  ['all, after one stall', true, tilted(30, 0, 1, 2)],
  ['the one beside the primary', true, tilted(60, 0)],
  ['one that the quorum needs', false, tilted(60, 2)],
])('Sentinels in TILT mode, %s: a failover is possible is %s', ([, isPossible, change]) => {
  const copy = copyOf(HEALTHY);
  change(copy);
  expect(copy.probe().cannotFailOver === undefined).toBe(isPossible);
});

test('a replica on the side of a replaced primary has no position', () => {
  const { servers, views, probe } = copyOf(SPLIT);
  const at = servers.findIndex(({ role }) => role === 'replica');
  const { history, offset } = servers[0]!;
  Object.assign(servers[at]!, { history, offset, follows: views[0]!.primary.host });
  expect(probe().members[at]).toMatchObject({ position: undefined, isConnected: false });
});

test('members that announce Services are identified, even one that does not answer', () => {
  const { silence, probe } = copyOf(HEALTHY);
  expect(probe().members[1]).toMatchObject({ isConnected: true, isListed: true });
  silence(0, 'server', 'sentinel');
  expect(probe().authority).toMatchObject({ kind: 'named', name: 'db-0' });
  expect(probe().members[1]).toMatchObject({ isConnected: true, reaches: ['db-0', 'db-2'] });
});

const everyReplica =
  (fields: object): Change =>
  ({ views }) =>
    views.flatMap(({ replicas }) => replicas).map((each) => Object.assign(each, fields));

test.for<[string, Change]>([
  [
    'the quorum needs every Sentinel',
    ({ views }) => views.map((view) => Object.assign(view, { quorum: 3 })),
  ],
  ['no replica may be promoted', everyReplica({ priority: 0 })],
  ['the replicas are too old', everyReplica({ linkDownMs: 1e7 })],
])('a failover is impossible if %s, and attempts do not count', ([, change]) => {
  const copy = copyOf(HEALTHY);
  Object.assign(copy.views[1]!, { failoverState: 'wait_start' });
  expect(copy.probe()).toMatchObject({ cannotFailOver: undefined, inProgress: expect.any(String) });
  change(copy);
  copy.views[1]!.peers.find(({ runId }) => runId === copy.sentinels[0]!.id)!.silentMs = 9_000;
  expect(copy.probe()).toMatchObject({ cannotFailOver: expect.any(String), inProgress: undefined });
});

/** Has each Sentinel remember so many others that are gone. */
const remembering = (dead: readonly number[]) => {
  const copy = copyOf(HEALTHY);
  commands({})(copy);
  for (const [at, { peers }] of copy.views.entries())
    for (let each = 0; each < dead[at]!; each += 1)
      peers.push({ ...peers[0]!, host: `192.0.2.${each}`, runId: `gone${each}`, silentMs: 1e6 });
  return copy;
};
const electionRisk = ({ risks }: ReturnType<typeof interpret>) =>
  risks.find(({ setting }) => ['known-sentinel', 'quorum'].includes(setting));

test('a failover is in doubt if any surviving Sentinel cannot win, and impossible if none can', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(3), { minLength: 3, maxLength: 3 }), (dead) => {
      const probe = remembering(dead).probe();
      // db-0 is the primary, and the two votes that are left are a majority only of three.
      const losers = dead.slice(1).filter((each) => each > 0).length;
      expect([
        electionRisk(probe)?.message.includes('SENTINEL RESET'),
        probe.failoverObstacle?.isCertain,
        probe.cannotFailOver !== undefined,
      ]).toEqual([...(losers > 0 ? [true, false] : [undefined, undefined]), losers === 2]);
    }),
    { seed: 1, examples: [[[0, 0, 0]], [[2, 0, 0]], [[1, 0, 2]]] },
  );
});

test('no reset is advised while the primary is down, or for a quorum that is too high', () => {
  const down = remembering([0, 0, 4]);
  for (const { primary } of down.views) primary.flags.push('s_down');
  expect(electionRisk(down.probe())).toBeUndefined();
  const strict = remembering([0, 0, 0]);
  Object.assign(strict.views[2]!, { quorum: 3 });
  expect(electionRisk(strict.probe())?.setting).toBe('quorum');
});

test.for(['redis-s4', 'valkey-s4', 'redis-s5', 'valkey-s5'])(
  'the hopeless attempts of %s are no failover in progress',
  (name) => {
    const { frameAt, secondsOf } = recording(name);
    for (let second = secondsOf('fault').at(-1)!; second < secondsOf('healed')[0]!; second += 1)
      expect(interpret(frameAt(second).answers, frameAt(second)).inProgress).toBeUndefined();
  },
);

test('a handover is lossless only if every server and Sentinel is known to be Valkey 9', () => {
  const safetyWith = (change: Change) => {
    const copy = copyOf(recording('valkey-s3').frameAt(5));
    change(copy);
    return copy.probe().handover.safety;
  };
  expect(safetyWith(() => {})).toBe('lossless');
  expect(safetyWith(({ sentinels }) => Object.assign(sentinels[2]!.program, { major: 8 }))).toBe(
    'manual',
  );
  expect(safetyWith(({ silence }) => silence(2, 'server'))).toBe('manual');
});

test('whatever the operator fails to hear, the newest primary is never replaced', async () => {
  const frames = ['valkey-s2', 'redis-s3'].flatMap((name) => {
    const { frames: all, frameAt, seconds } = recording(name);
    const last = frameAt(seconds);
    const { authority } = interpret(last.answers, last);
    return all.map((frame) => ({ frame, newest: authority.kind === 'named' && authority.name }));
  });
  await fc.assert(
    fc.property(fc.nat(frames.length - 1), fc.subarray([0, 1, 2, 3, 4, 5]), (at, unheard) => {
      const { frame, newest } = frames[at]!;
      const answers = frame.answers.map((each, pod) => ({
        ...each,
        ...(unheard.includes(pod) && { server: SILENT }),
        ...(unheard.includes(pod + 3) && { sentinel: SILENT }),
      }));
      const { members } = interpret(answers, frame);
      expect(members.find(({ name }) => name === newest)).not.toMatchObject({ isReplaced: true });
    }),
    { numRuns: ofLength(500, 20_000) },
  );
});

test.for([
  [0, true],
  [9_000, false],
] as const)('a further Sentinel, silent for %i ms, is refused: %s', ([silentMs, isRefused]) => {
  const { views, probe } = copyOf(HEALTHY);
  for (const { peers } of views)
    peers.push({ ...peers[0]!, host: '192.0.2.9', runId: 'other', silentMs });
  expect(probe().doubt !== undefined).toBe(isRefused);
});

test.for<[Partial<Server>, boolean]>([
  [{ memory: { isFull: true, policy: 'noeviction' } }, true],
  [{ memory: { isFull: true, policy: 'allkeys-lru' }, expiringKeys: 0 }, false],
  [{ memory: { isFull: true, policy: 'volatile-lru' }, expiringKeys: 0 }, true],
  [{ memory: { isFull: true, policy: 'volatile-lru' }, expiringKeys: 9 }, false],
  [{ hasAppendFailed: true }, true],
  [{ hasSnapshotFailed: true, hasSnapshots: true, stopsWithoutSnapshot: false }, false],
  [{ goodReplicas: 0, writeLimit: { replicas: 1, maxLagSeconds: 5 } }, true],
])('a primary with %j refuses writes: %s', ([change, refuses]) => {
  const { primary, probe } = copyOf(HEALTHY);
  Object.assign(primary, change);
  expect(probe().members.some(({ writeRefusal }) => writeRefusal)).toBe(refuses);
});

const EMPTY = { runId: 'second', history: 'new', keys: 0, expiringKeys: 0 };

test.for<[string, Partial<Server>[], boolean]>([
  ['returns empty', [EMPTY], true],
  ['returns empty and is filled at once', [{ ...EMPTY, keys: 100, hasLoadedNothing: true }], true],
  ['is flushed', [{ keys: 0, expiringKeys: 0 }], false],
  ['is still loading', [{ ...EMPTY, isLoading: true }], false],
  ['returns without the keys that expire', [{ ...EMPTY, keys: 10 }], false],
  ['is restored', [EMPTY, { runId: 'third' }], false],
  ['returned empty long ago', [EMPTY, EMPTY, EMPTY], false],
])('a primary that %s', ([, changes, isLost]) => {
  const first = { ...copyOf(HEALTHY).primary, parent: undefined, keys: 100, expiringKeys: 90 };
  let data = withPrimary({}, 'db-0', first, 0);
  for (const [at, change] of changes.entries())
    data = withPrimary(data, 'db-0', { ...first, ...change }, at * 600_000);
  expect(data.loss !== undefined).toBe(isLost);
});

test.for([
  [0, true],
  [2_000, true],
  [30_000, false],
] as const)('%i ms after the primary counts as down, a failover is due: %s', ([downMs, isDue]) => {
  const { views, probe } = copyOf(HEALTHY);
  for (const view of views)
    Object.assign(view, { downMs, primary: { ...view.primary, flags: downMs ? ['s_down'] : [] } });
  expect(probe().isFailoverDue).toBe(isDue);
});

test.for<[object, boolean]>([
  [{ offset: '1' }, true],
  [{ offset: '9', priority: 0 }, true],
  [{ offset: '9', priority: 200 }, true],
  [{ offset: '1', priority: 1 }, false],
  [{ offset: '5' }, false],
  [{ offset: undefined }, false],
])(
  'with the cut replica at %j, the Sentinel that reaches it runs the handover: %s',
  ([rank, isAsked]) => {
    const frame = duringFault('redis-s1');
    const { answers, views, probe } = copyOf(frame);
    const members = membersOf(answers, frame);
    const primary = probe().members.find(({ role }) => role === 'primary')!;
    const third = probe().members.find(({ misses }) => misses?.length === 0)!;
    for (const each of views.flatMap(({ replicas }) => replicas))
      Object.assign(each, members.podOf(each) === third.name ? { offset: '5' } : rank);
    expect(coordinatorOf(members, probe(), primary.name)).toBe((isAsked ? third : primary).name);
  },
);
