// SPDX-License-Identifier: Apache-2.0
/**
 * Builds the writes of a revert, and the probes that show whether each write is done. An intent is the recorded form of
 * a write, and has one of these verbs:
 * - `restore` writes the healthy values of an object, and `reapply` writes the changed values again.
 * - `handBack` returns the written fields to their previous field managers.
 * - `restart` replaces the pods of a workload, and `restartAgain` does so after the revert was taken back.
 * - `promote` has an Argo Rollout skip its steps.
 * - `keep` is the undo of a write that needs none.
 */

import type { WrittenObject } from '../../../../../api/revert.ts';
import { HELM_VERBS } from '../../../../../base/domain/actions/revert.ts';
import { RESTARTED_BY } from '../../../../../base/domain/cluster/marks.ts';
import { isHealable, WORKLOAD_KINDS } from '../../../../../base/domain/cluster/workload-kinds.ts';
import type { ObjectName } from '../../../../../base/domain/diagnosis/change.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import { releaseTraits } from '../../../../../kubernetes/objects/job-facts.ts';
import { at, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { eviction } from '../../../../change/eviction.ts';
import { type Action, type Intent, NEW_OBJECT, type ProbeResult } from '../../../execute/action.ts';
import { handBackRequest, probeHandBack } from '../../../execute/shared/rollout/hand-back.ts';
import { evictedBy, probeEviction } from '../../../execute/shared/writes.ts';
import { placeOf } from './adapters.ts';
import {
  hasValues,
  isDeleted,
  isRedeployed,
  isTemplateField,
  type ObjectEdit,
  patchOf,
  type Reversal,
} from './edits.ts';
import {
  editsOf,
  liveOf,
  mayPromote,
  type RevertInput,
  replacesPods,
  restarts,
  templatesOf,
  workloadsOf,
} from './pods.ts';

const targetOf = (object: ObjectName, raw: unknown): Pick<Intent, 'path' | 'preconditions'> => {
  const { group, version, resource, namespace, name } = placeOf(object);
  return {
    path: `/${group === '' ? 'api' : `apis/${group}`}/${version}/namespaces/${namespace}/${resource}/${name}`,
    preconditions: {
      uid: textAt(raw, 'metadata', 'uid') || NEW_OBJECT,
      resourceVersion: textAt(raw, 'metadata', 'resourceVersion'),
    },
  };
};

const numbered = (all: readonly Omit<Intent, 'seq'>[]): readonly Intent[] =>
  all.map((each, seq) => ({ ...each, seq }));

const objectIntents = (facts: RevertInput, verbs: readonly string[]) =>
  editsOf(facts).flatMap((edit) =>
    verbs.map((verb) => ({ verb, ...targetOf(edit.object, liveOf(facts, edit)) })),
  );

const workloadIntent = (verb: string, { workload, read }: RevertInput, body: unknown) => ({
  verb,
  ...targetOf(workload.ref, at(read, 'workload')),
  body: JSON.stringify(body),
});

const imagesOf = (template: unknown): string => releaseTraits(null, template).images.join();

/**
 * The writes that follow the restored values: restarts, and promotions. Without a promotion, an Argo Rollout would wait
 * at each pause while the bad pods serve.
 */
const rolloutIntents = (facts: RevertInput) =>
  workloadsOf(facts).flatMap((each) => [
    ...(restarts(each) ? [workloadIntent('restart', each, facts.record.name)] : []),
    ...(each.workload.argo && replacesPods(each) && mayPromote(each)
      ? [workloadIntent('promote', each, { images: imagesOf(templatesOf(each).to) })]
      : []),
  ]);

const restoringIntents = (facts: RevertInput) =>
  facts.revert?.helm
    ? HELM_VERBS.map((verb) => ({
        verb,
        ...targetOf(facts.workload.ref, at(facts.read, 'workload')),
      }))
    : objectIntents(facts, ['restore', 'handBack']);

export const intents = (facts: RevertInput): readonly Intent[] =>
  numbered([...restoringIntents(facts), ...rolloutIntents(facts)]);

/**
 * The intents that take a revert back. There is one for each write, at the same index, and they are sent from the last
 * done write down. That is why `handBack` is listed before `reapply`, although it is sent after it. `restartAgain` is
 * an extra intent that is sent at the very end, since the pods must start after the values are back.
 */
export const undoIntents = (facts: RevertInput): readonly Intent[] =>
  numbered([
    ...objectIntents(facts, ['handBack', 'reapply']),
    ...rolloutIntents(facts).map((each) => ({ ...each, verb: 'keep' })),
    ...(restarts(facts) ? [workloadIntent('restartAgain', facts, facts.record.name)] : []),
  ]);

/** Lists each object that is written once: the edited objects, and the workloads that are only restarted. */
export const writtenObjects = (facts: RevertInput): WrittenObject[] => {
  const row = (object: ObjectName, isNew = false): WrittenObject => {
    const { group, resource, name } = placeOf(object);
    return { verb: isNew ? 'create' : 'patch', group, resource, name } as WrittenObject;
  };
  const edits = facts.revert?.helm ? [] : editsOf(facts);
  return [
    ...edits.map((edit) => row(edit.object, isDeleted(edit))),
    ...workloadsOf(facts)
      .filter(
        (each) =>
          restarts(each) && edits.every(({ object }) => keyOf(object) !== keyOf(each.workload.ref)),
      )
      .map(({ workload }) => row(workload.ref)),
  ];
};

/** Adds to a `handBack` intent the field managers that get the fields back. An empty path is the whole object. */
const withOwners = (intent: Intent, { object, fields, owners: managers }: ObjectEdit): Intent => {
  // Homeostat may have set marks of its own on a workload, which stay with it.
  const marks = fields.map(({ path }) => path).filter(([part]) => part === 'metadata');
  const paths = isHealable(object.kind) ? [['spec'], ...marks] : [[]];
  return { ...intent, body: JSON.stringify(paths.map((path) => ({ path, managers }))) };
};

type Sending = Parameters<Action['request']>[2];
type Requests = Pick<Action, 'request' | 'probe'>;

/** Builds a merge patch. With the UID and resourceVersion in its metadata, it fails if the object has changed since. */
const patch = (object: ObjectName, fields: object, { preconditions, dryRun }: Sending) =>
  ({
    ...placeOf(object),
    verb: 'patch',
    patchType: 'merge',
    dryRun,
    body: { ...fields, metadata: { ...Object(at(fields, 'metadata')), ...preconditions } },
  }) as const;

/** Builds the request for `restore`, `reapply` or `handBack`. A deleted object is created from its healthy manifest. */
const requestFor = (intent: Intent, edit: ObjectEdit, sending: Sending) => {
  const { name, ...collection } = placeOf(edit.object);
  if (intent.verb === 'handBack') {
    // An object that the revert has created again has a new UID, which the edit cannot know.
    const uid = edit.uid || textAt(sending.object, 'metadata', 'uid');
    return handBackRequest({ ...collection, name }, withOwners(intent, edit), {
      ...sending,
      preconditions: { ...sending.preconditions, uid },
    });
  }
  const side = intent.verb === 'restore' ? 'healthy' : 'changed';
  if (!isDeleted(edit)) return patch(edit.object, patchOf(edit.fields, side), sending);
  const { labels, annotations } = Object(at(edit.manifest, 'metadata'));
  const metadata = { name, namespace: collection.namespace, labels, annotations };
  const body = { ...Object(edit.manifest), metadata };
  return { ...collection, verb: 'create', dryRun: sending.dryRun, body } as const;
};

/**
 * A restart writes the HealingAction's name into a pod annotation, as its "stamp". A `restart` is done once the
 * template has that stamp, and a `restartAgain` once it no longer has. `keep` writes nothing, so it is always done.
 */
const probeRestart: Requests['probe'] = ({ verb, body = '""' }, workload) => {
  const stamp = textAt(workload, 'spec', 'template', 'metadata', 'annotations', RESTARTED_BY);
  const isRestarted = stamp === JSON.parse(body);
  return verb === 'keep' || isRestarted === (verb === 'restart') ? 'done' : 'notDone';
};

/**
 * Says whether a Rollout still has to be promoted. If it has another template than the restored one, a new release has
 * come and must go through its steps, so the result is `done`. The Rollout's controller clears `promoteFull` when it
 * first sees a template, so the result is `unknown` until it has.
 */
const probePromotion = (
  { body = '{}' }: Intent,
  rollout: unknown,
  edit: ObjectEdit | undefined,
): ProbeResult => {
  const hasRestoredTemplate =
    imagesOf(at(rollout, 'spec', 'template')) === JSON.parse(body).images &&
    (edit === undefined || hasValues(withoutAnnotations(edit), 'healthy', rollout));
  if (!hasRestoredTemplate) return 'done';
  const { currentPodHash, stableRS, promoteFull, observedGeneration } = Object(
    at(rollout, 'status'),
  );
  if (observedGeneration !== String(at(rollout, 'metadata', 'generation'))) return 'unknown';
  return promoteFull === true || stableRS === currentPodHash ? 'done' : 'notDone';
};

/** Leaves the pod annotations out of a comparison: a restart adds one to a template that may have had none. */
const withoutAnnotations = (edit: ObjectEdit): ObjectEdit => ({
  ...edit,
  fields: edit.fields.filter(
    (each) => !isTemplateField(each) || each.path.at(-1) !== 'annotations',
  ),
});

const probeValues = (intent: Intent, object: unknown, edit: ObjectEdit): ProbeResult => {
  if (intent.verb === 'handBack') return probeHandBack(withOwners(intent, edit), object);
  if (intent.verb === 'reapply') {
    // Values that someone has edited since the revert are left alone.
    const isStillReverted =
      hasValues(withoutAnnotations(edit), 'healthy', object) && !hasValues(edit, 'changed', object);
    return isStillReverted ? 'notDone' : 'done';
  }
  if (hasValues(edit, 'healthy', object)) return 'done';
  if (hasValues(edit, 'changed', object)) return 'notDone';
  // The object has neither side, so someone else has written it.
  return isRedeployed(edit, object) ? 'redeployed' : 'conflict';
};

/**
 * Lists the objects of the deploy, each with a test for a newer deploy. The deploy tool's own rollback does not count
 * as one: it writes the healthy values, and may still need the restarts.
 */
export const deployedIn = ({ edits, deploy }: Reversal): NonNullable<Action['deployed']> =>
  edits
    .filter(({ manager }) => manager === deploy?.manager)
    .map((edit) => ({
      place: placeOf(edit.object),
      isRedeployed: (object, sinceMs) =>
        isRedeployed(edit, object, sinceMs) &&
        !hasValues(withoutAnnotations(edit), 'healthy', object),
    }));

/** Reads the kind and name of a workload from the API path of an intent. */
const workloadAt = ({ path }: Intent, namespace: string): ObjectName => {
  const [resource, name = ''] = path.split('/').slice(-2);
  return {
    kind: WORKLOAD_KINDS.find((each) => each.resource === resource)?.kind ?? '',
    namespace,
    name,
  };
};

const VALUE_VERBS = ['restore', 'handBack', 'reapply'];

const editAt = (edits: readonly ObjectEdit[], { path }: Intent): ObjectEdit | undefined =>
  edits.find(({ object }) => targetOf(object, null).path === path);

/** For a `restore`, returns the object and a test of whether the replaced values are back. */
export const replacedBy =
  ({ edits }: Reversal): NonNullable<Action['replaced']> =>
  (intent) => {
    const edit = intent.verb === 'restore' ? editAt(edits, intent) : undefined;
    return (
      edit && {
        object: edit.object,
        place: placeOf(edit.object),
        isBack: (live) => hasValues(edit, 'changed', live) && !hasValues(edit, 'healthy', live),
      }
    );
  };

/** The intents name no values, so their requests are built from the edits. */
export const requestsWith = (edits: readonly ObjectEdit[]): Requests => ({
  request: (intent, { namespace, workload: firstWorkload }, sending) => {
    if (intent.verb === 'evict') return eviction({ namespace, name: evictedBy(intent) }, sending);
    const edit = editAt(edits, intent);
    const writesValues = VALUE_VERBS.includes(intent.verb);
    if (edit && writesValues) return { ...requestFor(intent, edit, sending), isConfidential: true };
    // A verb that writes values gets here only without its edit, which is when the stored values are not loaded.
    const workload = writesValues ? { ...firstWorkload, namespace } : workloadAt(intent, namespace);
    if (intent.verb === 'promote')
      return {
        ...patch(workload, { status: { promoteFull: true } }, sending),
        subresource: 'status',
      };
    // `restartAgain` needs a different stamp than `restart` wrote, or the template would not change.
    const stamp = `${JSON.parse(intent.body ?? '""')}${intent.verb === 'restart' ? '' : '-undone'}`;
    const template = { metadata: { annotations: { [RESTARTED_BY]: stamp } } };
    return patch(workload, { spec: { template } }, sending);
  },
  probe: (intent, object) => {
    if (intent.verb === 'evict') return probeEviction(intent, object);
    const edit = editAt(edits, intent);
    if (intent.verb === 'promote') return probePromotion(intent, object, edit);
    if (edit === undefined || !VALUE_VERBS.includes(intent.verb))
      return probeRestart(intent, object);
    return probeValues(intent, object, edit);
  },
});
