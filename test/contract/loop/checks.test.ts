// SPDX-License-Identifier: Apache-2.0
// The cause checks and restart checks that no golden case reaches. Each test reads the Incident that the whole loop writes.
import { expect, it, onTestFinished } from 'vitest';
import { NOT_BY_POD } from '../../../src/base/domain/actions/trial.ts';
import type { Disturbance, Suspect } from '../../../src/base/domain/diagnosis/disturbance.ts';
import type { ErrorClass } from '../../../src/base/domain/diagnosis/fault.ts';
import { REFUSED } from '../../../src/base/domain/evidence/evidence.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { CauseWorld } from '../../model/cause-world.ts';
import { DEPLOYMENTS, type Json } from '../../soak/cluster/objects.ts';
import { ours } from './revert-stage.ts';
import { freeze, trialStage } from './trial-stage.ts';

const CART = { namespace: 'shop', name: 'cart' };
/** Too low to confirm a cause. */
const UNSURE = 0.5;

/** A world that has been healthy for long enough that no pod counts as new. */
const healthyWorld = async (prepare?: (world: CauseWorld) => void): Promise<CauseWorld> => {
  const world = new CauseWorld({ actions: [{ name: 'try', restartWorkload: {} }] });
  onTestFinished(() => world.operator.stop());
  prepare?.(world);
  await world.clock.advance(900_000);
  world.keepsFailing = true;
  return world;
};

interface Ranking {
  readonly suspect: Partial<Suspect>;
  /** The name of the first suspect, if that is not `cart` itself. */
  readonly at?: string;
  readonly errors?: readonly ErrorClass[];
  readonly more?: Partial<Disturbance>;
}

const outside = (errors: readonly ErrorClass[]): Ranking => ({
  suspect: { kind: 'Database' },
  at: 'db.example.com',
  errors,
});

/** Makes `cart` fail, and tells the operator what the analysis has made of that. */
const failCart = (world: CauseWorld, { suspect, at = 'cart', errors = [], more }: Ranking) => {
  const signs = [{ text: 'calls fail', namespace: 'shop', traceIds: [], errors }];
  world.fail('cart');
  world.blame({ signs, ...suspect }, [...new Set([at, 'cart'])]);
  world.disturbances = world.disturbances.map((each) => ({ ...each, ...more }));
};

/** Makes `stock` fail too, with a fault of its own. */
const alsoFailStock = (world: CauseWorld, kind: Suspect['kind']): void => {
  const ofCart = world.disturbances;
  world.fail('cart', 'stock');
  world.blame({ kind }, ['stock']);
  world.disturbances = [...ofCart, ...world.disturbances];
};

const editPods = (world: CauseWorld, name: string, edit: (pod: Json) => void): void => {
  for (const { metadata } of world.workloads.get(name)!.pods())
    world.server.update(PODS, metadata, edit);
};

const diagnosisAfter = async (world: CauseWorld, seconds: number) => {
  await world.pass(seconds);
  const incidents = world.state.incidents();
  const ofCart = incidents.find(({ spec }) => spec.subject.workload.name === CART.name);
  return (ofCart ?? incidents[0])?.status?.diagnosis;
};

/** Expects that a check holds back the restart of `cart`. */
const expectObjection = async (world: CauseWorld, check: string, seconds = 50): Promise<void> => {
  expect((await diagnosisAfter(world, seconds))?.restart?.check).toBe(check);
  expect(world.server.peek(ours('healingactions'))).toEqual([]);
};

it('does not confirm a fault that a proxy only passes on', async () => {
  const world = await healthyWorld();
  failCart(world, { suspect: { kind: 'Code' }, more: { passedOn: { isTrusted: true } } });
  expect(await diagnosisAfter(world, 50)).toMatchObject({
    check: 'ProxyPassesOn',
    cause: { name: 'cart', kind: 'Upstream' },
    doubt: expect.any(String),
  });
});

it.each([
  [null, 'Code'],
  ['it is not clear', 'Volume'],
])('blames a full volume only for a fault that is in doubt (%s)', async (doubt, kind) => {
  const world = await healthyWorld();
  const workloadUid = world.workloads.get('cart')!.uid;
  const fullClaims = [{ workloadUid, claim: 'data', what: 'space' }];
  failCart(world, { suspect: { kind: 'Code' }, more: { doubt, fullClaims } });
  expect(await diagnosisAfter(world, 50)).toMatchObject({ check: 'VolumeFull', cause: { kind } });
});

it('names a suspected full volume in the title', async () => {
  const world = await healthyWorld();
  const fullClaims = [
    { workloadUid: world.workloads.get('cart')!.uid, claim: 'data', what: 'space' },
  ];
  failCart(world, { suspect: { kind: 'Code' }, more: { doubt: 'it is not clear', fullClaims } });
  expect((await diagnosisAfter(world, 50))?.doubt).toContain('full volume');
  expect(world.server.peek(ours('incidents'))).toMatchObject([
    { status: { title: 'Volume filling up in cart (suspected)' } },
  ]);
});

it('confirms an overload that a proxy has measured', async () => {
  const world = await healthyWorld();
  const more = { doubt: 'it is not clear', overload: { before: 10, now: 40 } };
  failCart(world, { suspect: { kind: 'Slow', probability: UNSURE }, more });
  const diagnosis = await diagnosisAfter(world, 50);
  expect(diagnosis).toMatchObject({ check: 'Overload', cause: { name: 'cart', kind: 'Surge' } });
  expect(diagnosis?.doubt).toBeUndefined();
});

it('does not take pods that cannot be created for a workload that was scaled to zero', async () => {
  const world = await healthyWorld();
  const stock = world.workloads.get('stock')!;
  stock.setReplacing(false);
  for (const { metadata } of stock.pods()) world.server.remove(PODS, metadata);
  failCart(world, { suspect: { kind: 'Scaling' }, at: 'stock' });
  expect(await diagnosisAfter(world, 50)).toMatchObject({
    check: 'PodsMissing',
    cause: { name: 'stock', kind: 'Unavailable' },
  });
});

it('does not confirm a cause whose ConfigMaps it cannot read', async () => {
  const world = await healthyWorld((own) => {
    const envFrom = [{ configMapRef: { name: 'cart' } }];
    own.server.update(DEPLOYMENTS, CART, ({ spec }) => {
      spec.template.spec.containers[0].envFrom = envFrom;
    });
    editPods(own, 'cart', ({ spec }) => Object.assign(spec.containers[0], { envFrom }));
  });
  world.restart(({ request }) =>
    request.resource === 'configmaps' ? { kind: 'refuse', status: 500 } : null,
  );
  failCart(world, { suspect: { kind: 'Memory' } });
  expect(await diagnosisAfter(world, 50)).toMatchObject({
    check: 'SettingsUnread',
    doubt: expect.any(String),
  });
});

it('suspects the only pod of a workload without backends when its probe times out', async () => {
  const stage = await trialStage({ replicas: 1 });
  onTestFinished(() => stage.kill());
  await stage.run(300);
  const { name, object } = freeze(stage)[0]!;
  stage.server.put({ group: '', resource: 'events' }, {
    metadata: { namespace: 'shop', name },
    type: 'Warning',
    reason: 'Unhealthy',
    message: 'Readiness probe failed: Get "http://10.0.0.1/up": context deadline exceeded',
    involvedObject: { kind: 'Pod', name, uid: object.metadata.uid },
    lastTimestamp: new Date(stage.clock.wallMs() + 5_000).toISOString(),
  } as Json);
  await stage.run(90);
  expect(stage.incident.diagnosis).toMatchObject({
    check: 'ProbeTimesOut',
    cause: { name: 'web', errorClass: 'Timeout' },
  });
});

it('tries no restart while a workload that may be a dependency is down', async () => {
  const world = await healthyWorld();
  const stock = world.workloads.get('stock')!;
  for (const { metadata } of stock.pods()) stock.setReady(metadata.name, false);
  await world.pass(5);
  failCart(world, { suspect: { kind: 'Code' } });
  await expectObjection(world, 'DependencyDown');
});

it('tries no restart just after the kubelet has restarted a container', async () => {
  const world = await healthyWorld();
  const startedAt = new Date(world.clock.wallMs()).toISOString();
  const { metadata } = world.workloads.get('cart')!.pods()[0]!;
  world.server.update(PODS, metadata, ({ status }) => {
    Object.assign(status.containerStatuses[0], {
      restartCount: 1,
      state: { running: { startedAt } },
    });
  });
  await world.pass(1);
  failCart(world, { suspect: { kind: 'Code' } });
  await expectObjection(world, 'Starting', 5);
});

it('does not guess which replica fails if a working one would stop first', async () => {
  const world = await healthyWorld(({ server }) =>
    server.update(DEPLOYMENTS, CART, ({ spec }) => {
      spec.strategy = { type: 'Recreate' };
    }),
  );
  world.measures = { errorShare: 0.5, [NOT_BY_POD]: 1 };
  failCart(world, { suspect: { kind: 'Code' } });
  await expectObjection(world, 'WhichReplica');
});

it('does not restart a client that cannot connect while another workload fails too', async () => {
  const world = await healthyWorld();
  failCart(world, {
    suspect: { kind: 'Upstream' },
    at: 'api.example.com',
    errors: ['Unreachable'],
  });
  alsoFailStock(world, 'Volume');
  await expectObjection(world, 'SharedFault');
});

it.each<[string, Ranking, number, boolean]>([
  ['a stopped database', outside(['Unreachable', 'StoppedListening']), 600, true],
  ['a database that does not respond', outside(['Unreachable']), 120, false],
  ['one bug in all replicas', { suspect: { kind: 'Code' }, errors: ['ProgramBug'] }, 600, true],
])('waits, and then asks: %s', async (_, ranking, seconds, hasWarning) => {
  const world = await healthyWorld();
  failCart(world, ranking);
  await expectObjection(world, 'TooEarly', seconds - 70);
  await world.pass(80);
  const [request] = world.server.peek(ours('healingactions'));
  expect(request?.spec.trial.warning !== undefined).toBe(hasWarning);
  expect(request?.spec.approvalCase.reasons.includes('OtherCause')).toBe(hasWarning);
});

it('does not restart a database that only its callers report', async () => {
  const world = await healthyWorld((own) =>
    editPods(own, 'stock', ({ spec }) => {
      spec.volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'rows' } }];
      spec.containers[0].volumeMounts = [{ name: 'data', mountPath: '/data' }];
    }),
  );
  failCart(world, { suspect: { kind: 'Silent' }, at: 'stock' });
  await expectObjection(world, 'StoreServes');
});

it('does not restart pods that pass their probes while calls to them are refused', async () => {
  const world = await healthyWorld((own) =>
    editPods(own, 'cart', ({ spec }) => {
      spec.containers[0].readinessProbe = { httpGet: { path: '/up', port: 80 } };
    }),
  );
  Object.assign(world, { unanswered: ['cart'], measures: REFUSED });
  failCart(world, { suspect: { kind: 'Silent' } });
  await expectObjection(world, 'WrongAddress');
});

it('does not restart a victim while the evidence for the confirmed cause fades', async () => {
  const world = await healthyWorld();
  failCart(world, { suspect: { kind: 'SlowQuery' }, at: 'db.example.com' });
  await world.pass(50);
  failCart(world, { suspect: { kind: 'Code', probability: UNSURE } });
  await expectObjection(world, 'NoSuspicion', 10);
});

it('does not restart a workload whose possible callee crashes', async () => {
  const world = await healthyWorld();
  failCart(world, { suspect: { kind: 'Silent' } });
  alsoFailStock(world, 'Crash');
  await expectObjection(world, 'SharedFault');
});
