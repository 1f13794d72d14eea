// SPDX-License-Identifier: Apache-2.0
/**
 * What manages an Argo CD Application, and whether that leaves its automated sync off. Pure.
 *
 * An ApplicationSet rewrites the spec and the annotations after every change, except for its
 * `ignoreApplicationDifferences`. Another Application applies it like any object.
 */
import type { Suspension } from '../../api/suspension.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { GIT_MANAGERS, gitToolOf } from '../../kubernetes/objects/replica-owner.ts';
import type { Place } from '../gather/reads.ts';
import {
  applicationOf,
  applicationPlaces,
  GITOPS_KINDS,
  isValidName,
  nameOf,
} from './application.ts';
import { ignoresField, leavesFieldAlone } from './ignored-fields.ts';

type Parent = NonNullable<Suspension['parent']>;

export const APPLICATION_SETS = { ...GITOPS_KINDS.Application, resource: 'applicationsets' };

const FIELDS = ['syncPolicy', 'syncPolicy/automated'];
const POINTERS = 'jsonPointers: [/spec/syncPolicy/automated]';
const PARENT_LABELS = [
  'argocd.argoproj.io/instance',
  'kustomize.toolkit.fluxcd.io/name',
  'helm.toolkit.fluxcd.io/name',
];

const ownerOf = (application: unknown) => {
  const [owner] = listAt(application, 'metadata', 'ownerReferences');
  const namespace = textAt(application, 'metadata', 'namespace');
  return owner === undefined
    ? undefined
    : { kind: textAt(owner, 'kind'), namespace, name: textAt(owner, 'name') };
};

/** A parent that syncs only by hand counts too: its next sync would deploy the bad template unnoticed. */
export const hasParent = (application: unknown): boolean =>
  ownerOf(application) !== undefined ||
  at(application, 'metadata', 'annotations', 'argocd.argoproj.io/tracking-id') !== undefined ||
  PARENT_LABELS.some((label) => at(application, 'metadata', 'labels', label) !== undefined) ||
  gitToolOf(application, 'syncPolicy') !== null;

/** Returns where the parent may be, by name. */
export const parentPlaces = (
  application: unknown,
  argocdNamespace: string,
): Readonly<Record<string, Place>> => {
  const owner = ownerOf(application);
  if (owner === undefined)
    return hasParent(application) ? applicationPlaces(application, argocdNamespace) : {};
  const { kind, ...place } = owner;
  return kind === 'ApplicationSet' && isValidName(owner)
    ? { [nameOf(owner)]: { ...APPLICATION_SETS, ...place } }
    : {};
};

const ofSet = (parent: Parent, set: unknown, application: unknown): Parent | string => {
  if (!set) return `${nameOf(parent)} may switch automated sync on again, and cannot be read`;
  const isIgnored = listAt(set, 'spec', 'ignoreApplicationDifferences')
    .filter((rule) => ['', textAt(application, 'metadata', 'name')].includes(textAt(rule, 'name')))
    .some((rule) => FIELDS.some((field) => ignoresField(rule, field)));
  return isIgnored
    ? parent
    : `${nameOf(parent)} would switch automated sync on again, unless you add \`ignoreApplicationDifferences: [{${POINTERS}}]\` to its spec`;
};

/**
 * Returns the parent if it tolerates a suspension, and otherwise a clause with what to change; `null`: there is none.
 * @param read the objects at {@link parentPlaces}
 */
export const tolerantParent = (
  application: unknown,
  read: Readonly<Record<string, unknown>>,
  argocdNamespace: string,
): Parent | string | null => {
  if (!hasParent(application)) return null;
  const owner = ownerOf(application);
  if (owner?.kind === 'ApplicationSet')
    return ofSet({ ...owner, kind: owner.kind }, read[nameOf(owner)], application);
  if (owner !== undefined) return `${nameOf(owner)} would switch automated sync on again`;
  const found = applicationOf(application, read, argocdNamespace);
  if (typeof found === 'string')
    return `an unknown parent may switch automated sync on again (${found})`;
  const { kind, namespace, name, raw } = found;
  const refusal = `${nameOf(found)} would switch automated sync on again`;
  if (kind !== 'Application') return refusal;
  return FIELDS.some((field) => leavesFieldAlone(raw, application, field))
    ? { kind, namespace, name }
    : `${refusal}, unless you add \`ignoreDifferences: [{group: argoproj.io, kind: Application, ${POINTERS}}]\` to its spec, and \`RespectIgnoreDifferences=true\` to its \`syncPolicy.syncOptions\``;
};

/** Says that the parent has switched automated sync on; `null` if it is off, or if a user did, as with `argocd` or kubectl. */
export const restoredByParent = (
  { parent, object }: Suspension,
  application: unknown,
): string | null => {
  const automated = at(application, 'spec', 'syncPolicy', 'automated');
  if (parent === undefined || !automated || at(automated, 'enabled') === false) return null;
  const managers = listAt(application, 'metadata', 'managedFields')
    .filter((each) => at(each, 'fieldsV1', 'f:spec', 'f:syncPolicy', 'f:automated'))
    .map((each) => textAt(each, 'manager'));
  const isParent = (manager: string): boolean =>
    manager.includes('applicationset') || GIT_MANAGERS.has(manager);
  return managers.length > 0 && managers.every(isParent)
    ? `${nameOf(parent)} has switched automated sync of ${nameOf(object)} on again, so an undo cannot last: revert the release in Git, and check which differences the parent ignores`
    : null;
};
