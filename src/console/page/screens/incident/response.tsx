// SPDX-License-Identifier: Apache-2.0

import type { ActionRow, IncidentDetail } from '../../../model/incident.ts';
import { capitalized } from '../../format.ts';
import { Callout } from '../../ui/callout.tsx';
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
    <p>{capitalized(action.outcome)}</p>
    <p class="muted small">
      <Time ms={action.actedMs ?? action.createdMs} /> · mode {action.mode}
      {action.approver !== null && ` · approved by ${action.approver}`} · {action.name}
    </p>
  </li>
);

/** What Homeostat did or why it does nothing, and what is left for the user. */
export const Response = ({ incident }: { incident: IncidentDetail }) => {
  const { message, reason, advice, actions } = incident;
  const isRepeated = actions.value?.some(
    ({ outcome }) => outcome !== '' && message.endsWith(outcome),
  );
  return (
    <Card title="Response" aside={reason && <code class="muted">{reason}</code>}>
      {message && !isRepeated && (
        <p>
          <Prose text={capitalized(message)} />
        </p>
      )}
      <WithPart part={actions}>
        {(rows) =>
          rows.length === 0 ? (
            <p class="empty">No action was started.</p>
          ) : (
            <ol class="steps">
              {rows.map((action) => (
                <Action key={action.name} action={action} />
              ))}
            </ol>
          )
        }
      </WithPart>
      {advice && (
        <Callout health="neutral" title="What you can do" command={advice.command}>
          <Prose text={advice.text} />
        </Callout>
      )}
    </Card>
  );
};
