// SPDX-License-Identifier: Apache-2.0
/** A model of etcd behind a network that can be cut: it elects, starves and notices cuts late, as the real one does. */

import type {
  Answer,
  ChangeOutcome,
  MemberAddress,
  MemberView,
  QuorumAdapter,
} from '../../src/base/domain/evidence/quorum.ts';
import type { Clock } from '../../src/base/domain/runtime/clock.ts';

/** The id of the member with this ordinal. */
export const idOf = (member: number): string => `a${member}`;
const memberAt = ({ host }: MemberAddress): number => Number(host.split('.').at(-1));
const clusterId = 'c1';

/** Members go by their ordinals. Outside 192.0.2.0/24 they answer as the StatefulSet `other`, which has the same cuts. */
export class EtcdGroup {
  readonly members: readonly number[];
  leader = 0;
  term = 2n;
  dead: readonly number[] = [];
  /** Those that neither the operator nor the Collector reaches. */
  hidden: readonly number[] = [];
  learners: readonly number[] = [];
  isStalled = false;
  /** Whether the operator can read `/metrics` on the client port. */
  servesMetrics = (): boolean => true;
  /** The release that each member says it runs. */
  version: (member: number) => string | undefined = () => '3.7.0';
  /** What becomes of a move: `lost` is done without an answer, `dropped` is not done. */
  fate: 'ok' | 'lost' | 'dropped' | 'refused' = 'ok';
  lie: (member: number) => Partial<MemberView> = () => ({});
  onMove: () => void = () => undefined;
  /** Successors that were asked for, and all addresses that were spoken to. */
  readonly moves: number[] = [];
  readonly asked = new Set<string>();
  readonly #cutAtMs = new Map<string, number>();
  /** What each member whose disk hangs believed last. */
  readonly #stalls = new Map<number, Partial<MemberView>>();
  /** The counters of each address, which advance when they are read. */
  readonly #received = new Map<string, ReadonlyMap<string, number>>();
  readonly #clock: Clock;

  constructor(clock: Clock, size: number) {
    this.#clock = clock;
    this.members = Array.from({ length: size }, (_, index) => index);
  }

  /** Cuts some members from others, by default from all others. */
  cut(some: readonly number[], others = this.members.filter((each) => !some.includes(each))): void {
    for (const a of some)
      for (const b of others) this.#cutAtMs.set([a, b].sort().join(), this.#clock.monoMs());
  }

  /** As recorded from real etcd: it keeps its connections, its leader and its term, and receives, but sends only keep-alives. */
  stall(member: number): void {
    this.#stalls.set(member, { leader: idOf(this.leader), term: this.term });
  }

  heal(): void {
    this.#stalls.clear();
    this.#cutAtMs.clear();
  }

  /** What the metrics of a member say; a cut from the first leader shows two seconds before any other. */
  believes(a: number, b: number): boolean {
    return this.#reaches(a, b, a * b === 0 ? 4_000 : 6_000);
  }

  /** Whether messages of `b` arrive at `a`. Two followers have nothing to say to each other. */
  hears(a: number, b: number): boolean {
    return (
      !this.#stalls.has(b) &&
      this.#reaches(a, b) &&
      (a === this.leader || b === this.leader || !this.#follows(b))
    );
  }

  /** Keep-alives that arrive at a member in this second: three in five seconds from each peer that reaches it. */
  beats(member: number): number {
    const second = Math.floor(this.#clock.monoMs() / 1_000);
    return this.members.filter(
      (peer) => peer !== member && this.#reaches(member, peer) && ((second + peer) % 5) % 2 === 0,
    ).length;
  }

  elect(): void {
    const next = this.members.find((each) => this.#hasMajority(each));
    if (!this.#hasMajority(this.leader) && next !== undefined) this.#handTo(next);
  }

  readonly adapter: QuorumAdapter = {
    view: (at, signal) =>
      this.#answer(at, signal, (member) => ({
        clusterId,
        id: idOf(member),
        term: this.term,
        commitIndex: 9n,
        appliedIndex: 9n,
        version: this.version(member),
        ...(this.#follows(member) && { leader: idOf(this.leader) }),
        ...this.#stalls.get(member),
        ...this.lie(member),
      })),
    membership: (at, _, signal) =>
      this.#answer(at, signal, () => ({
        clusterId,
        members: this.members.map((each) => ({
          id: idOf(each),
          name: `${at.host.startsWith('192.') ? 'etcd' : 'other'}-${each}`,
          isLearner: this.learners.includes(each),
        })),
      })),
    proveCommit: (at, signal) =>
      this.#answer(at, signal, (member) =>
        this.#follows(member) && !this.isStalled
          ? { clusterId, by: idOf(member), term: this.term }
          : null,
      ),
    // As etcd 3.7 under dropped packets, it calls every running peer active.
    peerMetrics: async (at, signal) => {
      if (!this.servesMetrics()) return { kind: 'closed', reason: 'refused' };
      return await this.#answer(at, signal, (member) => {
        const peers = this.members.filter((peer) => peer !== member);
        const received = new Map(this.#received.get(at.host));
        for (const peer of peers.filter((each) => this.hears(member, each)))
          received.set(idOf(peer), (received.get(idOf(peer)) ?? 0) + 1);
        received.set('0', (received.get('0') ?? 0) + 4 * this.beats(member));
        this.#received.set(at.host, received);
        return {
          peers: peers.map((peer) => ({
            local: idOf(member),
            remote: idOf(peer),
            isUp: !this.dead.includes(peer),
          })),
          received,
        };
      });
    },
    moveLeader: async (at, to, { leader, term }): Promise<ChangeOutcome> => {
      const successor = this.members.findIndex((each) => idOf(each) === to);
      this.moves.push(successor);
      this.onMove();
      const isRight =
        memberAt(at) === this.leader && leader === idOf(this.leader) && term === this.term;
      await this.#clock.sleep(50);
      if (!isRight || this.fate === 'refused')
        return { kind: 'refused', reason: 'permission denied' };
      if (this.fate !== 'dropped') this.#handTo(successor);
      return this.fate === 'ok' ? { kind: 'ok' } : { kind: 'unknown', reason: 'no answer' };
    },
    close: () => undefined,
  };

  #handTo(member: number): void {
    this.leader = member;
    this.term += 1n;
  }

  #reaches(a: number, b: number, lagMs = 0): boolean {
    const cutAtMs = this.#cutAtMs.get([a, b].sort().join()) ?? Number.POSITIVE_INFINITY;
    return (
      !this.dead.includes(a) && !this.dead.includes(b) && this.#clock.monoMs() < cutAtMs + lagMs
    );
  }

  #talks(a: number, b: number): boolean {
    return this.#reaches(a, b) && !this.#stalls.has(a) && !this.#stalls.has(b);
  }

  #hasMajority(member: number): boolean {
    return (
      2 * this.members.filter((each) => this.#talks(member, each)).length > this.members.length
    );
  }

  #follows(member: number): boolean {
    return this.#hasMajority(this.leader) && this.#talks(member, this.leader);
  }

  async #answer<T>(
    at: MemberAddress,
    signal: AbortSignal,
    say: (member: number) => T | null,
  ): Promise<Answer<T>> {
    const member = memberAt(at);
    this.asked.add(`${at.host}:${at.port} ${at.serverName}`);
    if (this.dead.includes(member)) return { kind: 'closed', reason: 'refused' };
    const value = this.hidden.includes(member) ? null : say(member);
    if (value !== null) return { kind: 'ok', value };
    await this.#clock.sleep(60_000, signal);
    return { kind: 'silent', reason: 'no answer' };
  }
}
