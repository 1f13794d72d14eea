// SPDX-License-Identifier: Apache-2.0
/**
 * The request that a HealingAction, ReplicaHold or QuorumGroup wants approved, and the commands that decide it. The
 * operator and the command line share this, so that they agree on what an approval names.
 *
 * The ID is computed from what the object holds. A HealingAction has one request, since its spec never changes.
 * The other kinds last, and have one after another.
 */

import type { HealingApproval, HelmRun } from '../../api/healing-approval.ts';
import { revertedText, revertSchema, type WrittenObject } from '../../api/revert.ts';
import {
  changesWorkload,
  isReplacement,
  traitsOf,
} from '../../base/domain/actions/action-traits.ts';
import { hashName } from '../../base/domain/runtime/hash-name.ts';
import { at, listAt, textAt } from './raw-json.ts';

/** The kinds that ask for approvals, as kubectl spells them. */
export type RequestKind = 'healingaction' | 'replicahold' | 'quorumgroup';

/** `HealingApproval.spec.decision`. */
export type Decision = 'Approve' | 'Reject';

/** One request for approval. `name`, `namespace` and `uid` are those of the object that asks. */
export interface ApprovalRequest {
  readonly kind: RequestKind;
  readonly name: string;
  readonly namespace: string;
  readonly uid: string;
  /** What `HealingApproval.spec.request` names. */
  readonly id: string;
  /** What would be done, such as `restart of pod web-1`. */
  readonly what: string;
  /** Empty for a HealingAction: nobody knows its uid before it asks. */
  readonly since: string;
  /** When it expires. */
  readonly deadline: string;
  /** Until when an approval is expected to prevent the failure; missing: only the expiry counts. */
  readonly decideBy?: string;
  /** Then only an approval that names `id` counts. */
  readonly deletesData: boolean;
  /** What an approval must name, and its approver must be allowed to write. Only a revert and a runbook have it. */
  readonly objects?: readonly WrittenObject[];
  /** The approver's own `helm` carries it out, so only the plugin can approve it. */
  readonly needsPlugin?: true;
  /** Who has proposed the action, and so cannot approve it. */
  readonly proposer?: string;
}

/** 60 bits: an ID only has to differ from the other requests of the same object. */
const ID_LENGTH = 12;

/** Names an action as people do, and not as the API does. */
export const ordinaryNoun = (action: string): string => traitsOf(action).words.noun;

/** Such as `restart of pod web-1`. */
export const remedyOf = (record: unknown, nameOf = (action: string) => action): string => {
  const [action = 'action'] = Object.keys(Object(at(record, 'spec', 'action')));
  const workload = at(record, 'spec', 'revert') ?? at(record, 'spec', 'workload');
  const revert = revertSchema.safeParse(workload).data;
  const pods = [at(record, 'spec', 'target'), ...listAt(record, 'spec', 'together')];
  const rule = at(record, 'spec', 'rule');
  if (!changesWorkload(action) && !at(record, 'spec', 'trial') && (!rule || isReplacement(action)))
    return `${nameOf(action)} of ${pods.length > 1 ? 'pods' : 'pod'} ${pods.map((pod) => textAt(pod, 'name')).join(', ')}`;
  const noun = (rule ? traitsOf(action).ruleWords?.noun : undefined) ?? nameOf(action);
  const cronJob = textAt(record, 'spec', 'action', action, 'cronJob');
  const object = revert
    ? revertedText(revert)
    : `${textAt(workload, 'kind')} ${textAt(workload, 'name')}`;
  return cronJob ? `${noun} ${cronJob} for ${object}` : `${noun} of ${object}`;
};

export const describeAction = (record: unknown, nameOf?: (action: string) => string): string => {
  const alert = textAt(record, 'spec', 'rule', 'alert', 'name');
  const what = `${remedyOf(record, nameOf)}${alert && `, on the alert ${alert}`}`;
  const reason = textAt(record, 'spec', 'approvalReason');
  const suspended = (field: string): string =>
    textAt(record, 'spec', 'suspension', 'object', field);
  const suspends =
    suspended('kind') === ''
      ? ''
      : `, suspending the reconciliation of ${suspended('kind')} ${suspended('name')}`;
  return `${what}${suspends}${reason === '' ? '' : ` (${reason})`}`;
};

const deletesClaims = (repair: unknown): boolean =>
  textAt(repair, 'state') === 'Asked' &&
  listAt(repair, 'steps').some((step) => textAt(step, 'deed') === 'DeleteClaims');

/** Reads the latest request of an object, raw or parsed, whether or not it is still pending. */
export const requestOf = (kind: RequestKind, record: unknown): ApprovalRequest => {
  const meta = (field: string): string => textAt(record, 'metadata', field);
  const asked = (field: string): string => textAt(record, 'status', 'approval', field);
  const decideBy = textAt(record, 'status', 'decideBy');
  const proposer = textAt(record, 'spec', 'proposal', 'proposer');
  const job = textAt(record, 'spec', 'job', 'name');
  const objects: readonly WrittenObject[] = job
    ? [{ verb: 'create', group: 'batch', resource: 'jobs', name: job }]
    : (listAt(record, 'spec', 'revert', 'objects') as readonly WrittenObject[]);
  return {
    kind,
    name: meta('name'),
    namespace: meta('namespace'),
    uid: meta('uid'),
    id: hashName('request', [meta('uid'), asked('terms'), asked('since')]).slice(-ID_LENGTH),
    what:
      kind === 'healingaction'
        ? describeAction(record)
        : asked('what') || `the request of ${kind}/${meta('name')}`,
    since: asked('since'),
    deadline: asked('deadline'),
    ...(decideBy !== '' && { decideBy }),
    deletesData: deletesClaims(at(record, 'status', 'repair')),
    ...(objects.length > 0 && { objects }),
    ...(at(record, 'spec', 'revert', 'helm') !== undefined && { needsPlugin: true }),
    ...(proposer !== '' && { proposer }),
  };
};

/** Returns whether an object waits for a decision. A ReplicaHold keeps its request while something else blocks it. */
export const isPendingRequest = (record: unknown): boolean =>
  textAt(record, 'status', 'phase') === 'AwaitingApproval' ||
  (textAt(record, 'status', 'approval', 'since') !== '' &&
    textAt(record, 'status', 'approval', 'decision') === '');

/** Returns whether a request is approved, and a guard delays its action. It stays pending, because it can still be rejected. */
export const isApprovedButDelayed = (record: unknown): boolean =>
  textAt(record, 'status', 'phase') === 'AwaitingApproval' &&
  textAt(record, 'status', 'approval', 'approvedBy') !== '';

const writeText = ({ verb, group, resource, name }: WrittenObject): string =>
  [verb, group, resource, name].join('/');

/**
 * Says why an approval that refers to the right object does not decide its request; `null`: it does. One that names no
 * request is taken for the pending one, unless it would let data be deleted.
 */
export const mismatchOf = (
  { metadata, spec }: HealingApproval,
  { id, since, deadline, deletesData, objects = [], needsPlugin, proposer }: ApprovalRequest,
): string | null => {
  if (spec.approver === proposer && spec.decision === 'Approve')
    return 'its approver has proposed the action, so someone else must approve it';
  if (needsPlugin && spec.decision === 'Approve' && spec.helm === undefined)
    return 'it was made without the plugin, which has to run helm';
  if (spec.request !== undefined && spec.request !== id)
    return `it names request ${spec.request}, which is not the pending one`;
  const madeMs = Date.parse(metadata.creationTimestamp);
  if (madeMs < Date.parse(since)) return 'it was created before the request';
  if (madeMs > Date.parse(deadline)) return 'it was created after the deadline';
  const unnamed = objects.find((each) => !spec.objects?.map(writeText).includes(writeText(each)));
  if (unnamed !== undefined && spec.decision === 'Approve')
    return `its \`objects\` do not name ${unnamed.resource}/${unnamed.name}`;
  return spec.request === undefined && deletesData && spec.decision === 'Approve'
    ? 'it names no request, and the pending one deletes data'
    : null;
};

/** Returns whether the plugin has created this only to say how its run of `helm` has ended. It decides nothing. */
export const isHelmReport = ({ spec }: HealingApproval): boolean =>
  spec.helm?.outcome !== undefined;

/** Returns whether the plugin has already reported on an approval, so that nobody would run `helm` for it. */
export const isSpent = (
  { metadata, spec }: HealingApproval,
  all: readonly HealingApproval[],
): boolean =>
  spec.helm !== undefined &&
  all.some(
    (each) =>
      each.spec.helm?.approval === metadata.name &&
      each.spec.actionRef.uid === spec.actionRef.uid &&
      each.spec.approver === spec.approver,
  );

/** The arguments of the plugin that decide exactly this request. */
export const decisionArguments = (
  { kind, name, namespace, id }: Pick<ApprovalRequest, 'kind' | 'name' | 'namespace' | 'id'>,
  decision: Decision = 'Approve',
): string => `${decision.toLowerCase()} ${kind}/${name} -n ${namespace} --request ${id}`;

/** The command that decides exactly this request, with the plugin. */
export const pluginCommand = (request: ApprovalRequest, decision: Decision = 'Approve'): string =>
  `kubectl homeostat ${decisionArguments(request, decision)}`;

/** The HealingApproval that decides exactly this request. */
export const approvalObject = (
  { name, namespace, uid, id, objects }: ApprovalRequest,
  said: {
    readonly decision: Decision;
    readonly approver: string;
    readonly reason?: string;
    readonly helm?: HelmRun;
  },
) => ({
  apiVersion: 'homeostat.dev/v1alpha1',
  kind: 'HealingApproval',
  metadata: { generateName: `${said.decision.toLowerCase()}-`, namespace },
  spec: {
    actionRef: { name, uid },
    request: id,
    ...(objects && said.decision === 'Approve' && { objects }),
    ...said,
  },
});

/** The same as {@link pluginCommand} with plain kubectl, in one line; the shell fills in the user's name. */
export const kubectlCommand = (
  request: ApprovalRequest,
  decision: Decision = 'Approve',
): string => {
  const whoami = `'"$(kubectl auth whoami -o jsonpath='{.status.userInfo.username}')"'`;
  const object = JSON.stringify(approvalObject(request, { decision, approver: 'APPROVER' }));
  return `echo '${object.replace('APPROVER', whoami)}' | kubectl create -f -`;
};
