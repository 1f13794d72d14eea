// SPDX-License-Identifier: Apache-2.0
import { useRef } from 'preact/hooks';
import type { FindingView } from '../../../model/finding.ts';
import type { IncidentDetail } from '../../../model/incident.ts';
import { capitalized } from '../../format.ts';
import { useNavigation } from '../../state/navigation.ts';
import { useWidth } from '../../state/use-width.ts';
import { Card } from '../../ui/card.tsx';
import { Choices } from '../../ui/link.tsx';
import { Prose } from '../../ui/prose.tsx';
import { Status } from '../../ui/status.tsx';
import { Interleaving } from './interleaving.tsx';
import { WaitFor } from './wait-for.tsx';

const Drawings = ({ waitFor, interleaving }: FindingView) => {
  const element = useRef<HTMLDivElement>(null);
  const width = useWidth(element);
  return (
    <div ref={element} class="stack diagrams">
      {waitFor && <WaitFor graph={waitFor} width={width} />}
      {interleaving && <Interleaving view={interleaving} width={width} />}
    </div>
  );
};

const Notes = ({ isProven, caveat, remedies }: FindingView) => (
  <div class="notes">
    <h3>{isProven ? 'Proven' : 'Suspected'}</h3>
    <p class="muted">
      {isProven
        ? 'The telemetry allows no other explanation.'
        : 'The telemetry fits, but so could something else.'}{' '}
      {caveat !== null && <Prose text={capitalized(caveat)} />}
    </p>
    {remedies.length > 0 && (
      <>
        <h3>Remedies</h3>
        <ol class="numbered">
          {remedies.map((remedy, index) => (
            <li key={index}>
              <Prose text={capitalized(remedy)} />
            </li>
          ))}
        </ol>
      </>
    )}
  </div>
);

/** Deadlocks, livelocks, races and stale reads, one at a time; the URL says which. */
export const Findings = ({ findings, cause }: Pick<IncidentDetail, 'findings' | 'cause'>) => {
  const { route } = useNavigation();
  const shown = findings[Number(route.params['finding'])] ?? findings[0];
  if (shown === undefined) return null;
  const isMixed = findings.some(({ title }) => title !== shown.title);
  const choices = findings.map(
    ({ title, subject }, index) =>
      [index === 0 ? '' : String(index), isMixed ? `${title}: ${subject}` : subject] as const,
  );
  const certainty = shown.isProven ? (
    <Status health="critical" text="Proven" />
  ) : (
    <Status health="unknown" text="Suspected" />
  );
  return (
    <Card title={`${shown.title}: ${shown.subject}`} aside={certainty}>
      {findings.length > 1 && <Choices label="Findings" param="finding" choices={choices} />}
      {!cause.toLowerCase().includes(shown.summary.toLowerCase()) && (
        <p>
          <Prose text={capitalized(shown.summary)} />
        </p>
      )}
      <div class="finding">
        {(shown.waitFor || shown.interleaving) && <Drawings {...shown} />}
        <Notes {...shown} />
      </div>
    </Card>
  );
};
