// SPDX-License-Identifier: Apache-2.0
// Whatever the analysis has on a release, the diagnosis, its advice, the rollback and the gate agree.
import { expect, it } from 'vitest';
import type { ReleaseEvidence } from '../../../src/base/domain/diagnosis/fault.ts';
import { suspicionOf } from '../../../src/base/domain/diagnosis/release.ts';
import { REVERT } from '../../../src/control/healing/diagnose/assessment/advice.ts';
import { ReleaseVerdicts } from '../../../src/control/status/release-verdicts.ts';
import { Targets } from '../../../src/kubernetes/cache/targets.ts';
import { Random } from '../../../src/theory/series/random.ts';
import { answerBy } from '../../model/answer-by.ts';
import { CauseWorld } from '../../model/cause-world.ts';
import { contrastAgainst } from '../../model/disturbances.ts';
import { say } from '../../model/people.ts';
import { ACTIONS } from '../../model/shop.ts';
import { silentLog } from '../../rig/silent-log.ts';

interface Case {
  readonly evidence?: Partial<ReleaseEvidence>;
  readonly params?: object;
  readonly exits?: boolean;
  readonly hasJob?: boolean;
  /** The workload that a new NetworkPolicy isolates. */
  readonly isolated?: string | undefined;
}

const namespace = 'shop';

const blame = (world: CauseWorld, { evidence, exits }: Case): void => {
  const nowMs = world.clock.wallMs();
  const release: ReleaseEvidence = {
    ...contrastAgainst(world.workloads.get('cart')!.template),
    fault: 'errors',
    dependencies: [world.subject('stock').workload],
    ...(exits && { startupExits: { lastStartMs: nowMs, lastEndMs: nowMs } }),
    ...evidence,
  };
  world.blame({ release }, ['cart']);
};

const released = async (given: Case): Promise<CauseWorld> => {
  const { params = {}, hasJob, isolated } = given;
  const world = new CauseWorld({ actions: [{ name: 'back', rollback: params }] });
  await world.pass(1);
  await world.clock.advance(120_000);
  world.workloads.get('cart')!.rollOut();
  await world.clock.advance(10_000);
  if (hasJob)
    world.server.put(
      { group: 'batch', resource: 'jobs' },
      { metadata: { namespace, name: 'cart-setup' }, spec: { template: {} } },
    );
  if (isolated !== undefined)
    world.server.put(
      { group: 'networking.k8s.io', resource: 'networkpolicies' },
      {
        metadata: { namespace, name: 'deny' },
        spec: { podSelector: { matchLabels: { app: isolated } }, policyTypes: ['Ingress'] },
      },
    );
  world.fail('cart');
  blame(world, given);
  return world;
};

/** What is stored for the gate when its own comparison has a result. */
const gateOf = async (
  { clock, state, server, disturbances }: CauseWorld,
  verdict: 'Good' | 'Bad',
) => {
  const suspicion = suspicionOf(disturbances[0], [])!;
  const { workload, release } = suspicion;
  const reason = verdict === 'Bad' ? 'Errors' : 'NoWorse';
  const compared = {
    workloadUid: workload.uid,
    template: release.template,
    startedAtMs: 0,
    verdict,
    reason,
    message: '',
    suspicion,
  } as const;
  const query = answerBy({ releases: ({ kind }) => ({ kind, releases: [compared] }) });
  const writer = new ReleaseVerdicts({
    clock,
    state,
    log: silentLog,
    cluster: server.portFor('gate'),
    analysis: { query },
    events: { emit: () => undefined },
  });
  const watched = new Targets().refresh(state, state.takeChanges());
  writer.round(watched);
  await clock.advance(0);
  for (const { run } of writer.tasks(watched)) await run();
  return state.verdicts()[0]?.status.releases?.[0]?.verdict;
};

const diagnosisOf = ({ state }: CauseWorld) => state.incidents()[0]!.status!.diagnosis!;

/** By verdict: the mode of the rollback, and the gate for a release that does worse and for one that does not. */
const AGREED = {
  Cause: { mode: 'Auto', Bad: 'Bad', Good: 'Bad' },
  Pending: { mode: undefined, Bad: 'Pending', Good: 'Pending' },
  Suspect: { mode: 'Approve', Bad: 'Bad', Good: 'Inconclusive' },
  Contested: { mode: 'Approve', Bad: 'Bad', Good: 'Inconclusive' },
};

const agreedCheck = async (given: Case, compared: 'Good' | 'Bad') => {
  const world = await released(given);
  const gate = await gateOf(world, compared);
  await world.pass(5);
  const { release, doubt, advice } = diagnosisOf(world);
  const row = AGREED[release!.verdict as keyof typeof AGREED];
  const isCause = row === AGREED.Cause;
  expect([doubt === undefined, advice.includes(REVERT), world.writes().length > 0]).toEqual([
    isCause,
    isCause,
    isCause,
  ]);
  expect([gate, world.state.actions()[0]?.spec.mode]).toEqual([
    row[compared],
    release?.check === 'Mistimed' ? undefined : row.mode,
  ]);
  return release?.check;
};

it.each<[string, Case]>([
  ['Contrast', { isolated: 'web' }],
  ['Mistimed', { params: { within: '1s' } }],
  ['SlowStart', { exits: true, hasJob: true }],
  ['SlowStart', { exits: true, params: { startupGrace: '5m' } }],
  [
    'MayBeStarting',
    {
      evidence: { fault: 'crashes', failsDuringStartup: { lastStartMs: 0, lastEndMs: 0 } },
      params: { startupGrace: '5m' },
    },
  ],
  ['OtherFault', { evidence: { alternatives: ['down'], hasOtherFault: true } }],
  ['OtherChange', { isolated: 'cart' }],
  ['OtherChange', { isolated: 'stock' }],
])('all agree on %s: %j', async (check, given) => {
  expect(await agreedCheck(given, 'Bad')).toBe(check);
});

it.each(Array.from({ length: 24 }, (_, seed) => seed + 1))('all agree on seed %i', async (seed) => {
  const random = new Random(seed);
  const pick = <const T>(...all: readonly T[]): T =>
    all[Math.floor(random.uniform() * all.length)]!;
  const evidence = {
    kind: pick('Contrast', 'Contrast', 'NotReady', 'Pending', 'None'),
    ...pick<object>({}, {}, { alternatives: ['other'], hasOtherFault: pick(true, false) }),
  };
  const given = {
    evidence,
    params: pick<object>({}, { startupGrace: '5m' }),
    exits: pick(true, false, false),
    hasJob: pick(true, false),
    isolated: pick(undefined, undefined, 'web', 'stock'),
  };
  await agreedCheck(given, pick('Good', 'Bad'));
});

it('the diagnosis follows the verdict, and is confirmed by a rollback that helps', async () => {
  const world = await released({ evidence: { kind: 'Pending' } });
  await world.pass(5);
  blame(world, { evidence: { kind: 'None' } });
  await world.pass(8);
  expect(diagnosisOf(world).release?.verdict).toBe('Suspect');
  say(world.server, world.server.all(ACTIONS)[0]!);
  await world.pass(3);
  world.recover();
  await world.pass(60);
  expect([diagnosisOf(world).doubt, diagnosisOf(world).release?.check]).toEqual([
    undefined,
    'RollbackHelped',
  ]);
});

it('the diagnosis drops a release that is cleared while it runs', async () => {
  const world = await released({ evidence: { kind: 'Pending' } });
  await world.pass(25);
  world.blame({ kind: 'Code' }, ['cart']);
  await world.pass(3);
  expect([diagnosisOf(world).cause?.kind, diagnosisOf(world).release]).toEqual(['Code', undefined]);
});
