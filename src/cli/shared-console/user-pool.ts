// SPDX-License-Identifier: Apache-2.0
/** Gives each user readings of their own, and bounds what one user and all together can make the console hold. */
import { createHash } from 'node:crypto';
import type { MonoMs } from '../../base/domain/runtime/clock.ts';
import type { Backend } from '../../console/server.ts';
import type { Identity } from '../../console/shared/identity.ts';
import { LoginFailure } from '../../console/shared/login-failure.ts';
import type { Users } from '../../console/shared/server.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import type { Endpoint } from '../../kubernetes/client/transport/credentials.ts';
import { whoAmI } from '../cluster.ts';
import { userEndpoint } from './user-endpoint.ts';
import { IDLE_MS } from './user-lists.ts';
import { type Common, clusterAt, UserReading } from './user-reading.ts';

const MIB = 2 ** 20;
const ADMIT_LIMITS = { deadlineMs: 5_000, retries: 0 } as const;

/** A reading has at most one watch for each of ten kinds. Bytes are those of JSON; parsed objects take several times as many. */
export const POOL_LIMITS = {
  readings: { user: 4, total: 128 },
  bytes: { user: 16 * MIB, total: 40 * MIB },
};

interface Entry {
  readonly subject: string;
  /** Two logins of one user may differ in their groups, so they share nothing either. */
  readonly digest: string;
  readonly scope: string | null;
  readonly reading: UserReading;
  changes: number;
  usedMs: MonoMs;
  requests: number;
  /** It takes no new requests, and is closed after its last. */
  isRetired: boolean;
}

const digestOf = (identity: Identity): string =>
  createHash('sha256').update(JSON.stringify(identity)).digest('base64');

const bytesOf = (entries: readonly Entry[]): number =>
  entries.reduce((sum, { reading }) => sum + reading.lists.bytes, 0);

const largest = <T>(all: readonly T[], weigh: (each: T) => number): T | undefined =>
  all.reduce<T | undefined>((a, b) => (a === undefined || weigh(b) > weigh(a) ? b : a), undefined);

const refusalText = (identity: Identity, { code }: ApiError): string => {
  if ('idToken' in identity)
    return 'The API server rejected your ID token. Ask the administrator of the console to check that it trusts this issuer and client ID, and that your account has the claims that it requires.';
  return code === 401
    ? "The API server rejected the console's own token. Tell the administrator of the console."
    : `The console may not act as ${identity.user}. Ask its administrator to add you to the users that it may impersonate.`;
};

export class UserPool implements Users {
  readonly #own: Endpoint;
  readonly #common: Common;
  readonly #limits: typeof POOL_LIMITS;
  #entries: readonly Entry[] = [];

  /** @param own the console's API server. No request is sent with its credentials alone. */
  constructor(own: Endpoint, common: Common, limits = POOL_LIMITS) {
    this.#own = own;
    this.#common = common;
    this.#limits = limits;
  }

  async admit(identity: Identity): Promise<string | null> {
    const cluster = clusterAt(userEndpoint(this.#own, identity), this.#common);
    try {
      return await whoAmI(cluster, ADMIT_LIMITS);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      // This check only explains a refusal early. Each later request is authorized anyway.
      if (error.code !== 401 && error.code !== 403) return null;
      throw new LoginFailure('NotAccepted', refusalText(identity, error), error.message);
    } finally {
      await cluster.transport.close();
    }
  }

  async serve(
    identity: Identity,
    scope: string | null,
    use: (backend: Backend) => Promise<void>,
  ): Promise<void> {
    const entry =
      this.#of(identity).find((each) => each.scope === scope && !each.isRetired) ??
      this.#add(identity, scope);
    entry.requests += 1;
    entry.usedMs = this.#common.clock.monoMs();
    try {
      await use(entry.reading.backend);
    } finally {
      entry.requests -= 1;
      if (entry.isRetired) this.#retire(entry);
    }
  }

  forgetReads(identity: Identity): void {
    for (const { reading } of this.#of(identity)) reading.recent.clear();
  }

  revision(identity: Identity): number {
    return this.#of(identity).reduce((sum, { changes }) => sum + changes, 0);
  }

  /** Frees what has not been used for a while. Call it every few seconds. */
  sweep(): void {
    for (const entry of this.#entries) {
      entry.reading.lists.sweep();
      entry.reading.recent.sweep();
      if (this.#common.clock.monoMs() - entry.usedMs >= IDLE_MS) this.#retire(entry);
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#entries.map(({ reading }) => reading.close()));
    this.#entries = [];
  }

  #of(identity: Identity): readonly Entry[] {
    const digest = digestOf(identity);
    return this.#entries.filter((each) => each.digest === digest);
  }

  #add(identity: Identity, scope: string | null): Entry {
    const { subject } = identity;
    const crowd = this.#crowd(
      subject,
      this.#entries.filter(({ isRetired }) => !isRetired),
      // With the new one.
      (entries) => entries.length + 1,
      this.#limits.readings,
    );
    const oldest = largest(crowd, ({ usedMs }) => -usedMs);
    if (oldest !== undefined) this.#retire(oldest);
    const reading = new UserReading(this.#common, userEndpoint(this.#own, identity), scope, {
      onChange: () => {
        entry.changes += 1;
      },
      onGrowth: () => this.#shed(subject),
    });
    const counts = { changes: 0, usedMs: 0, requests: 0, isRetired: false };
    const entry: Entry = { subject, digest: digestOf(identity), scope, reading, ...counts };
    this.#entries = [...this.#entries, entry];
    return entry;
  }

  /** The entries of the user who must give something up: this one if over their own limit, else whoever has the most. */
  #crowd(
    subject: string,
    entries: readonly Entry[],
    weigh: (entries: readonly Entry[]) => number,
    limit: { readonly user: number; readonly total: number },
  ): readonly Entry[] {
    const own = entries.filter((each) => each.subject === subject);
    if (weigh(own) > limit.user) return own;
    if (weigh(entries) <= limit.total) return [];
    return largest([...Map.groupBy(entries, (each) => each.subject).values()], weigh) ?? [];
  }

  #shed(subject: string): void {
    for (;;) {
      const crowd = this.#crowd(subject, this.#entries, bytesOf, this.#limits.bytes);
      // What a user has left behind, such as the reading of a token that was renewed, goes before what they look at.
      const usedMs = Math.max(...crowd.map((each) => each.usedMs));
      const left = crowd.find((each) => each.requests === 0 && each.usedMs < usedMs);
      const heaviest = largest(crowd, (each) => bytesOf([each]));
      if (heaviest === undefined) return;
      if (left === undefined) heaviest.reading.lists.shedLargest();
      else this.#retire(left);
    }
  }

  #retire(entry: Entry): void {
    entry.isRetired = true;
    entry.reading.lists.stopWatching();
    if (entry.requests > 0) return;
    this.#entries = this.#entries.filter((each) => each !== entry);
    void entry.reading.close();
  }
}
