// SPDX-License-Identifier: Apache-2.0
// Compares what `homeostat scan` said of a case with the operator's Incidents. Pure.
import type { Observation } from './observation.ts';

/** The cause is the workload with the reason of its outage or, if the operator has given none, with its release. */
export const compareScans = ({ scans = [], incidents }: Observation) => {
  const found = [...new Set(scans.flatMap(({ problems }) => problems))];
  const early = scans.flatMap(({ waiting }) => waiting);
  const lastAt = scans.at(-1)?.at ?? -1;
  const expected = incidents.flatMap(({ at, incident: { status } }) => {
    const { outage, diagnosis } = status ?? {};
    if (at < 0 || at > lastAt) return [];
    return [
      ...(outage ? [`${outage.workload} ${outage.reason}`] : []),
      ...(diagnosis?.cause?.kind === 'Rollout' ? [`${diagnosis.cause.name} Rollout`] : []),
    ];
  });
  const reasons = expected.filter((each) => !each.endsWith(' Rollout'));
  const agrees = (causes: readonly string[]) =>
    (reasons.length > 0 ? reasons : expected).some((each) => causes.includes(each));
  const verdicts = [
    ['not run', scans.length === 0],
    ['same', agrees(found)],
    ['same, but too early', agrees(early)],
    ['only scan', expected.length === 0 && found.length > 0],
    ['different', found.length > 0],
    ['missed', reasons.length > 0],
    ['release not seen', expected.length > 0],
  ] as const;
  return { verdict: verdicts.find(([, holds]) => holds)?.[0] ?? 'nothing in the objects', found };
};
