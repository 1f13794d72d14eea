// SPDX-License-Identifier: Apache-2.0

import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import { EXHAUSTION } from '../../base/domain/evidence/exhaustion.ts';
import type {
  TriggerFinding,
  WatchedCoverage,
  WorkloadCoverage,
} from '../../base/domain/telemetry/coverage.ts';
import { LEAK_CLASSES } from '../leaks/assess.ts';
import type { BoundTrigger } from '../triggers/bound-trigger.ts';

/** Memory that warms up or follows the load has a time to OOM too, but is not expected to get there. */
const exhaustedInMs = ({ detector, classification, measures }: Evidence): number => {
  const isExpected =
    detector !== 'MemoryLeak' || (LEAK_CLASSES as ReadonlySet<string>).has(classification);
  return (
    (isExpected ? measures[EXHAUSTION.get(detector)?.measure ?? ''] : undefined) ??
    Number.POSITIVE_INFINITY
  );
};

/** One for each detector that fires or predicts an exhaustion, whatever the number of containers. */
export const findingsIn = (evidence: readonly Evidence[]): readonly TriggerFinding[] =>
  [...Map.groupBy(evidence, ({ detector }) => detector)].flatMap(
    ([detector, own]): readonly TriggerFinding[] => {
      const isFiring = own.some(({ firing }) => firing);
      const inMs = own.reduce(
        (least, each) => Math.min(least, exhaustedInMs(each)),
        Number.POSITIVE_INFINITY,
      );
      if (Number.isFinite(inMs)) return [{ detector, isFiring, exhaustedInMs: inMs }];
      return isFiring ? [{ detector, isFiring }] : [];
    },
  );

/** Adds to each workload how many triggers watch it and have enough data, and what they find. */
export const withTriggers = (
  rows: readonly WorkloadCoverage[],
  triggers: readonly BoundTrigger[],
): readonly WatchedCoverage[] => {
  const watched = Map.groupBy(
    triggers.flatMap((trigger) => [...trigger.workloads()]),
    ([uid]) => uid,
  );
  const evidence = Map.groupBy(
    triggers.flatMap((trigger) => trigger.evidence()),
    ({ subject }) => subject.workload?.uid,
  );
  return rows.map((row) => {
    const own = watched.get(row.workload.uid) ?? [];
    const evaluated = own.filter(([, isEvaluated]) => isEvaluated).length;
    const findings = findingsIn(evidence.get(row.workload.uid) ?? []);
    return { ...row, triggers: { total: own.length, evaluated, findings } };
  });
};
