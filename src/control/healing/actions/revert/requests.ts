// SPDX-License-Identifier: Apache-2.0
/** The writes of a revert: for each object its values and then its field managers, and at last a restart. */
import type { WrittenObject } from '../../../../api/revert.ts';
import type { ObjectName } from '../../../../base/domain/change.ts';
import { RESTARTED_BY } from '../../../../base/domain/marks.ts';
import { at, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { type Action, type Intent, NEW_OBJECT } from '../../execute/action.ts';
import { handBackRequest, probeHandBack } from '../../execute/shared/rollout/hand-back.ts';
import { evictedBy, eviction, probeEviction } from '../../execute/shared/writes.ts';
import { isRevertibleWorkload, placeOf } from './adapters.ts';
import { type Edit, hasValues, isDeleted, patchOf } from './edits.ts';
import { editsOf, type Facts, restarts, restoresTemplate } from './pods.ts';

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

const ofObjects = (facts: Facts, verbs: readonly string[]) =>
  editsOf(facts).flatMap(({ object }, index) =>
    verbs.map((verb) => ({ verb, ...targetOf(object, facts.revert?.live[index]) })),
  );

const ofWorkload = (facts: Facts, verbs: readonly string[]) =>
  (restarts(facts) ? verbs : []).map((verb) => ({
    verb,
    ...targetOf(facts.workload.ref, at(facts.read, 'workload')),
    body: JSON.stringify(facts.record.name),
  }));

export const intents = (facts: Facts): readonly Intent[] =>
  numbered([...ofObjects(facts, ['restore', 'handBack']), ...ofWorkload(facts, ['restart'])]);

/** They are sent from the last done write down. The pods must start after the values are back, so `restartAgain` comes last. */
export const undoIntents = (facts: Facts): readonly Intent[] =>
  numbered([
    ...ofObjects(facts, ['handBack', 'reapply']),
    ...ofWorkload(facts, ['keep', 'restartAgain']),
  ]);

export const writtenObjects = (facts: Facts): WrittenObject[] => {
  const row = (object: ObjectName, isNew = false): WrittenObject => {
    const { group, resource, name } = placeOf(object);
    return { verb: isNew ? 'create' : 'patch', group, resource, name } as WrittenObject;
  };
  return [
    ...editsOf(facts).map((edit) => row(edit.object, isDeleted(edit))),
    ...(restarts(facts) && !restoresTemplate(facts) ? [row(facts.workload.ref)] : []),
  ];
};

const withOwners = (intent: Intent, { object, owners: managers }: Edit): Intent => ({
  ...intent,
  body: JSON.stringify([{ path: isRevertibleWorkload(object.kind) ? ['spec'] : [], managers }]),
});

type Sending = Parameters<Action['request']>[2];
type Requests = Pick<Action, 'request' | 'probe'>;

const patch = (object: ObjectName, fields: object, { preconditions, dryRun }: Sending) =>
  ({
    ...placeOf(object),
    verb: 'patch',
    patchType: 'merge',
    dryRun,
    body: { ...fields, metadata: preconditions },
  }) as const;

const requestFor = (intent: Intent, edit: Edit, sending: Sending) => {
  const { name, ...collection } = placeOf(edit.object);
  if (intent.verb === 'handBack') {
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

const probeRestart: Requests['probe'] = ({ verb, body = '""' }, workload) => {
  const stamp = textAt(workload, 'spec', 'template', 'metadata', 'annotations', RESTARTED_BY);
  const isRestarted = stamp === JSON.parse(body);
  return verb === 'keep' || isRestarted === (verb === 'restart') ? 'done' : 'notDone';
};

/** The intents name no values, so their requests are built from the edits. */
export const requestsWith = (edits: readonly Edit[]): Requests => ({
  request: (intent, { namespace, workload }, sending) => {
    if (intent.verb === 'evict') return eviction({ namespace, name: evictedBy(intent) }, sending);
    const edit = edits[Math.floor(intent.seq / 2)];
    if (edit !== undefined) return { ...requestFor(intent, edit, sending), isConfidential: true };
    const stamp = `${JSON.parse(intent.body ?? '""')}${intent.verb === 'restart' ? '' : '-undone'}`;
    const template = { metadata: { annotations: { [RESTARTED_BY]: stamp } } };
    return patch({ ...workload, namespace }, { spec: { template } }, sending);
  },
  probe: (intent, object) => {
    if (intent.verb === 'evict') return probeEviction(intent, object);
    const edit = edits[Math.floor(intent.seq / 2)];
    if (edit === undefined) return probeRestart(intent, object);
    if (intent.verb === 'handBack') return probeHandBack(withOwners(intent, edit), object);
    const isHealthy = hasValues(edit, 'healthy', object);
    // What someone has edited since the revert is theirs.
    if (intent.verb === 'reapply') return isHealthy ? 'notDone' : 'done';
    if (isHealthy) return 'done';
    return hasValues(edit, 'changed', object) ? 'notDone' : 'conflict';
  },
});
