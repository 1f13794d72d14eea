// SPDX-License-Identifier: Apache-2.0
/** Tracks calls between a group's members pod by pod, because the service graph merges them into one node. */

import type { CalledPod, PeerCall } from '../../base/domain/cluster/group-standing.ts';
import { dropOldest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { SPAN_KIND } from '../../base/domain/telemetry/telemetry.ts';
import { OnDemand } from '../core/on-demand.ts';
import type { Span } from '../core/span.ts';
import { throttle } from '../core/throttle.ts';
import { canonicalHost } from '../graph/host-text.ts';

/** Older calls are ignored, and a member that is not queried for this long is dropped. */
const WINDOW_MS = 15_000;
const SWEEP_MS = 30_000;
const AHEAD_MS = 500;
/** Calls that must have had the same outcome. */
const ATTEMPTS = 3;
/** Kept for each member: the newest calls to each peer, and the newest server spans. */
const [MAX_CALLS, MAX_SERVED] = [64, 1_024];

interface SentCall {
  readonly id: number;
  readonly isFailed: boolean;
  readonly endMs: UnixMs;
}

interface MemberCalls {
  readonly peers: readonly CalledPod[];
  /** By name of the callee. */
  readonly sent: Map<string, readonly SentCall[]>;
  /** Whether each server span answered with an error, by the id of the caller's span. */
  readonly served: Map<number, boolean>;
}

const take = ({ peers, sent, served }: MemberCalls, span: Span): void => {
  if (span.kind === SPAN_KIND.server) {
    dropOldest(served, MAX_SERVED - 1);
    // An abandoned request has failed too, but its caller got no answer.
    served.set(span.parentId, span.hasErrorStatus);
  }
  if (span.kind !== SPAN_KIND.client) return;
  const host = canonicalHost(span.peerAddress || span.peerName);
  const to = peers.find(({ name, ips }) => ips.includes(host) || host.split('.')[0] === name)?.name;
  if (to === undefined) return;
  const call = { id: span.id, isFailed: span.isFailed, endMs: span.endMs };
  sent.set(to, [...(sent.get(to) ?? []), call].slice(-MAX_CALLS));
};

const outcomeOf = (
  calls: readonly SentCall[],
  served: MemberCalls['served'] | undefined,
): PeerCall['fate'] | null => {
  // An error response from the callee still counts as a response.
  const isAnswered = ({ id, isFailed }: SentCall): boolean => !isFailed || served?.get(id) === true;
  if (calls.slice(-ATTEMPTS).filter(isAnswered).length === ATTEMPTS) return 'answered';
  const failed = calls.slice(calls.findLastIndex(isAnswered) + 1);
  if (failed.length < ATTEMPTS) return null;
  // Not all need a server span: those of the newest calls may still be on their way.
  return failed.filter(({ id }) => served?.has(id)).length >= ATTEMPTS ? 'unanswered' : 'lost';
};

/** Records only the spans of pods that were recently queried. */
export class PeerCalls {
  readonly #members = new OnDemand<string, MemberCalls>(WINDOW_MS);
  readonly #isSweepDue = throttle(SWEEP_MS);

  get isActive(): boolean {
    return this.#members.size > 0;
  }

  takeSpan(span: Span): void {
    const member = this.#members.peek(span.sender.podUid ?? '');
    if (member && !span.sender.claim.isUnattributed) take(member, span);
  }

  /** The outcome for each direction with enough recent calls. */
  among(pods: readonly CalledPod[], nowMs: UnixMs): readonly PeerCall[] {
    return pods.flatMap(({ podUid, name: from }) => {
      const peers = pods.filter(({ name }) => name !== from);
      const member: MemberCalls = {
        sent: new Map(),
        served: new Map(),
        ...this.#members.peek(podUid),
        peers,
      };
      this.#members.set(podUid, nowMs, member);
      return peers.flatMap(({ name: to, podUid: callee }) => {
        const calls = (member.sent.get(to) ?? []).filter(
          ({ endMs }) => endMs > nowMs - WINDOW_MS && endMs < nowMs + AHEAD_MS,
        );
        const fate = outcomeOf(calls, this.#members.peek(callee)?.served);
        return fate === null
          ? []
          : { from, to, fate, timeMs: Math.max(...calls.map(({ endMs }) => endMs)) };
      });
    });
  }

  expire(nowMs: UnixMs): void {
    if (this.#isSweepDue(nowMs)) this.#members.expire(nowMs);
  }
}
