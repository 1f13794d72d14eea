// SPDX-License-Identifier: Apache-2.0
import type { InvestigationView } from '../../../model/incident.ts';
import type { Part } from '../../../model/parts.ts';
import { Card } from '../../ui/card.tsx';
import { Status } from '../../ui/status.tsx';

const WholeLine = ({ line: { value, missing } }: { line: Part<string> }) => {
  if (missing === undefined)
    return (
      <div data-part="whole-line">
        <p class="muted small">The whole line, read from the log with your permissions:</p>
        <samp>{value}</samp>
      </div>
    );
  const isForbidden = missing.reason === 'Forbidden';
  return (
    <p class="muted small" data-part="whole-line">
      {isForbidden
        ? 'To see the whole line, you need the permission to get pods/log.'
        : missing.message}
    </p>
  );
};

type Props = InvestigationView & { readonly wholeLines: readonly Part<string>[] };

/** What the logs, probes and backends showed, and what could not be read. */
export const Investigation = ({ errors, path, checked, wholeLines }: Props) =>
  errors.length + path.length + checked.length === 0 ? null : (
    <Card title="Investigation">
      {errors.length > 0 && (
        <div class="stack tight" data-part="errors">
          <h3>Errors</h3>
          {errors.map(({ text, quote }, index) => (
            <div key={index} class="log-line">
              <p>{text}</p>
              {quote && <samp>{quote}</samp>}
              {wholeLines[index] && <WholeLine line={wholeLines[index]} />}
            </div>
          ))}
        </div>
      )}
      {path.length > 0 && (
        <div class="stack tight" data-part="path">
          <h3>Path to the backend</h3>
          <ol class="steps">
            {path.map(({ from, to, state, text }) => (
              <li key={to}>
                <div class="line">
                  <strong class="grow">
                    {from} → {to}
                  </strong>
                  <Status {...state} />
                </div>
                <p class="muted">{text}</p>
              </li>
            ))}
          </ol>
        </div>
      )}
      {checked.length > 0 && (
        <div class="stack tight" data-part="checked">
          <h3>What was checked</h3>
          {checked.map((text) => (
            <p key={text} class="muted">
              {text}
            </p>
          ))}
        </div>
      )}
    </Card>
  );
