// SPDX-License-Identifier: Apache-2.0
/** The title and description of a pull request. Pure. */
import type { Incident } from '../../api/incident.ts';
import type { IncidentSource } from '../../api/incident-source.ts';
import type { Naming } from './git-host.ts';
import { commitMessageFor } from './pull-request-names.ts';
import {
  applicationText,
  automationText,
  commitText,
  objectTexts,
  publicChangeText,
} from './source-text.ts';

/**
 * Sets foreign text as code on one line. Backslashes would not do: the hosts find mentions and references after
 * rendering. GitLab looks for `closes #1` even in code, and runs a line that begins with a slash.
 */
const literal = (text: string): string =>
  `\` ${text
    .replaceAll(/[\s\p{C}]+/gu, ' ')
    .replaceAll('`', "'")
    .replaceAll(/#|:(?=\/\/)/g, '$&\u200b')} \``;

const section = (title: string, items: readonly string[]): readonly string[] =>
  items.length === 0 ? [] : ['', `### ${title}`, '', ...items.map((item) => `- ${literal(item)}`)];

/** Writes the texts. The title and the commit message have only hashes and names that Kubernetes has validated. */
export const pullRequestTexts = (
  incident: Incident,
  source: IncidentSource,
  naming?: Naming,
  hasPrimary = false,
) => {
  const { metadata, spec, status } = incident;
  const { kind, name } = spec.subject.workload;
  const { namespace } = metadata;
  const reverted = (source.commits ?? []).filter(({ isSuspect }) => isSuspect);
  const evidence =
    status?.diagnosis?.evidence.map(({ text }) => text) ??
    status?.evidence?.map(({ summary }) => summary);
  const left = (source.files ?? [])
    .filter(({ owner }) => owner === 'Other')
    .map(({ path }) => path);
  const rollout = `The rolling update restarts the primary of this database without a handover, which can lose writes, and all data if it has no persistence. To avoid that, set \`updateStrategy: OnDelete\`, delete the replicas one at a time, and hand over before you delete the primary. Check each step with \`kubectl homeostat quorum ${name} -n ${namespace}\`.`;
  const warnings = [automationText(source) ?? [], hasPrimary ? rollout : []].flat();
  const body = [
    `Homeostat found that ${kind} \`${namespace}/${name}\` began to fail after this release, at ${spec.since ?? status?.openedAt}.`,
    ...warnings.flatMap((warning) => ['', `**Before you merge:** ${warning}`]),
    '',
    `- Application: ${literal(applicationText(source))}`,
    `- Last good revision: ${source.goodRevision}`,
    `- Bad revision: ${source.badRevision}`,
    `- Details: \`kubectl homeostat explain incident/${metadata.name} -n ${namespace}\``,
    ...section('Evidence', evidence ?? []),
    ...section('Reverted commits', reverted.map(commitText)),
    ...section('Not reverted, because they belong to others', left),
    ...section('Effect', objectTexts(source)),
    ...section('Effect on the pod template', source.changes.map(publicChangeText)),
    '',
    'Homeostat never merges this pull request. It closes it if the release is undone in another way.',
  ].join('\n');
  const trailer = reverted
    .map(
      ({ revision }) => `This reverts ${left.length === 0 ? '' : 'a part of '}commit ${revision}.`,
    )
    .join('\n');
  const message = commitMessageFor(incident, source, trailer, naming);
  return { title: message.split('\n', 1).join().slice(0, 255), body, message };
};
