// SPDX-License-Identifier: Apache-2.0
// A Helm upgrade has changed a Secret, so the approver's own helm goes back. The operator replaces pods, and verifies.
import { expect, it } from 'vitest';
import { requestOf } from '../../../src/kubernetes/objects/approval-request.ts';
import {
  ModelKubeStateMetrics,
  SECRETS,
  storeRevision,
  writeSecret,
} from '../../model/kube-state-metrics.ts';
import { say } from '../../model/people.ts';
import { approveWithPlugin } from '../../model/plugin.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { helmApply } from '../../soak/world/chart.ts';
import { deployment } from './chart-stage.ts';
import { BAD, GOOD, ours, RevertStage } from './revert-stage.ts';

const LOGIN = { namespace: 'shop', name: 'login' };

/** A release whose `api` reads a Secret at its start, and exits on a bad key. The policy waives all that it can. */
const released = async ({
  hasChecksum = false,
  isStateful = false,
  restartPods = true,
  triggers = undefined as Json,
} = {}) => {
  let env: Json[] = [];
  const deploy = (stage: RevertStage, key: string): void => {
    const api = deployment('api', '1', []);
    api.spec.template.spec.containers[0].env = env;
    api.spec.template.spec.containers[0].envFrom = [{ secretRef: { name: LOGIN.name } }];
    api.spec.template.metadata.annotations = hasChecksum ? { 'checksum/secret': key.at(-2) } : {};
    if (isStateful) {
      api.kind = 'StatefulSet';
      api.spec.updateStrategy = { type: 'RollingUpdate' };
    }
    storeRevision(stage.server, { namespace: 'shop', name: 'shop' });
    writeSecret(stage.server, LOGIN, { key });
    helmApply(stage.cluster, api);
  };
  const stage = await RevertStage.healthy({
    policy: {
      targets: [{ name: 'all', kind: isStateful ? 'StatefulSet' : 'Deployment', selector: {} }],
      ...(triggers && { triggers }),
      actions: [
        { name: 'back', rollback: {} },
        {
          name: 'undo',
          revert: { healthyFor: '20s', restartPods },
          waive: ['UndoesDeploy', 'NotSideBySide'],
        },
      ],
    },
    prepare: (each: RevertStage) => {
      each.surroundings = { scrapes: new ModelKubeStateMetrics(each.server).scrapeOn(each.clock) };
      each.cluster.configured = ({ containers }) => {
        const isBad = (each.server.find(SECRETS, LOGIN) as Json).data.key === BAD;
        return { startS: 3, ...(isBad && containers[0].image === 'api:1' && { crashAfterS: 1 }) };
      };
      deploy(each, GOOD);
    },
  });
  await stage.run(60);
  const upgrade = async (key: string): Promise<void> => {
    deploy(stage, key);
    await stage.run(2);
    const pods = stage.cluster.podsOf('api');
    for (const { object } of hasChecksum ? [] : pods)
      stage.server.handle('alice', {
        verb: 'delete',
        group: '',
        version: 'v1',
        resource: 'pods',
        namespace: 'shop',
        name: object.metadata.name,
      });
    await stage.asked();
  };
  const rollBack = () => {
    deploy(stage, GOOD);
    return 'Done' as const;
  };
  const addVariable = (): void => {
    env = [{ name: 'LOG', value: 'debug' }];
    deploy(stage, GOOD);
  };
  return { stage, upgrade, rollBack, addVariable };
};

const endings = ({ server, records }: RevertStage) => ({
  actions: records.map(({ status }) => `${status.phase} ${status.reason}`),
  incidents: server.peek(ours('incidents')).map(({ status }: Json) => status.outcome),
});

// The times differ in when the next scrape shows the revision.
it.each([0, 10, 20])(
  'leaves an earlier upgrade that has served well (%i s later)',
  async (lateS) => {
    const triggers = ['unavailable', 'crashLoop', 'rolloutRegression'].map((each) => ({
      name: each.toLowerCase(),
      [each]: {},
    }));
    const { stage, upgrade, addVariable } = await released({ triggers });
    addVariable();
    await stage.run(240 + lateS);
    await upgrade(BAD);
    expect(stage.incident.diagnosis.cause.kind).toBe('Configuration');
    const suspects = stage.incident.changes.flatMap(({ suspect, type }: Json) =>
      suspect ? type : [],
    );
    expect(
      [suspects, stage.records.map(({ spec }) => spec.revert?.helm)],
      stage.incident.message,
    ).toMatchObject([['Secret'], [{ badRevision: 3, healthyRevision: 2 }]]);
  },
);

it.each([
  ['restarts pods that keep their template', {}, ['deployments']],
  ['evicts them if it may not restart', { restartPods: false }, ['pods']],
  ['leaves a rollout to Helm', { hasChecksum: true }, []],
  [
    'evicts the pod that a StatefulSet waits for',
    { hasChecksum: true, isStateful: true },
    ['pods'],
  ],
])('heals through the plugin, and %s', async (_, chart, changed) => {
  const { stage, upgrade, rollBack } = await released(chart);
  await upgrade(BAD);
  const [request] = stage.records;
  expect(request?.spec, stage.incident?.message).toMatchObject({
    revert: {
      helm: { release: 'shop', badRevision: 2, healthyRevision: 1, unrestorable: ['Secret/login'] },
    },
    approvalCase: { reasons: expect.arrayContaining(['NeedsHelm']) },
  });

  // An approval without the plugin changes nothing, and names the command.
  say(stage.server, request);
  await stage.run(15);
  const command = `kubectl homeostat approve healingaction/${request.metadata.name} -n shop --request ${requestOf('healingaction', request).id}`;
  const withCommand = expect.stringContaining(command);
  expect(stage.action).toMatchObject({ phase: 'AwaitingApproval', message: withCommand });
  expect(stage.server.peek(ours('healingapprovals'))).toMatchObject([
    { status: { result: 'Ignored', message: withCommand } },
  ]);
  const [{ body }] = stage.messages as Json;
  expect(body.questions).toMatchObject([{ approve: [command] }]);
  expect(body.text).not.toContain('helm rollback');
  expect(stage.incident.diagnosis.nextStep.command).toBe(command);

  void approveWithPlugin(stage, request, rollBack);
  await stage.run(600, () => stage.incident.state === 'Resolved');
  await stage.run(60);
  expect(endings(stage)).toEqual({ actions: ['Succeeded Effective'], incidents: ['Healed'] });
  expect(stage.changed).toEqual(changed);
});

it.each([
  { outcome: 'Failed', reason: 'Refused', withinS: 15, names: 'helm rollback shop 1 -n shop' },
  { outcome: 'NotRun', reason: 'TargetChanged', withinS: 15, names: 'helm' },
  { outcome: undefined, reason: 'Timeout', withinS: 700, names: 'helm history shop -n shop' },
] as const)('writes nothing after the report $outcome', async ({ outcome, ...expected }) => {
  const { stage, upgrade } = await released();
  await upgrade(BAD);
  void approveWithPlugin(stage, stage.records[0], () => outcome);
  await stage.run(expected.withinS, () => stage.records[0].status.finishedAt);
  expect(stage.records[0].status).toMatchObject({
    phase: 'Failed',
    reason: expected.reason,
    message: expect.stringContaining(expected.names),
  });
  expect(stage.changed).toEqual([]);
});

it('continues with a new operator, which has not seen the rollback', async () => {
  const { stage, upgrade, rollBack } = await released();
  await upgrade(BAD);
  void approveWithPlugin(stage, stage.records[0], () => {
    stage.kill();
    return rollBack();
  });
  await stage.run(600, () => stage.action.finishedAt);
  expect(endings(stage).actions).toEqual(['Succeeded Effective']);
});

it('keeps its request after a restart, which forgets that the Secret has changed', async () => {
  const { stage, upgrade, rollBack } = await released();
  await upgrade(BAD);
  stage.kill();
  await stage.run(120);
  void approveWithPlugin(stage, stage.records[0], rollBack);
  await stage.run(600, () => stage.action.finishedAt);
  expect([endings(stage).actions, stage.changed]).toEqual([
    ['Succeeded Effective'],
    ['deployments'],
  ]);
});

it('asks nothing after a good key', async () => {
  const { stage, upgrade } = await released();
  await upgrade('hunter2-next');
  expect(endings(stage)).toEqual({ actions: [], incidents: [] });
});

it('keeps the request open if the plugin withdraws before the admission', async () => {
  const { stage, upgrade, rollBack } = await released();
  await upgrade(BAD);
  // The guards cannot read the pods, so the approval waits until the plugin gives up.
  stage.isDenied = ({ verb, resource }) => verb === 'list' && resource === 'pods';
  void approveWithPlugin(stage, stage.records[0], rollBack);
  await stage.run(70);
  stage.isDenied = () => false;
  await stage.run(30);
  expect(stage.action.phase).toBe('AwaitingApproval');
  expect(stage.action.approval.approvedBy).toBeUndefined();
  void approveWithPlugin(stage, stage.records[0], rollBack);
  await stage.run(30);
  expect(stage.action.doneAt).toHaveLength(3);
});
