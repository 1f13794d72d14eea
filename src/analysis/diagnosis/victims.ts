// SPDX-License-Identifier: Apache-2.0
/** Finds the services whose symptoms a root cause explains. */
import type { Party, Victim } from '../../base/domain/disturbance.ts';
import { isAfter, isHarm } from './affected-service.ts';
import { type Finding, isSymptom } from './finding.ts';
import type { Ranked } from './ranking.ts';
import { clearest, plain } from './suspect.ts';

const victimOf = (party: Party, through: Party, findings: readonly Finding[]): Victim => {
  const symptoms = findings.filter((each) => isSymptom(each) && each.call === undefined);
  const shown = clearest(symptoms.length > 0 ? symptoms : findings).slice(0, 2);
  // A text belongs to one namespace, so omit what callers in other namespaces observed.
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
 * The callers that the fault reaches, including intermediate ones, then the callees that it overloads or misuses. A
 * likely root cause is never a victim.
 */
export const victimsOf = (
  root: Ranked,
  all: ReadonlyMap<Party, Ranked>,
  causes: ReadonlySet<Party>,
) => {
  const suffering = (party: Party): readonly Finding[] =>
    causes.has(party) ? [] : (all.get(party)?.findings.filter((each) => isAfter(each, root)) ?? []);
  const reached = new Set<Party>();
  for (const [party, { through }] of [...root.paths].reverse()) {
    if (causes.has(party) || !(reached.has(party) || suffering(party).some(isHarm))) continue;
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
    victim: victimOf(party, through, suffering(party)),
  }));
};
