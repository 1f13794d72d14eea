// SPDX-License-Identifier: Apache-2.0
/**
 * Reports the leader, or that there is none, in an Event and in the status of each policy, which would otherwise
 * keep showing what the last leader wrote. Apart from the Lease these are the only writes that need no term: the
 * next leader rewrites every status, and a stale write fails on its resourceVersion.
 */

import type { ClusterHealingPolicy } from '../../api/cluster-healing-policy.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import type { Condition } from '../../api/scalars.ts';
import type { ClusterPort, EventSink } from '../../base/domain/cluster/cluster.ts';
import type { ShardIdentity } from '../../base/domain/cluster/shards.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import { timeText } from '../../base/domain/runtime/clock.ts';
import type { LeaseOrigin } from '../../kubernetes/client/lease/lease-origin.ts';
import type { LongVacancy } from '../../kubernetes/client/lease/vacancy.ts';
import { apiVersionOf, BUILT_IN } from '../../kubernetes/client/resource.ts';
import { isSameStatus, policyResource, writeStatus } from '../../kubernetes/client/write-status.ts';

/** Options of the leadership Events. */
export interface LeaderEventsOptions {
  readonly clock: Clock;
  /** Writes that no term guards. */
  readonly cluster: ClusterPort;
  readonly events: EventSink;
  /** Those that are objects, of either kind. */
  readonly policies: () => readonly (HealingPolicy | ClusterHealingPolicy)[];
  readonly vacancy: () => LongVacancy | null;
  readonly origin: () => Promise<LeaseOrigin>;
  readonly namespace: string;
  readonly leaseName: string;
  readonly shard?: ShardIdentity | undefined;
}

type Regarding = Parameters<EventSink['emit']>[0]['regarding'];

/** Polling interval of the election, in ms. */
const POLL_MS = 2_000;
/** A status that could not be written is tried again after this time, in ms. */
const RETRY_MS = 60_000;

const NO_LEADER = 'NoLeader';

/** Describes a long time without a leader, in one sentence. */
export const noLeaderMessage = ({ why }: LongVacancy): string =>
  `there is no leader, so nothing is healed${why === '' ? '' : `: ${why}`}`;

type WithConditions = { readonly conditions?: readonly Condition[] | undefined };

/** Returns the status of a policy while no replica leads. */
export const withoutLeader = (
  status: WithConditions,
  { message, generation, nowMs }: { message: string; generation: number; nowMs: number },
): WithConditions => {
  const { conditions = [] } = status;
  const before = conditions.find(({ type }) => type === 'Ready');
  if (before?.reason === NO_LEADER && before.message === message) return status;
  const ready: Condition = {
    type: 'Ready',
    status: 'False',
    reason: NO_LEADER,
    message: message.slice(0, 1024),
    observedGeneration: generation,
    lastTransitionTime: before?.status === 'False' ? before.lastTransitionTime : timeText(nowMs),
  };
  return {
    ...status,
    conditions: [ready, ...conditions.filter(({ type }) => type !== 'Ready' && type !== 'Stalled')],
  };
};

/** Of a ClusterHealingPolicy a shard changes only its own entry, and the first shard also the sum. */
const leaderlessStatus = (
  { metadata, status = {} }: HealingPolicy | ClusterHealingPolicy,
  shard: ShardIdentity | undefined,
  change: (part: WithConditions) => WithConditions,
): object => {
  if (shard === undefined || metadata.namespace !== '') return change(status);
  const entries = 'shards' in status ? status.shards : undefined;
  const shards = entries?.map((each) => (each.name === shard.name ? change(each) : each));
  return { ...(shard.name === shard.all[0] ? change(status) : status), shards };
};

/** Emits the Events about leadership, and sets `Ready=False` on policies while there is no leader. */
export class LeaderEvents {
  readonly #options: LeaderEventsOptions;
  readonly #stop = new AbortController();
  #running: Promise<void> = Promise.resolve();
  #lastMessage = '';

  constructor(options: LeaderEventsOptions) {
    this.#options = options;
  }

  /** Starts polling for a missing leader. */
  start(): void {
    this.#running = this.#poll();
  }

  /** Emits the Event for a new term. */
  async leads(identity: string, epoch: number): Promise<void> {
    const note = `${identity} leads, epoch ${epoch}`;
    const regarding = await this.#regarding();
    this.#options.events.emit({
      type: 'Normal',
      reason: 'Leading',
      action: 'Lead',
      note,
      regarding,
    });
  }

  /** Stops polling. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#running;
  }

  async #poll(): Promise<void> {
    const { clock, vacancy } = this.#options;
    const { signal } = this.#stop;
    let statusesAt = Number.NEGATIVE_INFINITY;
    while (!signal.aborted) {
      const long = vacancy();
      if (long === null) this.#lastMessage = '';
      else {
        const sentence = noLeaderMessage(long);
        if (sentence !== this.#lastMessage || clock.monoMs() >= statusesAt + RETRY_MS) {
          if (sentence !== this.#lastMessage) await this.#warn(sentence);
          this.#lastMessage = sentence;
          statusesAt = clock.monoMs();
          await this.#writeStatuses(sentence);
        }
      }
      await clock.sleep(POLL_MS, signal);
    }
  }

  async #warn(note: string): Promise<void> {
    const regarding = await this.#regarding();
    this.#options.events.emit({
      type: 'Warning',
      reason: NO_LEADER,
      action: 'Lead',
      note,
      regarding,
    });
  }

  async #writeStatuses(message: string): Promise<void> {
    const { clock, cluster, policies, vacancy, shard } = this.#options;
    for (const policy of policies()) {
      // A new leader may be writing statuses by now.
      if (this.#stop.signal.aborted || vacancy() === null) return;
      const fields = { message, generation: policy.metadata.generation, nowMs: clock.wallMs() };
      const status = leaderlessStatus(policy, shard, (part) => withoutLeader(part, fields));
      if (isSameStatus(status, policy.status)) continue;
      await writeStatus(cluster, policyResource(policy), policy, status);
    }
  }

  /** The operator's Deployment, where users look first; else the Lease. */
  async #regarding(): Promise<Regarding> {
    const { origin, namespace, leaseName } = this.#options;
    const { ownerReferences = [] } = await origin().catch((): LeaseOrigin => ({}));
    const [owner] = ownerReferences;
    if (owner !== undefined) return { ...owner, namespace };
    const { kind } = BUILT_IN.leases;
    const apiVersion = apiVersionOf(BUILT_IN.leases);
    return { apiVersion, kind, namespace, name: leaseName, uid: '' };
  }
}
