// SPDX-License-Identifier: Apache-2.0
import type { HealingPolicy } from '../../api/healing-policy.ts';
import type { ReplicaHoldStatus } from '../../api/replica-hold.ts';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import { NamespaceQueue } from '../../base/domain/runtime/namespace-queue.ts';
import type { WatchedPolicy } from '../../kubernetes/cache/targets.ts';
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import { affectedWorkloadsIn } from './affected-workloads.ts';
import { claimsOf, type ScalingClaims } from './claims.ts';
import { NamespaceScaling } from './namespace-scaling.ts';
import { type NamedWorkload, readScalers } from './owner/read.ts';
import { needsRelease } from './owner/release.ts';
import type { ScalingOptions, ScalingPorts } from './ports.ts';

/** Time between two checks for new demand samples. */
const POLL_MS = 1_900;
/** Time before a failed search of all autoscalers is repeated. */
const SEARCH_RETRY_MS = 60_000;
/** Time between two searches: a restored backup can bring a floor into a namespace that has no policy. */
const SEARCH_MS = 1_800_000;
const NO_CLAIMS: ScalingClaims = new Map();

/** Without a namespace: all. */
type Scope = { readonly namespace?: string };

/** The scaling status of one workload. */
export interface ScaledWorkload {
  readonly target: NamedWorkload;
  readonly status: ReplicaHoldStatus;
}

/** Runs autoscaling independently of healing, so that it never delays it. Namespaces are served in turn. */
export class ScalingController {
  readonly #ports: ScalingPorts;
  readonly #options: ScalingOptions;
  readonly #queue: NamespaceQueue;
  /** The namespaces that have a claim, a ReplicaHold, or something to release. */
  readonly #namespaces = new Map<string, NamespaceScaling>();
  #byPolicy: ReadonlyMap<string, readonly ScaledWorkload[]> = new Map();
  #pollAtMs: MonoMs = Number.NEGATIVE_INFINITY;
  #term: AbortSignal | null = null;
  #searchAtMs: MonoMs = Number.NEGATIVE_INFINITY;
  /** Each watched namespace is searched by itself, so that a forbidden one hides no floor of another. */
  #unsearched = new Set<Scope>();
  #searchedAllMs: MonoMs = Number.NEGATIVE_INFINITY;
  #searching: Promise<void> | null = null;
  /** The namespaces of the shard in the last round. */
  #owned: ReadonlySet<string> = new Set();

  constructor(ports: ScalingPorts, options: ScalingOptions) {
    this.#ports = ports;
    this.#options = options;
    this.#queue = new NamespaceQueue(ports.clock, (error, namespace) =>
      ports.log.error('a scaling pass failed', { entity: namespace, error: String(error) }),
    );
  }

  /** Begins what is due; returns at once. @param signal the same during one term of leadership */
  round(watched: readonly WatchedPolicy[], signal: AbortSignal): void {
    const { clock, state, shard } = this.#ports;
    if (clock.monoMs() < this.#pollAtMs) return;
    this.#pollAtMs = clock.monoMs() + POLL_MS;
    if (shard !== undefined) this.#follow(shard.namespaces());
    if (signal !== this.#term || clock.monoMs() - this.#searchedAllMs >= SEARCH_MS)
      this.#planSearch();
    if (clock.monoMs() >= this.#searchAtMs) this.#searching = this.#search();
    this.#term = signal;
    const claims = claimsOf(watched);
    for (const [namespace, { isClean }] of this.#namespaces) {
      if (isClean && !claims.has(namespace) && state.holds(namespace).length === 0)
        this.#namespaces.delete(namespace);
    }
    for (const namespace of claims.keys()) this.#include(namespace);
    for (const { metadata } of state.holds()) this.#include(metadata.namespace);
    this.#publish(claims);
    if (this.#namespaces.size === 0) return;
    const round = {
      troubled: affectedWorkloadsIn(state),
      invalidPolicyUids: new Set(state.invalidPolicies().map(({ metadata }) => metadata.uid)),
    };
    void this.#queue.serve({
      items: [...this.#namespaces].flatMap(([namespace, scaling]) =>
        scaling.turns(claims.get(namespace) ?? NO_CLAIMS, round).map((run) => ({ namespace, run })),
      ),
      namespaceOf: ({ namespace }) => namespace,
      work: ({ run }) => run(),
      signal,
    });
  }

  /** Resolves when nothing is under way. */
  async idle(): Promise<void> {
    await this.#searching;
    await this.#queue.idle();
  }

  /** Returns the scaling status of the workloads of a policy. */
  of(policyUid: string): readonly ScaledWorkload[] {
    return this.#byPolicy.get(policyUid) ?? [];
  }

  /** Searches the namespaces that have come to the shard. What it holds in those that left is for their next owner. */
  #follow(owned: ReadonlySet<string>): void {
    for (const namespace of this.#namespaces.keys())
      if (!owned.has(namespace)) this.#namespaces.delete(namespace);
    if (owned === this.#owned) return;
    for (const scope of this.#unsearched)
      if (!owned.has(scope.namespace ?? '')) this.#unsearched.delete(scope);
    for (const namespace of owned)
      if (!this.#owned.has(namespace)) this.#unsearched.add({ namespace });
    this.#owned = owned;
    this.#searchAtMs = Number.NEGATIVE_INFINITY;
  }

  #planSearch(): void {
    const { clock, shard } = this.#ports;
    const names = [...(shard?.namespaces() ?? this.#options.watchNamespaces ?? [])];
    this.#unsearched = new Set<Scope>(
      shard === undefined && names.length === 0 ? [{}] : names.map((namespace) => ({ namespace })),
    );
    this.#searchedAllMs = clock.monoMs();
    this.#searchAtMs = Number.NEGATIVE_INFINITY;
  }

  #include(namespace: string): void {
    if (this.#namespaces.has(namespace)) return;
    this.#namespaces.set(namespace, new NamespaceScaling(this.#ports, this.#options, namespace));
  }

  /** If a policy and its ReplicaHold were deleted while there was no leader, only the autoscaler shows the floor. */
  async #search(): Promise<void> {
    const { clock, log } = this.#ports;
    this.#searchAtMs = Number.POSITIVE_INFINITY;
    const search = async (scope: Scope): Promise<void> => {
      const found = await readScalers(this.#ports, scope);
      if (found.kind === 'unknown') {
        this.#searchAtMs = clock.monoMs() + SEARCH_RETRY_MS;
        log.warn('cannot search autoscalers for leftover floors', { detail: found.missing });
        return;
      }
      this.#unsearched.delete(scope);
      for (const { raw } of found.value.filter(needsRelease))
        this.#include(textAt(raw, 'metadata', 'namespace'));
    };
    await Promise.all([...this.#unsearched].map(search));
  }

  #publish(claims: ReadonlyMap<string, ScalingClaims>): void {
    const rows: (ScaledWorkload & { readonly policy: HealingPolicy })[] = [];
    for (const [namespace, scaling] of this.#namespaces) {
      for (const claim of claims.get(namespace)?.values() ?? []) {
        const status = scaling.statusOf(claim);
        if (status !== null) rows.push({ policy: claim.policy, target: claim.target, status });
      }
    }
    if (rows.length + this.#byPolicy.size === 0) return;
    this.#byPolicy = Map.groupBy(rows, ({ policy }) => policy.metadata.uid);
    this.#ports.observer?.scaling?.(
      rows.flatMap(
        ({ policy, target: { namespace, kind, name: workload }, status: { wanted, mode } }) =>
          wanted === undefined || mode === undefined
            ? []
            : [{ namespace, kind, workload, policy: policy.metadata.name, mode, wanted }],
      ),
    );
  }
}
