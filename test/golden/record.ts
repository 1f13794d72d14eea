// SPDX-License-Identifier: Apache-2.0
/**
 * Records all that goes out of the engines that a case creates. It wraps the public methods on the engine's
 * prototype, so the backtest, the soak and the generators of the unit tests run unchanged.
 */

import { type AnalysisEngine, createEngine } from '../../src/analysis/engine.ts';
import { DETECTORS } from '../../src/analysis/registry.ts';
import { type Evidence, subjectKey } from '../../src/base/domain/evidence/evidence.ts';
import type { Binding, QueryKind } from '../../src/base/domain/messages/analysis.ts';
import { Outputs } from './outputs.ts';
import { type Pod, QUERY_KINDS, queriesOf } from './queries.ts';

export interface Case {
  readonly name: string;
  /** How often the engine is queried, and the time that one digest covers. */
  readonly everyS: number;
  /** Only what `play` adds to the outputs is recorded. */
  readonly skipsEngine?: boolean;
  readonly play: (outputs: Outputs) => unknown;
}

/** These make the engine keep state while they are sent. They pause, so that its start and its expiry count too. */
const ON_DEMAND: readonly QueryKind[] = ['demand', 'peer-calls', 'requests'];
const isOnDemandTurn = (turn: number): boolean => turn % 20 >= 2 && turn % 20 < 9;
const RELEASES_EVERY_MS = 5_000;

const subjectOf = ({ symptom, subject: { workload, pod } }: Evidence): string =>
  symptom === undefined ? pod.name : (workload?.name ?? pod.name);

class Recorder {
  readonly pods = new Map<string, Pod>();
  bindings: readonly Binding[] = [];
  /** `null` until the engine is told the time. */
  nowMs: number | null = null;
  readonly #engine: AnalysisEngine;
  readonly #outputs: Outputs;
  readonly #firing = new Set<string>();
  #turn = 0;
  #releasesMs = 0;
  #isAsking = false;
  #caseComparesReleases = false;

  constructor(engine: AnalysisEngine, outputs: Outputs) {
    this.#engine = engine;
    this.#outputs = outputs;
  }

  add(section: string, value: unknown): void {
    if (this.nowMs !== null) this.#outputs.add(section, this.nowMs, value);
  }

  answered(kind: QueryKind, answer: unknown): void {
    this.#caseComparesReleases ||= kind === 'releases' && !this.#isAsking;
    this.add(`query/${kind}`, answer);
  }

  ticked(found: readonly Evidence[], nowMs: number): void {
    this.nowMs = nowMs;
    for (const evidence of found) this.#note(evidence, nowMs);
    const turn = Math.floor(this.#outputs.elapsedMs(nowMs) / this.#outputs.everyMs);
    if (turn > this.#turn) this.#inspect(isOnDemandTurn(turn));
    this.#turn = turn;
    const comparesReleases = this.bindings.some(({ detector }) => detector === 'RolloutRegression');
    if (!comparesReleases || nowMs < this.#releasesMs + RELEASES_EVERY_MS) return;
    if (!this.#caseComparesReleases && this.#releasesMs > 0) this.#ask('releases');
    this.#releasesMs = nowMs;
  }

  /** A last inspection; then the saved state goes through a new engine. */
  finish(): void {
    const { nowMs } = this;
    if (nowMs === null) return;
    const saved = this.#inspect(true);
    const next = createEngine({ detectors: DETECTORS });
    next.apply([...this.pods.values()]);
    next.bind(this.bindings);
    next.expire(nowMs);
    for (const text of saved) next.query({ kind: 'restore', text, nowMs });
    this.add('restored', [next.tick(nowMs), save(next, nowMs)]);
  }

  #note(evidence: Evidence, nowMs: number): void {
    const { detector, firing, classification } = evidence;
    this.add(`evidence/${detector}`, evidence);
    const key = `${detector} ${subjectKey(evidence)}`;
    if (firing === this.#firing.has(key)) return;
    if (firing) this.#firing.add(key);
    else this.#firing.delete(key);
    const change = firing ? 'fires' : 'stops';
    this.#outputs.decide(
      nowMs,
      `${detector} ${change} for ${subjectOf(evidence)}: ${classification}`,
    );
  }

  #ask(kind: QueryKind): void {
    const known = { pods: [...this.pods.values()], bindings: this.bindings, nowMs: this.nowMs! };
    this.#isAsking = true;
    for (const query of queriesOf(kind, known)) this.#engine.query(query);
    this.#isAsking = false;
  }

  #inspect(withOnDemand: boolean): readonly string[] {
    const engine = this.#engine;
    for (const kind of QUERY_KINDS)
      if (kind !== 'releases' && (withOnDemand || !ON_DEMAND.includes(kind))) this.#ask(kind);
    this.add('counters', [engine.counters(), engine.failures(), engine.wantedAttributes()]);
    return save(engine, this.nowMs!);
  }
}

const save = (engine: AnalysisEngine, nowMs: number, from: number | null = null): string[] => {
  const { text, cursor } = engine.query({ kind: 'save', cursor: from, nowMs });
  return cursor === null ? [text] : [text, ...save(engine, nowMs, cursor)];
};

type Listeners = {
  readonly [Name in 'apply' | 'bind' | 'expire' | 'ingest' | 'query' | 'tick']: (
    recorder: Recorder,
    args: Parameters<AnalysisEngine[Name]>,
    result: ReturnType<AnalysisEngine[Name]>,
  ) => void;
};

const LISTENERS: Listeners = {
  apply: ({ pods }, [deltas]) => {
    for (const delta of deltas)
      if (delta.kind === 'upsert') pods.set(delta.podUid, delta);
      else pods.delete(delta.podUid);
  },
  bind: (recorder, [bindings]) => {
    recorder.bindings = bindings;
  },
  expire: (recorder, [nowMs]) => {
    recorder.nowMs = nowMs;
  },
  ingest: (recorder, [, nowMs], result) => {
    recorder.nowMs = nowMs;
    recorder.add('ingest', result);
  },
  query: (recorder, [{ kind }], answer) => recorder.answered(kind, answer),
  tick: (recorder, [nowMs], found) => recorder.ticked(found, nowMs),
};

/** Plays a case. Nothing else in this thread may use an engine meanwhile. */
export const record = async (
  { everyS, skipsEngine, play }: Case,
  keepsFull = false,
): Promise<Outputs> => {
  const outputs = new Outputs(everyS, keepsFull);
  if (skipsEngine) {
    await play(outputs);
    return outputs;
  }
  const recorders = new Map<AnalysisEngine, Recorder>();
  const prototype = Object.getPrototypeOf(createEngine({ detectors: [] }));
  const originals = Object.fromEntries(Object.keys(LISTENERS).map((key) => [key, prototype[key]]));
  for (const [name, listener] of Object.entries(LISTENERS)) {
    prototype[name] = function (this: AnalysisEngine, ...args: unknown[]) {
      const result = originals[name].apply(this, args);
      if (!recorders.has(this)) recorders.set(this, new Recorder(this, outputs));
      listener(recorders.get(this)!, args as never, result as never);
      return result;
    };
  }
  try {
    await play(outputs);
    for (const recorder of [...recorders.values()]) recorder.finish();
  } finally {
    Object.assign(prototype, originals);
  }
  return outputs;
};
