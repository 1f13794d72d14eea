// SPDX-License-Identifier: Apache-2.0
// `web` fails with an edit of its ConfigMap or Service. Whether that is reverted depends on what `mail` has done since.
import { expect, it } from 'vitest';
import { factsOf } from '../../../src/control/incidents/text/facts.ts';
import { todoOf } from '../../../src/control/incidents/text/todo.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { configMap, deployment, upgrade } from './chart-stage.ts';
import { BAD, GOOD, MAPS, ours, RevertStage, SERVICES, WEB } from './revert-stage.ts';

const mail = (tag: string, container: Json = {}, name = 'mail'): Json => {
  const made = deployment(name, tag, [configMap('web', {})]);
  Object.assign(made.spec.template.spec.containers[0], container);
  return made;
};

const staged = async (options?: Json): Promise<RevertStage> => {
  const stage = await RevertStage.healthy({
    ...options,
    prepare: (own: RevertStage) => upgrade(own, [mail('1')]),
  });
  stage.cluster.configured = ({ containers: [{ image }] }) => {
    const needed = ({ 'web:1': GOOD, 'mail:2': BAD } as Json)[image];
    return { startS: 3, ...(needed && stage.get(MAPS).data.URL !== needed && { crashAfterS: 1 }) };
  };
  return stage;
};

const statusOf = ({ server }: RevertStage): Json =>
  server.peek(ours('incidents')).findLast(({ spec }: Json) => spec.subject.workload.name === 'web')
    ?.status;

type Step = (stage: RevertStage) => unknown;
const deploys =
  (made: Json): Step =>
  (stage) =>
    upgrade(stage, [made]);

const failAfter = async (
  stage: RevertStage,
  step?: Step,
  manager?: string,
): Promise<RevertStage> => {
  stage.edit({ URL: BAD }, manager);
  await stage.run(70);
  await step?.(stage);
  await stage.run(70);
  stage.restartPods();
  return stage.run(
    150,
    () => stage.action?.phase === 'AwaitingApproval' || statusOf(stage)?.manualStep,
  );
};

const expectRefusal = async (stage: RevertStage, name: string): Promise<void> => {
  await stage.run(40);
  expect(statusOf(stage)).toMatchObject({
    state: 'Escalated',
    reason: 'NoWayBack',
    message: expect.stringContaining(name),
    manualStep: { command: expect.stringMatching(/^kubectl describe/) },
  });
  expect(stage.records.filter(({ status }) => !status.finishedAt)).toEqual([]);
  expect(stage.changed).toEqual([]);
  expect(JSON.stringify(stage.messages)).toContain('Escalated');
};

it.each<[string, string, Step]>([
  ['a release', 'mail', deploys(mail('2'))],
  ['a new workload', 'post', deploys(mail('1', {}, 'post'))],
  [
    'a release without pods',
    'mail',
    deploys({ ...mail('2'), spec: { ...mail('2').spec, replicas: 0 } }),
  ],
  [
    'a CronJob that has not run yet',
    'digest',
    ({ server }) =>
      server.put(
        { group: 'batch', resource: 'cronjobs' },
        {
          metadata: { ...WEB, name: 'digest' },
          spec: {
            schedule: '0 3 1 1 *',
            jobTemplate: { spec: { template: mail('2').spec.template } },
          },
        },
      ),
  ],
  [
    'a release and a restart of the operator',
    'mail',
    async (stage) => (await upgrade(stage, [mail('2')]).run(40)).kill(),
  ],
])('refuses after %s', async (_, name, step) => {
  await expectRefusal(await failAfter(await staged(), step), name);
});

it('refuses if the edit has let a release start', async () => {
  const stage = await staged({
    policy: { actions: [{ name: 'undo', revert: { healthyFor: '20s' } }] },
  });
  await upgrade(stage, [mail('2')]).run(25);
  await expectRefusal(await failAfter(stage), 'mail');
});

const LOG = { name: 'LOG', valueFrom: { configMapKeyRef: { name: 'web', key: 'LOG' } } };

it.each<[string, Step]>([
  ['new resources', deploys(mail('1', { resources: { limits: { memory: '1Gi' } } }))],
  ['a release that reads another key', deploys(mail('3', { envFrom: [], env: [LOG] }))],
  [
    'a release that was rolled back',
    async (stage) => upgrade(await upgrade(stage, [mail('2')]).run(20), [mail('1')]),
  ],
])('still asks after %s', async (_, step) => {
  expect((await failAfter(await staged(), step)).action.phase).toBe('AwaitingApproval');
});

it('does not carry out a request that a release has overtaken', async () => {
  const stage = await (await staged()).misconfigure();
  await upgrade(stage, [mail('2')]).run(1);
  await stage.decide();
  await expectRefusal(await stage.run(60), 'mail');
});

it('keeps the port of a Service to which a caller has moved', async () => {
  const adjust = ({ spec }: Json) =>
    Object.assign(spec.template.spec.containers[0], { ports: [{ containerPort: 80 }] });
  const stage = await staged({ adjust });
  stage.server.update(SERVICES, WEB, ({ spec }) =>
    Object.assign(spec, { ports: [{ port: 81, targetPort: 80 }] }),
  );
  stage.select('typo');
  expect((await stage.asked()).action.phase).toBe('AwaitingApproval');
  await upgrade(stage, [mail('3', { args: ['--web=http://web.shop.svc:81/'] })]).run(1);
  await stage.decide();
  await expectRefusal(await stage.run(60), 'mail');
});

it('warns in the advice and beside the command of the deploy, without a revert step', async () => {
  const stage = await staged({ policy: { actions: [{ name: 'back', rollback: {} }] } });
  const { diagnosis, deploy } = statusOf(
    await failAfter(stage, deploys(mail('2')), 'kubectl-client-side-apply'),
  );
  const inGit: Json = structuredClone(stage.server.peek(ours('incidents')).at(-1));
  inGit.status = { state: 'Open', diagnosis, source: {} };
  const { todo } = todoOf(factsOf(inGit, []), { nowMs: 0, medium: 'message' }, '');
  for (const text of [diagnosis.advice, deploy.undo.purpose, todo])
    expect(text).toContain('Deployment mail');
});
