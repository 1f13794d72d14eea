// SPDX-License-Identifier: Apache-2.0
// Random histories of several replicas: senders that come again until they are acknowledged, leaders
// that change in the middle, wires that are cut. What was acknowledged is never lost.
import * as fc from 'fast-check';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { PeerEndpoint } from '../../../src/ingestion/otlp/peers/peer-messages.ts';
import { ofLength } from '../../length.ts';
import { DEADLINE, PATIENCE_MS } from '../../patience.ts';
import { seededRandom } from '../../rig/seeded-random.ts';
import { behind, leaderless, leading, Replica, send, Wire } from './replicas.ts';

const TIMES = { backoffMs: 5, maxBackoffMs: 20, pingMs: 50, pongMs: PATIENCE_MS, readyMs: 100 };
/** A session may notice a cut only by a ping that is not answered; where wires are cut, one more loss does no harm. */
const TIMES_WITH_CUTS = { ...TIMES, pongMs: 2_000 };
const TRIES = 400;

const closers: (() => unknown)[] = [];
const closeAll = async (): Promise<void> => {
  for (const close of closers.splice(0).reverse()) await close();
};
afterEach(closeAll);

/** Some replicas and the wires between them; `endpoints[i][j]` is how `i` reaches `j`. */
const startWorld = async (count: number, times = TIMES) => {
  const replicas: Replica[] = [];
  for (let i = 0; i < count; i += 1) {
    const replica = await Replica.start({ identity: `r${i}`, times });
    closers.push(() => replica.stop());
    replicas.push(replica);
  }
  const wires: Wire[] = [];
  const endpoints: PeerEndpoint[][] = [];
  for (const from of replicas) {
    const row: PeerEndpoint[] = [];
    for (const to of replicas) {
      const wire = await Wire.to(to.endpoint);
      closers.push(() => wire.close());
      if (from !== to) wires.push(wire);
      row.push({ ...to.endpoint, port: wire.port });
    }
    endpoints.push(row);
  }
  const others = (i: number) => (endpoints[i] ?? []).filter((_, j) => j !== i);
  return {
    replicas,
    wires,
    /** `null`: nobody leads, and nobody takes anything in for himself. */
    lead: (leader: number | null) => {
      // The old leader hears of it first: two must never answer as the leader.
      replicas.forEach((replica, i) => {
        if (i !== leader) {
          const role =
            leader === null
              ? ({ kind: 'unknown', why: 'a change' } as const)
              : behind((endpoints[i] ?? [])[leader] as PeerEndpoint);
          replica.see(role, ...others(i));
        }
      });
      if (leader !== null) replicas[leader]?.see(leading, ...others(leader));
    },
    free: () => {
      replicas.forEach((replica, i) => {
        replica.see(leaderless, ...others(i));
      });
    },
    joined: () =>
      vi.waitFor(() => {
        for (const { counters } of replicas) expect(counters.connected).toBe(count - 1);
      }, DEADLINE),
    quiet: () =>
      vi.waitFor(() => {
        for (const { receiver, counters } of replicas) {
          expect(counters.waitingCopies).toBe(0);
          expect(receiver.counters()).toMatchObject({ inFlight: 0, budgetBytes: 0 });
        }
      }, DEADLINE),
  };
};

type World = Awaited<ReturnType<typeof startWorld>>;

/** Sends until somebody says yes, each time to a replica of its choice. @returns how often it sent */
const insist = async (world: World, text: string, random: () => number): Promise<number> => {
  for (let tries = 1; tries <= TRIES; tries += 1) {
    const replica = world.replicas[Math.floor(random() * world.replicas.length)] as Replica;
    const { status } = await send(replica, text);
    if (status === 200) return tries;
    expect(status).toBe(503);
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  throw new Error(`${text} was never acknowledged`);
};

const countOf = (replica: Replica, text: string): number =>
  replica.taken.filter((each) => each === text).length;

describe('what was acknowledged', () => {
  it('is in every replica exactly once as long as nothing fails, whoever got it and whoever leads', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 2, max: 3 }),
        fc.array(fc.record({ to: fc.nat(2), leader: fc.nat(2) }), { minLength: 1, maxLength: 12 }),
        async (count, steps) => {
          const world = await startWorld(count);
          try {
            world.lead(0);
            await world.joined();
            for (const [i, { to, leader }] of steps.entries()) {
              world.lead(leader % count);
              expect((await send(world.replicas[to % count] as Replica, `m${i}`)).status).toBe(200);
            }
            await world.quiet();
            const expected = steps.map((_, i) => `m${i}`);
            for (const { taken } of world.replicas)
              expect(taken.toSorted()).toEqual(expected.toSorted());
          } finally {
            await closeAll();
          }
        },
      ),
      { numRuns: ofLength(4, 12), seed: 5 },
    );
  });

  it('is in the leader that acknowledged it, through cuts and changes of the leader in the middle', async () => {
    for (const seed of ofLength([1, 2], [1, 2, 3, 4, 5, 6])) {
      const random = seededRandom(seed);
      const world = await startWorld(2 + (seed % 2), TIMES_WITH_CUTS);
      /** Who led when: a request is acknowledged by one that led while it was under way. */
      const leaders: number[] = [0];
      for (const replica of world.replicas) {
        replica.answer = async () => {
          await new Promise((resolve) => setTimeout(resolve, random() * 8));
          return random() < 0.1 ? { kind: 'unavailable', message: 'away' } : { kind: 'accepted' };
        };
      }
      world.lead(0);
      await world.joined();
      const history = new Map<string, { readonly from: number; to: number; tries: number }>();
      const senders = Array.from({ length: 6 }, async (_, sender) => {
        for (let i = 0; i < 12; i += 1) {
          const text = `s${seed}-${sender}-${i}`;
          const entry = { from: leaders.length - 1, to: 0, tries: 0 };
          history.set(text, entry);
          entry.tries = await insist(world, text, random);
          entry.to = leaders.length;
        }
      });
      const chaos = (async () => {
        for (let i = 0; i < 12; i += 1) {
          await new Promise((resolve) => setTimeout(resolve, 5 + random() * 25));
          if (random() < 0.5) {
            world.wires[Math.floor(random() * world.wires.length)]?.cut();
            continue;
          }
          const next = Math.floor(random() * world.replicas.length);
          world.lead(null);
          leaders.push(next);
          world.lead(next);
        }
      })();
      await Promise.all([...senders, chaos]);
      await world.quiet();
      for (const [text, { from, to, tries }] of history) {
        const led = new Set(leaders.slice(from, to));
        const counts = world.replicas.map((replica) => countOf(replica, text));
        // Never acknowledged and lost: one that led at the time has it.
        expect(
          [...led].some((i) => (counts[i] ?? 0) > 0),
          `${text} is in ${counts}, led by ${[...led]}`,
        ).toBe(true);
        // Never more often than it was sent: nothing is forwarded twice, nothing goes round.
        for (const count of counts) expect(count).toBeLessThanOrEqual(tries);
      }
      // Whatever was lost on the way to another one was counted.
      for (const replica of world.replicas) {
        const missing = [...history.keys()].filter((text) => countOf(replica, text) === 0).length;
        const counted = world.replicas.reduce((sum, { counters }) => {
          const drops = Object.values(counters.copiesDropped).reduce((a, b) => a + b, 0);
          return sum + drops + counters.missed + counters.answeredTooLate;
        }, 0);
        expect(missing).toBeLessThanOrEqual(counted);
      }
      await closeAll();
    }
  });

  it('is with the other one too while nobody leads, so whoever leads next has it', async () => {
    const world = await startWorld(2);
    world.free();
    await world.joined();
    const [one, other] = world.replicas as [Replica, Replica];
    const texts = Array.from({ length: 20 }, (_, i) => `m${i}`);
    await Promise.all(
      texts.map(async (text, i) => {
        const [to, beside] = i % 2 === 0 ? [one, other] : [other, one];
        expect((await send(to, text)).status).toBe(200);
        // Before the sender is told, not some time later: this one may end at once.
        expect(beside.taken).toContain(text);
      }),
    );
    await world.quiet();
    expect(one.taken.toSorted()).toEqual(other.taken.toSorted());
    expect(new Set(one.taken).size).toBe(20);
    expect(one.taken).toHaveLength(20);
    other.answer = () => ({ kind: 'unavailable', message: 'no' });
    expect((await send(one, 'alone')).status).toBe(503);
    await other.stop();
    await vi.waitFor(() => expect(one.counters.connected).toBe(0), DEADLINE);
    expect((await send(one, 'alone')).status).toBe(200);
  });
});

describe('two replicas under more than they can hold', () => {
  it('never wait for each other: every request is answered, and everything is given back', async () => {
    const limits = { bodyBytes: 4_000, budgetBytes: 8_000, requests: 8 };
    const replicas = await Promise.all([
      Replica.start({ identity: 'a', limits, times: TIMES }),
      Replica.start({ identity: 'b', limits, times: TIMES }),
    ]);
    const [one, other] = replicas;
    closers.push(
      () => one.stop(),
      () => other.stop(),
    );
    for (const replica of replicas) {
      replica.answer = async () => {
        await new Promise((resolve) => setTimeout(resolve, 2));
        return { kind: 'accepted' };
      };
    }
    // Each believes that the other leads, then one does: floods from both sides all the while.
    one.see(behind(other.endpoint), other.endpoint);
    other.see(behind(one.endpoint), one.endpoint);
    const flood = async () => {
      const bodies = Array.from({ length: 60 }, (_, i) => `${i} `.padEnd(1_500, 'x'));
      const told = await Promise.all(
        bodies.flatMap((body) => replicas.map((replica) => send(replica, body))),
      );
      return told.map(({ status }) => status);
    };
    for (const status of await flood()) expect([429, 503]).toContain(status);
    one.see(leading, other.endpoint);
    other.see(behind(one.endpoint), one.endpoint);
    const statuses = await flood();
    for (const status of statuses) expect([200, 429, 503]).toContain(status);
    const accepted = statuses.filter((status) => status === 200).length;
    expect(accepted).toBeGreaterThan(0);
    await vi.waitFor(() => {
      for (const { receiver, counters } of replicas) {
        expect(counters.waitingCopies).toBe(0);
        expect(receiver.counters()).toMatchObject({ inFlight: 0, budgetBytes: 0 });
      }
    }, DEADLINE);
    expect(one.taken).toHaveLength(accepted);
  });
});
