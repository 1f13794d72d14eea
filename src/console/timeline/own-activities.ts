// SPDX-License-Identifier: Apache-2.0
/** What Homeostat did, requested or refused, from the HealingActions and Incidents in the cluster. */

import {
  changesWorkload,
  isReplacement,
  isStopgap,
  traitsOf,
} from '../../base/domain/actions/action-traits.ts';
import { urgencyText } from '../../control/incidents/text/action.ts';
import { observedText } from '../../control/incidents/text/exhaustion.ts';
import type { Reading } from '../../control/incidents/text/time.ts';
import { sentences } from '../../control/incidents/text/words.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import {
  decisionArguments,
  isApprovedButDelayed,
  requestOf,
} from '../../kubernetes/objects/approval-request.ts';
import { at, listAt, textAt, textsAt, timeAt } from '../../kubernetes/objects/raw-json.ts';
import type { Activity, WhyFacts } from './activity.ts';

const WHO = 'homeostat';

/** What was observed, without an estimate that has aged since, and without the subject, which the line has already. */
const causeIn = (observation: unknown, container: string): string => {
  const [observedAt, summary] = [textAt(observation, 'observedAt'), textAt(observation, 'summary')];
  const measures = textsAt(observation, 'measures');
  return observedText({ observedAt, summary, measures }, container).replace(/^\S+: /, '');
};

const causeOf = (record: KubeObject): string =>
  causeIn(at(record, 'spec', 'cause'), textAt(record, 'spec', 'target', 'container'));

const despite = (did: string, cause: string): string =>
  cause === '' ? did : `${did}, although ${cause}`;

/** The action that a record carries out, by the name of its field. */
export const actionOf = (record: KubeObject): string =>
  Object.keys((at(record, 'spec', 'action') as object | undefined) ?? {})[0] ?? 'action';

type Description = Pick<Activity, 'did' | 'mark'> &
  Partial<Pick<Activity, 'because' | 'answer' | 'series'>>;

const ended = (record: KubeObject, what: string): Description => {
  const message = textAt(record, 'status', 'message');
  const replacement = textAt(record, 'status', 'replacement', 'name');
  const successor = replacement === '' ? '' : `: replaced by ${replacement}`;
  switch (textAt(record, 'status', 'phase')) {
    case 'Succeeded':
      return { did: `${what}${successor}. It helped: ${message}`, mark: 'good' };
    case 'Failed':
      return { did: `${what}${successor}. Failed: ${message}`, mark: 'bad' };
    case 'Inconclusive':
      return { did: `${what}${successor}. Whether it helped is unknown: ${message}`, mark: 'bad' };
    case 'Undone':
      return { did: `${what}, ${message}`, mark: 'bad' };
    case 'Simulated':
      return {
        did: `${what} was only a dry run (DryRun mode)`,
        mark: 'plain',
        series: 'rehearsed',
      };
    case 'Rejected':
      return { did: despite(`no ${what}`, causeOf(record)), because: message, mark: 'plain' };
    case 'Blocked':
    case 'Expired':
      return {
        did: despite(`no ${what}`, causeOf(record)),
        because: message,
        mark: 'bad',
        series: textAt(record, 'status', 'reason'),
      };
    default:
      if (textAt(record, 'status', 'reason') === 'Deferred')
        return { did: `${what} is waiting: ${message}`, mark: 'bad' };
      return { did: `${what} is in progress${successor}`, mark: 'plain' };
  }
};

const asks = (record: KubeObject, what: string, reading: Reading): Description => {
  if (isApprovedButDelayed(record))
    return { did: `${what} is ${textAt(record, 'status', 'approval', 'problem')}`, mark: 'plain' };
  const request = requestOf('healingaction', record);
  return {
    did: `requests approval for a ${what}: ${urgencyText(request, reading)}`,
    mark: 'asks',
    answer: decisionArguments(request),
  };
};

/** Such as `restart of web-1`. */
const whatOf = (record: KubeObject): string => {
  const action = actionOf(record);
  const { words, ruleWords } = traitsOf(action);
  const isRule = at(record, 'spec', 'rule') !== undefined;
  const targetsWorkload = changesWorkload(action) || (isRule && !isReplacement(action));
  const target = at(record, 'spec', targetsWorkload ? 'workload' : 'target');
  const others = listAt(record, 'spec', 'together').map((each) =>
    changesWorkload(action) ? at(each, 'workload') : each,
  );
  const names = [target, ...others].map((each) => textAt(each, 'name'));
  return `${(isRule && ruleWords?.noun) || words.noun} of ${names.join(', ')}`;
};

/** Lists who approved an action. One that was rejected is never admitted. */
export const approvals = ({ actions }: Pick<WhyFacts, 'actions'>): readonly Activity[] =>
  actions.flatMap((record): readonly Activity[] => {
    const who = textAt(record, 'status', 'approval', 'approver');
    const atMs = timeAt(record, 'status', 'admittedAt');
    if (who === '' || atMs === null) return [];
    const see = `healingaction/${record.metadata.name}`;
    return [{ atMs, who, did: `approved the ${whatOf(record)}`, because: '', mark: 'plain', see }];
  });

/** Describes what became of one record. */
const activityOf = (record: KubeObject, reading: Reading): Activity => {
  const what = whatOf(record);
  const isWaiting = textAt(record, 'status', 'phase') === 'AwaitingApproval';
  return {
    atMs:
      timeAt(record, 'status', 'actedAt') ??
      timeAt(record, 'status', 'finishedAt') ??
      timeAt(record, 'metadata', 'creationTimestamp') ??
      0,
    who: WHO,
    because: causeOf(record),
    see: `healingaction/${record.metadata.name}`,
    ...(isWaiting ? asks(record, what, reading) : ended(record, what)),
  };
};

/** What an Incident says that no healing answers; empty: it is another. */
const seenIn = (incident: KubeObject): string => {
  const invariant = textAt(incident, 'spec', 'invariantRef', 'name');
  const verdict = textAt(incident, 'status', 'quorum', 'verdict');
  if (invariant !== '') return `a violation of the invariant ${invariant}`;
  return verdict === '' ? '' : `the quorum verdict ${verdict}`;
};

/** The leaking pod, or else the workload. */
const subjectOf = (incident: KubeObject): string => {
  const subject = at(incident, 'spec', 'subject');
  return at(incident, 'spec', 'since') === undefined
    ? textAt(at(incident, 'status', 'current') ?? subject, 'pod', 'name')
    : textAt(subject, 'workload', 'name');
};

/** People ask why nothing happened after the fault is over, or why the fix came late. */
const inHindsight = (incident: KubeObject, isAnswered: boolean): readonly Activity[] => {
  const status = at(incident, 'status');
  const because = textAt(status, 'previousRefusal', 'message');
  const isMerged = textAt(status, 'outcome') === 'Merged';
  if (seenIn(incident) !== '' || isMerged || (isAnswered && because === '')) return [];
  const subject = subjectOf(incident);
  const facts = sentences(...['impact', 'response'].map((each) => textAt(status, 'summary', each)));
  return [
    {
      atMs: timeAt(status, 'openedAt') ?? 0,
      who: WHO,
      did: isAnswered
        ? `found a problem of ${subject}, and a fix had to wait`
        : [`applied no fix to ${subject}`, facts].filter(Boolean).join('. '),
      because,
      mark: 'plain',
      see: `incident/${incident.metadata.name}`,
      isMinor: isAnswered,
    },
  ];
};

/** An Incident adds what its actions do not show: that nothing is done, or that it was escalated. */
const fromIncident = (
  incident: KubeObject,
  stopgaps: ReadonlySet<unknown>,
): readonly Activity[] => {
  const state = textAt(incident, 'status', 'state');
  const answers = listAt(incident, 'status', 'actions');
  const isAnswered = answers.some((name) => !stopgaps.has(name));
  if (state === 'Resolved' || (isAnswered && state !== 'Escalated'))
    return inHindsight(incident, isAnswered);
  const message = textAt(incident, 'status', 'message');
  const subject = at(incident, 'spec', 'subject');
  const pod = subjectOf(incident);
  const [evidence] = listAt(incident, 'status', 'evidence');
  const { summary } = Object(evidence ?? at(incident, 'status', 'cause'));
  const cause = causeIn({ ...Object(evidence), summary }, textAt(subject, 'container'));
  // The evidence has the counts of its own time, and the impact has today's.
  const impact = textAt(incident, 'status', 'summary', 'impact');
  const facts = sentences(textAt(incident, 'status', 'outage', 'message'), impact);
  const withFacts = (did: string): string => (impact ? `${did}. ${facts}` : despite(did, cause));
  const omits = answers.length === 0 ? 'takes no action on' : 'does not replace';
  const sees = seenIn(incident);
  const did =
    sees !== ''
      ? `reports ${sees}`
      : state === 'Escalated'
        ? [`needs manual intervention for ${pod}`, facts].filter(Boolean).join('. ')
        : withFacts(`${omits} ${pod}`);
  return [
    {
      atMs: timeAt(incident, 'status', 'closedAt') ?? timeAt(incident, 'status', 'openedAt') ?? 0,
      who: WHO,
      did,
      // While nothing is decided, the message only repeats the cause.
      because: sees === '' && textAt(incident, 'status', 'reason') === 'Detected' ? '' : message,
      mark: 'bad',
      see: `incident/${incident.metadata.name}`,
    },
  ];
};

const asVictim = (incident: KubeObject, workload: KubeObject): readonly Activity[] | null => {
  const diagnosis = at(incident, 'status', 'diagnosis');
  const row = listAt(diagnosis, 'chain').find(
    (each) => textAt(each, 'workloadUid') === workload.metadata.uid,
  );
  if (row === undefined) return null;
  return [
    {
      atMs: timeAt(diagnosis, 'since') ?? 0,
      who: WHO,
      did: `takes no action because the root cause is elsewhere: ${textAt(row, 'suffers')}`,
      because: textAt(incident, 'status', 'cause', 'summary').replace(/^The /, 'the '),
      mark: 'bad',
      see: `incident/${incident.metadata.name}`,
    },
  ];
};

/** Describes what Homeostat did and would not do. */
export const ownActivities = ({
  actions,
  incidents,
  workload,
  nowMs,
  utcOffset,
}: WhyFacts): readonly Activity[] => {
  const stopgaps = new Set(
    actions.filter((each) => isStopgap(actionOf(each))).map(({ metadata }) => metadata.name),
  );
  return [
    ...actions.map((each) => activityOf(each, { nowMs, utcOffset, medium: 'screen' })),
    ...incidents.flatMap((each) => asVictim(each, workload) ?? fromIncident(each, stopgaps)),
  ];
};
