// SPDX-License-Identifier: Apache-2.0
/**
 * The polling worker as the main thread holds it. Every replica polls for itself, so a standby is warm and nothing is
 * copied between replicas.
 */
import { MessageChannel, Worker } from 'node:worker_threads';
import type { ObservedChange } from '../../base/domain/diagnosis/change.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import {
  AFTER_DEPLOY_MS,
  type PollingStatus,
  pollsAfterDeploys,
  problemOf,
} from '../../base/domain/telemetry/polled.ts';
import type { Log } from '../../base/instrumentation/log.ts';
import type { Config } from '../config.ts';
import type { AnalysisHost } from './analysis-host.ts';
import type { PollingCommand, PollingReport, PollingWorkerData } from './polling-messages.ts';
import { SupervisedThread } from './supervised-thread.ts';
import { threadEntry } from './thread-entry.ts';

/** Largest heap of the polling worker in MiB; one that needs more dies alone and is started again. */
const HEAP_MIB = 160;

/** What a {@link PollingHost} works with. */
interface PollingParts {
  readonly clock: Clock;
  readonly log: Log;
  readonly analysis: AnalysisHost;
}

const tenantHeader = ({ prometheusTenantHeader }: Config, tenant: string) =>
  tenant === '' ? {} : { [prometheusTenantHeader]: tenant };

const dataOf = (config: Config): PollingWorkerData => ({
  intervalMs: config.prometheusInterval,
  surgeIntervalMs: config.prometheusSurgeInterval,
  prometheus:
    config.prometheusUrl === ''
      ? null
      : {
          url: config.prometheusUrl,
          access: config.prometheusAccess,
          headers: tenantHeader(config, config.prometheusTenant),
          matchLabels: config.prometheusMatchLabels,
          declaredMetrics: config.declaredMetrics,
          trustedNamespaces: config.prometheusTrustedNamespaces,
        },
  alertmanager:
    config.alertmanagerUrl === ''
      ? null
      : {
          url: config.alertmanagerUrl,
          access: config.alertmanagerAccess,
          headers: tenantHeader(config, config.alertmanagerTenant),
          matchLabels: config.alertmanagerMatchLabels,
          trustedNamespaces: config.prometheusTrustedNamespaces,
        },
});

/** Without an address it starts no thread. */
export class PollingHost {
  /** Takes Helm's revisions and the changes of Secrets. */
  onChanges = (_changes: readonly ObservedChange[]): void => undefined;
  readonly #parts: PollingParts;
  readonly #thread: SupervisedThread<PollingCommand, PollingReport> | null;
  readonly #unknown: PollingStatus;
  #status: PollingStatus;
  /** What the present worker has been sent: the namespaces, and a port to the analysis after so many resets. */
  #sent: { namespaces?: string; resets?: number } = {};
  /** One history is read at a time, so that a start does not flood Prometheus. */
  #isReadingHistory = false;
  /** When requests are next read for deploys. */
  #deploysDueMs: number;
  #queuesDueMs: number;
  readonly #intervalMs: number;
  readonly #pollsForSurge: boolean;

  constructor(config: Config, parts: PollingParts) {
    const workerData = dataOf(config);
    this.#parts = parts;
    this.#deploysDueMs =
      workerData.prometheus && pollsAfterDeploys(workerData.intervalMs) ? -Infinity : Infinity;
    this.#queuesDueMs = workerData.prometheus ? -Infinity : Infinity;
    this.#intervalMs = workerData.intervalMs;
    this.#pollsForSurge = workerData.surgeIntervalMs > 0;
    this.#unknown = {
      prometheus: workerData.prometheus && { isSurveyed: false, problem: null, sources: [] },
      alertmanager: workerData.alertmanager && { isRead: false, problem: null },
    };
    this.#status = this.#unknown;
    const isWanted = workerData.prometheus !== null || workerData.alertmanager !== null;
    this.#thread = isWanted ? this.#supervise(workerData) : null;
    this.#thread?.start();
  }

  /** How the polling goes. */
  get status(): PollingStatus {
    return this.#status;
  }

  /**
   * Keeps the worker informed; to be called about once a second.
   * @param read gives the namespaces to read
   * @param deployedAmong gives those of them that have just had a deploy
   */
  round(
    read: () => readonly string[],
    deployedAmong: (namespaces: readonly string[]) => readonly string[],
  ): void {
    const { analysis, clock } = this.#parts;
    const { phase, stateResets } = analysis.status();
    if (this.#thread === null || phase !== 'ready') return;
    if (this.#sent.resets !== stateResets) {
      const { port1, port2 } = new MessageChannel();
      analysis.attachPoller(port1);
      this.#thread.post({ kind: 'analysis', port: port2 }, [port2]);
    }
    const namespaces = [...new Set(read())].sort();
    if (this.#sent.namespaces !== namespaces.join())
      this.#thread.post({ kind: 'namespaces', namespaces });
    this.#sent = { namespaces: namespaces.join(), resets: stateResets };
    if (clock.monoMs() >= this.#deploysDueMs) {
      this.#deploysDueMs = clock.monoMs() + AFTER_DEPLOY_MS;
      const deployed = deployedAmong(namespaces);
      if (deployed.length > 0) this.#thread.post({ kind: 'deployed', namespaces: deployed });
    }
    if (clock.monoMs() >= this.#queuesDueMs) {
      this.#queuesDueMs = clock.monoMs() + this.#intervalMs;
      void this.#requestQueues();
      if (this.#pollsForSurge) void this.#requestBackends();
    }
    if (this.#status.prometheus !== null && !this.#isReadingHistory) void this.#requestHistory();
  }

  /** Ends the worker at once: it holds nothing that anybody waits for. */
  async stop(): Promise<void> {
    await this.#thread?.stop(0);
  }

  #supervise(workerData: PollingWorkerData): SupervisedThread<PollingCommand, PollingReport> {
    const { clock, log } = this.#parts;
    const resourceLimits = { maxOldGenerationSizeMb: HEAP_MIB, maxYoungGenerationSizeMb: 16 };
    return new SupervisedThread({
      clock,
      spawn: () =>
        new Worker(threadEntry('./polling-worker.ts'), {
          workerData,
          resourceLimits,
          name: 'polling',
        }),
      onStart: () => {
        this.#sent = {};
        this.#isReadingHistory = false;
      },
      onReport: (report) => this.#hear(report),
      onDeath: (error) => {
        this.#status = this.#unknown;
        log.error('the polling worker crashed and is restarting', { component: 'polling', error });
      },
    });
  }

  async #requestQueues(): Promise<void> {
    const asked = this.#parts.analysis.query({ kind: 'wanted-queues' });
    const { queues } = await asked.catch(() => ({ queues: [] }));
    if (queues.length > 0) this.#thread?.post({ kind: 'queues', queues });
  }

  /** Only the leader scales, so a standby wants none. */
  async #requestBackends(): Promise<void> {
    const asked = this.#parts.analysis.query({ kind: 'wanted-backends' });
    const { backends } = await asked.catch(() => ({ backends: [] }));
    this.#thread?.post({ kind: 'backends', backends });
  }

  async #requestHistory(): Promise<void> {
    const { analysis, clock } = this.#parts;
    this.#isReadingHistory = true;
    const asked = analysis.query({ kind: 'wanted-history', nowMs: clock.wallMs() });
    const { request } = await asked.catch(() => ({ request: null }));
    if (request === null) this.#isReadingHistory = false;
    else this.#thread?.post({ kind: 'history', request });
  }

  #hear(report: PollingReport): void {
    const { analysis, clock, log } = this.#parts;
    if (report.kind === 'history' || report.kind === 'no-history') this.#isReadingHistory = false;
    if (report.kind === 'status') this.#take(report.status);
    else if (report.kind === 'changes') this.onChanges(report.changes);
    else if (report.kind === 'no-history') {
      const { workload: entity, error } = report;
      log.warn('cannot read the history of a workload from Prometheus; it is tried again later', {
        entity,
        error,
      });
    } else if (report.kind === 'queue-readings') analysis.query(report).catch(() => undefined);
    // An analysis that is restarting gets the alerts with the next poll, and asks for histories again.
    else analysis.query({ ...report, nowMs: clock.wallMs() }).catch(() => undefined);
  }

  #take(status: Partial<PollingStatus>): void {
    const before = this.#status;
    this.#status = { ...before, ...status };
    const [was = null, is = null] = [before, this.#status].map(
      (each) => each.alertmanager?.problem,
    );
    this.#logChange('Alertmanager', was, is);
    this.#logChange('Prometheus', problemOf(before.prometheus), problemOf(this.#status.prometheus));
  }

  #logChange(name: string, before: string | null, error: string | null): void {
    const { log } = this.#parts;
    if (before === null && error !== null)
      log.warn(`cannot read from ${name}; what it provides is unknown`, { error });
    if (before !== null && error === null) log.info(`${name} can be read again`);
  }
}
