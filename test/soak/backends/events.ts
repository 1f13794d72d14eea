// SPDX-License-Identifier: Apache-2.0
/** Faults of a backend or of one replica that come without a deploy. The log lines are those of PostgreSQL and PgBouncer. */
import { type Cause, faultKind } from '../edge/events.ts';
import type { Event } from '../episode.ts';
import { rolloutRestart } from '../events/releases.ts';
import type { Defect, Pod, World } from '../world/world.ts';

type Harm = Pick<Defect, 'kind' | 'logs'> | 'frozen';

const fails = (own: string | undefined, client: string | undefined): Harm => ({
  kind: 'errors',
  logs: { own, client },
});
const both = (line: string): Harm => fails(line, line);
const HANGS: Harm = { kind: 'hang' };

/** The harm ends with the processes that run now, or with their pods if it is in their files. */
const inPods =
  (harm: Harm, { isInFiles = false, count = Infinity } = {}): Cause =>
  (world, event) => {
    const pods = () => world.cluster.podsOf(event.service);
    const broken = pods().slice(-count);
    const processes = broken.flatMap(({ process }) => process ?? []);
    const isIn = (pod: Pod): boolean =>
      isInFiles ? broken.includes(pod) : pod.process !== null && processes.includes(pod.process);
    if (harm === 'frozen') for (const each of processes) each.frozenMs = world.clock.wallMs();
    else {
      const size = count === 1 ? 1 : event.size;
      world.live(event.service).defects.add({ ...harm, size, isIn });
    }
    world.at(
      event.atS + event.forS,
      () => pods().some(isIn) && rolloutRestart.happen(world, event, 0),
    );
    return {
      cures: ['restartWorkload', 'restart'],
      pods: broken.map(({ name }) => name),
      isPresent: () => pods().some(isIn),
    };
  };

const inData =
  (harm: Harm): Cause =>
  (world: World, { service, size, forS }: Event) => {
    if (harm !== 'frozen') world.during(world.live(service).defects, { ...harm, size }, forS);
    return { cures: [], isPresent: () => true };
  };

export const stuckStore = faultKind('stuck-store', 4, {
  frozen: inPods('frozen'),
  locked: inPods(HANGS),
  'lock-timeouts': inPods(both('canceling statement due to lock timeout')),
  'no-connections': inPods(both('sorry, too many clients already')),
});

export const stuckPooler = faultKind('stuck-pooler', 4, {
  frozen: inPods('frozen'),
  paused: inPods(HANGS),
  'no-connections': inPods(both('no more connections allowed (max_client_conn)')),
  disabled: inPods(both('database "shop" is disabled')),
  dropping: inPods(fails(undefined, 'server closed the connection unexpectedly')),
});

const DAMAGED = fails('database disk image is malformed', undefined);

export const badReplica = faultKind('bad-replica', 4, {
  frozen: inPods('frozen', { count: 1 }),
  damaged: inPods(DAMAGED, { count: 1, isInFiles: true }),
  'no-files': inPods(fails('accept: too many open files', undefined), { count: 1 }),
});

/**
 * One member of a clustered store freezes, and the requests that its peers pass on to it hang too. The second of the
 * event chooses the member.
 */
export const lostMember = faultKind('lost-member', 4, {
  frozen: (world, event) => {
    const pods = () => world.cluster.podsOf(event.service);
    const lost = pods().find(({ name }) => name.endsWith(`-${event.atS % pods().length}`))!;
    const { process } = lost;
    const isPresent = (): boolean => pods().some((pod) => pod.process === process);
    process!.frozenMs = world.clock.wallMs();
    world.live(event.service).defects.add({ kind: 'hang', size: event.size, isIn: isPresent });
    world.at(event.atS + event.forS, () => isPresent() && rolloutRestart.happen(world, event, 0));
    return { cures: ['restartWorkload', 'restart'], pods: [lost.name], isPresent };
  },
});

/** Without these, an operator that always suspects the backend would pass. */
export const badReplicas = faultKind('bad-replicas', 2, {
  frozen: inPods('frozen'),
  damaged: inPods(DAMAGED, { isInFiles: true }),
});

/** The running processes keep connections to a service outside the cluster, which answers only new ones. */
export const stuckCalls = faultKind('stuck-calls', 2, {
  outside: inPods({
    kind: 'hang',
    logs: {
      own: 'token exchange failed: Post "http://192.0.2.7:8443/token": context canceled',
      client: undefined,
    },
  }),
});

const DROPPED = fails('server closed the connection unexpectedly', undefined);

/** The store refuses logins for 10 s, and the processes that run then keep failing after it is well again. */
export const keptFailure = faultKind('kept-failure', 2, {
  'after-outage': (world, event) => {
    const refuses = both('database "shop" is not currently accepting connections');
    inData(refuses)(world, { ...event, service: 'db', size: 1, forS: 10 });
    return inPods(DROPPED)(world, event);
  },
});

export const badData = faultKind('bad-data', 4, {
  'read-only': inData(both('cannot execute INSERT in a read-only transaction')),
  'missing-column': inData(both('column "price" of relation "items" does not exist')),
  'disabled-login': inData(both('role "app" is not permitted to log in')),
  'full-volume': inData(both('could not extend file "base/5/16402": No space left on device')),
  'unlogged-column': inData(fails(undefined, "Unknown column 'price' in 'field list'")),
  recovering: inData(both('the database system is in recovery mode')),
});

/** The application's database runs outside the cluster. Its errors name no host, and the only store inside is a Redis. */
export const managedDatabase = faultKind('managed-database', 4, {
  'no-connections': inData(fails('pq: sorry, too many clients already', undefined)),
  unreachable: inData(fails('Communications link failure', undefined)),
  // After a failover, the old connections lead to a replica.
  failover: inPods(fails('The MySQL server is running with the --read-only option', undefined)),
});

export const BYSTANDER = 'collector';

/** The application runs out of files. Then a workload freezes that only shares a Secret with it. */
export const besideBystander = faultKind('beside-bystander', 4, {
  'no-files': (world, event) => {
    world.at(event.atS + 20, () => inPods('frozen')(world, { ...event, service: BYSTANDER }));
    return inPods(fails('accept: too many open files', undefined))(world, event);
  },
});

export const BACKEND_KINDS = [stuckStore, stuckPooler, badReplica, badReplicas, badData];
