// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { ExceededShare, SharedTable } from '../../base/domain/telemetry/shares.ts';
import type { PodDirectory } from './pod-directory.ts';
import type { Quota } from './quota.ts';

/** Load comes in bursts, and each change of a condition is a write to every policy of a namespace. */
const REPORTED_MS = 300_000;

/** Remembers which namespaces have lately exceeded their share of a table, for the statuses of their policies. */
export class ExceededShares {
  readonly #pods: PodDirectory;
  readonly #watched: (readonly [SharedTable, Pick<Quota, 'exceeded'>])[] = [];
  readonly #found = new Map<string, ExceededShare & { readonly atMs: UnixMs }>();

  constructor(pods: PodDirectory) {
    this.#pods = pods;
  }

  watch(table: SharedTable, ...quotas: readonly Pick<Quota, 'exceeded'>[]): void {
    for (const quota of quotas) this.#watched.push([table, quota]);
  }

  /** @param tenant the name of one. Senders can claim any namespace, so only those with pods are kept. */
  note(table: SharedTable, tenant: string, atMs: UnixMs): void {
    for (const namespace of tenant.split(','))
      if (this.#pods.hasPodsIn(namespace))
        this.#found.set(`${namespace} ${table}`, { namespace, table, atMs });
  }

  /** To be called about once a second. */
  collect(nowMs: UnixMs): void {
    for (const [table, quota] of this.#watched)
      for (const tenant of quota.exceeded()) this.note(table, tenant, nowMs);
  }

  /** In a stable order. */
  all(nowMs: UnixMs): readonly ExceededShare[] {
    for (const [key, { atMs }] of this.#found)
      if (Math.abs(nowMs - atMs) >= REPORTED_MS) this.#found.delete(key);
    return [...this.#found]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([, { namespace, table }]) => ({ namespace, table }));
  }
}
