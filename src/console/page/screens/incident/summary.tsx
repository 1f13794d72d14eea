// SPDX-License-Identifier: Apache-2.0
import type { IncidentDetail } from '../../../model/incident.ts';
import { Command } from '../../ui/command.tsx';
import { Prose } from '../../ui/prose.tsx';

/** The four lines. A pending request has a button below them, so its command is left out. */
export const Summary = ({ cause, impact, message, advice, approvals }: IncidentDetail) => (
  <dl class="four-lines">
    <dt>Cause</dt>
    <dd class="cause">
      <Prose text={cause} />
    </dd>
    <dt>Impact</dt>
    <dd>
      <Prose text={impact} />
    </dd>
    <dt>Done</dt>
    <dd>
      <Prose text={message} />
    </dd>
    <dt>To do</dt>
    <dd>
      <Prose text={advice.text} />
      {approvals.length === 0 && advice.commands.map((text) => <Command key={text} text={text} />)}
    </dd>
  </dl>
);
