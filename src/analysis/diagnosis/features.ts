// SPDX-License-Identifier: Apache-2.0
/** What speaks for and against a party as the root cause, each as a number from 0 to 1. The weights are fitted. */
import { ESTABLISHED } from '../../theory/inference/shift.ts';
import {
  certaintyOf,
  type Finding,
  isCause,
  isEstablished,
  type Nature,
  only,
  strengthOf,
  TELLING_PART,
  totalImpact,
} from './finding.ts';
import { isAfter, isHarm, type Surroundings, type Troubled } from './troubled.ts';

/** A candidate, with the strength of each of its findings that no callee explains. */
export interface Weighed extends Surroundings {
  readonly left: ReadonlyMap<Finding, number>;
}

/** About the evidence of a change that has shown for two minutes without a pause. */
const PERSISTENT = 6 * ESTABLISHED;

const mostLeft = ({ left }: Weighed, findings: readonly Finding[]): number =>
  Math.max(0, ...findings.map((each) => left.get(each) ?? 0));

const own =
  (...natures: readonly Nature[]) =>
  (self: Weighed): number =>
    mostLeft(self, only(self.findings, ...natures));

/** Noise comes and goes, and a fault stays. */
const persists = ({ left }: Weighed): number =>
  Math.max(
    0,
    ...[...left]
      .filter(([each]) => isCause(each))
      .map(
        ([{ evidence }, strength]) =>
          strength *
          Math.min(1, Math.log(evidence / ESTABLISHED) / Math.log(PERSISTENT / ESTABLISHED)),
      ),
  );

/** The share of the harm at the party and its callers that it can account for. */
const explains = (self: Weighed): number => {
  let [explained, all] = [0, 0];
  for (const { party, findings } of [self, ...self.above]) {
    const harm = findings.filter((each) => isHarm(each) && isEstablished(each));
    const certainty = party === self.party ? 1 : (self.ways.get(party)?.certainty ?? 0);
    all += Math.min(1, harm.length);
    explained += harm.some((each) => isAfter(each, self)) ? certainty : 0;
  }
  return explained / Math.max(1, all);
};

/**
 * Metrics do not follow requests. What they report of a party counts if no callee loses as much, and as far as the
 * party serves enough requests to matter to its callers.
 */
const counted = (self: Weighed): number => {
  const { traffic } = self.situation;
  const served = traffic.get(self.party) ?? 0;
  const busiest = Math.max(
    served,
    ...[...self.ways.keys()].map((party) => traffic.get(party) ?? 0),
  );
  const shares = (['slow', 'failing'] as const).map((symptom) => {
    const of = ({ findings }: Troubled) =>
      findings.filter(({ family, isCounted }) => family === symptom && isCounted);
    const impact = totalImpact(of(self));
    if (impact === 0 || served === 0) return 0;
    const passedOn = Math.max(0, ...self.below.map((each) => totalImpact(of(each)))) / impact;
    return (
      Math.max(0, 1 - passedOn / TELLING_PART) *
      Math.max(
        ...of(self).map(
          (each) => (certaintyOf(each) * (self.left.get(each) ?? 0)) / strengthOf(each),
        ),
      )
    );
  });
  return Math.max(...shares) * Math.min(1, served / busiest / TELLING_PART || 0);
};

const KINDS_OF_EVIDENCE: readonly Nature[] = [
  'state',
  'failure',
  'delay',
  'logs',
  'form',
  'release',
];

const feature = (sign: 1 | -1 | 0, of: (candidate: Weighed) => number) => ({ sign, of });

/** Each with the direction in which it may count, which the fit has to keep. */
export const FEATURES = {
  prior: feature(0, () => 1),
  evidence: feature(1, own(...KINDS_OF_EVIDENCE)),
  state: feature(1, own('state')),
  persists: feature(1, persists),
  counted: feature(1, counted),
  explains: feature(1, explains),
} as const;

/** The name of a feature. */
export type Feature = keyof typeof FEATURES;

/** A number for each feature. */
export type ByFeature = Readonly<Record<Feature, number>>;

/** Measures a candidate. */
export const featuresOf = (candidate: Weighed): ByFeature =>
  Object.fromEntries(
    Object.entries(FEATURES).map(([name, { of }]) => [name, of(candidate)]),
  ) as ByFeature;
