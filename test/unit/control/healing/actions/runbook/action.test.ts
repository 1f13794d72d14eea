// SPDX-License-Identifier: Apache-2.0

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { NO_LOG_QUOTES } from '../../../../../../src/base/domain/cluster/marks.ts';
import { runbook } from '../../../../../../src/control/healing/actions/runbook/action.ts';
import {
  jobFrom,
  whyNoRunbook,
} from '../../../../../../src/control/healing/actions/runbook/cron-job.ts';
import { hasWorkEnded } from '../../../../../../src/control/healing/actions/runbook/sidecars.ts';
import { takenByRule } from '../../../../../../src/control/healing/execute/rule/rule.ts';
import { cronJob } from '../../../../../fixtures/runbook.ts';
import type { Json } from '../../../../../soak/cluster/objects.ts';
import { askedText } from '../why-ask.ts';

const workload: Json = { ref: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'fix' } };

const jobFor = (summary: string) => {
  const named = { name: 'a', namespace: 'a', kind: 'a' };
  const spec: Json = {
    target: named,
    workload: named,
    incidentRef: named,
    cause: { trigger: 'a', summary },
    limits: { timeout: '2m' },
  };
  return jobFrom(cronJob(), { record: { name: 'a', untilMs: 0, spec }, nowMs: 0, workload }).spec;
};

it('runs one pod once, with a deadline, whatever the template says', () => {
  const { template, ...rest } = jobFor('');
  expect(rest).toEqual({
    backoffLimit: 0,
    activeDeadlineSeconds: 120,
    ttlSecondsAfterFinished: 86_400,
  });
  expect(template.spec.restartPolicy).toBe('Never');
});

it('passes any summary so that the kubelet expands nothing in it', async () => {
  const expanded = (value: string) =>
    value.replace(/\$\$|\$\(KEY\)/g, (found) => (found === '$$' ? '$' : 'secret'));
  await fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom('$', '(KEY)', '$(KEY)', 'a') }), (summary) => {
      expect(expanded(jobFor(summary).template.spec.containers[0].env.at(-1).value)).toBe(summary);
    }),
  );
});

it.each<[string, (each: Json) => unknown]>([
  ['has no annotation', ({ metadata }) => Object.assign(metadata, { annotations: {} })],
  ['is not suspended', ({ spec }) => Object.assign(spec, { suspend: false })],
  [
    'has the summary in a command',
    ({ spec }) =>
      Object.assign(spec.jobTemplate.spec.template.spec.containers[0], {
        args: ['echo $(HOMEOSTAT_SUMMARY)'],
      }),
  ],
])('refuses a CronJob that %s', (_, edit) => {
  const each = cronJob();
  expect(whyNoRunbook(each, workload.ref)).toBeNull();
  edit(each);
  expect(whyNoRunbook(each, workload.ref)).not.toBeNull();
});

it.each([
  ['Crashing', false],
  ['RouteBackend', true],
  ['ResponsesStopped', true],
])('for the outage %s and an untrusted Prometheus, asks: %s', (reason, asks) => {
  const facts: Json = {
    params: { cronJob: 'fix' },
    workload: { ref: { apiVersion: 'apps/v1', kind: 'Deployment' } },
    dependencies: { cronJobs: { items: [cronJob()] } },
    evidence: { detector: 'Unavailable', outage: { reason } },
    sources: { isPolled: true },
  };
  expect(typeof askedText(takenByRule(runbook), facts) === 'string').toBe(asks);
});

it('gives the Job an owner, since Argo CD prunes what has only the labels of its application', () => {
  const each = cronJob();
  each.metadata.uid = 'u';
  expect(
    jobFrom(each, { record: { name: 'a', untilMs: 0 }, nowMs: 0, workload }).metadata,
  ).toHaveProperty('ownerReferences', [
    { apiVersion: 'batch/v1', kind: 'CronJob', name: 'fix', uid: 'u' },
  ]);
});

const RUNS = { running: {} };
const exits = (exitCode: number) => ({ terminated: { exitCode } });

it.each([
  [RUNS, RUNS, { kind: 'waiting' }],
  [RUNS, exits(0), { kind: 'waiting' }],
  [exits(0), RUNS, { kind: 'settled', job: { exitCode: 0 } }],
  [
    { terminated: { exitCode: 1, message: 'duplicate\nann@example.com' } },
    RUNS,
    { job: { message: 'duplicate *' } },
  ],
  [exits(0), exits(143), { kind: 'settled', job: { exitCode: 0 } }],
  [exits(3), exits(0), { phase: 'Failed', job: { exitCode: 3 } }],
  [exits(3), RUNS, { phase: 'Failed', reason: 'Ineffective', job: { exitCode: 3 } }],
])('follows its container (%j), and not an injected proxy (%j)', (fix, proxy, result) => {
  const metadata = { name: 'a', uid: 'u' };
  const containerStatuses = Object.entries({ proxy, fix }).map(([name, state]) => ({
    name,
    state,
  }));
  const ownerReferences = [{ ...metadata, apiVersion: 'batch/v1', kind: 'Job', controller: true }];
  const input: Json = {
    record: { metadata, spec: { limits: { timeout: '2m' } }, status: { actedAt: '1970-01-01' } },
    followed: {
      jobs: [{ metadata, spec: jobFor('') }],
      pods: [{ metadata: { ownerReferences }, status: { containerStatuses } }],
    },
    nowMs: 0,
  };
  expect(runbook.settle(input)).toMatchObject(result);
});

it.each([
  [{}, false, "disk full at '*'"],
  [{}, true, 'NoSpace'],
  [{ [NO_LOG_QUOTES]: 'true' }, false, 'NoSpace'],
])('quotes the termination message, with %j on its pod', (annotations, isTextWithheld, message) => {
  const metadata = { name: 'a', uid: 'u' };
  const ownerReferences = [{ ...metadata, apiVersion: 'batch/v1', kind: 'Job', controller: true }];
  const state = { terminated: { exitCode: 0, message: "disk full at 'Okafor'" } };
  const status = { containerStatuses: [{ name: 'fix', state }] };
  const input: Json = {
    record: { metadata },
    followed: {
      jobs: [
        {
          metadata,
          spec: jobFor(''),
          status: { conditions: [{ type: 'Complete', status: 'True' }] },
        },
      ],
      pods: [{ metadata: { ownerReferences, annotations }, status }],
    },
    nowMs: 0,
    isTextWithheld,
  };
  expect(runbook.settle(input)).toMatchObject({ job: { message } });
});

it.each([
  ['sql-proxy', {}, 0, true],
  ['helper', {}, 0, false],
  ['helper', { 'kubectl.kubernetes.io/default-container': 'fix' }, 0, true],
  ['helper', {}, 110, true],
])(
  'with its own container %s and %j, has ended at %i s: %s',
  (name, annotations, seconds, hasEnded) => {
    const template = {
      metadata: { annotations },
      spec: { containers: [{ name }, { name: 'fix' }] },
    };
    const job = {
      spec: { template, activeDeadlineSeconds: 120 },
      status: { startTime: '2027-01-01T00:00:00Z' },
    };
    const pod = {
      status: {
        containerStatuses: [
          { name, state: RUNS },
          { name: 'fix', state: exits(0) },
        ],
      },
    };
    expect(hasWorkEnded(job, pod, Date.parse(job.status.startTime) + 1_000 * seconds)).toBe(
      hasEnded,
    );
  },
);
