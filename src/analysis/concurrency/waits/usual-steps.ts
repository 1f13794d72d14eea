// SPDX-License-Identifier: Apache-2.0
/**
 * Learns which steps a workload's requests usually take, and in which order. A step that hangs sends no span, so this
 * is the only way to know what a stuck request waits for.
 */
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { Ring } from '../../core/ring.ts';
import type { ObservedRequest, Step } from '../observation/observed.ts';

const MAX_STEPS = 512;
const MAX_ROUTES = 64;
/** Successors of one step, and first steps of one route. */
const MAX_BRANCHES = 16;
const MAX_STEPS_OF_ROUTE = 32;
const MAX_CALLEES = 8;
const IDLE_MS = 3_600_000;
/** A shorter duration always counts as ordinary. */
const QUICK_MS = 1_000;

/** A duration that follows lasting changes, but hardly moves in a stall. */
class UsualDuration {
  ms: number | null = null;

  /** Returns whether a duration is an ordinary one. */
  add(ms: number, learns = true): boolean {
    const usualMs = this.ms ?? ms;
    const rate = ms < usualMs ? 0.1 : 0.01;
    if (learns) this.ms = usualMs + rate * (Math.min(ms, 2 * usualMs + 10) - usualMs);
    return ms < Math.max(QUICK_MS, 4 * usualMs);
  }
}

/** `lock` takes row locks; `bound` begins or ends a transaction; `acquire` takes a connection from a pool. */
type StepEffect = 'read' | 'lock' | 'bound' | 'acquire' | 'call';

/** One statement, or the calls to one peer. */
export interface UsualStep {
  readonly effect: StepEffect;
  /** A few words without values, such as `UPDATE orders`. */
  readonly text: string;
  /** Name of the SQL database; `null` for anything else. */
  readonly database: string | null;
  /** Address of its SQL server, or else the name of the database; `null` for anything else. */
  readonly server: string | null;
  /** The table in which it takes locks; empty: none. */
  readonly table: string;
  readonly next: Set<UsualStep>;
  /** Requests have ended after it. */
  mayBeLast: boolean;
  /** Uids of the workloads of the same namespace that answer it. */
  readonly callees: Set<string>;
  /** When it last ended in its usual time, in any replica. */
  answeredMs: UnixMs;
  /** For calls only: those that got a response, and those that failed after a wait. */
  readonly calls: { readonly answered: Ring; readonly timedOut: Ring } | null;
  readonly duration: UsualDuration;
  /** The longest recent untraced gap after this step in a successful request, as in a job that computes. */
  pause: { readonly ms: number; readonly atMs: UnixMs };
  seenMs: UnixMs;
}

/** One route, or one kind of message. */
export interface UsualRoute {
  readonly name: string;
  readonly first: Set<UsualStep>;
  /** What follows each step in this route. */
  readonly next: Map<UsualStep, Set<UsualStep>>;
  readonly duration: UsualDuration;
  /** The longest successful request while its pod was not stuck, such as a long poll. */
  longestMs: number;
  seenMs: UnixMs;
}

/** The window over which calls are counted. */
export const CALLS_MS = 30_000;

/** A ring that covers `keptMs` before the current bucket of five seconds. */
export const recentSums = (keptMs: number): Ring =>
  new Ring({ stepMs: 5_000, buckets: keptMs / 5_000 + 1 });

const effectOf = (step: Step): StepEffect | null => {
  if (step.kind !== 'database') return 'call';
  const { effect, guards, tables } = step.form;
  if (effect === 'acquire') return effect;
  if (effect === 'begin' || effect === 'commit' || effect === 'rollback') return 'bound';
  if (tables.length > 0 && (effect === 'write' || guards.includes('row-lock'))) return 'lock';
  // A pool checks its connections with empty statements, whose spans are named after the database.
  return effect === 'other' && ['', step.database].includes(step.form.text) ? null : 'read';
};

/** Returns whether a step is part of an acquisition around it. Node.js rounds starts to milliseconds. */
const opensFor = (step: Step, around: Step | undefined): boolean =>
  step.kind === 'database' &&
  (step.form.effect === 'other' || step.form.effect === 'acquire') &&
  around?.kind === 'database' &&
  around.form.effect === 'acquire' &&
  step.startMs >= around.startMs - 1 &&
  step.endMs <= around.endMs + 1 &&
  (step.form.effect === 'other' || step.endMs - step.startMs < around.endMs - around.startMs);

const create = (step: Step, effect: StepEffect, nowMs: UnixMs): UsualStep => {
  const isCall = step.kind !== 'database';
  const [table = ''] = isCall ? [] : step.form.tables;
  const sql = isCall || step.system === 'redis' ? null : step;
  return {
    effect,
    text: isCall ? 'a call' : `${step.form.operation} ${table}`.trim(),
    database: sql?.database ?? null,
    server: sql && (sql.server || sql.database),
    table: effect === 'lock' ? table : '',
    next: new Set(),
    mayBeLast: false,
    callees: new Set(),
    answeredMs: 0,
    seenMs: nowMs,
    calls: isCall ? { answered: recentSums(CALLS_MS), timedOut: recentSums(CALLS_MS) } : null,
    duration: new UsualDuration(),
    pause: { ms: 0, atMs: nowMs },
  };
};

const addBounded = <Item>(set: Set<Item>, item: Item, most: number): void => {
  if (set.size < most) set.add(item);
};

const branchesOf = ({ first, next }: UsualRoute, after?: UsualStep): Set<UsualStep> | undefined => {
  if (after === undefined) return first;
  if (!next.has(after) && next.size < MAX_STEPS_OF_ROUTE) next.set(after, new Set());
  return next.get(after);
};

export const addCallee = ({ callees }: UsualStep, workloadUid: string): void =>
  addBounded(callees, workloadUid, MAX_CALLEES);

/** A step of one request, with what was learned about such steps. */
export interface TakenStep {
  readonly step: Step;
  readonly usual: UsualStep;
}

/** Records how long a successful request worked after each of its steps. */
export const notePauses = (taken: readonly TakenStep[], endMs: UnixMs, nowMs: UnixMs): void => {
  for (const [at, { step, usual }] of taken.entries()) {
    const ms = (taken[at + 1]?.step.startMs ?? endMs) - step.endMs;
    if (ms > usual.pause.ms || nowMs - usual.pause.atMs > IDLE_MS)
      usual.pause = { ms, atMs: nowMs };
  }
};

/** The steps and routes of one workload. */
export class UsualSteps {
  readonly #steps = new Map<string, UsualStep>();
  readonly routes = new Map<string, UsualRoute>();
  /** The instrumentation sends BEGIN, so a write without one holds no lock. */
  showsTransactions = false;
  /** When a step or route was last dropped because of a limit. What requests wait for is then unknown. */
  overflowMs: UnixMs = 0;

  all(): readonly UsualStep[] {
    return [...this.#steps.values()];
  }

  /** Returns the steps of a request that can hang, without those that run inside an acquisition. */
  of({ steps }: ObservedRequest, nowMs: UnixMs): readonly TakenStep[] {
    const taken: TakenStep[] = [];
    for (const [at, step] of steps.entries()) {
      const effect = effectOf(step);
      if (effect === null || opensFor(step, steps[at - 1]) || opensFor(step, steps[at + 1]))
        continue;
      const usual = this.#usual(step, effect, nowMs);
      if (usual !== null) taken.push({ step, usual });
    }
    return taken;
  }

  /** Finds or adds a route; `null` if the limit is reached. */
  route(name: string, nowMs: UnixMs): UsualRoute | null {
    const known = this.routes.get(name);
    if (known === undefined && this.routes.size >= MAX_ROUTES) return null;
    const route = known ?? {
      name,
      first: new Set(),
      next: new Map(),
      duration: new UsualDuration(),
      longestMs: 0,
      seenMs: nowMs,
    };
    this.routes.set(name, route);
    route.seenMs = nowMs;
    return route;
  }

  /** Learns the order of steps from a request that went well. */
  learn(route: UsualRoute | null, taken: readonly TakenStep[]): void {
    let before: UsualStep | undefined;
    for (const { usual } of taken) {
      if (before !== undefined) addBounded(before.next, usual, MAX_BRANCHES);
      const ofRoute = route && branchesOf(route, before);
      if (ofRoute) addBounded(ofRoute, usual, MAX_BRANCHES);
      before = usual;
    }
    const last = taken.at(-1);
    if (last !== undefined) last.usual.mayBeLast = true;
  }

  /** Forgets steps and routes that requests no longer take. */
  expire(nowMs: UnixMs): void {
    const isIdle = ({ seenMs }: { seenMs: UnixMs }): boolean => nowMs - seenMs > IDLE_MS;
    for (const [name, route] of this.routes) if (isIdle(route)) this.routes.delete(name);
    for (const [key, step] of this.#steps) {
      if (!isIdle(step)) continue;
      this.#steps.delete(key);
      for (const { next } of this.#steps.values()) next.delete(step);
      for (const { first, next } of this.routes.values()) {
        next.delete(step);
        for (const branches of [first, ...next.values()]) branches.delete(step);
      }
    }
  }

  /** One query on a table can be slow while others are not, so each statement has its own key while capacity lasts. */
  #keyOf(step: Step, effect: StepEffect): string {
    if (step.kind !== 'database') return step.peer;
    const { form } = step;
    const database = `${step.server}/${step.database}`;
    const exact = `${database} ${form.text}`;
    if (this.#steps.size < MAX_STEPS / 2 || this.#steps.has(exact)) return exact;
    return `${effect} ${database} ${form.operation} ${form.tables[0] ?? ''}`;
  }

  #usual(step: Step, effect: StepEffect, nowMs: UnixMs): UsualStep | null {
    const key = this.#keyOf(step, effect);
    const known = this.#steps.get(key);
    if (known === undefined && this.#steps.size >= MAX_STEPS) {
      this.overflowMs = nowMs;
      return null;
    }
    const usual = known ?? create(step, effect, nowMs);
    if (known === undefined) this.#steps.set(key, usual);
    usual.seenMs = nowMs;
    if (step.kind === 'database' && step.form.effect === 'begin' && step.system !== 'redis')
      this.showsTransactions = true;
    return usual;
  }
}
