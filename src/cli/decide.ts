// SPDX-License-Identifier: Apache-2.0
/** Approves or rejects one request, in the name of the caller. */
import type { ModelNote } from '../api/healing-proposal.ts';
import { systemClock } from '../base/instrumentation/system-clock.ts';
import { modelNoteText } from '../control/incidents/text/model-note.ts';
import { collectionPath, type KubeObject } from '../kubernetes/client/resource.ts';
import {
  type ApprovalRequest,
  approvalObject,
  type Decision,
  decisionArguments,
  isPendingRequest,
  type RequestKind,
  requestOf,
} from '../kubernetes/objects/approval-request.ts';
import { listAt, textAt } from '../kubernetes/objects/raw-json.ts';
import { type Cluster, expectNamespace, whoAmI } from './cluster.ts';
import { EXIT, Failure } from './exit.ts';
import { KINDS } from './kinds.ts';
import { ASKING, pendingIn } from './pending.ts';
import type { Answer, Asked } from './subcommand.ts';

/** The operator looks at an approval within a second or two; a person does not wait much longer, in ms. */
const HEARD_MS = 10_000;
const LOOK_MS = 500;

/** An object that can ask for approval, with its latest request. */
interface Found {
  readonly record: KubeObject;
  readonly request: ApprovalRequest;
}

const waiting = async (cluster: Cluster): Promise<readonly string[]> => {
  const { actions, requests } = await pendingIn(cluster, { namespace: cluster.namespace });
  if (actions.missing !== '') throw new Failure(EXIT.finding, actions.missing);
  return requests.map(({ name }) => name);
};

/** Names of the actions that can be decided. */
export const waitingNames = async (asked: Asked): Promise<readonly string[]> =>
  waiting(await asked.cluster());

/** Whoever copied a name may have left out its namespace. @throws Failure that names it */
const tellWhere = async (cluster: Cluster, name: string): Promise<void> => {
  // Who may not look into all namespaces is told of this one only.
  const { requests } = await pendingIn(cluster, {});
  const found = requests.find((each) => each.name === name)?.namespace;
  const { namespace } = cluster;
  if (found === undefined || found === namespace) return expectNamespace(cluster);
  throw new Failure(
    EXIT.finding,
    `the action ${name} is pending in ${found}, not in ${namespace}: add -n ${found}`,
  );
};

/** Reads the objects that `name` or `kind/name` can mean. A prefix that is no kind's name, such as `action/`, means any. */
const objectsNamed = async (cluster: Cluster, argument: string): Promise<readonly Found[]> => {
  const { namespace } = cluster;
  const name = argument.split('/').at(-1) ?? '';
  const all = Object.keys(ASKING) as RequestKind[];
  const named = all.filter((kind) => new RegExp(`^${kind}.*/`, 'i').test(argument));
  const lists = await Promise.all(
    (named.length > 0 ? named : all).map(async (kind) => {
      const type = ASKING[kind];
      const records =
        kind === 'healingaction'
          ? [await cluster.get(type, { namespace, name })]
          : (await cluster.list({ type, namespace })).items;
      return records
        .filter((record): record is KubeObject => record?.metadata.name === name)
        .map((record) => ({ record, request: requestOf(kind, record) }));
    }),
  );
  return lists.flat();
};

const phaseOf = ({ record }: Found): string => textAt(record, 'status', 'phase');

/** @throws Failure unless exactly one object of that name waits */
const awaited = async (cluster: Cluster, argument: string): Promise<Found> => {
  const name = argument.split('/').at(-1) ?? '';
  const found = await objectsNamed(cluster, argument);
  const [first, second] = found.filter(({ record }) => isPendingRequest(record));
  if (first !== undefined && second !== undefined) {
    const choices = [first, second].map(({ request }) => `${request.kind}/${name}`);
    throw new Failure(EXIT.usage, `${name} is ambiguous: specify ${choices.join(' or ')}`);
  }
  if (first !== undefined) return first;
  const [other] = found;
  if (other === undefined) await tellWhere(cluster, name);
  const others = await waiting(cluster);
  const hint =
    others.length === 0 ? 'nothing is pending there' : `pending there: ${others.join(', ')}`;
  const why =
    other === undefined ? 'was not found' : `is not waiting for approval: it is ${phaseOf(other)}`;
  throw new Failure(EXIT.finding, `the action ${name} in ${cluster.namespace} ${why}; ${hint}`);
};

/** @throws Failure with the right command, if what was typed may have meant another request */
const expectRequest = (asked: Asked, request: ApprovalRequest, decision: Decision): void => {
  const { request: id } = asked.options;
  const { kind, name, what, deletesData } = request;
  if (id === undefined ? !(deletesData && decision === 'Approve') : id === request.id) return;
  const why =
    id === undefined
      ? `the request of ${kind}/${name} deletes data, so the command must name it`
      : `request ${id} of ${kind}/${name} is not the pending one`;
  const command = `${asked.program} ${decisionArguments(request, decision)}`;
  throw new Failure(
    EXIT.finding,
    `nothing was decided: ${why}. To ${decision.toLowerCase()} ${what}: ${command}`,
  );
};

/** Waits until the operator says what became of it; `null`: it has not said in time. */
const heard = async (cluster: Cluster, approval: KubeObject): Promise<KubeObject | null> => {
  const { name, namespace = '' } = approval.metadata;
  for (const until = systemClock.monoMs() + HEARD_MS; systemClock.monoMs() < until;) {
    const now = await cluster.get(KINDS.approvals, { namespace, name });
    if (textAt(now, 'status', 'result') !== '') return now;
    await systemClock.sleep(LOOK_MS);
  }
  return null;
};

/** What the action itself says it waits for, besides the question how to approve it; empty: nothing. */
const obstacle = async (cluster: Cluster, { kind, name }: ApprovalRequest, decision: Decision) => {
  const [now] = await objectsNamed(cluster, `${kind}/${name}`);
  const waitsFor =
    textAt(now?.record, 'status', 'phase') === 'AwaitingApproval'
      ? textAt(now?.record, 'status', 'approval', 'problem')
      : textAt(now?.record, 'status', 'message');
  // A restart that was requested ahead is meant to wait while its pod has room.
  const waitsInRoom =
    decision === 'Approve' &&
    textAt(now?.record, 'spec', 'cause', 'measures', 'mayLevelOff') === '1' &&
    textAt(now?.record, 'status', 'approval', 'approvedBy') !== '';
  return { waitsFor, waitsInRoom };
};

const stepsOf = (record: KubeObject): readonly string[] =>
  textAt(record, 'status', 'repair', 'state') === 'Asked'
    ? listAt(record, 'status', 'repair', 'steps').map((step) => textAt(step, 'text'))
    : [];

/** The note of the model that has chosen an action. An approver need not be allowed to read the Incident. */
const notesOn = async (
  cluster: Cluster,
  { record, request }: Found,
): Promise<readonly ModelNote[]> => {
  if (request.proposer === undefined) return [];
  const place = {
    namespace: request.namespace,
    name: textAt(record, 'spec', 'incidentRef', 'name'),
  };
  const incident = await cluster.get(KINDS.incidents, place).catch(() => null);
  const notes = listAt(incident, 'status', 'proposals') as readonly ModelNote[];
  return notes.filter(({ name }) => name === textAt(record, 'spec', 'proposal', 'name'));
};

/** Creates the HealingApproval, and reports what it decides and whether it counted. */
export const decide = async (asked: Asked, decision: Decision): Promise<Answer> => {
  const cluster = await asked.cluster();
  const { record, request } = await awaited(cluster, asked.args[0] ?? '');
  expectRequest(asked, request, decision);
  if (request.needsPlugin && decision === 'Approve') {
    // Loaded only here, so that the other commands start quickly.
    const { approveWithHelm } = await import('./undo/approve.ts');
    return approveWithHelm(asked, cluster, { record, request });
  }
  const { kind, name, namespace, id, what } = request;
  const approver = await whoAmI(cluster);
  const notes = await notesOn(cluster, { record, request });
  const { reason } = asked.options;
  // It names the request also when the user did not: the operator refuses it if another one is pending by then.
  const created = (await cluster.request({
    method: 'POST',
    path: collectionPath(KINDS.approvals, namespace),
    body: approvalObject(request, {
      decision,
      approver,
      ...(typeof reason === 'string' ? { reason } : {}),
    }),
  })) as KubeObject;
  const answer = await heard(cluster, created);
  const result = textAt(answer, 'status', 'result');
  const said = `${approver} ${decision === 'Approve' ? 'approved' : 'rejected'} ${name}`;
  const { waitsFor = '', waitsInRoom } =
    result === '' ? await obstacle(cluster, request, decision) : {};
  const why =
    waitsFor === ''
      ? `The operator has not processed it yet: run ${asked.program} doctor to see why`
      : `It has not taken effect yet: ${waitsFor}`;
  const shows = kind === 'quorumgroup' ? 'quorum' : 'why';
  const ignored = `${said}, but it was ignored: ${textAt(answer, 'status', 'message')}`;
  const told: Readonly<Record<string, string>> = {
    Counted: `${said}. To follow its progress: ${asked.program} ${shows} ${textAt(record, 'spec', 'workload', 'name')} -n ${namespace}`,
    Ignored: ignored,
    '': `${said}. ${why}`,
  };
  const late = `${said}. It has not taken effect yet: ${waitsFor || 'the operator has not processed it'}`;
  return {
    data: answer ?? created,
    brief: result === '' ? late : result === 'Ignored' ? ignored : `${said}.`,
    print: (page) => {
      page.beside(0, [], `Request ${id} of ${kind}/${name}: ${what}`);
      for (const step of stepsOf(record)) page.beside(4, ['  - '], step);
      for (const { lead, quotes } of notes.map(modelNoteText)) {
        page.beside(0, [], { warn: lead });
        for (const quote of quotes) page.beside(2, [], quote);
      }
      page.beside(0, [], told[result] ?? said);
    },
    code: result === 'Counted' || waitsInRoom ? EXIT.fine : EXIT.finding,
  };
};
