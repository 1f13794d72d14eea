// SPDX-License-Identifier: Apache-2.0
/**
 * Records all that leaves a simulated operator: its writes to the API server, with the objects that result, its Events,
 * its notifications and its reads of pod logs. These are public interfaces, so no name in the source shows in them.
 */
import type { HealingAction } from '../../src/api/healing-action.ts';
import type { Incident } from '../../src/api/incident.ts';
import type { ApiReply, ApiRequest } from '../../src/base/domain/cluster/cluster.ts';
import { isWrite } from '../model/fault-port.ts';
import type { Surroundings } from '../soak/operator.ts';
import type { Outputs } from './outputs.ts';

const words = (...parts: readonly unknown[]): string => parts.filter(Boolean).join(' ');

const incidentLine = ({ spec, status }: Incident): string => {
  const { cause, check, doubt, release, restart } = status?.diagnosis ?? {};
  const about = spec.subject?.workload?.name ?? spec.detector;
  const facts = [
    words(status?.state, status?.reason),
    check && words(`cause=${check}`, cause?.kind, cause?.name, cause?.errorClass, doubt && '(?)'),
    release && `release=${release.check} ${release.verdict}`,
    restart && `restart=${restart.check} ${restart.verdict}`,
  ];
  return `Incident ${about}: ${facts.filter(Boolean).join(', ')}`;
};

const actionLine = ({ spec, status }: HealingAction): string =>
  `${Object.keys(spec.action)[0]} of ${spec.workload.name}: ${words(status?.phase, status?.reason)}`;

/** Says what an object has decided, if it is of a kind that decides. */
const decisionOf = (resource: string, object: Incident | HealingAction): string | undefined => {
  if (object.status === undefined) return undefined;
  if (resource === 'incidents') return incidentLine(object as Incident);
  return resource === 'healingactions' ? actionLine(object as HealingAction) : undefined;
};

/** The fields of a webhook's body, or else of PagerDuty's. */
interface Notification {
  readonly title?: string;
  readonly event_action?: string;
}

/** Returns a function that connects an operator to `outputs`. It may be used for several operators in a row. */
export const recordingTo = (outputs: Outputs) => {
  const lastDecisions = new Map<string, string>();

  const noteWrite = (request: ApiRequest, reply: ApiReply, nowMs: number): void => {
    const { verb, resource, namespace, name, subresource, dryRun, body } = request;
    const result = reply.kind === 'ok' ? reply.body : reply.kind;
    const sent = [verb, namespace, name, subresource, dryRun, body];
    outputs.add(`writes/${resource}`, nowMs, [...sent, result]);
    if (reply.kind !== 'ok' || dryRun || verb === 'delete') return;
    const object = reply.body as Incident | HealingAction;
    const decision = decisionOf(resource, object);
    if (decision === undefined || decision === lastDecisions.get(object.metadata.uid)) return;
    lastDecisions.set(object.metadata.uid, decision);
    outputs.decide(nowMs, decision);
  };

  return (around: Surroundings): Surroundings => {
    const { cluster, port, notifier, readPodLog } = around;
    const nowMs = (): number => cluster.clock.wallMs();
    outputs.elapsedMs(nowMs());
    return {
      ...around,
      port: {
        send: async (request, signal) => {
          const reply = await port.send(request, signal);
          if (isWrite(request)) noteWrite(request, reply, nowMs());
          return reply;
        },
      },
      notifier: {
        ...notifier,
        post: (post) => {
          const { title, event_action: pagerAction } = post.body as Notification;
          outputs.add('notifications', nowMs(), [post.url, post.body]);
          outputs.decide(nowMs(), pagerAction ? `pager: ${pagerAction}` : `notifies: ${title}`);
          return notifier.post(post);
        },
      },
      // Log lines begin with a string. They are left out, because their keys may be names in the source.
      onOutput: (event) => {
        if (typeof event !== 'string') outputs.add('events', nowMs(), event);
      },
      complain: (message) => outputs.decide(nowMs(), `logs an error: ${message}`),
      ...(readPodLog && {
        readPodLog: async (request) => {
          const text = await readPodLog(request);
          outputs.add('pod-logs', nowMs(), text);
          return text;
        },
      }),
    };
  };
};
