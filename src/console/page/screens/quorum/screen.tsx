// SPDX-License-Identifier: Apache-2.0
import type { QuorumRow } from '../../../model/quorum.ts';
import { capitalized } from '../../format.ts';
import { useView } from '../../state/use-view.ts';
import { ApprovalList } from '../../ui/approval-list.tsx';
import { Callout } from '../../ui/callout.tsx';
import { Facts } from '../../ui/card.tsx';
import { Command } from '../../ui/command.tsx';
import { EmptyScreen, WithPart } from '../../ui/missing.tsx';
import { Prose } from '../../ui/prose.tsx';
import { Screen } from '../../ui/screen.tsx';
import { Status } from '../../ui/status.tsx';
import { Omitted } from '../../ui/table.tsx';
import { Time } from '../../ui/time.tsx';
import { Matrix } from './matrix.tsx';
import { hasPrimary } from './replication.tsx';

const Changes = ({ changes, title }: Pick<QuorumRow, 'changes'> & { title: string }) => (
  <div class="stack tight">
    <h3>{title}</h3>
    {changes.length === 0 && <p class="muted">None is recorded.</p>}
    <ol class="steps">
      {changes.map(({ atMs, what, outcome, message }, index) => (
        <li key={index}>
          <div class="line">
            <strong class="grow">{capitalized(what)}</strong>
            <Status {...outcome} />
          </div>
          <p class="muted">
            <Time ms={atMs} />
            {message && <Prose text={` · ${message}`} />}
          </p>
        </li>
      ))}
    </ol>
  </div>
);

const Repair = ({ repair }: { repair: NonNullable<QuorumRow['repair']> }) => (
  <div class="stack tight">
    <h3>Repair</h3>
    <div class="line">
      <strong class="grow">{capitalized(repair.what)}</strong>
      <Status {...repair.state} />
    </div>
    <p>
      <Prose text={capitalized(repair.why)} />
    </p>
    <p class="muted">
      <Prose text={repair.message} />
    </p>
    <ol class="guards">
      {repair.steps.map(({ text, isDone }, index) => (
        <li key={index}>
          <Status health={isDone ? 'ok' : 'neutral'} text={isDone ? 'Done' : 'Not done'} isPlain />
          {capitalized(text)}
        </li>
      ))}
    </ol>
    {repair.snapshotCommand && (
      <>
        <p class="muted">Take a snapshot first:</p>
        <Command text={repair.snapshotCommand} />
      </>
    )}
  </div>
);

const Risks = ({ risks }: { risks: NonNullable<QuorumRow['dataRisks']> }) => (
  <div class="stack tight">
    <h3>Settings that can lose data</h3>
    <ul class="steps">
      {risks.map(({ setting, message }, index) => (
        <li key={index}>
          <strong>{setting}</strong>
          <p class="muted">
            <Prose text={capitalized(message)} />
          </p>
        </li>
      ))}
    </ul>
  </div>
);

const Group = ({ group }: { group: QuorumRow }) => (
  <section class="card">
    <header>
      <h2>
        {group.namespace}/{group.name}
      </h2>
      <Status {...group.verdict} />
    </header>
    <div class="card-body">
      <p class="cause">
        <Prose text={capitalized(group.summary)} />
      </p>
      <Facts
        facts={{
          [hasPrimary(group) ? 'Primary' : 'Leader']: group.leader ?? (
            <Status health="unknown" text="None known" isPlain />
          ),
          'Score of the verdict': `${group.confidencePercent} of 100`,
          Mode: group.mode,
          Observed: group.observedMs === null ? 'Never' : <Time ms={group.observedMs} />,
        }}
      />
      {group.blocked && (
        <Callout health="warning" title="A needed action is blocked">
          <Prose text={group.blocked} />
        </Callout>
      )}
      {group.approval && (
        <div class="boxed">
          <ApprovalList rows={[group.approval]} />
        </div>
      )}
      {group.members.length > 0 && <Matrix matrix={group} />}
      <div class="columns even">
        <Changes
          changes={group.changes}
          title={hasPrimary(group) ? 'Changes by Homeostat' : 'Leader transfers and withdrawals'}
        />
        {group.dataRisks?.length ? <Risks risks={group.dataRisks} /> : null}
        {group.repair && <Repair repair={group.repair} />}
      </div>
    </div>
  </section>
);

/** Each quorum group: who reaches whom, the leader, the verdict, transfers and repairs. */
export const QuorumScreen = () => (
  <Screen title="Quorum" loaded={useView('quorum')}>
    {({ groups }) => (
      <WithPart part={groups}>
        {({ rows, omitted }) => (
          <>
            {rows.length === 0 && (
              <EmptyScreen
                title="No quorum group is watched"
                command="kubectl explain healingpolicy.spec.targets.quorum"
              >
                To watch etcd, Patroni or Sentinel for network partitions, set quorum in the target
                of a policy that selects its StatefulSet.
              </EmptyScreen>
            )}
            {rows.map((group) => (
              <Group key={`${group.namespace}/${group.name}`} group={group} />
            ))}
            <Omitted count={omitted} hint="Select a namespace to see fewer." />
          </>
        )}
      </WithPart>
    )}
  </Screen>
);
