// SPDX-License-Identifier: Apache-2.0
/** The operator's watches, analysis, loop and executor in one thread, in mode DryRun, for as long as the connection lasts. */

import { ResourceMetricsStore } from '../../analysis/windows/resource-metrics.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import type { Log } from '../../base/instrumentation/log.ts';
import { noTracer } from '../../base/instrumentation/trace.ts';
import { BudgetLedger } from '../../control/change/budget-ledger.ts';
import { LongLists } from '../../control/gather/long-lists.ts';
import { actions as remedies } from '../../control/healing/actions/index.ts';
import { MigrationLogReader } from '../../control/healing/actions/undo/data/migration-logs.ts';
import { Executor } from '../../control/healing/execute/executor.ts';
import type { ExecutionPorts } from '../../control/healing/execute/executor-ports.ts';
import { createDatabases } from '../../control/quorum/adapters/databases.ts';
import { EventMemory } from '../../kubernetes/cache/event-memory.ts';
import { scopedLists } from '../../kubernetes/cache/scoped-lists.ts';
import { watchEvents } from '../../kubernetes/cache/watches/event-watch.ts';
import { Watches } from '../../kubernetes/cache/watches/watches.ts';
import { createClusterPort } from '../../kubernetes/client/cluster-port.ts';
import { type Requester, readLogEnd, readLogPart } from '../../kubernetes/client/container-log.ts';
import { withoutTerm } from '../../kubernetes/client/write-guard.ts';
import { bulkOf, trimmed } from '../../kubernetes/objects/trimmed.ts';
import { backOffForbidden } from '../../operator/manager/forbidden-backoff.ts';
import { Loop } from '../../operator/manager/loop.ts';
import { loopLookups } from '../../operator/manager/loop-lookups.ts';
import { earlierRollouts } from './earlier-rollouts.ts';
import type { ReadOnlyCluster } from './read-only-cluster.ts';
import { type Sources, Telemetry } from './telemetry.ts';

const ROUND_MS = 1_000;

/** The operator's own objects exist only in memory. */
export const OPTIONS = {
  operatorNamespace: 'homeostat-system',
  operatorMaxMode: 'DryRun',
  revertSecret: 'homeostat-revert',
  writeDeadlineMs: 3_000,
  resourceMetricsIntervalMs: 15_000,
  singleProcessOomKill: true,
  storesPlots: true,
} as const;

const LEADERSHIP = { identity: 'watch', leaseName: 'watch', epoch: () => 1, mayWrite: () => true };

const NO_PERMISSION =
  "an installed operator's. `watch` only reads, so the API server has not checked this fix";

export interface SessionParts {
  /** Not any transport: nothing here may be able to write. */
  readonly transport: ReadOnlyCluster;
  readonly clock: Clock;
  readonly log: Log;
  /** `undefined`: all. */
  readonly namespace: string | undefined;
  readonly argocdNamespace: string;
  readonly readsLogs: boolean;
  readonly sources: Sources;
  readonly onSimulated: NonNullable<ExecutionPorts['readOnly']>['onSimulated'];
}

export class Session {
  readonly telemetry: Telemetry;
  readonly events = new EventMemory();
  readonly #parts: SessionParts;
  readonly #namespaces: readonly string[];
  readonly #watches: Watches;
  readonly #loop: Loop;

  constructor(parts: SessionParts) {
    const { transport, clock, log, namespace } = parts;
    const [{ operatorNamespace }, namespaces] = [OPTIONS, namespace ? [namespace] : []];
    [this.#parts, this.#namespaces] = [parts, namespaces];
    this.telemetry = new Telemetry(parts.sources, clock);
    this.#watches = new Watches({ transport, clock, log, namespaces, operatorNamespace });
    this.#loop = this.#createLoop();
  }

  /** Runs until the signal aborts. @param onListed called once the workloads are known */
  async run(signal: AbortSignal, onListed: () => void): Promise<void> {
    const events = watchEvents({
      ...this.#parts,
      namespaces: this.#namespaces,
      memory: this.events,
    });
    const all = [this.#watches, ...events];
    const stop = () => Promise.all(all.map((each) => each.stop()));
    signal.addEventListener('abort', () => void stop(), { once: true });
    try {
      for (const each of events) void each.start();
      await this.#watches.start();
      await this.#evaluate(signal, onListed);
    } catch (error) {
      // The watches reject when they are stopped before their first list.
      if (!signal.aborted) throw error;
    } finally {
      await stop();
    }
  }

  async #evaluate(signal: AbortSignal, onListed: () => void): Promise<void> {
    const [{ state }, loop, { telemetry }] = [this.#watches, this.#loop, this];
    const namespaces = () => [
      ...new Set(
        [...state.policies(), ...state.invariants()].map((each) => each.metadata.namespace),
      ),
    ];
    // It sends the pods and the triggers to the analysis before it waits for anything.
    void loop.round();
    onListed();
    const rollouts = await earlierRollouts({ ...this.#parts, signal }, this.#parts.clock.wallMs());
    for (const each of rollouts) state.changes.recall(each);
    await telemetry.catchUp(namespaces(), signal);
    loop.lead(signal);
    const rounds = async (): Promise<void> => {
      while (!signal.aborted) {
        telemetry.direct.tick();
        void loop.round();
        await this.#parts.clock.sleep(ROUND_MS, signal);
      }
    };
    await Promise.all([rounds(), telemetry.follow(namespaces, signal)]);
    await loop.idle();
  }

  #createLoop(): Loop {
    const { transport, clock, log, readsLogs, argocdNamespace, onSimulated } = this.#parts;
    const [watches, watchNamespaces] = [this.#watches, this.#namespaces];
    const port = createClusterPort(
      transport,
      withoutTerm(OPTIONS.writeDeadlineMs),
      trimmed,
      bulkOf,
    );
    const cluster = scopedLists(port, watchNamespaces);
    const longLists = new LongLists({ cluster, clock });
    const shared = {
      clock,
      analysis: this.telemetry.analysis,
      metrics: new ResourceMetricsStore(),
      leadership: LEADERSHIP,
      ledger: new BudgetLedger({ cluster, clock, longLists }),
    };
    const logs: Requester = { request: async (each) => (await transport.request(each)).body };
    const execution = new Executor(
      {
        ...shared,
        ...loopLookups(() => this.#loop),
        cluster,
        longLists,
        changes: watches.state.changes,
        neighbours: (namespace) => watches.neighbours(namespace),
        inGit: (namespace, incident) => this.#loop.inGit(namespace, incident),
        ...(readsLogs && {
          migrationLogs: new MigrationLogReader(clock, (from) => readLogPart(logs, from)),
        }),
        readsPodLogs: readsLogs,
        readOnly: { missingPermission: NO_PERMISSION, onSimulated },
      },
      OPTIONS,
    );
    return new Loop(
      {
        ...shared,
        cluster: backOffForbidden(cluster, clock),
        state: watches.state,
        execution,
        remedies,
        log,
        tracer: noTracer,
        events: { emit: () => undefined },
        databases: { ...createDatabases(''), access: async () => '`watch` connects to no pod' },
        denials: () => [],
        ...(readsLogs && {
          readLog: (from) => readLogEnd(logs, from),
          readPodLog: (from) => readLogPart(logs, from),
        }),
      },
      { ...OPTIONS, watchNamespaces, argocdNamespace },
    );
  }
}
