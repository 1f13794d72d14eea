// SPDX-License-Identifier: Apache-2.0
/** One process: telemetry threads, access to the API server, executor, loop, health endpoints. */

import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { ResourceMetricsStore } from '../analysis/windows/resource-metrics.ts';
import type { LogRequest } from '../base/domain/diagnosis/clue.ts';
import type { LogPlace } from '../base/domain/telemetry/log-text.ts';
import type { Log } from '../base/instrumentation/log.ts';
import { createMetrics, type Metrics } from '../base/instrumentation/metrics.ts';
import { systemClock } from '../base/instrumentation/system-clock.ts';
import { createTracer, type DecisionTracer, noTracer } from '../base/instrumentation/trace.ts';
import { BudgetLedger } from '../control/change/budget-ledger.ts';
import { LongLists } from '../control/gather/long-lists.ts';
import { withArgoHub } from '../control/gitops/argo-hub.ts';
import type { GitHosts } from '../control/gitops/git-host.ts';
import { createGitHosts } from '../control/gitops/hosts/listed-hosts.ts';
import { actions as remedies } from '../control/healing/actions/index.ts';
import { MigrationLogReader } from '../control/healing/actions/undo/data/migration-logs.ts';
import { ValueStore } from '../control/healing/actions/undo/revert/value-store.ts';
import { withholdsIn } from '../control/healing/detect/investigate/withheld.ts';
import { Executor } from '../control/healing/execute/executor.ts';
import { createDatabases } from '../control/quorum/adapters/databases.ts';
import { RequestedPermissions } from '../control/status/requested-permissions.ts';
import { ServerFeatures } from '../control/status/server-features.ts';
import { createPeerKeys, type PeerKeys } from '../ingestion/otlp/peers/peer-keys.ts';
import { justDeployed } from '../kubernetes/cache/changes/just-deployed.ts';
import { chargesIn } from '../kubernetes/cache/charges.ts';
import { EventMemory } from '../kubernetes/cache/event-memory.ts';
import { watchEvents } from '../kubernetes/cache/watches/event-watch.ts';
import { type Requester, readLogEnd, readLogPart } from '../kubernetes/client/container-log.ts';
import type { StopReason } from '../kubernetes/client/lease/lease-options.ts';
import type { Endpoint } from '../kubernetes/client/transport/credentials.ts';
import type { Checkpointer } from './checkpoint/checkpointer.ts';
import { createCheckpointer } from './checkpoint/start.ts';
import { type ClusterAccess, createClusterAccess } from './cluster-access.ts';
import type { Config } from './config.ts';
import { AddressFeed } from './manager/address-feed.ts';
import { LoopWaker } from './manager/alarm.ts';
import { backOffForbidden } from './manager/forbidden-backoff.ts';
import { IssuerKeyFeed } from './manager/issuer-key-feed.ts';
import { noLeaderMessage } from './manager/leader-events.ts';
import { Loop } from './manager/loop.ts';
import { loopLookups } from './manager/loop-lookups.ts';
import { PeerDirectory } from './manager/peer-directory.ts';
import { shardEvents } from './manager/shards/fence.ts';
import { runTerm } from './manager/term.ts';
import { modelEndpoint } from './model.ts';
import { createNotifications, type Notifications } from './notifications.ts';
import {
  observeEvidence,
  observeExecution,
  observeLoop,
  observePolling,
  tracePhases,
} from './observers.ts';
import { serveDecisions } from './serve/decisions.ts';
import { serveHistory } from './serve/history.ts';
import type { Probes } from './serve/http.ts';
import { startListeners } from './serve/listeners.ts';
import { json } from './serve/page.ts';
import { serveRequests } from './serve/requests.ts';
import { ScalingHistory } from './serve/scaling-history.ts';
import { serveSeries } from './serve/series.ts';
import { serveTelemetry } from './serve/telemetry.ts';
import { startNamespaceListener } from './tenant-queries/namespace-listener.ts';
import { PollingHost } from './threads/polling-host.ts';
import { startTelemetry, type TelemetryThreads } from './threads/telemetry-threads.ts';
import { VerifyHost } from './threads/verify-host.ts';
import { Unheard } from './unheard.ts';

const ROUND_MS = 1_000;
const OWNED = 'the namespaces of this shard';
const clock = systemClock;

/** A running operator. */
export interface Operator {
  /** Ports that were bound, also when 0 was asked for. */
  readonly ports: {
    readonly grpc: number;
    readonly http: number;
    /** 0: there are no other replicas. */
    readonly peer: number;
    readonly health: number;
    /** 0: the routes of the shared console are off. */
    readonly namespaces: number;
  };
  /** Resolves when the process should exit, with the reason. */
  readonly ended: Promise<StopReason>;
  /** Ends the term, releases the Lease, drains the receivers. */
  stop(): Promise<void>;
}

interface Parts {
  readonly config: Config;
  readonly log: Log;
  readonly metrics: Metrics;
  readonly tracer: DecisionTracer;
  readonly telemetry: TelemetryThreads;
  readonly polling: PollingHost;
  readonly memory: EventMemory;
  readonly scaling: ScalingHistory;
  readonly verifier: VerifyHost;
  readonly notifications: Notifications;
  /** Aborted when a record is met that belongs to a newer leader. */
  readonly fenced: AbortController;
}

const gitHostsOf = ({ gitRepositories }: Config, log: Log): GitHosts =>
  createGitHosts(gitRepositories, {
    clock,
    onError: (error) =>
      log.error('cannot read the Git repositories file; keeping the previous configuration', {
        error,
      }),
  });

const logReaders = ({ transport }: ClusterAccess, config: Parts['config']) => {
  const cluster: Requester = {
    request: async (request) => (await transport.request(request)).body,
  };
  const readPodLog = (from: LogRequest) => readLogPart(cluster, from);
  return {
    // The search for a migration quotes nothing, so only RBAC decides whether it may read.
    migrationLogs: new MigrationLogReader(clock, readPodLog),
    logs: config.readPodLogs && {
      readLog: (from: LogPlace) => readLogEnd(cluster, from),
      readPodLog,
    },
  };
};

/** The loop and the executor must agree on these. */
const sharedOptions = (config: Parts['config']) => ({
  areAlertsTrusted: config.alertmanagerTrusted,
  isPrometheusTrusted: config.prometheusTrusted,
  operatorNamespace: config.namespace,
  allowedProviderNamespaces: config.allowedProviderNamespaces,
  operatorMaxMode: config.maxMode,
  revertSecret: config.revertSecret,
});

const loopOptions = (config: Parts['config']) => ({
  ...sharedOptions(config),
  watchNamespaces: config.watchNamespaces,
  resourceMetricsIntervalMs: config.resourceMetricsInterval,
  argocdNamespace: config.argocdNamespace,
  argocdSuspendable: config.argocdSuspendable,
  platformKinds: config.platformKinds,
  singleProcessOomKill: config.singleProcessOomKill,
  watchStores: config.watchStores,
  storesPlots: true,
  comparesReleases: true,
  keepsTrackRecords: true,
});

/** The executor does not get Argo CD's hub, whose Applications cannot be suspended. */
const createLoop = (
  { config, log, metrics, tracer, telemetry, verifier, notifications, fenced }: Parts,
  access: ClusterAccess,
  unheard: Unheard,
): Loop => {
  const { cluster, leadership, watches, shard, denials, writeDeadlineMs } = access;
  const events = shard === undefined ? access.events : shardEvents(access.events, shard);
  const { analysis } = telemetry;
  const resourceMetrics = new ResourceMetricsStore();
  const longLists = new LongLists({ cluster, clock });
  const ledger = new BudgetLedger({ cluster, clock, longLists }, (namespace) =>
    chargesIn(watches.state, namespace),
  );
  const { logs, migrationLogs } = logReaders(access, config);
  const execution = new Executor(
    {
      cluster: withArgoHub(cluster, config.argocdDestinations),
      analysis,
      clock,
      leadership,
      metrics: resourceMetrics,
      ledger,
      observer: observeExecution({
        metrics,
        log,
        events,
        traces: tracePhases(tracer),
        onFenced: () => fenced.abort(),
      }),
      podsChanged: (workloadUid, signal) => watches.podsChanged(workloadUid, signal),
      approvalsChanged: (namespace, signal) => watches.approvalsChanged(namespace, signal),
      neighbours: (namespace) => watches.neighbours(namespace),
      longLists,
      ...loopLookups(() => loop),
      changes: watches.state.changes,
      migrationLogs,
      readsPodLogs: config.readPodLogs,
      withholds: withholdsIn(watches.state),
      // Loaded only when needed: it brings all detectors into this thread.
      loadChoices: async () => (await import('../control/registered.ts')).registered,
      inGit: (namespace, incident) => loop.inGit(namespace, incident),
    },
    {
      ...sharedOptions(config),
      writeDeadlineMs,
      argocd: { namespace: config.argocdNamespace, suspendable: config.argocdSuspendable },
    },
  );
  const loop: Loop = new Loop(
    {
      clock,
      shard,
      state: watches.state,
      cluster: withArgoHub(backOffForbidden(cluster, clock), config.argocdDestinations, access.hub),
      analysis,
      leadership,
      execution,
      ledger,
      databases: createDatabases(config.quorumAccess),
      events,
      metrics: resourceMetrics,
      remedies,
      log,
      tracer,
      denials: (namespace) => denials.list([namespace, config.namespace, '']),
      isForActing: (denial) => denials.isForActing(denial),
      permissions: new RequestedPermissions(cluster, clock),
      features: new ServerFeatures(cluster, clock),
      verifier,
      detectorFailures: () => analysis.status().failures,
      unheard: () => unheard.status.unheard,
      ...(notifications.notifier && { notifier: notifications.notifier }),
      ...(config.gitRepositories === '' ? {} : { git: gitHostsOf(config, log) }),
      ...logs,
      model: modelEndpoint(config, access.transport),
      observer: observeLoop(metrics, () => fenced.abort()),
    },
    loopOptions(config),
  );
  return loop;
};

interface Runners {
  readonly loop: Loop;
  readonly checkpointer: Checkpointer;
  readonly unheard: Unheard;
  readonly addresses: ReturnType<typeof feedAddresses>;
}

const probes = (
  { metrics, telemetry, polling, memory, scaling, notifications }: Parts,
  { election, watches, shard, denials }: ClusterAccess,
  { loop, checkpointer, unheard }: Runners,
): Probes => ({
  healthy: () =>
    election.isOverdue
      ? { ok: false, message: 'the Lease renewal is overdue and this process is still running' }
      : { ok: true, message: 'ok' },
  ready: () => {
    const vacancy = election.vacancy();
    if (vacancy !== null) return { ok: false, message: noLeaderMessage(vacancy) };
    const missing = [...watches.missing(), ...(shard?.hasStarted === false ? [OWNED] : [])];
    const forbidden = denials.list();
    const rights = forbidden.length > 0 ? `; it ${forbidden.join('; ')}` : '';
    if (missing.length > 0)
      return {
        ok: false,
        message: `waiting for the first list of: ${missing.join(', ')}${rights}`,
      };
    // A rolling update ends the replica that has the baselines as soon as this one is Ready.
    return checkpointer.hasStarted
      ? { ok: true, message: `ok${rights}` }
      : { ok: false, message: 'restoring baselines from another replica or the checkpoint' };
  },
  metrics: async () => {
    for (const [name, value] of Object.entries(await telemetry.counters())) {
      metrics.telemetry.set({ counter: name }, value);
    }
    observePolling(metrics, polling.status);
    return { contentType: metrics.registry.contentType, body: await metrics.registry.metrics() };
  },
  telemetry: async (url) =>
    url.pathname === '/telemetry/sources'
      ? json(200, { ...polling.status, ...unheard.status })
      : serveTelemetry(telemetry.analysis, url, clock.wallMs()),
  decisions: (url) => serveDecisions((filter) => loop.decisions(filter), url),
  testNotifications: notifications.test,
  history: (url) => serveHistory(memory, url),
  requests: (url) => serveRequests(telemetry.analysis, url, clock.wallMs()),
  series: (url) => serveSeries({ analysis: telemetry.analysis, scaling }, url, clock.wallMs()),
});

/** Serves the shared console. Every replica does, since a standby has the leader's telemetry. */
const serveNamespaces = (
  { config, log, telemetry, memory, scaling }: Parts,
  { election, watches, shard, cluster }: ClusterAccess,
  endpoint: Endpoint,
): ReturnType<typeof startNamespaceListener> =>
  startNamespaceListener(config, {
    endpoint,
    log,
    clock,
    memory,
    scaling,
    analysis: telemetry.analysis,
    reverts: () =>
      ValueStore.read(
        { cluster, clock },
        { operatorNamespace: config.namespace, revertSecret: config.revertSecret },
      ),
    status: () => {
      const holder = election.holder();
      return { shard: config.shard, hasLeader: holder === null ? null : holder.identity !== '' };
    },
    namespaces: () => {
      if (shard !== undefined) return [...shard.namespaces()];
      if (config.watchNamespaces.length > 0) return config.watchNamespaces;
      return watches.allNamespaces().map(({ name }) => name);
    },
  });

/** Joins this replica to the others; `null`: there are no others. */
const createDirectory = (
  { config, log, telemetry }: Parts,
  { transport, election }: ClusterAccess,
  { identity, keys }: { readonly identity: string; readonly keys: PeerKeys | null },
): PeerDirectory | null => {
  if (keys === null) return null;
  const { namespace, podName, leaseName } = config;
  return new PeerDirectory({
    transport,
    clock,
    log,
    namespace,
    podName,
    election,
    card: { identity, lease: leaseName, port: telemetry.ports.peer, key: keys.publicKey },
    onUpdate: (view) => telemetry.setPeers(view),
  });
};

/** Brings the receiver the keys of ServiceAccount tokens, if ever it wants them. */
const feedIssuerKeys = ({ log, telemetry }: Parts, { transport }: ClusterAccess): IssuerKeyFeed => {
  const feed = new IssuerKeyFeed({
    transport,
    clock,
    log,
    onUpdate: (keys) => telemetry.setIssuerKeys(keys),
  });
  telemetry.onKeysWanted(() => feed.ask());
  return feed;
};

/** Lets the receiver know senders by their source addresses. */
const feedAddresses = (
  { config, log, telemetry }: Parts,
  { transport, watches }: ClusterAccess,
): AddressFeed => {
  const onUpdate = telemetry.setAddresses.bind(telemetry);
  const feed = new AddressFeed({ config, watches, transport, clock, log, onUpdate });
  telemetry.addresses = feed;
  return feed;
};

/** Starts watching the Events of other controllers; those of a shard follow its namespaces. */
const followEvents = (
  { config, log, memory }: Parts,
  { transport, watches, shard }: ClusterAccess,
): ReturnType<typeof watchEvents> => {
  const watch = (namespaces: readonly string[]) =>
    watchEvents({ transport, clock, log, memory, namespaces });
  watches.alongside((namespace) => watch([namespace]));
  const others = shard === undefined ? watch(config.watchNamespaces) : [];
  for (const each of others) void each.start();
  return others;
};

/** Series of other namespaces would be dropped, or count for nothing. */
const namespacesToPoll = (state: ClusterAccess['watches']['state']): readonly string[] =>
  [...state.policies(), ...state.invariants()].map(({ metadata }) => metadata.namespace);

/** Wakes the control loop when an object changes or a trigger fires. */
const createWaker = ({ telemetry }: Parts, { watches }: ClusterAccess): LoopWaker => {
  const waker = new LoopWaker(clock);
  watches.onChange((_, { isRelevant }) => {
    if (isRelevant) waker.changed();
  });
  telemetry.analysis.onEvidence((evidence) => {
    if (evidence.some(({ firing }) => firing)) waker.urgent();
  });
  return waker;
};

const runRounds = async (
  parts: Parts,
  access: ClusterAccess,
  { loop, checkpointer, unheard, addresses }: Runners,
  signal: AbortSignal,
): Promise<void> => {
  const alarm = createWaker(parts, access);
  await access.watches.start();
  await access.shard?.start();
  void addresses.start();
  parts.log.info('all watches are established');
  const { state } = access.watches;
  parts.polling.onChanges = (changes) => state.changes.seePolled(changes);
  while (!signal.aborted) {
    const round = loop.round();
    // The first round has sent the pods and the bindings before it waits for anything.
    checkpointer.start(signal);
    await round;
    parts.scaling.sample(state.holds(), clock.wallMs());
    parts.polling.round(
      () => namespacesToPoll(state),
      (namespaces) => justDeployed(state.changes, namespaces, clock.wallMs()),
    );
    unheard.round();
    await alarm.sleep(ROUND_MS, signal);
  }
};

/**
 * Starts an operator.
 * @throws when it cannot start: a port in use, or settings that do not fit together
 */
export const startOperator = async (
  config: Config,
  endpoint: Endpoint,
  log: Log,
): Promise<Operator> => {
  const identity = config.identity || `${config.podName || hostname()}_${randomUUID()}`;
  const keys = config.podName === '' ? null : createPeerKeys();
  const metrics = createMetrics();
  const tracer =
    config.traceEndpoint === '' ? noTracer : await createTracer(config.traceEndpoint, identity);
  const telemetry = await startTelemetry({ config, clock, log, peerKeys: keys });
  telemetry.analysis.onEvidence(observeEvidence(metrics));
  const fenced = new AbortController();
  const memory = new EventMemory();
  const [scaling, verifier] = [new ScalingHistory(), new VerifyHost()];
  const polling = new PollingHost(config, { clock, log, analysis: telemetry.analysis });
  const notifications = await createNotifications(config, clock, log);
  const stores = { memory, scaling, verifier, polling, notifications };
  const parts: Parts = { config, log, metrics, tracer, telemetry, ...stores, fenced };
  const term = {
    onStartedLeading: async (epoch: number, signal: AbortSignal) => {
      log.info('this replica is now the leader', { epoch });
      metrics.leader.set(1);
      metrics.epoch.set(epoch);
      directory?.refresh();
      void news.leads(identity, epoch);
      try {
        await runTerm({ loop, signal, fenced: fenced.signal });
      } finally {
        // Before the Lease is released: whoever leads next must not miss what is acknowledged here.
        directory?.leave();
      }
    },
    onStoppedLeading: (reason: StopReason) => {
      log.info('this replica is no longer the leader', { reason });
      directory?.leave();
      metrics.leader.set(0);
      metrics.epoch.set(0);
    },
  };
  const access = createClusterAccess({
    config,
    endpoint,
    identity,
    clock,
    log,
    metrics,
    tracer,
    term,
  });
  const unheard = new Unheard(parts, access, clock);
  const loop = createLoop(parts, access, unheard);
  const directory = createDirectory(parts, access, { identity, keys });
  const checkpointer = createCheckpointer(parts, access, directory);
  const [issuerKeys, addresses] = [feedIssuerKeys(parts, access), feedAddresses(parts, access)];
  const runners = { loop, checkpointer, unheard, addresses };
  const { election, watches, events, notices, news, transport } = access;
  const health = await startListeners(config, probes(parts, access, runners));
  const queries = await serveNamespaces(parts, access, endpoint);
  for (const each of [events, notices, news, directory]) each?.start();
  const others = followEvents(parts, access);
  const stopping = new AbortController();
  const running = runRounds(parts, access, runners, stopping.signal).catch((error: unknown) => {
    if (!stopping.signal.aborted)
      log.error('the watches ended unexpectedly', { error: String(error) });
  });
  return {
    ports: { ...telemetry.ports, health: health.port, namespaces: queries.port },
    ended: election.run(),
    stop: async () => {
      await election.stop();
      stopping.abort();
      await Promise.all([directory?.stop(), issuerKeys.stop(), news.stop(), verifier.stop()]);
      await Promise.all([access.shard?.stop(), ...others.map((each) => each.stop())]);
      await Promise.all([watches.stop(), running, telemetry.stop(), health.close()]);
      await Promise.all([events.stop(), notices.stop(), queries.close(), addresses.stop()]);
      await Promise.all([polling.stop(), tracer.stop()]);
      await Promise.all([transport.close(), access.hub?.close()]);
    },
  };
};
