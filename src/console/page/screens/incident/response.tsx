// SPDX-License-Identifier: Apache-2.0

import type { ActionRow, IncidentDetail } from '../../../model/incident.ts';
import { capitalized, clockText, dateTimeText } from '../../format.ts';
import { Card } from '../../ui/card.tsx';
import { WithPart } from '../../ui/missing.tsx';
import { Prose } from '../../ui/prose.tsx';
import { Status } from '../../ui/status.tsx';
import { Time } from '../../ui/time.tsx';

const Action = ({ action }: { action: ActionRow }) => (
  <li>
    <div class="line">
      <strong class="grow">{capitalized(action.what)}</strong>
      <Status {...action.state} />
    </div>
    <p>
      <Prose text={capitalized(action.outcome)} />
    </p>
    <p class="muted small">
      <Time ms={action.actedMs ?? action.createdMs} /> · mode {action.mode}
      {action.approver !== null && ` · decided by ${action.approver}`} · {action.name}
    </p>
  </li>
);

/** A problem that keeps returning has many; the timeline lists them all. */
const MAX_ACTIONS = 3;

/** The latest HealingActions. */
export const Response = ({ incident: { actions } }: { incident: IncidentDetail }) => (
  <Card title="Actions" count={actions.value?.length}>
    <WithPart part={actions}>
      {(rows) =>
        rows.length === 0 ? (
          <p class="empty">No action was started.</p>
        ) : (
          <ol class="steps">
            {rows.slice(-MAX_ACTIONS).map((action) => (
              <Action key={action.name} action={action} />
            ))}
          </ol>
        )
      }
    </WithPart>
  </Card>
);

/** What happened, oldest first. */
export const Timeline = ({ timeline }: IncidentDetail) => (
  <Card title="Timeline">
    <ol class="events">
      {timeline.map(({ atMs, text }, index) => (
        <li key={index}>
          <time class="muted" dateTime={new Date(atMs).toISOString()} title={dateTimeText(atMs)}>
            {clockText(atMs)}
          </time>
          <p>
            <Prose text={text} />
          </p>
        </li>
      ))}
    </ol>
  </Card>
);
