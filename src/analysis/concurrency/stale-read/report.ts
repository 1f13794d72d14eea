// SPDX-License-Identifier: Apache-2.0
/** Describes a replica that lags. */
import type { ConcurrencyFinding } from '../../../domain/concurrency.ts';
import { counted, latencyText } from '../../../domain/format.ts';
import { interleavingOf } from '../request-order.ts';
import type { EarlyRead } from './early-reads.ts';
import type { Replica } from './replica-lags.ts';

/** What is wrong with one replica: stale reads, a broken bound, or both. */
export interface Lagging {
  readonly replica: Replica;
  /** The address that the workload reads from. */
  readonly server: string;
  readonly lagMs: number;
  /** `null`: the lag is within it. */
  readonly brokenBoundMs: number | null;
  readonly reads: number;
  readonly example: EarlyRead | null;
}

const REMEDIES = [
  'Keep readers off the replica until it has caught up. A restart would only add to its lag.',
  'Find what delays replay: a long query on the replica, slow storage, or recovery_min_apply_delay.',
  'Read from the primary after a write, or commit such writes with synchronous_commit = remote_apply.',
];

/** Returns the finding of a replica. @param podNames by uid */
export const findingOf = (
  { replica, server, lagMs, brokenBoundMs, reads, example }: Lagging,
  isSampled: boolean,
  podNames: ReadonlyMap<string, string>,
): ConcurrencyFinding => {
  const name = replica.pod?.pod.name ?? replica.address;
  const bound =
    brokenBoundMs === null ? '' : `, more than the allowed ${latencyText(brokenBoundMs)}`;
  const lags = `replica ${name}, which is read at ${server}, lags by ${latencyText(lagMs)}${bound}`;
  const certainty = brokenBoundMs === null ? 'Suspected' : 'Proven';
  const finding = { kind: 'StaleRead', subject: name, certainty, remedies: REMEDIES } as const;
  if (example === null) return { ...finding, summary: lags };
  const { write, read, ageMs } = example;
  const table = read.step.form.tables[0];
  return {
    ...finding,
    summary: `${lags}; ${counted(reads, 'read')} came sooner after a write, such as one of ${table} after ${latencyText(ageMs)}`,
    caveat: `Spans carry no values, so stale reads are inferred from the lag.${isSampled ? ' Traces are sampled, so most are not seen.' : ''}`,
    interleaving: interleavingOf(
      [write.request, read.request],
      [
        { lane: 0, step: write.step },
        // The write came first, even if the clock of the reader is behind.
        { lane: 1, step: { ...read.step, startMs: write.at.timeMs + ageMs }, isConflict: true },
      ],
      podNames,
    ),
  };
};
