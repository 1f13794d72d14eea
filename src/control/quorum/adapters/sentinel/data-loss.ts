// SPDX-License-Identifier: Apache-2.0
// A primary that returns without its files empties its replicas within seconds, and the group then looks healthy.
// Only a comparison with the previous primary shows it. Pure.
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { Server } from './answers.ts';
import { historiesOf } from './at-stake.ts';

/** Nothing shows that users have dealt with the loss, so it is reported for a fixed time. */
const REPORT_MS = 15 * 60_000;

export interface DataHistory {
  /** The agreed primary when it was last seen. */
  readonly last?: Server;
  readonly loss?:
    | { readonly message: string; readonly keys: number; readonly untilMs: UnixMs }
    | undefined;
}

/** The others may have expired while the server was down. */
const lastingKeys = ({ keys, expiringKeys }: Server): number => keys - expiringKeys;

const hasLostData = (last: Server, now: Server): boolean => {
  if (now.hasLoadedNothing && now.parent === undefined) return last.keys > 0;
  const isSuccessor = historiesOf(now).includes(last.history);
  return !isSuccessor && 2 * lastingKeys(now) < lastingKeys(last);
};

/** Adds what the agreed primary has just answered. */
export const withPrimary = (
  before: DataHistory,
  pod: string,
  now: Server,
  nowMs: UnixMs,
): DataHistory => {
  if (now.isLoading) return before;
  const { last = now } = before;
  const loss = before.loss && nowMs < before.loss.untilMs ? before.loss : undefined;
  if (last.runId === now.runId) return { last: now, loss };
  // Another process that has the keys was restored from a backup, or never lost them.
  if (loss !== undefined) return { last: now, loss: 2 * now.keys < loss.keys ? loss : undefined };
  if (!hasLostData(last, now)) return { last: now };
  const message = `${pod} started as the primary without the group's data: it had ${now.keys} keys, where there were ${last.keys}`;
  return { last: now, loss: { message, keys: last.keys, untilMs: nowMs + REPORT_MS } };
};
