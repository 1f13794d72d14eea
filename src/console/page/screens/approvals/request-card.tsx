// SPDX-License-Identifier: Apache-2.0

import type { ApprovalDetail } from '../../../model/approvals.ts';
import { capitalized } from '../../format.ts';
import { sendWrite } from '../../state/api.ts';
import { useNavigation } from '../../state/navigation.ts';
import { incidentPath, requestParams } from '../../state/route.ts';
import { Callout } from '../../ui/callout.tsx';
import { Facts } from '../../ui/card.tsx';
import { Clamp } from '../../ui/clamp.tsx';
import { Command } from '../../ui/command.tsx';
import { type Change, useConfirm } from '../../ui/confirm.tsx';
import { Disclosure } from '../../ui/disclosure.tsx';
import { Icon } from '../../ui/icon.tsx';
import { Link, WorkloadLink } from '../../ui/link.tsx';
import { ModelNotes } from '../../ui/model-notes.tsx';
import { Prose } from '../../ui/prose.tsx';
import { Status } from '../../ui/status.tsx';
import { Scroller } from '../../ui/table.tsx';
import { Time } from '../../ui/time.tsx';
import { Difference, Fields } from './difference.tsx';

const Steps = ({ steps }: Pick<ApprovalDetail, 'steps'>) => (
  <ol class="numbered">
    {steps
      .filter((each) => !each.isBookkeeping)
      .map(({ summary }, index) => (
        <li key={index}>
          <Prose text={capitalized(summary)} />
        </li>
      ))}
  </ol>
);

const Effect = ({ effect, steps }: ApprovalDetail) => (
  <>
    {effect && <p>{effect}</p>}
    <Steps steps={steps} />
  </>
);

const Warnings = ({ texts }: { texts: readonly string[] }) => (
  <ul class="warnings">
    {texts.map((text) => (
      <li key={text}>
        <Prose text={text} />
      </li>
    ))}
  </ul>
);

/** The dialog has every step and warning in full, because a phone shows only their first lines on the card. */
const changeOf = (
  detail: ApprovalDetail,
  decision: 'Approve' | 'Reject',
  onSend: () => void,
): Change => {
  const { request, what, workload, deletesData, predictions, warnings } = detail;
  const isApproval = decision === 'Approve';
  return {
    title: `${decision}: ${what}?`,
    details: (
      <>
        <Facts
          facts={{
            Workload: `${workload.namespace}/${workload.name}`,
            Request: `${request.kind}/${request.name}`,
          }}
        />
        {isApproval && detail.fields && <Fields fields={detail.fields} />}
        {isApproval && <Effect {...detail} />}
        {isApproval && predictions.length > 0 && <p class="muted">{predictions.join(' ')}</p>}
        {isApproval && warnings.length > 0 && (
          <Callout health="warning" title="Before you approve">
            <Warnings texts={warnings} />
          </Callout>
        )}
      </>
    ),
    confirmLabel: isApproval ? 'Confirm approval' : 'Confirm rejection',
    hasReason: true,
    acknowledgement:
      isApproval && deletesData
        ? 'I understand that this deletes data and cannot be undone.'
        : undefined,
    send: async (reason) => {
      onSend();
      const result = await sendWrite('decide', { request, decision, ...reason });
      // The subcommand's message says how to follow it in a terminal; the screen follows it by itself.
      return result.outcome === 'done' ? { ...result, message: '' } : result;
    },
  };
};

const Decision = ({ detail }: { detail: ApprovalDetail }) => {
  const confirm = useConfirm();
  const { setParams } = useNavigation();
  const { permission, request, what } = detail;
  if (!permission.isAllowed)
    return (
      <div class="no-permission">
        <Callout health="neutral" title="You cannot decide this request">
          <p>
            <Prose text={permission.message} />
          </p>
          {permission.command && (
            <Disclosure summary="Show the command">
              {() => <Command text={permission.command ?? ''} />}
            </Disclosure>
          )}
        </Callout>
      </div>
    );
  const follow = () => setParams(requestParams(request));
  const buttons = (
    <div class="decision">
      {(detail.needsPlugin ? (['Reject'] as const) : (['Approve', 'Reject'] as const)).map(
        (decision) => (
          <button
            key={decision}
            type="button"
            class={decision === 'Approve' ? 'primary' : undefined}
            aria-label={`${decision} ${what}`}
            onClick={() => confirm(changeOf(detail, decision, follow))}
          >
            {decision}
          </button>
        ),
      )}
    </div>
  );
  if (!detail.needsPlugin) return buttons;
  return (
    <div class="stack tight">
      <p>This request runs your own helm. To see its preview and approve it, use a terminal:</p>
      <Command text={detail.command} />
      {buttons}
    </div>
  );
};

const Particulars = ({ requestedMs, expiresMs, command, steps }: ApprovalDetail) => (
  <div class="stack tight">
    <Facts
      facts={{
        Requested: requestedMs === null ? null : <Time ms={requestedMs} />,
        Expires: expiresMs === null ? null : <Time ms={expiresMs} />,
      }}
    />
    <h3>To approve from a terminal</h3>
    <Command text={command} />
    {steps.map(
      ({ summary, path, body }, index) =>
        (path ?? body) !== null && [
          <h3 key="title">API request: {summary}</h3>,
          <Scroller key="body" label={`API request ${index + 1}`}>
            <pre>
              {path !== null && <strong>{`${path}\n`}</strong>}
              {body}
            </pre>
          </Scroller>,
        ],
    )}
  </div>
);

const Why = ({ text }: { text: string }) => (
  <Clamp lines={4} of="the cause">
    <p class="cause">
      <Prose text={text} />
    </p>
  </Clamp>
);

/** What the screen of an Incident says around the card. */
const Background = ({ why, workload, incident, request }: ApprovalDetail) => (
  <>
    <Why text={why} />
    <Facts
      facts={{
        Workload: <WorkloadLink workload={workload} />,
        'Incident, with its evidence': incident && (
          <Link path={incidentPath(incident)} params={requestParams(request)} class="name">
            {incident.name}
          </Link>
        ),
      }}
    />
  </>
);

/** One pending request: its deadline, what will happen, and the buttons. */
export const RequestCard = (props: { detail: ApprovalDetail; hasBackground: boolean }) => {
  const { detail } = props;
  const { what, urgency, predictions, warnings } = detail;
  return (
    <article class="card request">
      <p class="deadline" data-health="warning">
        <Icon name="clock" />
        <span class="grow">{capitalized(urgency)}</span>
        {detail.deletesData && <Status health="critical" text="Deletes data" />}
      </p>
      <div class="card-body">
        <Clamp lines={2} of="the request">
          <h2>{capitalized(what)}</h2>
        </Clamp>
        {props.hasBackground && <Background {...detail} />}
        {!props.hasBackground && detail.deletesData && <Why text={detail.why} />}
        <div class="effect">
          <h3>What will happen</h3>
          {detail.fields && <Fields fields={detail.fields} />}
          <Clamp lines={warnings.length > 0 ? 4 : 8} of="what will happen">
            <Effect {...detail} />
            {predictions.length > 0 && <p class="muted">{predictions.join(' ')}</p>}
          </Clamp>
        </div>
        {warnings.length > 0 && (
          <Callout health="warning" title="Before you approve">
            <Clamp lines={3} of="the warnings">
              <Warnings texts={warnings} />
            </Clamp>
          </Callout>
        )}
        {detail.proposals && <ModelNotes proposals={detail.proposals} />}
        <Decision detail={detail} />
        {detail.difference && <Difference objects={detail.difference} />}
        <Disclosure summary="Expiry, command and API requests">
          {() => <Particulars {...detail} />}
        </Disclosure>
      </div>
    </article>
  );
};
