// SPDX-License-Identifier: Apache-2.0
/** Saves and restores what the engine has learned, in pieces that are small enough not to hold up ingestion. */
import type { Answers } from '../../domain/analysis.ts';
import { dropOldest } from '../../domain/bounded-cache.ts';
import type { UnixMs } from '../../domain/clock.ts';
import { containerKey } from '../../domain/entity.ts';
import type { BoundDetector } from '../core/detector.ts';
import { restoreFlows } from '../signals/saved-signals.ts';
import { lifeStartMs } from '../windows/container-window.ts';
import { EarlierBuckets } from '../windows/restored-buckets.ts';
import { type Entry, entrySchema } from './entry.ts';
import { type Learners, savedLines } from './save.ts';

/** A piece ends after this many characters or lines. A longer line than the most is left out. */
const PIECE = { characters: 2 ** 17, lines: 256, mostOfLine: 2 ** 21 } as const;
/** The checkpoint and some replicas at once. A pass that is given up is never ended. */
const MAX_PASSES = 4;
/** The state of a detector waits so long for its trigger to run. */
const WAIT_MS = 600_000;

const succeeds = (work: () => void): boolean => {
  try {
    work();
    return true;
  } catch {
    return false;
  }
};

class Restorer {
  readonly #learners: Learners;
  /** By question. */
  readonly waiting = new Map<string, unknown>();
  restoredMs: UnixMs = 0;

  constructor(learners: Learners) {
    this.#learners = learners;
    learners.shards.onOpen = (question: string, detector: BoundDetector) => {
      const saved = this.waiting.get(question);
      // Data that is not valid leaves a detector as it is: it learns again.
      if (this.waiting.delete(question)) succeeds(() => detector.restore?.(saved));
    };
  }

  restore(entry: Entry, nowMs: UnixMs): void {
    const { store, flows, shards } = this.#learners;
    this.restoredMs = nowMs;
    if (entry.kind === 'container') {
      const facts = store.facts(entry.podUid, entry.container);
      if (facts === null || lifeStartMs(facts) !== entry.startedMs) return;
      const key = containerKey(entry.podUid, entry.container);
      const window = store.windowOf(key, facts.ref.pod.namespace, nowMs);
      if (window !== null) window.earlier = new EarlierBuckets(entry.windows, window.specs);
      return;
    }
    const { uid, templates, detectors } = entry;
    if (templates !== undefined) store.workloads.restoreTemplates(uid, templates);
    const rollout = store.workloads.rolloutOf(uid);
    if (entry.flows !== undefined)
      restoreFlows(flows, entry.flows, rollout === templates?.rollout ? rollout : null, nowMs);
    for (const [question, saved] of detectors) {
      const running = shards.of(question);
      if (running.length === 0) this.waiting.set(question, saved);
      for (const { detector } of running) detector.restore?.(saved);
    }
  }
}

const nextPiece = (
  lines: Iterator<string>,
): { readonly text: string; readonly isLast: boolean } => {
  let text = '';
  for (let count = 0; count < PIECE.lines && text.length < PIECE.characters; count += 1) {
    const { done, value } = lines.next();
    if (done) return { text, isLast: true };
    if (value.length <= PIECE.mostOfLine) text += value;
  }
  return { text, isLast: false };
};

/** Answers the two queries. */
export const learnedAnswers = (learners: Learners): Answers<'save' | 'restore'> => {
  const passes = new Map<number, Iterator<string>>();
  const restorer = new Restorer(learners);
  let lastCursor = 0;
  return {
    save: ({ kind, cursor, nowMs }) => {
      if (nowMs - restorer.restoredMs > WAIT_MS) restorer.waiting.clear();
      const lines = cursor === null ? savedLines(learners, nowMs) : passes.get(cursor);
      if (lines === undefined) throw new Error('too many replicas ask for the state at once');
      passes.delete(cursor ?? 0);
      const { text, isLast } = nextPiece(lines);
      if (isLast) return { kind, text, cursor: null };
      lastCursor += 1;
      passes.set(lastCursor, lines);
      dropOldest(passes, MAX_PASSES);
      return { kind, text, cursor: lastCursor };
    },
    restore: ({ kind, text, nowMs }) => {
      const lines = text.split('\n').filter((line) => line !== '');
      const restored = lines.filter((line) =>
        succeeds(() => restorer.restore(entrySchema.parse(JSON.parse(line)), nowMs)),
      ).length;
      return { kind, restored, invalid: lines.length - restored };
    },
  };
};
