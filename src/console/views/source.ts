// SPDX-License-Identifier: Apache-2.0
import type { IncidentSource } from '../../api/incident-source.ts';
import {
  applicationText,
  changeText,
  commitText,
  locationText,
  patchCommand,
  pullRequestText,
  shortCommit,
} from '../../control/gitops/source-text.ts';
import type { SourceView } from '../model/incident.ts';

/** Describes where in Git a bad release came from. */
export const sourceView = (source: IncidentSource): SourceView => {
  const { pullRequest, revert } = source;
  return {
    application: applicationText(source),
    location: locationText(source),
    goodRevision: shortCommit(source.goodRevision ?? ''),
    badRevision: shortCommit(source.badRevision ?? ''),
    missing: source.missing ?? null,
    commits: (source.commits ?? []).map(commitText),
    changes: source.changes.map(changeText),
    command: pullRequest?.state === 'Merged' ? null : (revert ?? patchCommand(source) ?? null),
    pullRequest: pullRequest
      ? { text: pullRequestText(pullRequest), url: pullRequest.url ?? null }
      : null,
  };
};
