// SPDX-License-Identifier: Apache-2.0
/** From a situation to its faults: each with its likeliest cause, the other suspects, and the victims. */
import {
  type Disturbance,
  type Party,
  SURE,
  type Suspect,
  type Victim,
} from '../../domain/disturbance.ts';
import { probabilitiesOf, scoreOf } from '../../theory/inference/choice.ts';
import { ESTABLISHED } from '../../theory/inference/shift.ts';
import { type Candidate, candidatesOf, namespaceOf } from './candidates.ts';
import { DOUBTS, type Doubt } from './doubt.ts';
import type { ByFeature } from './features.ts';
import { type Finding, isCause, isEstablished, isSymptom, natureOf } from './finding.ts';
import type { Situation } from './situation.ts';
import { clearest, plain, suspectOf } from './suspect.ts';
import { isAfter, isHarm, type Troubled } from './troubled.ts';
import { WEIGHTS } from './weights.ts';

const MAX_SUSPECTS = 5;
/** In one namespace. More faults at once are likelier to have a common cause that sends no telemetry. */
const MAX_FAULTS = 16;

interface Ranked extends Candidate {
  readonly score: number;
  readonly probability: number;
  /** Its rivals with the probability that they are the cause instead, the likeliest first. */
  readonly instead: readonly (readonly [Party, number])[];
}

const ranked = (candidates: readonly Candidate[], weights: ByFeature): readonly Ranked[] => {
  const scores = new Map(
    candidates.map(({ party, features }) => [party, scoreOf(features, weights)]),
  );
  const scoreAt = ({ party }: Troubled): number => scores.get(party) ?? Number.NEGATIVE_INFINITY;
  return candidates
    .map((each) => {
      const rivals = each.rivals.toSorted((a, b) => scoreAt(b) - scoreAt(a));
      const [probability = 0, ...others] = probabilitiesOf([each, ...rivals].map(scoreAt));
      const instead = rivals.map(({ party }, at) => [party, others[at] ?? 0] as const);
      return { ...each, score: scoreAt(each), probability, instead };
    })
    .sort((a, b) => b.score - a.score);
};

const victimOf = (party: Party, through: Party, findings: readonly Finding[]): Victim => {
  const symptoms = findings.filter((each) => isSymptom(each) && each.call === undefined);
  const shown = clearest(symptoms.length > 0 ? symptoms : findings).slice(0, 2);
  // One text has one namespace. What callers in others saw of the party is left out.
  const namespace = party.workload?.namespace ?? shown[0]?.namespace;
  const texts = shown.filter((each) => each.namespace === namespace).map(({ text }) => text);
  return {
    party: plain(party),
    through: through.name,
    text: texts.join('; ') || 'it propagates the failure',
    ...(namespace !== undefined && { namespace }),
  };
};

/**
 * The callers that the fault reaches, with those between; then the callees that it overloads or misuses. A party that
 * is likely a root cause itself is no victim.
 */
const victimsOf = (root: Ranked, all: ReadonlyMap<Party, Ranked>, causes: ReadonlySet<Party>) => {
  const suffering = (party: Party): readonly Finding[] =>
    causes.has(party) ? [] : (all.get(party)?.findings.filter((each) => isAfter(each, root)) ?? []);
  const reached = new Set<Party>();
  for (const [party, { through }] of [...root.ways].reverse()) {
    if (causes.has(party) || !(reached.has(party) || suffering(party).some(isHarm))) continue;
    reached.add(party).add(through);
  }
  const callers = [...root.ways].filter(([party]) => reached.has(party));
  const callees = root.below
    .filter(({ party }) => !reached.has(party) && suffering(party).length > 0)
    .filter(({ party }) => all.get(party)?.rivals.some((each) => each.party === root.party))
    .map(({ party }) => [party, { through: root.party }] as const);
  return [...callers, ...callees].map(([party, { through }]) => ({
    party,
    isShown: reached.has(party) || suffering(party).some(({ isFiring }) => isFiring),
    victim: victimOf(party, through, suffering(party)),
  }));
};

/** Unless a trigger fires, symptoms and log lines need more evidence: every hiccup of every callee shows in them. */
const isAlarming = (finding: Finding): boolean => {
  const { isFiring, family, evidence } = finding;
  if (isFiring) return true;
  if (natureOf(finding) === 'load') return false;
  if (isSymptom(finding) || family === 'logs') return evidence >= 2 * ESTABLISHED;
  // The queue behind a pause takes a while to drain.
  return evidence >= (family === 'selfTime' ? 1.5 : 1) * ESTABLISHED;
};

const mayExplain = (
  root: Ranked,
  all: ReadonlyMap<Party, Ranked>,
  taken: ReadonlySet<Party>,
): boolean =>
  root.findings.some((each) => isEstablished(each) && (isCause(each) || isHarm(each))) ||
  [...root.ways.keys()].some(
    (party) =>
      !taken.has(party) &&
      all.get(party)?.findings.some((each) => isEstablished(each) && isAfter(each, root)),
  );

/** What can be replaced, so that the benchmark can measure it. */
export interface Model {
  readonly weights: ByFeature;
  readonly doubts: readonly Doubt[];
}

/** Gives the disturbances among some candidates, the one with the strongest case first. Pure. */
export const disturbancesAmong = (
  candidates: readonly Candidate[],
  { weights, doubts }: Model,
): readonly Disturbance[] => {
  const all = new Map(ranked(candidates, weights).map((each) => [each.party, each]));
  const causes = new Set(
    [...all.values()].filter(({ probability }) => probability > 0.5).map(({ party }) => party),
  );
  const taken = new Set<Party>();
  const faults = new Map<string | undefined, number>();
  return [...all.values()].flatMap((root): readonly Disturbance[] => {
    if (taken.has(root.party) || !mayExplain(root, all, taken)) return [];
    causes.add(root.party);
    const victims = victimsOf(root, all, causes);
    for (const { party } of [root, ...victims]) taken.add(party);
    const count = (faults.get(namespaceOf(root)) ?? 0) + 1;
    faults.set(namespaceOf(root), count);
    const others = root.instead
      .slice(0, MAX_SUSPECTS - 1)
      .flatMap(([party, probability]): readonly Suspect[] => {
        const rival = all.get(party);
        return rival === undefined ? [] : [{ ...suspectOf(rival), probability }];
      });
    const rival = others.find(({ probability }) => probability > (1 - root.probability) / 4)?.party
      .name;
    const reasons = [
      ...doubts.map((doubt) => doubt(root)),
      count > MAX_FAULTS
        ? `more than ${MAX_FAULTS} simultaneous faults may have a common cause`
        : null,
      root.probability < SURE
        ? `${rival ?? 'something without telemetry'} could also be the cause`
        : null,
    ];
    return [
      {
        onsetMs: Math.round(root.onsetMs),
        suspects: [{ ...suspectOf(root), probability: root.probability }, ...others],
        doubt: reasons.find((each) => each !== null) ?? null,
        victims: victims.filter(({ isShown }) => isShown).map(({ victim }) => victim),
      },
    ];
  });
};

/** True when a situation has something to diagnose. */
export const isDisturbed = ({ findings }: Situation): boolean => findings.some(isAlarming);

/** Diagnoses a situation. Pure. */
export const disturbancesOf = (situation: Situation): readonly Disturbance[] =>
  isDisturbed(situation)
    ? disturbancesAmong(candidatesOf(situation), {
        weights: WEIGHTS,
        doubts: Object.values(DOUBTS),
      })
    : [];
