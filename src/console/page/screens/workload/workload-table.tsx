// SPDX-License-Identifier: Apache-2.0

import { useContext } from 'preact/hooks';
import type { SignalState, WorkloadRow } from '../../../model/overview.ts';
import type { Health, Rows } from '../../../model/parts.ts';
import { WORKLOAD_STATES, type WorkloadState } from '../../../model/workload-state.ts';
import { durationText, UNKNOWN, valueText } from '../../format.ts';
import { Callout } from '../../ui/callout.tsx';
import { WorkloadLink } from '../../ui/link.tsx';
import { FrameContext } from '../../ui/screen.tsx';
import { Status } from '../../ui/status.tsx';
import { type Column, Table } from '../../ui/table.tsx';

const HEALTH: Readonly<Record<SignalState, Health>> = {
  Present: 'ok',
  Stale: 'warning',
  Absent: 'neutral',
  Unknown: 'unknown',
};

/** The kinds of telemetry, with their titles. */
export const SIGNALS = [
  ['traces', 'Traces'],
  ['red', 'Request metrics'],
  ['resources', 'Memory and CPU'],
  ['logs', 'Logs'],
] as const;

/** Whether one kind of telemetry arrives. */
export const Signal = ({ state }: { state: SignalState }) => (
  <Status health={HEALTH[state]} text={state} isPlain />
);

/** Why a workload is in its state, and what is predicted for it. */
export const StateReason = ({ reason, worsens, failsRequests }: Omit<WorkloadState, 'state'>) => (
  <span>
    {reason}
    {failsRequests && <strong>{' · '}requests are failing</strong>}
    {worsens && (
      <strong>
        {' · '}
        {worsens.what}{' '}
        {worsens.inSeconds < 1 ? 'at any moment' : `in ${durationText(1_000 * worsens.inSeconds)}`}
      </strong>
    )}
  </span>
);

const STATE: readonly Column<WorkloadRow>[] = [
  {
    title: 'State',
    onPhone: 'bare',
    kind: 'narrow',
    cell: ({ state }) => <Status {...WORKLOAD_STATES[state]} />,
  },
  {
    title: 'Workload',
    onPhone: 'bare',
    cell: (row) => (
      <>
        <WorkloadLink workload={row} />
        <p class="muted">
          <StateReason {...row} />
        </p>
      </>
    ),
  },
  {
    title: 'Kind',
    onPhone: 'bare',
    kind: 'narrow',
    cell: ({ kind }) => <span class="muted">{kind}</span>,
  },
];

const TELEMETRY: readonly Column<WorkloadRow>[] = [
  { title: 'Pods', kind: 'number', cell: ({ pods }) => valueText(pods, 'count') },
  ...SIGNALS.map(
    ([signal, title]): Column<WorkloadRow> => ({
      title,
      kind: 'narrow',
      cell: ({ signals }) => <Signal state={signals[signal]} />,
    }),
  ),
];

const Ready = ({ podTotals, pods }: WorkloadRow) => {
  if (!podTotals)
    return (
      <>
        {UNKNOWN}/{pods}
      </>
    );
  const { ready, total } = podTotals;
  const text = `${ready}/${total}`;
  return ready < total ? (
    <Status health={ready === 0 ? 'critical' : 'warning'} text={text} isPlain />
  ) : (
    <span>{text}</span>
  );
};

const VITALS: readonly Column<WorkloadRow>[] = [
  { title: 'Ready', kind: 'number', cell: (row) => <Ready {...row} /> },
  {
    title: 'Restarts',
    kind: 'number',
    cell: ({ podTotals }) => valueText(podTotals?.restarts, 'count'),
  },
  {
    title: 'Errors (1m)',
    kind: 'number',
    cell: ({ errorRatio }) => valueText(errorRatio, 'ratio'),
  },
  { title: 'Version', cell: ({ podTotals }) => podTotals?.versions.join(', ') || UNKNOWN },
];

const COLUMNS = {
  state: STATE,
  health: [...STATE, ...VITALS],
  telemetry: [...STATE, ...TELEMETRY],
};

export const WorkloadTable = (
  props: Rows<WorkloadRow> & {
    label: string;
    empty: string;
    hint: string;
    shows: keyof typeof COLUMNS;
  },
) => (
  <Table
    {...props}
    columns={COLUMNS[props.shows]}
    keyOf={({ namespace, kind, name }) => `${namespace}/${kind}/${name}`}
  />
);

/** Says why there may be no workload at all. */
export const NoWorkloads = () =>
  useContext(FrameContext).recording ? (
    <Callout health="unknown" title="The recording has no workload here at this time" />
  ) : (
    <Callout
      health="unknown"
      title="The operator sees no workload here"
      command="kubectl homeostat doctor"
    >
      Select another namespace, or check which namespaces the operator watches and whether it may
      list their pods.
    </Callout>
  );
