// SPDX-License-Identifier: Apache-2.0
// Argo CD with an ApplicationSet, with an app of apps, and in another cluster. The oracle is what it has deployed.
import { describe, expect, it } from 'vitest';
import { tolerantParent } from '../../../src/control/gitops/parent.ts';
import { refuse } from '../../../src/offline/simulate/answers.ts';
import { seeToSuspensions } from '../../../src/operator/uninstall/suspensions.ts';
import { ofLength } from '../../length.ts';
import { AUTOMATED, BAD, GitOpsWorld, GOOD } from '../../model/gitops-world.ts';
import { say } from '../../model/people.ts';
import { ACTIONS } from '../../model/shop.ts';
import { addParent, CHILD, type ParentKind, RULE, TOLERANT } from './parent-model.ts';

const ONCE = [`stock ${BAD}`];
const verify = { initialDelay: '1s', window: '2s', interval: '1s', minSamples: 1 };
const statusOf = ({ state }: GitOpsWorld) => state.incidents()[0]?.status;
const reaches = (world: GitOpsWorld, text: string) =>
  world.until(() => `${statusOf(world)?.state} ${statusOf(world)?.reason}`.startsWith(text));
const statesOf = ({ state }: GitOpsWorld) =>
  state
    .actions()
    .map(({ status }) => status?.suspension?.state)
    .join();
const automatedOf = (world: GitOpsWorld) => world.application().spec.syncPolicy.automated;
const conditionOf = ({ state }: GitOpsWorld) =>
  state.policies()[0]?.status?.conditions?.find(({ type }) => type === 'Suspendable');

const under = (kind: ParentKind, spec?: object, policy: object = { verify }) => {
  const world = new GitOpsWorld('Application', { pullRequest: true }, policy);
  const parent = addParent(world, kind, spec);
  world.argocdSuspendable = ['argocd/sh*'];
  world.restart();
  return { world, parent };
};

/** The policy is in mode Auto. */
const approve = async (world: GitOpsWorld, name = 'stock') => {
  await world.release(name);
  const waiting = () =>
    world.server.all(ACTIONS).find(({ status }) => status?.phase === 'AwaitingApproval');
  await world.until(() => waiting() !== undefined);
  say(world.server, waiting()!);
};

describe.each(['ApplicationSet', 'Application'] as const)('under an %s', (kind) => {
  it('undoes with one approval and resumes, although killed after each write to the Application', async () => {
    const { world } = under(kind);
    const dieAtWrite = () =>
      world.restart(({ request: { resource, verb, dryRun } }) =>
        resource === 'applications' && verb === 'patch' && !dryRun
          ? { kind: 'crash', when: 'after' }
          : null,
      );
    dieAtWrite();
    await approve(world);
    await reaches(world, 'Mitigating AwaitingRevert');
    await world.pass(12);
    expect([world.tagOf(), statesOf(world), conditionOf(world)]).toEqual([
      GOOD,
      'Suspended',
      undefined,
    ]);
    expect(statusOf(world)?.source?.pullRequest?.state).toBe('Pending');
    dieAtWrite();
    world.commit({ stock: GOOD });
    await reaches(world, 'Resolved Effective');
    expect([automatedOf(world), world.deployed, statesOf(world)]).toEqual([
      AUTOMATED,
      ONCE,
      'Resumed',
    ]);
  });

  it('without its tolerance, gives the lines to add beforehand, and writes nothing', async () => {
    const { world } = under(kind, {});
    await world.until(() => conditionOf(world)?.status === 'False');
    expect(conditionOf(world)?.message).toContain(Object.keys(TOLERANT[kind])[0]);
    await world.release('stock');
    await reaches(world, 'Open OwnedByGit');
    expect(world.writes()).toEqual([]);
  });

  it('escalates without a rollback if it restores the sync at once', async () => {
    const { world, parent } = under(kind);
    parent.restores = true;
    await approve(world);
    await reaches(world, 'Escalated RestoredByParent');
    await world.pass(30);
    expect([world.deployed, world.state.actions().length]).toEqual([ONCE, 1]);
    expect(statusOf(world)?.source?.pullRequest?.state).toBe('Pending');
  });

  it.each(
    ofLength(
      [kind === 'Application' ? 'Verifying' : 'AwaitingRevert'],
      ['Verifying', 'AwaitingRevert'],
    ),
  )(
    'escalates if it restores the sync during %s, and leaves the rest to the user',
    async (phase) => {
      const { world, parent } = under(kind, undefined, phase === 'Verifying' ? {} : { verify });
      await approve(world);
      await reaches(world, `Mitigating ${phase}`);
      parent.restores = true;
      parent.reconcile();
      await reaches(world, 'Escalated RestoredByParent');
      parent.restores = false;
      await world.pass(30);
      expect([world.deployed.length, statusOf(world)?.suspension]).toEqual([2, undefined]);
      world.editApplication(({ spec }) => Object.assign(spec, { syncPolicy: {} }));
      world.commit({ stock: GOOD });
      world.sync();
      await reaches(world, 'Resolved');
      expect([automatedOf(world), statesOf(world)]).toEqual([undefined, 'Resumed']);
      expect(statusOf(world)?.outcome).not.toBe('Healed');
    },
  );
});

it('resumes once more if a running sync of an app of apps switches it off again', async () => {
  const { world } = under('Application');
  await approve(world);
  await reaches(world, 'Mitigating AwaitingRevert');
  world.commit({ stock: GOOD });
  await world.until(() => !world.isSuspended());
  world.editApplication(({ spec }) => Object.assign(spec, { syncPolicy: {} }));
  await reaches(world, 'Resolved');
  expect(automatedOf(world)).toEqual(AUTOMATED);
});

describe('with erased annotations', () => {
  const suspended = async () => {
    const { world } = under('ApplicationSet');
    await approve(world);
    await world.until(() => statesOf(world) === 'Suspended');
    return world;
  };

  it.each([true, false])('the last of two fixes resumes (in one commit: %s)', async (isOne) => {
    const world = await suspended();
    world.commit({ cart: BAD });
    world.sync('cart');
    await approve(world, 'cart');
    await world.until(() => statesOf(world) === 'Suspended,Suspended');
    world.commit({ stock: GOOD });
    if (!isOne) await world.until(() => statesOf(world).includes('Resumed'));
    expect(world.isSuspended()).toBe(true);
    world.commit({ cart: GOOD });
    await world.until(() => statesOf(world) === 'Resumed,Resumed');
    expect([automatedOf(world), world.deployed.length]).toEqual([AUTOMATED, 2]);
  });

  it.each([
    [{ stock: GOOD }, undefined],
    [{ stock: GOOD, cart: GOOD }, AUTOMATED],
  ])(
    'an uninstall resumes only after both fixes, with `prune` and `selfHeal` (argo-cd#23303): %j',
    async (fixes, automated) => {
      const world = await suspended();
      world.commit({ cart: BAD });
      world.sync('cart');
      await approve(world, 'cart');
      await world.until(() => statesOf(world) === 'Suspended,Suspended');
      world.operator.kill();
      world.commit(fixes);
      await world.pass(12);
      await seeToSuspensions({ cluster: world.server.portFor('finish'), clock: world.clock }, {});
      expect(automatedOf(world)).toEqual(automated);
    },
  );

  it.each([{}, { enabled: false }])("a user's setting %j stays", async (automated) => {
    const world = await suspended();
    world.editApplication(({ spec }) => Object.assign(spec.syncPolicy, { automated }));
    await world.until(() => statesOf(world) === 'Resumed');
    expect([automatedOf(world), world.state.actions()[0]?.status?.suspension?.reason]).toEqual([
      automated,
      'ChangedByUser',
    ]);
  });
});

const rules = (...all: object[]) => ({ ignoreApplicationDifferences: all });

it.each<[string, ParentKind, object, boolean]>([
  [
    'all of syncPolicy (argo-cd#9570)',
    'ApplicationSet',
    rules({ jsonPointers: ['/spec/syncPolicy'] }),
    true,
  ],
  [
    'a jq path',
    'ApplicationSet',
    rules({ name: 'shop', jqPathExpressions: ['.spec.syncPolicy.automated'] }),
    true,
  ],
  ['another Application', 'ApplicationSet', rules({ ...RULE, name: 'bank' }), false],
  [
    'only `enabled`',
    'ApplicationSet',
    rules({ jsonPointers: ['/spec/syncPolicy/automated/enabled'] }),
    false,
  ],
  [
    'the diff, but not the sync (argo-cd#4912)',
    'Application',
    { ...TOLERANT.Application, syncPolicy: {} },
    false,
  ],
  [
    'any group',
    'Application',
    { ...TOLERANT.Application, ignoreDifferences: [{ ...RULE, ...CHILD, group: '*' }] },
    true,
  ],
  ['nothing, while the child has one (argo-cd#23484)', 'Application', {}, false],
])('a rule of the parent for %s', (_, kind, spec, isTolerant) => {
  const { world } = under(kind, spec);
  const collection = { group: CHILD.group, resource: `${kind.toLowerCase()}s` };
  const read = {
    [`${kind} argocd/root`]: world.server.find(collection, { ...world.place, name: 'root' }),
  };
  const child = { ...world.application(), spec: TOLERANT.Application };
  expect(tolerantParent(child, read, 'argocd')).toEqual(
    isTolerant ? { kind, namespace: 'argocd', name: 'root' } : expect.any(String),
  );
});

it.each([
  ['east', true, true],
  ['east', false, false],
  ['in-cluster', true, false],
])(
  'with Argo CD elsewhere, the destination %s and a connection (%s), has the commit: %s',
  async (name, isConnected, isFound) => {
    const world = new GitOpsWorld('Application', { pullRequest: true });
    const { server } = world;
    const handle = server.handle.bind(server);
    server.handle = (user, request) =>
      request.resource === 'applications' && user !== 'hub'
        ? refuse(404, 'NotFound', 'no such kind')
        : handle(user, request);
    world.editApplication(({ spec }) => Object.assign(spec, { destination: { name } }));
    world.hub = isConnected ? server.portFor('hub') : undefined;
    world.restart();
    await world.release('stock');
    await reaches(world, 'Open OwnedByGit');
    await world.pass(6);
    const { source, message } = statusOf(world) ?? {};
    expect(message).toContain('argocd app history shop');
    expect([source?.trackedBy, source?.badRevision, source?.pullRequest?.state]).toEqual(
      isFound
        ? [undefined, world.application().status.sync.revision, 'Pending']
        : ['shop', undefined, 'NotOpened'],
    );
    expect(world.writes()).toEqual([]);
  },
);
