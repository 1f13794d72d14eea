// SPDX-License-Identifier: Apache-2.0

import type { IncidentDetail } from '../../../model/incident.ts';
import type { ObjectId } from '../../../model/parts.ts';
import { exactDurationText } from '../../format.ts';
import { PlotFigure, PlotGrid } from '../../plot/plot-figure.tsx';
import { incidentPath } from '../../state/route.ts';
import { useView } from '../../state/use-view.ts';
import { ApprovalList } from '../../ui/approval-list.tsx';
import { Callout } from '../../ui/callout.tsx';
import { Card, Facts } from '../../ui/card.tsx';
import { Icon } from '../../ui/icon.tsx';
import { Link, WorkloadLink } from '../../ui/link.tsx';
import { WithPart } from '../../ui/missing.tsx';
import { Screen } from '../../ui/screen.tsx';
import { Status } from '../../ui/status.tsx';
import { Time } from '../../ui/time.tsx';
import { Matrix } from '../quorum/matrix.tsx';
import { Diagnosis } from './diagnosis.tsx';
import { Evidence } from './evidence.tsx';
import { Findings } from './findings.tsx';
import { Guards } from './guards.tsx';
import { Response, Timeline } from './response.tsx';
import { Source } from './source.tsx';
import { Summary } from './summary.tsx';

const download = ({ fileName, markdown }: IncidentDetail['postMortem']): void => {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob([markdown], { type: 'text/markdown' }));
  link.download = fileName;
  link.click();
  URL.revokeObjectURL(link.href);
};

const factsOf = (incident: IncidentDetail) => ({
  Workload: <WorkloadLink workload={incident.workload} />,
  Pod: incident.pod,
  Container: incident.container,
  Policy: incident.policy,
  Began: <Time ms={incident.sinceMs} />,
  'Detected after':
    incident.openedMs > incident.sinceMs
      ? exactDurationText(incident.openedMs - incident.sinceMs)
      : null,
  [incident.state.text === 'Escalated' ? 'Escalated after' : 'Closed after']:
    incident.closedMs === null ? null : exactDurationText(incident.closedMs - incident.sinceMs),
});

const Proof = ({ plots, quorum, findings }: IncidentDetail) => {
  // The matrix is the evidence of a quorum Incident, which has no plot.
  if (quorum)
    return (
      <Card title="Who reaches whom">
        <Matrix matrix={quorum} />
      </Card>
    );
  const main = plots.value?.[0];
  // A finding is its own proof, and some are about workloads that report no requests.
  if (main === undefined && findings.length > 0) return null;
  if (main === undefined) return <WithPart part={plots}>{() => null}</WithPart>;
  return (
    <section class="card padded">
      <PlotFigure plot={main} isMain />
    </section>
  );
};

const Incident = ({ incident }: { incident: IncidentDetail }) => {
  const { approvals, foldedInto, diagnosis, guards } = incident;
  const hasAnalysis = diagnosis !== null || incident.evidence.length > 0;
  const related = incident.plots.value?.slice(1) ?? [];
  return (
    <>
      <Summary {...incident} />
      <Facts facts={factsOf(incident)} />
      {foldedInto && (
        <Callout health="neutral" title="This is a symptom of another Incident">
          <Link path={incidentPath(foldedInto)}>
            Open {foldedInto.namespace}/{foldedInto.name}
          </Link>
        </Callout>
      )}
      {approvals.length > 0 && (
        <div class="boxed">
          <ApprovalList rows={approvals} />
        </div>
      )}
      <Findings {...incident} />
      <Proof {...incident} />
      <div class="columns">
        <div class="stack">
          {diagnosis && <Diagnosis diagnosis={diagnosis} />}
          {incident.evidence.length > 0 && <Evidence evidence={incident.evidence} />}
          {!hasAnalysis && <Timeline {...incident} />}
        </div>
        <div class="stack">
          {hasAnalysis && <Timeline {...incident} />}
          <Response incident={incident} />
          {incident.source && <Source source={incident.source} />}
          {guards && <Guards guards={guards} />}
        </div>
      </div>
      {related.length > 0 && (
        <Card title="Related metrics">
          <PlotGrid plots={related} hasMarkerLabels={false} />
        </Card>
      )}
    </>
  );
};

/** One Incident: its cause, the plot that shows it, and what was done. */
export const IncidentScreen = (id: ObjectId) => {
  const loaded = useView('incident', { ...id });
  const shown = loaded.view?.incident.value;
  return (
    <Screen
      title={shown?.title ?? 'Incident'}
      parent={
        <>
          <Link path={[]}>Overview</Link> / {id.namespace} / {id.name}
        </>
      }
      status={shown && <Status {...shown.state} text={shown.standing} />}
      actions={
        shown && (
          <button type="button" onClick={() => download(shown.postMortem)}>
            <Icon name="download" />
            Export post-mortem
          </button>
        )
      }
      loaded={loaded}
    >
      {(view) => (
        <WithPart part={view.incident}>{(incident) => <Incident incident={incident} />}</WithPart>
      )}
    </Screen>
  );
};
