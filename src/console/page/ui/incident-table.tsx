// SPDX-License-Identifier: Apache-2.0

import type { Badge, IncidentRow, Rows } from '../../model/parts.ts';
import { incidentPath } from '../state/route.ts';
import { Link, WorkloadLink } from './link.tsx';
import { Prose } from './prose.tsx';
import { Status } from './status.tsx';
import { type Column, Table } from './table.tsx';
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

const COLUMNS: readonly Column<IncidentRow>[] = [
  { title: 'State', onPhone: 'bare', kind: 'narrow', cell: ({ state }) => <Status {...state} /> },
  {
    title: 'Incident',
    onPhone: 'bare',
    cell: (row) => (
      <>
        <Link path={incidentPath(row)} class="strong">
          {row.title}
        </Link>{' '}
        <Impact level={row.impactLevel} />
        <p class="clamped">
          <Prose text={row.cause} />
        </p>
        <p class="clamped muted">
          <Prose text={row.impact} />
        </p>
      </>
    ),
  },
  {
    title: 'Response',
    onPhone: 'bare',
    cell: ({ message }) => (
      <p class="clamped muted">
        <Prose text={message} />
      </p>
    ),
  },
  {
    title: 'Workload',
    onPhone: 'bare',
    cell: ({ workload, object }) => object ?? <WorkloadLink workload={workload} />,
  },
  { title: 'Opened', kind: 'number', cell: ({ openedMs }) => <Time ms={openedMs} /> },
];

/** Incidents, each linked to its screen. */
export const IncidentTable = (props: Rows<IncidentRow> & { label: string; empty: string }) => (
  <div class="incidents">
    <Table
      {...props}
      columns={COLUMNS}
      keyOf={({ namespace, name }) => `${namespace}/${name}`}
      hint="Select a namespace to see fewer."
    />
  </div>
);
