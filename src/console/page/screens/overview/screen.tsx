// SPDX-License-Identifier: Apache-2.0

import { useContext } from 'preact/hooks';
import type { OverviewView } from '../../../model/overview.ts';
import type { Part, Rows } from '../../../model/parts.ts';
import { useNavigation } from '../../state/navigation.ts';
import { useView } from '../../state/use-view.ts';
import { ApprovalList } from '../../ui/approval-list.tsx';
import { Callout } from '../../ui/callout.tsx';
import { Card } from '../../ui/card.tsx';
import { Command } from '../../ui/command.tsx';
import { IncidentTable } from '../../ui/incident-table.tsx';
import { Choices, Link } from '../../ui/link.tsx';
import { WithPart } from '../../ui/missing.tsx';
import { PauseCallout, PauseSwitch } from '../../ui/pause-switch.tsx';
import { Prose } from '../../ui/prose.tsx';
import { FrameContext, Screen } from '../../ui/screen.tsx';
import { Search } from '../../ui/search.tsx';
import { NoWorkloads, WorkloadTable } from '../workload/workload-table.tsx';
import { countOf, Summary } from './summary.tsx';

/** A cluster without a Collector has hundreds, and one remedy for all. */
const UNOBSERVED_ROWS = 8;

/** More would push the Incidents off the first screen. */
const WAITING_ROWS = 3;

const ORDERS = [
  ['', 'Worst'],
  ['newest', 'Newest'],
  ['longest', 'Longest'],
] as const;

const isEmpty = (part: Part<Rows<unknown>>): boolean => countOf(part) === 0;

/** The list of workloads follows the search, and the totals do not. */
const hasNoWorkloads = ({ totals }: OverviewView): boolean =>
  totals.value !== undefined && Object.values(totals.value).every((count) => count === 0);

const PolicyProblems = ({ problems }: { problems: OverviewView['policyProblems'] }) =>
  problems.length > 0 ? (
    <Callout health="warning" title="Some policies are limited">
      {problems.map(({ namespace, name, problem }) => (
        <p key={`${namespace}/${name}`}>
          <Link path={['policies']} params={{ policy: `${namespace ?? ''}/${name}` }}>
            {namespace === null ? name : `${namespace}/${name}`}
          </Link>
          : <Prose text={problem} />
        </p>
      ))}
    </Callout>
  ) : null;

const Unobserved = ({ part }: { part: OverviewView['unobserved'] }) => (
  <Card title="Not observed" count={countOf(part)}>
    <WithPart part={part}>
      {({ rows, omitted, command }) => (
        <>
          <WorkloadTable
            label="Workloads without current telemetry"
            shows="telemetry"
            rows={rows.slice(0, UNOBSERVED_ROWS)}
            omitted={omitted + Math.max(rows.length - UNOBSERVED_ROWS, 0)}
            hint="Search for one under Workloads."
            empty="No running workload lacks telemetry."
          />
          {rows.length > 0 && (
            <div class="remedy">
              <p class="muted">
                Homeostat cannot detect failures from telemetry that it does not receive.
              </p>
              <Command text={command} />
            </div>
          )}
        </>
      )}
    </WithPart>
  </Card>
);

const OpenIncidents = ({ broken, faults }: OverviewView) => {
  const { search } = useNavigation().route.params;
  const count = countOf(broken);
  const controls = (search || (count ?? 0) > 2) && (
    <>
      <Search label="Search Incidents" />
      <Choices label="Order" param="sort" choices={ORDERS} />
    </>
  );
  return (
    <Card title="Open Incidents" count={count} aside={controls}>
      <WithPart part={faults}>
        {(rows) => (
          <IncidentTable
            {...rows}
            label="Open Incidents"
            empty={count ? `No open Incident matches "${search}".` : 'No Incident is open.'}
          />
        )}
      </WithPart>
    </Card>
  );
};

const Overview = ({ view }: { view: OverviewView }) => (
  <>
    <Summary view={view} />
    {view.pause.value && <PauseCallout pause={view.pause.value} />}
    {hasNoWorkloads(view) && <NoWorkloads />}
    {!isEmpty(view.waiting) && (
      <Card
        title="Waiting for approval"
        count={countOf(view.waiting)}
        aside={
          (countOf(view.waiting) ?? 0) > WAITING_ROWS && <Link path={['approvals']}>Show all</Link>
        }
      >
        <WithPart part={view.waiting}>
          {({ rows }) => <ApprovalList rows={rows.slice(0, WAITING_ROWS)} />}
        </WithPart>
      </Card>
    )}
    <OpenIncidents {...view} />
    {Boolean(countOf(view.unhealthy)) && (
      <Card title="Workloads to check" count={countOf(view.unhealthy)}>
        <WithPart part={view.unhealthy}>
          {(rows) => (
            <WorkloadTable
              {...rows}
              label="Workloads that are not healthy"
              shows="state"
              hint="See Workloads."
              empty=""
            />
          )}
        </WithPart>
      </Card>
    )}
    {/* A tenant often may not read the pause, and why must not come before what is urgent. */}
    <WithPart part={view.pause}>{() => null}</WithPart>
    {view.otherPauses.map((pause) => (
      <PauseCallout key={JSON.stringify(pause.target)} pause={pause} hasSwitch />
    ))}
    <PolicyProblems problems={view.policyProblems} />
    <Card title="Resolved" count={countOf(view.healed)}>
      <WithPart part={view.healed}>
        {(rows) => (
          <IncidentTable
            {...rows}
            label="Resolved Incidents"
            empty="No Incident was resolved recently."
          />
        )}
      </WithPart>
    </Card>
    {!hasNoWorkloads(view) && <Unobserved part={view.unobserved} />}
  </>
);

/** What waits for the user, what is broken, what was healed and what is not observed. */
export const OverviewScreen = () => {
  const { search, sort } = useNavigation().route.params;
  const loaded = useView('overview', { search, sort });
  const { recording, isWatchOnly } = useContext(FrameContext);
  const pause = loaded.view?.pause.value;
  return (
    <Screen
      title="Overview"
      status={recording && <p class="muted">{recording.description}</p>}
      loaded={loaded}
      actions={pause && !recording && !isWatchOnly && <PauseSwitch pause={pause} />}
      parts={(view) => [view.waiting, view.broken, view.healed, view.unobserved, view.pause]}
    >
      {(view) => <Overview view={view} />}
    </Screen>
  );
};
