// SPDX-License-Identifier: Apache-2.0
/**
 * Several replicas, one stream. Each request of a sender reaches every replica once:
 *
 *   at the leader        taken in here, acknowledged; then a copy to each peer, best effort
 *   at a standby         relayed to the leader, answered as the leader answers; then taken in here
 *   nobody leads         taken in here and by every peer that is connected, then acknowledged: whoever
 *                        leads next has it
 *   leader not known     refused: the sender keeps it and comes again
 *
 * What a peer forwarded is never forwarded again, so no two replicas can wait for each other.
 *
 * So all replicas hold the same telemetry, and a new leader goes on with every trend: with empty windows
 * it would know nothing for more than an hour. Bodies are forwarded as they came, without decoding.
 *
 * The right to acknowledge ends by itself: the main thread says until when this process leads, and that
 * time is looked at before a request is taken in and again before it is answered. A process that stood
 * still acknowledges nothing when it wakes up.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { MonoMs } from '../../../base/domain/runtime/clock.ts';
import type { ExportJob, ReceiverAnswer } from '../server/port-messages.ts';
import { type Endpoint, listen } from '../server/receiver.ts';
import type { Forward, ReceiverContext } from '../server/receiver-context.ts';
import { type HeldCopy, PeerCopies } from './peer-copies.ts';
import { createPeerCounters, type PeerCounters } from './peer-counters.ts';
import type { PeerKeys } from './peer-keys.ts';
import { DEFAULT_LINK_TIMES, PeerLink, type PeerLinkTimes } from './peer-link.ts';
import {
  type PeerEndpoint,
  type PeerRole,
  type PeerView,
  type StateTimes,
  sharedMonoMs,
} from './peer-messages.ts';
import { PeerServer } from './peer-server.ts';
import type { StateSource } from './peer-state.ts';

const COPIES_IN_FLIGHT = 8;
const COPY_MAX_AGE_MS = 30_000;
/** Share of the budget that copies may take, so that a slow peer never keeps senders out. */
const COPY_SHARE = 1 / 4;
/** Time that copies get to reach the peers when this replica stops. */
const STOP_GRACE_MS = 2_000;
const BUSY_MS = 1_000;
const CONNECTED_POLL_MS = 100;

/** What a group is made of. */
export interface PeerGroupOptions {
  readonly keys: PeerKeys;
  /** Hands a request to the own analysis, by moving its body. */
  readonly local: Forward;
  /** What a new replica gets; by default nothing. */
  readonly state?: StateSource;
  readonly nowMs?: () => MonoMs;
  readonly times?: Partial<PeerLinkTimes>;
}

const unavailable = (message: string): ReceiverAnswer => ({ kind: 'unavailable', message });
const acknowledges = ({ kind }: ReceiverAnswer): boolean =>
  kind === 'accepted' || kind === 'partial';
const nameOf = ({ identity, host, port, key }: PeerEndpoint): string =>
  [identity, host, port, key].join(' ');

export class PeerGroup {
  readonly #options: PeerGroupOptions;
  readonly #nowMs: () => MonoMs;
  readonly #counters = createPeerCounters();
  readonly #links = new Map<string, PeerLink>();
  #context: ReceiverContext | null = null;
  #server: PeerServer | null = null;
  #copies: PeerCopies | null = null;
  #peers: readonly PeerEndpoint[] = [];
  #role: PeerRole = { kind: 'unknown', why: 'the other replicas are not known yet' };

  constructor(options: PeerGroupOptions) {
    this.#options = options;
    this.#nowMs = options.nowMs ?? sharedMonoMs;
  }

  /**
   * Opens the port for the other replicas. Until then, and until there is a view, senders are refused.
   * @returns the port. @throws when it cannot be opened; the message names it and its setting
   */
  async listen(context: ReceiverContext, endpoint: Endpoint): Promise<number> {
    const counters = this.#counters;
    const { keys, state = () => Promise.resolve(null) } = this.#options;
    const server = new PeerServer({ context, keys, counters, state });
    const port = await listen(server, endpoint);
    const { budgetBytes, requests } = context.limits;
    server.admit(this.#peers);
    this.#server = server;
    this.#context = context;
    this.#copies = new PeerCopies({
      limits: {
        bytes: budgetBytes * COPY_SHARE,
        requests: Math.ceil(requests * COPY_SHARE),
        inFlight: COPIES_IN_FLIGHT,
        maxAgeMs: COPY_MAX_AGE_MS,
      },
      counters,
      nowMs: this.#nowMs,
      reserve: (bytes) => context.reserve(bytes),
    });
    return port;
  }

  /** Says who leads and who else is there. */
  setView({ role, peers }: PeerView): void {
    this.#role = role;
    this.#peers = peers;
    this.#server?.admit(peers);
    const wanted = new Map(peers.map((peer) => [nameOf(peer), peer]));
    for (const [name, link] of this.#links) {
      if (wanted.has(name)) continue;
      this.#links.delete(name);
      link.close();
    }
    const { keys, times } = this.#options;
    const options = {
      keys,
      times: { ...DEFAULT_LINK_TIMES, ...times },
      counters: this.#counters,
    };
    for (const [name, peer] of wanted) {
      if (!this.#links.has(name)) this.#links.set(name, new PeerLink(peer, options));
    }
  }

  /** Decides where a request goes; never rejects. */
  readonly forward: Forward = (job) => {
    if (job.forwarded === 'relay') return this.#asLeader(job);
    if (job.forwarded === 'copy') return this.#local(job);
    const role = this.#role;
    switch (role.kind) {
      case 'active':
      case 'nobody':
        return this.#take(job, role);
      case 'standby':
        return this.#relay(job, role.active);
      case 'unknown':
        return this.#refuse(role.why);
    }
  };

  /**
   * Asks the other replicas what they have learned, the leader first, until one sends something. Never rejects.
   * @param connectMs how long to wait for those that are not connected: they let a new replica in once they see its pod
   */
  async fetchState({ connectMs, totalMs }: StateTimes): Promise<Uint8Array | null> {
    const [untilMs, signal] = [this.#nowMs() + connectMs, AbortSignal.timeout(totalMs)];
    const asked = new Set<PeerLink>();
    while (!signal.aborted) {
      const others = [...this.#links.values()].filter((each) => !asked.has(each));
      const role = this.#role;
      const leader = role.kind === 'standby' ? this.#links.get(nameOf(role.active)) : undefined;
      const isPatient = this.#nowMs() < untilMs;
      const wanted =
        leader && !asked.has(leader) && (isPatient || leader.isConnected) ? [leader] : others;
      const link = wanted.find(({ isConnected }) => isConnected);
      if (link === undefined) {
        if (!isPatient || others.length === 0) break;
        await sleep(CONNECTED_POLL_MS);
        continue;
      }
      asked.add(link);
      const state = await link.state(signal);
      if (state !== null) return state;
    }
    return null;
  }

  /** Gives a copy of the counters. */
  counters(): PeerCounters {
    this.#copies?.measure();
    const isActive = this.#role.kind === 'active' && this.#isValid(this.#role);
    return structuredClone({
      ...this.#counters,
      peers: this.#links.size,
      isActive: isActive ? 1 : 0,
    });
  }

  /** Lets copies that wait reach the peers for a short time, and closes everything. */
  async close(): Promise<void> {
    await this.#copies?.close(STOP_GRACE_MS);
    for (const link of this.#links.values()) link.close();
    this.#links.clear();
    await this.#server?.close();
  }

  /** Hands a request to the own analysis; never rejects. */
  #local(job: ExportJob): Promise<ReceiverAnswer> {
    return this.#options.local(job).catch(() => unavailable('the analysis was lost'));
  }

  #isValid({ untilMs }: { readonly untilMs: MonoMs }): boolean {
    return this.#nowMs() < untilMs;
  }

  /** True while this replica may say "accepted" without asking another one. */
  #mayAnswer(): boolean {
    const role = this.#role;
    return (role.kind === 'active' || role.kind === 'nobody') && this.#isValid(role);
  }

  #refuse(why: string): Promise<ReceiverAnswer> {
    this.#counters.refusedUnknownLeader += 1;
    return Promise.resolve(unavailable(why));
  }

  /** Answers for this replica alone, if it still may once the request has been taken in. */
  async #answer(job: ExportJob): Promise<ReceiverAnswer> {
    const answer = await this.#local(job);
    if (!acknowledges(answer) || this.#mayAnswer()) return answer;
    this.#counters.answeredTooLate += 1;
    return unavailable('this replica may no longer be the leader');
  }

  async #take(
    job: ExportJob,
    role: PeerRole & { readonly untilMs: MonoMs },
  ): Promise<ReceiverAnswer> {
    if (!this.#isValid(role)) return this.#refuse('the leader has not been confirmed for too long');
    const links = [...this.#links.values()];
    const copy = this.#hold(job, links);
    // Whoever leads next must have it: without room for a copy nothing can be promised.
    const isAlone = !links.some(({ isConnected }) => isConnected);
    const mustReachPeers = role.kind === 'nobody' && !isAlone;
    if (mustReachPeers && copy === null) return { kind: 'busy', retryAfterMs: BUSY_MS };
    const answer = await this.#answer(job);
    if (!acknowledges(answer)) {
      copy?.discard();
      return answer;
    }
    const reached = copy?.send();
    return mustReachPeers && (await reached) !== true
      ? unavailable('there is no leader, and another replica could not accept the request')
      : answer;
  }

  /** A peer believes that this replica leads; its sender waits for the leader's word. */
  #asLeader(job: ExportJob): Promise<ReceiverAnswer> {
    if (this.#role.kind === 'active' && this.#isValid(this.#role)) return this.#answer(job);
    this.#counters.refusedNotLeading += 1;
    return Promise.resolve(unavailable('this replica is not the leader'));
  }

  async #relay(job: ExportJob, active: PeerEndpoint): Promise<ReceiverAnswer> {
    const link = this.#links.get(nameOf(active));
    if (link === undefined) return this.#refuse('the leader cannot be reached');
    this.#counters.relayed += 1;
    const result = await link.send(job, 'relay');
    const answer =
      result.kind === 'failed'
        ? unavailable(
            result.reason === 'oversized'
              ? 'the sender is authorized for too many namespaces to be relayed'
              : 'the leader did not respond',
          )
        : result;
    this.#counters.relayAnswers[answer.kind] += 1;
    if (!acknowledges(answer)) return answer;
    const others = [...this.#links.values()].filter((each) => each !== link);
    void this.#hold(job, others)?.send();
    this.#takeToo(job);
    return answer;
  }

  #hold(job: ExportJob, links: readonly PeerLink[]): HeldCopy | null {
    return links.length === 0 ? null : (this.#copies?.hold(job, links) ?? null);
  }

  /** Takes in what the leader has accepted; its sender does not wait for that. */
  #takeToo(job: ExportJob): void {
    const reservation = this.#context?.reserve(job.body.byteLength) ?? null;
    if (reservation === null) {
      this.#counters.missed += 1;
      return;
    }
    void this.#local(job).then((answer) => {
      reservation.release();
      if (!acknowledges(answer)) this.#counters.missed += 1;
    });
  }
}
