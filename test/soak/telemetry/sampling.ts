// SPDX-License-Identifier: Apache-2.0
/** When each source samples, and what it reads. No two sources sample at the same instant. */
import type { ApiReply, ApiRequest } from '../../../src/base/domain/cluster/cluster.ts';
import { refuse } from '../../../src/offline/simulate/answers.ts';
import { seedOf } from '../../../src/theory/series/random.ts';
import { othersOn, ROOMY } from '../cluster/node-memory.ts';
import { NODES, timestamp } from '../cluster/objects.ts';
import { hasStrides, NAMESPACE, namespaceOf } from '../episode.ts';
import { CONTAINER, SIDECAR } from '../world/manifests.ts';
import { nodeUsedMiB, othersUsedMiB, SIDECAR_BYTES } from '../world/node-usage.ts';
import type { Pod, World } from '../world/world.ts';

/** The kubelet's figures are up to this old. */
const HOUSEKEEPING_S = 10;
/** metrics-server needs two samples of a container. */
const FIRST_REPORT_MS = 15_000;

/** What a node uses outside its pods, which its metrics include. */
const SYSTEM_MIB = 400;
/** The program's own files, which are in every working set. */
export const MAPPED_BYTES = 6 * 2 ** 20;
/** Files that were read once, which are in no working set. */
const INACTIVE_BYTES = 12 * 2 ** 20;
/** What a process uses on a good day, and what collecting garbage all the time adds. */
const MILLICORES = { usual: 20, thrashing: 900 } as const;

/** Returns whether it is the turn of a source that samples at this interval. */
export const isDue = (world: World, everyS: number, source: string): boolean =>
  (world.nowS + (hasStrides(world.episode) ? 0 : seedOf(source) >>> 8)) % everyS === 0;

/** The working set of a pod's container, as the kubelet last measured it. */
export const workingSet = (
  world: World,
  pod: Pod,
): { readonly bytes: number; readonly atMs: number } => {
  const atMs =
    world.clock.wallMs() - 1_000 * ((world.nowS + (seedOf(pod.name) >>> 8)) % HOUSEKEEPING_S);
  const pages = world.memoryShare(pod, atMs) * world.serviceOf(pod).spec.limitMiB * 256;
  return { bytes: 4_096 * Math.round(pages), atMs };
};

/** The fields of the cgroup's `memory.stat` in the same measurement. The kernel counts `shmem` as neither anonymous nor active. */
const memoryStat = (world: World, pod: Pod) => {
  const { fillsTmpfs, shared, usualMemory, limitMiB } = world.serviceOf(pod).spec;
  const { bytes, atMs } = workingSet(world, pod);
  const held = world.heldShare(pod, atMs);
  const bytesOf = (share: number): number => 4_096 * Math.round(share * limitMiB * 256);
  const mapped = shared ? Math.max(0, Math.min(shared.share, held - shared.beside)) : 0;
  const anon = bytesOf(fillsTmpfs ? Math.min(usualMemory, held) : held - mapped) - MAPPED_BYTES;
  const activeFile = bytes - bytesOf(held) + MAPPED_BYTES;
  const inactiveFile = Math.min(INACTIVE_BYTES, bytesOf(world.memoryFactor(pod)) - bytes);
  return {
    anon,
    activeFile,
    inactiveFile,
    shmem: bytes - anon - activeFile,
    fileMapped: bytesOf(mapped) + MAPPED_BYTES,
  };
};

export const residentBytes = (world: World, pod: Pod): number => memoryStat(world, pod).anon;

const steadyStat = (bytes: number): ReturnType<typeof memoryStat> => ({
  anon: bytes - MAPPED_BYTES,
  activeFile: MAPPED_BYTES,
  inactiveFile: 0,
  shmem: 0,
  fileMapped: MAPPED_BYTES,
});

/** What cAdvisor makes of them on cgroup v2, in `setMemoryStats`. It has no series for `shmem`. */
const cadvisorOf = ({ anon, activeFile, inactiveFile, shmem, fileMapped } = steadyStat(0)) => ({
  container_memory_working_set_bytes: anon + shmem + activeFile,
  container_memory_rss: anon,
  container_memory_usage_bytes: anon + shmem + activeFile + inactiveFile,
  container_memory_cache: shmem + activeFile + inactiveFile,
  container_memory_mapped_file: fileMapped,
  container_memory_total_active_file_bytes: activeFile,
  container_memory_total_inactive_file_bytes: inactiveFile,
});

/** The names of cAdvisor's memory series, and their values in the same order. */
export const CADVISOR_MEMORY = Object.keys(cadvisorOf());
export const SIDECAR_MEMORY = Object.values(cadvisorOf(steadyStat(SIDECAR_BYTES)));
export const cadvisorMemory = (world: World, pod: Pod): readonly number[] =>
  Object.values(cadvisorOf(memoryStat(world, pod)));

/** The heap of a JVM that reports it: what survived the last collection, and its full size. */
export const heapBytes = (world: World, pod: Pod) => {
  const { heap, limitMiB } = world.serviceOf(pod).spec;
  if (!heap?.isReported) return undefined;
  const bytesOf = (share: number): number => Math.round(share * limitMiB * 2 ** 20);
  return { live: bytesOf(world.liveShare(pod)), most: bytesOf(heap.share) };
};

/** The CPU time of a running process, which stops when it freezes. */
export const cpuSeconds = (world: World, pod: Pod): number => {
  const { frozenMs, startedMs } = pod.process!;
  const atMs = Math.min(workingSet(world, pod).atMs, frozenMs);
  const usual = ((MILLICORES.usual / 1_000) * Math.max(0, atMs - startedMs)) / 1_000;
  return usual + (MILLICORES.thrashing / 1_000) * world.thrashedS(pod, atMs);
};

/** Serves metrics.k8s.io. */
export class MetricsServer {
  readonly #world: World;
  #items: readonly { readonly metadata: { readonly namespace: string } }[] = [];
  #nodes: readonly { readonly metadata: { readonly name: string } }[] = [];

  constructor(world: World) {
    this.#world = world;
  }

  step(): void {
    const world = this.#world;
    if (
      !isDue(world, world.episode.intervals.metricsServerS, `metrics-server ${world.episode.seed}`)
    )
      return;
    this.#nodes = world.cluster.server
      .peek(NODES)
      .filter(({ metadata }) => !world.cluster.nodes.isLost(metadata.name))
      .map(({ metadata: { name } }) => ({
        metadata: { name },
        timestamp: timestamp(world.clock.wallMs()),
        window: '15s',
        usage: { cpu: '900m', memory: `${Math.round(SYSTEM_MIB + nodeUsedMiB(world, name))}Mi` },
      }));
    const own = [...world.cluster.pods.values()]
      .filter(
        (pod) =>
          world.isUp(pod) && world.clock.wallMs() - pod.process!.startedMs >= FIRST_REPORT_MS,
      )
      .map((pod) => {
        const { bytes, atMs } = workingSet(world, pod);
        const isFrozen = world.episode.isAboutBackends && pod.process!.frozenMs < atMs - 15_000;
        const collecting = MILLICORES.thrashing * Math.min(1, world.thrashedS(pod, atMs) / 15);
        const cpu = Math.min(
          isFrozen
            ? 0
            : (world.serviceOf(pod).millicores ?? MILLICORES.usual + Math.round(collecting)),
          Number.parseFloat(pod.limits.cpu ?? 'Infinity'),
        );
        return {
          metadata: { name: pod.name, namespace: namespaceOf(world.serviceOf(pod).spec) },
          timestamp: timestamp(atMs),
          window: '15s',
          containers: [
            ...(world.serviceOf(pod).spec.sidecar
              ? [{ name: SIDECAR.name, usage: { cpu: '5m', memory: `${SIDECAR_BYTES / 1_024}Ki` } }]
              : []),
            { name: CONTAINER, usage: { cpu: `${cpu}m`, memory: `${bytes / 1_024}Ki` } },
          ],
        };
      });
    const others = (world.episode.nodeMemory ? this.#nodes : []).map(({ metadata: { name } }) => ({
      metadata: othersOn(name, ROOMY).metadata,
      timestamp: timestamp(world.clock.wallMs()),
      window: '15s',
      containers: [
        {
          name: CONTAINER,
          usage: { cpu: '500m', memory: `${Math.round(othersUsedMiB(world, name))}Mi` },
        },
      ],
    }));
    this.#items = [...own, ...others];
  }

  reply({ resource, namespace, name }: ApiRequest): ApiReply {
    const { permissions, nodeMemory, waive } = this.#world.episode;
    if (resource !== 'nodes') return this.list(namespace);
    if (permissions && !nodeMemory && !waive)
      return refuse(403, 'Forbidden', 'cannot get resource "nodes"');
    const body = this.#nodes.find(({ metadata }) => metadata.name === name);
    return body === undefined || this.#world.condition('away', 'metrics-server')
      ? refuse(404, 'NotFound', 'not found')
      : { kind: 'ok', status: 200, body };
  }

  list(namespace = NAMESPACE): ApiReply {
    if (this.#world.condition('away', 'metrics-server'))
      return {
        kind: 'refused',
        status: 404,
        reason: 'NotFound',
        message: 'not found',
        retryAfterMs: null,
      };
    const items = this.#items.filter(({ metadata }) => metadata.namespace === namespace);
    return { kind: 'ok', status: 200, body: { items } };
  }
}
