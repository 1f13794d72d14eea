// SPDX-License-Identifier: Apache-2.0
/**
 * A model of a primary with replicas, which takes one write a second. As with the real programs, both ends claim a
 * connection for a minute into a partition, and a handover to a replica that is behind succeeds and loses writes.
 */

import type { ChangeOutcome } from '../../src/base/domain/evidence/quorum.ts';
import type { Clock } from '../../src/base/domain/runtime/clock.ts';
import type {
  Diagnosis,
  ReplicatedGroup,
  ReplicationAdapter,
} from '../../src/control/quorum/adapters/replication.ts';
import type {
  Handover,
  MemberReport,
  ReplicationProbe,
} from '../../src/theory/replication/probe.ts';
import { DB, type ReplicatedOptions, ReplicatedWorld } from './replicated-world.ts';

const CLAIM_MS = 60_000;
const OK: ChangeOutcome = { kind: 'ok' };

export interface ModelMember {
  role: 'primary' | 'replica';
  position: bigint;
  runs: number;
  answer: MemberReport['answer'];
  isFenced: boolean;
  /** Since when nothing reaches it from the primary. */
  cutMs?: number | undefined;
  /** It has closed its connection, and only this makes it open another. */
  needs?: 'reload' | 'restart' | 'copy' | undefined;
  /** Overrides what it reports. */
  reports?: Partial<MemberReport> | undefined;
}

const ordinalOf = (pod: string): number => Number(pod.split('-').at(-1));

/** Members go by their ordinals. Every group of a world is answered from this one state. */
export class ModelDatabase implements ReplicationAdapter {
  readonly members: readonly ModelMember[];
  /** The agreed primary; `null`: there is none. */
  primary: number | null = 0;
  term = 1n;
  synchronous: number | undefined;
  handover: Handover;
  isIdle = false;
  /** Overrides what a probe says of the whole group. */
  reports: Partial<ReplicationProbe> = {};
  /** Overrides what the members of any other group than `db` report. */
  otherReports: Partial<MemberReport> = {};
  /** `lost`: a change is made without an answer. `dropped`: it is not made. */
  fate: 'ok' | 'lost' | 'dropped' | 'refused' = 'ok';
  /** Each change that was requested, such as `fence db-0`. */
  readonly calls: string[] = [];
  onCall: (call: string) => void = () => undefined;
  /** Acknowledged writes that a handover discarded. */
  lostByHandover = 0n;
  /** Writes that a previous primary acknowledged. */
  doomedWrites = 0;
  readonly #clock: Clock;
  readonly #hasWatchers: boolean;

  constructor(clock: Clock, { system, size = 3 }: ReplicatedOptions) {
    this.#clock = clock;
    this.#hasWatchers = system === 'sentinel';
    this.handover = this.#hasWatchers
      ? { safety: 'lossless', successor: 'chosen' }
      : { safety: 'risky', successor: 'named' };
    this.members = Array.from({ length: size }, (_, index) => ({
      role: index === 0 ? 'primary' : 'replica',
      position: 0n,
      runs: 0,
      answer: 'ok',
      isFenced: false,
    }));
  }

  member(ordinal: number): ModelMember {
    return this.members[ordinal] as ModelMember;
  }

  /** Cuts members from the primary. */
  cut(...ordinals: readonly number[]): void {
    for (const each of ordinals) this.member(each).cutMs ??= this.#clock.monoMs();
  }

  /** The primary is cut from the others, which replace it. */
  split(successor: number): void {
    const previous = this.primary ?? 0;
    this.#promote(successor);
    Object.assign(this.member(previous), { role: 'primary', cutMs: Number.NEGATIVE_INFINITY });
  }

  /** Ends all partitions, and with them a second primary. */
  heal(): void {
    for (const [index, member] of this.members.entries())
      Object.assign(member, {
        cutMs: undefined,
        role: index === this.primary ? 'primary' : 'replica',
      });
  }

  /** One second of writing and replicating. */
  tick(): void {
    if (this.primary === null) return;
    const primary = this.member(this.primary);
    if (!this.isIdle && !primary.isFenced) primary.position += 1n;
    for (const member of this.members.filter((each) => each !== primary)) {
      if (member.role === 'primary') this.doomedWrites += Number(!member.isFenced);
      else if (member.cutMs === undefined && !member.needs) member.position = primary.position;
    }
  }

  observe({ pods, name: group }: ReplicatedGroup): Promise<ReplicationProbe> {
    const name = pods.find((pod) => ordinalOf(pod.name) === this.primary)?.name;
    const names = pods.map((pod) => pod.name);
    return Promise.resolve({
      members: names.map((pod) => ({
        ...this.#report(pod, names),
        ...this.member(ordinalOf(pod)).reports,
        ...(group !== DB.name && this.otherReports),
      })),
      authority: name === undefined ? { kind: 'vacant' } : { kind: 'named', name, term: this.term },
      minReady: 2,
      handover: this.handover,
      risks: [],
      ...this.reports,
    });
  }

  moveLeader(_: ReplicatedGroup, { from, to }: { readonly from: string; readonly to: string }) {
    return this.#change('moveLeader', to, (successor) => {
      const previous = this.member(ordinalOf(from));
      if (successor.cutMs !== undefined || successor.needs)
        this.lostByHandover += previous.position - successor.position;
      this.#promote(ordinalOf(to));
      this.heal();
    });
  }

  readonly reload = (_: ReplicatedGroup, pod: string) =>
    this.#change('reload', pod, (member) => {
      if (member.needs === 'reload') member.needs = undefined;
    });

  readonly restart = (_: ReplicatedGroup, pod: string) =>
    this.#change('restart', pod, (member) => {
      member.runs += 1;
      if (member.needs !== 'copy') member.needs = undefined;
    });

  readonly fence = (_: ReplicatedGroup, pod: string) =>
    this.#change('fence', pod, (member) => Object.assign(member, { isFenced: true }));

  readonly disconnect = (_: ReplicatedGroup, pod: string) =>
    this.#change('disconnect', pod, () => undefined);

  readonly unfence = (_: ReplicatedGroup, pod: string) =>
    this.#change('unfence', pod, (member) => Object.assign(member, { isFenced: false }));

  advise(_: ReplicatedGroup, { verdict }: Diagnosis) {
    return [
      { purpose: `a remedy for ${verdict}`, command: `cure ${verdict}`, loses: 'the last writes' },
    ];
  }

  close(): void {
    // It has no connections.
  }

  #promote(ordinal: number): void {
    this.primary = ordinal;
    this.term += 1n;
    this.member(ordinal).role = 'primary';
    if (this.synchronous === ordinal) this.synchronous = (ordinal + 1) % this.members.length;
  }

  #change(
    call: string,
    pod: string,
    apply: (member: ModelMember) => unknown,
  ): Promise<ChangeOutcome> {
    const member = this.member(ordinalOf(pod));
    const fate = member.answer === 'ok' ? this.fate : 'dropped';
    this.calls.push(`${call} ${pod}`);
    if (fate === 'ok' || fate === 'lost') apply(member);
    this.onCall(call);
    if (fate === 'refused') return Promise.resolve({ kind: 'refused', reason: 'wrong password' });
    return Promise.resolve(fate === 'ok' ? OK : { kind: 'unknown', reason: 'no answer' });
  }

  #report(name: string, pods: readonly string[]): MemberReport {
    const ordinal = ordinalOf(name);
    const {
      role,
      position,
      runs,
      answer,
      isFenced,
      cutMs = Infinity,
      needs,
    } = this.member(ordinal);
    const isListed = role === 'replica' && !needs && this.#clock.monoMs() < cutMs + CLAIM_MS;
    if (answer !== 'ok') return { name, answer, isListed, note: `it is ${answer}` };
    const isCut = (each: number) =>
      this.#clock.monoMs() >= (this.member(each).cutMs ?? Infinity) + 5_000;
    const isMissed = (peer: number) =>
      (peer === this.primary && isCut(ordinal)) || (ordinal === this.primary && isCut(peer));
    const peers = pods.filter((each) => each !== name);
    return {
      name,
      answer,
      role,
      position,
      isFenced,
      isListed,
      isConnected: isListed,
      runId: String(runs),
      isReplaced: role === 'primary' && ordinal !== this.primary,
      isSynchronous: ordinal === this.synchronous,
      ...(this.#hasWatchers
        ? {
            reaches: peers.filter((each) => !isMissed(ordinalOf(each))),
            misses: peers.filter((each) => isMissed(ordinalOf(each))),
          }
        : { reachesStore: true }),
    };
  }
}

export type DatabaseWorld = ReplicatedWorld<ModelDatabase>;

/** A world with a modelled database. */
export const databaseWorld = (options: ReplicatedOptions): DatabaseWorld => {
  const world = new ReplicatedWorld((clock) => new ModelDatabase(clock, options), options);
  world.onSecond = () => world.database.tick();
  return world;
};

/** The same after the group has been found Healthy. */
export const healthyDatabase = async (
  system: ReplicatedOptions['system'],
  policy: object = {},
): Promise<DatabaseWorld> => {
  const world = databaseWorld({ system, policy });
  await world.run(10);
  if (world.status.verdict !== 'Healthy') throw new Error(world.status.summary);
  world.verdicts.clear();
  return world;
};
