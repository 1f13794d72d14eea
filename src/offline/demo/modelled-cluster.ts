// SPDX-License-Identifier: Apache-2.0
/** The operator's own decoder, analysis, loop and executor, on a modelled shop and a virtual clock. Nothing leaves the process. */
import { createEngine, engineSink } from '../../analysis/engine.ts';
import { DETECTORS } from '../../analysis/registry.ts';
import { ResourceMetricsStore } from '../../analysis/windows/resource-metrics.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { Log } from '../../base/instrumentation/log.ts';
import { noTracer } from '../../base/instrumentation/trace.ts';
import { BudgetLedger } from '../../control/change/budget-ledger.ts';
import { actions } from '../../control/healing/actions/index.ts';
import { MigrationLogReader } from '../../control/healing/actions/undo/data/migration-logs.ts';
import { Executor } from '../../control/healing/execute/executor.ts';
import { createDatabases } from '../../control/quorum/adapters/databases.ts';
import { Ingest } from '../../ingestion/otlp/ingest.ts';
import { Normaliser } from '../../ingestion/otlp/semantics/normalise.ts';
import { Loop } from '../../operator/manager/loop.ts';
import { loopLookups } from '../../operator/manager/loop-lookups.ts';
import { Random } from '../../theory/series/random.ts';
import { MAX_REQUEST_BYTES } from '../backtest/exporter-file.ts';
import { watchedState } from '../backtest/watched-state.ts';
import { ModelApiServer, PODS } from '../simulate/api-server.ts';
import { inProcessAnalysis } from '../simulate/in-process-analysis.ts';
import { VirtualClock } from '../simulate/virtual-clock.ts';
import { syncDeployments } from './rollouts.ts';
import { installHomeostat, installShop, REVERT_SECRET, upgradeShop } from './shop.ts';
import { tracesOf } from './traffic.ts';

/** The shop is healthy for long enough to be a version to go back to. Then its upgrade fails until the present. */
const PAST_MS = { healthy: 12 * 60_000, failing: 90_000 } as const;
const MAX_STEP_MS = 5_000;

const OPTIONS = {
  operatorNamespace: REVERT_SECRET.namespace,
  operatorMaxMode: 'Auto',
  writeDeadlineMs: 3_000,
  resourceMetricsIntervalMs: 600_000,
  revertSecret: REVERT_SECRET.name,
  storesPlots: true,
  keepsTrackRecords: true,
} as const;

const LEADERSHIP = {
  identity: 'demo',
  leaseName: 'homeostat',
  epoch: () => 1,
  mayWrite: () => true,
};

const ignore = (): void => undefined;

export class ModelledCluster {
  readonly engine = createEngine({ detectors: DETECTORS });
  readonly server: ModelApiServer;
  readonly #clock: VirtualClock;
  readonly #random = new Random(1);
  readonly #ingest: Ingest;
  readonly #tick: () => unknown;
  readonly #loop: Loop;

  /** Returns a cluster whose bad deploy is a moment ago. */
  static async afterBadDeploy(nowMs: UnixMs, onError: Log['error']): Promise<ModelledCluster> {
    const cluster = new ModelledCluster(
      nowMs - (nowMs % 60_000) - PAST_MS.healthy - PAST_MS.failing,
      onError,
    );
    await cluster.pass(PAST_MS.healthy);
    upgradeShop(cluster.server);
    await cluster.pass(PAST_MS.failing);
    return cluster;
  }

  private constructor(fromMs: UnixMs, error: Log['error']) {
    const clock = new VirtualClock(fromMs);
    const server = new ModelApiServer(clock, { unaudited: true });
    const [cluster, analysis] = [
      server.portFor('homeostat'),
      inProcessAnalysis(this.engine, clock),
    ];
    [this.#clock, this.server, this.#tick] = [clock, server, analysis.tick];
    installHomeostat(server);
    installShop(server);
    syncDeployments(server);
    this.#ingest = new Ingest({
      normaliser: new Normaliser({ isContainer: (claim) => this.engine.isContainer(claim) }),
      sink: engineSink(this.engine, clock),
      limitBytes: MAX_REQUEST_BYTES,
    });
    const state = watchedState(server);
    const parts = {
      clock,
      cluster,
      analysis,
      metrics: new ResourceMetricsStore(),
      leadership: LEADERSHIP,
      ledger: new BudgetLedger({ cluster, clock }),
    };
    const execution = new Executor(
      {
        ...parts,
        approvalsChanged: (_, signal) => clock.sleep(MAX_STEP_MS, signal),
        changes: state.changes,
        // The shop's pods log nothing.
        migrationLogs: new MigrationLogReader(clock, async () => ''),
        ...loopLookups(() => this.#loop),
      },
      OPTIONS,
    );
    this.#loop = new Loop(
      {
        ...parts,
        state,
        execution,
        remedies: actions,
        tracer: noTracer,
        events: { emit: ignore },
        log: { debug: ignore, info: ignore, warn: ignore, error },
        databases: { ...createDatabases(''), access: async () => 'the demo has no database' },
        denials: () => [],
      },
      OPTIONS,
    );
    // It needs no end: nothing runs while the clock stands still.
    this.#loop.lead(new AbortController().signal);
  }

  /** Lets whole seconds pass. Calls must not overlap. */
  async pass(ms: number): Promise<void> {
    const untilMs = this.#clock.wallMs() + ms;
    while (this.#clock.wallMs() < untilMs) {
      syncDeployments(this.server);
      const fromMs = this.#clock.wallMs();
      this.#tick();
      // It may sleep on this clock.
      void this.#loop.round();
      await this.#clock.advance(Math.min(MAX_STEP_MS, untilMs - fromMs));
      const receivedAtMs = this.#clock.wallMs();
      const body = tracesOf(this.server.peek(PODS), fromMs, receivedAtMs, this.#random);
      await this.#ingest.accept({
        signal: 'traces',
        contentType: 'json',
        encoding: '',
        speaksFor: '*',
        body,
        receivedAtMs,
      });
    }
  }
}
