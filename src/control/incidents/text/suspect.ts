// SPDX-License-Identifier: Apache-2.0
/** The suspect changes of an Incident in one sentence. The parts of one deploy are one suspect. */

import type { IncidentStatus } from '../../../api/incident.ts';
import type { IncidentChange } from '../../../api/incident-changes.ts';
import { type ChangedField, fieldText, parseField } from '../../../base/domain/diagnosis/change.ts';
import { isFieldOfReason } from '../../../base/domain/diagnosis/changes/outage-fit.ts';
import { deployName } from '../../../base/domain/diagnosis/deploy.ts';
import { isCausedByChange } from '../../../base/domain/diagnosis/fault.ts';
import { originKindOf } from '../../../kubernetes/objects/origin.ts';
import { isLeftOver } from './diagnosis.ts';
import { isMinorField, replacedImages, shortField, shortImage } from './release.ts';
import { capitalized, listText } from './words.ts';

const MAX_PARTS = 3;

/** A deletion or a changed Secret has no manager, so only the deploy's list of objects shows that it took part. */
export const isPartOf = (
  deploy: IncidentStatus['deploy'],
  { kind, name, manager, time = '' }: IncidentChange,
): boolean => {
  if (deploy === undefined || time < deploy.time) return false;
  if (manager === undefined)
    return deploy.objects.some((each) => each.kind === kind && each.name === name);
  return manager === deploy.manager && time <= deploy.lastTime;
};

export const isDeployedByHelm = ({ deploy, changes = [] }: Partial<IncidentStatus> = {}): boolean =>
  [deploy, ...changes].some((each) => originKindOf(each?.manager ?? '') === 'Helm');

const suspectsIn = ({ changes = [] }: IncidentStatus): readonly IncidentChange[] =>
  changes.filter(({ suspect }) => suspect);

const mainFields = ({ fields }: IncidentChange): readonly ChangedField[] =>
  fields.map(parseField).filter(({ path }) => !isMinorField(path));

/** Such as `web went from 1.1.0 to 1.2.0`. The image is named unless it is that of the workload, and its tags are versions. */
const versionsOf = (change: IncidentChange): readonly string[] =>
  replacedImages(change).map(({ from, to }) => {
    const images = [from, to].map(shortImage);
    if (images[0] === images[1])
      return `${change.name} got ${images[0]} ${from.split('@')[0] === to.split('@')[0] ? 'with another digest' : 'from another repository'}`;
    const tags = images.map((each) => each.slice(change.name.length + 1));
    const isVersion =
      images.every((each) => each.startsWith(`${change.name}:`)) &&
      tags.every((each) => /^v?\d+\./.test(each));
    return `${change.name} went from ${isVersion ? tags.join(' to ') : `image ${images.join(' to ')}`}`;
  });

const editText = (
  change: IncidentChange,
  isAlone: boolean,
  { diagnosis }: IncidentStatus,
): string => {
  const { type, kind, name, operation = 'Updated' } = change;
  if (type === 'Release') return `Helm release ${name} got a new revision`;
  if (operation !== 'Updated') return `${kind} ${name} was ${operation.toLowerCase()}`;
  const [field, ...more] = mainFields(change).map((each) => ({
    ...each,
    path: shortField(each.path),
  }));
  const client = diagnosis?.impact?.workload ?? name;
  const role =
    client !== name && diagnosis?.cause?.name === name ? `, which ${client} depends on,` : '';
  if (field?.path === 'replicas' && field.from)
    return `${kind} ${name}${role} was scaled from ${field.from} to ${field.to} replicas`;
  if (!field && change.type === 'Template') return `${kind} ${name} got a new revision`;
  const what =
    isAlone && field ? ` (${fieldText(field)}${more.length > 0 ? ', and more' : ''})` : '';
  return `${kind} ${name} changed${what}`;
};

const partsOf = (status: IncidentStatus): readonly string[] => {
  const { changes = [], deploy, diagnosis } = status;
  const isAtFault = ({ name }: IncidentChange) => Number(name === diagnosis?.cause?.name);
  const released = changes
    .filter((each) => (each.suspect || isPartOf(deploy, each)) && versionsOf(each).length > 0)
    .sort((a, b) => isAtFault(b) - isAtFault(a));
  const [version, ...versions] = released.flatMap(versionsOf);
  const others = suspectsIn(status).filter((each) => !released.includes(each));
  const edits = others.map((each) => editText(each, !version && others.length === 1, status));
  const fits = ({ path }: ChangedField) => Number(isFieldOfReason(path, status.outage?.reason));
  // An image is not to take the blame for a variable that changed with it.
  const [setting, ...settings] = released
    .slice(0, others.length === 0 ? 1 : 0)
    .flatMap(mainFields)
    .filter(({ path, from }) => !(path.endsWith('.image') && from))
    .sort((a, b) => fits(b) - fits(a))
    .map(({ path }) => shortField(path));
  const beside = setting && `its ${setting}${settings.length > 0 ? ' and more' : ''} changed`;
  return [...new Set([version, beside, ...edits, ...versions].flatMap((each) => each || []))];
};

const authorOf = (status: IncidentStatus): string => {
  const [{ deploy }, suspects] = [status, suspectsIn(status)];
  if (deploy?.origin && suspects.every((each) => isPartOf(deploy, each)))
    return deploy.origin.kind === 'Helm'
      ? `the Helm upgrade of ${deploy.origin.name}`
      : `the deploy of ${deployName(deploy)}`;
  const [manager, ...others] = new Set(suspects.map((each) => each.manager));
  const noun = suspects.every((each) => versionsOf(each).length > 0) ? 'release' : 'change';
  return manager && others.length === 0
    ? `a ${noun} by ${deployName({ manager })}`
    : `a recent ${noun}`;
};

/** `undefined`: no change is a suspect, or the diagnosis has found something else. */
export const blamedChange = (status: IncidentStatus): string | undefined => {
  const { cause: { kind = 'Code' } = {}, doubt } = status.diagnosis ?? {};
  const isBlamed = isCausedByChange(kind) || kind === 'Scaling';
  // Kubernetes or the telemetry says what fails, and a change before that is only a suspect.
  const isOpen =
    status.outage !== undefined || (doubt !== undefined && kind !== 'Volume') || isLeftOver(kind);
  if (!(isBlamed || isOpen) || status.outage?.causedBy || suspectsIn(status).length === 0)
    return undefined;
  const text = `${authorOf(status)}: ${listText(partsOf(status), MAX_PARTS)}.`;
  return isBlamed && doubt === undefined ? capitalized(text) : `Possibly ${text}`;
};

/** Names the suspect change of a workload that logs an error of its own. The error only supports that suspicion. */
export const changeBehindOwnError = (status: IncidentStatus): string | undefined => {
  const { check, cause } = status.diagnosis ?? {};
  if (check !== 'OwnError' || cause === undefined) return undefined;
  return suspectsIn(status).every(({ workload }) => workload === cause.name)
    ? blamedChange(status)
    : undefined;
};

/**
 * A diagnosis names a release or a setting. If one deploy gave a workload both, no pod has run one without the other.
 */
export const isWholeDeploy = (status: IncidentStatus): boolean => {
  const { diagnosis: { cause } = {}, deploy, changes = [], outage } = status;
  const suspects = suspectsIn(status);
  return (
    isCausedByChange(cause?.kind) &&
    !outage?.causedBy &&
    suspects.every((each) => isPartOf(deploy, each)) &&
    suspects.some(({ type }) => type === 'ConfigMap') &&
    changes.some(
      (each) => each.name === cause?.name && isPartOf(deploy, each) && versionsOf(each).length > 0,
    )
  );
};
