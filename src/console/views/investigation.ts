// SPDX-License-Identifier: Apache-2.0
/** Sorts what an investigation found: the errors, the way to the backend at fault, and what else was checked. */
import type { IncidentStatus } from '../../api/incident.ts';
import type { IncidentInvestigation } from '../../api/incident-investigation.ts';
import { observationsOf } from '../../control/incidents/text/investigation.ts';
import type { InvestigationView } from '../model/incident.ts';
import type { Badge } from '../model/parts.ts';

type Dependency = IncidentInvestigation['dependencies'][number];

const STATES: ReadonlyMap<string, Badge> = new Map<string, Badge>([
  ['Ready', { health: 'neutral', text: 'Ready' }],
  ['Degraded', { health: 'warning', text: 'Degraded' }],
  ['Down', { health: 'critical', text: 'Down' }],
  ['Stopped', { health: 'critical', text: 'Scaled to zero' }],
  ['Missing', { health: 'critical', text: 'Missing' }],
]);

const nameOf = (workload: string): string => workload.slice(workload.indexOf('/') + 1);

/** From the failing workload to the backend that the diagnosis names. One that is merely down may be a coincidence. */
const pathTo = (cause: string | undefined, all: readonly Dependency[]): readonly Dependency[] => {
  const outermost = all.filter(({ workload }) => all.every(({ server }) => server !== workload));
  const starts = outermost.length > 0 ? outermost : all.slice(0, 1);
  // A map also visits what is added to it, so the shortest path wins.
  const paths = new Map(starts.map(({ workload }): [string, Dependency[]] => [workload, []]));
  for (const [client, path] of paths)
    for (const hop of all.filter(({ workload }) => workload === client))
      if (!paths.has(hop.server ?? hop.host)) paths.set(hop.server ?? hop.host, [...path, hop]);
  return [...paths].find(([name]) => nameOf(name) === cause)?.[1] ?? [];
};

export const investigationView = (
  status: IncidentStatus | undefined,
): InvestigationView | undefined => {
  const found = status?.investigation;
  if (found === undefined) return undefined;
  const none = {
    errors: [],
    probes: [],
    fullClaims: [],
    dependencies: [],
    workers: [],
    checked: [],
  };
  const worded = (part: Partial<IncidentInvestigation>) =>
    observationsOf({ ...found, ...none, ...part });
  const { errors, probes, fullClaims, dependencies, workers = [], checked } = found;
  const isCause = ({ workload }: { readonly workload: string }): boolean =>
    nameOf(workload) === status?.diagnosis?.cause?.name;
  const path = pathTo(status?.diagnosis?.cause?.name, dependencies);
  return {
    errors: worded({ errors, probes, fullClaims, workers: workers.filter(isCause) }),
    path: path.map((hop) => ({
      from: nameOf(hop.workload),
      to: hop.server ? nameOf(hop.server) : hop.host,
      state: STATES.get(hop.state) ?? { health: 'unknown', text: 'Not checked' },
      text: worded({ dependencies: [hop] })[0]?.text ?? '',
    })),
    checked: worded({
      checked,
      workers: workers.filter((each) => !isCause(each)),
      dependencies: dependencies.filter((each) => !path.includes(each)),
    }).map(({ text }) => text),
  };
};
