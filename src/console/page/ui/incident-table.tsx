// SPDX-License-Identifier: Apache-2.0

import type { Badge, IncidentRow, ListedIncident, Rows } from '../../model/parts.ts';
import { counted, dateTimeText, durationText } from '../format.ts';
import { incidentPath } from '../state/route.ts';
import { Disclosure } from './disclosure.tsx';
import { Link, WorkloadLink } from './link.tsx';
import { Prose } from './prose.tsx';
import { Status } from './status.tsx';
import { Omitted } from './table.tsx';
import { Time } from './time.tsx';

const IMPACTS: Readonly<Partial<Record<IncidentRow['impactLevel'], Badge>>> = {
  Outage: { health: 'critical', text: 'Outage' },
  Failing: { health: 'critical', text: 'Failing' },
  Degraded: { health: 'warning', text: 'Degraded' },
  Unknown: { health: 'unknown', text: 'Impact unknown' },
  AtRisk: { health: 'neutral', text: 'At risk' },
};

/** The harm that an Incident does now, if any. */
export const Impact = ({ level }: { level: IncidentRow['impactLevel'] }) => {
  const badge = IMPACTS[level];
  return badge ? <Status {...badge} isPlain /> : null;
};

const keyOf = ({ namespace, name }: IncidentRow): string => `${namespace}/${name}`;

const relatedText = (related: readonly ListedIncident[]): string => {
  const escalated = related.filter(({ state }) => state.text === 'Escalated').length;
  return `${counted(related.length, 'more Incident')} with this cause${escalated > 0 ? `, ${escalated} escalated` : ''}`;
};

/** The same in a list and on the Incident's screen. */
export const Standing = ({ state, reason, standing }: IncidentRow) =>
  state.text === 'Open' && reason === 'AwaitingApproval' ? (
    <Status health="warning" text="Needs approval" />
  ) : (
    <Status {...state} text={standing} />
  );

const Row = ({ row }: { row: ListedIncident }) => (
  <li>
    <div class="incident">
      <Link path={incidentPath(row)} class="strong">
        {row.title}
      </Link>
      <span class="where">
        {row.object ? (
          <span class="muted">{row.namespace}</span>
        ) : (
          <WorkloadLink workload={row.workload} />
        )}
      </span>
      <span class="standing">
        <Impact level={row.impactLevel} />
        <Standing {...row} />
      </span>
      <span class="duration" title={`Opened ${dateTimeText(row.openedMs)}`}>
        for {durationText(row.durationMs)}
      </span>
      <p class="muted">
        {row.state.text === 'Resolved' && row.closedMs !== null && (
          <>
            <Time ms={row.closedMs} />
            {' · '}
          </>
        )}
        <Prose text={row.cause} />
      </p>
    </div>
    {row.related.length > 0 && (
      <Disclosure summary={relatedText(row.related)}>
        {() => (
          <ul>
            {row.related.map((each) => (
              <Row key={keyOf(each)} row={each} />
            ))}
          </ul>
        )}
      </Disclosure>
    )}
  </li>
);

/** Incidents in two lines each, linked to their screens. */
export const IncidentTable = ({
  rows,
  omitted,
  label,
  empty,
}: Rows<ListedIncident> & { label: string; empty: string }) =>
  rows.length === 0 ? (
    <p class="empty">{empty}</p>
  ) : (
    <>
      <ul class="incidents" aria-label={label}>
        {rows.map((row) => (
          <Row key={keyOf(row)} row={row} />
        ))}
      </ul>
      <Omitted count={omitted} hint="Select a namespace to see fewer." />
    </>
  );
