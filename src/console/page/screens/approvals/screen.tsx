// SPDX-License-Identifier: Apache-2.0
import type { ApprovalDetail, DecisionRow } from '../../../model/approvals.ts';
import type { Rows } from '../../../model/parts.ts';
import { useNavigation } from '../../state/navigation.ts';
import { useView } from '../../state/use-view.ts';
import { requestKey } from '../../ui/approval-list.tsx';
import { Card } from '../../ui/card.tsx';
import { Link } from '../../ui/link.tsx';
import { EmptyScreen, WithPart } from '../../ui/missing.tsx';
import { Screen } from '../../ui/screen.tsx';
import { Status } from '../../ui/status.tsx';
import { type Column, Omitted, Table } from '../../ui/table.tsx';
import { Time } from '../../ui/time.tsx';
import { RequestCard } from './request-card.tsx';

const DECISIONS: readonly Column<DecisionRow>[] = [
  { title: 'Decision', kind: 'narrow', cell: ({ decision }) => <strong>{decision}</strong> },
  { title: 'Request', cell: ({ namespace, subject }) => `${namespace}/${subject}` },
  { title: 'User', cell: ({ approver }) => approver },
  { title: 'Reason', cell: ({ reason }) => <span class="muted">{reason}</span> },
  {
    title: 'Result',
    cell: ({ result, message }) => (
      <>
        <Status {...result} isPlain />
        <p class="muted">{message}</p>
      </>
    ),
  },
  { title: 'When', kind: 'number', cell: ({ atMs }) => <Time ms={atMs} /> },
];

const Pending = ({ rows, omitted }: Rows<ApprovalDetail>) => {
  const uid = useNavigation().route.params['request'];
  const shown = uid ? rows.filter(({ request }) => request.uid === uid) : rows;
  return (
    <>
      {rows.length === 0 && (
        <EmptyScreen title="Nothing is waiting for approval">
          A request appears here when a policy in Approve mode proposes an action.
        </EmptyScreen>
      )}
      {shown.map((each) => (
        <RequestCard key={requestKey(each.request)} detail={each} />
      ))}
      {shown.length < rows.length && (
        <p>
          {shown.length === 0 && 'The linked request is not in the list of pending requests. '}
          <Link path={['approvals']}>Show all {rows.length + omitted} pending</Link>
        </p>
      )}
      {!uid && <Omitted count={omitted} hint="Select a namespace to see fewer." />}
    </>
  );
};

/** Pending requests, to approve or reject, and past decisions. */
export const ApprovalsScreen = () => (
  <Screen
    title="Approvals"
    loaded={useView('approvals')}
    parts={({ pending, decided }) => [pending, decided]}
  >
    {({ pending, decided }) => (
      <>
        <WithPart part={pending}>{(rows) => <Pending {...rows} />}</WithPart>
        <Card title="Recent decisions">
          <WithPart part={decided}>
            {(rows) => (
              <Table
                {...rows}
                label="Recent decisions"
                columns={DECISIONS}
                empty="No decision is recorded."
              />
            )}
          </WithPart>
        </Card>
      </>
    )}
  </Screen>
);
