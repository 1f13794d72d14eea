// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { classifyReplication } from '../../../../src/theory/replication/classify.ts';
import {
  hasJustCaughtUp,
  replacedPrimaries,
  unfitMembers,
} from '../../../../src/theory/replication/plan.ts';
import type { MemberReport, ReplicationProbe } from '../../../../src/theory/replication/probe.ts';
import { NO_PROGRESS, type Progress, track } from '../../../../src/theory/replication/progress.ts';

const probeOf = (members: readonly MemberReport[]): ReplicationProbe => ({
  ...NO_PROGRESS,
  members,
  authority: { kind: 'named', name: 'a', term: 1n },
});

/** Runs of seconds in which the primary writes or not, and the link delivers or not. Both ends always claim a connection. */
const histories = fc
  .array(
    fc.record({
      writes: fc.boolean(),
      delivers: fc.boolean(),
      seconds: fc.integer({ min: 1, max: 15 }),
    }),
    { maxLength: 8 },
  )
  .map((runs) => runs.flatMap((run) => Array.from({ length: run.seconds }, () => run)));

const check = (progress: Progress, silentSeconds: number, behindSeconds: number): void => {
  const { verdict } = classifyReplication(progress, 2);
  if (hasJustCaughtUp(progress, 'b'))
    expect([silentSeconds <= 5, behindSeconds < 2]).toEqual([true, true]);
  if (behindSeconds > 10) expect(verdict).toBe('Partial');
  if (behindSeconds < 10)
    expect([verdict === 'Partial', unfitMembers(progress)]).toEqual([false, []]);
  if (silentSeconds === 0) expect(verdict).toBe('Healthy');
};

it('takes a replica for caught up only if its link just delivered, and for cut only if it did not', async () => {
  await fc.assert(
    fc.property(histories, (history) => {
      let [written, received, deliveredAt, behindSince, progress] = [
        0n,
        0n,
        -Infinity,
        Infinity,
        NO_PROGRESS,
      ];
      for (const [second, { writes, delivers }] of history.entries()) {
        written += BigInt(writes);
        if (delivers) [received, deliveredAt] = [written, second];
        behindSince = received < written ? Math.min(behindSince, second) : Infinity;
        const probe = probeOf([
          { name: 'a', answer: 'ok', role: 'primary', position: written },
          {
            name: 'b',
            answer: 'ok',
            role: 'replica',
            position: received,
            isConnected: true,
            isListed: true,
          },
        ]);
        progress = track(progress, probe, second * 1_000);
        check(progress, second - deliveredAt, second - behindSince);
      }
    }),
  );
});

const report = (name: string): fc.Arbitrary<MemberReport> =>
  fc.record({
    name: fc.constant(name),
    answer: fc.constantFrom('ok', 'ok', 'closed', 'silent', 'failed'),
    role: fc.constantFrom('primary', 'replica', undefined),
    position: fc.option(fc.bigInt(0n, 3n), { nil: undefined }),
    isReplaced: fc.boolean(),
    isBusy: fc.boolean(),
    isConnected: fc.boolean(),
    isListed: fc.boolean(),
  });

it('never acts against the agreed primary, or calls a group Healthy that is not, whatever the members claim', async () => {
  await fc.assert(
    fc.property(fc.tuple(report('a'), report('b'), report('c')), (members) => {
      const progress = [0, 30_000].reduce(
        (before, nowMs) => track(before, probeOf(members), nowMs),
        NO_PROGRESS,
      );
      const [primary, ...others] = members;
      const serves = primary.answer === 'ok' && primary.role === 'primary';
      for (const { name, role } of replacedPrimaries(progress))
        expect([name === 'a', role, serves]).toEqual([false, 'primary', true]);
      if (serves) expect(unfitMembers(progress).map(({ name }) => name)).not.toContain('a');
      if (classifyReplication(progress, 3).verdict !== 'Healthy') return;
      expect(serves).toBe(true);
      for (const each of others)
        expect(each).toMatchObject({
          answer: 'ok',
          role: 'replica',
          isConnected: true,
          isListed: true,
        });
    }),
    { numRuns: 500 },
  );
});
