// SPDX-License-Identifier: Apache-2.0
/** From a situation to its faults: each with its likeliest cause, the other suspects, and the victims. */
import { type Disturbance, type Party, SURE, type Suspect } from '../../base/domain/disturbance.ts';
import { ESTABLISHED } from '../../theory/inference/shift.ts';
import { type Candidate, candidatesOf, namespaceOf } from './candidates.ts';
import { DOUBTS, type Doubt, type DoubtCheck } from './doubt.ts';
import type { ByFeature } from './features.ts';
import { type Finding, isCause, isEstablished, isSymptom, natureOf } from './finding.ts';
import { type Ranked, ranked } from './ranking.ts';
import type { Situation } from './situation.ts';
import { plain, suspectOf } from './suspect.ts';
import { isAfter, isHarm } from './troubled.ts';
import { victimsOf } from './victims.ts';
import { WEIGHTS } from './weights.ts';

const MAX_SUSPECTS = 5;
/** In one namespace. More faults at once are likelier to have a common cause that sends no telemetry. */
const MAX_FAULTS = 16;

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

/** The root and its rivals. Callees that would look the same in telemetry get half of the root's probability. */
const suspectsOf = (
  root: Ranked,
  all: ReadonlyMap<Party, Ranked>,
  alike: Doubt['alike'],
): Disturbance['suspects'] => {
  const { parties = [], kind = 'Code', text = '' } = alike ?? {};
  const probability = parties.length === 0 ? root.probability : root.probability / 2;
  const lookAlikes = parties.map(
    (party): Suspect => ({
      party: plain(party),
      podUid: null,
      kind,
      probability: probability / parties.length,
      signs: [{ text: `${party.name}: ${text}.`, namespace: namespaceOf(root), traceIds: [] }],
    }),
  );
  const rivals = root.instead.slice(0, MAX_SUSPECTS).flatMap(([party, probability]) => {
    const rival = all.get(party);
    return rival === undefined || parties.includes(party)
      ? []
      : { ...suspectOf(rival), probability };
  });
  const others = [...lookAlikes, ...rivals].sort((a, b) => b.probability - a.probability);
  return [{ ...suspectOf(root), probability }, ...others.slice(0, MAX_SUSPECTS - 1)];
};

const uncertainty = ([first, second]: Disturbance['suspects']): string | null => {
  if (first.probability >= SURE) return null;
  const isClose = second !== undefined && second.probability > (1 - first.probability) / 4;
  return `${isClose ? second.party.name : 'something without telemetry'} could also be the cause`;
};

/** What can be replaced, so that the benchmark can measure it. */
export interface Model {
  readonly weights: ByFeature;
  readonly doubts: readonly DoubtCheck[];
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
    const doubt = doubts.map((check) => check(root)).find((each) => each !== null);
    const suspects = suspectsOf(root, all, doubt?.alike);
    const ofMany =
      count > MAX_FAULTS
        ? `more than ${MAX_FAULTS} simultaneous faults may have a common cause`
        : null;
    return [
      {
        onsetMs: Math.round(root.onsetMs),
        suspects,
        doubt: doubt?.reason ?? ofMany ?? uncertainty(suspects),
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
