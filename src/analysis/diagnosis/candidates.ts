// SPDX-License-Identifier: Apache-2.0
/** Finds the services that could be a root cause, each with its features and competitors. Uses no weights. */

import type { Party } from '../../base/domain/diagnosis/fault.ts';
import type { AffectedService } from './affected-service.ts';
import { RULES, type Rule } from './attribution.ts';
import { DISCOUNTS, type Discount, unexplained } from './explained.ts';
import { type ByFeature, type DiscountedCandidate, featuresOf } from './features.ts';
import {
  FAMILIES,
  type Finding,
  isCause,
  isConclusive,
  isEstablished,
  leading,
  only,
  SCOPES,
  SLACK_MS,
  strongest,
} from './finding.ts';
import { linksOf, pathsFrom } from './propagation.ts';
import { reachedFrom } from './reachable.ts';
import { isClear, type Rise, type RisingService, sizeOf, timingOf } from './rises.ts';
import type { Situation } from './situation.ts';

/** Bounds the work per namespace, so that an outage in one does not crowd out the others. */
const MAX_OF_NAMESPACE = 64;
const MAX_OF_CLUSTER = 8 * MAX_OF_NAMESPACE;

export interface Candidate extends DiscountedCandidate {
  readonly features: ByFeature;
  /** Its competitors, and the services that only their rises or the lack of a call graph make suspects. */
  readonly rivals: readonly AffectedService[];
  /** Its rivals of which it is not known whether they call it. */
  readonly unlinked: readonly AffectedService[];
}

/** The service's namespace, or else that of the telemetry about it. */
export const namespaceOf = ({
  party,
  findings,
}: Pick<AffectedService, 'party' | 'findings'>): string | undefined =>
  party.workload?.namespace ?? party.namespace ?? findings[0]?.namespace;

type Affected = AffectedService & RisingService;

/** A service that has only rises is led by the largest. */
const affectedServicesOf = (situation: Situation): readonly Affected[] => {
  const links = linksOf(situation);
  const findingsAt = Map.groupBy(situation.findings, ({ at }) => at);
  const largestFirst = (situation.rises ?? []).toSorted((a, b) => sizeOf(b) - sizeOf(a));
  const risesAt = Map.groupBy(largestFirst, ({ at }) => at);
  const all = [...new Set([...findingsAt.keys(), ...risesAt.keys()])]
    .map((party) => {
      const findings = findingsAt.get(party) ?? [];
      const rank = strongest(findings.filter(isCause)) + strongest(findings);
      return { party, findings, rises: risesAt.get(party) ?? [], rank };
    })
    .sort((a, b) => b.rank - a.rank);
  // Something rises a little in every namespace.
  return [...Map.groupBy(all, namespaceOf).values()]
    .filter((own) => own.some(({ findings, rises }) => findings.length > 0 || rises.some(isClear)))
    .flatMap((own) => own.slice(0, MAX_OF_NAMESPACE).map((each, place) => ({ ...each, place })))
    .sort((a, b) => Number(a.rank === 0) - Number(b.rank === 0) || a.place - b.place)
    .slice(0, MAX_OF_CLUSTER)
    .map(({ party, findings, rises }) => {
      const first = findings.length > 0 ? leading(findings) : rises.slice(0, 1);
      const onsetMs = Math.min(...first.map((each) => each.onsetMs));
      return { party, findings, rises, leading: first, onsetMs, paths: pathsFrom(party, links) };
    });
};

/** Faults that begin together have one cause. An older or newer fault does not compete. */
const isSimultaneous = (one: readonly Finding[], other: readonly Finding[]): boolean =>
  one.some((a) => other.some((b) => Math.abs(a.onsetMs - b.onsetMs) <= 2 * SLACK_MS));

const onsetsOf = ({ leading, rises }: Affected): readonly Finding[] => [
  ...leading,
  ...rises.slice(0, 1),
];

const hasFindings = ({ findings }: AffectedService): boolean => findings.length > 0;

const risesOf = (all: readonly Affected[]): readonly Rise[] => all.flatMap(({ rises }) => rises);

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
    for (const callee of all) callersOf.getOrInsert(callee, []).push(caller);
  const lines = new Map(
    affected.map(({ party }) => [
      party,
      new Set([
        ...reachedFrom(party, (each) => callersOf.get(each)),
        ...(callees.get(party) ?? []),
      ]),
    ]),
  );
  const isInGraph = ({ party }: AffectedService): boolean =>
    callersOf.has(party) || (situation.calls.get(party)?.size ?? 0) > 0;
  const byNamespace = Map.groupBy(affected, namespaceOf);
  const timing = new Map([...byNamespace.values()].flatMap((own) => [...timingOf(own)]));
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
    const competitors = [...inScope].filter(
      (each) => hasFindings(each) && isSimultaneous(self.leading, each.leading),
    );
    const isRival = (each: Affected): boolean => isSimultaneous(onsetsOf(self), onsetsOf(each));
    const neighbors = self.leading.some(isConclusive)
      ? []
      : (byNamespace.get(namespaceOf(self)) ?? []);
    const unlinked = neighbors.filter(
      (each) => each !== self && !(isInGraph(self) && isInGraph(each)) && isRival(each),
    );
    const causes = below
      .filter(({ paths }) => paths.has(self.party))
      .flatMap(({ findings }) => only(findings, 'state', 'failure', 'delay'));
    const near = [
      self,
      ...new Set([...below, ...above, ...beside, ...unlinked].filter(isRival)),
    ].flatMap((each) => each.leading);
    const placed = {
      ...self,
      situation,
      above: above.filter(hasFindings),
      below: below.filter(hasFindings),
      competitors,
      isInGraph: isInGraph(self),
      rises: {
        own: self.rises,
        above: risesOf(above),
        below: risesOf(below),
        causes,
        timing,
        near,
      },
    };
    const candidate = { ...placed, left: unexplained(placed, discounts) };
    const rivals = [...[...inScope].filter(isRival), ...unlinked];
    return { ...candidate, rivals, unlinked, features: featuresOf(candidate) };
  });
};
