// SPDX-License-Identifier: Apache-2.0
/**
 * Asks the API server whether a caller may list Incidents, in a SelfSubjectAccessReview that is sent with the caller's
 * own headers. So the operator needs no permission, and the API server itself checks the token and any impersonation.
 *
 * Reviews do not use the operator's API client. Unknown credentials have a small budget, which addresses share, so a
 * flood of them delays neither the operator nor those who are logged in.
 */
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { GROUP } from '../../api/scalars.ts';
import { setNewest } from '../../base/domain/runtime/bounded-cache.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import { ReadCache } from '../../base/domain/runtime/read-cache.ts';
import type { Credentials } from '../../kubernetes/client/transport/credentials.ts';
import type { DelegatedClient } from '../../kubernetes/client/transport/delegated-client.ts';
import { RateLimiter } from '../../kubernetes/client/transport/rate-limit.ts';
import { RequestSlots } from '../../kubernetes/client/transport/request-slots.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';

const PATH = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews';
/** A permission that is taken away still counts for this long. */
const REVIEW_MS = 10_000;
/** A search leaves out a namespace for this long after it was denied. */
const SEARCH_MS = 120_000;
const MAX = { callers: 2_048, reviews: 20_000, searched: 50_000, strangersOfAddress: 64 } as const;
/** The reserve is for writes, and not used here. */
const RATES = {
  known: { qps: 301, burst: 300, reservedQps: 1 },
  unknown: { qps: 21, burst: 40, reservedQps: 1 },
} as const;

/** Why a request gets no data, with its HTTP status. */
export class Refusal extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

interface Access {
  readonly verb: string;
  readonly group: string;
  readonly resource: string;
  /** Empty: all. */
  readonly namespace: string;
  readonly name?: string;
}

const listingIn = (namespace: string): Access => ({
  verb: 'list',
  group: GROUP,
  resource: 'incidents',
  namespace,
});

/** Somebody whom the API server has authenticated. The methods throw a {@link Refusal} when a review has no result. */
export interface Caller {
  /** The same for the same credentials. */
  readonly id: string;
  readonly mayReadAll: boolean;
  mayRead(namespace: string): Promise<boolean>;
  mayGet(object: Required<Omit<Access, 'verb'>>): Promise<boolean>;
  /** Those of the namespaces that the caller may read. */
  among(namespaces: readonly string[]): Promise<readonly string[]>;
}

/** Who sent a request. */
interface Sender {
  readonly headers: Credentials['headers'];
  /** A digest of the headers; tokens are not kept. */
  readonly id: string;
  readonly signal: AbortSignal;
}

/** What is needed of a request. `headersDistinct` keeps a group whose name has a comma in one piece. */
type Request = Pick<IncomingMessage, 'headersDistinct'> & {
  readonly socket: { readonly remoteAddress?: string | undefined };
};

const senderOf = ({ headersDistinct }: Request, signal: AbortSignal): Sender => {
  const [token = '', ...more] = headersDistinct['authorization'] ?? [];
  if (more.length > 0 || !/^Bearer [!-~]+$/i.test(token))
    throw new Refusal(401, 'send one token of the API server, as `Authorization: Bearer TOKEN`');
  const entries = Object.entries(headersDistinct)
    .filter(([name]) => name === 'authorization' || name.startsWith('impersonate-'))
    .map(([name, values = []]) => [name, values] as const);
  const id = createHash('sha256').update(JSON.stringify(entries)).digest('base64');
  return { headers: Object.fromEntries(entries), id, signal };
};

const busy = (): Refusal =>
  new Refusal(429, 'too many permissions are being checked; try again in a moment');

export class AccessReviews {
  readonly #client: Pick<DelegatedClient, 'send'>;
  readonly #limiters: Readonly<Record<keyof typeof RATES, RateLimiter>>;
  readonly #slots = new RequestSlots();
  /** Credentials that the API server accepted when it last saw them. */
  readonly #known = new Map<string, true>();
  /** Requests with unknown credentials that are under way, by address. */
  readonly #strangers = new Map<string, number>();
  /** Apart from `#reviews`, so that refused credentials displace nothing. */
  readonly #firstReviews: ReadCache<boolean>;
  readonly #reviews: ReadCache<boolean>;
  readonly #searched: ReadCache<boolean>;

  constructor(client: Pick<DelegatedClient, 'send'>, clock: Clock) {
    this.#client = client;
    this.#limiters = {
      known: new RateLimiter(clock, RATES.known),
      unknown: new RateLimiter(clock, RATES.unknown),
    };
    this.#firstReviews = new ReadCache(clock, MAX.callers);
    this.#reviews = new ReadCache(clock, MAX.reviews);
    this.#searched = new ReadCache(clock, MAX.searched);
  }

  /** @param signal the deadline of all reviews for this request @throws Refusal */
  async authenticate(request: Request, signal: AbortSignal): Promise<Caller> {
    const sender = senderOf(request, signal);
    const mayReadAll = this.#known.has(sender.id)
      ? await this.#review(sender, '')
      : await this.#firstReview(sender, request.socket.remoteAddress ?? '');
    const mayRead = async (namespace: string) => mayReadAll || this.#review(sender, namespace);
    const isFound = async (namespace: string): Promise<boolean> =>
      (await this.#searched.get(`${sender.id} ${namespace}`, SEARCH_MS, () =>
        mayRead(namespace),
      )) && mayRead(namespace);
    return {
      id: sender.id,
      mayReadAll,
      mayRead,
      mayGet: (object) => this.#send(sender, { ...object, verb: 'get' }, 'known', sender.id),
      among: async (namespaces) => {
        if (mayReadAll) return namespaces;
        const found = await Promise.all(namespaces.map(isFound));
        return namespaces.filter((_, index) => found[index]);
      },
    };
  }

  async #firstReview(sender: Sender, address: string): Promise<boolean> {
    const count = (change: number): number => {
      const now = (this.#strangers.get(address) ?? 0) + change;
      if (now === 0) this.#strangers.delete(address);
      else this.#strangers.set(address, now);
      return now;
    };
    try {
      if (count(1) > MAX.strangersOfAddress) throw busy();
      // For no time: requests that arrive together share it, and `#reviews` keeps the result.
      const isAllowed = await this.#firstReviews.get(sender.id, 0, () =>
        this.#send(sender, listingIn(''), 'unknown', address),
      );
      setNewest(this.#known, sender.id, true, MAX.callers);
      return await this.#reviews.get(`${sender.id} `, REVIEW_MS, async () => isAllowed);
    } finally {
      count(-1);
    }
  }

  /** @param namespace empty: all */
  #review(sender: Sender, namespace: string): Promise<boolean> {
    return this.#reviews.get(`${sender.id} ${namespace}`, REVIEW_MS, () =>
      this.#send(sender, listingIn(namespace), 'known', sender.id),
    );
  }

  /** Each group queues by itself first, so the groups take turns in their lane. */
  #send(sender: Sender, access: Access, lane: keyof typeof RATES, group: string) {
    const { signal } = sender;
    return this.#slots.run(`${lane} ${group}`, signal, () =>
      this.#slots.run(lane, signal, async () => {
        if (!signal.aborted) await this.#limiters[lane].take('normal', signal);
        if (signal.aborted) throw busy();
        return this.#ask(sender, access);
      }),
    );
  }

  async #ask({ headers, id, signal }: Sender, resourceAttributes: Access): Promise<boolean> {
    const body = { spec: { resourceAttributes } };
    let status = 0;
    try {
      const response = await this.#client.send({
        method: 'POST',
        path: PATH,
        headers,
        body,
        signal,
      });
      status = response.status;
      const allowed = at(JSON.parse(response.text), 'status', 'allowed');
      if (status < 300 && typeof allowed === 'boolean') return allowed;
    } catch {
      // Refused below, like any other response that is no review.
    }
    if (status === 401 || status === 403) this.#known.delete(id);
    if (status === 401) throw new Refusal(401, 'the API server does not accept the token');
    if (status === 403)
      throw new Refusal(403, 'the API server does not let the token act as this user and groups');
    const why = status === 0 ? 'does not respond' : `returned ${status}`;
    throw new Refusal(503, `your permissions cannot be checked: the API server ${why}`);
  }
}
