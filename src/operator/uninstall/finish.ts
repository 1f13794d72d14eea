// SPDX-License-Identifier: Apache-2.0
/**
 * The end of an installation (`--finish`): no pod that is out of its ReplicaSet is forgotten. The operator's
 * Deployment goes first, so that nothing new begins. Then each such pod is evicted when its replacement is Ready,
 * else given back, and so is every floor on an autoscaler and every member that clients are kept off.
 * Fences are removed. A sync that an undo has suspended is resumed only if that brings no bad release back.
 * Whatever fails is tried again, and in the end left and told: an uninstall must come to its end.
 */

import { HOLDS } from '../../api/replica-hold.ts';
import type { ClusterPort } from '../../base/domain/cluster/cluster.ts';
import { RELEASED } from '../../base/domain/cluster/marks.ts';
import { installationName, shardObjectName } from '../../base/domain/cluster/shards.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import type { Log } from '../../base/instrumentation/log.ts';
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import { VERSION } from '../../base/version.ts';
import { readList } from '../../control/gather/reads.ts';
import { actions } from '../../control/healing/actions/index.ts';
import { recoverPod } from '../../control/healing/execute/recover.ts';
import { HASH } from '../../control/healing/execute/shared/replacement/surge.ts';
import type { SuspensionScope } from '../../control/healing/suspension/holds.ts';
import { createDatabases, type Databases } from '../../control/quorum/adapters/databases.ts';
import { restoreServingLabels } from '../../control/quorum/serving-label.ts';
import { removeFences } from '../../control/quorum/unfence.ts';
import { endHold, releaseFloors } from '../../control/scaling/owner/release.ts';
import { scopedLists } from '../../kubernetes/cache/scoped-lists.ts';
import { createClusterPort } from '../../kubernetes/client/cluster-port.ts';
import type { Endpoint } from '../../kubernetes/client/transport/credentials.ts';
import { createTransport } from '../../kubernetes/client/transport/transport.ts';
import { withoutTerm } from '../../kubernetes/client/write-guard.ts';
import { observedPods } from '../../kubernetes/objects/ownership.ts';
import { parseReplicaHold } from '../../kubernetes/objects/parse-kinds.ts';
import { listAt } from '../../kubernetes/objects/raw-json.ts';
import type { Config } from '../config.ts';
import { type Leftovers, reportLeftovers } from './report.ts';
import { seeToSuspensions } from './suspensions.ts';

/** The chart ends the Job after 100 s. */
const PATIENCE_MS = 80_000;
/** A pod of the operator has half a minute to end. On a node that is gone it never does. */
const REMOVAL_MS = 45_000;
const PAUSE_MS = 1_000;
const WRITE_DEADLINE_MS = 10_000;

/** What the end of an installation works with. */
interface FinishPorts {
  readonly cluster: ClusterPort;
  readonly clock: Clock;
  readonly log: Log;
}

type Deployment = Readonly<Record<'namespace' | 'name', string>>;

interface FinishOptions {
  readonly otherShards?: readonly Deployment[];
  readonly argocdSuspendable?: readonly string[];
  readonly databases?: Databases;
}

/** Deletes the Deployment, and waits until its last pod is gone. */
const removeOperator = async (
  { cluster, clock, log }: FinishPorts,
  deployment: Deployment,
  signal: AbortSignal,
): Promise<void> => {
  const untilMs = clock.monoMs() + REMOVAL_MS;
  const place = { group: 'apps', version: 'v1', resource: 'deployments', ...deployment };
  // In the foreground: the object is there as long as its pods are.
  const body = { propagationPolicy: 'Foreground' };
  for (;;) {
    const reply = await cluster.send({ verb: 'delete', ...place, body });
    if (reply.kind === 'refused' && reply.status === 404) return;
    if (signal.aborted || clock.monoMs() >= untilMs) {
      const reason = reply.kind === 'ok' ? 'its pods do not terminate' : reply.message;
      log.warn('the operator may still be running', { reason });
      return;
    }
    await clock.sleep(PAUSE_MS, signal);
  }
};

/** Sees once to each pod that is out of its ReplicaSet; returns what is still to do, in words. */
const seeToPods = async ({ cluster, clock, log }: FinishPorts): Promise<readonly string[]> => {
  // Most pods have this label, and stay where they are.
  const labelSelector = `!${HASH}`;
  const place = { group: '', version: 'v1', resource: 'pods', labelSelector };
  const found = await readList({ cluster, clock }, place);
  if (found.kind === 'unknown') return [found.missing];
  const left: string[] = [];
  for (const { facts } of observedPods(found.value)) {
    if (facts.deleting || !Object.hasOwn(facts.annotations, RELEASED)) continue;
    const entity = `${facts.namespace}/${facts.name}`;
    const done = await recoverPod({ cluster, clock }, { facts, actions, isLast: true });
    if (done === null) left.push(entity);
    else log.info('a pod was detached from its ReplicaSet', { entity, reason: done });
  }
  return left;
};

/** Gives back once what autoscaling holds; returns what is still to do, in words. */
const seeToHolds = async (ports: FinishPorts): Promise<readonly string[]> => {
  const left = [...(await releaseFloors(ports, () => true))];
  const reply = await ports.cluster.send({ verb: 'list', ...HOLDS });
  if (reply.kind === 'refused' && reply.status === 404) return left;
  if (reply.kind !== 'ok') return [...left, reply.message];
  for (const hold of listAt(reply.body, 'items').map(parseReplicaHold)) {
    if (hold !== null) left.push(...(await endHold(ports, hold)));
  }
  return left;
};

/** Works until nothing is left or the time is over; returns what is still to do, in words. */
const cleanUp = async (
  ports: FinishPorts & { readonly databases: Databases },
  scope: SuspensionScope,
  signal: AbortSignal,
): Promise<readonly string[]> => {
  let leftovers: Leftovers | undefined;
  for (;;) {
    // Before anything that may use up the time, and again only if something could not be read.
    if (leftovers?.unread.length !== 0) leftovers = await reportLeftovers(ports);
    const left = [
      ...leftovers.unread,
      ...(await seeToPods(ports)),
      ...(await restoreServingLabels(ports)),
      ...(await removeFences(ports)),
      ...(await seeToHolds(ports)),
    ];
    const suspensions = await seeToSuspensions(ports, scope);
    left.push(...suspensions.unread);
    if (left.length === 0 || signal.aborted)
      return [...leftovers.unfinished, ...suspensions.unfinished, ...left];
    await ports.clock.sleep(PAUSE_MS, signal);
  }
};

/**
 * Removes the operator, then sees to its pods and floors until none is left or the time is over.
 * @param namespaces empty: all. Each is cleaned up by itself, so that a forbidden one leaves nothing behind in another
 */
export const finish = async (
  ports: FinishPorts,
  deployment: Deployment,
  namespaces: readonly string[] = [],
  { otherShards = [], argocdSuspendable = [], databases = createDatabases('') }: FinishOptions = {},
): Promise<void> => {
  const { clock, log } = ports;
  const [over, done] = [new AbortController(), new AbortController()];
  void clock.sleep(PATIENCE_MS, done.signal).then(() => over.abort());
  const { signal } = over;
  const all: ClusterPort = { send: (request) => ports.cluster.send(request, signal) };
  await Promise.all(
    [deployment, ...otherShards].map((each) =>
      removeOperator({ cluster: all, clock, log }, each, signal),
    ),
  );
  const scopes = namespaces.length === 0 ? [[]] : namespaces.map((each) => [each]);
  const left = await Promise.all(
    scopes.map((watchNamespaces) => {
      const cluster = watchNamespaces.length === 0 ? all : scopedLists(all, watchNamespaces);
      return cleanUp(
        { cluster, clock, log, databases },
        { watchNamespaces, argocdSuspendable },
        signal,
      );
    }),
  );
  const undone = [...new Set(left.flat())];
  if (undone.length === 0) log.info('nothing is left to do');
  else log.error('some cleanup could not be completed', { detail: undone.join('; ') });
  done.abort();
};

/** Ends the installation that a configuration describes. */
export const finishInstallation = async (
  { namespace, leaseName, watchNamespaces, shard, shards, argocdSuspendable, quorumAccess }: Config,
  endpoint: Endpoint,
  log: Log,
): Promise<void> => {
  const clock = systemClock;
  const transport = createTransport({
    endpoint,
    clock,
    userAgent: () => `homeostat/${VERSION} (finish)`,
  });
  // Nobody leads any more who could be in the way.
  const cluster = createClusterPort(transport, withoutTerm(WRITE_DEADLINE_MS));
  // The chart gives the Deployment and the Lease one name.
  const others = shards
    .filter((each) => each !== shard)
    .map((each) => ({
      namespace,
      name: shardObjectName(installationName(leaseName, shard), each),
    }));
  await finish({ cluster, clock, log }, { namespace, name: leaseName }, watchNamespaces, {
    otherShards: others,
    argocdSuspendable,
    databases: createDatabases(quorumAccess),
  });
  await transport.close();
};
