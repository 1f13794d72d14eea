// SPDX-License-Identifier: Apache-2.0
import type { ClusterPolicyStatus } from '../../api/cluster-healing-policy.ts';
import type { HealingPolicyStatus } from '../../api/healing-policy.ts';
import type { ObjectMeta } from '../../api/scalars.ts';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import {
  isSameStatus,
  policyResource,
  withoutNumbers,
  writeStatus,
} from '../../kubernetes/client/write-status.ts';
import type { StatusPorts } from './ports.ts';

/** A status whose wording has changed is written at most this often: a user may be watching it. */
const WORDING_INTERVAL_MS = 10_000;
/** A status that differs only in counters is written at most this often, to limit writes to etcd. */
const COUNTER_INTERVAL_MS = 30_000;
/** The same for a status that differs only in the numbers in its messages, which change constantly. */
const NUMBERS_INTERVAL_MS = 300_000;
/** The delay for changes that the cheap comparison misses, such as a conflicting policy. */
const REFRESH_MS = 60_000;
/** A status with actions or a storm changes with time alone: budgets refill and breakers close. */
const AGEING_MS = 15_000;

/** The status of a policy of either kind. */
type Status = HealingPolicyStatus & Pick<ClusterPolicyStatus, 'namespaces' | 'storms' | 'shards'>;

/** The status without the numbers in the messages of its triggers. */
const withoutMessageNumbers = (status: Status | undefined): object => ({
  ...status,
  shards: status?.shards?.map(withoutMessageNumbers),
  triggers: status?.triggers?.map((each) => ({
    ...each,
    message: withoutNumbers(each.message ?? ''),
  })),
});

/** The fields that users wait for or that must be persisted. Changes to them are written immediately. */
const urgentPart = (status: Status | undefined): object => ({
  shards: status?.shards?.map(urgentPart),
  observedGeneration: status?.observedGeneration,
  effectiveMode: status?.effectiveMode,
  namespaces: status?.namespaces,
  storm: status?.storm,
  storms: status?.storms,
  breaker: status?.breaker?.state,
  lastAction: status?.lastAction,
  conditions: status?.conditions?.map(({ type, status: value, reason }) => [type, value, reason]),
  triggers: status?.triggers?.map(({ name, state }) => [name, state]),
});

/** The messages of a status, without their numbers. */
const wordingOf = (status: Status | undefined) =>
  [status, ...(status?.shards ?? [])]
    .flatMap((each) => [...(each?.conditions ?? []), ...(each?.triggers ?? [])])
    .map(({ message }) => withoutNumbers(message ?? ''));

/** Returns the time after which a status is recomputed even though no input is known to have changed. */
export const refreshMs = ({ counts, storm, storms }: Status): number => {
  const isAgeing = (counts?.planned ?? 0) > 0 || (storm ?? storms) !== undefined;
  return isAgeing ? AGEING_MS : REFRESH_MS;
};

/** Returns how long a change that is not urgent may be delayed. */
const intervalOf = (before: Status | undefined, now: Status): number => {
  if (!isSameStatus(wordingOf(before), wordingOf(now))) return WORDING_INTERVAL_MS;
  const isOnlyNumbers = isSameStatus(withoutMessageNumbers(before), withoutMessageNumbers(now));
  return isOnlyNumbers ? NUMBERS_INTERVAL_MS : COUNTER_INTERVAL_MS;
};

/** Writes policy statuses, rate-limited by how much the change matters. */
export class PolicyStatusWriter {
  readonly #ports: Pick<StatusPorts, 'clock' | 'cluster'>;
  readonly #writtenAt = new Map<string, MonoMs>();

  constructor(ports: Pick<StatusPorts, 'clock' | 'cluster'>) {
    this.#ports = ports;
  }

  /** Writes a status if a write is due. @returns when to recompute it even if no input changes */
  async write(
    policy: { readonly metadata: ObjectMeta; readonly status?: Status },
    status: Status,
  ): Promise<MonoMs> {
    const { clock, cluster } = this.#ports;
    const nowMs = clock.monoMs();
    const refreshAtMs = nowMs + refreshMs(status);
    if (isSameStatus(policy.status ?? {}, status)) return refreshAtMs;
    const isUrgent = !isSameStatus(urgentPart(policy.status), urgentPart(status));
    const writtenAt = this.#writtenAt.get(policy.metadata.uid) ?? Number.NEGATIVE_INFINITY;
    const writeAtMs = isUrgent ? nowMs : writtenAt + intervalOf(policy.status, status);
    if (nowMs < writeAtMs) return Math.min(refreshAtMs, writeAtMs);
    const reply = await writeStatus(cluster, policyResource(policy), policy, status);
    if (reply.kind !== 'ok') return nowMs;
    this.#writtenAt.set(policy.metadata.uid, nowMs);
    return refreshAtMs;
  }

  /** Forgets the policies that are gone. */
  retain(uids: ReadonlySet<string>): void {
    for (const uid of this.#writtenAt.keys()) if (!uids.has(uid)) this.#writtenAt.delete(uid);
  }
}
