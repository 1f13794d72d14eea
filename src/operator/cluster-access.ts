// SPDX-License-Identifier: Apache-2.0
/** Everything of one process that speaks to the API server, put together once. */

import { PROPOSALS } from '../api/healing-proposal.ts';
import { GROUPS } from '../api/quorum-group.ts';
import { VERDICTS } from '../api/release-verdict.ts';
import { HOLDS } from '../api/replica-hold.ts';
import { TRACK_RECORDS } from '../api/track-record.ts';
import type { ClusterPort, Leadership } from '../base/domain/cluster/cluster.ts';
import {
  claimsName,
  installationName,
  MAX_SHARD_NAMESPACES,
  type ShardIdentity,
} from '../base/domain/cluster/shards.ts';
import { OPTIONAL_KINDS } from '../base/domain/cluster/workload-kinds.ts';
import type { Clock } from '../base/domain/runtime/clock.ts';
import type { Log } from '../base/instrumentation/log.ts';
import type { Metrics } from '../base/instrumentation/metrics.ts';
import type { DecisionTracer } from '../base/instrumentation/trace.ts';
import { tracedPort } from '../base/instrumentation/traced-port.ts';
import { VERSION } from '../base/version.ts';
import { APPLICATION_SETS } from '../control/gitops/parent.ts';
import { highestRecordEpoch } from '../control/healing/execute/protocol/adopt.ts';
import { Denials } from '../control/status/denials.ts';
import { VERTICAL_AUTOSCALERS } from '../control/status/verification-input.ts';
import { APPROVALS, CLUSTER_POLICIES } from '../kubernetes/cache/cluster-state.ts';
import { scopedLists } from '../kubernetes/cache/scoped-lists.ts';
import { EVENTS } from '../kubernetes/cache/watches/event-watch.ts';
import { Watches } from '../kubernetes/cache/watches/watches.ts';
import { createClusterPort } from '../kubernetes/client/cluster-port.ts';
import { EventRecorder } from '../kubernetes/client/events/events.ts';
import { LeaseElection } from '../kubernetes/client/lease/lease.ts';
import type { LeaseOptions } from '../kubernetes/client/lease/lease-options.ts';
import { type LeaseOrigin, leaseOrigin } from '../kubernetes/client/lease/lease-origin.ts';
import type { Endpoint } from '../kubernetes/client/transport/credentials.ts';
import { requestTarget } from '../kubernetes/client/transport/request-target.ts';
import { createTransport, type Transport } from '../kubernetes/client/transport/transport.ts';
import { type Guard, withoutTerm } from '../kubernetes/client/write-guard.ts';
import { SCALERS } from '../kubernetes/objects/replica-owner.ts';
import { bulkOf, trimmed } from '../kubernetes/objects/trimmed.ts';
import type { Config } from './config.ts';
import { HubConnection } from './hub-connection.ts';
import { LeaderEvents } from './manager/leader-events.ts';
import { createClaimStore } from './manager/shards/claim-store.ts';
import { namespaceToOwn, shardLeadership } from './manager/shards/fence.ts';
import { ShardOwnership } from './manager/shards/ownership.ts';
import { waitForPredecessors } from './manager/shards/predecessors.ts';
import { observeRequest } from './observers.ts';
import { isForRevert, rbac } from './rbac.ts';

/**
 * Who may not read these hears of it where they are used, from their watch or from an action that waits: it is no
 * trouble to anybody else.
 */
const TOLD_ELSEWHERE: ReadonlySet<string> = new Set([
  CLUSTER_POLICIES.resource,
  APPROVALS.resource,
  PROPOSALS.resource,
  APPLICATION_SETS.resource,
  HOLDS.resource,
  ...SCALERS.map(({ place }) => place.resource),
  VERTICAL_AUTOSCALERS.resource,
  GROUPS.resource,
  VERDICTS.resource,
  `${VERDICTS.resource}/status`,
  TRACK_RECORDS.resource,
  `${TRACK_RECORDS.resource}/status`,
  ...OPTIONAL_KINDS.map(({ resource }) => resource),
  'rollouts/status',
  'validatingadmissionpolicies',
  'validatingadmissionpolicybindings',
]);

/** Any other is that of a kind which one policy wants scaled, and that policy tells what it lacks. */
const GRANTED_GROUPS: ReadonlySet<string> = new Set(
  Object.values(rbac)
    .flat()
    .flatMap(({ apiGroups }) => apiGroups),
);

/** Watches that are kept open in each namespace of a shard or of `watchNamespaces`, with some to spare. */
const WATCHES_PER_NAMESPACE = 24;

/** What the access is made of. */
export interface ClusterAccessOptions {
  readonly config: Config;
  readonly endpoint: Endpoint;
  readonly identity: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly metrics: Metrics;
  readonly tracer: DecisionTracer;
  /** What a term does, and what is told when it ends. */
  readonly term: Pick<LeaseOptions, 'onStartedLeading' | 'onStoppedLeading'>;
}

/** The parts, as the operator uses them. */
export interface ClusterAccess {
  readonly transport: Transport;
  readonly cluster: ClusterPort;
  readonly hub: HubConnection | undefined;
  readonly election: LeaseElection;
  readonly leadership: Leadership;
  readonly events: EventRecorder;
  /** Says who leads, also when nobody does. */
  readonly news: LeaderEvents;
  /** Events that need no term. */
  readonly notices: EventRecorder;
  readonly watches: Watches;
  /** Absent without shards. */
  readonly shard: ShardOwnership | undefined;
  readonly denials: Denials;
  readonly writeDeadlineMs: number;
}

const createElection = (
  options: ClusterAccessOptions,
  transport: Transport,
  origin: LeaseOptions['origin'],
  highestEpoch: (signal: AbortSignal) => Promise<number | null>,
): LeaseElection => {
  const { config, identity, clock, log, term } = options;
  return new LeaseElection({
    ...term,
    transport,
    clock,
    random: Math.random,
    namespace: config.namespace,
    name: config.leaseName,
    identity,
    times: {
      leaseMs: config.leaseDuration,
      renewDeadlineMs: config.renewDeadline,
      retryMs: config.retryPeriod,
    },
    origin,
    isAlone: config.podName === '',
    highestRecordedEpoch: async (signal) => {
      const epoch = await highestEpoch(signal);
      if (epoch === null)
        throw new Error('cannot become the leader: the recorded epochs cannot be read');
      return epoch;
    },
    onNewLeader: (holder) => log.info('the Lease has a new holder', { detail: holder }),
    onError: (error) =>
      log.warn('an attempt to acquire or renew the Lease failed', { error: String(error) }),
  });
};

const hubOf = ({ config: { argocdKubeconfig }, clock, log }: ClusterAccessOptions) =>
  argocdKubeconfig === '' ? undefined : new HubConnection(argocdKubeconfig, clock, log);

const shardOf = ({ shard, shards }: Config): ShardIdentity | undefined =>
  shard === '' ? undefined : { name: shard, all: shards };

const createOwnership = (
  { config, clock, log, metrics }: ClusterAccessOptions,
  parts: Pick<ClusterAccess, 'transport' | 'cluster' | 'election' | 'watches' | 'writeDeadlineMs'>,
  origin: () => Promise<LeaseOrigin>,
): ShardOwnership | undefined => {
  const shard = shardOf(config);
  if (shard === undefined) return undefined;
  const { transport, cluster, election, watches, writeDeadlineMs: deadlineMs } = parts;
  const name = claimsName(installationName(config.leaseName, shard.name));
  return new ShardOwnership({
    shard,
    watches,
    election,
    clock,
    log,
    store: createClaimStore({ transport, namespace: config.namespace, name, deadlineMs, origin }),
    highestEpoch: (namespace) =>
      highestRecordEpoch({ cluster: scopedLists(cluster, [namespace]), clock }),
    leaseMs: config.leaseDuration,
    retryMs: config.retryPeriod,
    onCounts: (counts) => {
      for (const [state, count] of Object.entries(counts))
        metrics.shardNamespaces.set({ shard: shard.name, state }, count);
    },
  });
};

const createObservedTransport = (
  { config, endpoint, identity, clock, metrics }: ClusterAccessOptions,
  { denials, leadership }: Pick<ClusterAccess, 'denials' | 'leadership'>,
): Transport =>
  createTransport({
    endpoint,
    clock,
    userAgent: () => `homeostat/${VERSION} (${identity}; epoch=${leadership.epoch() ?? 0})`,
    extraConnections:
      (config.shard === '' ? config.watchNamespaces.length : MAX_SHARD_NAMESPACES) *
      WATCHES_PER_NAMESPACE,
    requestLog: (entry) => {
      observeRequest(metrics, entry);
      const target = requestTarget(entry.method, entry.path);
      // Who may not read what healing does without hears of it from its watch: it is no trouble to anybody else.
      const isOptional =
        TOLD_ELSEWHERE.has(target?.resource ?? '') ||
        !GRANTED_GROUPS.has(target?.group ?? '') ||
        (target?.verb === 'patch' &&
          rbac.rollback.some(({ resources }) => resources.includes(target.resource))) ||
        (target?.verb === 'get' &&
          ['configmaps', 'endpoints', 'pods/log', 'serviceaccounts'].includes(target.resource)) ||
        (target !== null && isForRevert(target.verb, target.resource)) ||
        rbac.gitops.some(({ resources }) => resources.includes(target?.resource ?? '')) ||
        (target?.resource === 'nodes' && target.group === 'metrics.k8s.io') ||
        (['configmaps', 'incidents'].includes(target?.resource ?? '') &&
          target?.namespace === config.namespace) ||
        config.platformKinds.includes(`${target?.resource}.${target?.group}`) ||
        (target?.resource === EVENTS.resource && target.group === EVENTS.group);
      if (target !== null && !isOptional) denials.answered(target, entry.status, entry.message);
    },
  });

/** Puts the access together; nothing is sent before the election and the watches are started. */
export const createClusterAccess = (options: ClusterAccessOptions): ClusterAccess => {
  const { config, identity, clock, log, tracer } = options;
  const leadership: Leadership = {
    identity,
    leaseName: config.leaseName,
    installation: installationName(config.leaseName, config.shard),
    epoch: () => election.epoch(),
    mayWrite: () => election.mayWrite(),
  };
  // Heard of every answer, so that no missing right goes unreported, whoever made the call.
  const denials = new Denials(clock, (sentence) =>
    log.error('the API server denied a request', { detail: sentence }),
  );
  const transport = createObservedTransport(options, { denials, leadership });
  const writeDeadlineMs = config.leaseDuration / 5;
  const guard: Guard = {
    writeDeadlineMs,
    signal: new AbortController().signal,
    check: (request) => {
      election.fence().check();
      const place = request && namespaceToOwn(request, config.namespace);
      if (place !== undefined && shard?.mayAct(place) === false)
        throw new Error(
          `this shard does not own namespace ${place}, or cannot confirm that it does`,
        );
    },
  };
  const port = createClusterPort(transport, guard, trimmed, bulkOf);
  const cluster = scopedLists(tracedPort(port, tracer), config.watchNamespaces);
  const { namespace, leaseName, podName } = config;
  const runsInPod = podName !== '';
  const origin = () => leaseOrigin({ transport, namespace, name: leaseName, runsInPod });
  // Nothing is done in a forbidden namespace. If it comes back with a higher epoch, its adoption ends the term.
  const readable = scopedLists(tracedPort(port, tracer), config.watchNamespaces, 'skip');
  const predecessors = waitForPredecessors({ cluster: port, clock, log }, config);
  const election = createElection(options, transport, origin, async (signal) => {
    await predecessors(signal);
    // A shard chooses an epoch for each namespace instead.
    return config.shard === '' ? highestRecordEpoch({ cluster: readable, clock }) : 0;
  });
  const watches = new Watches({
    transport,
    clock,
    log,
    namespaces: config.watchNamespaces,
    operatorNamespace: config.namespace,
    shard: shardOf(config),
  });
  const parts = { transport, cluster, election, watches, writeDeadlineMs, hub: hubOf(options) };
  const shard = createOwnership(options, parts, origin);
  const recorder = {
    transport,
    clock,
    random: Math.random,
    controller: 'homeostat.dev/operator',
    instance: identity,
  };
  const notices = new EventRecorder(recorder);
  const news = new LeaderEvents({
    clock,
    namespace,
    leaseName,
    origin,
    shard,
    events: notices,
    cluster: createClusterPort(transport, withoutTerm(writeDeadlineMs)),
    policies: () => [
      ...watches.state.policies().filter(({ cluster: ofCluster }) => ofCluster === undefined),
      ...watches.state.clusterPolicies(),
    ],
    vacancy: () => election.vacancy(),
  });
  return {
    ...parts,
    shard,
    notices,
    news,
    denials,
    leadership: shard === undefined ? leadership : shardLeadership(leadership, shard),
    events: new EventRecorder({
      ...recorder,
      guard: () => (election.epoch() === null ? null : election.fence()),
    }),
  };
};
