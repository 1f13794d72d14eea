// SPDX-License-Identifier: Apache-2.0
import type { Part, WorkloadId } from '../../../model/parts.ts';
import type { Plot } from '../../../model/plot.ts';
import type { WorkloadView } from '../../../model/workload.ts';
import { WORKLOAD_STATES } from '../../../model/workload-state.ts';
import { PlotGrid } from '../../plot/plot-figure.tsx';
import { useView } from '../../state/use-view.ts';
import { Card, Facts } from '../../ui/card.tsx';
import { IncidentTable } from '../../ui/incident-table.tsx';
import { Link } from '../../ui/link.tsx';
import { WithPart } from '../../ui/missing.tsx';
import { Screen } from '../../ui/screen.tsx';
import { Status } from '../../ui/status.tsx';
import { Pods } from '../incident/pods.tsx';
import { Timeline } from './timeline.tsx';
import { SIGNALS, Signal, StateReason } from './workload-table.tsx';

const Plots = ({ title, part }: { title: string; part: Part<readonly Plot[]> }) => (
  <Card title={title}>
    <WithPart part={part}>{(plots) => <PlotGrid plots={plots} />}</WithPart>
  </Card>
);

const Workload = ({ view }: { view: WorkloadView }) => (
  <>
    <WithPart part={view.row}>
      {({ kind, namespace, pods, signals, ...state }) => (
        <Facts
          facts={{
            Reason: <StateReason {...state} />,
            Kind: kind,
            Namespace: namespace,
            Pods: pods,
            ...Object.fromEntries(
              SIGNALS.map(([name, title]) => [title, <Signal key={name} state={signals[name]} />]),
            ),
          }}
        />
      )}
    </WithPart>
    {view.incidents.length > 0 && (
      <Card title="Incidents" count={view.incidents.length}>
        <IncidentTable rows={view.incidents} omitted={0} label="Incidents" empty="" />
      </Card>
    )}
    {view.pods && <Pods pods={view.pods} />}
    <Timeline part={view.timeline} />
    <Plots title="Memory" part={view.memory} />
    {view.scaling && <Plots title="Autoscaling" part={view.scaling} />}
    <Plots title="Requests" part={view.requests} />
  </>
);

/** Who changed one workload and why, with its memory, requests and replicas. */
export const WorkloadScreen = (id: WorkloadId) => {
  const loaded = useView('workload', { ...id });
  const state = loaded.view?.row.value?.state;
  return (
    <Screen
      title={id.name}
      parent={
        <>
          <Link path={['workloads']}>Workloads</Link> / {id.namespace}
        </>
      }
      status={state && <Status {...WORKLOAD_STATES[state]} />}
      loaded={loaded}
      parts={({ row, pods, timeline, memory, requests, scaling }) => [
        row,
        pods ?? null,
        timeline,
        memory,
        requests,
        scaling,
      ]}
    >
      {(view) => <Workload view={view} />}
    </Screen>
  );
};
