// SPDX-License-Identifier: Apache-2.0
/**
 * Reads the ConfigMaps that pods refer to, for the change log. A watch would need the permission to list all of them,
 * and receive every one. It runs on the standby too, which then knows the previous versions when it takes over.
 */

import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { ControllerPorts } from '../../../kubernetes/cache/ports.ts';
import { configMapsOf } from '../../../kubernetes/objects/configuration.ts';

const SWEEP_MS = 10_000;
/**
 * How often a ConfigMap is read: usually, and while its workload has a fault. `perSecond` limits all reads
 * together.
 */
const USUAL = { intervalMs: 60_000, perSecond: 5 } as const;
const URGENT = { intervalMs: 5_000, perSecond: 20 } as const;
/**
 * The pause after a denied read. The permission is optional, and steady denials would fire the alert
 * HomeostatRightMissing.
 */
const DENIED_MS = { usual: 3_600_000, urgent: 60_000 } as const;
/** How long a ConfigMap that no pod uses is followed. A workload that is recreated has no pods for a while. */
const UNUSED_MS = 300_000;
const MAX_MAPS = { all: 2_048, ofWorkload: 16 } as const;

/** A ConfigMap that is polled. Its times are monotonic. */
interface Followed {
  readonly namespace: string;
  readonly name: string;
  /** When a pod last referred to it. */
  usedMs: number;
  /** When a workload with a fault last needed it. */
  urgentMs: number;
  /** When it was last read; Infinity while a read is in progress. */
  readMs: number;
  /** Resolves to false if the last read failed, other than for lack of the permission. */
  read: Promise<boolean>;
}

const neverRead = (namespace: string, name: string): Followed => ({
  namespace,
  name,
  usedMs: 0,
  urgentMs: -Infinity,
  readMs: -Infinity,
  read: Promise.resolve(true),
});

/** Orders items so that namespaces take turns. */
export const inTurn = <T extends { readonly namespace: string }>(all: readonly T[]): readonly T[] =>
  [...Map.groupBy(all, ({ namespace }) => namespace).values()]
    .flatMap((items) => items.map((each, turn) => ({ each, turn })))
    .sort((a, b) => a.turn - b.turn)
    .map(({ each }) => each);

export class ConfigMapPoll {
  readonly #ports: Pick<ControllerPorts, 'state' | 'cluster' | 'clock'>;
  readonly #followed = new Map<string, Followed>();
  /** When a read was last denied, by namespace. */
  readonly #deniedMs = new Map<string, number>();
  /** The pause between urgent reads of one ConfigMap that keeps all of them within `URGENT.perSecond`. */
  #urgentIntervalMs: number = URGENT.intervalMs;
  #sweepAtMs = -Infinity;
  /** Whether a denial counts only for its own namespace, and not for all. */
  #isByNamespace: boolean;

  /** @param isByNamespace the permission may be granted in some namespaces only, as for `revert` */
  constructor(ports: Pick<ControllerPorts, 'state' | 'cluster' | 'clock'>, isByNamespace = false) {
    this.#isByNamespace = isByNamespace;
    this.#ports = ports;
  }

  /** Starts the reads that are due, without waiting for them. */
  round(namespaces: Iterable<string>): void {
    const { state, clock } = this.#ports;
    const nowMs = clock.monoMs();
    if (nowMs < this.#sweepAtMs) return;
    for (const [namespace, ms] of this.#deniedMs)
      if (nowMs - ms > DENIED_MS.usual) this.#deniedMs.delete(namespace);
    // Workloads that no policy selects are followed too. The config of a feature flag server, for example, can break
    // other workloads while the server shows no fault itself.
    const allowed = [...namespaces].filter((each) => this.#mayPoll(each));
    for (const { ref } of allowed.flatMap((each) => state.workloads(each))) {
      this.#follow(ref);
      state.changes.followStarts(ref);
    }
    const due = this.#prune(nowMs)
      .filter(
        ({ namespace, readMs }) => nowMs - readMs >= USUAL.intervalMs && this.#mayPoll(namespace),
      )
      .sort((a, b) => a.readMs - b.readMs);
    // No other sweep starts until the reads of this one are done.
    this.#sweepAtMs = Infinity;
    void this.#readAll(inTurn(due).slice(0, (USUAL.perSecond * SWEEP_MS) / 1_000)).finally(() => {
      this.#sweepAtMs = nowMs + SWEEP_MS;
    });
  }

  /**
   * Brings the ConfigMaps of a workload with a fault up to date.
   * @param onsetMs when the fault began. An earlier read cannot show the edit that caused it.
   * @returns false if one could not be read, although that is allowed
   */
  async refresh(workload: WorkloadRef, onsetMs: UnixMs): Promise<boolean> {
    const { clock } = this.#ports;
    const nowMs = clock.monoMs();
    // The permission was denied a moment ago. It is optional, so that is no failure.
    if (nowMs - (this.#deniedMs.get(workload.namespace) ?? -Infinity) < DENIED_MS.urgent)
      return true;
    // The last read is reused if it came after the onset and is no older than the urgent interval. One from the last
    // `URGENT.intervalMs` is always reused.
    const validMs = Math.max(
      URGENT.intervalMs,
      Math.min(this.#urgentIntervalMs, clock.wallMs() - onsetMs),
    );
    const reads = this.#follow(workload).map((each) => {
      each.urgentMs = nowMs;
      return nowMs - each.readMs >= validMs ? this.#read(each) : each.read;
    });
    return !(await Promise.all(reads)).includes(false);
  }

  /**
   * Returns whether no recent denial rules out a read. The chart value `rbac.configMaps` grants the permission
   * everywhere or nowhere, so one denial counts for all namespaces, until a read succeeds somewhere.
   */
  #mayPoll(namespace: string): boolean {
    return this.#isByNamespace ? !this.#deniedMs.has(namespace) : this.#deniedMs.size === 0;
  }

  /** Marks the ConfigMaps of a workload's pods as in use, and returns them. */
  #follow({ namespace, uid }: WorkloadRef): readonly Followed[] {
    const { state, clock } = this.#ports;
    const newestFirst = state
      .podsOf(uid)
      .filter(({ facts }) => facts.namespace === namespace)
      .sort((a, b) => b.facts.createdAtMs - a.facts.createdAtMs);
    return configMapsOf(newestFirst)
      .slice(0, MAX_MAPS.ofWorkload)
      .map((name) => {
        const key = `${namespace}/${name}`;
        const followed = this.#followed.getOrInsertComputed(key, () => neverRead(namespace, name));
        followed.usedMs = clock.monoMs();
        return followed;
      });
  }

  /**
   * Stops following the ConfigMaps that are unused or beyond the share of their namespace, and returns the others.
   * Urgent ones are kept first, and their number sets `#urgentIntervalMs`.
   */
  #prune(nowMs: number): readonly Followed[] {
    const used = [...this.#followed.values()].filter(({ usedMs }) => nowMs - usedMs < UNUSED_MS);
    const urgent = used.filter(({ urgentMs }) => nowMs - urgentMs < USUAL.intervalMs);
    const kept = new Set(inTurn([...new Set([...urgent, ...used])]).slice(0, MAX_MAPS.all));
    for (const [key, each] of this.#followed) {
      if (kept.has(each)) continue;
      this.#followed.delete(key);
      this.#ports.state.changes.forgetConfigMap(each.namespace, each.name);
    }
    this.#urgentIntervalMs = (1_000 * urgent.length) / URGENT.perSecond;
    return [...kept];
  }

  /** Reads one ConfigMap at a time, since each can be as large as 1 MiB. */
  async #readAll(due: readonly Followed[]): Promise<void> {
    for (const each of due) if (this.#mayPoll(each.namespace)) await this.#read(each);
  }

  /** Reads a ConfigMap and passes it to the change log. Resolves to false if that fails, other than by a denial. */
  #read(followed: Followed): Promise<boolean> {
    const { cluster, clock, state } = this.#ports;
    const { namespace, name } = followed;
    // No other read starts meanwhile: responses that overtake each other would look like edits.
    if (followed.readMs === Infinity) return followed.read;
    followed.readMs = Infinity;
    followed.read = cluster
      .send({ verb: 'get', group: '', version: 'v1', resource: 'configmaps', namespace, name })
      .then((reply) => {
        followed.readMs = clock.monoMs();
        const status = 'status' in reply ? reply.status : 0;
        if (status === 403) this.#deniedMs.set(namespace, clock.monoMs());
        // A 404 is a result: the ConfigMap is gone. A denial is no failure, because the permission is optional.
        if (reply.kind !== 'ok' && status !== 404) return status === 403;
        // The permission exists here, so from now on a denial counts only for its own namespace.
        this.#isByNamespace = true;
        this.#deniedMs.delete(namespace);
        // `#prune` may have dropped it during the read, and the change log must not learn of it again.
        if (this.#followed.get(`${namespace}/${name}`) === followed)
          state.changes.see(
            'configmaps',
            namespace,
            name,
            reply.kind === 'ok' ? Object(reply.body) : null,
          );
        return true;
      });
    return followed.read;
  }
}
