// SPDX-License-Identifier: Apache-2.0
// Helm upgrades of charts with hooks, and of StatefulSets without volumes. The approver agrees to everything.
import { describe, expect, it } from 'vitest';
import { PROTECTED } from '../../../src/base/domain/cluster/marks.ts';
import type { LogRequest } from '../../../src/base/domain/diagnosis/clue.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { say } from '../../model/people.ts';
import { type Json, ownedBy, timestamp } from '../../soak/cluster/objects.ts';
import { helmApply } from '../../soak/world/chart.ts';
import { GOOD, RevertStage, WEB } from './revert-stage.ts';

const JOBS = { group: 'batch', resource: 'jobs' };
const NOTHING = 'Running migrations:\n  No migrations to apply.';
const APPLIED = 'Running migrations:\n  Applying base.0291_order_locale... OK';
const DATA = { name: 'data', persistentVolumeClaim: { claimName: 'data' } };
const volumeMounts = [{ name: 'data', mountPath: '/data' }];

const STEPS: readonly Json[] = [
  { name: 'back', rollback: {} },
  { name: 'undo', revert: { healthyFor: '20s' } },
];
const only = (action: string) => STEPS.filter((step) => step[action]);

/** A web server and a worker with one image and one claim, and without probes. */
const withWorker = (web: Json, server: Json): void => {
  const { template } = Object.assign(web.spec, { replicas: 1 });
  template.metadata.labels = { ...template.metadata.labels, release: 'shop' };
  const [{ readinessProbe: _, ...app }] = template.spec.containers;
  template.spec = { volumes: [DATA], containers: [{ ...app, volumeMounts }] };
  const worker = JSON.parse(JSON.stringify(web).replaceAll('"web"', '"worker"'));
  worker.spec.template.spec.containers[0] = { ...app, volumeMounts, args: ['work'] };
  server.put({ group: 'apps', resource: 'deployments' }, worker);
};

const asStatefulSet =
  (volumes: readonly Json[] = []) =>
  (web: Json): void => {
    web.kind = 'StatefulSet';
    const { selector, template } = web.spec;
    web.spec = { replicas: 1, selector, template, updateStrategy: { type: 'RollingUpdate' } };
    template.spec.volumes = volumes;
    template.spec.containers[0].startupProbe = { periodSeconds: 5, failureThreshold: 120 };
  };

interface Hook {
  readonly name?: string;
  readonly args?: readonly string[];
  readonly isHook?: boolean;
  readonly log?: string;
  /** It succeeds after so many seconds, and Helm then deletes it unless it `stays`. */
  readonly seconds?: number;
  readonly stays?: boolean;
  readonly crashes?: boolean;
}

const startHook = ({ server, clock }: RevertStage, hook: Hook) => {
  const { name = 'shop-migrate', args = ['migrate'], isHook = true, crashes } = hook;
  const metadata = { ...WEB, name, annotations: isHook ? { 'helm.sh/hook': 'post-upgrade' } : {} };
  const spec = {
    restartPolicy: 'OnFailure',
    volumes: [DATA],
    containers: [{ name, image: 'web:2', args, volumeMounts }],
  };
  const job = server.put(JOBS, {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata,
    spec: { template: { spec } },
    status: { active: 1 },
  } as Json);
  const state = crashes
    ? { waiting: { reason: 'CrashLoopBackOff' } }
    : { running: { startedAt: timestamp(clock.wallMs()) } };
  const pod = server.put(PODS, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...WEB, name: `${name}-x7k2p`, ownerReferences: ownedBy(job) },
    spec: { ...spec, nodeName: 'node-0' },
    status: {
      phase: 'Running',
      containerStatuses: [{ name, state, restartCount: crashes ? 3 : 0 }],
    },
  } as Json);
  return (): void => {
    server.update(PODS, pod.metadata, ({ status }) =>
      Object.assign(status, { phase: 'Succeeded' }),
    );
    server.update(JOBS, metadata, (next) => {
      next.status = { completionTime: timestamp(clock.wallMs()), succeeded: 1 };
    });
    if (hook.stays) return;
    server.remove(PODS, pod.metadata);
    server.remove(JOBS, metadata);
  };
};

const installed = async (adjust: (web: Json, server: Json) => void, actions: readonly Json[]) => {
  const logs = { hook: undefined as string | undefined, web: '' };
  const readPodLog = async ({ pod }: LogRequest): Promise<string> => {
    const log = pod.endsWith('x7k2p') ? logs.hook : logs.web;
    if (log === undefined) throw new Error('no log');
    return log;
  };
  const stage = await RevertStage.healthy({
    adjust,
    prepare: (own: RevertStage) => Object.assign(own.surroundings, { readPodLog }),
    policy: {
      actions,
      triggers: [
        { name: 'release', rolloutRegression: {} },
        { name: 'crashes', crashLoop: {} },
        { name: 'outage', unavailable: {} },
      ],
    },
  });
  const asked: Json[] = [];
  const run = (seconds: number, isDone = (): unknown => stage.action?.phase === 'Succeeded') =>
    stage.run(seconds, () => {
      for (const record of stage.records)
        if (
          record.status?.phase === 'AwaitingApproval' &&
          asked.every(({ metadata }) => metadata.uid !== record.metadata.uid)
        ) {
          asked.push(record);
          say(stage.server, record);
        }
      return isDone();
    });
  /** With `edits`, the upgrade also changes the ConfigMap, which makes it a case for `revert`. */
  const upgrade = (names: readonly string[], edits: boolean): void => {
    if (edits)
      helmApply(stage.cluster, { kind: 'ConfigMap', metadata: WEB, data: { URL: GOOD, LOG: 'b' } });
    for (const name of names) {
      const { kind, spec } = structuredClone(stage.cluster.workload(name));
      spec.template.spec.containers[0].image = 'web:2';
      helmApply(stage.cluster, { kind, metadata: { ...WEB, name }, spec });
    }
  };
  const outcome = () => ({
    reasons: asked.map(({ spec }) => spec.approvalCase.reasons),
    phases: stage.records.map(({ spec, status }) => `${Object.keys(spec.action)} ${status.phase}`),
    image: stage.cluster.podsOf('web').find(({ isEndpoint }) => isEndpoint)?.object.spec
      .containers[0].image,
  });
  return { stage, logs, run, upgrade, outcome };
};

const healed = (action: string, reason: string) => ({
  reasons: [expect.arrayContaining([reason])],
  phases: [`${action} Succeeded`],
  image: 'web:1',
});

const webCrashes = ({ containers: [{ image, args }] }: Json): boolean => image === 'web:2' && !args;

// With both steps and only a new image, as a chart of a web server and its worker gets it.
it.each([
  ['has replaced the previous one', 1],
  ['exits too fast to be Ready', 0],
])('undoes a release with one approval if the new pod %s', async (_, crashAfterS) => {
  const { stage, run, upgrade, outcome } = await installed(withWorker, STEPS);
  stage.cluster.configured = (spec) => ({ startS: 1, ...(webCrashes(spec) && { crashAfterS }) });
  upgrade(['web', 'worker'], false);
  const end = startHook(stage, {});
  await run(15);
  end();
  await run(150);
  expect(outcome(), stage.incident.message).toEqual(healed('revert', 'Migration'));
  expect(stage.cluster.templateOf('worker').spec.containers[0].image).toBe('web:1');
  expect(stage.records[0].spec.approvalReason).toMatch(
    /(?=.*Job shop-migrate)(?=.*Deployment worker)/,
  );
});

it('reverts a web server without its protected worker, and says so', async () => {
  const { stage, run, upgrade, outcome } = await installed((web, server) => {
    const worker = JSON.parse(JSON.stringify(web).replaceAll('"web"', '"worker"'));
    worker.metadata.labels = { ...worker.metadata.labels, [PROTECTED]: 'true' };
    Object.assign(worker.spec.template.spec.containers[0], { args: ['work'], envFrom: [] });
    server.put({ group: 'apps', resource: 'deployments' }, worker);
  }, only('revert'));
  stage.crashes = webCrashes;
  upgrade(['web', 'worker'], true);
  await run(420);
  expect(outcome(), stage.incident.message).toEqual(healed('revert', 'PartialUndo'));
});

it('is refused after a Job that may have migrated data, also beside a harmless hook', async () => {
  const { stage, run, upgrade } = await installed((web) => {
    web.spec.replicas = 1;
    web.spec.strategy = { type: 'Recreate' };
  }, only('rollback'));
  stage.crashes = webCrashes;
  const ends = [{ isHook: false }, { name: 'shop-warm', args: ['warm'] }].map((hook) =>
    startHook(stage, hook),
  );
  await run(10);
  for (const end of ends) end();
  upgrade(['web'], false);
  await run(240, () => stage.incident?.reason === 'NoWayBack');
  expect([stage.records, stage.incident.reason]).toEqual([[], 'NoWayBack']);
  expect(stage.incident.message).toContain('Job shop-migrate');
});

describe.each(['rollback', 'revert'])('%s', (action) => {
  const withHook = async (hook: Hook & { isBefore?: boolean; web?: string }) => {
    const chart = await installed(withWorker, only(action));
    const { stage, logs, run, upgrade } = chart;
    Object.assign(logs, { hook: hook.log, web: hook.web ?? '' });
    stage.crashes = webCrashes;
    if (!hook.isBefore) upgrade(['web', 'worker'], action === 'revert');
    const end = startHook(stage, hook);
    if (hook.seconds) {
      await run(hook.seconds);
      end();
    }
    if (hook.isBefore) upgrade(['web', 'worker'], action === 'revert');
    await run(240);
    return chart;
  };

  it.each([
    ['has deleted itself', { seconds: 20 }],
    ['ran before the upgrade', { seconds: 20, isBefore: true }],
    ['has logged that it had nothing to do', { seconds: 5, stays: true, log: NOTHING }],
    ['keeps crashing on the claim', { crashes: true }],
    ['hangs, and is no migration', { name: 'shop-warm', args: ['warm'] }],
  ])('asks once and heals after a hook that %s', async (_, hook) => {
    const { stage, outcome } = await withHook(hook);
    expect(outcome(), stage.incident.message).toEqual(healed(action, 'Migration'));
  });

  it.each([
    ['has logged a migration, and deleted itself', { seconds: 90, log: APPLIED }, 'NoWayBack'],
    ['was started by hand', { seconds: 20, isHook: false }, 'NoWayBack'],
    [
      'left a schema that the pods reject',
      { seconds: 20, web: 'error: relation "article" does not exist' },
      'NoWayBack',
    ],
    ['may still be migrating', {}, 'NotCorroborated'],
    ['restores the claim', { name: 'shop-restore', args: ['load'], crashes: true }, 'TargetBusy'],
  ])('is refused after a Job that %s', async (_, hook, reason) => {
    const { stage } = await withHook(hook);
    expect([stage.records, stage.incident.reason], stage.incident.message).toEqual([[], reason]);
  });

  it('leaves a sound release alone whose pods exit until its hook has ended', async () => {
    const { stage, run, upgrade, outcome } = await installed(withWorker, only(action));
    const schemaAtMs = stage.clock.wallMs() + 100_000;
    stage.cluster.configured = () => ({ startS: 1, schemaAtMs });
    upgrade(['web', 'worker'], action === 'revert');
    const end = startHook(stage, {});
    await run(100);
    end();
    await run(300);
    expect(outcome()).toEqual({ reasons: [], phases: [], image: 'web:2' });
  });

  it('asks while the previous pod serves, if a pod without probes could replace it at any restart', async () => {
    const { stage, run, upgrade, outcome } = await installed(withWorker, only(action));
    stage.cluster.configured = (spec) => ({
      startS: 1,
      ...(webCrashes(spec) && { crashAfterS: 0 }),
    });
    upgrade(['web', 'worker'], action === 'revert');
    const end = startHook(stage, {});
    await run(15);
    end();
    await run(150);
    expect(outcome(), stage.incident.message).toEqual(healed(action, 'Migration'));
  });

  const starting = async (startS: number, volumes?: readonly Json[], log = '') => {
    const chart = await installed(asStatefulSet(volumes), only(action));
    chart.logs.web = log;
    chart.stage.startS = ({ containers }) => (containers[0].image === 'web:2' ? startS : 3);
    chart.upgrade(['web'], action === 'revert');
    await chart.run(420);
    return chart;
  };

  it('asks to stop a pod without a claim that does not get Ready, and replaces it', async () => {
    const { stage, outcome } = await starting(9_999);
    expect(outcome(), stage.incident?.message).toEqual(healed(action, 'DataAtRisk'));
  });

  it.each([
    ['has a claim', 9_999, [DATA], ''],
    ['has logged a migration', 9_999, [], APPLIED],
    ['starts in the usual time', 100, [], ''],
  ])('does not stop a starting pod that %s', async (_, startS, volumes, log) => {
    expect((await starting(startS, volumes, log)).stage.records).toEqual([]);
  });
});
