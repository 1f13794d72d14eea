// SPDX-License-Identifier: Apache-2.0

import type { ApprovalRow, RequestId } from '../../model/approvals.ts';
import { capitalized } from '../format.ts';
import { incidentPath, requestParams } from '../state/route.ts';
import { Link, WorkloadLink } from './link.tsx';
import { Prose } from './prose.tsx';
import { Status } from './status.tsx';

/** Differs for any two requests, also for two of the same object. */
export const requestKey = ({ uid, id }: RequestId): string => `${uid}/${id}`;

/** Pending requests, each with a link to the screen on which it is decided. */
export const ApprovalList = ({ rows }: { rows: readonly ApprovalRow[] }) => (
  <ul class="rows">
    {rows.map(({ request, incident, what, why, workload, urgency, deletesData }) => (
      <li key={requestKey(request)}>
        <div class="incident">
          <strong>{capitalized(what)}</strong>
          <span class="where">
            <WorkloadLink workload={workload} />
          </span>
          {deletesData && <Status health="critical" text="Deletes data" />}
          <Status health="warning" text={capitalized(urgency)} isPlain />
          <p class="muted" title={why}>
            <Prose text={why} />
          </p>
        </div>
        <Link
          path={incident ? incidentPath(incident) : ['approvals']}
          params={requestParams(request)}
          class="button primary"
        >
          Review<span class="visually-hidden"> {what}</span>
        </Link>
      </li>
    ))}
  </ul>
);
