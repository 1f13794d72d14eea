// SPDX-License-Identifier: Apache-2.0
/** Determines a candidate's kind of fault, which decides the actions that may be taken. */

import {
  type FaultKind,
  FROM_OUTSIDE,
  LOAD_FAULT_KINDS,
  workloadBehind,
} from '../../base/domain/diagnosis/fault.ts';
import type { Change } from '../signals/changes.ts';
import type { ServiceInGraph } from './affected-service.ts';
import { FAMILIES, type Family, type Finding } from './finding.ts';
import { changesBehind, isBehind } from './pod-contrast.ts';

/** Families that belong to the callee, unless attribution has moved them to the caller. */
const CALLEE_FAMILIES: readonly Family[] = ['silence', 'refused', 'lookup', 'query', 'remote'];
/** A rise in load must be large to be detected, so its onset appears this much later. */
const LOAD_LAG_MS = 45_000;

/** Metrics arrive too rarely to be established as early as traces, so any metric finding may explain a delay. */
const kindOfDelay = (kind: 'Slow' | 'Network', findings: readonly Finding[]): FaultKind => {
  const shows = (family: Family): boolean =>
    findings.some((each) => each.family === family && !each.isFading);
  if (shows('throttled')) return 'Cpu';
  if (kind === 'Network') return kind;
  return shows('cpu') ? 'Cpu' : shows('memory') ? 'Memory' : kind;
};

/** Failing calls are a code fault if the caller has changed, and otherwise a connectivity fault. */
const kindOfCalls = (first: Finding, { party, findings, situation }: ServiceInGraph): FaultKind => {
  if (isBehind([first], situation.changes.get(party))) return 'Code';
  return first.family === 'unreachable' ? 'Upstream' : kindOfDelay('Network', findings);
};

const ownKind = (candidate: ServiceInGraph): FaultKind => {
  const {
    party,
    leading: [first],
    findings,
    situation,
  } = candidate;
  const { kind } = FAMILIES[first?.family ?? 'failing'];
  if (kind === 'Slow' || kind === 'Network') return kindOfDelay(kind, findings);
  if (first === undefined) return kind;
  if (
    first.family === 'unreachable' ||
    (first.call?.caller === party && CALLEE_FAMILIES.includes(first.family))
  )
    return kindOfCalls(first, candidate);
  if (first.call === undefined) return kind;
  if (workloadBehind(party) === null && !situation.calls.has(party))
    return kind === 'Silent' ? 'Upstream' : kind;
  return kind === 'Upstream' ? kindOfDelay('Slow', findings) : kind;
};

/** An overloaded service also refuses requests. But if its callers are no busier, they are only retrying those. */
const surgeOf = (
  kind: FaultKind,
  { party, findings, leading, onsetMs, above, situation }: ServiceInGraph,
): Finding | undefined => {
  const isShed =
    leading[0]?.family === 'ownErrors' &&
    !isBehind(leading, situation.changes.get(party)) &&
    above.every((caller) => caller.findings.some(({ family }) => family === 'surge'));
  if (!isShed && !LOAD_FAULT_KINDS.includes(kind)) return undefined;
  return findings.find(
    (each) => each.family === 'surge' && !each.isFiring && each.onsetMs <= onsetMs + LOAD_LAG_MS,
  );
};

/** Also returns the surge and the changes that explain the fault, newest first. */
export const kindOf = (
  candidate: ServiceInGraph,
): {
  readonly kind: FaultKind;
  readonly ownKind: FaultKind;
  readonly surge: Finding | undefined;
  readonly changes: readonly Change[];
} => {
  const { party, findings, leading, situation } = candidate;
  const own = ownKind(candidate);
  const surge = surgeOf(own, candidate);
  const shown = surge === undefined ? own : 'Surge';
  const changes = changesBehind(leading, situation.changes.get(party), { symptom: shown });
  const isCleared = situation.changes.get(party)?.some((each) => each.isCleared) === true;
  const isRegression =
    findings.some(({ family }) => family === 'regression') &&
    !isCleared &&
    !FROM_OUTSIDE.includes(shown);
  return {
    kind: changes[0]?.kind ?? (isRegression ? 'Rollout' : shown),
    ownKind: shown,
    surge,
    changes,
  };
};
