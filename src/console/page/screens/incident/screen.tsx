// SPDX-License-Identifier: Apache-2.0

import { Fragment } from 'preact';
import type { IncidentDetail, IncidentView, SourceView } from '../../../model/incident.ts';
import type { ObjectId } from '../../../model/parts.ts';
import { exactDurationText } from '../../format.ts';
import { PlotFigure, PlotGrid } from '../../plot/plot-figure.tsx';
import { useRequestParams } from '../../state/navigation.ts';
import { incidentPath } from '../../state/route.ts';
import { useView } from '../../state/use-view.ts';
import { requestKey } from '../../ui/approval-list.tsx';
import { Callout } from '../../ui/callout.tsx';
import { Card, Facts } from '../../ui/card.tsx';
import { Clamp } from '../../ui/clamp.tsx';
import { Command } from '../../ui/command.tsx';
import { Disclosure } from '../../ui/disclosure.tsx';
import { Impact, Standing } from '../../ui/incident-table.tsx';
import { Link, WorkloadLink } from '../../ui/link.tsx';
import { WithPart } from '../../ui/missing.tsx';
import { ModelNotes } from '../../ui/model-notes.tsx';
import { Prose } from '../../ui/prose.tsx';
import { Screen } from '../../ui/screen.tsx';
import { Time } from '../../ui/time.tsx';
import { Outcomes, undecidedOf } from '../approvals/outcome-card.tsx';
import { RequestCard } from '../approvals/request-card.tsx';
import { Matrix } from '../quorum/matrix.tsx';
import { Changes } from './changes.tsx';
import { Diagnosis } from './diagnosis.tsx';
import { Evidence } from './evidence.tsx';
import { Exports } from './exports.tsx';
import { Findings } from './findings.tsx';
import { Fix } from './fix.tsx';
import { Guards } from './guards.tsx';
import { Investigation } from './investigation.tsx';
import { Events, Log, Pods } from './pods.tsx';
import { Response, Timeline } from './response.tsx';

const factsOf = (incident: WithLog) => ({
  Workload: incident.object ? null : <WorkloadLink workload={incident.workload} />,
  Object: incident.object ?? null,
  Affected: incident.extras?.victims.length ? (
    <span class="tally">
      {incident.extras.victims.map((each, index) => (
        <WorkloadLink key={index} workload={each} />
      ))}
    </span>
  ) : null,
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

const Proof = ({ plots, quorum, findings, diagnosis, object, impact }: IncidentDetail) => {
  if (object) return null;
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
  // Kubernetes reports an outage without any telemetry.
  if (plots.missing?.reason === 'NoTelemetry' && diagnosis?.root?.kind === 'Unavailable')
    return null;
  if (main === undefined) return <WithPart part={plots}>{() => null}</WithPart>;
  return (
    <section class="card padded">
      <PlotFigure plot={main} isMain />
      {main.unit === 'ratio' && /\b\d\d? %/.test(impact) && (
        <p class="muted small">The impact is an average, so single points can be higher.</p>
      )}
    </section>
  );
};

const Line = (props: { label: string; text: string; lines: number; class?: string }) => (
  <>
    <dt>{props.label}</dt>
    <dd class={props.class}>
      <Clamp lines={props.lines} of={props.label}>
        <Prose text={props.text} />
      </Clamp>
    </dd>
  </>
);

type WithLog = IncidentDetail & {
  readonly extras: IncidentView['extras'];
  readonly logLine: string | undefined;
};

/** The first two of the four lines. */
const ProblemSummary = ({ cause, impact, error, logLine }: WithLog) => {
  const quoted = Object.entries({ Error: error, Log: logLine }).filter(([, text]) => text);
  return (
    <>
      <Line label="Impact" text={impact} lines={3} class="harm" />
      <Line label="Cause" text={cause} lines={quoted.length > 0 ? 3 : 5} class="cause" />
      {quoted.map(([label, text]) => (
        <Fragment key={label}>
          <dt>{label}</dt>
          <dd class="log-line">
            <Clamp lines={2} of={`the ${label.toLowerCase()} line`}>
              <samp>{text}</samp>
            </Clamp>
          </dd>
        </Fragment>
      ))}
    </>
  );
};

const InFull = ({ inFull }: IncidentDetail) =>
  inFull ? (
    <Disclosure summary="Impact and diagnosis in full">
      {() =>
        [inFull.impact, inFull.cause].map((text) => (
          <p key={text}>
            <Prose text={text} />
          </p>
        ))
      }
    </Disclosure>
  ) : null;

/** The other two. While a request is pending, its card stands for them. */
const Handling = ({ message, advice }: IncidentDetail) => (
  <>
    {message && <Line label="Done" text={message} lines={8} />}
    <dt>To do</dt>
    <dd>
      <Prose text={advice.text} />
      {advice.commands.map((text) => (
        <Command key={text} text={text} />
      ))}
    </dd>
  </>
);

const PullRequest = ({ text, url }: NonNullable<SourceView['pullRequest']>) =>
  url === null || !/^https?:\/\//.test(url) ? (
    <span>{text}</span>
  ) : (
    <a href={url} target="_blank" rel="noreferrer">
      {text}
    </a>
  );

/** Where in Git a bad release came from, and how to revert it. */
const Source = ({ source }: { source: SourceView }) => {
  const { goodRevision, badRevision, missing, command, pullRequest } = source;
  return (
    <Card title="Release in Git">
      <Facts
        facts={{
          Application: source.application,
          Repository: source.location,
          'Last good': goodRevision && <code>{goodRevision}</code>,
          Bad: badRevision && <code>{badRevision}</code>,
          'Pull request': pullRequest && <PullRequest {...pullRequest} />,
        }}
      />
      {missing !== null && <p>Some details are missing: {missing}.</p>}
      <ol class="steps">
        {[...source.commits, ...source.changes].map((text) => (
          <li key={text}>{text}</li>
        ))}
      </ol>
      {source.advice.map((text) => (
        <p key={text}>{text}</p>
      ))}
      {command !== null && (
        <Callout
          health="neutral"
          title={
            command.startsWith('git ')
              ? 'Revert it in a clone, and push'
              : 'Patch the manifest in Git'
          }
          command={command}
        />
      )}
    </Card>
  );
};

const Context = (incident: WithLog) => {
  const { foldedInto } = incident;
  return (
    <>
      <InFull {...incident} />
      <Facts facts={factsOf(incident)} />
      {foldedInto && (
        <Callout health="neutral" title="This is a symptom of another Incident">
          <Link path={incidentPath(foldedInto)}>
            Open {foldedInto.namespace}/{foldedInto.name}
          </Link>
        </Callout>
      )}
      <Findings {...incident} />
    </>
  );
};

/** While a decision is needed, only what it takes comes before the buttons, so that a phone has them near the top. */
const Lead = (incident: WithLog) => {
  const { approvals, outcomes, message } = incident;
  const undecided = undecidedOf(approvals, outcomes);
  // Whoever follows the link of a request that has ended must learn that before approving another.
  const isHistory = ({ state }: (typeof outcomes)[number]) =>
    undecided.length > 0 && (state === 'approved' || state === 'rejected');
  const cards = (some: typeof outcomes) => (
    <Outcomes outcomes={some} pending={approvals} hasBackground={false} />
  );
  const isSaid = outcomes.some((each) => each.message === message);
  return (
    <>
      <dl class="four-lines">
        <ProblemSummary {...incident} />
      </dl>
      {cards(outcomes.filter((each) => !isHistory(each)))}
      {undecided.length > 0 && (
        <div class="deciding">
          <div class="stack">
            {undecided.map((each) => (
              <RequestCard key={requestKey(each.request)} detail={each} hasBackground={false} />
            ))}
          </div>
          <Proof {...incident} />
        </div>
      )}
      {cards(outcomes.filter(isHistory))}
      {/* These lines ask for a decision until it has taken effect. */}
      {approvals.length === 0 && (
        <dl class="four-lines">
          <Handling {...incident} message={isSaid ? '' : message} />
        </dl>
      )}
      {incident.extras?.fix && <Fix {...incident.extras.fix} />}
      <Context {...incident} />
      {undecided.length === 0 && <Proof {...incident} />}
    </>
  );
};

/** The line of an investigation has no timestamp, which would fill a phone's two lines. */
const logLineOf = ({ extras, live }: IncidentView): string | undefined =>
  (extras?.investigation?.errors[0] && extras.log) ?? live?.log?.tellingLine ?? extras?.log;

const Proposals = ({ extras }: { extras: IncidentView['extras'] }) =>
  extras?.proposals ? (
    <Card title="Proposed by a model">
      <ModelNotes proposals={extras.proposals} />
    </Card>
  ) : null;

const Incident = ({ incident, view }: { incident: IncidentDetail; view: IncidentView }) => {
  const { live, extras } = view;
  const { diagnosis, guards } = incident;
  const isDeploy = extras?.isWholeDeploy === true;
  const hasAnalysis = diagnosis !== null || incident.evidence.length > 0;
  const related = incident.plots.value?.slice(1) ?? [];
  return (
    <>
      <Lead {...incident} extras={extras} logLine={logLineOf(view)} />
      {extras?.investigation && (
        <Investigation {...extras.investigation} wholeLines={view.wholeLines ?? []} />
      )}
      <Proposals extras={extras} />
      {live?.log && <Log {...live.log} />}
      <div class="columns">
        <div class="stack">
          {incident.changes && <Changes {...incident.changes} isWhole={isDeploy} />}
          {live && <Pods {...live} />}
          {diagnosis && <Diagnosis diagnosis={diagnosis} isDeploy={isDeploy} />}
          {incident.evidence.length > 0 && <Evidence evidence={incident.evidence} />}
          {!hasAnalysis && <Timeline {...incident} />}
        </div>
        <div class="stack">
          {live && <Events {...live} />}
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

/** One Incident: its cause, the plot that shows it, the decision that it needs, and what was done. */
export const IncidentScreen = (id: ObjectId) => {
  const loaded = useView('incident', { ...id, ...useRequestParams() });
  const shown = loaded.view?.incident.value;
  const exportButton = shown && (
    <Exports id={id} postMortem={shown.postMortem} hasCaseFile={loaded.view?.hasCaseFile} />
  );
  return (
    <Screen
      title={shown?.title ?? 'Incident'}
      parent={
        <>
          <Link path={[]}>Overview</Link> / {id.namespace} / {id.name}
        </>
      }
      status={
        shown && (
          <>
            <Standing {...shown} />
            <Impact level={shown.impactLevel} />
          </>
        )
      }
      actions={<span class="not-on-phone">{exportButton}</span>}
      loaded={loaded}
    >
      {(view) => (
        <>
          <WithPart part={view.incident}>
            {(incident) => <Incident incident={incident} view={view} />}
          </WithPart>
          <p class="phone-only">{exportButton}</p>
        </>
      )}
    </Screen>
  );
};
