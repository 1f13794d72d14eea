// SPDX-License-Identifier: Apache-2.0
import type { FixView } from '../../../model/incident.ts';
import { capitalized } from '../../format.ts';
import { Card } from '../../ui/card.tsx';
import { Command } from '../../ui/command.tsx';
import { Prose } from '../../ui/prose.tsx';
import { Fields } from '../approvals/difference.tsx';

/** The values of a fix that waits for no decision: they are what the user has to correct at the source. */
export const Fix = ({ what, isApplied, fields, steps }: FixView) => (
  <Card title={isApplied ? 'What the fix changed' : 'The fix that Homeostat would make'}>
    <p class="strong">{capitalized(what)}</p>
    {fields.length > 0 && (
      <Fields
        fields={fields}
        titles={isApplied ? ['Before', 'After the fix'] : ['Now', 'After the fix']}
      />
    )}
    {steps.map(({ purpose, command }) => (
      <div key={command} class="stack tight">
        <p>
          <Prose text={`To ${purpose}:`} />
        </p>
        <Command text={command} />
      </div>
    ))}
  </Card>
);
