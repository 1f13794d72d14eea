// SPDX-License-Identifier: Apache-2.0
/** What is watched of each party for a change, and whom it calls. Bounded; what finds no room is counted. */

import type { UnixMs } from '../../base/domain/clock.ts';
import { type Departure, Form, type SavedForm } from '../../theory/flow/form.ts';
import { GoodStart } from '../../theory/inference/good-start.ts';
import {
  type Nature,
  type SavedWatch,
  type Shift,
  ShiftWatch,
  SLOT_EVIDENCE,
  type Tally,
} from '../../theory/inference/shift.ts';
import { Quota } from '../core/sender-quota.ts';
import type { Rollout } from '../workloads/templates.ts';
import { IDLE_MS, idOf, type KnownParty } from './parties.ts';

/** Operations, their steps and their signals: of all parties, of one, and of one operation. */
const ROOM = { all: 32_768, ofParty: 2_048, ofOperation: 1_024 };

const HARM: Nature = { adoptMs: 6 * 3_600_000 };
/** Releases and customers change some things all the time, and it hurts nobody: they are usual after this time. */
export const HABIT_MS = 900_000;
const HABIT: Nature = { adoptMs: HABIT_MS };
/** In ms. Less than a time slice of the scheduler or two is not a service's doing. */
const TIME: Nature = { ...HARM, leastRise: 10 };
const AVERAGED = { slotEvidence: 2 * SLOT_EVIDENCE };

const DEPARTURES: Readonly<Record<Departure, Nature>> = {
  missing: HABIT,
  unexpected: HABIT,
  repeated: HARM,
  fanned: HARM,
};

const NATURES = {
  ...DEPARTURES,
  /** Of requests, whoever is to blame. */
  latency: TIME,
  errors: HARM,
  /** The same as metrics tell it. */
  meanLatency: { ...TIME, ...AVERAGED },
  countedErrors: { ...HARM, ...AVERAGED },
  /** Time without a call running; failures without a call that failed. */
  self: TIME,
  ownErrors: HARM,
  /** Time of a callee on the critical path; calls to it that failed. */
  wait: TIME,
  failedCalls: HARM,
  /** The same two as a proxy counts them. */
  meanWait: { ...TIME, ...AVERAGED },
  countedCalls: { ...HARM, ...AVERAGED },
  /** Requests that make no further call after that to a callee: how a wrong answer shows that nobody marks as failed. */
  lastCall: HABIT,
  /** The caller's duration less the callee's. */
  gap: TIME,
  /** Calls that failed, of which the callee tells nothing. */
  unanswered: HARM,
  /** Duration of a call to a database, of the wait for a connection to it, and of a call to anybody else without spans. */
  query: TIME,
  connect: TIME,
  remote: TIME,
  /** Requests per second. */
  load: { ...HARM, leastRise: 2 },
  /** In cores, bytes, and requests that wait for a connection. */
  cpu: { ...HABIT, ...AVERAGED, leastRise: 0.1 },
  memory: { ...HABIT, ...AVERAGED, leastRise: 2 ** 26 },
  pool: { ...HARM, ...AVERAGED, leastRise: 1 },
  /** Times that a container uses about all the CPU that its limit allows. */
  throttled: { ...HABIT, ...AVERAGED },
} as const;

/** What a signal measures. */
export type Measure = keyof typeof NATURES;

/** Returns whether this version knows a measure. */
export const isMeasure = (name: unknown): name is Measure =>
  typeof name === 'string' && Object.hasOwn(NATURES, name);

/** What was learned of an operation, as plain data. Parties are numbers. */
export interface SavedOperation {
  readonly name: string;
  readonly seenMs: UnixMs;
  readonly form: SavedForm;
  readonly callees: readonly (readonly [step: string, party: number])[];
  readonly answerers: readonly number[];
  readonly signals: readonly (SavedWatch & {
    readonly measure: Measure;
    readonly step?: string | undefined;
    readonly callee?: number | undefined;
    readonly goodStart?: number | undefined;
  })[];
}

/** The recent rollout of the observed party, and whether it brought the pod that was observed. */
export interface Release {
  readonly rollout: Rollout;
  readonly isNew: boolean;
}

/** Where an observation was made. */
export interface Witness {
  readonly timeMs: UnixMs;
  readonly podUid: string | null;
  /** Four words; one array for each trace. */
  readonly traceId: readonly number[] | null;
  /** The words of its error, or its statement if that was slow; without values. */
  readonly detail?: string | undefined;
  /** The last call of a failed request that got an error code without failing. */
  readonly rejected?: { readonly by: KnownParty | null; readonly code: string } | undefined;
  /** The requests that it is the mean of. */
  readonly requests?: number;
  readonly release?: Release | undefined;
}

/** Tells the signals of one operation apart. */
export interface Topic {
  readonly measure: Measure;
  /** The step or the statement. */
  readonly step?: string;
  readonly callee?: KnownParty | undefined;
  /** What was observed before the first time that it is named. */
  readonly before?: Tally;
}

/** A signal that has changed. */
export interface ShiftedSignal extends Topic, Shift<Witness> {
  readonly party: KnownParty;
  readonly operation: string;
  /** Signals of the party with this measure: of so many, one changes by chance so much more often. */
  readonly among: number;
  /** Evidence that it does not follow the pods of the party's newest rollout, in nats. */
  readonly goodStart: number;
}

interface Signal {
  topic: Topic;
  /** Of its topic, which has many shapes and is slow to read. */
  callee: KnownParty | undefined;
  watch: ShiftWatch<Witness>;
  /** While a step is missing its absence must not be learned, or its return would be unexpected. */
  opposite: Signal | undefined;
  last: Witness['traceId'];
  wasOdd: boolean;
  /** How the pods of the newest rollout have done. */
  start: { readonly rollout: Rollout; readonly counts: GoodStart } | undefined;
  /** What an earlier process saw of that. */
  goodStart?: number | undefined;
}

const goodStartOf = ({ start, goodStart = 0 }: Signal): number =>
  Math.max(goodStart, start?.counts.evidence ?? 0);

type ByName<Value> = Map<string | undefined, Value>;

const oppose = (one: Signal, other: Signal | undefined): void => {
  if (other === undefined) return;
  one.opposite = other;
  other.opposite = one;
};

/** One kind of request of one party, or one of its metrics. */
export class Operation {
  readonly form = new Form();
  readonly signals: Signal[] = [];
  /** Who answered each kind of call; `null`: not always the same. */
  readonly answerers = new Map<string, KnownParty | null>();
  /** Whom each step of the form calls. */
  readonly callees = new Map<string, KnownParty>();
  /** Takes the room of one entry; false: there is none. */
  readonly takeRoom: () => boolean;
  seenMs: UnixMs = 0;
  /** By callee, step and measure: to join these into one key for each observation costs a tenth of the analysis. */
  readonly #byTopic: ByName<ByName<Map<Measure, Signal>>> = new Map();

  constructor(takeRoom: (operation: Operation) => boolean) {
    this.takeRoom = () => takeRoom(this);
  }

  /** Entries that it has taken room for. */
  get size(): number {
    return 1 + this.form.size + this.signals.length + this.answerers.size;
  }

  /** Takes in an observation. What is true or false again and again in one trace counts once. */
  observe(topic: Topic, value: number | boolean, witness: Witness, times = 1): void {
    const { measure, callee, step } = topic;
    const signal = this.#byTopic.get(idOf(callee))?.get(step)?.get(measure) ?? this.#begin(topic);
    if (signal === null) return;
    // A callee that was forgotten, or made anew, is another one.
    if (signal.callee !== callee)
      Object.assign(signal, { topic, callee, last: null, wasOdd: false });
    if (signal.opposite?.watch.isShifted && !signal.watch.isShifted) return;
    const isOdd = value === true;
    const isSameTrace =
      typeof value === 'boolean' && witness.traceId !== null && witness.traceId === signal.last;
    if (isSameTrace && (signal.wasOdd || !isOdd)) return;
    signal.last = witness.traceId;
    signal.wasOdd = isOdd;
    const { timeMs, release } = witness;
    const isUnusual = signal.watch.observe(timeMs, Number(value), witness, times);
    if (release === undefined) return;
    const { rollout, isNew } = release;
    if (signal.start?.rollout !== rollout) {
      if (signal.start !== undefined) signal.goodStart = undefined;
      signal.start = { rollout, counts: new GoodStart() };
    }
    if (isNew) signal.start.counts.observe(timeMs, isUnusual, times);
    else signal.start.counts.observeOld(isUnusual, times);
  }

  save(name: string, numberOf: (party: KnownParty) => number): SavedOperation {
    const answerers = [...this.answerers.values()].flatMap((each) => (each ? numberOf(each) : []));
    return {
      name,
      seenMs: this.seenMs,
      form: this.form.save(),
      answerers: [...new Set(answerers)],
      callees: [...this.callees].map(([step, party]) => [step, numberOf(party)]),
      signals: this.signals.map((signal) => {
        const { measure, step, callee } = signal.topic;
        const [watch, goodStart] = [signal.watch.save(), goodStartOf(signal) || undefined];
        return { measure, step, callee: callee && numberOf(callee), goodStart, ...watch };
      }),
    };
  }

  /** Fills an operation that is new. */
  restore(saved: SavedOperation, parties: readonly (KnownParty | null)[]): void {
    this.form.restore(saved.form, this.takeRoom);
    for (const [step, number] of saved.callees) {
      const callee = parties[number];
      if (callee && this.form.knows(step)) this.callees.set(step, callee);
    }
    // The numbers of peers differ between processes, so these only serve to find a callee that is down by its name.
    for (const number of new Set(saved.answerers)) {
      const answerer = parties[number];
      if (answerer && this.takeRoom()) this.answerers.set(`restored ${number}`, answerer);
    }
    this.#restoreSignals(saved, parties);
  }

  #restoreSignals(saved: SavedOperation, parties: readonly (KnownParty | null)[]): void {
    for (const { measure, step, callee: number, goodStart, ...watch } of saved.signals) {
      const callee = number === undefined ? undefined : (parties[number] ?? null);
      if (callee === null) continue;
      const signal = this.#begin({
        measure,
        ...(step !== undefined && { step }),
        ...(callee && { callee }),
      });
      if (signal !== null)
        Object.assign(signal, { goodStart, watch: ShiftWatch.from(NATURES[measure], watch) });
    }
  }

  /** Forgets what was observed of a measure. */
  forget(measure: Measure): void {
    for (const signal of this.signals)
      if (signal.topic.measure === measure) signal.watch = new ShiftWatch(NATURES[measure]);
  }

  /** `null`: there is no room. */
  #begin(topic: Topic): Signal | null {
    if (!this.takeRoom()) return null;
    const { measure, callee, step, before } = topic;
    const watch = new ShiftWatch<Witness>(NATURES[measure], before);
    const signal = {
      topic,
      callee,
      watch,
      opposite: undefined,
      last: null,
      wasOdd: false,
      start: undefined,
    };
    const ofCallee: ByName<Map<Measure, Signal>> = this.#byTopic.get(idOf(callee)) ?? new Map();
    const ofStep = ofCallee.get(step) ?? new Map<Measure, Signal>();
    this.#byTopic.set(idOf(callee), ofCallee.set(step, ofStep.set(measure, signal)));
    this.signals.push(signal);
    if (measure === 'unexpected') oppose(signal, ofStep.get('missing'));
    return signal;
  }
}

interface Book {
  readonly operations: Map<string, Operation>;
  size: number;
}

export class Signals {
  readonly #books = new Map<KnownParty, Book>();
  readonly #room = new Quota(ROOM.all);
  /** Times that something found no room. */
  overflows = 0;

  /** Finds or makes an operation. @returns `null`: there is no room */
  operation(party: KnownParty, name: string, nowMs: UnixMs): Operation | null {
    const book = this.#books.get(party) ?? { operations: new Map<string, Operation>(), size: 0 };
    let operation = book.operations.get(name);
    if (operation === undefined) {
      operation = new Operation(({ size }) => this.#take(party, book, size));
      if (!operation.takeRoom()) return null;
      book.operations.set(name, operation);
      this.#books.set(party, book);
    }
    operation.seenMs = nowMs;
    return operation;
  }

  /** The operations of a party, by name. */
  of(party: KnownParty): ReadonlyMap<string, Operation> {
    return this.#books.get(party)?.operations ?? new Map();
  }

  /** Forgets all operations of a party. */
  clear(party: KnownParty): void {
    for (let left = this.#books.get(party)?.size ?? 0; left > 0; left -= 1)
      this.#room.giveBack(party);
    this.#books.delete(party);
  }

  /** Gives all that have changed, however faintly. */
  shifted(nowMs: UnixMs): readonly ShiftedSignal[] {
    return [...this.#books].flatMap(([party, { operations }]) => {
      const counts = new Map<Measure, number>();
      const found: Omit<ShiftedSignal, 'among'>[] = [];
      for (const [operation, { signals, callees }] of operations) {
        for (const signal of signals) {
          const { topic, watch } = signal;
          counts.set(topic.measure, (counts.get(topic.measure) ?? 0) + 1);
          const shift = watch.shift(nowMs);
          if (shift === null) continue;
          const goodStart = goodStartOf(signal);
          const callee = topic.callee ?? callees.get(topic.step ?? '');
          found.push({
            ...topic,
            ...(callee && { callee }),
            ...shift,
            party,
            operation,
            goodStart,
          });
        }
      }
      return found.map((each) => ({ ...each, among: counts.get(each.measure) ?? 1 }));
    });
  }

  /** Gives the callees of each party. */
  calls(): ReadonlyMap<KnownParty, ReadonlySet<KnownParty>> {
    const calls = new Map<KnownParty, Set<KnownParty>>();
    for (const [party, { operations }] of this.#books) {
      const callees = new Set<KnownParty>();
      for (const { signals } of operations.values()) {
        for (const { topic } of signals) callees.add(topic.callee ?? party);
      }
      callees.delete(party);
      calls.set(party, callees);
    }
    return calls;
  }

  /** Gives the rate at which metrics report requests of each party. */
  traffic(): ReadonlyMap<KnownParty, number> {
    const rates = [...this.#books].map(([party, { operations }]) => {
      const signals = [...operations.values()].flatMap((each) => each.signals);
      const counted = signals.filter(({ topic }) => topic.measure === 'countedErrors');
      return [party, counted.reduce((sum, { watch }) => sum + watch.perSecond, 0)] as const;
    });
    return new Map(rates);
  }

  /** Forgets idle operations. */
  expire(nowMs: UnixMs): void {
    for (const [party, book] of this.#books) {
      for (const [name, { seenMs, size }] of book.operations) {
        if (nowMs - seenMs < IDLE_MS) continue;
        book.operations.delete(name);
        book.size -= size;
        for (let left = size; left > 0; left -= 1) this.#room.giveBack(party);
      }
      if (book.size === 0) this.#books.delete(party);
    }
  }

  #take(party: KnownParty, book: Book, ofOperation: number): boolean {
    if (ofOperation >= ROOM.ofOperation || book.size >= ROOM.ofParty || !this.#room.has(party)) {
      this.overflows += 1;
      return false;
    }
    this.#room.take(party);
    book.size += 1;
    return true;
  }
}

/** The newest few traces among witnesses, in hex. */
export const traceIdsOf = (witnesses: readonly Witness[]): readonly string[] => {
  const ids = witnesses.flatMap(({ traceId }) => (traceId === null ? [] : [traceId])).slice(-3);
  return [
    ...new Set(ids.map((id) => id.map((word) => word.toString(16).padStart(8, '0')).join(''))),
  ];
};
