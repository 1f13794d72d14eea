// SPDX-License-Identifier: Apache-2.0

import type { IncidentDetail } from '../../../model/incident.ts';
import { Card } from '../../ui/card.tsx';
import { Status } from '../../ui/status.tsx';
import { Time } from '../../ui/time.tsx';

/** The changes before the failure, the suspects first. `isWhole`: no part of the deploy is more suspect than another. */
export const Changes = ({
  deploy,
  rows,
  note,
  isWhole,
}: NonNullable<IncidentDetail['changes']> & { isWhole: boolean }) => (
  <Card title="What changed before">
    {deploy && (
      <div>
        <div class="line">
          <strong class="grow">{deploy.name}</strong>
          <Status health="critical" text="Suspect deploy" />
        </div>
        <p class="muted small">
          {deploy.atMs !== null && <Time ms={deploy.atMs} />} · {deploy.objects.join(', ')}
        </p>
        {deploy.warning !== null && <p>{deploy.warning}</p>}
      </div>
    )}
    {rows.length > 0 && (
      <ol class="steps">
        {rows.map(({ text, atMs, workload, isSuspect, isOfDeploy }, index) => (
          <li key={index}>
            <div class="line">
              <span class="grow">{text}</span>
              {isSuspect && !(isWhole && isOfDeploy) && <Status health="critical" text="Suspect" />}
            </div>
            {atMs !== null && (
              <p class="muted small">
                <Time ms={atMs} /> · reaches {workload}
                {isOfDeploy && ' · part of this deploy'}
              </p>
            )}
          </li>
        ))}
      </ol>
    )}
    {note !== null && <p class="muted">{note}</p>}
  </Card>
);
