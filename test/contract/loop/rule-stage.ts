// SPDX-License-Identifier: Apache-2.0
/** Adds rules, Alertmanager and a Job controller to a {@link RevertStage}. */
import type { Alert } from '../../../src/base/domain/telemetry/polled.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { cronJob } from '../../fixtures/runbook.ts';
import { DEPLOYMENTS, type Json, timestamp } from '../../soak/cluster/objects.ts';
import { RevertStage, WEB } from './revert-stage.ts';

export const JOBS = { group: 'batch', resource: 'jobs' };
export const CRON_JOBS = { group: 'batch', resource: 'cronjobs' };
export const FIX = { namespace: WEB.namespace, name: 'fix' };
export const RESTART = { name: 'restart', triggers: ['stuck'], mode: 'Auto', restartWorkload: {} };
export const RUNBOOK = {
  name: 'job',
  triggers: ['stuck'],
  mode: 'Auto',
  runbook: { cronJob: 'fix' },
  timeout: '1m',
  settle: '30s',
};

export class RuleStage {
  readonly stage: RevertStage;
  /** By workload; `null`: Alertmanager is away. */
  alerts: Map<string, Alert> | null = new Map();
  /** `Hangs`: until its deadline. `Lost`: it never gets a condition. */
  job: 'Cures' | 'Succeeds' | 'Fails' | 'Hangs' | 'Lost' = 'Cures';

  private constructor(stage: RevertStage) {
    this.stage = stage;
    stage.telemetry = () => {
      if (stage.clock.wallMs() % 5_000 === 0) this.#step();
      return [];
    };
  }

  /** @param options `others` are copies of `web` with one replica */
  static async of(actions: readonly object[], options: Json = {}): Promise<RuleStage> {
    const { policy, trust = { areAlertsTrusted: true }, allows, others = [], adjust } = options;
    let rules: RuleStage | undefined;
    await RevertStage.healthy({
      policy: {
        triggers: [{ name: 'stuck', alert: { names: ['Stuck'] } }],
        actions,
        safety: { cooldown: { perTarget: '0s', perAction: '0s' } },
        ...policy,
      },
      adjust: (workload: Json, server: RevertStage['server']) => {
        for (const name of others) {
          const copy = JSON.parse(JSON.stringify(workload).replaceAll('"web"', `"${name}"`));
          server.put(DEPLOYMENTS, { ...copy, spec: { ...copy.spec, replicas: 1 } });
        }
        workload.spec.replicas = 2;
        server.put(CRON_JOBS, cronJob(allows));
        adjust?.(workload, server);
      },
      prepare: (stage: RevertStage) => {
        options.prepare?.(stage);
        stage.surroundings = { ...stage.surroundings, trust };
        rules = new RuleStage(stage);
      },
    });
    return rules!;
  }

  fire(more: Partial<Alert> = {}, deployment = 'web'): RevertStage {
    const sinceMs = this.stage.clock.wallMs();
    this.alerts?.set(deployment, {
      name: 'Stuck',
      labels: { deployment },
      summary: '',
      sinceMs,
      isSuppressed: false,
      ...more,
    });
    return this.stage;
  }

  get results(): readonly string[] {
    return this.stage.records.map(({ spec, status }) =>
      [spec.step.name, status?.phase, status?.reason].filter(Boolean).join(' '),
    );
  }

  /** Every Job that the operator has created. */
  get created(): readonly Json[] {
    return this.stage.writes.filter(({ resource }) => resource === 'jobs').map(({ body }) => body);
  }

  /** The value of a variable in each of those Jobs. */
  told(variable: string): readonly string[] {
    return this.created.map(
      ({ spec }) =>
        spec.template.spec.containers[0].env.find(({ name }: Json) => name === variable)?.value,
    );
  }

  #step(): void {
    const { engine, clock, server } = this.stage;
    const nowMs = clock.wallMs();
    if (this.alerts !== null) {
      const byNamespace = new Map([[WEB.namespace, [...this.alerts.values()]]]);
      engine?.query({
        kind: 'alerts',
        reading: { byNamespace, intervalMs: 5_000, mayLackAlerts: false },
        nowMs,
      });
    }
    for (const job of server.peek(JOBS).filter(({ status }) => !status && this.job !== 'Lost')) {
      const seconds = this.job === 'Hangs' ? job.spec.activeDeadlineSeconds : 5;
      if (nowMs - Date.parse(job.metadata.creationTimestamp) >= 1_000 * seconds) this.#finish(job);
    }
  }

  #finish({ metadata: { namespace, name, uid }, spec }: Json): void {
    const { server } = this.stage;
    const reason = { Fails: 'BackoffLimitExceeded', Hangs: 'DeadlineExceeded' }[this.job as string];
    const terminated = { exitCode: reason ? 3 : 0, message: 'ended 7\npassword=hunter2' };
    const owner = { apiVersion: 'batch/v1', kind: 'Job', name, uid, controller: true };
    if (this.job !== 'Hangs')
      server.put(PODS, {
        metadata: {
          namespace,
          name,
          labels: { 'batch.kubernetes.io/job-name': name },
          ownerReferences: [owner],
        },
        spec: spec.template.spec,
        status: {
          phase: reason ? 'Failed' : 'Succeeded',
          containerStatuses: [
            { name: spec.template.spec.containers[0].name, state: { terminated } },
          ],
        },
      });
    server.update(JOBS, { namespace, name }, (job) => {
      job.status = {
        conditions: [
          {
            type: reason ? 'Failed' : 'Complete',
            status: 'True',
            reason,
            lastTransitionTime: timestamp(this.stage.clock.wallMs()),
          },
        ],
      };
    });
    const { env } = spec.template.spec.containers[0];
    if (this.job === 'Cures')
      this.alerts?.delete(env.find((each: Json) => each.name === 'HOMEOSTAT_WORKLOAD').value);
  }
}
