// SPDX-License-Identifier: Apache-2.0
/** The changes that the Incidents of a workload have recorded. Its own rollouts and scalings have better sources. */

import { incidentChangesFields } from '../../api/incident-changes.ts';
import { changeClause } from '../../base/domain/diagnosis/change.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';
import type { Activity, WhyFacts } from './activity.ts';
import { managerName, NEAR_MS } from './managers.ts';

const changesIn = (incident: unknown) =>
  incidentChangesFields.changes.safeParse(at(incident, 'status', 'changes')).data ?? [];

/** An Incident keeps the author and the fields of a rollout, which the objects lose with the next one. */
export const recordedRollout = ({ incidents, workload, kind }: WhyFacts, atMs: number) =>
  incidents
    .flatMap(changesIn)
    .filter(
      (each) =>
        each.type === 'Template' && each.kind === kind && each.name === workload.metadata.name,
    )
    .find(({ time = '' }) => Math.abs(Date.parse(time) - atMs) <= NEAR_MS);

export const recordedChanges = ({ incidents, workload, kind }: WhyFacts): readonly Activity[] => {
  const { name } = workload.metadata;
  const all = incidents.flatMap((incident) =>
    changesIn(incident)
      .filter((each) => each.time !== undefined && (each.suspect || each.workload === name))
      .filter((each) => each.kind !== kind || each.name !== name || each.operation !== 'Updated')
      .map(
        (each): Activity => ({
          atMs: Date.parse(each.time ?? ''),
          who: managerName(each.manager) || 'somebody',
          did: `${changeClause({ ...each, manager: ' ' }).trim()}${each.suspect ? '. This is a suspect for the failure that followed' : ''}`,
          because: '',
          mark: each.suspect ? 'bad' : 'plain',
          see: `incident/${incident.metadata.name}`,
        }),
      ),
  );
  return [
    ...new Map(all.map((each) => [`${each.atMs} ${each.did.split('. ')[0]}`, each])).values(),
  ];
};
