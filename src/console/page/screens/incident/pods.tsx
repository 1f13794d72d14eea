// SPDX-License-Identifier: Apache-2.0

import type { EventRow, PodRow, PodsView } from '../../../model/pods.ts';
import { Card } from '../../ui/card.tsx';
import { Command } from '../../ui/command.tsx';
import { WithPart } from '../../ui/missing.tsx';
import { Status } from '../../ui/status.tsx';
import { Omitted } from '../../ui/table.tsx';
import { Time } from '../../ui/time.tsx';

const Pod = ({ name, state, restarts, lastEnd, node, needs, createdMs }: PodRow) => (
  <li>
    <div class="line">
      <strong class="grow">{name}</strong>
      <Status {...state} />
    </div>
    {needs !== '' && <p class="small">{needs}</p>}
    <p class="muted small">
      Created <Time ms={createdMs} /> · {node === '' ? 'no node' : `on ${node}`}
      {restarts > 0 && ` · ${restarts} ${restarts === 1 ? 'restart' : 'restarts'}`}
      {lastEnd !== '' && ` · ${lastEnd}`}
    </p>
  </li>
);

const Event = ({ reason, isWarning, message, object, count, lastMs }: EventRow) => (
  <li>
    <p>
      <Status health={isWarning ? 'warning' : 'neutral'} text={reason} /> {message}
    </p>
    <p class="muted small">
      <Time ms={lastMs} /> · {object}
      {count > 1 && ` · ${count - 1} similar`}
    </p>
  </li>
);

export const Log = ({ pod, container, previous, lines, command }: NonNullable<PodsView['log']>) => (
  <Card title="End of the log">
    <WithPart part={lines}>
      {(all) => (
        <>
          <p class="muted small">
            Container {container} of {pod}
            {previous && ', before it last ended'}. What looks like a secret is masked.
          </p>
          {all.length === 0 ? (
            <p class="empty">The log is empty, or was removed.</p>
          ) : (
            <pre>{all.join('\n')}</pre>
          )}
          <Command text={command} />
        </>
      )}
    </WithPart>
  </Card>
);

export const Pods = ({ pods }: Pick<PodsView, 'pods'>) => (
  <Card title="Pods" count={pods.value && pods.value.rows.length + pods.value.omitted}>
    <WithPart part={pods}>
      {({ rows, omitted }) =>
        rows.length === 0 ? (
          <p class="empty">The workload has no pod.</p>
        ) : (
          <>
            <ul class="steps">
              {rows.map((row) => (
                <Pod key={row.name} {...row} />
              ))}
            </ul>
            <Omitted count={omitted} />
          </>
        )
      }
    </WithPart>
  </Card>
);

export const Events = ({ events }: PodsView) => (
  <Card title="Events">
    <WithPart part={events}>
      {({ rows, omitted }) =>
        rows.length === 0 ? (
          <p class="empty">There are none. Kubernetes usually keeps Events for an hour.</p>
        ) : (
          <>
            <ul class="steps">
              {rows.map((row, index) => (
                <Event key={index} {...row} />
              ))}
            </ul>
            <Omitted count={omitted} />
          </>
        )
      }
    </WithPart>
  </Card>
);
