// SPDX-License-Identifier: Apache-2.0
// A program may create a missing table or column when it starts, so no action starts it again without approval.
import { expect, it, onTestFinished } from 'vitest';
import { PodLogs } from '../../model/pod-logs.ts';
import type { RunningPod } from '../../soak/cluster/kubelet.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { leakStage } from './leak-stage.ts';
import type { RevertStage } from './revert-stage.ts';
import { RESTART, RuleStage } from './rule-stage.ts';

const MISSING = 'ERROR: column "price" of relation "items" does not exist';
const OTHER = 'ERROR: prepared statement "s7" does not exist';
const EMBEDDED = 'ERROR sqlite3.OperationalError: no such column: price';

/** Lets each pod of `web` log once a second what `lineOf` returns, or else an ordinary line. */
const loggingPods = () => {
  const logs = new PodLogs();
  const pods = {
    lineOf: (_: RunningPod): string | undefined => undefined,
    allowReads: (stage: RevertStage): void => {
      stage.surroundings = { ...stage.surroundings, readPodLog: logs.read };
    },
    start: (stage: RevertStage): void => {
      const { telemetry } = stage;
      stage.telemetry = () => {
        for (const pod of stage.cluster.podsOf('web').filter(({ process }) => process))
          logs.write(pod, stage.clock.wallMs(), pods.lineOf(pod) ?? 'INFO done');
        return telemetry();
      };
      onTestFinished(() => stage.kill());
    },
  };
  return pods;
};

const withRule = async (step: object) => {
  const pods = loggingPods();
  const rules = await RuleStage.of([step], { prepare: pods.allowReads });
  pods.start(rules.stage);
  await rules.stage.run(120);
  /** Fires the alert half a minute into the fault, and returns why its action asks. */
  const reasons = async (): Promise<readonly string[]> => {
    await rules.stage.run(30);
    const stage = rules.fire({ sinceMs: rules.stage.clock.wallMs() - 30_000 });
    await stage.run(120, () => stage.action?.phase);
    expect(stage.records).toHaveLength(1);
    return stage.records[0].spec.approvalCase?.reasons ?? [];
  };
  return { stage: rules.stage, pods, reasons };
};

it.each([
  [MISSING, ['Migration']],
  [OTHER, []],
  [EMBEDDED, []],
  [`ERROR: invalid input syntax for type integer: "unknown column"`, []],
])('decides whether a rule restarts pods that log: %s', async (line, expected) => {
  const { stage, pods, reasons } = await withRule(RESTART);
  pods.lineOf = () => line;
  expect(await reasons()).toEqual(expected);
  expect(stage.action.phase === 'AwaitingApproval').toBe(expected.length > 0);
});

it('asks if the embedded database is on a volume, which a new pod gets too', async () => {
  const adjust = ({ spec: { template } }: Json): void => {
    template.spec.containers[0].volumeMounts = [{ name: 'data', mountPath: '/data' }];
    template.spec.volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'rows' } }];
  };
  const pods = loggingPods();
  const { stage, until } = await leakStage({
    adjust,
    replicas: 3,
    approves: false,
    prepare: pods.allowReads,
    policy: { actions: [{ name: 'restart', restart: { order: 'EvictFirst' } }] },
  });
  pods.start(stage);
  await until(150);
  pods.lineOf = () => EMBEDDED;
  await until(460);
  expect(stage.records[0].spec.approvalCase.reasons).toContain('Migration');
});

it('does not ask once a start has left the column missing', async () => {
  const { stage, pods, reasons } = await withRule(RESTART);
  pods.lineOf = () => MISSING;
  await stage.run(5);
  stage.cluster.edit('web', { replicas: 3 }, 'kubectl');
  expect(await reasons()).toEqual([]);
});

it.each([
  ['previous', true],
  ['new', false],
])('decides whether a rollback asks if the %s version misses a column', async (which, asks) => {
  const step = { name: 'back', triggers: ['stuck'], mode: 'Auto', rollback: {} };
  const { stage, pods, reasons } = await withRule(step);
  const previous = stage.cluster.podsOf('web');
  const template = structuredClone(stage.cluster.templateOf('web'));
  template.spec.containers[0].image = 'web:2';
  // The new pod never becomes Ready, so both versions run.
  stage.startS = () => 3_600;
  stage.cluster.edit('web', { template }, 'kubectl');
  pods.lineOf = (pod) => (previous.includes(pod) === (which === 'previous') ? MISSING : undefined);
  expect((await reasons()).includes('Migration')).toBe(asks);
});

it.each([
  [MISSING, { evictions: 0, requests: 1 }],
  [OTHER, { evictions: 1, requests: 0 }],
])('decides whether a leaking pod is replaced that logs: %s', async (line, expected) => {
  const pods = loggingPods();
  const { stage, until } = await leakStage({
    replicas: 1,
    approves: false,
    prepare: pods.allowReads,
  });
  pods.start(stage);
  await until(150);
  const [old] = stage.cluster.podsOf('web');
  pods.lineOf = (pod) => (pod === old ? line : undefined);
  expect(await until(460)).toMatchObject(expected);
});
