// SPDX-License-Identifier: Apache-2.0

import type { IncidentSource } from '../../api/incident-source.ts';
import {
  adviceOf,
  applicationText,
  changeText,
  commitText,
  locationText,
  objectTexts,
  patchCommand,
  pullRequestText,
} from '../../control/gitops/source-text.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';
import { EXIT, Failure } from '../exit.ts';
import { readIncident } from '../explain/read-incident.ts';
import { rebuildPatch } from '../explain/rebuild-patch.ts';
import type { Page } from '../page.ts';
import type { Subcommand } from '../subcommand.ts';

const MARGIN = 14;
const OWNERS = { Workload: "the workload's", Shared: 'shared', Other: 'left as it is' };

const printFacts = (page: Page, source: IncidentSource): void => {
  const { pullRequest, commits = [], files = [] } = source;
  const rows = {
    Application: [applicationText(source)],
    Repository: [locationText(source)],
    'Last good': [source.goodRevision],
    Bad: [source.badRevision],
    'Not known': [source.missing],
    Commits: commits.map((each) => `${commitText(each)}${each.isSuspect ? '' : ' (other files)'}`),
    Files: files.map(({ path, owner, note }) => `${path} (${note ?? OWNERS[owner]})`),
    Objects: objectTexts(source),
    Template: source.changes.map(changeText),
    'Pull request': [pullRequest && pullRequestText(pullRequest), pullRequest?.url],
  };
  for (const [title, texts] of Object.entries(rows))
    for (const [index, text = ''] of texts.filter(Boolean).entries())
      page.beside(MARGIN, index === 0 ? [{ strong: title }] : [], text);
};

const printCommands = (page: Page, source: IncidentSource, patchMissing?: string): void => {
  const { revert, goodRevision, badRevision, path, files = [] } = source;
  // A command is never broken into lines, so that it can be copied.
  const step = (text: string, command: string | undefined): void => {
    page.line();
    page.beside(0, [], text);
    if (command !== undefined) page.line('  ', { strong: command });
  };
  for (const advice of adviceOf(source)) step(advice, undefined);
  if (revert === undefined) {
    const patch = patchCommand(source);
    const also = patch ? ' For a plain manifest, this prints the result:' : '';
    step(`Make the changes above in Git.${also}`, patch);
    if (patchMissing !== undefined) step(patchMissing, undefined);
    return;
  }
  step('In the root of an up-to-date clone, run this and push:', revert);
  if (source.repository !== undefined && source.branch === undefined)
    step('The application follows a tag or a commit, so point it to the revert too.', undefined);
  if (files.length > 0) return;
  if (
    source.automation === undefined &&
    source.changes.some(({ field }) => field.endsWith('.image'))
  )
    step(
      'If image automation wrote the tag, exclude it there first, or it is committed again.',
      undefined,
    );
  const range = `${goodRevision?.slice(0, 12)}..${badRevision?.slice(0, 12)}`;
  step(
    path === undefined
      ? 'That reverts every commit between the two revisions. To see them first:'
      : `That reverts all changes in ${path}, and no others. If there is none, the change is in a base or chart elsewhere. To see all commits:`,
    `git log --first-parent --stat ${range}`,
  );
};

export const runFix: Subcommand['run'] = async (asked) => {
  const { cluster, name, incident, status } = await readIncident(asked, 'fix');
  if (status.source === undefined)
    throw new Failure(
      EXIT.finding,
      `incident ${name} is not known to be about a release from Flux or Argo CD: see \`${asked.program} explain incident/${name} -n ${cluster.namespace}\``,
    );
  const workload = at(incident, 'spec', 'subject', 'workload');
  const source = { ...status.source, ...(await rebuildPatch(cluster, workload, status.source)) };
  return {
    data: source,
    print: (page) => {
      printFacts(page, source);
      if (source.pullRequest?.state !== 'Merged') printCommands(page, source, source.patchMissing);
    },
  };
};
