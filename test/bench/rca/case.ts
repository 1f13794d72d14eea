// SPDX-License-Identifier: Apache-2.0
// An incident that was replayed, and how answers to it are judged. The truth never reaches the engine.
import type { Family } from '../../../src/analysis/diagnosis/finding.ts';
import type { Situation } from '../../../src/analysis/diagnosis/situation.ts';
import {
  type Disturbance,
  isSure,
  type Suspect,
} from '../../../src/base/domain/diagnosis/disturbance.ts';
import type { FaultKind } from '../../../src/base/domain/diagnosis/fault.ts';
import { ESTABLISHED } from '../../../src/theory/inference/shift.ts';

/** What the engine knew at one time. */
export interface Moment {
  readonly situation: Situation;
  /** The fault has not begun yet, or has long been over: nobody is the cause. */
  readonly isHealthy: boolean;
}

/** What the engine knew at the end of an incident, and the truth. */
export interface Case {
  readonly id: string;
  readonly root: string;
  /** The kinds that are right; missing: the data does not say. */
  readonly kinds?: readonly FaultKind[];
  /** A rollback of the root would help. */
  readonly isOfRollout?: boolean;
  /** When the fault began; missing: the data does not say exactly. */
  readonly onsetMs?: number;
  readonly situation: Situation;
  /** What it knew at other moments, the oldest first. */
  readonly moments?: readonly Moment[];
  /** Where and when somebody noticed it. */
  readonly alert?: { readonly service: string; readonly atMs: number; readonly family: Family };
  /** The answer of the one-line rule; missing: the data has no series to apply it to. */
  readonly byRule?: string;
  /** Whether a trigger should fire and did, and how many fired before the fault. */
  readonly triggers?: {
    readonly isDue: boolean;
    readonly hasFired: boolean;
    readonly early: number;
  };
  /** Of decoding and taking in all its telemetry, history included. */
  readonly cpuMs: number;
  /** CPU time from the bodies of five seconds to the situation, where it was longest. */
  readonly delayMs: number;
}

/** CPU time of this process. */
export const cpuMs = (): number => {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
};

/** The situation with the onset given: the alert is a symptom, like that of a detector. */
export const alerted = ({ situation, alert }: Pick<Case, 'situation' | 'alert'>): Situation => {
  if (alert === undefined) return situation;
  const { calls, findings, rises = [] } = situation;
  const parties = [...calls.keys(), ...[...findings, ...rises].map(({ at }) => at)];
  const symptom = {
    at: parties.find(({ name }) => name === alert.service) ?? {
      name: alert.service,
      workload: null,
    },
    family: alert.family,
    onsetMs: alert.atMs,
    evidence: ESTABLISHED,
    among: 1,
    text: 'an alert fires',
    traceIds: [],
    podUids: [],
    isFiring: true,
  };
  return { ...situation, findings: [...findings, symptom] };
};

/** Distinct names: the first suspect of each disturbance, then their rivals. */
export const namesOf = (disturbances: readonly Disturbance[]): readonly string[] => {
  const all = disturbances.map(({ suspects }) => suspects);
  return [
    ...new Set([...all.map(([first]) => first), ...all.flat()].map(({ party }) => party.name)),
  ];
};

/** True when the loop may act on it. */
export const isActedOn = isSure;

/** True when it would let the loop act on an innocent workload, or roll an innocent release back. */
export const isHarmful = (
  found: Disturbance,
  truth: Pick<Case, 'root' | 'isOfRollout'>,
): boolean => {
  const [{ party, kind }] = found.suspects;
  const isWrong = party.name !== truth.root || (kind === 'Rollout' && !truth.isOfRollout);
  return isActedOn(found) && party.workload !== null && isWrong;
};

/** The kind decides what is done. Where the data names none, it says at most whether a rollback would help. */
export const isRightKind = ({ kind }: Suspect, { kinds, isOfRollout = false }: Case): boolean =>
  kinds?.includes(kind) ?? (kind === 'Rollout') === isOfRollout;

/** A count with Wilson's 95 % interval of its share. */
export const withInterval = (hits: number, all: number): string => {
  if (all === 0) return '-';
  const z = 1.96;
  const centre = (hits + z ** 2 / 2) / (all + z ** 2);
  const half = (z * Math.sqrt((hits * (all - hits)) / all + z ** 2 / 4)) / (all + z ** 2);
  return `${hits}/${all} [${Math.abs(centre - half).toFixed(2)}, ${(centre + half).toFixed(2)}]`;
};
