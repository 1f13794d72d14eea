// SPDX-License-Identifier: Apache-2.0
// Two replicas, one Lease. A leader that stood still past its lease finds, when it goes on, that nothing
// of it is taken any more; a leader that is gone is replaced; one that is asked to stop hands over.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ofLength } from '../../length.ts';
import type { AuditEvent } from '../../rig/control-plane/audit.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { type Replica, type Seat, takeSeats } from '../../rig/leaky-shop/seat.ts';
import { openShop, type Shop } from '../../rig/leaky-shop/shop.ts';
import { Stockroom } from '../../rig/leaky-shop/stockroom.ts';
import { bundleOperator } from '../../rig/operator/bundle-operator.ts';
import { evictionsByUid, isAccepted, keyOfRequest, resourceOf } from '../kill-sweep/writes.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';
import { epochOf, isFrom, LEASE_MS, Pair, receivedMs } from './pair.ts';

const MINUTE = 60_000;

const say = (line: string): void => void process.stdout.write(`${line}\n`);
const seconds = (ms: number): string => `${(ms / 1000).toFixed(2)} s`;

let cluster: ControlPlane;
let shop: Shop;
let seats: readonly Seat[] = [];
beforeAll(async () => {
  cluster = await sharedControlPlane();
  shop = await openShop(cluster);
  const main = await bundleOperator(cluster);
  seats = await takeSeats(cluster, shop, { count: 4, main, leaseMs: LEASE_MS });
}, 20 * MINUTE);
afterAll(async () => {
  await Promise.all(seats.map((seat) => seat.stop()));
  await shop?.close();
}, 2 * MINUTE);

/** Accepted writes of the Lease of a seat, oldest first. */
const leaseWrites = async (seat: Seat): Promise<readonly AuditEvent[]> =>
  (await cluster.audit.read())
    .filter(
      (event) =>
        resourceOf(event) === 'leases' &&
        event.objectRef?.namespace === seat.operatorNamespace &&
        event.userAgent?.startsWith('homeostat/') === true &&
        isAccepted(event),
    )
    .toSorted((a, b) => receivedMs(a) - receivedMs(b));

const holderIn = ({ responseObject }: AuditEvent): string =>
  (responseObject as { spec?: { holderIdentity?: string } } | undefined)?.spec?.holderIdentity ??
  '';

/** Where the leader is stopped, by the write that it is about. */
interface Moment {
  readonly write: string;
  /**
   * `after`: it was applied, the answer waits in the socket for the process to go on. `before`: it has
   * left the process and is still on its way when the other has adopted the records.
   */
  readonly side: 'before' | 'after';
}

const after = (write: string): Moment => ({ write, side: 'after' });
const before = (write: string): Moment => ({ write, side: 'before' });

/**
 * Moments of a healing, for each of two seats. In the short form once the answer waits, and once the write is
 * on its way; the model freezes at every write each time (test/contract/protocol/two-leaders.test.ts).
 */
const MOMENTS = ofLength<readonly (readonly Moment[])[]>(
  [[after('create pods/eviction live')], [before('patch healingactions/status Executing')]],
  [
    [
      after('create healingactions'),
      after('patch healingactions/status Admitted'),
      after('patch healingactions/status Executing'),
      before('patch healingactions/status Executing'),
    ],
    [
      after('create pods/eviction live'),
      after('patch healingactions/status Settling'),
      after('patch healingactions/status Verifying'),
      before('patch healingactions/status Settling'),
    ],
  ],
);

/** Stops the leader at a moment, and says how to let the write go that is on its way. */
const stopAt = (seat: Seat, { operator }: Replica, { write, side }: Moment) => {
  let isStruck = false;
  const hold = Promise.withResolvers<void>();
  if (side === 'after') hold.resolve();
  const remove = seat.proxy.rules.add({
    on: side,
    nth: 1,
    when: (info, body) => keyOfRequest(info, body) === write,
    onStrike: () => {
      operator.signal('SIGSTOP');
      isStruck = true;
    },
    fault: { kind: 'hold', until: hold.promise },
  });
  const arrived = (): boolean => {
    const held = seat.proxy.history.findLast(({ fault }) => fault === 'hold')?.request;
    return seat.proxy.history.some(({ request, kind }) => request === held && kind === 'reply');
  };
  return { isStruck: () => isStruck, remove, letGo: hold.resolve, arrived };
};

/** Freezes the leader at a moment of a healing, thaws it once the other owns the records. */
const freeze = async (seat: Seat, pair: Pair, stockroom: Stockroom, moment: Moment) => {
  const [{ workload, leaking }, old] = await Promise.all([stockroom.take(), pair.elect()]);
  const leaseBefore = await seat.lease();
  expect(leaseBefore.holder).toBe(old.identity);
  const stop = stopAt(seat, old, moment);
  // The standby starts while the leader collects the samples that the detector needs.
  await Promise.all([stockroom.put(workload), pair.fill()]);
  const heir = pair.standby;
  const where = `${seat.namespace}: frozen ${moment.side} ${moment.write}`;
  await cluster.waitFor(where, stop.isStruck);
  stop.remove();
  const frozenAt = performance.now();
  await pair.leads(heir);
  const takenOverAfterMs = performance.now() - frozenAt;
  stop.letGo();
  await cluster.waitFor(`${seat.namespace}: ${moment.write} has arrived`, stop.arrived);
  old.operator.signal('SIGCONT');
  const exitCode = await old.operator.exited;
  pair.promote();
  const outcome = await pair.ended(workload);
  const leaseAfter = await seat.lease();
  return {
    moment,
    old,
    heir,
    leaseBefore,
    leaseAfter,
    leaking,
    outcome,
    exitCode,
    takenOverAfterMs,
  };
};

type Frozen = Awaited<ReturnType<typeof freeze>>;

/** Checks a handover against the audit log. */
const expectFenced = (frozen: Frozen, audit: readonly AuditEvent[]): void => {
  const { moment, old, heir, leaseBefore, leaseAfter, leaking, outcome } = frozen;
  const recordNames = new Set(outcome.records.map(({ metadata }) => metadata.name));
  const adoption = audit.find(
    (event) =>
      isFrom(event, heir.identity) &&
      isAccepted(event) &&
      resourceOf(event) === 'healingactions/status' &&
      recordNames.has(event.objectRef?.name ?? ''),
  );
  expect(adoption, 'the record was adopted').toBeDefined();
  expect(epochOf(adoption!)).toBe(leaseAfter.epoch);
  expect(leaseAfter.epoch).toBeGreaterThan(leaseBefore.epoch);
  // An attempt to renew the Lease is no write of the term: that is how it learns of its end.
  const late = audit.filter(
    (event) =>
      isFrom(event, old.identity) &&
      receivedMs(event) > receivedMs(adoption!) &&
      resourceOf(event) !== 'leases',
  );
  const taken = late.filter(isAccepted).map((event) => [event.verb, resourceOf(event)]);
  expect(taken, 'accepted writes of the old leader').toEqual([]);
  // What was on its way arrived late, and was refused; a process that goes on sends nothing more.
  expect(late.map((event) => [resourceOf(event), event.responseStatus?.code])).toEqual(
    moment.side === 'before' ? [['healingactions/status', 409]] : [],
  );
  // Figures that come late on a slow machine block a record: that one did nothing, and another follows.
  const acted = outcome.records.filter(({ status }) => status?.phase !== 'Blocked');
  expect(acted.map(({ status }) => [status?.phase, status?.fence])).toEqual([
    ['Succeeded', { epoch: leaseAfter.epoch, holder: heir.identity }],
  ]);
  expect(outcome.incidents.map(({ status }) => [status?.state, status?.reason])).toEqual([
    ['Resolved', 'Effective'],
  ]);
  expect(evictionsByUid(audit).get(leaking.uid)).toBe(1);
};

/** Seats of the tests, which run at the same time: most of it is waiting for a Lease. */
const SEATS = { frozen: [0, 1], killed: 2, stopped: 3 } as const;

describe.concurrent('a leader that stands still past its lease', () => {
  it.each(SEATS.frozen)(
    'writes nothing more, and the pod is evicted once: seat %i',
    async (index) => {
      const seat = seats[index]!;
      const pair = new Pair(cluster, seat);
      const stockroom = new Stockroom(shop, seat);
      for (const moment of MOMENTS[index] ?? []) {
        const frozen = await freeze(seat, pair, stockroom, moment);
        say(
          `${seat.namespace}: frozen ${moment.side} ${moment.write}: taken over after ${seconds(frozen.takenOverAfterMs)}, old leader exited with ${frozen.exitCode}`,
        );
        // It ends by itself: neither by our signal nor as if all were well.
        expect(frozen.exitCode).toBe(1);
        expectFenced(frozen, await cluster.audit.read());
      }
      await pair.leader.operator.stop();
    },
  );
});

describe.concurrent('a leader that goes', () => {
  it('is replaced after its lease when it was killed, and no sooner', async () => {
    const seat = seats[SEATS.killed]!;
    const pair = new Pair(cluster, seat);
    await pair.fill();
    const { leader, standby } = pair;
    leader.operator.signal('SIGKILL');
    await leader.operator.exited;
    await pair.leads(standby);
    const writes = await leaseWrites(seat);
    const last = writes.findLast((event) => isFrom(event, leader.identity))!;
    const first = writes.find((event) => isFrom(event, standby.identity))!;
    const tookMs = receivedMs(first) - receivedMs(last);
    say(
      `killed: taken over ${seconds(tookMs)} after the last renewal (lease ${seconds(LEASE_MS)})`,
    );
    expect(holderIn(first)).toBe(standby.identity);
    // How soon at the latest is a matter of the election alone, and tested on its own clock.
    expect(tookMs).toBeGreaterThanOrEqual(LEASE_MS);
    await standby.operator.stop();
  });

  it('releases the Lease when it is asked to stop, and is replaced without waiting for it', async () => {
    const seat = seats[SEATS.stopped]!;
    const pair = new Pair(cluster, seat);
    await pair.fill();
    const { leader, standby } = pair;
    const exitCode = await leader.operator.stop();
    expect(exitCode, JSON.stringify(leader.operator.log().slice(-3))).toBe(0);
    await pair.leads(standby);
    const writes = await leaseWrites(seat);
    const release = writes.findLast((event) => isFrom(event, leader.identity))!;
    const first = writes.find((event) => isFrom(event, standby.identity))!;
    expect(holderIn(release)).toBe('');
    expect(holderIn(first)).toBe(standby.identity);
    const tookMs = receivedMs(first) - receivedMs(release);
    say(`asked to stop: taken over ${seconds(tookMs)} after the release`);
    expect(tookMs).toBeGreaterThanOrEqual(0);
    await standby.operator.stop();
  });
});
