// SPDX-License-Identifier: Apache-2.0
/** Watched objects and logs for one investigator, without any controller. */

import type { ApiRequest } from '../../../../../../src/base/domain/cluster/cluster.ts';
import type { Clue, LogRequest } from '../../../../../../src/base/domain/diagnosis/clue.ts';
import { Investigator } from '../../../../../../src/control/healing/detect/investigate/investigator.ts';
import { ClusterIndex } from '../../../../../../src/kubernetes/cache/cluster-index.ts';
import { VirtualClock } from '../../../../../../src/offline/simulate/virtual-clock.ts';
import { answerBy } from '../../../../../model/answer-by.ts';
import { PodLogs } from '../../../../../model/pod-logs.ts';
import type { Json } from '../../../../../soak/cluster/objects.ts';

export const ONSET_MS = Date.UTC(2026, 0, 1, 12);
export const timeOf = (s: number): string => new Date(ONSET_MS + 1_000 * s).toISOString();
const ignore = (): void => undefined;

export class Namespaces {
  readonly clock = new VirtualClock(ONSET_MS + 30_000);
  readonly state = new ClusterIndex('', {
    nowMs: () => this.clock.wallMs(),
    watchedSince: () => 0,
  });
  readonly logs = new PodLogs();
  readonly events: Json[] = [];
  readonly requests: ApiRequest[] = [];
  readonly investigator: Investigator;
  readonly #objects = new Map<string, Json>();

  /** @param read `null`: logs are not read */
  constructor(read?: ((from: LogRequest) => Promise<string>) | null) {
    const send = async (request: ApiRequest) => {
      this.requests.push(request);
      const body = this.#objects.get(`${request.resource}/${request.name}`) ?? {
        items: this.events,
      };
      return { kind: 'ok', status: 200, body } as const;
    };
    const error = (_: string, keys: Json) => {
      throw new Error(keys.error);
    };
    this.state.apply({
      resource: 'namespaces',
      namespace: '',
      name: 'shop',
      object: { metadata: { name: 'shop' } },
    });
    this.investigator = new Investigator({
      state: this.state,
      clock: this.clock,
      cluster: { send },
      analysis: { query: answerBy({}) } as Json,
      log: { debug: ignore, info: ignore, warn: ignore, error },
      ...(read !== null && { readPodLog: read ?? this.logs.read }),
    });
  }

  put(resource: Json, { metadata: own, ...rest }: Json): void {
    const metadata = {
      namespace: 'shop',
      uid: own.name,
      resourceVersion: '1',
      creationTimestamp: timeOf(-3_600),
      ...own,
    };
    const object = { metadata, ...rest };
    this.#objects.set(`${resource}/${own.name}`, object);
    if (resource === 'configmaps')
      this.state.changes.see(resource, metadata.namespace, own.name, object);
    else this.state.apply({ resource, ...metadata, object });
  }

  /** Adds a StatefulSet, its pods and its Service. */
  add(name: string, options: Json = {}): this {
    const {
      namespace = 'shop',
      replicas = 1,
      port = 8080,
      env = {},
      secret,
      release,
      ip,
      ready = true,
      startedS = -3_600,
    } = options;
    const labels = { app: name };
    const annotations = release ? { 'meta.helm.sh/release-name': release } : {};
    const metadata = { namespace, name, labels, annotations };
    const container = {
      name: 'app',
      env: Object.entries(env).map(([key, value]) => ({ name: key, value })),
      envFrom: secret ? [{ secretRef: { name: secret } }] : [],
      readinessProbe: { httpGet: { port } },
      ...options.container,
    };
    this.put('statefulsets', { metadata, spec: { replicas, selector: { matchLabels: labels } } });
    this.put('services', {
      metadata,
      spec: { selector: labels, clusterIP: ip, ports: [{ port, targetPort: options.targetPort }] },
    });
    const ownerReferences = [
      { apiVersion: 'apps/v1', kind: 'StatefulSet', name, uid: name, controller: true },
    ];
    for (let index = 0; index < replicas; index += 1)
      this.put('pods', {
        metadata: {
          ...metadata,
          name: `${name}-${index}`,
          uid: `${name}-${index}${startedS}`,
          ownerReferences,
          creationTimestamp: timeOf(startedS),
        },
        spec: { nodeName: 'node', containers: [container], volumes: options.volumes },
        status: {
          phase: 'Running',
          conditions: [
            { type: 'Ready', status: ready ? 'True' : 'False', reason: 'ContainersNotReady' },
          ],
          containerStatuses: [
            { name: 'app', ready, state: { running: { startedAt: timeOf(startedS) } } },
          ],
        },
      });
    return this;
  }

  /** Replaces a pod's log. Times are in seconds from the onset. */
  log(
    name: string,
    ...series: readonly [line: string, from: number, every?: number, to?: number][]
  ): this {
    const pod = { name, restarts: 0, process: {} };
    const lines = series.flatMap(([line, from, every = 1, to = 30]) =>
      Array.from({ length: (to - from) / every }, (_, index) => ({
        line,
        s: from + index * every,
      })),
    );
    for (const { line, s } of lines.sort((a, b) => a.s - b.s))
      this.logs.write(pod, ONSET_MS + 1_000 * s, line);
    return this;
  }

  ask(name = 'web', namespace = 'shop') {
    return this.investigator.cluesOf(
      { apiVersion: 'apps/v1', kind: 'StatefulSet', namespace, name, uid: name },
      ONSET_MS,
    );
  }

  async clues<T extends Clue['type']>(type: T, name = 'web') {
    for (const _ of [1, 2]) {
      this.ask(name);
      await this.clock.advance(1_000);
    }
    return this.ask(name).clues.filter(
      (each): each is Extract<Clue, { type: T }> => each.type === type,
    );
  }
}
