// SPDX-License-Identifier: Apache-2.0
// Two replicas, one stream: a sender that knows only one of them, a leader that is killed in mid-trend,
// and a successor whose windows hold the whole trend although nobody sends anything twice.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { AuditEvent } from '../../rig/control-plane/audit.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { shopPolicy } from '../../rig/leaky-shop/manifests.ts';
import { type Replica, type Seat, takeSeats } from '../../rig/leaky-shop/seat.ts';
import { openShop, type Shop } from '../../rig/leaky-shop/shop.ts';
import { bundleOperator } from '../../rig/operator/bundle-operator.ts';
import type { OperatorProcess } from '../../rig/operator/operator-process.ts';
import { evictionsByUid, isAccepted, resourceOf } from '../kill-sweep/writes.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';
import { isFrom, LEASE_MS, Pair, receivedMs } from './pair.ts';
import { PinnedSender } from './pinned-sender.ts';

const MINUTE = 60_000;
/**
 * So much of the trend the first leader sees: a verdict needs more than twice as much, so it can conclude
 * nothing however slow the machine is.
 */
const FIRST_PART_MS = 9_000;
const BUCKET_MS = 1_000;
const WRITES: ReadonlySet<string> = new Set(['create', 'update', 'patch', 'delete']);

let cluster: ControlPlane;
let shop: Shop;
let seats: readonly Seat[] = [];
beforeAll(async () => {
  cluster = await sharedControlPlane();
  shop = await openShop(cluster);
  const main = await bundleOperator(cluster);
  seats = await takeSeats(cluster, shop, { count: 2, main, leaseMs: LEASE_MS });
}, 20 * MINUTE);
afterAll(async () => {
  await Promise.all(seats.map((seat) => seat.stop()));
  await shop?.close();
}, 2 * MINUTE);

/** Makes the pod that stands for a process of this machine: nothing runs in it, its address is ours. */
const createPod = async ({ operatorNamespace }: Seat, name: string): Promise<void> => {
  const path = `/api/v1/namespaces/${operatorNamespace}/pods`;
  const created = await cluster.request('POST', path, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name },
    spec: {
      schedulingGates: [{ name: 'test/outside' }],
      containers: [{ name: 'operator', image: 'outside' }],
    },
  });
  expect(created.status, JSON.stringify(created.body)).toBe(201);
  const { code, stderr } = await cluster.kubectl([
    'patch',
    'pod',
    name,
    '-n',
    operatorNamespace,
    '--subresource=status',
    '--type=merge',
    '-p',
    JSON.stringify({ status: { podIP: '127.0.0.1', podIPs: [{ ip: '127.0.0.1' }] } }),
  ]);
  expect(code, stderr).toBe(0);
};

const startReplica = async (seat: Seat, podName: string): Promise<Replica> => {
  await createPod(seat, podName);
  return seat.start('never', [`--pod-name=${podName}`]);
};

const COUNT = /^homeostat_telemetry_count\{counter="(.*)"\} (.*)$/gm;

/** What a replica counted of telemetry, a line for each counter that is not zero. */
const telemetryCounts = async (operator: OperatorProcess): Promise<string> => {
  const { body } = await operator.page('/metrics');
  const counts = [...body.matchAll(COUNT)].filter(([, , value]) => value !== '0');
  return counts.map(([, name, value]) => `${name} ${value}`).join('\n');
};

const counter = async (operator: OperatorProcess, wanted: string): Promise<number> => {
  const { body } = await operator.page('/metrics');
  const found = [...body.matchAll(COUNT)].find(([, name]) => name === wanted);
  return Number(found?.[2] ?? Number.NaN);
};

const hasLogged = (operator: OperatorProcess, text: string): boolean =>
  operator.log().some(({ message }) => message === text);

/** A leader and a standby that hand telemetry to each other. */
const startPair = async (seat: Seat): Promise<{ leader: Replica; standby: Replica }> => {
  const leader = await startReplica(seat, 'replica-1');
  await cluster.waitFor('the first leads', () =>
    hasLogged(leader.operator, 'this replica is now the leader'),
  );
  const standby = await startReplica(seat, 'replica-2');
  const isJoined = async ({ operator }: Replica): Promise<boolean> =>
    hasLogged(operator, 'all watches are established') &&
    (await counter(operator, 'receiver.peer.connected')) === 1;
  await cluster.waitFor(
    'both are joined',
    async () => (await isJoined(leader)) && (await isJoined(standby)),
  );
  expect(await counter(leader.operator, 'receiver.peer.isActive')).toBe(1);
  expect(await counter(standby.operator, 'receiver.peer.isActive')).toBe(0);
  return { leader, standby };
};

/** What a replica has written but for what it says of itself on its own pod. */
const actsOf = (audit: readonly AuditEvent[], identity: string, podName: string) =>
  audit.filter(
    (event) =>
      isFrom(event, identity) &&
      WRITES.has(event.verb) &&
      !(resourceOf(event) === 'pods' && event.objectRef?.name === podName),
  );

/** Kills the leader in mid-trend; `pinned` says whom the sender knows at first. */
const takeOver = async (seat: Seat, pinned: 'leader' | 'standby') => {
  const { leader, standby } = await startPair(seat);
  const both = <T>(ask: (operator: OperatorProcess) => Promise<T>): Promise<readonly T[]> =>
    Promise.all([leader, standby].map(({ operator }) => ask(operator)));
  const workload = 'web-1';
  const leaking = await shop.stock(seat.namespace, workload);
  await seat.create('healingpolicies', shopPolicy(seat.namespace, workload));
  // What comes before a replica knows that it must judge these containers is not kept.
  await cluster.waitFor('both replicas know the policy', async () => {
    const bindings = await both((operator) => counter(operator, 'analysis.bindings'));
    return bindings.every((count) => count === 1);
  });
  const sinceMs = Date.now();
  const sender = new PinnedSender({
    pods: () => shop.pods().filter((pod) => pod.namespace === seat.namespace),
    leakingUid: leaking.uid,
    port: (pinned === 'leader' ? leader : standby).operator.ports.http,
    sinceMs,
    untilMs: sinceMs + FIRST_PART_MS,
  });
  await cluster.waitFor(
    'the first part was acknowledged',
    () => sender.acknowledgedMs >= sinceMs + FIRST_PART_MS,
  );
  await cluster
    .waitFor('both replicas hold the same', async () => {
      const [first = 0, second] = await both((operator) => counter(operator, 'analysis.accepted'));
      return first > 0 && first === second;
    })
    .catch(async (cause: unknown) => {
      const counts = await both(telemetryCounts);
      throw new Error(`${String(cause)}\n${counts.join('\n\n')}`, { cause });
    });
  leader.operator.signal('SIGKILL');
  await leader.operator.exited;
  sender.turnTo(standby.operator.ports.http);
  sender.release();
  const pair = new Pair(cluster, seat);
  await pair.leads(standby);
  const outcome = await pair.ended(workload);
  await sender.stop();
  return { leader, standby, leaking, sinceMs, outcome, sender };
};

type TakenOver = Awaited<ReturnType<typeof takeOver>>;

const expectOneStream = (
  { leader, standby, leaking, sinceMs, outcome }: TakenOver,
  audit: readonly AuditEvent[],
): void => {
  // The standby wrote nothing before it led, and the first leader never had enough to conclude anything.
  const byStandby = actsOf(audit, standby.identity, 'replica-2').toSorted(
    (a, b) => receivedMs(a) - receivedMs(b),
  );
  expect(resourceOf(byStandby[0]!)).toBe('leases');
  const byLeader = actsOf(audit, leader.identity, 'replica-1').map(resourceOf);
  expect(byLeader).not.toContain('healingactions');
  expect(byLeader).not.toContain('incidents');
  // One verdict, one eviction, by the successor.
  expect(outcome.records.map(({ status }) => status?.phase)).toEqual(['Succeeded']);
  expect(evictionsByUid(audit).get(leaking.uid)).toBe(1);
  expect(byStandby.filter(isAccepted).map(resourceOf)).toContain('pods/eviction');
  // Its window begins with samples that only the first leader had acknowledged.
  const { measures, observedAt } = (outcome.records[0] as unknown as SeenCause).spec.cause;
  const startMs = Date.parse(observedAt) - Number(measures['buckets']) * BUCKET_MS;
  expect(startMs).toBeLessThan(sinceMs + FIRST_PART_MS / 2);
};

interface SeenCause {
  readonly spec: {
    readonly cause: {
      readonly measures: Readonly<Record<string, string>>;
      readonly observedAt: string;
    };
  };
}

describe('a leader that is killed in mid-trend', () => {
  it('leaves the whole trend to its successor, whichever of them the sender knew', async () => {
    const [first, second] = seats;
    const [byStandby, byLeader] = await Promise.all([
      takeOver(first!, 'standby'),
      takeOver(second!, 'leader'),
    ]);
    const audit = await cluster.audit.read();
    expectOneStream(byStandby, audit);
    expectOneStream(byLeader, audit);
    // While nobody could vouch for it nothing was acknowledged: told to wait, never told a lie.
    for (const { sender } of [byStandby, byLeader]) {
      expect(
        [...sender.refusals.keys()].filter((status) => status !== 503 && status !== 0),
      ).toEqual([]);
      expect(sender.refusals.get(503)).toBeGreaterThan(0);
    }
  });
});
