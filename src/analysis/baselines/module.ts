// SPDX-License-Identifier: Apache-2.0
/**
 * Saves what `workloads`, `signals` and the detectors have learned of a workload in one line, so that all of it is
 * restored or none.
 */

import { z } from 'zod';
import type { UnixMs } from '../../base/domain/clock.ts';
import type { Module } from '../core/module.ts';
import { list, text, timeMs } from '../core/saved-schemas.ts';
import type { KnownParty } from '../signals/parties.ts';
import { restoreFlows, savedFlowsSchema, saveFlows } from '../signals/saved-signals.ts';
import { FlowKnowledge } from '../signals/signal-store.ts';
import type { Shard, Shards } from '../triggers/detector-instances.ts';
import { Triggers } from '../triggers/triggers.ts';
import { WorkloadBook } from '../workloads/workload-store.ts';

/** The state of a detector waits so long for its trigger to run. */
const WAIT_MS = 600_000;

const templates = z.object({
  rollout: z.object({ template: text, former: text, sinceMs: timeMs, isReturn: z.boolean() }),
  known: list(text),
});

const schema = z.object({
  /** Empty for a service whose pods are not known. */
  uid: text,
  templates: templates.optional(),
  flows: savedFlowsSchema.optional(),
  /** By the question of their shard; each checks its own data. */
  detectors: list(z.tuple([text, z.unknown()])),
});

interface Learners {
  readonly workloads: WorkloadBook;
  readonly flows: FlowKnowledge;
  readonly shards: Pick<Shards<unknown>, 'all' | 'of' | 'onOpen'>;
}

/** No baseline is sure of more than three digits, which take a quarter of the room. The share of a volume needs four. */
const rounded = (_: string, value: unknown): unknown => {
  if (typeof value !== 'number' || Number.isInteger(value)) return value;
  return Math.abs(value) >= 100
    ? Math.round(value)
    : Number(value.toPrecision(Math.abs(value) < 1 ? 4 : 3));
};

interface Workload {
  readonly uid: string;
  readonly namespace: string;
  readonly shards: readonly Shard<unknown>[];
  readonly party?: KnownParty;
}

const workloadsOf = ({ flows, shards }: Learners): readonly Workload[] => {
  const watched = Map.groupBy(shards.all(), ({ workload }) => workload.uid);
  const heard = [...flows.parties.all()].map((party) => {
    const { uid = '', namespace = party.saidBy ?? '' } = party.workload ?? {};
    const own = watched.get(uid) ?? [];
    watched.delete(uid);
    return { uid, namespace, shards: own, party };
  });
  const unheard = [...watched].map(([uid, own]) => ({
    uid,
    namespace: own[0]?.workload.namespace ?? '',
    shards: own,
  }));
  return [...heard, ...unheard];
};

const hasFault = ({ flows }: Learners, { shards, party }: Workload): boolean =>
  shards.some(({ detector }) => detector.hasFault === true) ||
  [...(party === undefined ? [] : flows.signals.of(party).values())].some(({ signals }) =>
    signals.some(({ watch }) => watch.save().onsetMs !== undefined),
  );

const save = (learners: Learners, workload: Workload) => {
  const { uid, shards, party } = workload;
  const detectors = shards.flatMap(({ question, detector }) => {
    const saved = detector.save?.();
    return saved === undefined ? [] : [[question, saved]];
  });
  if (party === undefined && detectors.length === 0) return undefined;
  // A rollout must not be blamed for a fault that begins later, by a process that has not seen its good start.
  const templates = hasFault(learners, workload)
    ? learners.workloads.saveTemplates(uid)
    : undefined;
  return { uid, templates, flows: party && saveFlows(learners.flows, party), detectors };
};

export const baselines: Module = {
  start: (use) => {
    const learners = {
      workloads: use(WorkloadBook),
      flows: use(FlowKnowledge),
      shards: use(Triggers).shards,
    };
    const { workloads, flows, shards } = learners;
    /** By question. */
    const waiting = new Map<string, unknown>();
    let restoredMs: UnixMs = 0;
    shards.onOpen = (question, detector) => {
      const saved = waiting.get(question);
      try {
        if (waiting.delete(question)) detector.restore?.(saved);
      } catch {
        // The detector stays as it is, and learns again.
      }
    };
    const lines = (nowMs: UnixMs) => {
      if (nowMs - restoredMs > WAIT_MS) waiting.clear();
      return workloadsOf(learners).map((each) => ({
        namespace: each.namespace,
        priority: hasFault(learners, each) ? ('fault' as const) : ('baseline' as const),
        data: () => save(learners, each),
      }));
    };
    const restore = (data: unknown, nowMs: UnixMs): void => {
      const { uid, templates, flows: ofFlows, detectors } = schema.parse(data);
      restoredMs = nowMs;
      if (templates !== undefined) workloads.restoreTemplates(uid, templates);
      const rollout = workloads.rolloutOf(uid);
      if (ofFlows !== undefined)
        restoreFlows(flows, ofFlows, rollout === templates?.rollout ? rollout : null, nowMs);
      for (const [question, saved] of detectors) {
        const running = shards.of(question);
        if (running.length === 0) waiting.set(question, saved);
        for (const { detector } of running) detector.restore?.(saved);
      }
    };
    return { saved: { kind: 'workload', replacer: rounded, lines, restore } };
  },
};
