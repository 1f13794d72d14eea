// SPDX-License-Identifier: Apache-2.0
/**
 * Keeps the condition `Verified` of every policy up to date. The condition only informs: no guard reads it.
 *
 * One namespace is checked at a time, the one that has waited longest. After a check it pauses for several times as long
 * as the check took, so a namespace that changes all the time, or is expensive to check, gets a bounded share.
 */
import type { ConditionResult } from '../../api/conditions.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import type { NamespaceSettings } from '../../base/domain/cluster/marks.ts';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import { hashName } from '../../base/domain/runtime/hash-name.ts';
import { stackOf } from '../../base/domain/runtime/tasks.ts';
import type { WatchedPolicy } from '../../kubernetes/cache/targets.ts';
import { healableIn } from '../../kubernetes/cache/targets.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';
import { VERIFIED } from '../verify/condition.ts';
import { objectText } from '../verify/finding.ts';
import type { StatusPorts, Verifier } from './ports.ts';
import {
  listManifests,
  policyManifest,
  readWorkloads,
  UNWATCHED,
  watchedManifests,
} from './verification-input.ts';

/** Objects that are applied together arrive within this time, and are checked together. */
const SETTLE_MS = 5_000;
/** How often the kinds without a watch are listed. With many namespaces it is one namespace a second instead. */
const POLL_MS = 30_000;
const POLL_MS_PER_NAMESPACE = 1_000;
/** Everything is read again after this long: exceptions expire, and Services and claims change unnoticed. */
const REFRESH_MS = 600_000;
/** A namespace gets at most about one part in so many of the checker's time. */
const PAUSE_FACTOR = 5;
/** A check takes a core for seconds. It waits while more actions than this have just begun, but not for ever. */
const STORM = { actions: 5, withinMs: 15_000, mostMs: 120_000 } as const;

type Ports = Pick<StatusPorts, 'state' | 'cluster' | 'clock' | 'log'>;

interface Entry {
  policies: readonly HealingPolicy[];
  /** The versions of the watched objects. */
  watchedKey: string;
  dueAtMs: MonoMs;
  notBeforeMs: MonoMs;
  /** What was checked last. */
  checked: { readonly key: string; readonly atMs: MonoMs } | null;
  /** By the uid and generation of the policy. */
  conditions: ReadonlyMap<string, ConditionResult>;
}

const versionOf = ({ metadata }: Pick<HealingPolicy, 'metadata'>): string =>
  `${metadata.uid} ${metadata.generation}`;

const unknownBecause = (reason: ConditionResult['reason'], message: string): ConditionResult => ({
  type: VERIFIED,
  holds: null,
  reason,
  message,
});

const PENDING = unknownBecause('NotKnownYet', 'the policy has not been checked yet');

export class Verifications {
  readonly #ports: Ports;
  readonly #verifier: Verifier;
  readonly #settings: NamespaceSettings;
  readonly #entries = new Map<string, Entry>();
  #scannedAtMs: MonoMs = Number.NEGATIVE_INFINITY;
  #running: Promise<void> | null = null;

  constructor(
    ports: Ports,
    verifier: Verifier,
    { operatorNamespace, allowedProviderNamespaces }: NamespaceSettings,
  ) {
    this.#ports = ports;
    this.#verifier = verifier;
    this.#settings = { operatorNamespace, allowedProviderNamespaces };
  }

  /** Returns the condition of a policy. Until a new leader has checked it, the stored one stays. */
  conditionFor(policy: HealingPolicy): ConditionResult {
    const { namespace, generation } = policy.metadata;
    const checked = this.#entries.get(namespace)?.conditions.get(versionOf(policy));
    const stored = policy.status?.conditions?.find(({ type }) => type === VERIFIED);
    if (checked !== undefined || stored?.observedGeneration !== generation)
      return checked ?? PENDING;
    const holds = stored.status === 'Unknown' ? null : stored.status === 'True';
    const reason = stored.reason as ConditionResult['reason'];
    return { type: VERIFIED, holds, reason, message: stored.message ?? '' };
  }

  /** Notes what has changed, and starts the checks that are due. It does not wait for them. */
  round(watched: readonly WatchedPolicy[], signal: AbortSignal): void {
    const nowMs = this.#ports.clock.monoMs();
    if (nowMs - this.#scannedAtMs >= SETTLE_MS / 2) {
      this.#scannedAtMs = nowMs;
      this.#scan(watched, nowMs);
    }
    this.#running ??= this.#drain(signal).finally(() => {
      this.#running = null;
    });
  }

  /** Resolves when no check is running. */
  async idle(): Promise<void> {
    await this.#running;
  }

  #scan(watched: readonly WatchedPolicy[], nowMs: MonoMs): void {
    const { state } = this.#ports;
    const byNamespace = Map.groupBy(watched, ({ policy }) => policy.metadata.namespace);
    const invariants = Map.groupBy(state.invariants(), ({ metadata }) => metadata.namespace);
    for (const name of this.#entries.keys()) if (!byNamespace.has(name)) this.#entries.delete(name);
    for (const [name, all] of byNamespace) {
      const policies = all.map(({ policy }) => policy);
      const workloads = all.flatMap(({ targets }) => healableIn(targets));
      const watchedKey = [
        ...[...policies, ...(invariants.get(name) ?? [])].map(versionOf),
        ...new Set(workloads.map(({ ref, generation }) => `${ref.uid} ${generation}`)),
      ].join();
      const entry = this.#entries.get(name) ?? {
        policies,
        watchedKey: '',
        checked: null,
        conditions: new Map(),
        dueAtMs: Number.POSITIVE_INFINITY,
        notBeforeMs: nowMs,
      };
      if (watchedKey !== entry.watchedKey)
        entry.dueAtMs = Math.min(entry.dueAtMs, nowMs + SETTLE_MS);
      this.#entries.set(name, Object.assign(entry, { policies, watchedKey }));
    }
  }

  #next(): readonly [string, Entry] | undefined {
    const startMs = ({ dueAtMs, notBeforeMs }: Entry): MonoMs => Math.max(dueAtMs, notBeforeMs);
    const nowMs = this.#ports.clock.monoMs();
    const due = [...this.#entries].filter(([, entry]) => startMs(entry) <= nowMs);
    const delayMs = due.length > 0 && this.#isStorm() ? STORM.mostMs : 0;
    return due
      .filter(([, entry]) => startMs(entry) + delayMs <= nowMs)
      .toSorted(([, a], [, b]) => startMs(a) - startMs(b))[0];
  }

  #isStorm(): boolean {
    const { state, clock } = this.#ports;
    const sinceMs = clock.wallMs() - STORM.withinMs;
    const begun = state
      .actions()
      .filter(({ metadata }) => Date.parse(metadata.creationTimestamp) > sinceMs);
    return begun.length > STORM.actions;
  }

  async #drain(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#ports;
    for (let next = this.#next(); next !== undefined && !signal.aborted; next = this.#next()) {
      const [namespace, entry] = next;
      const { policies } = entry;
      const startedAtMs = clock.monoMs();
      entry.dueAtMs = startedAtMs + Math.max(POLL_MS, POLL_MS_PER_NAMESPACE * this.#entries.size);
      const conditionOf = await this.#check(namespace, entry, signal).catch((error: unknown) => {
        if (signal.aborted) return null;
        log.warn('cannot verify the policies', { entity: namespace, error: stackOf(error) });
        const message = `the check ran out of time or memory: run \`kubectl homeostat verify --cluster -n ${namespace}\``;
        return () => unknownBecause('SearchIncomplete', message);
      });
      if (conditionOf !== null)
        entry.conditions = new Map(policies.map((each) => [versionOf(each), conditionOf(each)]));
      entry.notBeforeMs = clock.monoMs() + PAUSE_FACTOR * (clock.monoMs() - startedAtMs);
    }
  }

  /** Returns the condition of each policy; `null` if nothing has changed. */
  async #check(
    namespace: string,
    entry: Entry,
    signal: AbortSignal,
  ): Promise<((policy: HealingPolicy) => ConditionResult) | null> {
    const { state, clock } = this.#ports;
    const { watchedKey, checked } = entry;
    const rules = watchedManifests(state, namespace, entry.policies);
    entry.checked = null;
    const unwatched = await listManifests(this.#ports, namespace, UNWATCHED);
    if (unwatched.kind === 'unknown') return () => unknownBecause('FactMissing', unwatched.missing);
    const specs = unwatched.value.map(({ id, raw }) => [
      id,
      at(raw, 'spec'),
      at(raw, 'metadata', 'annotations'),
    ]);
    const key = hashName('inputs', [JSON.stringify([watchedKey, specs])]);
    if (checked?.key === key && clock.monoMs() - checked.atMs < REFRESH_MS) {
      entry.checked = checked;
      return null;
    }
    const workloads = await readWorkloads(this.#ports, namespace);
    if (workloads.kind === 'unknown') return () => unknownBecause('FactMissing', workloads.missing);
    const manifests = [...rules, ...unwatched.value, ...workloads.value];
    const request = { namespace, manifests, ...this.#settings };
    // A check that fails would fail again with the same input.
    entry.checked = { key, atMs: clock.monoMs() };
    const response = await this.#verifier.check({ ...request, nowMs: clock.wallMs() }, signal);
    return (policy) => response.get(objectText(policyManifest(policy).id)) ?? PENDING;
  }
}
