// SPDX-License-Identifier: Apache-2.0
/** Reads the memory and CPU use of pods from metrics.k8s.io, a second source beside their own telemetry. */

import type { MonoMs } from '../../../base/domain/runtime/clock.ts';
import type { ResourceReading } from '../../../base/domain/telemetry/telemetry.ts';
import { parseQuantity } from '../../../base/domain/text/quantity-text.ts';
import { listAt, textAt } from '../../../kubernetes/objects/raw-json.ts';
import type { HealingOptions, HealingPorts } from '../ports.ts';

/** How long a round waits for the poll: an unavailable aggregated API can take minutes to fail. */
const MAX_WAIT_MS = 1_000;

/** From this many namespaces on, one cluster-wide list is cheaper, because each request is queued. */
const MANY_NAMESPACES = 10;

/**
 * Polls metrics.k8s.io, with one list per target namespace or one for the whole cluster, and stores the samples. It
 * runs on every replica, so that a new leader has the history that it needs to corroborate a leak.
 */
export class ResourceMetricsPoll {
  readonly #ports: HealingPorts;
  readonly #options: HealingOptions;
  #dueAtMs: MonoMs = Number.NEGATIVE_INFINITY;
  /** List requests in progress, by namespace; `undefined` is the cluster-wide one. */
  readonly #inProgress = new Set<string | undefined>();

  constructor(ports: HealingPorts, options: HealingOptions) {
    this.#ports = ports;
    this.#options = options;
  }

  /**
   * Polls if the interval has passed. A namespace that cannot be read gets no samples. A late response is stored when
   * it arrives, and delays neither the round nor the other namespaces.
   */
  async round(namespaces: ReadonlySet<string>): Promise<void> {
    const { clock, metrics, state } = this.#ports;
    const nowMs = clock.monoMs();
    if (nowMs < this.#dueAtMs) return;
    this.#dueAtMs = nowMs + this.#options.resourceMetricsIntervalMs;
    metrics.retain((podUid) => {
      const pod = state.pod(podUid);
      return pod !== undefined && namespaces.has(pod.facts.namespace);
    });
    // `undefined` stands for one list of the whole cluster.
    const lists = namespaces.size < MANY_NAMESPACES ? [...namespaces] : [undefined];
    const answered = new AbortController();
    await Promise.race([
      this.#pollAll(lists, namespaces),
      clock.sleep(MAX_WAIT_MS, answered.signal),
    ]);
    // Cancels the timer if the poll was faster.
    answered.abort('answered');
  }

  async #pollAll(
    lists: readonly (string | undefined)[],
    namespaces: ReadonlySet<string>,
  ): Promise<void> {
    const due = lists.filter((list) => !this.#inProgress.has(list));
    await Promise.all(due.map((list) => this.#poll(list, namespaces)));
  }

  /** @param list a namespace, or `undefined` for all */
  async #poll(list: string | undefined, namespaces: ReadonlySet<string>): Promise<void> {
    const { cluster, log, metrics, analysis } = this.#ports;
    this.#inProgress.add(list);
    const reply = await cluster
      .send({
        verb: 'list',
        group: 'metrics.k8s.io',
        version: 'v1beta1',
        resource: 'pods',
        ...(list === undefined ? {} : { namespace: list }),
      })
      .finally(() => this.#inProgress.delete(list));
    if (reply.kind !== 'ok') {
      const entity = list ?? 'all namespaces';
      log.debug('metrics.k8s.io could not be read', { entity, error: reply.message });
      // The operator may have the permission only in its namespaces. The list of the whole cluster is then forbidden,
      // so each namespace is listed by itself.
      const isForbidden = reply.kind === 'refused' && reply.status === 403;
      if (list === undefined && isForbidden) await this.#pollAll([...namespaces], namespaces);
      return;
    }
    const namespaceOf = (item: unknown): string => list ?? textAt(item, 'metadata', 'namespace');
    const readings = [...Map.groupBy(listAt(reply.body, 'items'), namespaceOf)]
      .filter(([namespace]) => namespaces.has(namespace))
      .flatMap(([namespace, items]) => this.#readingsOf(namespace, items));
    metrics.add(readings);
    analysis.observe(readings);
  }

  #readingsOf(namespace: string, items: readonly unknown[]): readonly ResourceReading[] {
    const pods = new Map(this.#ports.state.pods(namespace).map(({ facts }) => [facts.name, facts]));
    return items.flatMap((item) => {
      const pod = pods.get(textAt(item, 'metadata', 'name'));
      const timeMs = Date.parse(textAt(item, 'timestamp'));
      // A sample from before the pod was created belongs to an earlier pod of the same name. The negated comparison
      // also drops a time that could not be parsed.
      if (pod === undefined || !(timeMs >= pod.createdAtMs)) return [];
      return listAt(item, 'containers').flatMap((container) => {
        const bytes = parseQuantity(textAt(container, 'usage', 'memory'));
        const name = textAt(container, 'name');
        const isLimited = pod.containers.some((each) => each.name === name && each.cpuLimitCores);
        if (bytes === null || name === '') return [];
        // CPU use is kept only if a limit can throttle the container, or its pod is not Ready.
        const needsCpu = isLimited || !pod.ready;
        const cores = needsCpu ? parseQuantity(textAt(container, 'usage', 'cpu')) : null;
        return [
          { podUid: pod.uid, container: name, timeMs, bytes, ...(cores !== null && { cores }) },
        ];
      });
    });
  }
}
