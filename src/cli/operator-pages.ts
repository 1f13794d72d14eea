// SPDX-License-Identifier: Apache-2.0
/**
 * The query routes of the operator, read through a port-forward, so that the API server decides who may read them.
 * Every replica is asked, as each remembers what happened since its own start. With shards, a query about one namespace
 * goes to its owner, and any other to all shards.
 */

import { shellQuoted } from '../base/domain/text/shell-quote.ts';
import { ApiError } from '../kubernetes/client/api-error.ts';
import { BUILT_IN, type KubeObject, objectPath } from '../kubernetes/client/resource.ts';
import { textAt } from '../kubernetes/objects/raw-json.ts';
import { type Cluster, whoAmI } from './cluster.ts';
import { DEFAULT_NAME } from './defaults.ts';
import { mergePages } from './merge-pages.ts';
import { isReady, queryPortOf, settingOf } from './operator-pod.ts';
import { installationOfPod, readClaims, shardNamesOf } from './shards.ts';

/** Selects the operator's own pods. */
export const OWN_PODS = 'app.kubernetes.io/name=homeostat';
/** An operator that is away is no reason to wait long, in ms. */
const DEADLINE_MS = 5_000;
/** A port-forward also passes the kubelet and the container runtime, in ms. */
const FORWARD_DEADLINE_MS = 15_000;
/** Routes that have an effect, and so take a POST. The operator answers them once others have answered it. */
const POSTED = { paths: /^\/notifications\/test\b/, deadlineMs: 60_000 } as const;

export const operatorPods = (cluster: Cluster, namespace: string) =>
  cluster.list({ type: BUILT_IN.pods, namespace, labelSelector: OWN_PODS });

/** What the replicas answered. */
export interface OperatorReply {
  readonly pages: readonly unknown[];
  /** Why some or all did not answer, in a sentence; empty: all did. */
  readonly problem: string;
}

const requestFor = (path: string, deadlineMs: number) =>
  POSTED.paths.test(path)
    ? { method: 'POST' as const, deadlineMs: POSTED.deadlineMs }
    : { deadlineMs };

const fromAddress = async (address: string, path: string): Promise<PodReply> => {
  try {
    const { method, deadlineMs } = requestFor(path, DEADLINE_MS);
    const signal = AbortSignal.timeout(deadlineMs);
    const reply = await fetch(new URL(path, address), { ...(method && { method }), signal });
    if (reply.ok) return { page: await reply.json() };
    return { problem: `${address} returned ${reply.status}: ${await reply.text()}` };
  } catch (error) {
    return {
      problem: `${address} does not respond: ${String((error as Error).cause ?? error)}`,
    };
  }
};

/** What one replica answered, or why it did not. Both: some shards answered, and the others are named. */
export interface PodReply {
  readonly page?: unknown;
  readonly problem?: string;
  /** The command that grants the permission, if the user lacks it. */
  readonly grant?: string | undefined;
  /** The shard of the replica; absent without shards. */
  readonly shard?: string;
}

/** @param name name of the operator's Deployment, after which the chart names its Role */
const forbidden = async (
  cluster: Cluster,
  message: string,
  namespace: string,
  name = DEFAULT_NAME,
) => {
  const user =
    (await whoAmI(cluster, { deadlineMs: DEADLINE_MS, retries: 0 }).catch(() => '')) || 'USER';
  const binding = `${name}-query-${user.toLowerCase().replaceAll(/[^a-z0-9.]+/g, '-')}`;
  return {
    problem: `you lack permission to query it (${message}). You need list on pods, and get and create on pods/portforward, in ${namespace}, which shows the data of all namespaces. An administrator can grant the chart's Role`,
    grant: `kubectl create rolebinding ${binding} -n ${namespace} --role=${name}-query --user=${shellQuoted(user)}`,
  };
};

const askPod = async (cluster: Cluster, pod: KubeObject, target: string): Promise<PodReply> => {
  const { namespace = '', name } = pod.metadata;
  try {
    const { status, body } = await cluster.transport.forward({
      path: objectPath(BUILT_IN.pods, { namespace, name }, 'portforward'),
      port: queryPortOf(pod),
      target,
      ...requestFor(target, FORWARD_DEADLINE_MS),
    });
    if (status !== 200) return { problem: `pod ${name} returned ${status}: ${body.trim()}` };
    return { page: JSON.parse(body) };
  } catch (error) {
    if (error instanceof SyntaxError) return { problem: `the response of pod ${name} is not JSON` };
    if (!(error instanceof ApiError)) throw error;
    if (error.code !== 403) return { problem: `pod ${name}: ${error.message}` };
    return forbidden(cluster, error.message, namespace, installationOfPod(pod) || DEFAULT_NAME);
  }
};

/** Chooses the shards to ask, or says why none can be. */
const shardsToAsk = async (
  cluster: Cluster,
  { place, path }: { readonly place: string; readonly path: string },
  pods: readonly KubeObject[],
): Promise<readonly string[] | PodReply> => {
  const namespace = new URLSearchParams(path.split('?')[1]).get('namespace');
  if (namespace === null) return shardNamesOf(pods);
  try {
    const owner = (await readClaims(cluster, place, pods)).get(namespace);
    return owner?.phase === 'Owned'
      ? [owner.shard]
      : { problem: `no shard owns namespace ${namespace} at the moment` };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.code !== 403) return { problem: `its shard cannot be found: ${error.message}` };
    return forbidden(cluster, error.message, place, installationOfPod(pods[0]));
  }
};

/** Asks the replicas that `choose` picks among the running ones, of each shard that is concerned. */
const ask = async (
  cluster: Cluster,
  place: string,
  path: string,
  choose: (running: readonly KubeObject[]) => readonly KubeObject[],
): Promise<readonly PodReply[]> => {
  if (/^https?:\/\//.test(place)) return [await fromAddress(place, path)];
  const { items, missing } = await operatorPods(cluster, place);
  if (missing !== '') return [await forbidden(cluster, missing, place)];
  const running = items.filter((pod) => textAt(pod, 'status', 'phase') === 'Running');
  if (running.length === 0)
    return [{ problem: `no operator pod is running in namespace ${place}` }];
  const askAmong = (pods: readonly KubeObject[]) =>
    Promise.all(choose(pods).map((pod) => askPod(cluster, pod, path)));
  if (shardNamesOf(items).length === 0) return askAmong(running);
  const shards = await shardsToAsk(cluster, { place, path }, items);
  if (!('length' in shards)) return [shards];
  const askShard = async (name: string): Promise<readonly PodReply[]> => {
    const own = running.filter((pod) => settingOf(pod, 'shard') === name);
    const replies = own.length === 0 ? [{ problem: 'no pod is running' }] : await askAmong(own);
    return replies.map((reply) => ({
      ...reply,
      shard: name,
      ...(reply.problem !== undefined && { problem: `shard ${name}: ${reply.problem}` }),
    }));
  };
  return (await Promise.all(shards.map(askShard))).flat();
};

/**
 * Asks every replica for a page of JSON.
 * @param place namespace of the operator, or the URL of its query routes
 */
export const askOperator = async (
  cluster: Cluster,
  place: string,
  path: string,
): Promise<OperatorReply> => {
  const replies = await ask(cluster, place, path, (running) => running);
  const failed = replies.find(({ problem }) => problem !== undefined);
  return {
    pages: replies.flatMap((reply) => ('page' in reply ? [reply.page] : [])),
    problem: [failed?.problem, failed?.grant].filter(Boolean).join(': '),
  };
};

/** Asks one replica of each shard, since all have the same telemetry: the pod named `leader` if it runs, else a Ready one. */
export const askEachShard = (
  cluster: Cluster,
  place: string,
  { path, leader }: { readonly path: string; readonly leader: string | readonly string[] },
): Promise<readonly PodReply[]> =>
  ask(cluster, place, path, (running) =>
    [
      ...running.filter(({ metadata }) => [leader].flat().includes(metadata.name)),
      ...running.filter(isReady),
      ...running,
    ].slice(0, 1),
  );

/**
 * The same, with the answers of all shards merged into one.
 * @param leaderless shards whose answers are left out, because nobody keeps their Incidents up to date
 */
export const askOneReplica = async (
  cluster: Cluster,
  place: string,
  query: Parameters<typeof askEachShard>[2],
  leaderless: readonly string[] = [],
): Promise<PodReply> => {
  const replies = (await askEachShard(cluster, place, query)).map(
    (reply): PodReply =>
      'page' in reply && leaderless.includes(reply.shard ?? '')
        ? { problem: `shard ${reply.shard}: it has no leader` }
        : reply,
  );
  if (replies.length <= 1) return replies[0] ?? {};
  const pages = replies.flatMap((reply) => ('page' in reply ? [reply.page] : []));
  const failed = replies.filter(({ problem }) => problem !== undefined);
  // A missing permission is the same for every shard.
  const denied = failed.find(({ grant }) => grant !== undefined);
  const problem = failed.map((each) => each.problem).join('; ');
  return {
    ...(pages.length > 0 && { page: mergePages(pages) }),
    ...(failed.length > 0 && (denied ?? { problem })),
  };
};
