// SPDX-License-Identifier: Apache-2.0
// `revert` beside a tool that heals drift. The oracle is what that tool has written: each bad value once.

import { describe, expect, it, onTestFinished } from 'vitest';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { seeToSuspensions } from '../../../src/operator/uninstall/suspensions.ts';
import { type Json, noteWrite } from '../../soak/cluster/objects.ts';
import { BAD, GOOD, MAPS, ours, RevertStage, SERVICES } from '../loop/revert-stage.ts';
import { type Change, GitTool } from './git-tool.ts';
import { addParent } from './parent-model.ts';

type Kind = ConstructorParameters<typeof GitTool>[1];

const SUSPEND = { git: 'Suspend', pullRequest: true };
const SELECTOR = { Service: { app: 'other' } };
const SETTING = { ConfigMap: { URL: BAD } };
const DEPLOY = { ...SETTING, Deployment: { image: 'web:2' } };
const FIRST = { Service: { app: 'web' }, ConfigMap: { URL: GOOD }, Deployment: { image: 'web:1' } };

const deployed = async (kind: Kind, revert: object, isListed = true) => {
  let tool!: GitTool;
  const prepare = (stage: RevertStage) => {
    tool = Object.assign(new GitTool(stage, kind), { isListed });
    stage.crashes = () => stage.get(MAPS).data.URL === BAD;
  };
  const policy = { safety: { cooldown: { perTarget: '10s', perAction: '1s' } } };
  const stage = await RevertStage.healthy({ revert, prepare, policy });
  onTestFinished(() => stage.kill());
  const push = async (next: Change) => {
    const revisions = { goodRevision: tool.head, badRevision: tool.commit(next) };
    if (next === SETTING)
      for (const { metadata } of stage.server.all(PODS)) stage.server.remove(PODS, metadata);
    await stage.run(180, () => {
      const { reason, source } = stage.incident ?? {};
      return (
        reason === 'AwaitingApproval' ||
        (reason === 'OwnedByGit' && source?.deploy && next !== DEPLOY)
      );
    });
    await stage.run(8);
    return revisions;
  };
  const stateAfter = async (next: Change) => {
    tool.commit(next);
    const { state, reason = state } = (await stage.run(12)).action.suspension;
    return reason;
  };
  return { stage, tool, push, stateAfter };
};

const broken = async (kind: Kind, revert: object, change: Change, isListed = true) => {
  const all = await deployed(kind, revert, isListed);
  return { ...all, revisions: await all.push(change) };
};

describe.each(['Kustomization', 'Application'] as const)('%s', (kind) => {
  it('heals a Service and then a ConfigMap, each until its own commit is corrected', async () => {
    const { stage, tool, push, stateAfter, revisions } = await broken(kind, SUSPEND, SELECTOR);
    const sourceOf = (name: string) => ({
      files: [{ path: `apps/${name}.yaml`, owner: 'Workload' }],
      pullRequest: { state: 'Pending' },
    });
    expect(stage.incident.source).toMatchObject({ ...revisions, ...sourceOf('Service') });
    expect(tool.suspended).toEqual([]);
    await stage.decide();
    expect([stage.action.phase, stage.incident.reason]).toEqual(['Succeeded', 'AwaitingRevert']);
    expect(await stateAfter(FIRST)).toBe('FixedInGit');
    await stage.run(60);

    const next = await push(SETTING);
    expect(stage.incident.source).toMatchObject({ ...next, ...sourceOf('ConfigMap') });
    await stage.decide();
    expect(await stateAfter({ ConfigMap: { LOG: 'b' } })).toBe('Suspended');
    expect(tool.applied).toEqual(['Service', 'ConfigMap']);
    expect(await stateAfter({ ConfigMap: { URL: 'third' } })).toBe('FixedInGit');
    expect([tool.suspended, stage.get(MAPS).data]).toEqual([[], { URL: 'third', LOG: 'b' }]);
    expect(JSON.stringify([stage.incident, stage.records, stage.messages])).not.toMatch(/hunter2/);
  });

  it('holds a whole deploy past `suspendFor`, without access to Git, and killed after each write', async () => {
    const { stage, tool, stateAfter } = await broken(
      kind,
      { git: 'Suspend', suspendFor: '20s' },
      DEPLOY,
      false,
    );
    stage.afterWrite = ({ resource }) =>
      void (/^(configmaps|deployments|applications)$/.test(resource) && stage.kill());
    await stage.decide();
    expect([stage.incident.reason, stage.incident.source.pullRequest]).toEqual([
      'SuspensionOverdue',
      undefined,
    ]);
    expect(await stateAfter(FIRST)).toBe('FixedInGit');
    await stage.run(15);
    expect([tool.suspended, tool.applied, stage.action.suspension.state]).toEqual([
      [],
      Object.keys(DEPLOY),
      'Resumed',
    ]);
  });
});

it('finds the commit by the restored changes, and not by an earlier write of the same tool', async () => {
  const { stage, tool, push } = await deployed('Application', SUSPEND);
  const other: Json = {
    metadata: { ...stage.get(SERVICES).metadata, name: 'other', uid: 'other' },
    spec: {},
  };
  noteWrite(
    other,
    { manager: 'argocd-controller', fieldsV1: { 'f:spec': {} } },
    stage.clock.wallMs(),
  );
  stage.server.put(SERVICES, other);
  await stage.run(25);
  const revisions = await push(SELECTOR);
  expect([tool.applied, stage.incident.deploy.objects.length]).toEqual([['Service'], 2]);
  expect(stage.incident.source).toMatchObject(revisions);
});

it.each([
  ['Kustomization', 20, 45, SETTING, 'web:2'],
  ['Application', 20, 50, SELECTOR, 'web:2'],
  ['Kustomization', 130, 75, SELECTOR, 'web:2'],
  ['Kustomization', 130, 30, SELECTOR, 'web:1'],
] as const)(
  'keeps an earlier commit only if it has served: %s, `healthyFor` %d s, %d s before %j',
  async (kind, healthyS, pauseS, change, image) => {
    const { stage, tool, push } = await deployed(kind, { ...SUSPEND, healthyFor: `${healthyS}s` });
    await stage.run(healthyS - 70);
    const commits = {
      'web:1': tool.head,
      'web:2': tool.commit({ Deployment: { image: 'web:2' } }),
    };
    await stage.run(pauseS);
    await push(change);
    expect(stage.incident.source.goodRevision).toBe(commits[image]);
    expect(stage.records[0].spec.revert.fields.map((each: Json) => each.kind)).toEqual([
      ...Object.keys(change),
      ...(image === 'web:1' ? ['Deployment'] : []),
    ]);
  },
);

it('closes the pull request for a bad commit once another reverts it together with the next', async () => {
  const { stage, tool, push } = await deployed('Kustomization', { pullRequest: true });
  tool.hasToken = true;
  const states = () => [...tool.pullRequests.values()].map(({ state }) => state);
  const { goodRevision } = await push(SELECTOR);
  await stage.run(30, () => stage.incident.source.pullRequest?.url);
  const badRevision = tool.commit({ Deployment: { image: 'web:2' } });
  await stage.run(300, () => stage.incident.source.badRevision === badRevision && states()[1]);
  stage.kill();
  await stage.run(30);
  expect(states(), stage.incident.message).toEqual(['Closed', 'Open']);
  expect(stage.incident.source).toMatchObject({
    goodRevision,
    badRevision,
    earlierPullRequests: [{ state: 'Closed' }],
  });
});

it('leaves a note on every object at an uninstall', async () => {
  const { stage, tool } = await broken('Kustomization', SUSPEND, DEPLOY);
  await stage.decide();
  expect(tool.suspended).toEqual(Object.keys(DEPLOY));
  expect(stage.incident.suspension.resumeCommand).toContain(
    `configmap,deployment -l homeostat.dev/suspended-by=${stage.records[0].metadata.name} `,
  );
  const ports = { cluster: stage.server.portFor('homeostat'), clock: stage.clock };
  const { unfinished, unread } = await seeToSuspensions(ports, {});
  expect([unread, tool.suspended]).toEqual([[], Object.keys(DEPLOY)]);
  expect(unfinished).toEqual([expect.stringContaining('annotate configmap/web deployment/web ')]);
  for (const kind of [MAPS, { group: 'apps', resource: 'deployments' }])
    expect(stage.get(kind).metadata.annotations['homeostat.dev/still-suspended']).toBe(
      unfinished[0],
    );
});

it('resumes when the revert is taken back', async () => {
  const { stage, tool } = await broken('Kustomization', SUSPEND, SELECTOR);
  await stage.decide();
  const { metadata, spec, status } = stage.records[0];
  stage.server.put(ours('healingactions'), {
    metadata: { ...metadata, name: 'second', uid: 'second' },
    spec: { ...spec, suspension: undefined, revert: { ...spec.revert, takesBack: metadata.name } },
    status: { ...status, suspension: undefined },
  });
  await stage.run(12);
  expect(stage.server.find(ours('healingactions'), metadata)?.status.suspension.reason).toBe(
    'NotRolledBack',
  );
  expect(tool.suspended).toEqual([]);
});

it('resumes an Application when the revert is given up after its suspension', async () => {
  const { stage, tool } = await broken('Application', SUSPEND, SELECTOR);
  stage.afterWrite = ({ resource }) => void (resource === 'applications' && stage.select('third'));
  await stage.decide();
  expect([stage.action.phase, stage.action.suspension.reason, tool.suspended]).toEqual([
    'Undone',
    'NotRolledBack',
    [],
  ]);
});

it.each([
  [{ pullRequest: true }, 'OwnedByGit', 'Pending'],
  [{ git: 'Override' }, 'AwaitingApproval', undefined],
])('names the commit and suspends nothing with %j', async (revert, ...expected) => {
  const { stage, revisions } = await broken('Kustomization', revert, SELECTOR, false);
  const { reason, source } = stage.incident;
  expect(source).toMatchObject(revisions);
  expect([reason, source.pullRequest?.state, stage.records[0]?.spec.suspension]).toEqual([
    ...expected,
    undefined,
  ]);
});

it.each([false, true])(
  'reverts under an ApplicationSet, unless that restores the sync: %s',
  async (restores) => {
    const { stage, tool, push, stateAfter } = await deployed('Application', SUSPEND);
    const place = { namespace: 'shop', name: 'shop' };
    addParent({ server: stage.server, place }, 'ApplicationSet').restores = restores;
    tool.hasToken = true;
    await push(SELECTOR);
    await stage.decide();
    await stage.run(12);
    expect([stage.incident.reason, stage.incident.source.pullRequest.state, tool.applied]).toEqual([
      restores ? 'RestoredByParent' : 'AwaitingRevert',
      'Open',
      ['Service'],
    ]);
    await stateAfter(FIRST);
    expect([stage.action.suspension.state, tool.suspended]).toEqual(['Resumed', []]);
  },
);
