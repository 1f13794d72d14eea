// SPDX-License-Identifier: Apache-2.0
/** The signals that are watched for changes in each service, and its callees. Bounded; overflows are counted. */

import type { UnixMs } from '../../base/domain/runtime/clock.ts';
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
import { Quota, withReserve } from '../core/quota.ts';
import type { Rollout } from '../workloads/templates.ts';
import { FormerCalls } from './former-calls.ts';
import { IDLE_MS, idOf, type KnownService } from './services.ts';

/** Limits on operations, steps and signals together: in total, per service and per operation. */
const LIMITS = { all: withReserve(32_768), ofService: 2_048, ofOperation: 1_024 };

const HARM: Nature = { adoptMs: 6 * 3_600_000 };
/** Harmless changes, which releases and customers cause all the time, become the baseline after this time. */
export const HARMLESS_ADOPT_MS = 900_000;
const HABIT: Nature = { adoptMs: HARMLESS_ADOPT_MS };
/** `leastRise` is in ms. A rise of less than one or two scheduler time slices is not the service's doing. */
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
  /** Of requests, whatever the cause. */
  latency: TIME,
  errors: HARM,
  /** The same, from metrics. */
  meanLatency: { ...TIME, ...AVERAGED },
  countedErrors: { ...HARM, ...AVERAGED },
  /** Time with no call running; failures with no failed call. */
  self: TIME,
  ownErrors: HARM,
  /** A callee's time on the critical path; failed calls to it. */
  wait: TIME,
  failedCalls: HARM,
  /** The same two, from a proxy's metrics. */
  meanWait: { ...TIME, ...AVERAGED },
  countedCalls: { ...HARM, ...AVERAGED },
  /** Requests that end after the call to a callee, which reveals a wrong response that is not flagged as an error. */
  lastCall: HABIT,
  /** The caller's duration minus the callee's. */
  gap: TIME,
  /** Failed calls without a span from the callee. */
  unanswered: HARM,
  /** Durations of a database call, of the wait for a database connection, and of a call to another untraced callee. */
  query: TIME,
  connect: TIME,
  remote: TIME,
  /** Requests per second. */
  load: { ...HARM, leastRise: 2 },
  /** In cores, bytes, and requests that wait for a connection. */
  cpu: { ...HABIT, ...AVERAGED, leastRise: 0.1 },
  memory: { ...HABIT, ...AVERAGED, leastRise: 2 ** 26 },
  pool: { ...HARM, ...AVERAGED, leastRise: 1 },
  /** How often a container uses nearly all of its CPU limit. */
  throttled: { ...HABIT, ...AVERAGED },
} as const;

export type Measure = keyof typeof NATURES;

/** False for a measure that this version does not know. */
export const isMeasure = (name: unknown): name is Measure =>
  typeof name === 'string' && Object.hasOwn(NATURES, name);

/** The saved state of an operation. Services are referred to by index. */
export interface SavedOperation {
  readonly name: string;
  readonly seenMs: UnixMs;
  readonly form: SavedForm;
  readonly callees: readonly (readonly [step: string, service: number])[];
  readonly answerers: readonly number[];
  readonly signals: readonly (SavedWatch & {
    readonly measure: Measure;
    readonly step?: string | undefined;
    readonly callee?: number | undefined;
    readonly goodStart?: number | undefined;
  })[];
}

/** The observed service's recent rollout, and whether the observed pod belongs to it. */
export interface Release {
  readonly rollout: Rollout;
  readonly isNew: boolean;
}

/** The source of an observation, kept as an example. */
export interface ObservationSource {
  readonly timeMs: UnixMs;
  readonly podUid: string | null;
  /** Four 32-bit words. All observations of a trace share one array, which is compared by identity. */
  readonly traceId: readonly number[] | null;
  /** The error message, or the statement if it was slow, with values masked. */
  readonly detail?: string | undefined;
  /** The last call of a failed request that got an error code but did not count as failed. */
  readonly rejected?: { readonly by: KnownService | null; readonly code: string } | undefined;
  /** Of a failed request: its caller gave up. */
  readonly isAbandoned?: boolean;
  /** The request may have ended while a call, which then has no span, was still open. */
  readonly hasOpenCall?: boolean;
  /** How many requests the observed mean covers. */
  readonly requests?: number;
  readonly release?: Release | undefined;
}

/** Identifies a signal within its operation. */
export interface SignalKey {
  readonly measure: Measure;
  /** The step or the statement. */
  readonly step?: string;
  readonly callee?: KnownService | undefined;
  /** The prior: observations assumed when the signal is created. */
  readonly before?: Tally;
}

/** A signal that has shifted from its baseline. */
export interface ShiftedSignal extends SignalKey, Shift<ObservationSource> {
  readonly party: KnownService;
  readonly operation: string;
  /** How many signals of the service have this measure; the more there are, the likelier a shift by chance. */
  readonly among: number;
  /** Evidence, in nats, that the shift is not caused by the pods of the service's newest rollout. */
  readonly goodStart: number;
  /** It has shifted from its prior, with the first observation. */
  readonly isFromStart: boolean;
}

interface Signal {
  topic: SignalKey;
  /** A copy of `topic.callee`, because topics have many object shapes and are slow to read. */
  callee: KnownService | undefined;
  watch: ShiftWatch<ObservationSource>;
  /** While a step is missing, its absence must not be learned, or its return would be unexpected. */
  opposite: Signal | undefined;
  last: ObservationSource['traceId'];
  wasOdd: boolean;
  /** The time of its first observation; 0 if it was restored. */
  firstMs: UnixMs | undefined;
  /** Results of the pods of the newest rollout. */
  start: { readonly rollout: Rollout; readonly counts: GoodStart } | undefined;
  /** The same evidence, restored from an earlier process. */
  goodStart?: number | undefined;
}

const goodStartOf = ({ start, goodStart = 0 }: Signal): number =>
  Math.max(goodStart, start?.counts.evidence ?? 0);

const calleeOf = ({ callee }: Signal) => callee ?? [];

type ByName<Value> = Map<string | undefined, Value>;

const oppose = (one: Signal, other: Signal | undefined): void => {
  if (other === undefined) return;
  one.opposite = other;
  other.opposite = one;
};

/** One kind of request of one service, or one of its metrics. */
export class Operation {
  readonly form = new Form();
  readonly signals: Signal[] = [];
  /** The service that responded to each kind of call; `null`: it varies. */
  readonly answerers = new Map<string, KnownService | null>();
  /** The callee of each step of the form. */
  readonly callees = new Map<string, KnownService>();
  /** For each of those steps that the newest requests lack: how many did in a row, and when. */
  readonly absences = new Map<string, { requests: number; fromMs: UnixMs; toMs: UnixMs }>();
  /** Reserves quota for one entry; false: none is left. */
  readonly reserve: () => boolean;
  seenMs: UnixMs = 0;
  /**
   * By callee, step and measure. Joining these into one key for each observation would cost a tenth of the analysis.
   */
  readonly #byTopic: ByName<ByName<Map<Measure, Signal>>> = new Map();

  constructor(reserve: (operation: Operation) => boolean) {
    this.reserve = () => reserve(this);
  }

  /** Entries reserved. */
  get size(): number {
    return 1 + this.form.size + this.signals.length + this.answerers.size;
  }

  /** A boolean value that repeats within one trace counts once. */
  observe(topic: SignalKey, value: number | boolean, witness: ObservationSource, times = 1): void {
    const { measure, callee, step } = topic;
    const signal = this.#byTopic.get(idOf(callee))?.get(step)?.get(measure) ?? this.#begin(topic);
    if (signal === null) return;
    // A callee that expired and was created again is a different object.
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
    signal.firstMs ??= timeMs;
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

  save(name: string, numberOf: (service: KnownService) => number): SavedOperation {
    const answerers = [...this.answerers.values()].flatMap((each) => (each ? numberOf(each) : []));
    return {
      name,
      seenMs: this.seenMs,
      form: this.form.save(),
      answerers: [...new Set(answerers)],
      callees: [...this.callees].map(([step, service]) => [step, numberOf(service)]),
      signals: this.signals.map((signal) => {
        const { measure, step, callee } = signal.topic;
        const [watch, goodStart] = [signal.watch.save(), goodStartOf(signal) || undefined];
        return { measure, step, callee: callee && numberOf(callee), goodStart, ...watch };
      }),
    };
  }

  /** Only for a new operation. */
  restore(saved: SavedOperation, services: readonly (KnownService | null)[]): void {
    this.form.restore(saved.form, this.reserve);
    for (const [step, number] of saved.callees) {
      const callee = services[number];
      if (callee && this.form.knows(step)) this.callees.set(step, callee);
    }
    // Peer ids differ between processes, so these entries serve only to find, by name, a callee that is down.
    for (const number of new Set(saved.answerers)) {
      const answerer = services[number];
      if (answerer && this.reserve()) this.answerers.set(`restored ${number}`, answerer);
    }
    this.#restoreSignals(saved, services);
  }

  #restoreSignals(saved: SavedOperation, services: readonly (KnownService | null)[]): void {
    for (const { measure, step, callee: number, goodStart, ...watch } of saved.signals) {
      const callee = number === undefined ? undefined : (services[number] ?? null);
      if (callee === null) continue;
      const signal = this.#begin({
        measure,
        ...(step !== undefined && { step }),
        ...(callee && { callee }),
      });
      if (signal !== null)
        Object.assign(signal, {
          goodStart,
          firstMs: 0,
          watch: ShiftWatch.from(NATURES[measure], watch),
        });
    }
  }

  /** Resets the signals of a measure. */
  forget(measure: Measure): void {
    for (const signal of this.signals)
      if (signal.topic.measure === measure) signal.watch = new ShiftWatch(NATURES[measure]);
  }

  /** `null`: the quota is used up. */
  #begin(topic: SignalKey): Signal | null {
    if (!this.reserve()) return null;
    const { measure, callee, step, before } = topic;
    const watch = new ShiftWatch<ObservationSource>(NATURES[measure], before);
    const signal = {
      topic,
      callee,
      watch,
      opposite: undefined,
      last: null,
      wasOdd: false,
      firstMs: undefined,
      start: undefined,
    };
    const ofStep = this.#byTopic.getOrInsert(idOf(callee), new Map()).getOrInsert(step, new Map());
    ofStep.set(measure, signal);
    this.signals.push(signal);
    if (measure === 'unexpected') oppose(signal, ofStep.get('missing'));
    return signal;
  }
}

interface ServiceOperations {
  readonly operations: Map<string, Operation>;
  size: number;
}

export class Signals {
  readonly #byService = new Map<KnownService, ServiceOperations>();
  readonly quota = new Quota(LIMITS.all);
  readonly #formerCalls = new FormerCalls();
  /** How often a limit was reached. */
  overflows = 0;

  /** Finds or creates an operation. @returns `null`: the quota is used up */
  operation(service: KnownService, name: string, nowMs: UnixMs): Operation | null {
    const entry = this.#byService.get(service) ?? {
      operations: new Map<string, Operation>(),
      size: 0,
    };
    let operation = entry.operations.get(name);
    if (operation === undefined) {
      operation = new Operation(({ size }) => this.#take(service, entry, size));
      if (!operation.reserve()) return null;
      entry.operations.set(name, operation);
      this.#byService.set(service, entry);
    }
    operation.seenMs = nowMs;
    return operation;
  }

  of(service: KnownService): ReadonlyMap<string, Operation> {
    return this.#byService.get(service)?.operations ?? new Map();
  }

  /** Removes all operations of a service. */
  clear(service: KnownService): void {
    this.quota.giveBack(service.tenant, this.#byService.get(service)?.size ?? 0);
    this.#byService.delete(service);
  }

  /** All signals that have shifted, however weak the evidence. */
  shifted(nowMs: UnixMs): readonly ShiftedSignal[] {
    return [...this.#byService].flatMap(([service, { operations }]) => {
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
            party: service,
            operation,
            goodStart,
            isFromStart: shift.onsetMs === signal.firstMs,
          });
        }
      }
      return found.map((each) => ({ ...each, among: counts.get(each.measure) ?? 1 }));
    });
  }

  calls(): ReadonlyMap<KnownService, ReadonlySet<KnownService>> {
    const calls = this.#formerCalls.calls();
    for (const [service, { operations }] of this.#byService) {
      const callees = calls.get(service) ?? new Set<KnownService>();
      for (const { signals } of operations.values()) {
        for (const { topic } of signals) callees.add(topic.callee ?? service);
      }
      callees.delete(service);
      calls.set(service, callees);
    }
    return calls;
  }

  /** Each service's request rate according to the traces that arrive. */
  traffic(): ReadonlyMap<KnownService, number> {
    const rates = [...this.#byService].map(([service, { operations }]) => {
      const signals = [...operations.values()].flatMap((each) => each.signals);
      const counted = signals.filter(({ topic }) => topic.measure === 'errors');
      return [service, counted.reduce((sum, { watch }) => sum + watch.perSecond, 0)] as const;
    });
    return new Map(rates);
  }

  expire(nowMs: UnixMs): void {
    for (const [service, entry] of this.#byService) {
      for (const [name, { seenMs, size, signals }] of entry.operations) {
        if (nowMs - seenMs < IDLE_MS) continue;
        this.#formerCalls.add(service, signals.flatMap(calleeOf), seenMs);
        entry.operations.delete(name);
        entry.size -= size;
        this.quota.giveBack(service.tenant, size);
      }
      if (entry.size === 0) this.#byService.delete(service);
    }
    this.#formerCalls.expire(nowMs);
  }

  #take(service: KnownService, entry: ServiceOperations, ofOperation: number): boolean {
    if (
      ofOperation >= LIMITS.ofOperation ||
      entry.size >= LIMITS.ofService ||
      !this.quota.take(service.tenant)
    ) {
      this.overflows += 1;
      return false;
    }
    entry.size += 1;
    return true;
  }
}

/** The last few trace ids among the examples, in hex. */
export const traceIdsOf = (witnesses: readonly ObservationSource[]): readonly string[] => {
  const ids = witnesses.flatMap(({ traceId }) => (traceId === null ? [] : [traceId])).slice(-3);
  return [
    ...new Set(ids.map((id) => id.map((word) => word.toString(16).padStart(8, '0')).join(''))),
  ];
};
