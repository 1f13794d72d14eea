// SPDX-License-Identifier: Apache-2.0

import { useId } from 'preact/hooks';
import type { ApprovalDetail } from '../../../model/approvals.ts';
import { capitalized } from '../../format.ts';
import { sendWrite } from '../../state/api.ts';
import { incidentPath } from '../../state/route.ts';
import { Callout } from '../../ui/callout.tsx';
import { Facts } from '../../ui/card.tsx';
import { Command } from '../../ui/command.tsx';
import { type Change, useConfirm } from '../../ui/confirm.tsx';
import { Disclosure } from '../../ui/disclosure.tsx';
import { Link, WorkloadLink } from '../../ui/link.tsx';
import { Prose } from '../../ui/prose.tsx';
import { Status } from '../../ui/status.tsx';
import { Scroller } from '../../ui/table.tsx';
import { Time } from '../../ui/time.tsx';

const changeOf = (detail: ApprovalDetail, decision: 'Approve' | 'Reject'): Change => {
  const { request, what, workload, deletesData } = detail;
  const isApproval = decision === 'Approve';
  return {
    title: `${decision}: ${what}?`,
    details: (
      <Facts
        facts={{
          Workload: `${workload.namespace}/${workload.name}`,
          Request: `${request.kind}/${request.name}`,
        }}
      />
    ),
    confirmLabel: isApproval ? 'Confirm approval' : 'Confirm rejection',
    hasReason: true,
    acknowledgement:
      isApproval && deletesData
        ? 'I understand that this deletes data and cannot be undone.'
        : undefined,
    send: (reason) => sendWrite('decide', { request, decision, ...reason }),
  };
};

const Decision = ({ detail }: { detail: ApprovalDetail }) => {
  const confirm = useConfirm();
  const id = useId();
  const { permission } = detail;
  return (
    <div class="decision">
      {(['Approve', 'Reject'] as const).map((decision) => (
        <button
          key={decision}
          type="button"
          class={decision === 'Approve' ? 'primary' : undefined}
          disabled={!permission.isAllowed}
          aria-label={`${decision} ${detail.what}`}
          aria-describedby={permission.isAllowed ? undefined : id}
          onClick={() => confirm(changeOf(detail, decision))}
        >
          {decision}
        </button>
      ))}
      {permission.isAllowed ? (
        <div class="aside">
          <Command text={detail.command} />
        </div>
      ) : (
        <>
          <p id={id}>{permission.message}</p>
          {permission.command && (
            <div class="aside">
              <Command text={permission.command} />
            </div>
          )}
        </>
      )}
    </div>
  );
};

const Steps = ({ steps }: Pick<ApprovalDetail, 'steps'>) => (
  <ol class="numbered">
    {steps.map(({ summary, path, body }, index) => (
      <li key={index}>
        {capitalized(summary)}
        {(path ?? body) !== null && (
          <Disclosure summary="API request">
            {() => (
              <div class="short">
                <Scroller label={`Request of step ${index + 1}`}>
                  <pre>
                    {path !== null && (
                      <strong>
                        {path}
                        {'\n'}
                      </strong>
                    )}
                    {body}
                  </pre>
                </Scroller>
              </div>
            )}
          </Disclosure>
        )}
      </li>
    ))}
  </ol>
);

/** One pending request: its deadline, why, exactly what will be sent, and what it is predicted to do. */
export const RequestCard = ({ detail }: { detail: ApprovalDetail }) => {
  const { what, why, workload, incident, requestedMs, expiresMs, predictions, warnings } = detail;
  return (
    <article class="card">
      <header>
        <h2>{capitalized(what)}</h2>
        {detail.deletesData && <Status health="critical" text="Deletes data" />}
      </header>
      <div class="card-body">
        <p class="cause">
          <strong>{capitalized(detail.urgency)}.</strong> <Prose text={why} />
        </p>
        {warnings.length > 0 && (
          <Callout health="warning" title="Before you approve">
            {warnings.map((text) => (
              <p key={text}>
                <Prose text={text} />
              </p>
            ))}
          </Callout>
        )}
        <Decision detail={detail} />
        <Facts
          facts={{
            Workload: <WorkloadLink workload={workload} />,
            Incident: incident && (
              <Link path={incidentPath(incident)} class="name">
                {incident.name}
              </Link>
            ),
            Requested: requestedMs === null ? null : <Time ms={requestedMs} />,
            Expires: expiresMs === null ? null : <Time ms={expiresMs} />,
          }}
        />
        <div class="columns even">
          <div class="stack tight">
            <h3>Predicted effect</h3>
            {predictions.length === 0 && <p class="muted">No prediction is recorded.</p>}
            {predictions.map((text) => (
              <p key={text}>{text}</p>
            ))}
          </div>
          <div class="stack tight">
            <h3>What will be done</h3>
            <Steps steps={detail.steps} />
          </div>
        </div>
      </div>
    </article>
  );
};
