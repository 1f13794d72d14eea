// SPDX-License-Identifier: Apache-2.0
/** The histories of temporal rules: one for each InvariantSpec and workload, within a memory limit for each namespace. */
import type { Violation } from '../../api/incident.ts';
import { type InvariantSpec, invariantOf } from '../../api/invariant-spec.ts';
import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { faultOf, isTemporal, trackerOf } from '../safety/evaluate-invariants.ts';
import type { InvariantResult, Sample, Tracker } from '../safety/invariant.ts';
import type { StepBudget } from '../safety/step-budget.ts';

const NAMESPACE_MIB = 32;
/** A violation can be over in a second, and its Incident takes three passes. It waits this long for them at most. */
const REPORT_MS = 60_000;
/** The clock may be corrected backward by this much; after a larger step the history starts again. */
const MAX_CORRECTION_MS = 20_000;

const NO_MEMORY: InvariantResult = {
  verdict: 'Unknown',
  values: `the temporal rules of this namespace need more than the limit of ${NAMESPACE_MIB} MiB: delete some, select fewer workloads, or shorten their windows`,
  limit: 'total',
};

interface Entry {
  readonly tracker: Tracker;
  last: { readonly atMs: UnixMs; readonly result: InvariantResult } | null;
  /** The newest violation, until it is over and reported. */
  violation: {
    readonly fromMs: UnixMs;
    readonly toMs: UnixMs;
    readonly result: InvariantResult;
  } | null;
}

/** The reserved memory of one namespace. */
interface Account {
  bytes: number;
}

/** Edits of the target, the description or the exceptions keep the history. */
const ruleOf = oncePer((spec: InvariantSpec['spec']) => ({
  text: JSON.stringify(invariantOf(spec)),
}));

/** The histories of the workloads of one InvariantSpec. */
class History {
  #account: Account;
  readonly #entries = new Map<string, Entry>();
  #invariant: InvariantSpec;
  /** By uid of the workload. */
  #open: ReadonlyMap<string, Violation> = new Map();

  constructor(invariant: InvariantSpec, account: Account) {
    this.#invariant = invariant;
    this.#account = account;
  }

  /** Starts a pass, and drops the workloads that are not part of it. */
  update(invariant: InvariantSpec, uids: ReadonlySet<string>, open: readonly Violation[]): void {
    const isSame =
      faultOf(invariant) === null &&
      ruleOf(invariant.spec).text === ruleOf(this.#invariant.spec).text;
    for (const uid of this.#entries.keys()) if (!isSame || !uids.has(uid)) this.#drop(uid);
    this.#invariant = invariant;
    this.#open = new Map(open.map((each) => [each.spec.subject.workload.uid, each]));
  }

  /** Releases its memory. A pass that is still running must not reserve more. */
  close(): void {
    this.update(this.#invariant, new Set(), []);
    this.#account = { bytes: 0 };
  }

  /** Adds a sample of a workload; `undefined`: the rule cannot be tracked. */
  observe(uid: string, sample: Sample, budget: StepBudget): InvariantResult | undefined {
    const fault = faultOf(this.#invariant);
    if (fault !== null) return { verdict: 'Unknown', values: fault.slice(0, 256) };
    const lastMs = this.#entries.get(uid)?.last?.atMs ?? sample.atMs;
    if (sample.atMs < lastMs - MAX_CORRECTION_MS) this.#drop(uid);
    const entry = this.#entries.get(uid) ?? this.#start(uid);
    if (entry === undefined || 'verdict' in entry) return entry;
    const { last } = entry;
    if (last !== null && Math.floor(sample.atMs / 1_000) <= Math.floor(last.atMs / 1_000))
      return last.result;
    const observed = budget.refusal ?? entry.tracker.observe(sample, budget);
    const result = this.#untilReported(uid, entry, observed, sample.atMs);
    entry.last = { atMs: sample.atMs, result };
    return result;
  }

  #untilReported(
    uid: string,
    entry: Entry,
    result: InvariantResult,
    nowMs: UnixMs,
  ): InvariantResult {
    const { violation } = entry;
    if (result.verdict === 'False') {
      entry.violation = { fromMs: violation?.fromMs ?? nowMs, toMs: nowMs, result };
      return result;
    }
    const isWaiting =
      violation !== null &&
      violation.toMs - violation.fromMs >= durationMs(this.#invariant.spec.for) &&
      nowMs - violation.toMs < REPORT_MS &&
      this.#open.get(uid)?.status === undefined;
    if (isWaiting) return violation.result;
    entry.violation = null;
    return result;
  }

  #start(uid: string): Entry | InvariantResult | undefined {
    const tracker = trackerOf(this.#invariant, this.#open.has(uid));
    if (tracker === undefined) return undefined;
    if (this.#account.bytes + tracker.bytes > NAMESPACE_MIB * 2 ** 20) return NO_MEMORY;
    this.#account.bytes += tracker.bytes;
    const entry = { tracker, last: null, violation: null };
    this.#entries.set(uid, entry);
    return entry;
  }

  #drop(uid: string): void {
    this.#account.bytes -= this.#entries.get(uid)?.tracker.bytes ?? 0;
    this.#entries.delete(uid);
  }
}

/** Histories that exist keep their memory; a new one that does not fit is Unknown. */
export class Histories {
  /** By uid of the InvariantSpec. */
  readonly #histories = new Map<string, History>();
  /** By namespace. */
  readonly #accounts = new Map<string, Account>();

  /**
   * Returns the history for a pass over these workloads; `undefined`: the rule is not temporal.
   * @param open its Incidents that are not resolved
   */
  of(
    invariant: InvariantSpec,
    workloads: readonly WorkloadFacts[],
    open: readonly Violation[],
  ): Pick<History, 'observe'> | undefined {
    const { uid, namespace } = invariant.metadata;
    if (!isTemporal(invariant)) return this.#drop(uid);
    const account = this.#accounts.getOrInsert(namespace, { bytes: 0 });
    const history = this.#histories.getOrInsertComputed(uid, () => new History(invariant, account));
    history.update(invariant, new Set(workloads.map(({ ref }) => ref.uid)), open);
    return history;
  }

  /** Drops everything but the InvariantSpecs with these uids and the namespaces with these names. */
  retain(keys: ReadonlySet<string>): void {
    for (const uid of this.#histories.keys()) if (!keys.has(uid)) this.#drop(uid);
    for (const name of this.#accounts.keys()) if (!keys.has(name)) this.#accounts.delete(name);
  }

  #drop(uid: string): undefined {
    this.#histories.get(uid)?.close();
    this.#histories.delete(uid);
  }
}
