// SPDX-License-Identifier: Apache-2.0
/** Turns a situation into faults, each with its likeliest cause, other suspects and victims. */

import type { Disturbance, Suspect, Victim } from '../../base/domain/diagnosis/disturbance.ts';
import { MIN_CAUSE_PROBABILITY, type Party } from '../../base/domain/diagnosis/fault.ts';
import { stated } from '../../base/domain/evidence/observation.ts';
import { probabilitiesOf, scoreOf } from '../../theory/inference/choice.ts';
import { ESTABLISHED } from '../../theory/inference/shift.ts';
import { type AffectedService, isCutOff, isHarm, mayFollow } from './affected-service.ts';
import { type Candidate, candidatesOf, namespaceOf } from './candidates.ts';
import { DOUBTS, type Doubt, type DoubtCheck } from './doubt.ts';
import { type ByFeature, withoutRises } from './features.ts';
import {
  type Finding,
  isAfter,
  isCause,
  isEstablished,
  isSymptom,
  natureOf,
  SIGNIFICANT_PART,
} from './finding.ts';
import { relatedSituations } from './related.ts';
import { isClear } from './rises.ts';
import type { Situation } from './situation.ts';
import { clearest, plain, suspectOf } from './suspect.ts';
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

/** A candidate with the probability that it is a root cause. */
interface Ranked extends Candidate {
  readonly score: number;
  readonly probability: number;
  /** The same by findings alone, so that no rise makes a cause sure. */
  readonly byFindings: number;
  readonly scoreByFindings: number;
  /** Its rivals with the probability that each is the cause instead, likeliest first. */
  readonly instead: readonly (readonly [Party, number])[];
}

const scoresOf = (candidates: readonly Candidate[], score: (features: ByFeature) => number) => {
  const scores = new Map(candidates.map(({ party, features }) => [party, score(features)]));
  return ({ party }: AffectedService): number => scores.get(party) ?? Number.NEGATIVE_INFINITY;
};

/** Highest score first. */
const ranked = (candidates: readonly Candidate[], weights: ByFeature): readonly Ranked[] => {
  const scoreAt = scoresOf(candidates, (features) => scoreOf(features, weights));
  const plainAt = scoresOf(candidates, (features) => scoreOf(withoutRises(features), weights));
  return candidates
    .map((each) => {
      const rivals = each.rivals.toSorted((a, b) => scoreAt(b) - scoreAt(a));
      const [probability = 0, ...others] = probabilitiesOf([each, ...rivals].map(scoreAt));
      const [byFindings = 0] = probabilitiesOf([each, ...each.competitors].map(plainAt));
      const instead = rivals.map(({ party }, at) => [party, others[at] ?? 0] as const);
      return {
        ...each,
        score: scoreAt(each),
        probability,
        byFindings,
        scoreByFindings: plainAt(each),
        instead,
      };
    })
    .sort((a, b) => b.score - a.score);
};

/** It has a rise, and no rival is likelier. */
const leadsByRise = ({ rises, probability, instead }: Ranked): boolean =>
  rises.own.length > 0 && probability > (instead[0]?.[1] ?? 0);

const mayExplain = (
  root: Ranked,
  all: ReadonlyMap<Party, Ranked>,
  taken: ReadonlySet<Party>,
): boolean =>
  root.findings.some((each) => isEstablished(each) && (isCause(each) || isHarm(each))) ||
  (leadsByRise(root) && root.rises.own.some(isClear)) ||
  [
    ...root.paths.keys(),
    ...(leadsByRise(root) ? root.unlinked.map(({ party }) => party) : []),
  ].some(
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
      signs: [{ ...stated(party.name, text), namespace: namespaceOf(root), traceIds: [] }],
    }),
  );
  const competitors = root.instead.slice(0, MAX_SUSPECTS).flatMap(([party, probability]) => {
    const competitor = all.get(party);
    return competitor === undefined || parties.includes(party)
      ? []
      : {
          ...suspectOf(competitor),
          probability,
          ...(root.unlinked.some((each) => each.party === party) && { isUnlinked: true as const }),
        };
  });
  const others = [...lookAlikes, ...competitors].sort((a, b) => b.probability - a.probability);
  return [{ ...suspectOf(root), probability }, ...others.slice(0, MAX_SUSPECTS - 1)];
};

const uncertainty = ([first, second]: Disturbance['suspects']): string | null => {
  if (first.probability >= MIN_CAUSE_PROBABILITY) return null;
  const isClose = second !== undefined && second.probability > (1 - first.probability) / 4;
  return `${isClose ? second.party.name : 'something without telemetry'} could also be the cause`;
};

const unconfirmed = ({ byFindings, situation }: Ranked): string | null =>
  byFindings >= MIN_CAUSE_PROBABILITY && situation.findings.some(isAlarming)
    ? null
    : 'its metrics rose the most, but that alone does not confirm a cause';

/** Replaceable, so that the benchmark can measure variants. */
export interface Model {
  readonly weights: ByFeature;
  readonly doubts: readonly DoubtCheck[];
}

const victimOf = (party: Party, through: Party, findings: readonly Finding[]): Victim => {
  const symptoms = findings.filter((each) => isSymptom(each) && each.call === undefined);
  const fails = (each: Finding): number => Number(each.family === 'failing' && isEstablished(each));
  const shown = clearest(symptoms.length > 0 ? symptoms : findings)
    .toSorted((a, b) => fails(b) - fails(a))
    .slice(0, 2);
  // A text belongs to one namespace, so omit what callers in other namespaces observed.
  const namespace = party.workload?.namespace ?? shown[0]?.namespace;
  const own = shown.filter((each) => each.namespace === namespace);
  return {
    party: plain(party),
    through: through.name,
    text: own.map(({ text }) => text).join('; ') || 'it propagates the failure',
    errors: own.flatMap(({ errors = [] }) => errors),
    hosts: own.flatMap(({ hosts = [] }) => hosts),
    ...(namespace !== undefined && { namespace }),
  };
};

/** These harm no request until something is full, and then the service crashes or fails by itself. */
const LATENT: readonly Finding['family'][] = ['leak', 'memory', 'volume'];

/** Its requests fail in calls, and nothing that is left against it could make them fail. */
const isLatent = ({ findings, left }: Ranked): boolean => {
  const own = [...left].filter(([each, rest]) => isEstablished(each) && rest >= SIGNIFICANT_PART);
  return (
    findings.some((each) => each.family === 'failedCalls' && isEstablished(each)) &&
    own.some(([{ family }]) => family === 'leak' || family === 'volume') &&
    own.every(([{ family }]) => LATENT.includes(family))
  );
};

/**
 * The callers that the fault reaches, including intermediate ones, then the callees that it overloads or misuses. A
 * likely root cause is never a victim, unless its own fault is latent.
 */
const victimsOf = (root: Ranked, all: ReadonlyMap<Party, Ranked>, causes: ReadonlySet<Party>) => {
  const latent = new Set(
    [...root.paths]
      .filter(([, { certainty }]) => certainty === 1)
      .flatMap(([party]) => all.get(party) ?? [])
      .filter(isLatent)
      .map(({ party }) => party),
  );
  const isApart = (party: Party): boolean => causes.has(party) && !latent.has(party);
  const suffering = (party: Party): readonly Finding[] =>
    isApart(party) ? [] : (all.get(party)?.findings.filter((each) => mayFollow(each, root)) ?? []);
  const reached = new Set<Party>();
  for (const [party, { through }] of [...root.paths].reverse()) {
    if (isApart(party) || !(reached.has(party) || suffering(party).some(isHarm))) continue;
    reached.add(party).add(through);
  }
  const callers = [...root.paths].filter(([party]) => reached.has(party));
  const callees = root.below
    .filter(({ party }) => !reached.has(party) && suffering(party).length > 0)
    .filter(({ party }) => all.get(party)?.competitors.some((each) => each.party === root.party))
    .map(({ party }) => [party, { through: root.party }] as const);
  return [...callers, ...callees].map(([party, { through }]) => ({
    party,
    isShown: reached.has(party) || suffering(party).some(({ isFiring }) => isFiring),
    victim: {
      ...victimOf(party, through, suffering(party)),
      ...(latent.has(party) && { hasLatentFault: true as const }),
      ...(isCutOff(party, root) && { isCutOff: true as const }),
    },
  }));
};

/**
 * Where no telemetry says who calls whom, services whose symptoms began together are listed with the likeliest
 * cause. A conclusive cause has no unlinked rivals: its victims do not count against its rollback.
 */
const coincidingWith = (root: Ranked, isFree: (party: Party) => boolean) =>
  (leadsByRise(root) ? root.unlinked : []).flatMap(({ party, findings }) => {
    const harm = findings.filter((each) => isHarm(each) && isEstablished(each));
    if (!isFree(party) || !harm.some((each) => isAfter(each, root))) return [];
    const victim = victimOf(party, root.party, harm);
    const text = `began at the same time, though no telemetry links the two: ${victim.text}`;
    return { party, isShown: true, victim: { ...victim, text, isUnlinked: true as const } };
  });

/** Returns the faults among the candidates, highest score first. */
export const disturbancesAmong = (
  candidates: readonly Candidate[],
  { weights, doubts }: Model,
): readonly Disturbance[] => {
  const all = new Map(ranked(candidates, weights).map((each) => [each.party, each]));
  const causes = new Set(
    [...all.values()]
      .filter(({ probability, byFindings }) => Math.max(probability, byFindings) > 0.5)
      .map(({ party }) => party),
  );
  const taken = new Set<Party>();
  const faults = new Map<string | undefined, number>();
  // Those that may be sure take their victims first, in an order that no rise changes.
  const turnOf = (each: Ranked): number =>
    each.byFindings >= MIN_CAUSE_PROBABILITY ? each.scoreByFindings : 0;
  const inTurn = [...all.values()].sort((a, b) => turnOf(b) - turnOf(a));
  const found = inTurn.flatMap((root): readonly (Disturbance & Pick<Ranked, 'score'>)[] => {
    if (taken.has(root.party) || !mayExplain(root, all, taken)) return [];
    causes.add(root.party);
    const victims = isLatent(root)
      ? []
      : [
          ...victimsOf(root, all, causes),
          ...coincidingWith(root, (party) => !causes.has(party) && !taken.has(party)),
        ];
    taken.add(root.party);
    for (const { party, victim } of victims) if (!('hasLatentFault' in victim)) taken.add(party);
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
        score: root.score,
        onsetMs: Math.round(root.onsetMs),
        suspects,
        doubt: doubt?.reason ?? ofMany ?? uncertainty(suspects) ?? unconfirmed(root),
        victims: victims.filter(({ isShown }) => isShown).map(({ victim }) => victim),
      },
    ];
  });
  return found.sort((a, b) => b.score - a.score).map(({ score: _, ...each }) => each);
};

export const isDisturbed = ({ findings, rises = [] }: Situation): boolean =>
  findings.some(isAlarming) || rises.some(isClear);

export const disturbancesOf = (situation: Situation): readonly Disturbance[] => {
  const disturbed = isDisturbed(situation) ? relatedSituations(situation).filter(isDisturbed) : [];
  return disturbancesAmong(
    disturbed.flatMap((each) => candidatesOf(each)),
    { weights: WEIGHTS, doubts: Object.values(DOUBTS) },
  );
};
