// SPDX-License-Identifier: Apache-2.0
/** Turns a situation into faults, each with its likeliest cause, other suspects and victims. */
import { type Disturbance, type Party, SURE, type Suspect } from '../../base/domain/disturbance.ts';
import { ESTABLISHED } from '../../theory/inference/shift.ts';
import { isAfter, isHarm } from './affected-service.ts';
import { type Candidate, candidatesOf, namespaceOf } from './candidates.ts';
import { DOUBTS, type Doubt, type DoubtCheck } from './doubt.ts';
import type { ByFeature } from './features.ts';
import { type Finding, isCause, isEstablished, isSymptom, natureOf } from './finding.ts';
import { type Ranked, ranked } from './ranking.ts';
import type { Situation } from './situation.ts';
import { plain, suspectOf } from './suspect.ts';
import { victimsOf } from './victims.ts';
import { WEIGHTS } from './weights.ts';

const MAX_SUSPECTS = 5;
/** Per namespace. More simultaneous faults probably have a common cause that sends no telemetry. */
const MAX_FAULTS = 16;

/** Unless a trigger fires, symptoms and log lines need more evidence: they reflect every glitch of every callee. */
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
  [...root.paths.keys()].some(
    (party) =>
      !taken.has(party) &&
      all.get(party)?.findings.some((each) => isEstablished(each) && isAfter(each, root)),
  );

/** The root cause and its competitors. Callees whose fault would look the same get half of the root's probability. */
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
  const competitors = root.instead.slice(0, MAX_SUSPECTS).flatMap(([party, probability]) => {
    const competitor = all.get(party);
    return competitor === undefined || parties.includes(party)
      ? []
      : { ...suspectOf(competitor), probability };
  });
  const others = [...lookAlikes, ...competitors].sort((a, b) => b.probability - a.probability);
  return [{ ...suspectOf(root), probability }, ...others.slice(0, MAX_SUSPECTS - 1)];
};

const uncertainty = ([first, second]: Disturbance['suspects']): string | null => {
  if (first.probability >= SURE) return null;
  const isClose = second !== undefined && second.probability > (1 - first.probability) / 4;
  return `${isClose ? second.party.name : 'something without telemetry'} could also be the cause`;
};

/** Replaceable, so that the benchmark can measure variants. */
export interface Model {
  readonly weights: ByFeature;
  readonly doubts: readonly DoubtCheck[];
}

/** Returns the faults among the candidates, highest score first. */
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

export const isDisturbed = ({ findings }: Situation): boolean => findings.some(isAlarming);

export const disturbancesOf = (situation: Situation): readonly Disturbance[] =>
  isDisturbed(situation)
    ? disturbancesAmong(candidatesOf(situation), {
        weights: WEIGHTS,
        doubts: Object.values(DOUBTS),
      })
    : [];
