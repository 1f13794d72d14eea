// SPDX-License-Identifier: Apache-2.0
/** The path of a trace: which places it visits, what it does in each, and whom it calls from there. */

/** A span. Those of one `place` share a clock; others may not. */
export interface Step {
  readonly id: number;
  /** 0: a root. */
  readonly parentId: number;
  readonly place: unknown;
  /** `takes`: a request or a message. `calls`: waits for an answer. `sends`: waits for none. */
  readonly role: 'takes' | 'calls' | 'sends' | 'works';
  readonly startMs: number;
  readonly durationMs: number;
}

/** One wait for somebody else. */
export interface Call<S> {
  /** The outermost span that waits; the answer itself where the caller has none. */
  readonly step: S;
  /** The innermost, which knows best who is called. */
  inner: S;
  /** Where the callee took it; `null`: no span tells. */
  answer: S | null;
}

/** What one place did for one request. */
export interface Visit<S> {
  readonly entry: S;
  /** Spans below the entry that are no part of a call. */
  readonly work: S[];
  readonly calls: Call<S>[];
}

interface Position<S> {
  readonly step: S;
  readonly visit: Visit<S>;
  readonly call: Call<S> | null;
}

const mayBegin = ({ role, parentId }: Step): boolean => role === 'takes' || parentId === 0;

const encloses = (outer: Step, inner: Step): boolean =>
  outer.place === inner.place &&
  outer.startMs <= inner.startMs &&
  inner.startMs <= outer.startMs + outer.durationMs;

/** Up to this many spans, a linear search is faster than building an index. */
const MAX_SCANNED = 24;

/** Looks up the last span with an id, among those that take requests or among the others. */
const finderOf = <S extends Step>(
  steps: readonly S[],
): ((id: number, takes: boolean) => S | undefined) => {
  if (steps.length <= MAX_SCANNED)
    return (id, takes) => {
      for (let at = steps.length - 1; at >= 0; at -= 1) {
        const step = steps[at] as S;
        if (step.id === id && (step.role === 'takes') === takes) return step;
      }
      return undefined;
    };
  const takers = new Map<number, S>();
  const others = new Map<number, S>();
  for (const step of steps) (step.role === 'takes' ? takers : others).set(step.id, step);
  return (id, takes) => (takes ? takers : others).get(id);
};

/**
 * Finds each span's parent. A server span may share the id of its client span, as those of Zipkin do. Some
 * instrumentations never end a span whose work has failed: its children belong to the request during which they ran.
 */
const parentsOf = <S extends Step>(steps: readonly S[]): ((step: S) => S | undefined) => {
  const find = finderOf(steps);
  let entries: readonly S[] | undefined;
  return (step) => {
    const parent =
      (step.role === 'takes' ? find(step.id, false) : undefined) ??
      find(step.parentId, true) ??
      find(step.parentId, false);
    if (parent !== undefined || mayBegin(step)) return parent;
    entries ??= steps.filter(mayBegin);
    return entries.find((entry) => encloses(entry, step));
  };
};

const childrenOf = <S extends Step>(
  steps: readonly S[],
): ((parent: S | undefined) => readonly S[]) => {
  if (steps.length <= MAX_SCANNED) {
    const parents = steps.map(parentsOf(steps));
    return (parent) => steps.filter((_, at) => parents[at] === parent);
  }
  const children = Map.groupBy(steps, parentsOf(steps));
  return (parent) => children.get(parent) ?? [];
};

/** True when a span lacks the request of its own process that it belongs to: that one is still running. */
export const isUnderWay = (steps: readonly Step[]): boolean => {
  const parentOf = parentsOf(steps);
  return steps.some((step) => !mayBegin(step) && parentOf(step) === undefined);
};

const within = <S extends Step>(step: S, visit: Visit<S>, call: Call<S> | null): Position<S> => {
  const isCall = step.role === 'calls' || step.role === 'sends';
  if (call !== null) {
    if (isCall) call.inner = step;
    return { step, visit, call };
  }
  const made = isCall ? { step, inner: step, answer: null } : null;
  if (made !== null) visit.calls.push(made);
  else if (step !== visit.entry) visit.work.push(step);
  return { step, visit, call: made };
};

const enter = <S extends Step>(entry: S): Position<S> =>
  within(entry, { entry, work: [], calls: [] }, null);

const below = <S extends Step>({ visit, call }: Position<S>, step: S): Position<S> => {
  const isLocal = step.place === visit.entry.place && (call === null || step.role !== 'takes');
  if (isLocal) return within(step, visit, call);
  if (call === null) visit.calls.push({ step, inner: step, answer: step });
  else if (call.step.role === 'calls') call.answer ??= step;
  return enter(step);
};

/** Cuts a trace into visits, callers first. One whose entry is missing is left out, and so are circles. */
export const visitsOf = <S extends Step>(steps: readonly S[]): readonly Visit<S>[] => {
  const children = childrenOf(steps);
  const positions = children(undefined).map(enter);
  const tops = positions.length;
  const visits: Visit<S>[] = [];
  for (let at = 0; at < positions.length; at += 1) {
    const position = positions[at] as Position<S>;
    const { step, visit } = position;
    if (step === visit.entry && (at >= tops || mayBegin(step))) visits.push(visit);
    for (const child of children(step)) positions.push(below(position, child));
  }
  return visits;
};
