// SPDX-License-Identifier: Apache-2.0
// The trial of a restart, from the fault to the last pod.

import { describe, expect, it } from 'vitest';
import { healingActionStatusSchema } from '../../../src/api/healing-action.ts';
import { scan } from '../../../src/offline/scan/scan.ts';
import type { Source } from '../../../src/offline/scan/source.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { ofLength } from '../../length.ts';
import { CauseWorld } from '../../model/cause-world.ts';
import { say } from '../../model/people.ts';
import { BUDGETS, type Json } from '../../soak/cluster/objects.ts';
import { ours, type RevertStage, SERVICES, WEB } from './revert-stage.ts';
import { census, freeze, type Response, trialStage, withTraffic } from './trial-stage.ts';

const REPLACED = { old: 0, new: 2, detached: 0 };
const KEPT = { old: 2, new: 0, detached: 0 };

const results = ({ records }: RevertStage) =>
  records.map(({ spec, status }) =>
    [spec.step.name, spec.workload.name, status.phase, status.trial?.verdict ?? status.reason]
      .filter(Boolean)
      .join(' '),
  );

const approveUntil = async (stage: RevertStage, isDone: (trial: Json) => unknown) => {
  say(stage.server, (await stage.asked()).records.at(-1));
  await stage.run(200, () => stage.action.trial && isDone(stage.action.trial));
};

const finish = async (stage: RevertStage) => {
  const at = stage.records.findLastIndex(({ spec }) => spec.trial);
  await stage.run(400, () => stage.records[at].status.finishedAt);
  await stage.run(5);
};

const release = ({ cluster }: RevertStage, image: string) => {
  const template = structuredClone(cluster.templateOf('web'));
  template.spec.containers[0].image = image;
  cluster.edit('web', { template }, 'helm');
};

const scanned = async ({ server, clock }: RevertStage) => {
  const list: Source['list'] = async ({ type }, take) => {
    for (const each of server.all(type)) take(each);
    return null;
  };
  return (await scan({ list }, { nowMs: clock.wallMs(), afterMs: 10_000, needs: [] })).problems;
};

const mounting =
  (mountPath: string) =>
  ({ spec: { template } }: Json) => {
    template.spec.volumes = [{ name: 'files', emptyDir: {} }];
    template.spec.containers[0].volumeMounts = [{ name: 'files', mountPath }];
  };

describe('pods that have all stopped being Ready', () => {
  it.each([
    ['a Deployment', {}, false, 'release'],
    ['one with scratch files', { adjust: mounting('/tmp') }, false, 'release'],
    ['one with data', { adjust: mounting('/data') }, true, 'release'],
    ['Recreate', { strategy: { type: 'Recreate' } }, false, 'evict'],
    ['a StatefulSet', { kind: 'StatefulSet' }, true, 'evict'],
  ])('are replaced by one action: %s', async (_, options, risksData, verb) => {
    const stage = await trialStage(options);
    const old = freeze(stage);
    await stage.run(90, () => stage.incident);
    expect(stage.incident.reason).not.toBe('NoRemedy');
    await stage.run(90, () => stage.action);
    expect(stage.records).toMatchObject([{ spec: { mode: 'Approve', intents: [{ verb }] } }]);
    expect(stage.records[0].spec.approvalCase.reasons.includes('DataAtRisk')).toBe(risksData);
    expect(await scanned(stage)).toMatchObject([{ ifInstalled: { action: 'restart' } }]);
    await stage.decide();
    await stage.run(60, () => stage.incident.closedAt);
    expect([results(stage), census(stage, old)]).toEqual([['try web Succeeded Better'], REPLACED]);
    expect(healingActionStatusSchema.parse(stage.action).trial?.completed).toBe(2);
    expect(stage.incident.outcome).toBe('Healed');
  });

  it('stay if they recover beside the new pod', async () => {
    const stage = await trialStage();
    const old = freeze(stage);
    await approveUntil(stage, ({ pod }) => pod);
    for (const { process } of old) process!.frozenMs = Infinity;
    await finish(stage);
    await stage.run(60, () => stage.incident.closedAt);
    expect([results(stage), census(stage, old)]).toEqual([
      ['try web Undone OthersRecovered'],
      KEPT,
    ]);
    expect(stage.incident.outcome).toBe('GoneByItself');
  });

  it('get one trial among all workloads with the same fault', async () => {
    const others = Array.from({ length: ofLength(3, 19) }, (_, at) => `app${at}`);
    const stage = await trialStage({ others });
    stage.startS = () => Infinity;
    for (const name of ['web', ...others]) freeze(stage, name);
    await (await stage.asked()).decide();
    await stage.run(60);
    // The workload has one replica, whose replacement may have waited for a lock.
    expect(stage.records).toMatchObject([
      { status: { phase: 'Undone', trial: { verdict: 'Unclear' } } },
    ]);
  });

  it('are left attached if a budget refuses the eviction', async () => {
    const stage = await trialStage({ replicas: 3 });
    const spec = { maxUnavailable: 1, selector: { matchLabels: { app: 'web' } } };
    stage.server.put(BUDGETS, { metadata: WEB, spec });
    const old = freeze(stage);
    await (await stage.asked()).decide();
    await stage.run(60);
    expect(stage.records).toMatchObject([{ status: { reason: 'PDBBlocked' } }]);
    expect(census(stage, old).detached).toBe(0);
  });

  it('are not replaced further once the policy is suspended', async () => {
    const stage = await trialStage();
    const old = freeze(stage);
    await approveUntil(stage, ({ pod }) => pod);
    stage.server.update(ours('healingpolicies'), WEB, ({ spec }) =>
      Object.assign(spec, { suspend: true }),
    );
    await finish(stage);
    expect([stage.action.reason, census(stage, old)]).toEqual([
      'Paused',
      { old: 1, new: 1, detached: 0 },
    ]);
  });

  it('are given back at once when a deploy begins', async () => {
    const stage = await trialStage();
    const old = freeze(stage);
    await approveUntil(stage, () => true);
    release(stage, 'web:2');
    await stage.run(3);
    expect([stage.action.reason, census(stage, old).detached]).toEqual(['TargetChanged', 0]);
  });

  it('say what helped before, and escalate when the fault keeps coming back', async () => {
    const stage = await trialStage({ replicas: 1, policy: { safety: { recurrence: { max: 2 } } } });
    for (const _ of [1, 2]) {
      freeze(stage);
      await (await stage.asked()).decide();
      await stage.run(60);
    }
    freeze(stage);
    await stage.run(60);
    expect(stage.records.map(({ spec }) => spec.trial.helped?.times)).toEqual([undefined, 1]);
    expect(stage.incident).toMatchObject({ state: 'Escalated', reason: 'Recurrence' });
  });

  it.each([
    [3, 'Succeeded Better', REPLACED, 2],
    [Infinity, 'Undone NotBetter', KEPT, 0],
  ])(
    'end the same if the leader is killed after every write; a start takes %d s',
    async (startS, result, pods, evictions) => {
      const stage = await trialStage();
      stage.startS = () => startS;
      const old = freeze(stage);
      await stage.asked();
      // A leader's first write is its epoch. Every second attempt may be sent, and is then never confirmed.
      let [epoch, attempts] = [1, 0];
      stage.afterWrite = ({ resource, body }: Json) => {
        const { fence = { epoch }, phase } = body.status ?? {};
        const isSpared = fence.epoch !== epoch || (phase === 'Executing' && ++attempts % 2 === 0);
        epoch = fence.epoch;
        if (!isSpared && ['pods', 'healingactions'].includes(resource)) stage.kill();
      };
      await stage.decide();
      expect([results(stage), census(stage, old)]).toEqual([[`try web ${result}`], pods]);
      expect(stage.writes.filter(({ subresource }) => subresource === 'eviction')).toHaveLength(
        evictions,
      );
      expect(epoch).toBeGreaterThan(8);
    },
  );
});

it('removes only the pod that a corrected StatefulSet waits for', async () => {
  const stage = await trialStage({ kind: 'StatefulSet' });
  stage.crashes = () => stage.cluster.templateOf('web').spec.containers[0].image === 'web:2';
  release(stage, 'web:2');
  await stage.run(10);
  release(stage, 'web:1');
  const old = stage.cluster.podsOf('web');
  expect(await scanned(await stage.asked())).toMatchObject([
    { fix: { commands: ['kubectl delete pod/web-1 -n shop'] } },
  ]);
  await stage.decide();
  expect([results(stage), census(stage, old)]).toEqual([
    ['try web Succeeded Better'],
    { old: 1, new: 1, detached: 0 },
  ]);
});

it.each([
  ['/var/run', ['try web Succeeded Better']],
  ['/data', []],
])(
  'replaces a pod that crashes on files in its emptyDir, unless they may be data: %s',
  async (path, expected) => {
    const stage = await trialStage({ adjust: mounting(path) });
    const old = stage.cluster.podsOf('web');
    Object.assign(old[0]!.program, { crashAfterS: 1 });
    old[0]!.kill('Error', 137);
    if ((await stage.asked()).action) await stage.decide();
    expect([results(stage), census(stage, old).new]).toEqual([expected, expected.length]);
  },
);

it('restarts a proxy whose Service was created again', async () => {
  const stage = await trialStage({ others: ['api'] });
  const metadata = { ...WEB, name: 'api' };
  const { spec } = stage.server.find(SERVICES, metadata)!;
  stage.server.remove(SERVICES, metadata);
  freeze(stage);
  await stage.run(3);
  stage.server.put(SERVICES, { metadata, spec });
  await (await stage.asked()).decide();
  expect(results(stage)).toEqual(['try web Succeeded Better']);
});

it.each(['AwaitingApproval', 'Settling', 'Undone'])(
  'rolls back at once what turns out to be a bad release while a trial is %s',
  async (phase) => {
    const world = new CauseWorld({
      actions: [
        { name: 'try', restartWorkload: {} },
        { name: 'back', rollback: {} },
      ],
      safety: {
        cooldown: { perTarget: '1h' },
        budgets: [{ name: 'one', max: 1, window: '1h', scope: 'Namespace' }],
      },
    });
    const stock = world.workloads.get('stock')!;
    const records = () => world.server.peek(ours('healingactions'));
    await world.clock.advance(120_000);
    stock.rollOut();
    await world.pass(40);
    world.fail('stock');
    world.blame({ kind: 'Code' }, ['stock']);
    const { onsetMs } = world.disturbances[0]!;
    await world.pass(10);
    if (phase !== 'AwaitingApproval') say(world.server, records()[0]!);
    await world.pass(phase === 'Undone' ? 240 : 15);
    expect(records().map(({ status }) => status.phase)).toEqual([phase]);
    world.blame({}, ['stock']);
    world.disturbances = world.disturbances.map((each) => ({ ...each, onsetMs }));
    await world.pass(30);
    world.operator.stop();
    expect(
      records().map(({ spec, status }) => [spec.mode, status.finishedAt !== undefined]),
    ).toEqual([
      ['Approve', true],
      ['Auto', false],
    ]);
    expect(world.writes()).toContain('deployments stock');
  },
);

describe('Ready pods whose requests fail', () => {
  const LOGIN = { sql: 'password authentication failed for user "app"' };
  const NO_POOL = { sql: 'Could not get a resource from the pool' };
  const NO_ROUTE = { sql: 'connect EHOSTUNREACH 10.0.0.7:5432' };

  const failing = async (
    response: Response,
    { replicas = 2, isShared = false, isTraced = true, kind = 'Deployment' } = {},
  ) => {
    const stage = await trialStage({ replicas, kind, others: ['front', 'db'] });
    const traffic = await withTraffic(stage, isTraced);
    const old = stage.cluster.podsOf('web');
    traffic.respond = (pod) => (isShared || old.includes(pod) ? response : {});
    return { stage, traffic, old };
  };

  type Fault = [name: string, response: Response, options: object];

  it.each<Fault>([
    ['a rotated password', LOGIN, {}],
    ['the address of a replaced database', NO_ROUTE, {}],
    ...ofLength<Fault[]>(
      [],
      [
        ['a pool that is left without connections by that', NO_POOL, {}],
        ['a Ready server that it cannot reach', { sql: 'connect ECONNREFUSED 10.0.0.7:5432' }, {}],
        [
          'a former primary',
          { sql: 'pg: cannot set transaction read write mode during recovery' },
          {},
        ],
        [
          'an expired certificate',
          { sql: 'x509: certificate has expired or is not yet valid' },
          {},
        ],
        ['a single replica', { fails: true }, { replicas: 1 }],
      ],
    ),
    ['a leaked pool', { sql: 'timeout exceeded when trying to connect', ms: 3_000 }, {}],
    ['a session that the database has ended', { sql: 'connection already closed' }, {}],
    ['the only pod, which has to stop first', LOGIN, { replicas: 1, kind: 'StatefulSet' }],
    ['slow pods', { ms: 900 }, {}],
    ['pods that hang', { hangs: true }, {}],
    ['one without telemetry', { hangs: true }, { replicas: 1, isTraced: false }],
  ])('are replaced after approval: %s', async (_, response, options) => {
    const { stage, old } = await failing(response, options);
    if (response === NO_ROUTE || response === NO_POOL)
      stage.server.remove(PODS, stage.cluster.podsOf('db')[0]!.object.metadata);
    await (await stage.asked()).decide();
    expect([results(stage), census(stage, old)]).toEqual([
      ['try web Succeeded Better'],
      { ...REPLACED, new: old.length },
    ]);
    expect(stage.records[0].spec.mode).toBe('Approve');
  });

  it('stay if traces show that their database has no connection left', async () => {
    const { stage, traffic } = await failing({});
    const [old] = stage.cluster.podsOf('db');
    traffic.respond = () =>
      stage.cluster.podsOf('db').includes(old!) ? { sql: 'sorry, too many clients already' } : {};
    await (await stage.asked()).decide();
    expect(results(stage)).toEqual(['try db Succeeded Better']);
  });

  it('stay, and are not tried again, if a new pod fails too', async () => {
    const { stage, old } = await failing({ fails: true }, { isShared: true, replicas: 1 });
    await (await stage.asked()).decide();
    await stage.run(120);
    expect([results(stage), census(stage, old)]).toEqual([
      ['try web Undone NotBetter'],
      { ...KEPT, old: 1 },
    ]);
    expect(stage.incident).toMatchObject({ state: 'Escalated', reason: 'Ineffective' });
  });

  it('need no second approval if they stop being Ready meanwhile', async () => {
    const { stage } = await failing({ fails: true });
    freeze(await stage.asked());
    const { telemetry } = stage;
    stage.telemetry = () =>
      stage.cluster.podsOf('web').some(({ isEndpoint }) => isEndpoint) ? telemetry() : [];
    await (await stage.run(90)).decide();
    expect(results(stage)).toEqual(['try web Succeeded Better']);
  });

  it('get no trial at first if all run into the same bug', async () => {
    const { stage } = await failing({ thrown: 'TypeError: price is undefined' });
    await stage.run(100);
    expect([stage.incident.diagnosis.cause.kind, results(stage)]).toEqual(['Code', []]);
  });

  it('lose their request once a node is named as the cause', async () => {
    const stage = await trialStage({ others: ['front', 'db'] });
    stage.cluster.edit('db', { replicas: 3 }, 'helm');
    (await withTraffic(stage)).respond = () => ({ fails: true });
    const { target } = (await stage.asked()).records[0].spec;
    const other = stage.cluster.podsOf('web').find(({ name }) => name !== target.name)!;
    stage.cluster.nodes.lose(other.nodeName!);
    await stage.run(120, () => stage.action.finishedAt);
    expect([stage.incident.diagnosis.cause.kind, results(stage)]).toEqual([
      'Node',
      ['try web Blocked NotConfident'],
    ]);
  });

  it('stay if the new pod gets no traffic', async () => {
    const { stage, traffic, old } = await failing(LOGIN);
    traffic.reaches = (pod) => old.includes(pod);
    await (await stage.asked()).decide();
    expect([results(stage), census(stage, old)]).toEqual([['try web Undone NoTraffic'], KEPT]);
  });

  it('stay if the HealingAction is deleted', async () => {
    const { stage, old } = await failing(LOGIN, { isShared: true });
    await approveUntil(stage, ({ pod }) => pod);
    stage.server.remove(ours('healingactions'), stage.records[0].metadata);
    expect(census(await stage.run(60), old)).toEqual(KEPT);
  });

  it('do not take a restarted caller for their database', async () => {
    const stage = await trialStage({ others: ['front'] });
    const traffic = await withTraffic(stage);
    traffic.respond = () => NO_ROUTE;
    stage.cluster.podsOf('front')[0]!.kill('Error', 1);
    await stage.run(100);
    expect([stage.incident.state, results(stage)]).toEqual(['Open', []]);
  });

  it('get no trial while their database is down, or has just come back', async () => {
    const { stage, traffic } = await failing(NO_ROUTE, { isShared: true });
    stage.crashes = () => true;
    stage.server.remove(PODS, stage.cluster.podsOf('db')[0]!.object.metadata);
    await stage.run(120);
    stage.crashes = () => false;
    stage.server.remove(PODS, stage.cluster.podsOf('db')[0]!.object.metadata);
    await stage.run(10);
    traffic.respond = () => ({});
    expect(results(await stage.run(90))).toEqual([]);
  });
});
