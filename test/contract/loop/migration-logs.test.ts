// SPDX-License-Identifier: Apache-2.0
// An undo of pods that have run is automatic only if their logs show no migration. The operator has no `readPodLogs`.
import { expect, it, onTestFinished } from 'vitest';
import { installWaivers } from '../../model/people.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import type { Surroundings } from '../../soak/operator.ts';
import { helmApply } from '../../soak/world/chart.ts';
import { GOOD, ours, RevertStage, WEB } from './revert-stage.ts';

const PRIVATE = 'lindqvist';
const LOGS = {
  harmless: async () => `ERROR could not notify ${PRIVATE}`,
  migration: async () => `Running upgrade 1a2b -> 3c4d, drop ${PRIVATE}`,
  forbidden: () => Promise.reject(Object.assign(new Error(PRIVATE), { code: 403 })),
  missing: undefined,
} satisfies Record<string, Surroundings['readMigrationLog']>;

/** Releases pods that crash, and returns the mode of the first action and its reasons to ask. */
const release = async (step: Json, logs: keyof typeof LOGS, edit: (podSpec: Json) => void) => {
  const outputs: unknown[] = [];
  const stage = await RevertStage.healthy({
    ...(step.revert && { strategy: { type: 'Recreate' } }),
    policy: {
      actions: [{ name: 'back', ...step }],
      triggers: [
        { name: 'release', rolloutRegression: {} },
        { name: 'crashes', crashLoop: {} },
        { name: 'outage', unavailable: { after: '10s' } },
      ],
    },
    prepare: (own: RevertStage) => {
      installWaivers(own.server);
      const onOutput = (...output: unknown[]) => outputs.push(output);
      own.surroundings = { readMigrationLog: LOGS[logs], onOutput };
    },
  });
  onTestFinished(() => stage.kill());
  const template = structuredClone(stage.cluster.templateOf(WEB.name));
  edit(template.spec);
  stage.crashes = ({ containers: [app] }) => app.image === 'web:2' || app.args !== undefined;
  if (step.revert)
    helmApply(stage.cluster, { kind: 'ConfigMap', metadata: WEB, data: { URL: GOOD, LOG: 'b' } });
  helmApply(stage.cluster, { kind: 'Deployment', metadata: WEB, spec: { template } });
  await stage.run(700, () => stage.action?.phase);
  await stage.run(30);
  const incidents = stage.server.peek(ours('incidents'));
  expect(JSON.stringify([stage.writes, incidents, stage.messages, outputs])).not.toContain(PRIVATE);
  expect(stage.records, stage.incident?.message).toHaveLength(1);
  const { mode, approvalCase } = stage.records[0].spec;
  return [
    mode,
    approvalCase?.reasons?.includes('Migration') === true,
    stage.changed.includes('deployments'),
  ];
};

const newImage = ({ containers }: Json) => Object.assign(containers[0], { image: 'web:2' });
const newArguments = ({ containers }: Json) => Object.assign(containers[0], { args: ['--fast'] });
const missingImage = ({ containers }: Json) =>
  Object.assign(containers[0], { image: 'web:missing' });

const ROLLBACK = { rollback: { startupGrace: '10s' } };
const REVERT = { revert: { healthyFor: '20s' }, waive: ['UndoesDeploy'] };
const ASKS = ['Approve', true, false];
const ALONE = ['Auto', false, true];

it.each([
  ['harmless', ALONE],
  ['migration', ASKS],
  ['forbidden', ASKS],
  ['missing', ASKS],
] as const)('decides on a rollback if the logs are: %s', async (logs, expected) => {
  expect(await release(ROLLBACK, logs, newImage)).toEqual(expected);
});

it('needs no log of pods that never started', async () => {
  expect(await release(ROLLBACK, 'forbidden', missingImage)).toEqual(ALONE);
});

it('needs no log with `afterMigration: Allow`', async () => {
  const step = { rollback: { ...ROLLBACK.rollback, afterMigration: 'Allow' } };
  expect(await release(step, 'forbidden', newImage)).toEqual(ALONE);
});

it.each([
  ['an image', 'harmless', newImage, ALONE],
  ['an image', 'missing', newImage, ASKS],
  ['arguments', 'missing', newArguments, ALONE],
] as const)(
  'decides on a waived revert of %s if the logs are: %s',
  async (_, logs, edit, expected) => {
    expect(await release(REVERT, logs, edit)).toEqual(expected);
  },
);
