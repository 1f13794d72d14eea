// SPDX-License-Identifier: Apache-2.0
/** The evidence for and against a service as the root cause, as features from 0 to 1. Their weights are fitted. */
import { ESTABLISHED } from '../../theory/inference/shift.ts';
import { type AffectedService, isAfter, isHarm, type ServiceInGraph } from './affected-service.ts';
import {
  certaintyOf,
  type Finding,
  isCause,
  isEstablished,
  type Nature,
  only,
  SIGNIFICANT_PART,
  strengthOf,
  totalImpact,
} from './finding.ts';

/** A candidate, with the strength of each of its findings that no callee explains. */
export interface DiscountedCandidate extends ServiceInGraph {
  readonly left: ReadonlyMap<Finding, number>;
}

/** Roughly the evidence of a change that has lasted two minutes without a pause. */
const PERSISTENT = 6 * ESTABLISHED;

const mostLeft = ({ left }: DiscountedCandidate, findings: readonly Finding[]): number =>
  Math.max(0, ...findings.map((each) => left.get(each) ?? 0));

const own =
  (...natures: readonly Nature[]) =>
  (self: DiscountedCandidate): number =>
    mostLeft(self, only(self.findings, ...natures));

/** Noise comes and goes, and a fault stays. */
const persists = ({ left }: DiscountedCandidate): number =>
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

/** The share of the harm to the service and its callers that its fault can explain. */
const explains = (self: DiscountedCandidate): number => {
  let [explained, all] = [0, 0];
  for (const { party, findings } of [self, ...self.above]) {
    const harm = findings.filter((each) => isHarm(each) && isEstablished(each));
    const certainty = party === self.party ? 1 : (self.paths.get(party)?.certainty ?? 0);
    all += Math.min(1, harm.length);
    explained += harm.some((each) => isAfter(each, self)) ? certainty : 0;
  }
  return explained / Math.max(1, all);
};

/**
 * Metrics do not follow individual requests. A service's metrics count if no callee loses as much, and in proportion to
 * how much of its callers' traffic it serves.
 */
const counted = (self: DiscountedCandidate): number => {
  const { traffic } = self.situation;
  const served = traffic.get(self.party) ?? 0;
  const busiest = Math.max(
    served,
    ...[...self.paths.keys()].map((party) => traffic.get(party) ?? 0),
  );
  const shares = (['slow', 'failing'] as const).map((symptom) => {
    const of = ({ findings }: AffectedService) =>
      findings.filter(({ family, isCounted }) => family === symptom && isCounted);
    const impact = totalImpact(of(self));
    if (impact === 0 || served === 0) return 0;
    const passedOn = Math.max(0, ...self.below.map((each) => totalImpact(of(each)))) / impact;
    return (
      Math.max(0, 1 - passedOn / SIGNIFICANT_PART) *
      Math.max(
        ...of(self).map(
          (each) => (certaintyOf(each) * (self.left.get(each) ?? 0)) / strengthOf(each),
        ),
      )
    );
  });
  return Math.max(...shares) * Math.min(1, served / busiest / SIGNIFICANT_PART || 0);
};

const KINDS_OF_EVIDENCE: readonly Nature[] = [
  'state',
  'failure',
  'delay',
  'logs',
  'form',
  'release',
];

const feature = (sign: 1 | -1 | 0, of: (candidate: DiscountedCandidate) => number) => ({
  sign,
  of,
});

/** Each feature has the sign that its fitted weight must keep. */
export const FEATURES = {
  prior: feature(0, () => 1),
  evidence: feature(1, own(...KINDS_OF_EVIDENCE)),
  state: feature(1, own('state')),
  persists: feature(1, persists),
  counted: feature(1, counted),
  explains: feature(1, explains),
} as const;

export type Feature = keyof typeof FEATURES;

export type ByFeature = Readonly<Record<Feature, number>>;

export const featuresOf = (candidate: DiscountedCandidate): ByFeature =>
  Object.fromEntries(
    Object.entries(FEATURES).map(([name, { of }]) => [name, of(candidate)]),
  ) as ByFeature;
