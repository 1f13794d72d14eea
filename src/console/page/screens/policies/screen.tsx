// SPDX-License-Identifier: Apache-2.0

import type { Rows } from '../../../model/parts.ts';
import type { PolicyRow } from '../../../model/policies.ts';
import { useNavigation } from '../../state/navigation.ts';
import { useView } from '../../state/use-view.ts';
import { Card } from '../../ui/card.tsx';
import { Link } from '../../ui/link.tsx';
import { EmptyScreen, WithPart } from '../../ui/missing.tsx';
import { Screen } from '../../ui/screen.tsx';
import { Status } from '../../ui/status.tsx';
import { type Column, Table } from '../../ui/table.tsx';
import { PolicyDetail, policyName } from './policy-detail.tsx';
import { TrackRecord } from './track-record.tsx';

const keyOf = ({ namespace, name }: PolicyRow): string => `${namespace ?? ''}/${name}`;

const columnsOf = (selected: PolicyRow): readonly Column<PolicyRow>[] => [
  {
    title: 'State',
    onPhone: 'bare',
    kind: 'narrow',
    // The reason can be a long sentence, which the details show.
    cell: ({ state }) => (
      <Status {...state} {...(state.health !== 'ok' && { text: 'Not active' })} />
    ),
  },
  {
    title: 'Policy',
    onPhone: 'bare',
    cell: (policy) => (
      <Link
        path={['policies']}
        params={{ policy: keyOf(policy) }}
        class="strong"
        isCurrent={policy === selected}
      >
        {policyName(policy)}
      </Link>
    ),
  },
  { title: 'Mode', kind: 'narrow', cell: ({ mode }) => mode },
  {
    title: 'Recent Incidents',
    kind: 'number',
    cell: ({ cases }) => cases.rows.length + cases.omitted,
  },
];

const Policies = ({ rows, omitted }: Rows<PolicyRow>) => {
  const wanted = useNavigation().route.params['policy'];
  const selected = rows.find((policy) => keyOf(policy) === wanted) ?? rows[0];
  if (selected === undefined) {
    return (
      <EmptyScreen
        title="There is no policy"
        command="kubectl apply -f examples/policies/memory-leak.yaml"
      >
        Homeostat watches only workloads that a policy selects. A new policy starts in DryRun, and
        this screen then shows what it would have done. The repository has examples.
      </EmptyScreen>
    );
  }
  return (
    <>
      {rows.length > 1 && (
        <Card title="All policies" count={rows.length + omitted}>
          <div class="short">
            <Table
              label="Policies"
              columns={columnsOf(selected)}
              rows={rows}
              omitted={omitted}
              keyOf={keyOf}
              hint="Select a namespace to see fewer."
            />
          </div>
        </Card>
      )}
      <PolicyDetail key={keyOf(selected)} policy={selected} />
    </>
  );
};

/** What each policy did or would have done: the evidence for switching it to Auto. */
export const PoliciesScreen = () => (
  <Screen title="Policies" loaded={useView('policies')}>
    {({ policies, trackRecord, faults }) => (
      <>
        {policies.value && (
          <WithPart part={trackRecord}>
            {(report) => <TrackRecord {...report} faults={faults} />}
          </WithPart>
        )}
        <WithPart part={policies}>{(rows) => <Policies {...rows} />}</WithPart>
      </>
    )}
  </Screen>
);
