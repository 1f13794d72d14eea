// SPDX-License-Identifier: Apache-2.0
// `rollback.git: Suspend` beside a tool that heals drift. The oracle is what that tool has deployed: the bad tag once.
import { describe, expect, it } from 'vitest';
import { STILL_SUSPENDED } from '../../../src/base/domain/cluster/marks.ts';
import type { Log } from '../../../src/base/instrumentation/log.ts';
import { expire } from '../../../src/control/incidents/retention.ts';
import { requestOf } from '../../../src/kubernetes/objects/approval-request.ts';
import { at } from '../../../src/kubernetes/objects/raw-json.ts';
import { refuse } from '../../../src/offline/simulate/answers.ts';
import type { ModelObject } from '../../../src/offline/simulate/api-server.ts';
import { finish } from '../../../src/operator/uninstall/finish.ts';
import { ofLength } from '../../length.ts';
import { type Call, isWrite } from '../../model/fault-port.ts';
import { AUTOMATED, BAD, GitOpsWorld, GOOD } from '../../model/gitops-world.ts';
import { say } from '../../model/people.ts';
import { ACTIONS } from '../../model/shop.ts';
import { silentLog } from '../../rig/silent-log.ts';

const KINDS = ['Application', 'Kustomization'] as const;
const ONCE = [`stock ${BAD}`];
const SKIP = 'kustomize.toolkit.fluxcd.io/reconcile';
const POLICY = { namespace: 'shop', name: 'errors' };
const POLICIES = { group: 'homeostat.dev', resource: 'healingpolicies' };

const incidentOf = ({ state }: GitOpsWorld): string => {
  const { status } = state.incidents()[0] ?? {};
  return `${status?.state} ${status?.reason}`;
};
const suspensionOf = ({ state }: GitOpsWorld) => state.actions().at(-1)?.status?.suspension;
const isResumed = (world: GitOpsWorld): boolean => suspensionOf(world)?.state === 'Resumed';

/** Everything that a suspension may change. */
const settingsOf = (world: GitOpsWorld) => ({
  syncPolicy: world.application().spec.syncPolicy,
  notes: world.application().metadata.annotations ?? {},
  labels: world.workload().metadata.labels,
});

const released = async (...options: ConstructorParameters<typeof GitOpsWorld>) => {
  const world = new GitOpsWorld(...options);
  await world.release('stock');
  return world;
};

const mitigated = async (...options: ConstructorParameters<typeof GitOpsWorld>) => {
  const world = await released(...options);
  const before = settingsOf(world);
  await world.until(() => world.state.actions()[0]?.status?.phase === 'Succeeded');
  await world.pass(6);
  return { world, before };
};

/** What a user does to stop the tool. */
const suspendByHand = (world: GitOpsWorld): void =>
  world.kind === 'Application'
    ? world.editApplication(({ spec }) => {
        spec.syncPolicy.automated = { enabled: false };
      })
    : world.edit('stock', ({ metadata }) => {
        metadata.annotations = { ...metadata.annotations, [SKIP]: 'disabled' };
      });

/** Returns what the Job reports as left. */
const uninstall = async (world: GitOpsWorld, namespaces: readonly string[] = []) => {
  world.operator.kill();
  const left: unknown[] = [];
  const log: Log = { ...silentLog, error: (_, keys) => left.push(keys?.detail) };
  const ports = { cluster: world.server.portFor('finish'), clock: world.clock, log };
  await finish(ports, { namespace: 'a', name: 'b' }, namespaces, {
    argocdSuspendable: ['argocd/shop'],
  });
  return left.join();
};

const noteOf = (world: GitOpsWorld): string | undefined =>
  (world.kind === 'Application' ? world.application() : world.workload()).metadata.annotations?.[
    STILL_SUSPENDED
  ];

describe.each(KINDS)('with a %s', (kind) => {
  it('resumes only when Git is fixed, also while paused, and restores what was there', async () => {
    const { world, before } = await mitigated(kind);
    expect([world.tagOf(), incidentOf(world)]).toEqual([GOOD, 'Mitigating AwaitingRevert']);
    world.commit({ web: 'other1' });
    await world.pass(12);
    expect([suspensionOf(world)?.state, world.isSuspended()]).toEqual(['Suspended', true]);
    world.server.update(POLICIES, POLICY, ({ spec }) => Object.assign(spec, { suspend: true }));
    world.commit({ stock: GOOD, web: GOOD });
    await world.until(() => incidentOf(world) === 'Resolved Effective');
    expect(suspensionOf(world)).toMatchObject({ state: 'Resumed', reason: 'FixedInGit' });
    expect(settingsOf(world)).toEqual(before);
    expect(world.deployed.filter((each) => each.startsWith('stock'))).toEqual(ONCE);
  });

  it('escalates after `suspendFor` without redeploying, and outlasts its policy and `history`', async () => {
    const { world } = await mitigated(kind, { suspendFor: '1m' });
    expect(incidentOf(world)).toBe('Mitigating AwaitingRevert');
    await world.until(() => incidentOf(world) === 'Escalated SuspensionOverdue');
    world.server.remove(POLICIES, POLICY);
    await world.pass(12);
    expect(incidentOf(world)).toBe('Escalated SuspensionOverdue');
    const [records, incidents] = [world.state.actions(), world.state.incidents()];
    expect(expire({ nowMs: 4e12, policies: [], records, incidents })).toEqual({
      records: [],
      incidents: [],
    });
    world.commit({ stock: GOOD });
    await world.until(() => incidentOf(world).startsWith('Resolved'));
    expect([world.isSuspended(), world.deployed]).toEqual([false, ONCE]);
  });

  it.each(['before', 'during'])('never resumes what a user suspends %s it', async (when) => {
    const world = await released(kind);
    if (when === 'before') suspendByHand(world);
    await world.until(() => world.tagOf() === GOOD);
    suspendByHand(world);
    world.commit({ stock: GOOD });
    await world.until(() => incidentOf(world) === 'Resolved Effective');
    expect(world.isSuspended()).toBe(true);
    expect(JSON.stringify(settingsOf(world))).not.toContain('homeostat');
  });

  it('does not carry out an approved plan over what a user has suspended since', async () => {
    const world = await released(kind, {}, { mode: 'Approve' });
    await world.until(() => incidentOf(world) === 'Open AwaitingApproval');
    const [record] = world.server.all(ACTIONS);
    expect(requestOf('healingaction', record).what).toContain('suspending');
    suspendByHand(world);
    say(world.server, record!);
    await world.until(() => world.state.actions()[0]?.status?.phase === 'Blocked');
    expect([world.state.actions()[0]?.status?.reason, world.writes()]).toEqual([
      'TargetChanged',
      [],
    ]);
  });

  it.each([
    [{ mode: 'DryRun' }, 'Open DryRunPassed'],
    [{ suspend: true }, 'Open Paused'],
  ])('changes nothing with %o', async (policy, outcome) => {
    const world = await released(kind, {}, policy);
    await world.until(() => incidentOf(world) === outcome);
    await world.pass(6);
    expect(world.writes()).toEqual([]);
  });

  it.each([true, false])(
    'stays suspended on uninstall (HealingAction exists: %s)',
    async (exists) => {
      const { world } = await mitigated(kind);
      const { resumeCommand } = world.state.incidents()[0]!.status!.suspension!;
      if (!exists) {
        world.server.remove(ACTIONS, world.server.all(ACTIONS)[0]!.metadata);
        await world.clock.advance(300_000);
        await world.pass(6);
      }
      expect([await uninstall(world, ['elsewhere']), noteOf(world)]).toEqual(['', undefined]);
      const left = await uninstall(world);
      await world.pass(12);
      expect([world.isSuspended(), world.deployed, noteOf(world)]).toEqual([true, ONCE, left]);
      expect(left).toContain(resumeCommand);
      expect(suspensionOf(world)).toEqual(
        exists ? { state: 'Suspended', message: left } : undefined,
      );
    },
  );

  it('is resumed on uninstall if Git was fixed', async () => {
    const { world, before } = await mitigated(kind);
    world.operator.kill();
    world.commit({ stock: GOOD });
    await world.pass(12);
    expect([world.isSuspended(), await uninstall(world)]).toEqual([true, '']);
    expect([settingsOf(world), suspensionOf(world)?.reason]).toEqual([before, 'FixedInGit']);
  });

  it('is resumed by the next installation, which removes the note', async () => {
    const { world, before } = await mitigated(kind);
    await uninstall(world);
    world.restart();
    world.commit({ stock: 'fixed1' });
    await world.until(() => isResumed(world));
    expect([settingsOf(world), noteOf(world)]).toEqual([before, undefined]);
  });

  it.each(['masked', 'as earlier releases wrote it', 'without its revision'])(
    'carries out a pending rollback of a variable after a restart, or writes no template: %s',
    async (form) => {
      const world = await released(kind, {}, { mode: 'Approve' });
      const env = [{ name: 'DSN', value: 'hunter2' }];
      const sets = { group: 'apps', resource: 'replicasets' };
      const setEnv = (value: object) =>
        world.server.update(sets, { namespace: 'shop', name: `stock-${GOOD}` }, ({ spec }) => {
          spec.template.spec.containers[0].env = value;
        });
      setEnv(env);
      await world.until(() => incidentOf(world) === 'Open AwaitingApproval');
      const [record] = world.server.all(ACTIONS);
      expect(JSON.stringify(record)).not.toContain('hunter2');
      const isLost = form === 'without its revision';
      if (isLost) setEnv([]);
      else if (form !== 'masked')
        world.server.update(ACTIONS, record!.metadata, ({ spec }) => {
          const intent = spec.intents[kind === 'Application' ? 1 : 0];
          intent.body = JSON.stringify(
            JSON.parse(intent.body.replace('REDACTED', 'hunter2')).slice(0, -1),
          );
        });
      world.restart();
      say(world.server, world.server.all(ACTIONS)[0]!);
      await world.until(() => world.state.actions()[0]?.status?.finishedAt !== undefined);
      expect(world.workload().spec.template.spec.containers[0].env).toEqual(
        isLost ? undefined : env,
      );
      expect(world.state.actions()[0]?.status?.reason).toBe(isLost ? 'TargetChanged' : 'Effective');
      if (!isLost) world.commit({ stock: GOOD });
      await world.until(() => !world.isSuspended());
    },
  );

  it('survives a crash before and after each write', async () => {
    const resources = ofLength(
      /applications|deployments/,
      /applications|deployments|healingactions/,
    );
    const isStep = ({ request }: Call): boolean =>
      isWrite(request) && request.dryRun !== true && resources.test(request.resource);
    for (let [fatal, isPast] = [0, false]; !isPast; fatal += 1) {
      for (const when of ['before', 'after'] as const) {
        const verify = { initialDelay: '1s', window: '2s', interval: '1s', minSamples: 1 };
        const world = await released(kind, {}, { verify });
        const before = settingsOf(world);
        let steps = 0;
        world.restart((call) =>
          isStep(call) && steps++ === fatal ? { kind: 'crash', when } : null,
        );
        await world.until(() => suspensionOf(world)?.state === 'Suspended');
        world.commit({ stock: GOOD });
        await world.until(() => incidentOf(world) === 'Resolved Effective');
        expect(
          [
            settingsOf(world),
            world.deployed,
            world.state.actions().length,
            suspensionOf(world)?.reason,
          ],
          `${when} write ${fatal}`,
        ).toEqual([before, ONCE, 1, 'FixedInGit']);
        isPast = steps <= fatal;
        if (isPast) expect(fatal).toBeGreaterThan(ofLength(1, 10));
      }
    }
  });
});

describe('an Application', () => {
  const metadata = (more: object) => (application: ModelObject) =>
    Object.assign(application.metadata, more);

  it.each<[string, (application: ModelObject) => unknown]>([
    ['of an ApplicationSet', metadata({ ownerReferences: [{ kind: 'ApplicationSet' }] })],
    ['of another one', metadata({ annotations: { 'argocd.argoproj.io/tracking-id': 'root:' } })],
    ['that Flux applies', metadata({ labels: { 'kustomize.toolkit.fluxcd.io/name': 'root' } })],
    ['that is syncing', (application) => Object.assign(application, { operation: { sync: {} } })],
    ['of another cluster', ({ spec }) => Object.assign(spec, { destination: { name: 'east' } })],
    ['that is not listed', () => undefined],
  ])('%s is not suspended', async (title, change) => {
    const world = await released('Application');
    world.editApplication(change);
    if (title === 'that is not listed') world.argocdSuspendable = ['other/shop', 'argocd/sho'];
    world.restart();
    await world.until(() => incidentOf(world) === 'Open OwnedByGit');
    expect(world.writes()).toEqual([]);
  });

  it.each([
    ['stock', 'cart'],
    ['cart', 'stock'],
  ])('stays suspended after %s is fixed, until %s is too', async (first, second) => {
    const world = new GitOpsWorld('Application');
    const before = settingsOf(world);
    await world.release(first, second);
    const states = () => world.state.actions().map(({ status }) => status?.suspension?.state);
    await world.until(() => states().filter((each) => each === 'Suspended').length === 2);
    world.commit({ [first]: GOOD });
    await world.until(() => states().includes('Resumed'));
    expect(world.isSuspended()).toBe(true);
    world.commit({ [second]: GOOD });
    await world.until(() => !states().includes('Suspended'));
    expect([settingsOf(world), world.deployed.length]).toEqual([before, 2]);
  });

  it('is resumed, and the template left alone, if that changes between the two writes', async () => {
    const world = await released('Application');
    await world.until(() => world.isSuspended());
    world.commit({ stock: 'fixed1' });
    world.sync();
    await world.until(() => isResumed(world));
    expect([suspensionOf(world)?.reason, world.tagOf()]).toEqual(['NotRolledBack', 'fixed1']);
    expect(world.application().spec.syncPolicy.automated).toEqual(AUTOMATED);
  });

  it('is resumed, and the Incident escalated, when a manual sync deploys the bad template', async () => {
    const { world } = await mitigated('Application');
    world.sync();
    await world.until(() => incidentOf(world) === 'Escalated Redeployed');
    expect(world.isSuspended()).toBe(false);
  });

  it('reports a resume that is refused, escalates, and retries', async () => {
    const { world } = await mitigated('Application', { suspendFor: '1m' });
    const handle = world.server.handle.bind(world.server);
    world.server.handle = (user, request) =>
      request.resource === 'applications' && request.verb === 'patch'
        ? refuse(403, 'Forbidden', 'no')
        : handle(user, request);
    world.commit({ stock: GOOD });
    await world.until(() => incidentOf(world) === 'Escalated SuspensionOverdue');
    expect(at(world.state.incidents()[0], 'status', 'message')).toBe(suspensionOf(world)?.error);
    world.server.handle = handle;
    await world.until(() => incidentOf(world) === 'Resolved Resumed');
    expect([world.isSuspended(), suspensionOf(world)?.error]).toEqual([false, undefined]);
  });
});
