// SPDX-License-Identifier: Apache-2.0
/** The changes that the Incidents of a workload have recorded. Its own rollouts and scalings have better sources. */
import { incidentChangesFields } from '../../api/incident-changes.ts';
import { changeClause } from '../../base/domain/change.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';
import type { Activity, WhyFacts } from './activity.ts';

export const recordedChanges = ({ incidents, workload, kind }: WhyFacts): readonly Activity[] => {
  const { name } = workload.metadata;
  const all = incidents.flatMap((incident) =>
    (incidentChangesFields.changes.safeParse(at(incident, 'status', 'changes')).data ?? [])
      .filter((each) => each.time !== undefined && (each.suspect || each.workload === name))
      .filter((each) => each.kind !== kind || each.name !== name || each.operation !== 'Updated')
      .map(
        (each): Activity => ({
          atMs: Date.parse(each.time ?? ''),
          who: each.manager?.replace(/^kubectl-(client-side-)?/, 'kubectl ') ?? 'somebody',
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
