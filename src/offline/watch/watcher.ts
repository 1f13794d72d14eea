// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps a session running. After a sleep of the machine or a lost connection, the caches are stale and their sockets may
 * be dead, so it starts a new session, as a new leader would. The Incidents stay.
 */
import { isDeepStrictEqual } from 'node:util';
import { NO_LOG_QUOTES } from '../../base/domain/cluster/marks.ts';
import { setNewest } from '../../base/domain/runtime/bounded-cache.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import {
  BUILT_IN,
  type KubeObject,
  type ObjectName,
  objectKey,
  objectPath,
} from '../../kubernetes/client/resource.ts';
import { listPages } from '../../kubernetes/client/watch/list.ts';
import { serveHistory } from '../../operator/serve/history.ts';
import { ScalingHistory } from '../../operator/serve/scaling-history.ts';
import { serveSeries } from '../../operator/serve/series.ts';
import { serveTelemetry } from '../../operator/serve/telemetry.ts';
import { placeOf } from '../backtest/past-cluster.ts';
import type { Manifest } from '../backtest/replay.ts';
import { type SimulatedFix, simulatedFix } from './manual-fix.ts';
import { OPTIONS, Session, type SessionParts } from './session.ts';

const PROBE = { everyMs: 5_000, deadlineMs: 10_000 } as const;
/** Longer than two probes that time out. */
const SLEPT_MS = 30_000;
const MAX_FIXES = 500;

type Connection = Pick<SessionParts, 'transport' | 'clock' | 'log' | 'namespace'>;
type Settings = Pick<SessionParts, 'sources' | 'argocdNamespace' | 'readsLogs'>;

export class Watcher {
  /** Why the API server cannot be read now. */
  failure: ApiError | null = null;
  readonly #parts: Connection;
  readonly #fixes = new Map<string, SimulatedFix>();
  readonly #listed = Promise.withResolvers<void>();
  readonly #scaling = new ScalingHistory();
  #session: Session | undefined;
  #readsLogs = false;

  constructor(parts: Connection) {
    this.#parts = parts;
    const { operatorNamespace: namespace, revertSecret: name } = OPTIONS;
    parts.transport.memory.put(
      { group: '', resource: 'secrets' },
      { metadata: { namespace, name } },
    );
  }

  /** Resolves when the workloads are first known. */
  get listed(): Promise<void> {
    return this.#listed.promise;
  }

  /** Why Prometheus or Alertmanager cannot be read, by what is missing. */
  get problems(): ReadonlyMap<string, string> {
    return this.#session?.telemetry.problems ?? new Map();
  }

  fixOf(action: ObjectName): SimulatedFix | undefined {
    return this.#fixes.get(objectKey(action));
  }

  /** Answers a query route of the operator. */
  async query(path: string) {
    if (this.#session === undefined) return null;
    const [url, { telemetry, events }] = [new URL(path, 'http://watch'), this.#session];
    const [analysis, nowMs] = [telemetry.direct, telemetry.nowMs()];
    if (url.pathname === '/history') return serveHistory(events, url);
    return url.pathname === '/series'
      ? serveSeries({ analysis, scaling: this.#scaling }, url, nowMs)
      : serveTelemetry(analysis, url, nowMs);
  }

  /** Copies the namespaces into memory, and returns their names. It is also the probe of the connection. @throws ApiError */
  async readNamespaces(signal?: AbortSignal): Promise<readonly string[]> {
    const { memory } = this.#parts.transport;
    const real = await this.#realNamespaces(signal);
    const own = { name: OPTIONS.operatorNamespace };
    const all = new Map(
      [own, ...real.map((each) => each.metadata)].map((each) => [each.name, each]),
    );
    const known = new Map(
      memory.peek(BUILT_IN.namespaces).map((each) => [each.metadata.name, each]),
    );
    for (const name of known.keys())
      if (!all.has(name)) memory.remove(BUILT_IN.namespaces, { name });
    for (const [name, each] of all) {
      const { uid = name, labels = {}, annotations = {} }: KubeObject['metadata'] = each;
      const metadata = { name, uid, labels, annotations };
      const before = known.get(name)?.metadata;
      if (!isDeepStrictEqual(before, { ...before, ...metadata }))
        memory.put(BUILT_IN.namespaces, { apiVersion: 'v1', kind: 'Namespace', metadata });
    }
    return real.map(({ metadata }) => metadata.name);
  }

  /** Runs until the signal aborts. */
  async run(policies: readonly Manifest[], settings: Settings, signal: AbortSignal): Promise<void> {
    const { clock, transport } = this.#parts;
    this.#readsLogs = settings.readsLogs;
    for (const each of policies) transport.memory.put(placeOf(each), each);
    while (!signal.aborted) {
      if (await this.#isReachable(signal)) await this.#runSession(settings, signal);
      else await clock.sleep(PROBE.everyMs, signal);
    }
  }

  async #runSession(settings: Settings, stopped: AbortSignal): Promise<void> {
    const over = new AbortController();
    const signal = AbortSignal.any([stopped, over.signal]);
    const session = new Session({
      ...this.#parts,
      ...settings,
      onSimulated: async (action, facts) => {
        const key = objectKey(action.metadata);
        setNewest(this.#fixes, key, await simulatedFix(action, facts), MAX_FIXES);
      },
    });
    const onListed = (): void => {
      [this.#session, this.failure] = [session, null];
      this.#listed.resolve();
    };
    await Promise.all(
      [session.run(signal, onListed), this.#untilInterrupted(signal)].map((each) =>
        each.finally(() => over.abort()),
      ),
    );
  }

  async #untilInterrupted(signal: AbortSignal): Promise<void> {
    const { clock } = this.#parts;
    let [wallMs, probes] = [clock.wallMs(), 0];
    const hasSlept = (): boolean => {
      const passedMs = clock.wallMs() - wallMs;
      wallMs += passedMs;
      return passedMs > SLEPT_MS;
    };
    // The clock is compared every second, so that the loop hardly runs on what it knew before a sleep.
    while (!signal.aborted) {
      await clock.sleep(1_000, signal);
      if (hasSlept()) return;
      probes += 1;
      const isDue = probes % (PROBE.everyMs / 1_000) === 0;
      // One lost request is no outage.
      if (isDue && !(await this.#isReachable(signal)) && !(await this.#isReachable(signal))) return;
      if (isDue && this.#session !== undefined) this.failure = null;
    }
  }

  async #isReachable(signal: AbortSignal): Promise<boolean> {
    try {
      await this.readNamespaces(signal);
      return !signal.aborted;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (!signal.aborted) this.failure = error;
      return false;
    }
  }

  async #realNamespaces(signal: AbortSignal | undefined): Promise<readonly KubeObject[]> {
    const { transport, log, namespace: name } = this.#parts;
    const type = BUILT_IN.namespaces;
    // While a credential plugin waits for the user, what is known gets old.
    const limits = { signal, deadlineMs: PROBE.deadlineMs, waitsForLogin: false };
    if (name === undefined) {
      const items: KubeObject[] = [];
      const onPage = (page: readonly KubeObject[]) => items.push(...page);
      await listPages(transport.unmodelled, { type }, { ...limits, onPage });
      return items;
    }
    try {
      const path = objectPath(type, { name });
      const { body } = await transport.unmodelled.request({ method: 'GET', path, ...limits });
      return [body as KubeObject];
    } catch (error) {
      // Who may read a workload need not be allowed to read its namespace.
      if (!(error instanceof ApiError) || error.code !== 403) throw error;
      if (this.#readsLogs)
        log.error(`Namespace ${name} cannot be read`, {
          detail: `errors are quoted even if it has ${NO_LOG_QUOTES}`,
        });
      return [{ metadata: { name } }];
    }
  }
}
