// SPDX-License-Identifier: Apache-2.0
// Runbooks for a CronJob whose run has failed, with the policy of the how-to.
import { expect, it } from 'vitest';
import { cronJob, rerunPolicy } from '../../fixtures/runbook.ts';
import { type Json, timestamp } from '../../soak/cluster/objects.ts';
import { WEB } from './revert-stage.ts';
import { CRON_JOBS, JOBS, RuleStage } from './rule-stage.ts';

const TYPE = { apiVersion: 'batch/v1', kind: 'CronJob' };
const TEMPLATE = { spec: { containers: [{ name: 'app', image: 'backup:1' }] } };
const OPTED_IN = { 'homeostat.dev/runbook': 'Auto' };

/** The CronJob `backup` with one failed run, and the runbook `fix`. */
const failed = async ({ runbook = 'backup', rerunOf, spec, job, annotations = OPTED_IN }: Json) => {
  const policy = rerunPolicy().spec;
  policy.actions[0].runbook.cronJob = runbook;
  const rules = await RuleStage.of([], {
    policy: { ...policy, verify: { window: '3m' } },
    trust: {},
  });
  const { server, clock } = rules.stage;
  const fix = cronJob();
  fix.spec.jobTemplate.spec.parallelism = 1;
  if (rerunOf) fix.metadata.annotations['homeostat.dev/rerun-of'] = rerunOf;
  server.put(CRON_JOBS, fix);
  const metadata = { ...WEB, name: 'backup', annotations };
  const jobTemplate = { spec: { template: TEMPLATE, ...job } };
  server.put(CRON_JOBS, {
    ...TYPE,
    metadata,
    spec: { schedule: '0 0 30 2 *', jobTemplate, ...spec },
  });
  const { uid = '' } = server.find(CRON_JOBS, metadata)?.metadata ?? {};
  const run = (name: string, type?: string) =>
    server.put(JOBS, {
      metadata: {
        ...WEB,
        name,
        ownerReferences: [{ ...TYPE, name: 'backup', uid, controller: true }],
      },
      spec: jobTemplate.spec,
      status: {
        conditions: type
          ? [{ type, status: 'True', lastTransitionTime: timestamp(clock.wallMs()) }]
          : [],
      },
    });
  run('backup-1', 'Failed');
  return { rules, stage: rules.stage, run };
};

it.each([
  ['the CronJob itself', {}],
  ['a runbook that names it', { runbook: 'fix', rerunOf: 'backup' }],
])('heals without approval and without an escalation by running %s', async (_, options) => {
  const { rules, stage } = await failed(options);
  const states = new Set();
  await stage.run(500, () => states.add(stage.incident?.state) && stage.incident?.outcome);
  expect([rules.results, stage.incident.outcome]).toEqual([
    ['rerun Succeeded Effective'],
    'Healed',
  ]);
  expect(states).not.toContain('Escalated');
  expect(rules.created).toHaveLength(1);
});

it.each([undefined, 'other'])(
  'takes the exit code of a runbook for %s neither for a recovery nor, at first, for a failure',
  async (rerunOf) => {
    const { rules, stage } = await failed({ runbook: 'fix', rerunOf });
    await stage.run(100, () => stage.action?.phase === 'Verifying');
    await stage.run(170);
    expect([rules.results, stage.incident.state]).toEqual([['rerun Verifying'], 'Mitigating']);
    await stage.run(200, () => stage.incident.state === 'Escalated');
    expect([rules.results, stage.incident.state]).toEqual([
      ['rerun Failed Ineffective'],
      'Escalated',
    ]);
    expect(stage.action.message).toContain('homeostat.dev/rerun-of: backup');
  },
);

it('escalates a rerun that fails, and starts no other', async () => {
  const { rules, stage } = await failed({});
  rules.job = 'Fails';
  await stage.run(400);
  expect([rules.results, stage.incident.state]).toEqual([
    ['rerun Failed Ineffective'],
    'Escalated',
  ]);
});

it.each<[string, Json]>([
  ['has not opted in', { annotations: {} }],
  ['several pods', { job: { completions: 3 } }],
  ['one run at a time', { spec: { schedule: '*/20 * * * *', concurrencyPolicy: 'Forbid' } }],
  ['has not finished', { isActive: true }],
])('starts no rerun, and says why: %s', async (words, options) => {
  const { rules, stage, run } = await failed(options);
  if (options.isActive) run('backup-by-hand');
  await stage.run(70);
  expect(rules.created).toEqual([]);
  expect(stage.incident.message).toContain(words);
});
