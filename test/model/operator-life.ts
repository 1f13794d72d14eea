// SPDX-License-Identifier: Apache-2.0

import { createEngine, engineSink } from '../../src/analysis/engine.ts';
import { DETECTORS } from '../../src/analysis/registry.ts';
import { ResourceMetricsStore } from '../../src/analysis/windows/resource-metrics.ts';
import type { ClusterPort, EventSink } from '../../src/base/domain/cluster/cluster.ts';
import type { Analysis } from '../../src/base/domain/messages/analysis.ts';
import type { MetricPoint } from '../../src/base/domain/telemetry/metrics.ts';
import type { GaugePoint, SpanRows } from '../../src/base/domain/telemetry/telemetry.ts';
import type { Metrics } from '../../src/base/instrumentation/metrics.ts';
import type { DecisionTracer } from '../../src/base/instrumentation/trace.ts';
import { tracedPort } from '../../src/base/instrumentation/traced-port.ts';
import { BudgetLedger } from '../../src/control/change/budget-ledger.ts';
import { fencedPort } from '../../src/control/change/fence.ts';
import { withArgoHub } from '../../src/control/gitops/argo-hub.ts';
import type { GitHosts } from '../../src/control/gitops/git-host.ts';
import { actions as remedies } from '../../src/control/healing/actions/index.ts';
import { MigrationLogReader } from '../../src/control/healing/actions/undo/data/migration-logs.ts';
import { Executor } from '../../src/control/healing/execute/executor.ts';
import type { ExecutionPorts } from '../../src/control/healing/execute/executor-ports.ts';
import type { Notifier } from '../../src/control/notifications/mail-room.ts';
import { createDatabases, type Databases } from '../../src/control/quorum/adapters/databases.ts';
import type { Verifier } from '../../src/control/status/ports.ts';
import { chargesIn } from '../../src/kubernetes/cache/charges.ts';
import { watchedState } from '../../src/offline/backtest/watched-state.ts';
import type { ModelApiServer } from '../../src/offline/simulate/api-server.ts';
import { inProcessAnalysis } from '../../src/offline/simulate/in-process-analysis.ts';
import type { VirtualClock } from '../../src/offline/simulate/virtual-clock.ts';
import { Loop } from '../../src/operator/manager/loop.ts';
import { loopLookups } from '../../src/operator/manager/loop-lookups.ts';
import { observeLoop, tracePhases } from '../../src/operator/observers.ts';
import { silentLog } from '../rig/silent-log.ts';
import { type FaultPlan, FaultPort } from './fault-port.ts';
import { ModelLeadership } from './lease.ts';
import { revertOption } from './people.ts';
import { ModelWatch } from './watch.ts';

const WRITE_DEADLINE_MS = 3_000;

/** What a life is given by its world. */
export interface LifeOptions {
  readonly clock: VirtualClock;
  readonly cluster: ClusterPort;
  /** What it watches. */
  readonly server: ModelApiServer;
  readonly events: EventSink;
  readonly tracer: DecisionTracer;
  readonly identity: string;
  readonly epoch: number;
  /** What goes wrong on its line to the API server. */
  readonly faults?: FaultPlan | undefined;
  readonly approvalsChanged: NonNullable<ExecutionPorts['approvalsChanged']>;
  /** Distance between two rounds of the loop in ms; `null`: the world runs them. */
  readonly roundMs: number | null;
  /** Replaces the real engine. */
  readonly analysis?: Analysis;
  readonly metrics?: Metrics | undefined;
  readonly databases?: Databases | undefined;
  readonly notifier?: Notifier | undefined;
  readonly verifier?: Verifier | undefined;
  readonly resourceMetricsIntervalMs: number;
  /** With it, even empty, the operator looks for the source of a release. */
  /** Another cluster with Argo CD, which calls this one `east`. */
  readonly hub?: ClusterPort | undefined;
  readonly argocdSuspendable?: readonly string[] | undefined;
  readonly git?: GitHosts | undefined;
  /** Missing: all. */
  readonly watchNamespaces?: readonly string[];
  readonly watchStores?: boolean;
}

/**
 * One life of an operator on a virtual clock: the real engine, loop, guards, executor and protocol. It
 * leads from the beginning, and begins with empty windows, as a new process does.
 */
export class OperatorLife {
  readonly loop: Loop;
  readonly leadership: ModelLeadership;
  readonly watch: ModelWatch;
  readonly #clock: VirtualClock;
  readonly #engine = createEngine({ detectors: DETECTORS });
  readonly #analysis: ReturnType<typeof inProcessAnalysis>;
  readonly #port: FaultPort;
  readonly #over = new AbortController();
  /** True once a fault has ended it. */
  isStruck = false;

  constructor(options: LifeOptions) {
    const { clock, tracer, resourceMetricsIntervalMs, watchNamespaces = [] } = options;
    const { argocdSuspendable } = options;
    this.#clock = clock;
    this.#analysis = inProcessAnalysis(this.#engine, clock);
    this.#port = new FaultPort(options.cluster, options.faults);
    const leadership = new ModelLeadership(clock, options.identity, options.epoch);
    this.leadership = leadership;
    this.watch = new ModelWatch(options.server);
    const state = watchedState({
      nowMs: () => clock.wallMs(),
      all: (kind) => this.watch.all(kind),
      onChange: (listener) => this.watch.onChange(listener),
    });
    this.#port.onStop = () => {
      this.isStruck = true;
      leadership.stop();
    };
    const cluster = tracedPort(this.#port, tracer);
    const parts = {
      ledger: new BudgetLedger({ cluster, clock }, (namespace) => chargesIn(state, namespace)),
      clock,
      leadership,
      analysis: options.analysis ?? this.#analysis,
      cluster,
      metrics: new ResourceMetricsStore(),
    };
    const execution = new Executor(
      {
        ...parts,
        observer: tracePhases(tracer),
        approvalsChanged: options.approvalsChanged,
        ...loopLookups(() => this.loop),
        changes: state.changes,
        migrationLogs: new MigrationLogReader(clock, async () => ''),
        inGit: (namespace, incident) => this.loop.inGit(namespace, incident),
      },
      {
        operatorNamespace: 'homeostat-system',
        operatorMaxMode: 'Auto',
        ...revertOption(options.server),
        writeDeadlineMs: WRITE_DEADLINE_MS,
        argocd: { namespace: 'argocd', suspendable: argocdSuspendable ?? [] },
      },
    );
    this.loop = new Loop(
      {
        ...parts,
        execution,
        remedies,
        tracer,
        events: options.events,
        log: silentLog,
        state,
        cluster: fencedPort({
          cluster: withArgoHub(parts.cluster, options.hub ? ['east'] : [], options.hub),
          leadership,
          epoch: options.epoch,
          clock,
          deadlineMs: WRITE_DEADLINE_MS,
        }),
        databases: options.databases ?? createDatabases(''),
        denials: () => [],
        detectorFailures: () => this.#engine.failures(),
        ...(options.git && { git: options.git }),
        ...(options.verifier && { verifier: options.verifier }),
        ...(options.notifier && { notifier: options.notifier }),
        ...(options.metrics && { observer: observeLoop(options.metrics, () => undefined) }),
      },
      {
        operatorNamespace: 'homeostat-system',
        operatorMaxMode: 'Auto',
        ...revertOption(options.server),
        resourceMetricsIntervalMs,
        watchNamespaces,
        watchStores: options.watchStores,
        ...(argocdSuspendable && { argocdNamespace: 'argocd', argocdSuspendable }),
      },
    );
    this.loop.lead(this.#over.signal);
    if (options.roundMs !== null) void this.#rounds(options.roundMs);
  }

  /** For a decoder of OTLP. */
  get sink() {
    return engineSink(this.#engine, this.#clock);
  }

  /** Receives figures of memory, all of now, and what was served. */
  hear(
    gauges: readonly GaugePoint[],
    metrics: readonly MetricPoint[] = [],
    spans?: SpanRows,
  ): void {
    const nowMs = this.#clock.wallMs();
    this.#engine.ingest(
      {
        signal: 'metrics',
        receivedAtMs: nowMs,
        gauges,
        ...(spans && { spans }),
        metrics,
        presence: gauges.map(({ claim }) => ({ claim, signals: ['resources'] })),
        items: gauges.length,
        rejected: 0,
        rejectionMessage: '',
      },
      nowMs,
    );
    this.#analysis.tick();
  }

  /** Ends its term; records that are being driven stop where they are. */
  stop(): void {
    this.#over.abort();
  }

  /** Ends it as SIGKILL does: nothing more leaves it. */
  kill(): void {
    this.#port.kill();
    this.stop();
  }

  async #rounds(everyMs: number): Promise<void> {
    const { signal } = this.#over;
    while (!signal.aborted) {
      await this.loop.round();
      await this.#clock.sleep(everyMs, signal);
    }
  }
}
