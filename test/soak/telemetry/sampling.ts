// SPDX-License-Identifier: Apache-2.0
/** When each source samples, and what it reads. No two sources sample at the same instant. */
import type { ApiReply, ApiRequest } from '../../../src/base/domain/cluster/cluster.ts';
import { seedOf } from '../../../src/theory/series/random.ts';
import { timestamp } from '../cluster/objects.ts';
import { hasStrides, NAMESPACE, namespaceOf } from '../episode.ts';
import { CONTAINER, SIDECAR } from '../world/manifests.ts';
import type { Pod, World } from '../world/world.ts';

/** The kubelet's figures are up to this old. */
const HOUSEKEEPING_S = 10;
/** metrics-server needs two samples of a container. */
const FIRST_REPORT_MS = 15_000;

/** Steady, and close to the sidecar's own limit. */
export const SIDECAR_BYTES = 110 * 2 ** 20;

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

/** Serves metrics.k8s.io. */
export class MetricsServer {
  readonly #world: World;
  #items: readonly { readonly metadata: { readonly namespace: string } }[] = [];

  constructor(world: World) {
    this.#world = world;
  }

  step(): void {
    const world = this.#world;
    if (
      !isDue(world, world.episode.intervals.metricsServerS, `metrics-server ${world.episode.seed}`)
    )
      return;
    this.#items = [...world.cluster.pods.values()]
      .filter(
        (pod) =>
          world.isUp(pod) && world.clock.wallMs() - pod.process!.startedMs >= FIRST_REPORT_MS,
      )
      .map((pod) => {
        const { bytes, atMs } = workingSet(world, pod);
        const isFrozen = world.episode.isAboutBackends && pod.process!.frozenMs < atMs - 15_000;
        const cpu = Math.min(
          isFrozen ? 0 : (world.serviceOf(pod).millicores ?? 20),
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
  }

  /** Only a waiver needs the usage of a node, and the recorded rates are those without it. */
  reply({ resource, namespace }: ApiRequest): ApiReply {
    return resource === 'nodes' && this.#world.episode.waive
      ? { kind: 'ok', status: 200, body: { usage: { memory: '8Gi' } } }
      : this.list(namespace);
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
