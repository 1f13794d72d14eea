// SPDX-License-Identifier: Apache-2.0
/** One process of the real operator, without its threads and sockets: decoder, poller, engine, loop and executor. */

import { isDeepStrictEqual } from 'node:util';
import { type AnalysisEngine, createEngine, engineSink } from '../../src/analysis/engine.ts';
import type { SourceOptions } from '../../src/analysis/proxies/module.ts';
import { DETECTORS } from '../../src/analysis/registry.ts';
import { ResourceMetricsStore } from '../../src/analysis/windows/resource-metrics.ts';
import type { ClusterPort } from '../../src/base/domain/cluster/cluster.ts';
import type { Log } from '../../src/base/instrumentation/log.ts';
import { noTracer } from '../../src/base/instrumentation/trace.ts';
import { BudgetLedger } from '../../src/control/change/budget-ledger.ts';
import type { GitHosts } from '../../src/control/gitops/git-host.ts';
import { actions as remedies } from '../../src/control/healing/actions/index.ts';
import { MigrationLogReader } from '../../src/control/healing/actions/undo/data/migration-logs.ts';
import { Executor } from '../../src/control/healing/execute/executor.ts';
import type { HealingPorts } from '../../src/control/healing/ports.ts';
import type { ModelEndpoint } from '../../src/control/investigator/endpoint/ports.ts';
import type { Notifier } from '../../src/control/notifications/mail-room.ts';
import { createDatabases } from '../../src/control/quorum/adapters/databases.ts';
import { Ingest } from '../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../src/ingestion/otlp/semantics/normalise.ts';
import { chargesIn } from '../../src/kubernetes/cache/charges.ts';
import { watchedState } from '../../src/offline/backtest/watched-state.ts';
import {
  type InProcessAnalysis,
  inProcessAnalysis,
} from '../../src/offline/simulate/in-process-analysis.ts';
import { Loop } from '../../src/operator/manager/loop.ts';
import { loopLookups } from '../../src/operator/manager/loop-lookups.ts';
import type { LoopObserver } from '../../src/operator/manager/ports.ts';
import { FaultPort } from '../model/fault-port.ts';
import { ModelLeadership } from '../model/lease.ts';
import { APPROVALS, revertOption } from '../model/people.ts';
import type { Cluster } from './cluster/cluster.ts';
import { isWorkload } from './cluster/objects.ts';
import type { Export } from './telemetry/collector.ts';
import { connectPolling, type Polling } from './telemetry/polling.ts';
import type { Scrapes } from './telemetry/scrapes.ts';

const OPTIONS = {
  allowedProviderNamespaces: ['openshift-pipelines'],
  operatorNamespace: 'homeostat-system',
  operatorMaxMode: 'Auto',
  writeDeadlineMs: 3_000,
  resourceMetricsIntervalMs: 10_000,
  isPrometheusTrusted: true,
} as const;

/** What an operator is connected to. */
export interface Surroundings {
  readonly cluster: Pick<Cluster, 'clock' | 'onChange'> & {
    readonly server: Pick<Cluster['server'], 'all'>;
  };
  readonly port: ClusterPort;
  readonly scrapes: Pick<Scrapes, 'prometheus' | 'matchLabels' | 'trustedNamespaces'> | null;
  readonly notifier: Notifier;
  readonly git?: GitHosts | undefined;
  /** Hears of errors that it logs, and of telemetry that it refuses. */
  readonly complain: (message: string) => void;
  /** Hears of its Events, and of what it logs below errors. */
  readonly onOutput?: (...output: unknown[]) => void;
  /** Whether its Incidents get plots, which only the console needs. */
  readonly storesPlots: boolean;
  readonly sources?: SourceOptions;
  readonly trust?: {
    readonly areAlertsTrusted?: boolean;
    readonly isPrometheusTrusted?: boolean;
  };
  readonly platformKinds?: readonly string[];
  readonly readLog?: HealingPorts['readLog'];
  readonly readPodLog?: HealingPorts['readPodLog'];
  /** What `rbac.rollback` lets it read without `readPodLogs`. If both are missing, no log can be read. */
  readonly readMigrationLog?: HealingPorts['readPodLog'];
  readonly singleProcessOomKill?: boolean;
  readonly model?: ModelEndpoint | undefined;
  readonly observer?: LoopObserver;
}

/** Gives an operator other surroundings, such as ones that record what it sends. */
export type Connect = (around: Surroundings) => Surroundings;

/**
 * The real loop runs at least once a second. This one runs when spans arrive or a workload changes, as little else can
 * change its decisions, and the rounds are most of the cost of an episode.
 */
const ROUND_MS = 5_000;
const WAKING = ['pods', 'replicasets', APPROVALS.resource];

const ignore = (): void => undefined;

export class Operator {
  readonly engine: AnalysisEngine;
  readonly #around: Surroundings;
  readonly #over = new AbortController();
  readonly #port: FaultPort;
  readonly #analysis: InProcessAnalysis;
  readonly #ingest: Ingest;
  readonly #polling: Polling | null;
  readonly #loop: Loop;
  #baselines: readonly string[];
  #wanted: unknown;
  #isWoken = true;

  /** @param baselines what the previous process saved */
  constructor(around: Surroundings, epoch: number, baselines: readonly string[] = []) {
    const {
      cluster: { clock, server },
      scrapes,
      storesPlots,
      onOutput = ignore,
    } = around;
    // A fifth of the real buffer, which a neighbor's flood fills in less time.
    const engine = createEngine({ detectors: DETECTORS, maxHeldSpans: 32_768, ...around.sources });
    this.engine = engine;
    [this.#around, this.#baselines] = [around, baselines];
    this.#port = new FaultPort(around.port);
    this.#analysis = inProcessAnalysis(engine, clock);
    const ingest = new Ingest({
      normaliser: new Normaliser({
        trustedNamespaces: around.sources?.trustedNamespaces ?? [],
        isContainer: (claim) => engine.isContainer(claim),
      }),
      sink: engineSink(engine, clock),
      limitBytes: 2 ** 26,
    });
    this.#ingest = ingest;
    const state = watchedState({
      nowMs: () => clock.wallMs(),
      all: (kind) => server.all(kind),
      onChange: (listener) => around.cluster.onChange(listener, this.#over.signal),
    });
    const namespaces = () => state.policies().map(({ metadata }) => metadata.namespace);
    this.#polling =
      scrapes &&
      connectPolling({
        prometheus: scrapes.prometheus,
        matchLabels: scrapes.matchLabels,
        trustedNamespaces: scrapes.trustedNamespaces,
        clock,
        ingest,
        engine,
        namespaces,
        changes: state.changes,
      });
    const parts = {
      clock,
      cluster: this.#port,
      analysis: this.#analysis,
      metrics: new ResourceMetricsStore(),
      leadership: new ModelLeadership(clock, `operator-${epoch}`, epoch),
      ledger: new BudgetLedger({ cluster: this.#port, clock }, (namespace) =>
        chargesIn(state, namespace),
      ),
    };
    const execution = new Executor(
      {
        ...parts,
        approvalsChanged: (namespace, signal) =>
          this.#changeOf(APPROVALS.resource, namespace, signal),
        podsChanged: (uid, signal) =>
          this.#changeOf(
            'pods',
            namespaces().find((each) => state.workloads(each).some(({ ref }) => ref.uid === uid)),
            signal,
          ),
        ...loopLookups(() => this.#loop),
        changes: state.changes,
        migrationLogs: new MigrationLogReader(clock, around.readPodLog ?? around.readMigrationLog),
        readsPodLogs: around.readPodLog !== undefined,
        inGit: (namespace, incident) => this.#loop.inGit(namespace, incident),
      },
      {
        ...OPTIONS,
        ...revertOption(server),
        ...around.trust,
        argocd: { namespace: 'argocd', suspendable: ['shop/shop'] },
      },
    );
    const error: Log['error'] = (message, keys) => {
      if (!this.#over.signal.aborted) around.complain(`${message}: ${keys?.error ?? ''}`);
    };
    this.#loop = new Loop(
      {
        ...parts,
        state,
        execution,
        remedies,
        tracer: noTracer,
        events: { emit: onOutput },
        log: { debug: onOutput, info: onOutput, warn: onOutput, error },
        databases: createDatabases(''),
        notifier: around.notifier,
        ...(around.git && { git: around.git }),
        ...(around.readLog && { readLog: around.readLog }),
        ...(around.readPodLog && { readPodLog: around.readPodLog }),
        model: around.model,
        ...(around.observer && { observer: around.observer }),
        denials: () => [],
        detectorFailures: () => engine.failures(),
      },
      {
        ...OPTIONS,
        ...revertOption(server),
        ...around.trust,
        storesPlots,
        comparesReleases: true,
        keepsTrackRecords: true,
        platformKinds: around.platformKinds ?? [],
        singleProcessOomKill: around.singleProcessOomKill ?? true,
        ...(around.git && { argocdNamespace: 'argocd' }),
      },
    );
    this.#loop.lead(this.#over.signal);
    around.cluster.onChange(({ resource }) => {
      this.#isWoken ||= WAKING.includes(resource) || isWorkload(resource);
    }, this.#over.signal);
  }

  /** Takes in OTLP requests, analyzes what is due, and starts a round of the control loop. */
  async step(exports: readonly Export[]): Promise<void> {
    const nowMs = this.#around.cluster.clock.wallMs();
    if (!this.#isWoken && nowMs % ROUND_MS !== 0) return;
    this.#isWoken = false;
    for (const each of exports) {
      const answer = await this.#ingest.accept({
        contentType: 'protobuf',
        ...each,
        encoding: '',
        receivedAtMs: nowMs,
      });
      if (answer.kind !== 'accepted' && answer.kind !== 'partial')
        this.#around.complain(`telemetry was refused: ${JSON.stringify(answer)}`);
    }
    await this.#polling?.round();
    this.#analysis.tick();
    // It may sleep on the virtual clock.
    void this.#loop.round();
    // The round has sent the pods and the bindings before it waits for anything.
    for (const text of this.#baselines) this.engine.query({ kind: 'restore', text, nowMs });
    this.#baselines = [];
    const wanted = this.engine.wantedAttributes();
    if (!isDeepStrictEqual(wanted, this.#wanted)) this.#ingest.want(wanted);
    this.#wanted = wanted;
  }

  /** Returns its baselines, as another replica would get them. */
  save(): readonly string[] {
    const [nowMs, pieces] = [this.#around.cluster.clock.wallMs(), [] as string[]];
    let cursor: number | null = null;
    do {
      const answer: { text: string; cursor: number | null } = this.engine.query({
        kind: 'save',
        cursor,
        nowMs,
      });
      pieces.push(answer.text);
      cursor = answer.cursor;
    } while (cursor !== null);
    return pieces.filter((text) => text !== '');
  }

  /** Ends it as SIGKILL does: nothing more leaves it. */
  kill(): void {
    for (const { trigger, message } of this.engine.failures())
      this.#around.complain(`trigger ${trigger.trigger} failed: ${message}`);
    this.#port.kill();
    this.#over.abort();
  }

  /** Like the real watches, it does not wake an action for a change in another namespace. */
  #changeOf(resource: string, namespace: string | undefined, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      signal.addEventListener('abort', () => resolve());
      this.#around.cluster.onChange((change) => {
        if (change.resource === resource && change.object.metadata.namespace === namespace)
          resolve();
      }, signal);
    });
  }
}
