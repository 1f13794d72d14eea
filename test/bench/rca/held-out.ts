// SPDX-License-Identifier: Apache-2.0
// Scores each system with weights that were fitted on the others, for the whole diagnosis and for variants of it.

import { RULES } from '../../../src/analysis/diagnosis/attribution.ts';
import { type Candidate, candidatesOf } from '../../../src/analysis/diagnosis/candidates.ts';
import { disturbancesAmong, isDisturbed } from '../../../src/analysis/diagnosis/disturbances.ts';
import { DOUBTS } from '../../../src/analysis/diagnosis/doubt.ts';
import { DISCOUNTS } from '../../../src/analysis/diagnosis/explained.ts';
import type { ByFeature, Feature } from '../../../src/analysis/diagnosis/features.ts';
import type { Situation } from '../../../src/analysis/diagnosis/situation.ts';
import { WEIGHTS } from '../../../src/analysis/diagnosis/weights.ts';
import type { Disturbance } from '../../../src/base/domain/diagnosis/disturbance.ts';
import { alerted, type Case, isActedOn, isHarmful, namesOf } from './case.ts';
import { type Example, examplesAt, fitWeights, lossOf } from './fit.ts';

/** No system counts for more incidents than this, so that the simulation does not outweigh the real ones. */
const MOST_INCIDENTS = 24;
/** Moments that follow each other are much alike: the fit takes so many of an incident. */
const MOMENTS = 8;

/** The incidents of each system, by its name. */
export type Systems = ReadonlyMap<string, readonly Case[]>;

interface Asked {
  readonly atMs: number;
  readonly isHealthy: boolean;
  readonly candidates: readonly Candidate[];
}

interface Prepared {
  readonly incident: Case;
  /** At the end with the alert, if the data has one; and at all moments without it. */
  readonly last: Asked;
  readonly moments: readonly Asked[];
  readonly examples: readonly Example[];
}

const without = <Part>(parts: Readonly<Record<string, Part>>, name: string): readonly Part[] =>
  Object.entries(parts).flatMap(([each, part]) => (each === name ? [] : [part]));

const prepare = (incident: Case, weight: number, leftOut: string): Prepared => {
  const ask = (situation: Situation, isHealthy: boolean): Asked => ({
    atMs: situation.nowMs,
    isHealthy,
    candidates: isDisturbed(situation)
      ? candidatesOf(situation, without(RULES, leftOut), without(DISCOUNTS, leftOut))
      : [],
  });
  const last = ask(alerted(incident), false);
  const moments = (incident.moments ?? []).map(({ situation, isHealthy }) =>
    ask(situation, isHealthy),
  );
  const seen = moments.filter(({ candidates }) => candidates.length > 0);
  const taken = seen.filter((_, at) => at % Math.ceil(seen.length / MOMENTS) === 0);
  // The end counts for half.
  const share = taken.length === 0 ? 1 : 0.5;
  const examples = [
    ...examplesAt(last.candidates, incident.root, share * weight),
    ...taken.flatMap(({ candidates, isHealthy }) =>
      examplesAt(candidates, isHealthy ? '' : incident.root, (share * weight) / taken.length),
    ),
  ];
  return { incident, last, moments, examples };
};

/** Finds the candidates of all incidents. @param leftOut the name of a rule that is not applied */
export const prepared = (
  systems: Systems,
  leftOut = '',
): ReadonlyMap<string, readonly Prepared[]> =>
  new Map(
    [...systems].map(([name, cases]) => [
      name,
      cases.map((each) => prepare(each, Math.min(1, MOST_INCIDENTS / cases.length), leftOut)),
    ]),
  );

/** Two sets of one application, such as `nezha-boutique` and `rcaeval-boutique`, are left out together. */
const applicationOf = (name: string): string => name.slice(name.lastIndexOf('-') + 1);

/** The examples of all systems but one. */
export const examplesOf = (all: ReturnType<typeof prepared>, except = ''): readonly Example[] =>
  [...all].flatMap(([name, own]) =>
    applicationOf(name) === applicationOf(except) ? [] : own.flatMap(({ examples }) => examples),
  );

const fitted = new WeakMap<object, Map<string, ByFeature>>();

/** Remembered, because a fit is slow and a system may be asked in several replays. */
const weightsWithout = (
  all: ReturnType<typeof prepared>,
  system: string,
  leftOut: string,
): ByFeature => {
  if ([...all.keys()].every((each) => applicationOf(each) === applicationOf(system)))
    return WEIGHTS;
  const [known, key] = [
    fitted.get(all) ?? new Map<string, ByFeature>(),
    `${applicationOf(system)} ${leftOut}`,
  ];
  const weights = known.get(key) ?? fitWeights(examplesOf(all, system), [leftOut as Feature]);
  fitted.set(all, known.set(key, weights));
  return weights;
};

/** How one incident was answered. */
export interface Answer {
  readonly incident: Case;
  /** At its end. */
  readonly found: readonly Disturbance[];
  /** Of the cause; Infinity: it is not listed. */
  readonly rank: number;
  readonly isSure: boolean;
  /** At any moment, an innocent party was named as sure; or an innocent workload or release was. */
  readonly innocent: Disturbance | undefined;
  readonly isHarmful: boolean;
  /** When the cause was first named as sure. */
  readonly namedAtMs: number | undefined;
  /** The first suspect of each answer at each moment. */
  readonly claims: readonly { readonly probability: number; readonly isRight: boolean }[];
  readonly loss: number;
}

/**
 * Answers each system with the weights of the others.
 * @param leftOut the name of a feature or a doubt
 * @param asked other replays of some of the systems, to be answered in their place
 */
export const heldOut = (
  all: ReturnType<typeof prepared>,
  leftOut = '',
  asked = all,
): ReadonlyMap<string, readonly Answer[]> =>
  new Map(
    [...asked].map(([name, own]) => {
      const weights = weightsWithout(all, name, leftOut);
      const model = { weights, doubts: without(DOUBTS, leftOut) };
      const answers = own.map(({ incident, last, moments, examples }): Answer => {
        const found = disturbancesAmong(last.candidates, model);
        const ever = [...moments, last].flatMap(({ atMs, isHealthy, candidates }) =>
          disturbancesAmong(candidates, model).map((each) => ({
            each,
            atMs,
            isHealthy,
            isRight: !isHealthy && each.suspects[0].party.name === incident.root,
          })),
        );
        const sure = ever.filter(({ each }) => isActedOn(each));
        const rank = namesOf(found).indexOf(incident.root) + 1 || Number.POSITIVE_INFINITY;
        return {
          incident,
          found,
          rank,
          isSure: rank === 1 && isActedOn(found[0]!),
          innocent: sure.find(({ isRight }) => !isRight)?.each,
          isHarmful: sure.some(({ each, isHealthy }) =>
            isHarmful(each, isHealthy ? { root: '' } : incident),
          ),
          namedAtMs: sure.find(({ isRight }) => isRight)?.atMs,
          claims: ever.map(({ each, isRight }) => ({
            probability: each.suspects[0].probability,
            isRight,
          })),
          loss: lossOf(examples, weights),
        };
      });
      return [name, answers];
    }),
  );
