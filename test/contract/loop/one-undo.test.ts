// SPDX-License-Identifier: Apache-2.0
// The steps `rollback` and `revert` are one undo: one request for a revision, soon after its pods keep failing.
import { describe, expect, it } from 'vitest';
import type { Json } from '../../soak/cluster/objects.ts';
import { helmApply } from '../../soak/world/chart.ts';
import { deployment } from './chart-stage.ts';
import { BAD, MAPS, RevertStage, WEB } from './revert-stage.ts';

const ROLLBACK = { name: 'back', rollback: { startupGrace: '3m' } };
const REVERT = { name: 'undo', revert: { healthyFor: '20s' } };
const TRIGGERS = [
  { name: 'release', rolloutRegression: {} },
  { name: 'crashes', crashLoop: {} },
  { name: 'outage', unavailable: {} },
];
const isSecond = ({ containers }: Json): boolean => containers[0].image === 'web:2';

const installed = (actions: readonly object[], more: Json = {}) =>
  RevertStage.healthy({ policy: { actions, triggers: TRIGGERS }, ...more });

const upgrade = (stage: RevertStage, data?: object): void => {
  const template = structuredClone(stage.cluster.templateOf('web'));
  template.spec.containers[0].image = 'web:2';
  const settings = { ...stage.get(MAPS).data, ...data };
  helmApply(stage.cluster, { kind: 'ConfigMap', metadata: WEB, data: settings });
  helmApply(stage.cluster, { kind: 'Deployment', metadata: WEB, spec: { template } });
};

const undos = ({ records }: RevertStage) =>
  records.map(({ spec, status }) => `${Object.keys(spec.action)} ${spec.mode} ${status?.phase}`);

describe.each([
  ['both steps', [ROLLBACK, REVERT]],
  ['only `rollback`', [ROLLBACK]],
])('with %s, a new image', (_, actions) => {
  it('that keeps crashing gets a request at once, and is rolled back alone later', async () => {
    const stage = await installed(actions);
    stage.crashes = isSecond;
    upgrade(stage);
    await stage.run(35);
    expect(undos(stage), stage.incident?.message).toEqual(['rollback Approve AwaitingApproval']);
    await stage.run(420, () => stage.changed.length > 0);
    expect(stage.records.map(({ spec }) => spec.mode)).toEqual(['Approve', 'Auto']);
    expect(isSecond(stage.cluster.templateOf('web').spec)).toBe(false);
  });

  it('that crashes during a storm gets its request', async () => {
    const stage = await RevertStage.healthy({
      policy: { mode: 'Approve', actions, triggers: TRIGGERS },
    });
    const other = deployment('other', '1', []);
    other.spec.replicas = 9;
    helmApply(stage.cluster, other);
    await stage.run(700);
    for (const pod of stage.cluster.podsOf('other')) {
      pod.program = { startS: 3, crashAfterS: 1 };
      pod.kill('Error', 1);
    }
    await stage.run(60);
    stage.crashes = isSecond;
    upgrade(stage);
    await stage.run(40);
    const ofWeb = () =>
      undos(stage).filter((_, at) => stage.records[at].spec.workload.name === 'web');
    expect([ofWeb(), stage.changed]).toEqual([['rollback Approve AwaitingApproval'], []]);
    await stage.decide();
    expect(isSecond(stage.cluster.templateOf('web').spec)).toBe(false);
  });

  it('whose pods wait for its Job gets none', async () => {
    const stage = await installed(actions);
    stage.server.put(
      { group: 'batch', resource: 'jobs' },
      { metadata: WEB, spec: { template: { spec: { containers: [{ image: 'web:2' }] } } } },
    );
    stage.crashes = isSecond;
    upgrade(stage);
    await stage.run(100);
    expect(undos(stage)).toEqual([]);
  });
});

it('asks once for an image and a setting, and not for the image alone after a no', async () => {
  const stage = await installed([ROLLBACK, REVERT]);
  upgrade(stage, { URL: BAD });
  await stage.run(35);
  expect(undos(stage), stage.incident?.message).toEqual(['revert Approve AwaitingApproval']);
  expect(stage.records[0].spec.revert.objects).toHaveLength(2);
  await stage.decide('Reject');
  await stage.run(420);
  expect([undos(stage), stage.changed]).toEqual([['revert Approve Rejected'], []]);
});

it('asks for the template alone with only `rollback`, and says that the setting stays', async () => {
  const stage = await installed([ROLLBACK]);
  stage.crashes = isSecond;
  upgrade(stage, { LOG: 'b' });
  await stage.run(35);
  expect(undos(stage), stage.incident?.message).toEqual(['rollback Approve AwaitingApproval']);
  expect(stage.records[0].spec.approvalCase.reasons).toContain('PartialUndo');
});

it.each([
  [240, 0],
  [900, 1],
])('after a Recreate, the outage during a pull of %i s gets %i requests', async (pullS, count) => {
  const policy = { actions: [REVERT], triggers: [{ name: 'outage', unavailable: {} }] };
  const stage = await RevertStage.healthy({ policy, strategy: { type: 'Recreate' } });
  stage.cluster.pullS = pullS;
  upgrade(stage, { LOG: 'b' });
  await stage.run(720, () => stage.action);
  expect(undos(stage), stage.incident?.message).toHaveLength(count);
});

describe('without a healthy version', () => {
  const actions = [ROLLBACK, { name: 'undo', revert: { healthyFor: '1h' } }];

  it("a Helm release goes back with the approver's helm", async () => {
    const stage = await installed(actions);
    upgrade(stage, { URL: BAD });
    await stage.run(45);
    expect(undos(stage), stage.incident?.message).toEqual(['revert Approve AwaitingApproval']);
    expect(stage.records[0].spec.revert.helm.unrestorable).toContain('Deployment/web');
  });

  it('it does not if its new image has run on a volume', async () => {
    const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }];
    const adjust = ({ spec }: Json) => Object.assign(spec.template.spec, { volumes });
    const stage = await installed(actions, { adjust });
    upgrade(stage, { URL: BAD });
    await stage.run(90);
    expect([undos(stage), stage.incident.reason]).toEqual([[], 'NoWayBack']);
  });

  it('an edit by hand is refused', async () => {
    const stage = await installed(actions);
    await stage.misconfigure();
    expect([undos(stage), stage.incident.reason]).toEqual([[], 'NoWayBack']);
  });
});
