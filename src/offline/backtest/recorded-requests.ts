// SPDX-License-Identifier: Apache-2.0
/** Asks an operator in the past for the requests of a workload, as `analyze` asks a live one. */

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { RecentRequests } from '../../base/domain/messages/traced-requests.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { History } from './history.ts';
import { type Recording, requestsOf } from './recording.ts';
import { Replay } from './replay.ts';

const POLL_MS = 5_000;
/** Observation must begin before a request does, and its spans are exported after it has ended. */
const MARGIN_MS = 30_000;

/** @param period only requests that start in it are given */
export async function* recordedRequests(
  { recording, history }: { readonly recording: Recording; readonly history: History },
  workload: Pick<WorkloadRef, 'namespace' | 'kind' | 'name'>,
  period: { readonly fromMs: UnixMs; readonly toMs: UnixMs },
): AsyncGenerator<RecentRequests> {
  const startMs = Math.max(recording.fromMs, period.fromMs) - MARGIN_MS;
  const replay = new Replay([], history.changes, startMs);
  let nowMs = startMs;
  async function* pollUntil(untilMs: UnixMs): AsyncGenerator<RecentRequests> {
    for (; nowMs <= untilMs; nowMs += POLL_MS) {
      await replay.passUntil(nowMs);
      const { recent } = replay.engine.query({ kind: 'requests', workload, nowMs });
      if (recent === null) continue;
      const requests = recent.requests.filter(
        (each) => each.startMs >= period.fromMs && each.startMs <= period.toMs,
      );
      yield { ...recent, requests };
    }
  }
  for await (const job of requestsOf(recording)) {
    if (job.receivedAtMs > period.toMs + MARGIN_MS) break;
    if (job.receivedAtMs < startMs) continue;
    // A gap in the recording is skipped, once what came before it has been read.
    yield* pollUntil(Math.min(job.receivedAtMs, nowMs + POLL_MS));
    nowMs = Math.max(nowMs, job.receivedAtMs - MARGIN_MS);
    yield* pollUntil(job.receivedAtMs);
    await replay.hear(job);
  }
  yield* pollUntil(nowMs + POLL_MS);
  await replay.finish();
}
