// SPDX-License-Identifier: Apache-2.0
/** What was learned of one party, as plain data. It names its callees in full, so it can be restored alone. */

import { z } from 'zod';
import type { UnixMs } from '../../base/domain/clock.ts';
import { amount, list, text, timeMs } from '../core/saved-schemas.ts';
import type { Rollout } from '../workloads/templates.ts';
import type { Change } from './changes.ts';
import type { SavedLogBook } from './logs/log-patterns.ts';
import type { KnownParty, SavedParty } from './parties.ts';
import type { FlowKnowledge } from './signal-store.ts';
import { isMeasure, type Measure, type SavedOperation } from './signals.ts';

const index = z.int().min(0);

const party = z.object({
  key: text,
  name: text,
  namespace: text.optional(),
  saidBy: z.string().optional(),
  workload: z
    .object({ apiVersion: text, kind: text, namespace: text, name: text, uid: text })
    .nullable(),
  isDatabase: z.boolean(),
  isTraced: z.boolean(),
  seenMs: timeMs,
  names: list(z.string()),
});

const signal = z.object({
  measure: z.custom<Measure>(isMeasure),
  step: text.optional(),
  callee: index.optional(),
  goodStart: amount.optional(),
  usual: z.object({ count: amount, odd: amount }).refine(({ count, odd }) => odd <= count),
  values: list(z.number()),
  distanceMs: amount.min(1),
  onsetMs: timeMs.optional(),
});

const step = z.object({
  seen: amount,
  times: amount,
  repetitions: list(z.enum(['repeated', 'fanned']), 2),
});

const operation = z.object({
  name: text,
  seenMs: timeMs,
  signals: list(signal),
  form: z.object({ requests: amount, steps: list(z.tuple([text, step])) }),
  callees: list(z.tuple([text, index])),
  answerers: list(index),
});

const pattern = z.object({
  level: z.enum(['info', 'warning', 'error']),
  name: text,
  words: list(text, 64),
  firstMs: timeMs,
  toMs: timeMs,
  onsetMs: timeMs.optional(),
  usualTimes: amount,
});

export const savedFlowsSchema = z.object({
  parties: list(party),
  operations: list(operation),
  logs: z
    .object({
      slots: amount,
      sinceMs: timeMs,
      newestMs: timeMs,
      hasLogged: z.boolean(),
      patterns: list(pattern, 256),
    })
    .optional(),
  changes: list(z.object({ kind: z.enum(['Configuration', 'Scaling']), atMs: timeMs, text }), 64),
  basis: text.optional(),
});

export interface SavedFlows {
  /** The party itself, then its callees. */
  readonly parties: readonly SavedParty[];
  readonly operations: readonly SavedOperation[];
  readonly logs?: SavedLogBook | undefined;
  readonly changes: readonly Pick<Change, 'kind' | 'atMs' | 'text'>[];
  /** How its load was counted. */
  readonly basis?: string | undefined;
}

/** Returns what was learned of a party, as plain data. */
export const saveFlows = (flows: FlowKnowledge, party: KnownParty): SavedFlows => {
  const numbers = new Map([[party, 0]]);
  const numberOf = (each: KnownParty): number => {
    if (!numbers.has(each)) numbers.set(each, numbers.size);
    return numbers.get(each) ?? 0;
  };
  const operations = [...flows.signals.of(party)].map(([name, each]) => each.save(name, numberOf));
  return {
    parties: [...numbers.keys()].map((each) => flows.parties.save(each)),
    operations,
    logs: flows.logs.save(party),
    changes: flows.changes.of(party),
    basis: flows.loads.get(party)?.basis,
  };
};

/** Replaces what this process has learned of the party. @param rollout the one that was saved with it, if still the newest */
export const restoreFlows = (
  flows: FlowKnowledge,
  saved: SavedFlows,
  rollout: Rollout | null,
  nowMs: UnixMs,
): void => {
  const parties = saved.parties.map((each) => flows.parties.restore(each));
  const [party] = parties;
  if (!party) return;
  flows.signals.clear(party);
  for (const each of saved.operations) {
    // The good start of a rollout says nothing of a later one.
    const signals = rollout ? each.signals : each.signals.map(({ goodStart: _, ...rest }) => rest);
    if (flows.signals.of(party).has(each.name)) continue;
    flows.signals.operation(party, each.name, each.seenMs)?.restore({ ...each, signals }, parties);
  }
  if (saved.logs !== undefined) flows.logs.restore(party, saved.logs);
  flows.changes.restore(party, saved.changes);
  if (saved.basis !== undefined) flows.loads.set(party, { basis: saved.basis, fromMs: 0 });
  if (party.isTraced) flows.resumption.begin(nowMs);
};
