// SPDX-License-Identifier: Apache-2.0
/**
 * The name of the branch and the message of the commit, from the administrator's templates. The placeholders stand
 * only for hashes, and for names that Kubernetes has validated. Pure.
 */
import type { Incident } from '../../api/incident.ts';
import type { IncidentSource } from '../../api/incident-source.ts';
import { hashName } from '../../base/domain/runtime/hash-name.ts';
import type { Naming } from './git-host.ts';
import { asSynced } from './hydrator.ts';
import { shortCommit } from './source-text.ts';

const MESSAGE = 'Revert the release of {kind} {namespace}/{name} ({revision})\n\n{reverts}';
const MAX_LABEL = 63;

const fill = (template: string, values: Readonly<Record<string, string>>): string =>
  template.replaceAll(/\{(\w+)\}/g, (whole, key) =>
    Object.hasOwn(values, key) ? `${values[key]}` : whole,
  );

/** Returns whether a template gives a name that Git allows, and a different one for each release. */
export const isBranchTemplate = (template: string): boolean => {
  const longest = 'x'.repeat(MAX_LABEL);
  const name = fill(template, { namespace: longest, name: longest, hash: 'x'.repeat(20) });
  return (
    template.includes('{hash}') &&
    name.length <= 255 &&
    name.split('/').every((part) => /^\w[\w-]*(\.[\w-]+)*$/.test(part) && !part.endsWith('.lock'))
  );
};

/** Returns whether a template has a subject, and only known placeholders. */
export const isMessageTemplate = (template: string): boolean =>
  template.length <= 2000 &&
  /^[^\S\n]*\S/.test(template) &&
  !/\{(?!(kind|namespace|name|revision|incident|reverts)\})\w+\}/.test(template);

/** Names the branch. A later Incident about the same release of a workload, or the same objects, finds the same pull request. */
export const branchFor = (
  { metadata, spec }: Incident,
  source: IncidentSource,
  { branchName }: Naming = {},
): string => {
  const { workload } = spec.subject;
  const { namespace } = metadata;
  const { goodRevision = '', badRevision = '' } = asSynced(source);
  const objects = source.deploy?.objects;
  const { name } = objects?.[0] ?? workload;
  const release = objects
    ? [goodRevision, badRevision, ...objects.map((each) => `${each.kind}/${each.name}`)]
    : [workload.uid, goodRevision, source.templateHash];
  const id = hashName(`${namespace}-${name}`, release);
  if (branchName === undefined) return `homeostat/revert-${id}`;
  const hash = id.slice(id.lastIndexOf('-') + 1);
  return fill(branchName, { namespace, name: name.replaceAll('.', '-').slice(0, MAX_LABEL), hash });
};

/** Writes the message of the commit. @param reverts the lines that name the reverted commits */
export const commitMessageFor = (
  { metadata, spec }: Incident,
  { badRevision = '', deploy }: IncidentSource,
  reverts: string,
  { commitMessage = MESSAGE }: Naming = {},
): string => {
  const { kind, name } = deploy?.objects[0] ?? spec.subject.workload;
  const { namespace, name: incident } = metadata;
  const values = { kind, namespace, name, incident, reverts, revision: shortCommit(badRevision) };
  return `${fill(commitMessage, values).trim()}\n`;
};
