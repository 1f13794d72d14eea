// SPDX-License-Identifier: Apache-2.0

import type { TraceLink } from '../../../model/finding.ts';
import type { IncidentDetail } from '../../../model/incident.ts';
import { Card } from '../../ui/card.tsx';
import { Prose } from '../../ui/prose.tsx';

/** A trace ID, linked to the user's trace UI if there is one. */
export const Trace = ({ id, url }: TraceLink) =>
  // The server checks the scheme too; a `javascript:` link would run with the console's key.
  url !== null && /^https?:\/\//i.test(url) ? (
    <a href={url} target="_blank" rel="noreferrer" title="Opens in your trace UI">
      <code>{id}</code>
    </a>
  ) : (
    <code>{id}</code>
  );

/** What was observed, with example traces. */
export const Evidence = ({ evidence }: Pick<IncidentDetail, 'evidence'>) => (
  <Card title="Evidence">
    {evidence.map(({ text, traces }, index) => (
      <div key={index}>
        {text && (
          <p>
            <Prose text={text} />
          </p>
        )}
        {traces.length > 0 && (
          <p class="traces">
            <span class="muted">{text ? 'Traces' : 'Traces of the failure'}</span>
            {traces.map((trace) => (
              <Trace key={trace.id} {...trace} />
            ))}
          </p>
        )}
      </div>
    ))}
    {evidence.some(({ traces }) => traces.some(({ url }) => url === null)) && (
      <p class="muted small">
        To link these to your trace UI, start the console with <code>--trace-url</code>.
      </p>
    )}
  </Card>
);
