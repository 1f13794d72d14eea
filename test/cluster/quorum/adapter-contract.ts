// SPDX-License-Identifier: Apache-2.0
// What every adapter must hold against three real members of its database. The truth comes from the stage, never
// from the adapter.
import { expect } from 'vitest';
import type {
  Expected,
  MemberAddress,
  MemberChange,
  MemberId,
  QuorumAdapter,
} from '../../../src/base/domain/evidence/quorum.ts';
import { PATIENCE_MS } from '../../patience.ts';
import { waitFor } from '../../rig/control-plane/wait-for.ts';

/** A member, reached through something that sees the requests. */
export interface Player {
  readonly id: MemberId;
  readonly name: string;
  readonly at: MemberAddress;
  /** Stops its process until the clause ends. */
  freeze(): Promise<void>;
}

/** A healthy group, as it is when a clause begins. */
export interface Stage {
  readonly leader: Player;
  readonly followers: readonly [Player, Player];
  readonly expected: Expected;
  /** How many requests for a change have reached a member since. */
  changes(): number;
  /** From now on changes take effect, and the connection breaks in place of their answer. */
  loseAnswers(): void;
  /** An address for a new member, at which none will start. Learners are removed when the clause ends. */
  readonly vacantUrl: string;
  learners(): Promise<readonly MemberId[]>;
  /** Resolves when all members follow this one. */
  ledBy(id: MemberId): Promise<unknown>;
}

/** For a call that will be answered. */
export const patiently = (): AbortSignal => AbortSignal.timeout(PATIENCE_MS);

/** For a call that cannot be answered. */
const briefly = (): AbortSignal => AbortSignal.timeout(200);

/** The clauses by name; each throws when the adapter breaks it. */
export const CONTRACT = {
  'tells who a member is, who leads and who votes': async (adapter, stage) => {
    const { clusterId, leader, term } = stage.expected;
    const all = [stage.leader, ...stage.followers];
    const members = expect.arrayContaining(
      all.map(({ id, name }) => expect.objectContaining({ id, name, isLearner: false })),
    );
    for (const { id, at } of all) {
      expect(await adapter.view(at, patiently())).toMatchObject({
        value: { clusterId, id, leader, term },
      });
      expect(await adapter.membership(at, 'agreed', patiently())).toMatchObject({
        value: { clusterId, members },
      });
      expect(await adapter.proveCommit(at, patiently())).toMatchObject({
        value: { clusterId, by: id, term },
      });
    }
    expect(stage.changes()).toBe(0);
  },

  'moves the leader with one request': async (adapter, stage) => {
    const { leader, followers, expected } = stage;
    expect(await adapter.moveLeader(leader.at, followers[0].id, expected, patiently())).toEqual({
      kind: 'ok',
    });
    expect(stage.changes()).toBe(1);
    await stage.ledBy(followers[0].id);
  },

  'sends no change to a group that is not as expected': async (adapter, stage) => {
    const {
      leader,
      followers: [one, other],
      expected,
    } = stage;
    const cases: readonly (readonly [Player, MemberId, Partial<Expected>])[] = [
      [leader, one.id, { clusterId: 'abc' }],
      [leader, one.id, { term: expected.term - 1n }],
      [leader, one.id, { voters: [leader.id, one.id] }],
      [leader, one.id, { voters: [leader.id, one.id, 'abc'] }],
      [leader, one.id, { leader: other.id }],
      [other, one.id, { leader: other.id }],
      [leader, leader.id, {}],
      [leader, 'nobody', {}],
    ];
    for (const [{ at }, to, belief] of cases) {
      const { kind } = await adapter.moveLeader(at, to, { ...expected, ...belief }, patiently());
      expect({ belief, kind, changes: stage.changes() }).toEqual({
        belief,
        kind: 'refused',
        changes: 0,
      });
    }
  },

  'calls a lost answer unknown, and does not send again': async (adapter, stage) => {
    const { leader, followers, expected } = stage;
    stage.loseAnswers();
    const { kind } = await adapter.moveLeader(leader.at, followers[0].id, expected, patiently());
    expect({ kind, changes: stage.changes() }).toEqual({ kind: 'unknown', changes: 1 });
    await stage.ledBy(followers[0].id);
  },

  'sends no change of members to a group that is not as expected': async (adapter, stage) => {
    const { leader, followers, expected, vacantUrl } = stage;
    const cases: readonly (readonly [MemberChange, Partial<Expected>])[] = [
      [{ kind: 'promote', id: followers[0].id }, {}],
      [{ kind: 'remove', id: 'abc' }, {}],
      [{ kind: 'remove', id: leader.id }, {}],
      [{ kind: 'remove', id: followers[0].id }, { clusterId: 'abc' }],
      [{ kind: 'addLearner', peerUrls: [vacantUrl] }, { voters: [leader.id] }],
    ];
    for (const [change, belief] of cases) {
      const outcome = await adapter.changeMembers?.(
        leader.at,
        change,
        { ...expected, ...belief },
        patiently(),
      );
      expect([change, outcome?.kind, stage.changes()]).toEqual([change, 'refused', 0]);
    }
  },

  'adds a learner, changes nothing beside it, and gives it no vote before it has caught up': async (
    adapter,
    stage,
  ) => {
    const { leader, followers, expected, vacantUrl } = stage;
    const send = async (change: MemberChange) =>
      (await adapter.changeMembers?.(leader.at, change, expected, patiently()))?.kind;
    const add = { kind: 'addLearner', peerUrls: [vacantUrl] } as const;
    await waitFor('the group is old enough to grow', async () => (await send(add)) === 'ok');
    const [learners, changes] = [await stage.learners(), stage.changes()];
    expect(learners).toHaveLength(1);
    for (const change of [add, { kind: 'remove', id: followers[0].id } as const])
      expect([await send(change), stage.changes()]).toEqual(['refused', changes]);
    const promote = { kind: 'promote', id: learners[0]! } as const;
    expect(await send(promote)).toBe('refused');
    stage.loseAnswers();
    expect([await send(promote), stage.changes()]).toEqual(['unknown', changes + 2]);
  },

  'calls a member that does not answer silent, not dead': async (adapter, { followers }) => {
    await followers[0].freeze();
    expect((await adapter.view(followers[0].at, briefly())).kind).toBe('silent');
  },

  'proves nothing and changes nothing without a majority': async (adapter, stage) => {
    const { leader, followers, expected } = stage;
    for (const follower of followers) await follower.freeze();
    expect((await adapter.view(leader.at, patiently())).kind).toBe('ok');
    expect((await adapter.membership(leader.at, 'local', patiently())).kind).toBe('ok');
    const [proof, agreed, move] = await Promise.all([
      adapter.proveCommit(leader.at, briefly()),
      adapter.membership(leader.at, 'agreed', briefly()),
      adapter.moveLeader(leader.at, followers[0].id, expected, briefly()),
      adapter.changeMembers?.(
        leader.at,
        { kind: 'promote', id: followers[0].id },
        expected,
        briefly(),
      ),
    ]);
    expect([proof.kind, agreed.kind]).not.toContain('ok');
    expect({ kind: move.kind, changes: stage.changes() }).toEqual({ kind: 'refused', changes: 0 });
  },
} satisfies Record<string, (adapter: QuorumAdapter, stage: Stage) => Promise<void>>;
