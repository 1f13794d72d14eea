// SPDX-License-Identifier: Apache-2.0
import type { Clock } from '../../../base/domain/runtime/clock.ts';
import { isNotFound } from '../api-error.ts';
import { getObject, mergePatch, putNewObject } from '../object-requests.ts';
import { BUILT_IN } from '../resource.ts';
import type { Transport } from '../transport/transport.ts';
import type { LeaseOrigin } from './lease-origin.ts';
import {
  EPOCH_ANNOTATION,
  type LeaseRecord,
  LOST_HOLDER,
  microTime,
  readLease,
} from './lease-record.ts';

/** Which Lease, and for whom. */
export interface LeaseClientOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly namespace: string;
  readonly name: string;
  readonly identity: string;
  readonly leaseMs: number;
  /** Milliseconds that one request may take. */
  readonly deadlineMs: number;
  /** What a Lease gets that is made anew; absent: nothing but its holder. */
  readonly origin?: (() => Promise<LeaseOrigin>) | undefined;
  /** True: there are no other candidates, so nobody else can have held a Lease that is gone. */
  readonly isAlone?: boolean | undefined;
}

/**
 * Reads and writes one Lease. Every write carries uid and resourceVersion of the record that it follows, so
 * that a loser gets 409. These are the only writes that no fence holds back.
 */
export class LeaseClient {
  readonly #options: LeaseClientOptions;

  constructor(options: LeaseClientOptions) {
    this.#options = options;
  }

  /** Reads the Lease by a quorum read; null: there is none. @throws ApiError */
  async read(): Promise<LeaseRecord | null> {
    const { transport, namespace, name } = this.#options;
    try {
      const at = { namespace, name };
      return readLease(await getObject(transport, BUILT_IN.leases, at, this.#sending()));
    } catch (error) {
      if (isNotFound(error)) return null;
      throw error;
    }
  }

  /**
   * Makes a Lease that is gone, held by nobody who renews it: it can be taken when it has expired, or at once by who
   * is alone. Null: somebody was faster. @throws ApiError @throws HomeostatError when there must not be one any more
   */
  async restore(): Promise<LeaseRecord | null> {
    const { transport, namespace, name, origin, isAlone = false } = this.#options;
    const metadata = { ...(await origin?.()), namespace, name };
    const lease = {
      metadata,
      ...(isAlone ? {} : { spec: { ...this.#held(), holderIdentity: LOST_HOLDER } }),
    };
    const made = await putNewObject(transport, BUILT_IN.leases, lease, this.#sending());
    return made && readLease(made);
  }

  /** Takes the Lease over. @throws ApiError 409 when the record changed */
  take(record: LeaseRecord, epoch: number): Promise<LeaseRecord> {
    return this.#patch(record, {
      metadata: { annotations: { [EPOCH_ANNOTATION]: String(epoch) } },
      spec: {
        ...this.#held(),
        acquireTime: this.#now(),
        leaseTransitions: record.transitions + 1,
      },
    });
  }

  /** Renews the Lease. @param withinMs shortens the deadline @throws ApiError 409 when the record changed */
  renew(record: LeaseRecord, withinMs: number): Promise<LeaseRecord> {
    return this.#patch(record, { spec: this.#held() }, withinMs);
  }

  /** Gives the Lease back, free at once for others. @throws ApiError 409 when the record changed */
  release(record: LeaseRecord): Promise<LeaseRecord> {
    const renewTime = this.#now();
    return this.#patch(record, {
      spec: { holderIdentity: null, leaseDurationSeconds: 1, renewTime, acquireTime: renewTime },
    });
  }

  async #patch(
    record: LeaseRecord,
    change: Readonly<{ metadata?: Record<string, unknown>; spec: Record<string, unknown> }>,
    withinMs = Number.POSITIVE_INFINITY,
  ): Promise<LeaseRecord> {
    const { transport, namespace, name } = this.#options;
    const { uid, resourceVersion } = record;
    const target = { type: BUILT_IN.leases, state: { namespace, name, uid, resourceVersion } };
    return readLease(await mergePatch(transport, target, change, this.#sending(withinMs)));
  }

  #sending(withinMs = Number.POSITIVE_INFINITY): { deadlineMs: number; priority: 'lease' } {
    return { deadlineMs: Math.min(this.#options.deadlineMs, withinMs), priority: 'lease' };
  }

  #held(): Record<string, unknown> {
    const { identity, leaseMs } = this.#options;
    return {
      holderIdentity: identity,
      leaseDurationSeconds: leaseMs / 1000,
      renewTime: this.#now(),
    };
  }

  #now(): string {
    return microTime(this.#options.clock.wallMs());
  }
}
