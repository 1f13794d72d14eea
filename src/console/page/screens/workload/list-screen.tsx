// SPDX-License-Identifier: Apache-2.0
import { useNavigation } from '../../state/navigation.ts';
import { useView } from '../../state/use-view.ts';
import { Card } from '../../ui/card.tsx';
import { WithPart } from '../../ui/missing.tsx';
import { Screen } from '../../ui/screen.tsx';
import { Search } from '../../ui/search.tsx';
import { countOf } from '../overview/summary.tsx';
import { NoWorkloads, WorkloadTable } from './workload-table.tsx';

/** Finds a workload by its name. */
export const WorkloadListScreen = () => {
  const { search } = useNavigation().route.params;
  return (
    <Screen
      title="Workloads"
      loaded={useView('overview', { search, health: '1' })}
      actions={<Search label="Search by name" />}
    >
      {({ workloads }) => (
        <Card title="Worst first" count={countOf(workloads)}>
          <WithPart part={workloads}>
            {(rows) =>
              rows.rows.length === 0 && !search ? (
                <NoWorkloads />
              ) : (
                <WorkloadTable
                  {...rows}
                  label="Workloads"
                  shows="health"
                  hint="Search by name, or select a namespace."
                  empty={`No workload has "${search}" in its name.`}
                />
              )
            }
          </WithPart>
        </Card>
      )}
    </Screen>
  );
};
