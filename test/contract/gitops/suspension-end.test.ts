// SPDX-License-Identifier: Apache-2.0
// What ends a suspension, what is said meanwhile, and what happens if the next release is bad too.
import { describe, expect, it } from 'vitest';
import type { Notification } from '../../../src/control/notifications/notification.ts';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { BAD, GitOpsWorld, GOOD, manifestOf } from '../../model/gitops-world.ts';

const VERIFY = { initialDelay: '1s', window: '2s', interval: '1s', minSamples: 1 };

const newest = ({ state }: GitOpsWorld) =>
  state
    .incidents()
    .toSorted((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp))
    .at(-1)?.status;

const conditionOf = ({ state }: GitOpsWorld, type = 'FixRecognizable') =>
  state.policies()[0]?.status?.conditions?.find((each) => each.type === type);

/** Resolves when so many rollbacks are verified, and the last still suspends. */
const suspended = (world: GitOpsWorld, count: number) =>
  world.until(
    () => world.state.actions().length === count && newest(world)?.reason === 'AwaitingRevert',
  );

const begin = async (kind: GitOpsWorld['kind'], verify = VERIFY, rollback = {}) => {
  const world = new GitOpsWorld(kind, rollback, { verify });
  const good = world.commit({ stock: GOOD }, { 'README.md': 'A shop' });
  await world.pass(1);
  await world.release('stock');
  return { world, good };
};

describe.each(['Application', 'Kustomization'] as const)('with a %s', (kind) => {
  it('a change of its configuration ends a suspension, and other commits do not', async () => {
    const { world } = await begin(kind);
    await suspended(world, 1);
    const mapOf = (name: string) =>
      `kind: ConfigMap\nmetadata: { name: ${name} }\ndata: { a: b }\n`;
    const scaled = `# It crashes.\n${manifestOf('stock', BAD)}  replicas: 5\n`;
    const other = world.commit(
      { web: 'other1' },
      { 'apps/stock.yaml': scaled, 'apps/a.yaml': mapOf('web') },
    );
    await world.until(() => newest(world)?.message?.includes(other.slice(0, 12)) === true);
    expect(world.isSuspended()).toBe(true);
    world.commit({}, { 'apps/b.yaml': mapOf('stock') });
    await world.pass(6);
    expect(world.state.actions()[0]?.status?.suspension).toMatchObject({
      state: 'Resumed',
      reason: 'FixedInGit',
    });
  });

  it('a second bad release is rolled back, and the third waits for approval', async () => {
    const { world, good } = await begin(kind);
    await suspended(world, 1);
    const second = world.commit({ stock: 'bad002' });
    await world.until(() => world.tagOf() === 'bad002');
    await suspended(world, 2);
    expect([world.tagOf(), newest(world)?.source?.badRevision]).toEqual([GOOD, second]);
    // Reverting only the second would bring back the first.
    expect(world.history.find(newest(world)!.source!.goodRevision!)?.files).toMatchObject({
      'apps/stock.yaml': world.history.find(good)?.files['apps/stock.yaml'],
    });
    world.commit({ stock: 'bad003' });
    await world.until(() => newest(world)?.reason === 'AwaitingApproval');
    expect([world.tagOf(), world.isSuspended()]).toEqual(['bad003', false]);
  });

  it('a release that comes again after its revert is rolled back again', async () => {
    const { world } = await begin(kind);
    await suspended(world, 1);
    const goodRevision = world.commit({ stock: GOOD });
    await world.until(() => newest(world)?.state === 'Resolved');
    await world.clock.advance(2 * 3_600_000);
    const badRevision = world.commit({ stock: BAD });
    await suspended(world, 2);
    expect([world.tagOf(), newest(world)?.source]).toMatchObject([
      GOOD,
      { goodRevision, badRevision },
    ]);
  });

  it.each([
    ['after a revert', true],
    ['in place of a fix', false],
  ])(
    'a bad release %s does not count against a rollback that is being verified',
    async (_, isReverted) => {
      const { world } = await begin(kind, { ...VERIFY, window: '10m', interval: '15s' });
      await world.until(() => newest(world)?.reason === 'Verifying');
      const { gitBaseline } = newest(world)!;
      if (isReverted) {
        world.commit({ stock: GOOD });
        await world.until(() => newest(world)?.state === 'Resolved');
        expect(newest(world)?.gitBaseline).toEqual(gitBaseline);
        await world.clock.advance(60_000);
      }
      world.commit({ stock: 'bad002' });
      await world.until(() => world.state.actions().length === 2 && world.tagOf() === GOOD);
      // The second rollback does not wait for the next check of the first.
      await world.pass(15);
      expect(world.state.actions().map(({ status }) => status?.reason)).toContain('Effective');
    },
  );

  it('without a listed repository, a revert ends a suspension and other commits do not', async () => {
    const { world } = await begin(kind, VERIFY, { suspendFor: '30s' });
    world.isListed = false;
    await suspended(world, 1);
    expect(newest(world)?.suspension?.held).toContain('plain revert');
    world.commit({ stock: 'fixed1' });
    await world.until(() => newest(world)?.reason === 'SuspensionOverdue');
    expect([world.tagOf(), world.isSuspended()]).toEqual([GOOD, true]);
    world.commit({ stock: GOOD });
    await world.until(() => newest(world)?.state === 'Resolved');
    expect([world.deployed, world.isSuspended()]).toEqual([[`stock ${BAD}`], false]);
    await world.clock.advance(2 * 3_600_000);
    world.commit({ stock: 'bad002' });
    await suspended(world, 2);
    // Listing it late still helps.
    world.commit({ stock: 'fixed2' });
    world.isListed = true;
    await world.until(() => world.tagOf() === 'fixed2');
  });

  it('the policy warns until the repository is listed', async () => {
    const world = new GitOpsWorld(kind);
    world.isListed = false;
    await world.pass(2);
    expect([conditionOf(world), conditionOf(world, 'Ready')]).toMatchObject([
      {
        status: 'False',
        reason: 'RevertOnly',
        message: expect.stringContaining('git.example.com/shop'),
      },
      { status: 'True' },
    ]);
    world.isListed = true;
    await world.clock.advance(60_000);
    await world.until(() => conditionOf(world) === undefined);
  });

  it.each([
    ['it does not suspend', { git: 'Advise' }, {}],
    ['the application deploys something else', {}, { kubeConfig: {}, destination: {} }],
  ])('the policy names no repository if %s', async (_, rollback, spec) => {
    const world = new GitOpsWorld(kind, rollback);
    world.isListed = false;
    world.editApplication((application) => Object.assign(application.spec, spec));
    await world.pass(2);
    expect([conditionOf(world), conditionOf(world, 'Ready')?.status]).toEqual([undefined, 'True']);
  });

  it('`requireRecognizableFix` is accepted, and has no effect', async () => {
    const { world } = await begin(kind, VERIFY, { requireRecognizableFix: true });
    world.isListed = false;
    await suspended(world, 1);
    expect(newest(world)?.gitBaseline?.refusal).toEqual(expect.any(String));
  });
});

it('nothing is suspended if not even a revert could be recognized', async () => {
  const { world } = await begin('Kustomization');
  world.isListed = false;
  world.editApplication(({ status }) => status.history.splice(0, status.history.length - 1));
  await world.until(() => newest(world)?.reason === 'OwnedByGit');
  await world.pass(15);
  expect(world.writes()).toEqual([]);
});

it('records that the files of an Application do not show the release', async () => {
  const world = new GitOpsWorld('Application', {}, { verify: VERIFY });
  // As if a library that the operator does not read set the tag.
  const files = { 'apps/stock.yaml': manifestOf('stock', GOOD) };
  await world.clock.advance(120_000);
  world.commit({ stock: BAD }, files);
  await world.until(() => newest(world)?.gitBaseline !== undefined);
  expect(newest(world)?.gitBaseline?.refusal).toEqual(expect.any(String));
});

it('a receiver that knows of the problem is told once that deploys are held', async () => {
  const { world } = await begin('Kustomization');
  const sent: Notification[] = [];
  world.notifier = {
    receivers: async () =>
      parseReceivers('receivers: [{name: a, webhook: {url: "http://127.0.0.1"}}]'),
    post: async ({ body }) => {
      sent.push(body as Notification);
      return { kind: 'taken', body: '' };
    },
  };
  // Without the repository and the earlier revisions, the rollback is refused at first.
  world.isListed = false;
  world.editApplication(({ status }) => status.history.splice(0, status.history.length - 1));
  world.restart();
  await world.until(() => sent.length === 1);
  world.isListed = true;
  await world.until(() => world.isSuspended());
  await world.pass(2);
  const { message, suspension } = newest(world)!;
  expect(message).toContain(suspension!.resumeCommand);
  await world.pass(20);
  expect(sent.map(({ news }) => news)).toEqual(['Found', 'Recovered']);
  expect(sent[1]?.commands).toContain(suspension!.resumeCommand);
  world.commit({ stock: 'fixed1' });
  await world.until(() => newest(world)?.state === 'Resolved');
  expect(newest(world)?.suspension).toBeUndefined();
});
