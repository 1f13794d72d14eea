// SPDX-License-Identifier: Apache-2.0
/** Computes the status of an InvariantSpec. Pure. */

import { type ConditionResult, conditionFor, withStalled } from '../../api/conditions.ts';
import {
  exceptionFor,
  type InvariantSpec,
  type InvariantStatus,
} from '../../api/invariant-spec.ts';
import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { Sources } from '../../base/domain/evidence/sources.ts';
import type { ConditionReason } from '../../base/domain/reasons/status.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { timeText } from '../../base/domain/runtime/clock.ts';
import { MAX_VIOLATIONS } from '../incidents/retention.ts';
import type { InvariantResult } from '../safety/invariant.ts';

/** The result of evaluating an invariant for one workload. */
export interface WorkloadEvaluation {
  readonly workload: WorkloadFacts;
  readonly result: InvariantResult;
  /** Of the telemetry behind a violation. */
  readonly sources?: Sources | undefined;
}

type Row = NonNullable<InvariantStatus['workloads']>[number];

/** A status lists at most this many workloads. The message gives the total. */
const MAX_ROWS = 50;

const REASONS = { True: 'Holds', False: 'Violated', Unknown: 'DataMissing' } as const;

/** Why `Holds` is Unknown when a rule has exceeded a limit; see docs/reference/limits.md. */
const LIMIT_EXCEEDED = 'LimitExceeded';

const LIMIT_NOTE = `; no further Incident is opened, because the namespace has reached the limit of ${MAX_VIOLATIONS} Incidents about InvariantSpecs: fix or delete rules that do not hold`;

const limitNoteOf = (verdict: InvariantResult['verdict'], isFull = false): string =>
  isFull && verdict === 'False' ? LIMIT_NOTE : '';

const isOverLimit = ({ result }: WorkloadEvaluation): boolean =>
  result.verdict === 'Unknown' && result.limit !== undefined;

const lacksData = ({ result }: WorkloadEvaluation): boolean =>
  result.verdict === 'Unknown' && result.isObserving !== true;

const reasonOf = (
  verdict: InvariantResult['verdict'],
  evaluations: readonly WorkloadEvaluation[],
): ConditionReason => {
  if (verdict !== 'Unknown') return REASONS[verdict];
  if (evaluations.some(isOverLimit)) return LIMIT_EXCEEDED;
  return evaluations.some(lacksData) ? REASONS[verdict] : 'WindowIncomplete';
};

/** Names a workload in a status. */
export const nameOf = ({ ref }: WorkloadFacts): string => `${ref.kind}/${ref.name}`;

const rowsOf = (
  { status }: InvariantSpec,
  evaluations: readonly WorkloadEvaluation[],
  nowMs: UnixMs,
): readonly Row[] =>
  evaluations.flatMap(({ workload, result: { verdict, values } }): Row[] => {
    if (verdict === 'True') return [];
    const name = nameOf(workload);
    const before = status?.workloads?.find((each) => each.workload === name);
    const since = before?.verdict === verdict ? before.since : timeText(nowMs);
    return [{ workload: name, verdict, since, values }];
  });

/** Only a listed violation gets an Incident, so unknown workloads must not take its place. */
const listed = (rows: readonly Row[]): Row[] =>
  rows
    .toSorted((a, b) => Number(b.verdict === 'False') - Number(a.verdict === 'False'))
    .slice(0, MAX_ROWS);

/** The usual causes are a misspelled name, or labels that only the pods have. */
const nothingSelected = ({ spec: { target } }: InvariantSpec): string => {
  const { kind, resourceName, selector } = target;
  const isByLabels = resourceName === undefined && Object.keys(selector ?? {}).length > 0;
  const what = isByLabels
    ? `no ${kind} has these labels (pod labels are not matched)`
    : `there is no ${kind}${resourceName === undefined ? '' : ` ${resourceName}`} in this namespace`;
  return `${what}: check \`spec.target\``;
};

/** Describes one workload with this verdict and its values, and counts the others. */
const messageOf = (
  invariant: InvariantSpec,
  evaluations: readonly WorkloadEvaluation[],
  verdict: InvariantResult['verdict'],
): string => {
  const same = evaluations.filter(({ result }) => result.verdict === verdict);
  const first = same.find(isOverLimit) ?? same.find(lacksData) ?? same[0];
  if (first === undefined) return nothingSelected(invariant);
  const more = same.length === 1 ? '' : `; likewise for ${same.length - 1} more`;
  return `${nameOf(first.workload)}: ${first.result.values}${more}`;
};

const exceptionsOf = (
  { spec }: InvariantSpec,
  excepted: readonly WorkloadFacts[],
  nowMs: UnixMs,
): string =>
  excepted
    .slice(0, 3)
    .map((workload) => {
      const { until, reason } = exceptionFor(spec, workload, nowMs) ?? { until: '', reason: '' };
      return `; ${nameOf(workload)} has an exception until ${until}: ${reason}`;
    })
    .join('');

/** A violation is a problem of a workload, not of the rule, so it does not affect `Ready`. */
const readyCondition = (fault: string | null): ConditionResult =>
  fault === null
    ? { type: 'Ready', holds: true, reason: 'Watching', message: 'the spec is valid' }
    : { type: 'Ready', holds: false, reason: 'Invalid', message: fault };

/** Computes the status: False if any workload violates the invariant, else Unknown if any cannot be evaluated. */
export const invariantStatus = (
  invariant: InvariantSpec,
  seen: {
    readonly evaluations: readonly WorkloadEvaluation[];
    /** Workloads with an active exception. */
    readonly excepted: readonly WorkloadFacts[];
    /** Why the invariant itself is invalid; `null` if it is valid. */
    readonly fault: string | null;
    /** The namespace has reached its limit of Incidents. */
    readonly isFull?: boolean;
  },
  nowMs: UnixMs,
): InvariantStatus => {
  const { metadata, status: before } = invariant;
  const { evaluations, excepted, fault } = seen;
  const has = (verdict: InvariantResult['verdict']): boolean =>
    evaluations.some(({ result }) => result.verdict === verdict);
  const isEmpty = evaluations.length === 0;
  // An empty selection would be vacuously true, but usually means that a name is misspelled.
  const isUnknown = has('Unknown') || (isEmpty && excepted.length === 0);
  const status = has('False') ? 'False' : isUnknown || fault !== null ? 'Unknown' : 'True';
  const previous = before?.conditions?.find(({ type }) => type === 'Holds');
  const rows = rowsOf(invariant, evaluations, nowMs);
  const summary =
    isEmpty && excepted.length > 0
      ? 'every workload has an exception'
      : messageOf(invariant, evaluations, status);
  const message = `${summary}${exceptionsOf(invariant, excepted, nowMs)}${limitNoteOf(status, seen.isFull)}`;
  return {
    observedGeneration: metadata.generation,
    conditions: withStalled([
      {
        type: 'Holds',
        status,
        reason:
          fault === null
            ? isEmpty && isUnknown
              ? 'NoWorkload'
              : reasonOf(status, evaluations)
            : 'Invalid',
        message: fault ?? message,
        observedGeneration: metadata.generation,
        lastTransitionTime:
          previous?.status === status ? previous.lastTransitionTime : timeText(nowMs),
      },
      conditionFor(invariant, readyCondition(fault), nowMs),
    ]),
    ...(rows.length === 0 ? {} : { workloads: listed(rows) }),
  };
};
