// SPDX-License-Identifier: Apache-2.0

import type { ApiReply, ApiRequest, ClusterPort } from '../../base/domain/cluster/cluster.ts';
import { nextBackoffMs } from '../../base/domain/runtime/backoff.ts';
import type { Clock, MonoMs } from '../../base/domain/runtime/clock.ts';

const BACKOFF = { firstMs: 5_000, maxMs: 60_000 };

interface Refused {
  readonly reply: ApiReply;
  readonly pauseMs: number;
  readonly untilMs: MonoMs;
}

const keyOf = ({ verb, group, resource, subresource, namespace }: ApiRequest): string =>
  [verb, group, resource, subresource ?? '', namespace ?? ''].join(' ');

/**
 * Answers a call that was forbidden a moment ago with the same refusal, without sending it: a missing
 * permission costs one request per kind, namespace and pause, however many objects there are. For
 * the loop's own writes, which are computed again in every round; effects on targets are never held back
 * here. Bounded by the number of kinds and watched namespaces.
 */
export const backOffForbidden = (cluster: ClusterPort, clock: Clock): ClusterPort => {
  const refused = new Map<string, Refused>();
  return {
    send: async (request, signal) => {
      const key = keyOf(request);
      const before = refused.get(key);
      if (before !== undefined && clock.monoMs() < before.untilMs) return before.reply;
      const reply = await cluster.send(request, signal);
      if (reply.kind === 'refused' && reply.status === 403) {
        const pauseMs = nextBackoffMs(BACKOFF, before?.pauseMs);
        refused.set(key, { reply, pauseMs, untilMs: clock.monoMs() + pauseMs });
      } else if (reply.kind === 'ok') refused.delete(key);
      return reply;
    },
  };
};
