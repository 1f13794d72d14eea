// SPDX-License-Identifier: Apache-2.0
// Faults that overlap, lost answers and crashes of the operator in a random order, judged by what became of the data.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ofLength } from '../../length.ts';
import { type DatabaseWorld, healthyDatabase } from '../../model/replicated-database.ts';

type Event = (world: DatabaseWorld, replica: number) => unknown;

const set =
  (change: object): Event =>
  ({ database }, replica) =>
    Object.assign(database.member(replica), change);

const EVENTS = {
  cut: ({ database }, replica) => database.cut(replica),
  split: ({ database }, replica) => {
    database.heal();
    // The watchers promote no member that they have just demoted.
    if (!database.member(replica).isFenced) database.split(replica);
  },
  heal: ({ database }) => database.heal(),
  stuck: set({ needs: 'restart' }),
  silent: set({ answer: 'silent' }),
  back: set({ answer: 'ok' }),
  idle: ({ database }) => Object.assign(database, { isIdle: !database.isIdle }),
  loseAnswers: ({ database }) => Object.assign(database, { fate: 'lost' }),
  dropRequests: ({ database }) => Object.assign(database, { fate: 'dropped' }),
  refuseWrites: (world) =>
    set({ reports: { writeRefusal: 'is full' } })(world, world.database.primary ?? 0),
  shutOutAgent: (world) =>
    set({ reports: { position: undefined } })(world, world.database.primary ?? 0),
  loseVotes: ({ database }) => Object.assign(database.reports, { cannotFailOver: '2 of 5' }),
  loseData: ({ database }) => Object.assign(database.reports, { dataLoss: 'no keys' }),
  pause: ({ database }) => Object.assign(database.reports, { inProgress: 'paused' }),
  crash: (world) => world.restart(),
} satisfies Record<string, Event>;

const steps = fc.array(
  fc.record({
    event: fc.constantFrom(...(Object.keys(EVENTS) as (keyof typeof EVENTS)[])),
    offset: fc.constantFrom(1, 2),
    seconds: fc.constantFrom(1, 3, 12, 40, ofLength(40, 95)),
  }),
  { minLength: 4, maxLength: 8 },
);

const harmOf = ({ database }: DatabaseWorld, call: string): readonly string[] => {
  if (call === 'unfence') return [];
  if (database.reports.inProgress) return [`${call} in a pause`];
  const isFenced = database.member(Number(database.calls.at(-1)?.at(-1))).isFenced;
  if (call === 'disconnect' && !isFenced) return ['disconnect of a member that takes writes'];
  if (call !== 'moveLeader')
    return Number(database.calls.at(-1)?.at(-1)) === database.primary
      ? [`${call} of the primary`]
      : [];
  if (database.reports.cannotFailOver) return ['a handover without votes'];
  return database.handover.safety === 'lossless' ? [] : ['a handover without approval'];
};

it.each(['patroni', 'sentinel'] as const)(
  '%s: no harm, and nothing left behind',
  async (system) => {
    await fc.assert(
      fc.property(steps, async (all) => {
        const world = await healthyDatabase(system);
        const { database } = world;
        if (system === 'sentinel')
          world.edit({
            actions: [
              { name: 'steer', steer: {} },
              { name: 'move', moveLeader: {} },
              { name: 'fence', fence: { disconnectClients: true } },
            ],
          });
        const harm: string[] = [];
        database.onCall = (call) => {
          harm.push(...harmOf(world, call));
        };
        for (const { event, offset, seconds } of all) {
          EVENTS[event](world, ((database.primary ?? 0) + offset) % 3);
          await world.run(seconds);
          expect(world.withdrawn.length).toBeLessThan(3);
        }
        Object.assign(database, { fate: 'ok', isIdle: false, reports: {} }).heal();
        for (const member of database.members)
          Object.assign(member, { answer: 'ok', needs: undefined, reports: {} });
        await world.run(25);
        world.operator.kill();
        expect({
          harm,
          verdict: world.status.verdict,
          withdrawn: world.withdrawn,
          fenced: database.members.filter(({ isFenced }) => isFenced),
          openChanges: (world.status.memberChanges ?? []).filter(
            ({ endedAt }) => endedAt === undefined,
          ),
          openIncidents: world.incidents.filter(({ status }) => status.state !== 'Resolved'),
        }).toEqual({
          harm: [],
          verdict: 'Healthy',
          withdrawn: [],
          fenced: [],
          openChanges: [],
          openIncidents: [],
        });
      }),
      { numRuns: ofLength(4, 100), endOnFailure: true },
    );
  },
);
