// SPDX-License-Identifier: Apache-2.0
// Two equal Deployments on a real node get the same requests, which grow ninefold. Both have the same HPA on
// CPU, fed by the real kubelet and metrics-server; one also has a policy, which has never seen this demand.
// At the height of the surge the operator is killed. The next one gets no telemetry: all it finds is a floor.
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { Floor } from '../../src/base/domain/actions/scaling.ts';
import { FLOOR } from '../../src/base/domain/cluster/marks.ts';
import { ratesOf } from '../../src/offline/simulate/scaling/trace/read-trace.ts';
import { ofLength } from '../length.ts';
import type { AuditEvent } from '../rig/control-plane/audit.ts';
import { apply, OPERATOR } from '../rig/operator/objects.ts';
import type { OperatorProcess } from '../rig/operator/operator-process.ts';
import type { RealNodeCluster } from '../rig/real-node/real-node-cluster.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { startRealNode } from '../rig/real-node/start-real-node.ts';
import { type Outcome, secondsAbove } from '../rig/surge/load.ts';
import {
  addressOf,
  generateLoad,
  HOME,
  install,
  read,
  SHOP,
  scalingPolicy,
} from '../rig/surge/stage.ts';
import { surgeImage, surgeObjects } from '../rig/surge/workload.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const [PLAIN, HELPED] = ['plain', 'helped'];
const NAMES = [PLAIN, HELPED];

const GOAL = { seconds: 2, percentile: 0.95 };
const START_SECONDS = ofLength(10, 20);
/** Requests a second, with straight lines between. One pod serves ten. */
const RATES = ratesOf({
  name: 'surge',
  notes: [],
  seconds: ofLength([0, 25, 55, 150], [0, 80, 200, 380]),
  rates: [5, 5, 45, 45],
});
const KILLED_AT_MS = 1_000 * (RATES.length - 35);

/** The floor has expired when the Lease has. */
const LEASE = ['--lease-duration=32s', '--renew-deadline=28s'];

/** An HPA, a scale or a Lease, as much as is read here. */
interface Written {
  readonly metadata: { readonly annotations?: Readonly<Record<string, string>> };
  readonly spec: { readonly minReplicas?: number; readonly replicas?: number };
}

let cluster: RealNodeCluster;
let audit: readonly AuditEvent[] = [];
let load: Outcome;

const floorOn = ({ metadata }: Written): Floor | null =>
  JSON.parse(metadata.annotations?.[FLOOR] ?? 'null');

/** Writes that took effect. @param path how theirs ends */
const writesTo = (path: string) =>
  audit
    .filter(
      ({ requestURI }) =>
        requestURI.split('?')[0]?.endsWith(path) && !requestURI.includes('dryRun'),
    )
    .filter(({ responseStatus }) => responseStatus?.code === 200)
    .map(({ responseObject, stageTimestamp, userAgent = '' }) => ({
      ...(responseObject as Written),
      atMs: Date.parse(stageTimestamp),
      userAgent,
    }));

const resultOf = (name: string) => {
  const scalings = writesTo(`deployments/${name}/scale`).map(({ atMs, spec }) => ({
    second: Math.round((atMs - load.beganMs) / 1_000),
    replicas: spec.replicas,
  }));
  const pods = RATES.map(
    (_, now) => scalings.findLast(({ second }) => second <= now)?.replicas ?? 1,
  );
  const own = load.answers[NAMES.indexOf(name)] ?? [];
  const seconds = secondsAbove(own, GOAL);
  const podHours = pods.reduce((sum, each) => sum + each, 0) / 3_600;
  const lost = own.filter(({ latencyMs }) => latencyMs === null).length;
  const course = scalings.map(({ second, replicas }) => `${replicas} at ${second} s`).join(', ');
  const text = `above the SLO for ${seconds} of ${RATES.length} s, ${podHours.toFixed(3)} pod-hours, ${lost} of ${own.length} requests refused; replicas: ${course}`;
  return { seconds, mostPods: Math.max(...pods), text };
};

/** @returns the address of its Service, when that answers */
const deploy = async (name: string, { ports }: OperatorProcess): Promise<string> => {
  const endpoint = `http://${cluster.hostIp}:${ports.http}`;
  await apply(
    cluster,
    surgeObjects({ namespace: SHOP, name, endpoint, startSeconds: START_SECONDS }),
  );
  return addressOf(cluster, name);
};

describe.skipIf(skip !== undefined)('a surge, with and without a policy on the HPA', () => {
  beforeAll(async () => {
    cluster = await startRealNode({ name: 'surge', dns: false, images: [await surgeImage()] });
    const startOperator = await install(cluster);
    await apply(cluster, [scalingPolicy(HELPED, { expiry: '30s' })]);
    const first = await startOperator('first', LEASE);
    const hosts = await Promise.all(NAMES.map((name) => deploy(name, first)));
    [load] = await Promise.all([
      generateLoad(cluster, hosts, RATES),
      sleep(KILLED_AT_MS).then(() => {
        first.signal('SIGKILL');
        return startOperator('successor', LEASE);
      }),
    ]);
    for (const { message, detail } of first.log())
      if (message === 'the scaling of a workload has changed') console.log(detail);
    await cluster.waitFor(
      'no floor stands',
      async () =>
        floorOn(
          await read(cluster, '/apis/autoscaling/v2', `horizontalpodautoscalers/${HELPED}`),
        ) === null,
    );
    audit = await cluster.audit.read();
  });
  afterAll(() => cluster?.stop());

  it('is above the SLO for clearly less time with the policy', () => {
    const [plain, helped] = [resultOf(PLAIN), resultOf(HELPED)];
    console.log(`HPA alone:       ${plain.text}\nwith the policy: ${helped.text}`);
    expect(plain.mostPods, 'the HPA alone is at work too').toBeGreaterThan(2);
    expect(helped.seconds).toBeLessThan(0.75 * plain.seconds);
  });

  it('writes nothing of theirs but the one HPA', () => {
    const written = audit
      .filter(({ user }) => user.username === `system:serviceaccount:${HOME}:${OPERATOR}`)
      .flatMap(({ objectRef }) => objectRef ?? [])
      .filter(
        ({ namespace, apiGroup, resource }) =>
          namespace === SHOP && apiGroup !== 'homeostat.dev' && resource !== 'events',
      )
      .map(({ resource, name }) => `${resource}/${name}`);
    expect([...new Set(written)]).toEqual([`horizontalpodautoscalers/${HELPED}`]);
  });

  it('has the expired floor given back within 30 s by who leads next', () => {
    const isSuccessors = ({ userAgent }: { userAgent: string }) => userAgent.includes('successor');
    const writes = writesTo(`horizontalpodautoscalers/${HELPED}`);
    const [left, given] = [
      writes.findLast((each) => !isSuccessors(each)),
      writes.find(isSuccessors),
    ];
    expect(left?.spec.minReplicas).toBeGreaterThan(3);
    expect(given?.spec.minReplicas).toBe(1);
    const expiredMs = Date.parse((left && floorOn(left))?.until ?? '');
    const ledMs = writesTo(`leases/${OPERATOR}`).find(isSuccessors)?.atMs ?? Number.NaN;
    const givenMs = given?.atMs ?? Number.NaN;
    console.log(
      `given back ${givenMs - expiredMs} ms after the expiry, ${givenMs - ledMs} ms after the takeover`,
    );
    expect(givenMs).toBeGreaterThanOrEqual(expiredMs);
    expect(givenMs - ledMs).toBeLessThan(30_000);
  });
});
