// SPDX-License-Identifier: Apache-2.0
/**
 * Pods that run to their end, with the Job and CronJob controllers. Source: kubernetes, pkg/controller/{job,cronjob}.
 * They run on a node to which nothing happens, and send no telemetry.
 */
import { type ModelObject, PODS } from '../../../src/offline/simulate/api-server.ts';
import { isOwnedBy, type Json, ownedBy, setCondition, timestamp } from '../cluster/objects.ts';
import { suffixOf } from '../cluster/replica-sets.ts';
import { NAMESPACE, START_MS } from '../episode.ts';
import type { World } from './world.ts';

export const JOBS = { group: 'batch', resource: 'jobs' } as const;
const CRON_JOBS = { group: 'batch', resource: 'cronjobs' } as const;
export const PERIOD_S = 180;
export const BACKOFF_LIMIT = 3;
const RUN_S = 12;
const HISTORY = { Complete: 3, Failed: 1 } as const;
const EXIT_CODES = { Completed: 0, Error: 1, OOMKilled: 137 } as const;

type Exit = keyof typeof EXIT_CODES;

const timeOf = (second: number): string => timestamp(START_MS + 1_000 * second);

export const batchSpec = (image: string, restartPolicy = 'Never'): Json => ({
  restartPolicy,
  containers: [{ name: 'main', image, resources: { limits: { memory: '256Mi' } } }],
});

/** Runs the container of a new pod once for each of `exits`, and returns the second in which the pod ends. */
export const runPod = (
  world: World,
  { metadata, spec }: Json,
  { startS, runS, exits }: { startS: number; runS: number; exits: readonly Exit[] },
): number => {
  const { server } = world.cluster;
  const [{ name, image }] = spec.containers;
  const report = (atS: number, phase: string, container: Json): void =>
    world.at(atS, () =>
      server.update(PODS, metadata, (pod) => {
        const ready = 'running' in container.state;
        const reason =
          { Succeeded: 'PodCompleted', Failed: 'PodFailed' }[phase] ?? 'ContainersNotReady';
        const condition = ready ? { status: 'True' } : { status: 'False', reason };
        setCondition(pod, { type: 'PodScheduled', status: 'True' }, world.clock.wallMs());
        for (const type of ['Ready', 'ContainersReady'])
          setCondition(pod, { type, ...condition }, world.clock.wallMs());
        pod.status.phase = phase;
        pod.status.containerStatuses = [{ name, image, ready, restartCount: 0, ...container }];
      }),
    );
  server.put(PODS, {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata,
    spec: { ...spec, nodeName: 'system-node' },
    status: { phase: 'Pending', startTime: timeOf(world.nowS) },
  });
  report(world.nowS, 'Pending', { state: { waiting: { reason: 'ContainerCreating' } } });
  let [atS, lastState] = [world.nowS + startS, {}];
  for (const [restartCount, reason] of exits.entries()) {
    const [startedAt, finishedAt] = [timeOf(atS), timeOf(atS + runS)];
    report(atS, 'Running', { restartCount, lastState, state: { running: { startedAt } } });
    atS += runS;
    const state = { terminated: { reason, exitCode: EXIT_CODES[reason], startedAt, finishedAt } };
    const phase = reason === 'Completed' ? 'Succeeded' : 'Failed';
    if (restartCount === exits.length - 1) report(atS, phase, { restartCount, lastState, state });
    else {
      lastState = state;
      const waiting = { reason: 'CrashLoopBackOff' };
      report(atS, 'Running', { restartCount, lastState, state: { waiting } });
      atS += 1 + 10 * restartCount;
    }
  }
  return atS;
};

/** A CronJob that has been succeeding for days, and runs every three minutes. */
export class CronJob {
  readonly #world: World;
  readonly #object: ModelObject;
  readonly #exitsAt: (second: number) => readonly Exit[];
  #scheduledS = -PERIOD_S;

  /** @param exitsAt how each attempt of a Job that starts in this second ends */
  constructor(
    world: World,
    name: string,
    spec: Json,
    exitsAt: (second: number) => readonly Exit[],
  ) {
    [this.#world, this.#exitsAt] = [world, exitsAt];
    this.#object = world.cluster.server.put(CRON_JOBS, {
      apiVersion: 'batch/v1',
      kind: 'CronJob',
      metadata: { name, namespace: NAMESPACE, creationTimestamp: timeOf(-2 * 86_400) },
      spec: {
        schedule: `*/${PERIOD_S / 60} * * * *`,
        concurrencyPolicy: 'Forbid',
        suspend: false,
        successfulJobsHistoryLimit: HISTORY.Complete,
        failedJobsHistoryLimit: HISTORY.Failed,
        jobTemplate: { spec: { backoffLimit: BACKOFF_LIMIT, template: { spec } } },
      },
      status: {},
    });
    for (let atS = -HISTORY.Complete * PERIOD_S; atS < 0; atS += PERIOD_S)
      this.#finish(this.#create(atS, atS), 'Complete', atS + RUN_S + 3);
    for (let atS = 0; atS < world.episode.seconds; atS += PERIOD_S)
      world.at(atS, () => this.#sync());
  }

  suspend(suspend: boolean): void {
    this.#world.cluster.server.update(CRON_JOBS, this.#object.metadata, ({ metadata, spec }) => {
      spec.suspend = suspend;
      metadata.generation += 1;
    });
    this.#world.at(this.#world.nowS + 1, () => this.#sync());
  }

  /** Without a starting deadline, the last run that was missed starts late. */
  #sync(): void {
    const { nowS, cluster } = this.#world;
    const { spec, status } = cluster.server.find(CRON_JOBS, this.#object.metadata)!;
    const dueS = nowS - (nowS % PERIOD_S);
    if (spec.suspend || status.active || dueS === this.#scheduledS) return;
    this.#scheduledS = dueS;
    this.#attempt(this.#create(dueS, nowS), this.#exitsAt(nowS), 0);
  }

  #create(dueS: number, nowS: number): ModelObject {
    const [{ server }, { metadata, spec }] = [this.#world.cluster, this.#object];
    const type = { apiVersion: 'batch/v1', kind: 'Job' };
    const name = `${metadata.name}-${START_MS / 60_000 + dueS / 60}`;
    const job = server.put(JOBS, {
      ...type,
      metadata: {
        name,
        namespace: NAMESPACE,
        creationTimestamp: timeOf(nowS),
        annotations: { 'batch.kubernetes.io/cronjob-scheduled-timestamp': timeOf(dueS) },
        ownerReferences: ownedBy(this.#object),
      },
      spec: { ...spec.jobTemplate.spec, completions: 1, parallelism: 1, suspend: false },
      status: { startTime: timeOf(nowS) },
    });
    server.update(CRON_JOBS, metadata, ({ status }) => {
      status.active = [{ ...type, name, namespace: NAMESPACE, uid: job.metadata.uid }];
      status.lastScheduleTime = timeOf(dueS);
    });
    return job;
  }

  #attempt(job: ModelObject, left: readonly Exit[], failed: number): void {
    const [world, { name, uid }, { spec }] = [this.#world, job.metadata, job.spec.template];
    const count = (counts: Json): void =>
      world.cluster.server.update(JOBS, job.metadata, ({ status }) =>
        Object.assign(status, counts),
      );
    const metadata = {
      name: `${name}-${suffixOf(`${name}${failed}`, 5)}`,
      namespace: NAMESPACE,
      labels: { 'batch.kubernetes.io/job-name': name, 'batch.kubernetes.io/controller-uid': uid },
      ownerReferences: ownedBy(job),
    };
    const exits = spec.restartPolicy === 'Never' ? left.slice(0, 1) : left;
    const endS = 1 + runPod(world, { metadata, spec }, { startS: 2, runS: RUN_S, exits });
    const hasFailed = exits.at(-1) !== 'Completed';
    count({ active: 1 });
    world.at(endS, () => {
      count({ active: undefined, ...(hasFailed && { failed: failed + 1 }) });
      if (hasFailed && failed < BACKOFF_LIMIT)
        world.at(endS + 10 * 2 ** failed, () => this.#attempt(job, left.slice(1), failed + 1));
      else this.#finish(job, hasFailed ? 'Failed' : 'Complete', endS);
      this.#sync();
    });
  }

  #finish(job: ModelObject, type: keyof typeof HISTORY, atS: number): void {
    const { server } = this.#world.cluster;
    const hasFailed = type === 'Failed';
    const [interim, reason, message] = hasFailed
      ? ['FailureTarget', 'BackoffLimitExceeded', 'Job has reached the specified backoff limit']
      : ['SuccessCriteriaMet', 'CompletionsReached', 'Reached expected number of succeeded pods'];
    server.update(JOBS, job.metadata, (next) => {
      for (const each of [interim, type])
        setCondition(next, { type: each, status: 'True', reason, message }, START_MS + 1_000 * atS);
      if (!hasFailed) Object.assign(next.status, { succeeded: 1, completionTime: timeOf(atS) });
    });
    server.update(CRON_JOBS, this.#object.metadata, ({ status }) => {
      status.active = undefined;
      if (!hasFailed) status.lastSuccessfulTime = timeOf(atS);
    });
    this.#world.jobs.push({ cronJob: this.#object.metadata.name, atS, hasFailed });
    const alike = server
      .peek(JOBS)
      .filter((each) => isOwnedBy(each, this.#object) && each.status.conditions[1].type === type);
    for (const old of alike.slice(0, -HISTORY[type])) {
      server.remove(JOBS, old.metadata);
      for (const pod of server.peek(PODS))
        if (isOwnedBy(pod, old)) server.remove(PODS, pod.metadata);
    }
  }
}
