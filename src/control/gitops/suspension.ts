// SPDX-License-Identifier: Apache-2.0
/**
 * How reconciliation is suspended and resumed, as patches. Pure.
 *
 * Flux skips an object that has a label or an annotation. We set the label: a Deployment copies its annotations to
 * ReplicaSets, from where `kubectl rollout undo` would bring a suspension back, and the annotation stays free for users.
 *
 * An Application loses `spec.syncPolicy.automated`, which every version of Argo CD understands and which keeps its sync
 * status current. Each HealingAction adds an annotation of its own with the removed value, and the last restores it.
 * A parent may erase these annotations, so under one the HealingActions stand in for them.
 */
import type { HealingAction } from '../../api/healing-action.ts';
import type { GitDeploy } from '../../api/incident-source.ts';
import type { Suspension } from '../../api/suspension.ts';
import {
  STILL_SUSPENDED,
  SUSPENDED_BY,
  SUSPENDED_PREFIX,
} from '../../base/domain/cluster/marks.ts';
import { isRestorable, restorableCollection } from '../../base/domain/cluster/restorable-kinds.ts';
import type { ObjectName } from '../../base/domain/diagnosis/change.ts';
import { hashName } from '../../base/domain/runtime/hash-name.ts';
import { parseJson } from '../../base/domain/runtime/json.ts';
import { type PreviousManager, previousManagers } from '../../kubernetes/objects/field-managers.ts';
import { at, listAt, textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';
import type { Place } from '../gather/reads.ts';
import { GITOPS_KINDS } from './application.ts';
import { canonicalText, withoutVersionLabels } from './sources/workload-inputs.ts';

/** The label that makes each controller of Flux skip an object. */
export const FLUX_SWITCHES = {
  Kustomization: 'kustomize.toolkit.fluxcd.io/reconcile',
  HelmRelease: 'helm.toolkit.fluxcd.io/driftDetection',
} as const;
/** The value of such a label. */
export const DISABLED = 'disabled';
/** The path of the automated sync settings in an Application. */
export const AUTOMATED = ['spec', 'syncPolicy', 'automated'] as const;

/** One HealingAction's share in a suspension. */
export interface Hold extends Pick<Suspension, 'object' | 'label' | 'previous' | 'others'> {
  readonly action: { readonly namespace: string; readonly name: string };
  /** It counts without its annotation, which a parent may have erased. */
  readonly isRecorded?: boolean;
  /** So does another hold on the same Application. */
  readonly isJoined?: boolean;
  /** The parent has undone it. If automated sync is off again, that is a user's choice. */
  readonly isLost?: boolean;
}

/** The hold that a HealingAction has recorded. */
export const holdOf = (
  { metadata, status }: { readonly metadata: Hold['action'] } & Pick<HealingAction, 'status'>,
  suspension: Suspension,
): Hold => ({
  ...suspension,
  action: { namespace: metadata.namespace, name: metadata.name },
  ...(suspension.parent && {
    // While the action runs, the outcome of its first write may be unknown.
    isRecorded: (status?.finishedAt ? status.doneAt : status?.steps)?.[0] !== undefined,
    isLost: status?.suspension?.reason === 'RestoredByParent',
  }),
});

/** Returns the holds under a parent that have not begun to end. */
export const recordedHolds = (records: readonly HealingAction[]): readonly Hold[] =>
  records.flatMap((record) => {
    const { spec, status } = record;
    if (!spec.suspension?.parent || status?.suspension?.reason !== undefined) return [];
    const hold = holdOf(record, spec.suspension);
    return hold.isRecorded ? hold : [];
  });

/** Divides a hold into one for each object, in the order of the writes: configuration comes before its readers. */
export const partsOf = ({ others = [], ...first }: Hold): readonly Hold[] => [
  first,
  ...others.map(({ object, previous }) => ({ ...first, object, previous })),
];

export const collectionFor = (kind: string) => {
  if (kind === 'Application') return GITOPS_KINDS.Application;
  return isRestorable(kind)
    ? restorableCollection(kind)
    : { group: '', version: 'v1', resource: `${kind.toLowerCase()}s` };
};

/** Returns where an object is that may be suspended. */
export const placeOf = ({ kind, namespace, name }: ObjectName): Place => ({
  ...collectionFor(kind),
  namespace,
  name,
});

/** Returns as much of an object as is needed to find it among the resources of an application. */
export const stubOf = ({ kind, namespace, name }: ObjectName): object => {
  const { group, version } = collectionFor(kind);
  return { apiVersion: `${group}/${version}`, kind, metadata: { namespace, name } };
};

export const deployHashOf = (deploy: GitDeploy | undefined): string | undefined =>
  deploy &&
  hashName('deploy', [deploy.time, ...deploy.objects.map(({ kind, name }) => `${kind}/${name}`)]);

/** Identifies the pod template of a workload. */
export const templateHashOf = (workload: unknown): string =>
  hashName('template', [JSON.stringify(at(workload, 'spec', 'template') ?? null)]);

/** Identifies it without the labels that change with every version of a chart. */
export const unlabelledHashOf = (workload: unknown): string =>
  hashName('template', [canonicalText(withoutVersionLabels(at(workload, 'spec', 'template')))]);

const labelsOf = (raw: unknown) => textsAt(raw, 'metadata', 'labels');
const isDisabled = (value: string | undefined): boolean => value?.toLowerCase() === DISABLED;

/** Returns whether Flux already skips a workload. */
export const isSkippedByFlux = (workload: unknown, label: string): boolean =>
  isDisabled(labelsOf(workload)[label]) ||
  isDisabled(textsAt(workload, 'metadata', 'annotations')[label]);

/** Our annotations on an Application, as the name of the HealingAction and the value. */
const notesOf = (application: unknown): readonly (readonly [string, string])[] =>
  Object.entries(textsAt(application, 'metadata', 'annotations')).flatMap(([key, value]) =>
    key.startsWith(SUSPENDED_PREFIX) ? [[key.slice(SUSPENDED_PREFIX.length), value] as const] : [],
  );

/**
 * Returns the annotation that a HealingAction of a namespace adds to an Application; `null` if automated sync is off
 * by a user's choice, so that there is nothing to suspend and nothing to resume.
 */
export const noteFor = (
  application: unknown,
  namespace: string,
  recorded: readonly Hold[],
): string | null => {
  const automated = at(application, ...AUTOMATED) ?? null;
  if (automated === null) {
    const other = recorded.find(
      ({ object }) => object.uid === textAt(application, 'metadata', 'uid'),
    );
    const shared = parseJson(notesOf(application)[0]?.[1] ?? other?.previous);
    return shared instanceof Object ? JSON.stringify({ ...shared, namespace }) : null;
  }
  if (at(automated, 'enabled') === false) return null;
  const managers = previousManagers(application, AUTOMATED)
    .slice(0, 1)
    .map(({ manager, operation, apiVersion }) => ({ manager, operation, apiVersion }));
  return JSON.stringify({ namespace, automated, managers });
};

/** The field managers that get the restored settings back. */
export const managersIn = ({ previous }: Hold): readonly PreviousManager[] =>
  listAt(parseJson(previous), 'managers').map((each) => ({
    manager: textAt(each, 'manager'),
    operation: textAt(each, 'operation'),
    apiVersion: textAt(each, 'apiVersion'),
  }));

/** The merge patch that suspends an Application, or joins its suspension. */
export const suspendPatch = (application: unknown, action: string, note: string): object => {
  // If a user has switched automated sync on again, the earlier annotations must not become valid again.
  const outdated = at(application, ...AUTOMATED) === undefined ? [] : notesOf(application);
  const notes = [...outdated.map(([name]) => [name, null]), [action, note]];
  return {
    metadata: {
      annotations: Object.fromEntries(
        notes.map(([name, value]) => [SUSPENDED_PREFIX + name, value]),
      ),
    },
    spec: { syncPolicy: { automated: null } },
  };
};

/** Reads the holds on an object from the object alone, since their HealingActions may be gone. */
export const holdsOn = (kind: Suspension['object']['kind'], raw: unknown): readonly Hold[] => {
  const meta = (field: string): string => textAt(raw, 'metadata', field);
  const object = { kind, namespace: meta('namespace'), name: meta('name'), uid: meta('uid') };
  if (kind === 'Application') {
    return notesOf(raw).map(([name, previous]) => ({
      object,
      previous,
      action: { namespace: textAt(parseJson(previous), 'namespace'), name },
    }));
  }
  const labels = labelsOf(raw);
  const name = labels[SUSPENDED_BY];
  const label = Object.values(FLUX_SWITCHES).find((each) => isDisabled(labels[each]));
  return name === undefined
    ? []
    : [{ object, action: { namespace: object.namespace, name }, ...(label && { label }) }];
};

const isMarked = ({ object, action }: Hold, raw: unknown): boolean =>
  holdsOn(object.kind, raw).some((each) => each.action.name === action.name);

/** Returns whether a hold is in effect. It is not if a user has changed the switch, or has removed our marker. */
export const isInEffect = (hold: Hold, raw: unknown): boolean =>
  !hold.isLost &&
  (isMarked(hold, raw) ||
    (hold.isRecorded === true && hold.object.uid === textAt(raw, 'metadata', 'uid'))) &&
  (hold.object.kind === 'Application'
    ? at(raw, ...AUTOMATED) === undefined
    : isDisabled(labelsOf(raw)[hold.label ?? '']));

/** Returns whether other HealingActions keep an Application suspended too. */
export const isShared = (hold: Hold, raw: unknown): boolean =>
  isInEffect(hold, raw) &&
  (hold.isJoined === true ||
    holdsOn(hold.object.kind, raw).some(({ action }) => action.name !== hold.action.name));

const removal = (hold: Hold, raw: unknown): { metadata: object; spec?: object } => {
  const { object, action, label = '', previous } = hold;
  const restores = isInEffect(hold, raw) && !isShared(hold, raw);
  // An earlier installation may have left this note.
  const dropsNote = !isShared(hold, raw) && at(raw, 'metadata', 'annotations', STILL_SUSPENDED);
  const note = dropsNote ? { [STILL_SUSPENDED]: null } : undefined;
  if (object.kind !== 'Application') {
    const labels = { [SUSPENDED_BY]: null, ...(restores && { [label]: previous ?? null }) };
    return { metadata: { labels, ...(note && { annotations: note }) } };
  }
  const automated = at(parseJson(previous), 'automated');
  return {
    metadata: { annotations: { [SUSPENDED_PREFIX + action.name]: null, ...note } },
    ...(restores && automated !== undefined && { spec: { syncPolicy: { automated } } }),
  };
};

/** The merge patch that ends a hold on exactly this version of the object; `null` if nothing of it is left. */
export const resumePatch = (hold: Hold, raw: unknown): object | null => {
  if (!isMarked(hold, raw) && !isInEffect(hold, raw)) return null;
  const patch = removal(hold, raw);
  const resourceVersion = textAt(raw, 'metadata', 'resourceVersion');
  return { ...patch, metadata: { ...patch.metadata, resourceVersion } };
};

const objectsText = ({
  object: { kind, namespace, name },
  others = [],
}: Omit<Hold, 'action'>): string =>
  `${kind} ${namespace}/${name}${others.length === 0 ? '' : ` and ${others.length} more`}`;

/** Names what is suspended, for a message. */
export const suspendedText = (hold: Omit<Hold, 'action'>): string =>
  `${hold.object.kind === 'Application' ? 'automated sync' : 'reconciliation by Flux'} of ${objectsText(hold)}`;

/** Says what a suspension keeps from being deployed. */
export const heldText = (hold: Omit<Hold, 'action'>, isRevertOnly: boolean): string => {
  const end = isRevertOnly
    ? 'a plain revert; after any other fix, resume by hand'
    : 'a revert or a fix';
  const object = objectsText(hold);
  if (hold.label === FLUX_SWITCHES.HelmRelease)
    return `drift correction of ${object} is held until the next Helm upgrade, which deploys whatever Git has`;
  return `${hold.object.kind === 'Application' ? 'all automated deploys' : 'deploys'} of ${object} are held until Git has ${end}`;
};

/** The command with which a user resumes. The operator then removes its own marker. */
export const resumeCommand = (hold: Hold): string => {
  const { object, label, previous, others, action } = hold;
  const { kind, namespace, name } = object;
  if (kind !== 'Application') {
    const labels = [label, SUSPENDED_BY].flatMap((each) => (each === undefined ? [] : `${each}-`));
    const kinds = [...new Set(partsOf(hold).map((each) => each.object.kind.toLowerCase()))].join();
    const selection = others ? `${kinds} -l ${SUSPENDED_BY}=${action.name}` : `${kinds}/${name}`;
    return `kubectl label ${selection} -n ${namespace} ${labels.join(' ')}`;
  }
  const automated = at(parseJson(previous), 'automated') ?? {};
  const patch = JSON.stringify({ spec: { syncPolicy: { automated } } }).replaceAll("'", '');
  return `kubectl patch applications.argoproj.io/${name} -n ${namespace} --type=merge -p '${patch}'`;
};

/** The value of {@link STILL_SUSPENDED}. No operator cleans up after its command, so that removes our annotations too. */
export const uninstallNote = (hold: Hold, raw: unknown): string => {
  const objects = partsOf(hold).map(({ object: { kind, name } }) =>
    kind === 'Application' ? `applications.argoproj.io/${name}` : `${kind.toLowerCase()}/${name}`,
  );
  const keys = [STILL_SUSPENDED, ...notesOf(raw).map(([name]) => SUSPENDED_PREFIX + name)];
  const cleanUp = `kubectl annotate ${objects.join(' ')} -n ${hold.object.namespace} ${keys.join('- ')}-`;
  return `Homeostat was uninstalled, and ${suspendedText(hold)} stays suspended, because Git may still have the bad release. Once Git is fixed, run: ${resumeCommand(hold)} && ${cleanUp}`;
};
