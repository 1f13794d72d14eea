// SPDX-License-Identifier: Apache-2.0
// What a rollback reads before it acts, and the writes that follow its first, also when the leader dies.
import { beforeAll, describe, expect, it } from 'vitest';
import type { HealingAction } from '../../../src/api/healing-action.ts';
import type { ApiRequest, ClusterPort } from '../../../src/base/domain/cluster/cluster.ts';
import { rollback } from '../../../src/control/healing/actions/undo/rollback/action.ts';
import { driveRecord } from '../../../src/control/healing/execute/protocol/driver.ts';
import { handBack } from '../../../src/control/healing/execute/shared/rollout/hand-back.ts';
import { requestOf } from '../../../src/kubernetes/objects/approval-request.ts';
import { parseHealingAction } from '../../../src/kubernetes/objects/parse-kinds.ts';
import { at, listAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { refuse } from '../../../src/offline/simulate/answers.ts';
import { ModelApiServer, PODS } from '../../../src/offline/simulate/api-server.ts';
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import { answerBy } from '../../model/answer-by.ts';
import { CauseWorld } from '../../model/cause-world.ts';
import { contrastAgainst } from '../../model/disturbances.ts';
import { ModelLeadership } from '../../model/lease.ts';
import { say } from '../../model/people.ts';
import { ACTIONS } from '../../model/shop.ts';

const namespace = 'shop';
const MAPS = { group: '', resource: 'configmaps' };

/** A bad release of `stock`, whose previous template has this `envFrom`. */
const afterBadRelease = async (...envFrom: readonly object[]): Promise<CauseWorld> => {
  const world = new CauseWorld({ actions: [{ name: 'back', rollback: { startupGrace: '1s' } }] });
  const previous = { namespace, name: 'stock-5d9c7b' };
  world.server.update({ group: 'apps', resource: 'replicasets' }, previous, ({ spec }) => {
    spec.template.spec.containers[0].envFrom = envFrom;
  });
  await world.clock.advance(120_000);
  world.workloads.get('stock')!.rollOut();
  await world.clock.advance(10_000);
  world.fail('stock');
  world.blame({}, ['stock']);
  return world;
};

/** Answers reads of ConfigMaps with a status, as long as there is one. */
const refusingMaps = ({ server }: CauseWorld, refusal: { status: number | null }): void => {
  const handle = server.handle.bind(server);
  server.handle = (user, request) =>
    request.resource === MAPS.resource && refusal.status !== null
      ? refuse(refusal.status, 'Refused', 'no')
      : handle(user, request);
};

const reasonOf = ({ state }: CauseWorld) => state.incidents()[0]?.status?.reason;
const OLD_MAP = { configMapRef: { name: 'old' } };
const putMap = ({ server }: CauseWorld) =>
  server.put(MAPS, { metadata: { namespace, name: 'old' } });

describe('a rollback in mode Auto', () => {
  it.each([
    ['RequireApproval', 403, true],
    ['RequireApproval', null, false],
    [undefined, 403, true],
    ['Allow', 403, false],
  ])(
    'with unreadConfigMaps %s and the refusal %s asks: %s',
    async (unreadConfigMaps, status, asks) => {
      const world = new CauseWorld({ actions: [{ name: 'back', rollback: { unreadConfigMaps } }] });
      const stock = world.workloads.get('stock')!;
      putMap(world);
      refusingMaps(world, { status });
      await world.clock.advance(600_000);
      stock.rollOut();
      await world.clock.advance(10_000);
      for (const { metadata } of stock.pods())
        world.server.update(PODS, metadata, ({ spec }) => {
          spec.containers[0].envFrom = [OLD_MAP];
        });
      world.fail('stock');
      world.blame({}, ['stock']);
      await world.pass(8);
      expect(
        world.state.actions().map((each) => each.status?.phase === 'AwaitingApproval'),
      ).toEqual([asks]);
      expect(world.writes()).toEqual(asks ? [] : ['deployments stock']);
    },
  );

  it('is refused while a ConfigMap is missing, and waits while it cannot be looked up', async () => {
    const world = await afterBadRelease(OLD_MAP);
    const refusal = { status: 500 as number | null };
    refusingMaps(world, refusal);
    await world.pass(8);
    expect([reasonOf(world), world.state.actions()]).toEqual(['FactMissing', []]);
    refusal.status = null;
    await world.pass(15);
    expect([reasonOf(world), world.state.actions()]).toEqual(['NoWayBack', []]);
    putMap(world);
    await world.pass(20);
    expect(world.writes()).toEqual(['deployments stock']);
  });

  it('asks for approval because of a Secret, which it does not read', async () => {
    const world = await afterBadRelease({ secretRef: { name: 'old' } });
    await world.pass(8);
    const { spec, status } = world.state.actions()[0]!;
    expect([spec.mode, status?.phase, world.writes()]).toEqual(['Approve', 'AwaitingApproval', []]);
    expect(spec.approvalReason).toContain('Secret old');
    expect(status?.message).toContain(spec.approvalReason);
    expect(requestOf('healingaction', { spec }).what).toContain(spec.approvalReason);
    say(world.server, world.server.all(ACTIONS)[0]!);
    await world.pass(5);
    expect(world.writes()).toEqual(['deployments stock']);
    expect(world.server.audit.filter(({ request }) => request.resource === 'secrets')).toEqual([]);
  });

  it('asks while it may not read a ConfigMap, and acts by itself once it may', async () => {
    const world = await afterBadRelease(OLD_MAP);
    const refusal = { status: 403 as number | null };
    refusingMaps(world, refusal);
    putMap(world);
    await world.pass(8);
    refusal.status = 500;
    await world.pass(65);
    expect([reasonOf(world), world.writes()]).toEqual(['AwaitingApproval', []]);
    refusal.status = null;
    await world.pass(65);
    expect(world.state.actions().map(({ spec }) => spec.mode)).toEqual(['Approve', 'Auto']);
    expect(world.writes()).toEqual(['deployments stock']);
  });
});

it('a rollback waits for its Job, and for one attempt after that is deleted', async () => {
  const world = await afterBadRelease();
  const { server, clock } = world;
  const kind = { group: 'batch', resource: 'jobs' };
  const exit = () => {
    const startupExits = { lastStartMs: clock.wallMs(), lastEndMs: clock.wallMs() };
    world.blame(
      { release: { ...contrastAgainst(world.workloads.get('stock')!.template), startupExits } },
      ['stock'],
    );
  };
  const name = 'stock-setup';
  server.put(kind, { metadata: { namespace, name }, spec: { template: {} }, status: {} });
  exit();
  await world.pass(8);
  expect([reasonOf(world), world.state.actions()]).toEqual(['NotCorroborated', []]);
  server.remove(kind, { namespace, name });
  await world.pass(40);
  expect([reasonOf(world), world.writes()]).toEqual(['NotCorroborated', []]);
  exit();
  await world.pass(20);
  expect(world.writes()).toEqual(['deployments stock']);
});

describe('a rollback without the permission', () => {
  it.each([
    ['DryRun', 'User "homeostat" cannot patch', ['Simulated']],
    ['DryRun', 'a webhook denied the request', []],
    ['Approve', 'User "homeostat" cannot patch', []],
    ['Auto', 'User "homeostat" cannot patch', []],
  ])('in mode %s, after "%s", has the records %j', async (mode, answer, phases) => {
    const world = await afterBadRelease();
    const { server } = world;
    world.addPolicy('errors', { mode, actions: [{ name: 'back', rollback: {} }] });
    const handle = server.handle.bind(server);
    server.handle = (user, request) =>
      request.resource === 'deployments' && request.verb === 'patch'
        ? refuse(403, 'Forbidden', answer)
        : handle(user, request);
    await world.pass(8);
    expect(world.state.actions()).toMatchObject(
      phases.map((phase) => ({
        spec: { missingPermission: expect.stringContaining('rbac.rollback=true') },
        status: { phase },
      })),
    );
    expect(reasonOf(world) === 'RBACDenied').toBe(mode !== 'DryRun');
  });
});

describe('a rollback that did not help', () => {
  it('is admitted, with a new diagnosis and the command that brings the release back', async () => {
    const world = await afterBadRelease();
    await world.pass(10);
    world.blame({ kind: 'Code', probability: 0.91 }, ['stock']);
    await world.pass(150);
    const { spec, status: done } = world.state.actions()[0]!;
    expect([done?.reason, spec.undoCommand]).toEqual([
      'Ineffective',
      'kubectl rollout undo deployment/stock -n shop --to-revision=2',
    ]);
    const { status } = world.state.incidents()[0]!;
    expect([status?.state, status?.cause?.type]).toEqual(['Escalated', 'Code']);
    expect(status?.message).toContain(spec.undoCommand);
  });
});

describe('after its first write', () => {
  const SETS = { group: 'apps', resource: 'statefulsets' };
  const place = { namespace, name: 'db' };
  const managing = (manager: string, operation: string, field: string) => ({
    manager,
    operation,
    apiVersion: 'apps/v1',
    fieldsType: 'FieldsV1',
    fieldsV1: { 'f:spec': { 'f:template': { 'f:spec': { [`f:${field}`]: {} } } } },
  });
  const HELM = managing('helm', 'Apply', 'hostname');
  let example: HealingAction;

  beforeAll(async () => {
    const world = await afterBadRelease();
    await world.pass(5);
    example = world.state.actions()[0]!;
  });

  /** The template of a StatefulSet was just written back. Its pods are `revision` or, if not Ready, `revision!`. */
  const reverted = (pods: readonly string[], { handsBack = true } = {}) => {
    const clock = new VirtualClock();
    const server = new ModelApiServer(clock);
    const managedFields = [HELM, managing('homeostat', 'Update', 'nodeSelector')];
    const managed = { ...place, managedFields };
    const { metadata } = server.put(SETS, {
      metadata: managed,
      spec: { replicas: pods.length, selector: { matchLabels: { app: 'db' } } },
      status: { observedGeneration: 1, updateRevision: 'good' },
    });
    const workload = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'db', uid: metadata.uid };
    const putPod = (pod: string, ordinal: number) =>
      server.put(PODS, {
        metadata: {
          namespace,
          name: `db-${ordinal}`,
          labels: { app: 'db', 'controller-revision-hash': pod.replace('!', '') },
          ownerReferences: [{ ...workload, controller: true }],
        },
        status: { conditions: [{ type: 'Ready', status: pod.endsWith('!') ? 'False' : 'True' }] },
      });
    pods.forEach(putPod);
    server.onChange(({ type, object }) => {
      if (type === 'DELETED') putPod('good', Number(object.metadata.name.slice(3)));
    });
    const preconditions = { uid: metadata.uid, resourceVersion: '1' };
    const revert = { ...example.spec.intents[0]!, preconditions };
    const second = handsBack ? [handBack(revert, { metadata: { managedFields: [HELM] } })] : [];
    const now = new Date(clock.wallMs()).toISOString();
    server.put(ACTIONS, {
      apiVersion: 'homeostat.dev/v1alpha1',
      kind: 'HealingAction',
      metadata: { namespace, name: 'back' },
      spec: { ...example.spec, workload, intents: [revert, ...second] },
      status: { phase: 'Settling', admittedAt: now, actedAt: now, doneAt: [now] },
    });
    const record = () => parseHealingAction(server.all(ACTIONS)[0])!;
    /** Leads for some seconds; `port` stands between it and the server. */
    const lead = async (epoch: number, seconds: number, port = server.portFor('operator')) => {
      const over = new AbortController();
      const unused = () => Promise.reject(new Error('not after the first write'));
      const ports = {
        cluster: port,
        clock,
        epoch,
        action: rollback,
        decide: unused,
        readApprovalDecision: unused,
        analysis: { query: answerBy({}) },
        leadership: new ModelLeadership(clock, 'operator', epoch),
      };
      void driveRecord(record(), ports, over.signal);
      await clock.advance(1_000 * seconds);
      over.abort();
    };
    const effects = () =>
      server.audit.filter(
        ({ request: { verb, group } }) =>
          !['get', 'list'].includes(verb) && group !== ACTIONS.group,
      );
    const done = () =>
      effects()
        .filter(({ status }) => status < 300)
        .map(({ request }) => request.name);
    const managers = () =>
      listAt(server.find(SETS, place), 'metadata', 'managedFields').map((each) => [
        at(each, 'manager'),
        Object.keys(at(each, 'fieldsV1', 'f:spec', 'f:template', 'f:spec') ?? {}),
      ]);
    return { server, record, lead, effects, done, managers };
  };
  const HANDED_BACK = [['helm', ['f:hostname', 'f:nodeSelector']]];
  const isWrite = ({ verb }: ApiRequest): boolean => verb === 'patch' || verb === 'create';

  it.each([1, 2, 3, 4, 5, 6, 7, 8, 9].flatMap((n) => [[n, true] as const, [n, false] as const]))(
    'hands the fields back and evicts each pod that got stuck, once, if the leader dies at write %i (arrived: %s)',
    async (fatal, arrives) => {
      const { server, record, lead, effects, done, managers } = reverted(['bad!', 'bad', 'bad!']);
      let writes = 0;
      const dying: ClusterPort = {
        send: (request) => {
          writes += Number(isWrite(request));
          if (writes < fatal) return Promise.resolve(server.handle('operator', request));
          if (arrives) server.handle('operator', request);
          return new Promise(() => undefined);
        },
      };
      await lead(1, 10, dying);
      await lead(2, 45);
      expect(done()).toEqual(['db', 'db-0', 'db-2']);
      expect(managers()).toEqual(HANDED_BACK);
      expect(record().status?.extraIntent).toBeUndefined();
      for (const { index, request } of effects()) {
        const announced = at(server.audit[index - 1]?.request.body, 'status');
        expect(at(announced, 'phase')).toBe('Executing');
        if (request.subresource === 'eviction')
          expect(at(announced, 'extraIntent', 'path')).toContain(`/${request.name}/`);
      }
    },
  );

  it('hands back within seconds though the controller keeps writing the status', async () => {
    const { server, lead, managers } = reverted(['bad']);
    let conflicts = 6;
    await lead(1, 3, {
      send: async (request) => {
        if (isWrite(request) && request.resource === SETS.resource && conflicts-- > 0)
          server.update(SETS, place, ({ status }) => Object.assign(status, { conflicts }));
        return server.handle('operator', request);
      },
    });
    expect(managers()).toEqual(HANDED_BACK);
  });

  it('evicts nothing while a pod that was replaced is not Ready', async () => {
    const { lead, done } = reverted(['bad!', 'bad!', 'good!']);
    await lead(1, 20);
    expect(done()).toEqual(['db']);
  });

  it('gives up in time where the eviction stays refused', async () => {
    const { server, lead, record } = reverted(['bad!']);
    let attempts = 0;
    await lead(1, 900, {
      send: async (request) => {
        if (request.subresource !== 'eviction') return server.handle('operator', request);
        attempts += 1;
        return refuse(429, 'TooManyRequests', 'it would violate the disruption budget');
      },
    });
    expect(record().status).toMatchObject({ phase: 'Failed', reason: 'SettleTimeout' });
    expect(attempts).toBeGreaterThan(1);
    expect(attempts).toBeLessThan(20);
  });

  it('finishes a record of an earlier version, which hands nothing back', async () => {
    const { server, lead, record, done } = reverted(['good', 'bad!'], { handsBack: false });
    server.update(SETS, place, ({ status }) => Object.assign(status, { updatedReplicas: 2 }));
    await lead(1, 10);
    expect([done(), record().status?.phase]).toEqual([['db-1'], 'Verifying']);
  });
});
