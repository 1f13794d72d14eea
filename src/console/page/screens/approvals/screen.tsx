// SPDX-License-Identifier: Apache-2.0

import type { ApprovalDetail, DecisionRow, Requests } from '../../../model/approvals.ts';
import type { Rows } from '../../../model/parts.ts';
import { capitalized } from '../../format.ts';
import { useNavigation, useRequestParams } from '../../state/navigation.ts';
import { useView } from '../../state/use-view.ts';
import { ApprovalList, requestKey } from '../../ui/approval-list.tsx';
import { Card } from '../../ui/card.tsx';
import { Link } from '../../ui/link.tsx';
import { EmptyScreen, WithPart } from '../../ui/missing.tsx';
import { Prose } from '../../ui/prose.tsx';
import { Screen } from '../../ui/screen.tsx';
import { Status } from '../../ui/status.tsx';
import { type Column, Omitted, Table } from '../../ui/table.tsx';
import { Time } from '../../ui/time.tsx';
import { Outcomes, undecidedOf } from './outcome-card.tsx';
import { RequestCard } from './request-card.tsx';

/** A card nearly fills a screen, so more requests are a list. */
const MAX_CARDS = 4;

const DECISIONS: readonly Column<DecisionRow>[] = [
  {
    title: 'Decision',
    kind: 'narrow',
    onPhone: 'bare',
    cell: ({ decision }) => <strong>{decision}</strong>,
  },
  {
    title: 'Request',
    onPhone: 'bare',
    cell: ({ namespace, subject, what }) =>
      what ? `${capitalized(what)} in ${namespace}` : `${namespace}/${subject}`,
  },
  { title: 'User', cell: ({ approver }) => approver },
  { title: 'Reason', cell: ({ reason }) => reason },
  {
    title: 'Result',
    onPhone: 'bare',
    cell: ({ result, message }) => (
      <>
        <Status {...result} text={result.text === 'Counted' ? 'Accepted' : result.text} isPlain />
        {message && (
          <p class="muted">
            <Prose text={message} />
          </p>
        )}
      </>
    ),
  },
  { title: 'When', kind: 'number', onPhone: 'bare', cell: ({ atMs }) => <Time ms={atMs} /> },
];

const Pending = (props: Rows<ApprovalDetail> & Pick<Requests, 'outcomes'>) => {
  const { rows, omitted, outcomes } = props;
  const uid = useNavigation().route.params['request'];
  const undecided = undecidedOf(rows, outcomes);
  const isOver = uid !== undefined && outcomes[0]?.uid === uid;
  const shown = uid && !isOver ? undecided.filter(({ request }) => request.uid === uid) : undecided;
  return (
    <>
      <Outcomes outcomes={outcomes} pending={rows} hasBackground />
      {rows.length === 0 && !isOver && (
        <EmptyScreen title="Nothing is waiting for approval">
          A request appears here when a policy in Approve mode proposes an action.
        </EmptyScreen>
      )}
      {outcomes.length > 0 && shown.length > 0 && <h2>Waiting for a decision</h2>}
      {shown.length > MAX_CARDS && (
        <Card title="Waiting for approval" count={shown.length + omitted}>
          {/* Each opens its card here: an approver may not be allowed to read its Incident. */}
          <ApprovalList rows={shown.map((each) => ({ ...each, incident: null }))} />
        </Card>
      )}
      {shown.length > 0 && shown.length <= MAX_CARDS && (
        <div class="requests">
          {shown.map((each) => (
            <RequestCard key={requestKey(each.request)} detail={each} hasBackground />
          ))}
        </div>
      )}
      {shown.length < undecided.length ? (
        <p>
          <Link path={['approvals']} class="button">
            Show all {rows.length + omitted} pending
          </Link>
        </p>
      ) : (
        <Omitted count={omitted} hint="Select a namespace to see fewer." />
      )}
    </>
  );
};

/** Pending requests, to approve or reject, and past decisions. */
export const ApprovalsScreen = () => (
  <Screen
    title="Approvals"
    loaded={useView('approvals', useRequestParams())}
    parts={({ pending, decided }) => [pending, decided]}
  >
    {({ pending, outcomes, decided }) => (
      <>
        <WithPart part={pending}>{(rows) => <Pending {...rows} outcomes={outcomes} />}</WithPart>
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
