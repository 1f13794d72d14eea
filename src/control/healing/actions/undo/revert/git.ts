// SPDX-License-Identifier: Apache-2.0
/**
 * Handles a revert of what Flux or Argo CD has deployed, which the next sync would undo. `ownedByGit` refuses such a
 * revert unless the step sets `git`. With `git: Suspend`, `underGit` suspends reconciliation before the first write.
 *
 * An "application" is what the Git tool reconciles as one unit, such as an Argo CD Application.
 */

import type { GitBaseline } from '../../../../../api/suspension.ts';
import { FIELD_MANAGER } from '../../../../../base/domain/cluster/cluster.ts';
import { SUSPENDED_BY } from '../../../../../base/domain/cluster/marks.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import { phaseOf } from '../../../../../kubernetes/objects/healing-action.ts';
import { argoNameOf } from '../../../../../kubernetes/objects/origin.ts';
import { at, listAt, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { GIT_MANAGERS, hasApplications } from '../../../../../kubernetes/objects/replica-owner.ts';
import { lists, nameOf } from '../../../../gitops/application.ts';
import { shortCommit, trackedText } from '../../../../gitops/source-text.ts';
import { deployHashOf, heldText, stubOf } from '../../../../gitops/suspension.ts';
import type { Action, Intent } from '../../../execute/action.ts';
import {
  afterSuspension,
  applicationFor,
  fluxLabels,
  planSuspension,
  probeSuspend,
  type Suspendable,
  suspendIntent,
  suspendRequest,
  suspensionReads,
  whyNotSuspended,
  whyUnrecognizable,
} from '../../../execute/shared/suspend.ts';
import { isDeleted, type ObjectEdit, patchOf } from './edits.ts';
import type { RevertParams } from './params.ts';
import { editsOf, liveOf, type RevertInput } from './pods.ts';

/**
 * The tolerance when an edit's time is compared with its deploy's: each operator replica sees a change at its own time.
 */
const SLACK_MS = 2_000;
/** The undo of a suspension, which sends nothing: `healing/suspension` resumes the Application later. */
const LEAVE_SUSPENDED = 'leaveSuspended';

type Revert = Action<'revert', RevertParams>;
type Requests = Pick<Action, 'request' | 'probe'>;

/**
 * Returns the edits that a Git tool has made; undoing an edit by hand agrees with Git. Nothing records who deleted an
 * object or a field, so for a deletion any manager of the object counts.
 */
const editsFromGit = (facts: RevertInput) =>
  editsOf(facts).flatMap((edit) => {
    const raw = liveOf(facts, edit);
    const allManagers = listAt(raw ?? edit.manifest, 'metadata', 'managedFields').map((each) =>
      textAt(each, 'manager'),
    );
    const isAuthorUnknown = edit.manager === '';
    const managers = isAuthorUnknown ? allManagers : [edit.manager];
    const [tool] = managers.flatMap((each) => GIT_MANAGERS.get(each) ?? []);
    return tool === undefined ? [] : { ...edit, tool, raw };
  });

export const isFromGit = (facts: RevertInput): boolean => editsFromGit(facts).length > 0;

/** Returns what the Incident has recorded about the deploy's source in Git, if that covers all the edits. */
const baselineFor = (
  { inGit, history, record }: RevertInput,
  edits: readonly ObjectEdit[],
): GitBaseline | undefined => {
  const deploy = inGit?.source?.deploy;
  if (deploy === undefined || inGit?.gitBaseline?.deployHash !== deployHashOf(deploy))
    return undefined;
  // An edit after the recorded deploy usually comes from another commit, which the record does not cover. During a
  // suspension, however, only a manual sync writes these objects, and Git still has the recorded values. `resumedFor`
  // is `null` while the suspension of a HealingAction lasts.
  const isSuspended = history.some(
    (each) => each.name !== record.name && each.resumedFor === null && each.actedAtMs !== null,
  );
  const isCovered = ({ object, atMs }: ObjectEdit): boolean =>
    deploy.objects.some((each) => keyOf(each) === keyOf(object)) &&
    (isSuspended || atMs <= Date.parse(deploy.time) + SLACK_MS);
  return edits.every(isCovered) ? inGit?.gitBaseline : undefined;
};

/**
 * Describes what to suspend. An object that the revert creates again needs no label: Flux prunes only what is in its
 * inventory, which no longer has that object.
 */
export const suspendable = (facts: RevertInput): Suspendable => {
  const edits = facts.params.git === 'Suspend' ? editsFromGit(facts) : [];
  const objects = edits
    .filter((each) => !isDeleted(each))
    .map(({ object, raw }) => ({ kind: object.kind, raw }));
  // `member` is any object by which the application can be found; `undefined` means that nothing is suspended.
  const member = edits.length === 0 ? undefined : (objects[0]?.raw ?? at(facts.read, 'workload'));
  return { facts, member, objects, badTemplate: '', baseline: baselineFor(facts, edits) };
};

const aboutObject = (edit: ObjectEdit | undefined, clause: string | null): string | null =>
  edit && clause
    ? `${edit.object.kind} ${edit.object.namespace}/${edit.object.name} ${clause}`
    : null;

/** Refuses unless one application, and one range of its commits, accounts for all that is restored. */
const outsideApplication = (subject: Suspendable, edits: readonly ObjectEdit[]): string | null => {
  const application = applicationFor(subject);
  // Either nothing is suspended, or no application was found, which `whyNotSuspended` reports.
  if (application === null || typeof application === 'string') return null;
  // The application must list every changed object, and no deleted one.
  const stray = edits.find((each) => {
    const isListed = lists(application, application.raw, at(each, 'raw') ?? stubOf(each.object));
    return isListed === isDeleted(each);
  });
  if (stray === undefined) return null;
  return aboutObject(
    stray,
    isDeleted(stray)
      ? `was deleted, but ${nameOf(application)} still has it: sync that`
      : `is not deployed by ${nameOf(application)}, as the other objects are: revert the commit in Git`,
  );
};

/**
 * Says why a change from Git is not reverted. Returns `null` if no edit is from Git, or if the option `git` allows it.
 */
export const ownedByGit = (facts: RevertInput): string | null => {
  const edits = editsFromGit(facts);
  const [first] = edits;
  if (first === undefined || facts.params.git === 'Override') return null;
  const unsuspendable = edits.find(({ tool }) => !hasApplications(tool));
  if (unsuspendable !== undefined)
    return aboutObject(
      unsuspendable,
      `comes from ${unsuspendable.tool}, which would undo a revert: revert the commit in Git`,
    );
  if (facts.params.git !== 'Suspend')
    return aboutObject(
      first,
      `comes from ${first.tool}, which would undo a revert: revert the commit in Git or, if Git is right, sync it. To have it reverted meanwhile, set \`revert.git\` to Suspend${trackedText(argoNameOf(first.raw), '. ')}`,
    );
  const subject = suspendable(facts);
  // A suspension must be possible, must cover all edits, and must be able to end when Git has a fix.
  const workloadEdit = edits.find(({ object }) => keyOf(object) === keyOf(facts.workload.ref));
  const goodTemplate = at(patchOf(workloadEdit?.fields ?? [], 'healthy'), 'spec', 'template');
  return (
    aboutObject(first, whyNotSuspended(subject)) ??
    outsideApplication(subject, edits) ??
    aboutObject(first, whyUnrecognizable(subject, { release: facts.inGit?.source, goodTemplate }))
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
  const origin = commit ? `it came with commit ${shortCommit(commit)}, and ` : '';
  return `${origin}${heldText(suspension, subject.baseline?.refusal !== undefined)}`;
};

/** Flux is suspended by labels on each object, which are written together with the restored values. */
const withLabels = (subject: Suspendable, intents: readonly Intent[]): readonly Intent[] => {
  const suspension = planSuspension(subject);
  if (suspension?.label === undefined) return intents;
  const uids = [suspension, ...(suspension.others ?? [])].map(({ object }) => object.uid);
  const body = JSON.stringify({ labels: fluxLabels(subject) });
  return intents.map((each) =>
    each.verb === 'restore' && uids.includes(each.preconditions.uid) ? { ...each, body } : each,
  );
};

/** Puts `first`, if there is one, before the other intents, and renumbers those. */
const prepended = (first: Intent | null, intents: readonly Intent[]): readonly Intent[] =>
  first === null ? intents : [first, ...intents.map((each) => ({ ...each, seq: each.seq + 1 }))];

/** Adds the suspension to the writes of a revert. */
export const withSuspendIntent = (
  facts: RevertInput,
  intents: readonly Intent[],
): readonly Intent[] => {
  const subject = suspendable(facts);
  return prepended(suspendIntent(subject), withLabels(subject, intents));
};

/**
 * Hides the suspension's labels from the hand-back of field ownership. If Flux owned the labels, its next apply would
 * remove them, which would look as if a user had ended the suspension.
 */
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

/** Extends the requests and probes of a revert with the verbs of a suspension, and with the labels for Flux. */
const withSuspension = ({ request, probe, ...rest }: Requests): Requests => ({
  ...rest,
  request: (intent, target, sending) => {
    const { verb, body } = intent;
    if (verb === 'suspend' || verb === LEAVE_SUSPENDED) return suspendRequest(intent, sending);
    if (verb === 'handBack')
      return request(intent, target, { ...sending, object: withoutOurLabels(sending.object) });
    const plain = request(intent, target, sending);
    // A `restore` has a body only if `withLabels` has put the labels for Flux there.
    if (verb !== 'restore' || body === undefined) return plain;
    const { metadata, ...values } = Object(plain.body);
    const labels = { ...metadata.labels, ...JSON.parse(body).labels };
    return { ...plain, body: { ...values, metadata: { ...metadata, labels } } };
  },
  probe: (intent, object) => {
    if (intent.verb === LEAVE_SUSPENDED) return 'done';
    if (intent.verb === 'suspend') return probeSuspend(intent, object);
    return probe(intent, intent.verb === 'handBack' ? withoutOurLabels(object) : object);
  },
});

/** Wraps the plain revert with the reads and writes of a suspension. */
export const underGit = (plain: Revert & Required<Pick<Revert, 'withValues'>>): Revert => ({
  ...plain,
  ...withSuspension(plain),
  withValues: (values) => withSuspension(plain.withValues(values)),
  dependencies: (facts) => ({
    ...plain.dependencies?.(facts),
    ...suspensionReads(suspendable(facts)),
  }),
  suspension: (facts) => planSuspension(suspendable(facts)),
  intents: (facts) => withSuspendIntent(facts, plain.intents(facts)),
  settle: (input) => {
    const { record, done, nowMs } = input;
    const followsSuspension =
      record.spec.intents[done - 1]?.verb === 'suspend' && phaseOf(record) !== 'Undoing';
    return followsSuspension ? afterSuspension(record, nowMs) : plain.settle(input);
  },
  undo: {
    ...plain.undo,
    intents: (facts) => {
      // The undo gets a placeholder for the suspension, so that its intents keep the same numbers as the writes.
      const first = suspendIntent(suspendable(facts));
      return prepended(
        first && { ...first, verb: LEAVE_SUSPENDED, body: '{}' },
        plain.undo.intents?.(facts) ?? [],
      );
    },
  },
});
