// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import { UnheardTable } from '../../base/domain/telemetry/unheard.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import type { Use } from '../core/stores.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { TrafficStore } from '../requests/traffic/traffic-store.ts';
import { WorkloadStore } from '../workloads/workload-store.ts';
import { ReverseProxy } from './proxy.ts';

const SILENCE_MS = 900_000;

/** The senders that may be proxies: at most one for each workload, or trusted namespace that is not watched. */
export class Proxies {
  readonly unheard = new UnheardTable();
  readonly #use: Use;
  readonly #trusted: readonly string[];
  readonly #all = new Map<string, ReverseProxy>();

  constructor(use: Use, trustedNamespaces: readonly string[]) {
    this.#use = use;
    this.#trusted = trustedNamespaces;
  }

  /** @param isProxy false: nothing shows that yet, so only a sender in a trusted namespace is worth following */
  of(claim: IdentityClaim, isProxy: boolean, nowMs: UnixMs): ReverseProxy | undefined {
    const pods = this.#use(PodDirectory);
    const ref = pods.containersOf(pods.podUid(claim) ?? '')[0]?.ref;
    const namespace = ref?.pod.namespace ?? claim.namespace ?? '';
    const isTrusted =
      this.#trusted.includes(namespace) && (claim.speaksFor?.includes(namespace) ?? true);
    // A pod that a watched namespace never had is in another cluster.
    const isForeign = ref === undefined && pods.hasPodsIn(namespace) && !pods.hasHad(claim);
    if (isProxy && !isTrusted && !pods.hasPodsIn(namespace) && claim.speaksFor?.includes(namespace))
      this.unheard.note({ name: namespace, dropped: 0 }, nowMs);
    if (isTrusted ? isForeign : !(isProxy && ref)) return undefined;
    const key = `${namespace}/${ref?.workload?.uid ?? ''}`;
    const proxy = this.#all.getOrInsertComputed(key, () => new ReverseProxy(namespace, isTrusted));
    proxy.heardMs = nowMs;
    proxy.workload = ref?.workload ?? undefined;
    if (ref?.workload) this.#link(proxy, ref.pod.uid, ref.workload.uid);
    return proxy;
  }

  #link(proxy: ReverseProxy, podUid: string, workloadUid: string): void {
    proxy.isWatched = this.#use(TrafficStore).trafficOf(podUid) !== null;
    const group = this.#use(RequestLedger).groupOf(workloadUid);
    if (group !== undefined) group.proxy = proxy;
    const rollout = this.#use(WorkloadStore).rolloutOf(workloadUid);
    if (rollout?.isReturn === false) proxy.releasedMs = rollout.sinceMs;
  }

  assess(nowMs: UnixMs): void {
    for (const [key, proxy] of this.#all) {
      if (proxy.isUnheard) this.unheard.note({ name: proxy.namespace, dropped: 0 }, nowMs);
      proxy.isUnheard = false;
      if (Math.abs(nowMs - proxy.heardMs) > SILENCE_MS) this.#all.delete(key);
      else proxy.assess(nowMs);
    }
  }
}
