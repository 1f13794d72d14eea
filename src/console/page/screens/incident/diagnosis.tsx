// SPDX-License-Identifier: Apache-2.0

import type { ChainLink, IncidentDetail, Suspect } from '../../../model/incident.ts';
import { capitalized } from '../../format.ts';
import { workloadPath } from '../../state/route.ts';
import { Callout } from '../../ui/callout.tsx';
import { Card } from '../../ui/card.tsx';
import { Link } from '../../ui/link.tsx';
import { Prose } from '../../ui/prose.tsx';
import { Status } from '../../ui/status.tsx';
import { type Column, Table } from '../../ui/table.tsx';

/** The services that fail through `parent`. A link's parent comes before it, so the recursion ends. */
const Affected = (props: { chain: readonly ChainLink[]; parent: string | null; from: number }) => {
  const { chain, parent, from } = props;
  const parentOf = (link: ChainLink, index: number) =>
    chain.slice(0, index).some(({ name }) => name === link.through) ? link.through : null;
  const children = [...chain.entries()].filter(
    ([index, link]) => index >= from && parentOf(link, index) === parent,
  );
  if (children.length === 0) return null;
  return (
    <ul>
      {children.map(([index, { name, symptom, workload }]) => (
        <li key={index}>
          <div class="link">
            {workload ? (
              <Link path={workloadPath(workload)} class="strong">
                {name}
              </Link>
            ) : (
              <strong>{name}</strong>
            )}
            <Status health="warning" text="Affected" isPlain />
            <p class="muted small">
              <Prose text={symptom} />
            </p>
          </div>
          <Affected chain={chain} parent={name} from={index + 1} />
        </li>
      ))}
    </ul>
  );
};

const SUSPECTS: readonly Column<Suspect>[] = [
  {
    title: 'Other suspects',
    cell: ({ name, evidence }) => (
      <>
        {name}
        {evidence && (
          <p class="muted small">
            <Prose text={evidence} />
          </p>
        )}
      </>
    ),
  },
  { title: 'Fault', cell: ({ label }) => <span class="muted">{capitalized(label)}</span> },
  {
    title: 'Basis',
    cell: ({ fact }) => <span class="muted">{fact ? 'Reported by Kubernetes' : 'Inferred'}</span>,
  },
];

/** The root cause, the chain of services that it affects, and the other suspects. */
export const Diagnosis = ({
  diagnosis,
  isDeploy,
}: {
  isDeploy: boolean;
  diagnosis: NonNullable<IncidentDetail['diagnosis']>;
}) => {
  const { root, doubt, chain, others, isBeforeTrial } = diagnosis;
  const isConfirmed = doubt === null && !isBeforeTrial;
  const health = isConfirmed ? 'critical' : 'unknown';
  return (
    <Card
      title={isBeforeTrial ? 'Suspects before the trial' : 'Cause chain'}
      aside={<Link path={['map']}>Service map</Link>}
    >
      {doubt !== null && !isBeforeTrial && (
        <Callout health="unknown" title="Root cause not confirmed">
          <Prose text={capitalized(doubt)} />
        </Callout>
      )}
      <div class="chain">
        {root && (
          <div class="link root" data-health={health}>
            <strong>{root.name}</strong>
            <span class="grow">
              {isDeploy ? 'A deploy of an image and settings' : capitalized(root.label)}
            </span>
            <Status health={health} text={isConfirmed ? 'Root cause' : 'Suspect'} isPlain />
          </div>
        )}
        <Affected chain={chain} parent={null} from={0} />
      </div>
      <Table
        label="Other suspects"
        columns={SUSPECTS}
        rows={others}
        empty={root ? 'No other service is a suspect.' : 'No suspect was found.'}
      />
    </Card>
  );
};
