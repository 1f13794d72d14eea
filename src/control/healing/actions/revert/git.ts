// SPDX-License-Identifier: Apache-2.0
/** A revert of what Flux or Argo CD has deployed: when it is refused, and what it suspends. Pure. */

import type { GitBaseline } from '../../../../api/suspension.ts';
import { because, hasReason } from '../../../../base/domain/actions/approval-case.ts';
import { FIELD_MANAGER } from '../../../../base/domain/cluster/cluster.ts';
import { SUSPENDED_BY } from '../../../../base/domain/cluster/marks.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import { phaseOf } from '../../../../kubernetes/objects/healing-action.ts';
import { argoNameOf } from '../../../../kubernetes/objects/origin.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { GIT_MANAGERS, hasApplications } from '../../../../kubernetes/objects/replica-owner.ts';
import { lists, nameOf } from '../../../gitops/application.ts';
import { shortCommit, trackedText } from '../../../gitops/source-text.ts';
import { deployHashOf, heldText, stubOf } from '../../../gitops/suspension.ts';
import type { Action, Intent } from '../../execute/action.ts';
import {
  afterSuspension,
  applicationFor,
  baselineMissing,
  fluxLabels,
  parentToWeigh,
  planSuspension,
  probeSuspend,
  type Suspendable,
  suspendIntent,
  suspendRequest,
  suspensionChanged,
  suspensionReads,
  whyNotSuspended,
  whyUnrecognizable,
} from '../../execute/shared/suspend.ts';
import { isDeleted, type ObjectEdit, patchOf } from './edits.ts';
import type { RevertParams } from './params.ts';
import { editsOf, liveOf, type RevertInput } from './pods.ts';

/** Replicas see a change at slightly different times. */
const SLACK_MS = 2_000;
/** Taking a revert back sends nothing for an Application: `healing/suspension` then resumes it. */
const LEAVE = 'leaveSuspended';

type Revert = Action<'revert', RevertParams>;
type Requests = Pick<Action, 'request' | 'probe'>;

/** Undoing an edit by hand agrees with Git. But nothing records who has deleted an object or a field. */
const editsFromGit = (facts: RevertInput) =>
  editsOf(facts).flatMap((edit) => {
    const raw = liveOf(facts, edit);
    const all = listAt(raw ?? edit.manifest, 'metadata', 'managedFields').map((each) =>
      textAt(each, 'manager'),
    );
    const [tool] = (edit.manager === '' ? all : [edit.manager]).flatMap(
      (each) => GIT_MANAGERS.get(each) ?? [],
    );
    return tool === undefined ? [] : { ...edit, tool, raw };
  });

export const isFromGit = (facts: RevertInput): boolean => editsFromGit(facts).length > 0;

const baselineFor = (
  { inGit, history, record }: RevertInput,
  edits: readonly ObjectEdit[],
): GitBaseline | undefined => {
  const deploy = inGit?.source?.deploy;
  if (deploy === undefined || inGit?.gitBaseline?.deployHash !== deployHashOf(deploy))
    return undefined;
  // During a suspension only a manual sync writes these objects, and Git still has the recorded values.
  const isHeld = history.some(
    (each) => each.name !== record.name && each.resumedFor === null && each.actedAtMs !== null,
  );
  const isCovered = ({ object, atMs }: ObjectEdit): boolean =>
    deploy.objects.some((each) => keyOf(each) === keyOf(object)) &&
    (isHeld || atMs <= Date.parse(deploy.time) + SLACK_MS);
  return edits.every(isCovered) ? inGit?.gitBaseline : undefined;
};

/** Flux prunes only what is in its inventory, so an object that is created again needs no label. */
const suspendable = (facts: RevertInput): Suspendable => {
  const edits = facts.params.git === 'Suspend' ? editsFromGit(facts) : [];
  const objects = edits
    .filter((each) => !isDeleted(each))
    .map(({ object, raw }) => ({ kind: object.kind, raw }));
  const member = edits.length === 0 ? undefined : (objects[0]?.raw ?? at(facts.read, 'workload'));
  return { facts, member, objects, badTemplate: '', baseline: baselineFor(facts, edits) };
};

const sentence = (edit: ObjectEdit | undefined, clause: string | null): string | null =>
  edit && clause
    ? `${edit.object.kind} ${edit.object.namespace}/${edit.object.name} ${clause}`
    : null;

/** One application, and one range of its commits, must account for all that is restored. */
const outsideApplication = (subject: Suspendable, edits: readonly ObjectEdit[]): string | null => {
  const application = applicationFor(subject);
  if (application === null || typeof application === 'string') return null;
  const stray = edits.find(
    (each) =>
      lists(application, application.raw, at(each, 'raw') ?? stubOf(each.object)) ===
      isDeleted(each),
  );
  return sentence(
    stray,
    stray && isDeleted(stray)
      ? `was deleted, but ${nameOf(application)} still has it: sync that`
      : `is not deployed by ${nameOf(application)}, as the other objects are: revert the commit in Git`,
  );
};

export const ownedByGit = (facts: RevertInput): string | null => {
  const edits = editsFromGit(facts);
  const [first] = edits;
  if (first === undefined || facts.params.git === 'Override') return null;
  const other = edits.find(({ tool }) => !hasApplications(tool));
  if (other !== undefined)
    return sentence(
      other,
      `comes from ${other.tool}, which would undo a revert: revert the commit in Git`,
    );
  if (facts.params.git !== 'Suspend')
    return sentence(
      first,
      `comes from ${first.tool}, which would undo a revert: revert the commit in Git or, if Git is right, sync it. To have it reverted meanwhile, set \`revert.git\` to Suspend${trackedText(argoNameOf(first.raw), '. ')}`,
    );
  const subject = suspendable(facts);
  const own = edits.find(({ object }) => keyOf(object) === keyOf(facts.workload.ref));
  const goodTemplate = at(patchOf(own?.fields ?? [], 'healthy'), 'spec', 'template');
  return (
    sentence(first, whyNotSuspended(subject)) ??
    outsideApplication(subject, edits) ??
    sentence(first, whyUnrecognizable(subject, { release: facts.inGit?.source, goodTemplate }))
  );
};

/** Says which commit a revert undoes, and what happens to the next ones. */
export const gitNote = (facts: RevertInput): string | undefined => {
  const [first] = editsFromGit(facts);
  if (first === undefined) return undefined;
  if (facts.params.git === 'Override') return `${first.tool} undoes the revert at its next sync`;
  const subject = suspendable(facts);
  const suspension = planSuspension(subject);
  if (suspension === null) return undefined;
  const commit = facts.inGit?.source?.badRevision;
  return `${commit ? `it came with commit ${shortCommit(commit)}, and ` : ''}${heldText(suspension, subject.baseline?.refusal !== undefined)}`;
};

const withLabels = (subject: Suspendable, intents: readonly Intent[]): readonly Intent[] => {
  const suspension = planSuspension(subject);
  if (suspension?.label === undefined) return intents;
  const uids = [suspension, ...(suspension.others ?? [])].map(({ object }) => object.uid);
  const body = JSON.stringify({ labels: fluxLabels(subject) });
  return intents.map((each) =>
    each.verb === 'restore' && uids.includes(each.preconditions.uid) ? { ...each, body } : each,
  );
};

const after = (first: Intent | null, intents: readonly Intent[]): readonly Intent[] =>
  first === null ? intents : [first, ...intents.map((each) => ({ ...each, seq: each.seq + 1 }))];

/** Adds the suspension to the writes of a revert. */
export const suspending = (facts: RevertInput, intents: readonly Intent[]): readonly Intent[] => {
  const subject = suspendable(facts);
  return after(suspendIntent(subject), withLabels(subject, intents));
};

/** The labels are not handed to Flux with the values: its next apply would remove them, as if a user had. */
const withoutOurLabels = (object: unknown): unknown => {
  const managedFields = listAt(object, 'metadata', 'managedFields').map((entry) => {
    const { 'f:metadata': metadata, ...fields } = Object(at(entry, 'fieldsV1'));
    const { 'f:labels': labels, ...rest } = Object(metadata);
    if (at(entry, 'manager') !== FIELD_MANAGER || at(labels, `f:${SUSPENDED_BY}`) === undefined)
      return entry;
    return {
      ...Object(entry),
      fieldsV1: { ...fields, ...(Object.keys(rest).length > 0 && { 'f:metadata': rest }) },
    };
  });
  return { ...Object(object), metadata: { ...Object(at(object, 'metadata')), managedFields } };
};

const withSuspension = ({ request, probe, ...rest }: Requests): Requests => ({
  ...rest,
  request: (intent, target, sending) => {
    const { verb, body } = intent;
    if (verb === 'suspend' || verb === LEAVE) return suspendRequest(intent, sending);
    if (verb === 'handBack')
      return request(intent, target, { ...sending, object: withoutOurLabels(sending.object) });
    const plain = request(intent, target, sending);
    if (verb !== 'restore' || body === undefined) return plain;
    const { metadata, ...values } = Object(plain.body);
    const labels = { ...metadata.labels, ...JSON.parse(body).labels };
    return { ...plain, body: { ...values, metadata: { ...metadata, labels } } };
  },
  probe: (intent, object) => {
    if (intent.verb === LEAVE) return 'done';
    if (intent.verb === 'suspend') return probeSuspend(intent, object);
    return probe(intent, intent.verb === 'handBack' ? withoutOurLabels(object) : object);
  },
});

export const underGit = (plain: Revert & Required<Pick<Revert, 'withValues'>>): Revert => ({
  ...plain,
  ...withSuspension(plain),
  withValues: (values) => withSuspension(plain.withValues(values)),
  dependencies: (facts) => ({
    ...plain.dependencies?.(facts),
    ...suspensionReads(suspendable(facts)),
  }),
  whyAsk: (facts) => {
    const own = plain.whyAsk?.(facts) ?? [];
    return hasReason(own) ? own : [because('GitConsent', parentToWeigh(suspendable(facts)))];
  },
  preconditions: [
    ...plain.preconditions,
    {
      title: 'Is what would be suspended still as it was when the revert was planned?',
      reason: 'TargetChanged',
      objection: (facts) => sentence(editsOf(facts)[0], suspensionChanged(suspendable(facts))),
    },
    {
      title: 'Before a suspension: has the Incident recorded what the deploy was made from?',
      reason: 'FactMissing',
      objection: (facts) => sentence(editsOf(facts)[0], baselineMissing(suspendable(facts))),
    },
  ],
  suspension: (facts) => planSuspension(suspendable(facts)),
  intents: (facts) => suspending(facts, plain.intents(facts)),
  settle: (input) => {
    const { record, done, nowMs } = input;
    const isNext =
      record.spec.intents[done - 1]?.verb === 'suspend' && phaseOf(record) !== 'Undoing';
    return isNext ? afterSuspension(record, nowMs) : plain.settle(input);
  },
  undo: {
    ...plain.undo,
    intents: (facts) => {
      const first = suspendIntent(suspendable(facts));
      return after(
        first && { ...first, verb: LEAVE, body: '{}' },
        plain.undo.intents?.(facts) ?? [],
      );
    },
  },
});
