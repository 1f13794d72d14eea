// SPDX-License-Identifier: Apache-2.0
/** Finds the services that could be a root cause, each with its features and competitors. Uses no weights. */
import type { Party } from '../../base/domain/disturbance.ts';
import { type AffectedService, SLACK_MS } from './affected-service.ts';
import { RULES, type Rule } from './attribution.ts';
import { DISCOUNTS, type Discount, unexplained } from './explained.ts';
import { type ByFeature, type DiscountedCandidate, featuresOf } from './features.ts';
import {
  FAMILIES,
  type Finding,
  isCause,
  isEstablished,
  leading,
  SCOPES,
  strongest,
} from './finding.ts';
import { linksOf, pathsFrom } from './propagation.ts';
import { reachedFrom } from './reachable.ts';
import type { Situation } from './situation.ts';

/** Bounds the work per namespace, so that an outage in one does not crowd out the others. */
const MAX_OF_NAMESPACE = 64;
const MAX_OF_CLUSTER = 8 * MAX_OF_NAMESPACE;

export interface Candidate extends DiscountedCandidate {
  readonly features: ByFeature;
}

/** The service's namespace, or else that of the telemetry about it. */
export const namespaceOf = ({
  party,
  findings,
}: Pick<AffectedService, 'party' | 'findings'>): string | undefined =>
  party.workload?.namespace ?? party.namespace ?? findings[0]?.namespace;

const affectedServicesOf = (situation: Situation): readonly AffectedService[] => {
  const links = linksOf(situation);
  const rank = (findings: readonly Finding[]): number =>
    strongest(findings.filter(isCause)) + strongest(findings);
  const all = [...Map.groupBy(situation.findings, ({ at }) => at)]
    .map(([party, findings]) => ({ party, findings, rank: rank(findings) }))
    .sort((a, b) => b.rank - a.rank);
  return [...Map.groupBy(all, namespaceOf).values()]
    .flatMap((own) => own.slice(0, MAX_OF_NAMESPACE).map((each, place) => ({ ...each, place })))
    .sort((a, b) => a.place - b.place)
    .slice(0, MAX_OF_CLUSTER)
    .map(({ party, findings }) => {
      const first = leading(findings);
      const onsetMs = Math.min(...first.map((each) => each.onsetMs));
      return { party, findings, leading: first, onsetMs, paths: pathsFrom(party, links) };
    });
};

/** Faults that begin together have one cause. An older or newer fault does not compete. */
const isSimultaneous = (one: AffectedService, other: AffectedService): boolean =>
  one.leading.some((a) =>
    other.leading.some((b) => Math.abs(a.onsetMs - b.onsetMs) <= 2 * SLACK_MS),
  );

/** The narrowest scope among the leading findings, as an index into `SCOPES`. */
const scopeOf = ({ leading }: AffectedService): number =>
  Math.min(
    ...leading.map((each) =>
      SCOPES.indexOf(isEstablished(each) ? FAMILIES[each.family].scope : 'neighbours'),
    ),
  );

export const candidatesOf = (
  raw: Situation,
  rules: readonly Rule[] = Object.values(RULES),
  discounts: readonly Discount[] = Object.values(DISCOUNTS),
): readonly Candidate[] => {
  const situation = {
    ...raw,
    findings: rules.reduce((findings, rule) => rule(findings, raw), raw.findings),
  };
  const affected = affectedServicesOf(situation);
  const callees = new Map(
    affected.map(({ party }) => [party, reachedFrom(party, (each) => situation.calls.get(each))]),
  );
  const callersOf = new Map<Party, Party[]>();
  for (const [caller, all] of situation.calls)
    for (const callee of all) callersOf.set(callee, [...(callersOf.get(callee) ?? []), caller]);
  const lines = new Map(
    affected.map(({ party }) => [
      party,
      new Set([
        ...reachedFrom(party, (each) => callersOf.get(each)),
        ...(callees.get(party) ?? []),
      ]),
    ]),
  );
  return affected.map((self) => {
    const others = affected.filter((each) => each !== self);
    const below = others.filter(({ party }) => callees.get(self.party)?.has(party));
    const above = others.filter(({ party }) => callees.get(party)?.has(self.party));
    const line = lines.get(self.party) ?? new Set();
    const beside = others.filter(
      (each) =>
        namespaceOf(each) === namespaceOf(self) &&
        [...line].some((party) => lines.get(each.party)?.has(party)),
    );
    const inScope = new Set([below, above, beside].slice(0, scopeOf(self)).flat());
    const competitors = [...inScope].filter((each) => isSimultaneous(self, each));
    const placed = { ...self, situation, above, below, competitors };
    const candidate = { ...placed, left: unexplained(placed, discounts) };
    return { ...candidate, features: featuresOf(candidate) };
  });
};
