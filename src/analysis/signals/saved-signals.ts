// SPDX-License-Identifier: Apache-2.0
/** The saved state of one service's signals. It describes its callees in full, so it can be restored on its own. */

import { z } from 'zod';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { amount, list, text, timeMs } from '../core/saved-schemas.ts';
import type { Rollout } from '../workloads/templates.ts';
import type { Change } from './changes.ts';
import type { SavedServiceLogs } from './logs/log-patterns.ts';
import type { KnownService, SavedService } from './services.ts';
import type { SignalStore } from './signal-store.ts';
import { isMeasure, type Measure, type SavedOperation } from './signals.ts';

const index = z.int().min(0);

const service = z.object({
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

const change = z.object({
  kind: z.enum(['Configuration', 'Scaling']),
  atMs: timeMs,
  earliestMs: timeMs.exactOptional(),
  flag: z.object({ key: text, from: text.optional() }).exactOptional(),
  text,
});

export const savedSignalsSchema = z.object({
  parties: list(service),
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
  changes: list(change, 64),
  basis: text.optional(),
});

export interface SavedSignals {
  /** The service itself, then its callees. */
  readonly parties: readonly SavedService[];
  readonly operations: readonly SavedOperation[];
  readonly logs?: SavedServiceLogs | undefined;
  readonly changes: readonly Pick<Change, 'kind' | 'atMs' | 'earliestMs' | 'flag' | 'text'>[];
  /** The basis on which its load was counted. */
  readonly basis?: string | undefined;
}

export const saveServiceSignals = (flows: SignalStore, service: KnownService): SavedSignals => {
  const numbers = new Map([[service, 0]]);
  const numberOf = (each: KnownService): number => {
    if (!numbers.has(each)) numbers.set(each, numbers.size);
    return numbers.get(each) ?? 0;
  };
  const operations = [...flows.signals.of(service)].map(([name, each]) =>
    each.save(name, numberOf),
  );
  return {
    parties: [...numbers.keys()].map((each) => flows.parties.save(each)),
    operations,
    logs: flows.logs.save(service),
    changes: flows.changes.of(service).map(({ variant: _, ...saved }) => saved),
    basis: flows.loads.get(service)?.basis,
  };
};

/** Replaces a service's learned state. @param rollout the one that was saved with it, if still the newest */
export const restoreServiceSignals = (
  flows: SignalStore,
  saved: SavedSignals,
  rollout: Rollout | null,
  nowMs: UnixMs,
): void => {
  const parties = saved.parties.map((each) =>
    flows.parties.restore(each, saved.parties[0] ?? each),
  );
  const [service] = parties;
  if (!service) return;
  flows.signals.clear(service);
  for (const each of saved.operations) {
    // A rollout's good start is no evidence about a later rollout.
    const signals = rollout ? each.signals : each.signals.map(({ goodStart: _, ...rest }) => rest);
    if (flows.signals.of(service).has(each.name)) continue;
    flows.signals
      .operation(service, each.name, each.seenMs)
      ?.restore({ ...each, signals }, parties);
  }
  if (saved.logs !== undefined) flows.logs.restore(service, saved.logs);
  flows.changes.restore(service, saved.changes);
  if (saved.basis !== undefined) flows.loads.set(service, { basis: saved.basis, fromMs: 0 });
  if (service.isTraced) flows.resumption.begin(service.tenant, nowMs);
};
