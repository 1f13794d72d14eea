// SPDX-License-Identifier: Apache-2.0
/** What changed before an Incident, as the plugin, the console and MCP say it. */

import type { IncidentStatus } from '../../api/incident.ts';
import type { IncidentChange } from '../../api/incident-changes.ts';
import { CHANGE_KINDS, changeClause } from '../../base/domain/diagnosis/change.ts';
import { deployName } from '../../base/domain/diagnosis/deploy.ts';
import { shortCommit } from '../../control/gitops/source-text.ts';
import { isPartOf } from '../../control/incidents/text/suspect.ts';
import type { IncidentDetail } from '../model/incident.ts';
import { msOf } from './parts.ts';

const changeLine = (change: IncidentChange): string => {
  const { type, name, workload, operation, effectiveTime } = change;
  if (type === 'Secret' && operation === undefined)
    return `Check Secret ${name}, which ${workload} uses: Homeostat does not read Secrets`;
  const isUnread = (type === 'ConfigMap' || type === 'Secret') && effectiveTime === undefined;
  return `${changeClause(change)}${isUnread ? ', which no container had read yet' : ''}`;
};

/** Says what the list lacks; `null`: nothing needs to be said. */
const changesNote = ({
  changes,
  unknownChanges = [],
}: Pick<IncidentStatus, 'changes' | 'unknownChanges'>): string | null => {
  const kinds = Object.entries(CHANGE_KINDS).flatMap(([kind, text]) =>
    unknownChanges.includes(kind) ? text : [],
  );
  if (kinds.length === 0)
    return changes?.length === 0 ? 'No change was seen in the 30 minutes before.' : null;
  if (unknownChanges.includes('Template'))
    return 'Changes may be missing, because the operator had not been watching for long.';
  const hint = unknownChanges.includes('ConfigMap')
    ? ' ConfigMaps are read only with the chart value rbac.configMaps.'
    : '';
  return `Not observed, so they may have changed: ${kinds.join(', ')}.${hint}`;
};

const deployView = ({ deploy, source }: IncidentStatus) =>
  deploy && {
    deploy: {
      name: `${deployName(deploy)}${source?.badRevision ? `, commit ${shortCommit(source.badRevision)}` : ''}`,
      atMs: msOf(deploy.time),
      objects: [
        // The release itself is in the deploy's name.
        ...deploy.objects
          .filter(({ kind }) => kind !== 'Helm')
          .map(
            ({ kind, name, operation }) =>
              `${kind} ${name}${operation === 'Updated' ? '' : ` (${operation.toLowerCase()})`}`,
          ),
        ...(deploy.moreObjects ? [`${deploy.moreObjects} more`] : []),
      ],
      warning: deploy.migration
        ? `Job ${deploy.migration} ran with it, and may have migrated data.`
        : null,
    },
  };

export const changesView = (status: IncidentStatus | undefined): IncidentDetail['changes'] =>
  status?.changes === undefined
    ? null
    : {
        ...deployView(status),
        rows: status.changes.map((each) => ({
          text: changeLine(each),
          atMs: msOf(each.time),
          workload: each.workload ?? '',
          isSuspect: each.suspect === true,
          ...(isPartOf(status.deploy, each) && { isOfDeploy: true }),
        })),
        note: changesNote(status),
      };
