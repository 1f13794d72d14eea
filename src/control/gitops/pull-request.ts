// SPDX-License-Identifier: Apache-2.0
/**
 * Opens and follows the pull request of an Incident. Each step first asks the host what exists under the recorded
 * branch, so it can be repeated after a crash or a lost response.
 */
import type { Incident } from '../../api/incident.ts';
import type { IncidentSource, PullRequestStatus } from '../../api/incident-source.ts';
import { backoffMs } from '../../base/domain/runtime/backoff.ts';
import { timeText, type UnixMs } from '../../base/domain/runtime/clock.ts';
import type { BadTemplateAnswer } from './bad-template.ts';
import type { KnownRelease } from './commit-range.ts';
import { isSameCommit } from './deploys.ts';
import { GitHostError, type ListedRepository, type PullRequest } from './git-host.ts';
import { branchFor } from './pull-request-names.ts';
import { pullRequestTexts } from './pull-request-text.ts';
import { makesChanges, planRevert } from './revert.ts';

/** About half an hour, unless the host asks for longer waits. */
export const MAX_ATTEMPTS = 12;
const BACKOFF = { firstMs: 5_000, maxMs: 300_000 };

/** Why nothing may be written. */
export interface Objection {
  readonly message: string;
  /** It will never be allowed. */
  readonly isFinal?: boolean;
}

/** What one step works with. */
export interface PullRequestStep {
  readonly incident: Incident;
  readonly source: IncidentSource & KnownRelease;
  readonly status: PullRequestStatus;
  readonly repository: ListedRepository;
  /** The workload is a database with a primary and its replicas. */
  readonly hasPrimary?: boolean;
  readonly nowMs: () => UnixMs;
  /** Says why nothing may be written now; `null`: go on. It is asked right before each write. */
  readonly objection: (write: 'open' | 'close') => Promise<Objection | null>;
  readonly holdsBadTemplate: () => Promise<BadTemplateAnswer>;
}

const found = ({ branch }: PullRequestStatus, { state, url }: PullRequest): PullRequestStatus => ({
  state,
  branch,
  url,
});

const branchesOf = async ({ source, status, repository }: PullRequestStep) => ({
  head: status.branch,
  base: source.branch === 'HEAD' ? await repository.defaultBranch() : (source.branch ?? ''),
});

const open = async (step: PullRequestStep): Promise<PullRequestStatus> => {
  const { incident, source, repository } = step;
  const { retryAt: _, ...status } = step.status;
  const notOpened = (message: string) =>
    ({ state: 'NotOpened', branch: status.branch, message }) as const;
  const held = ({ message, isFinal }: Objection) =>
    isFinal ? notOpened(message) : { ...status, message };
  const branches = await branchesOf(step);
  if (branches.base === '') return notOpened('the application does not follow a branch');
  const existing = await repository.findPullRequest(branches);
  if (existing !== null) return found(status, existing);
  const baseSha = await repository.branchHead(branches.base);
  if (baseSha === null)
    return notOpened(
      `the repository has no branch ${branches.base}, or the token has no access to it`,
    );
  const changes = await planRevert(repository, source, baseSha);
  if (typeof changes === 'string') return notOpened(changes);
  const { title, body, message } = pullRequestTexts(
    incident,
    source,
    repository.naming,
    step.hasPrimary,
  );
  const headSha = await repository.branchHead(branches.head);
  if (headSha !== null && !(await makesChanges(repository, headSha, changes)))
    return notOpened(`branch ${branches.head} exists and has other changes`);
  if (headSha === null) {
    // The repository may have been listed after the name was recorded. The next step uses the new one.
    const branch = branchFor(incident, source, repository.naming);
    if (branch !== status.branch) return { ...status, branch };
    const objection = await step.objection('open');
    if (objection !== null) return held(objection);
    // The good revision may be abbreviated.
    const restores = (await repository.commit(source.goodRevision))?.sha ?? baseSha;
    const base = { branch: branches.base, sha: baseSha };
    await repository.createBranch({ name: branches.head, base, message, changes, restores });
  }
  const objection = await step.objection('open');
  if (objection !== null) return held(objection);
  return found(status, await repository.openPullRequest({ ...branches, title, body }));
};

const follow = async (step: PullRequestStep): Promise<PullRequestStatus> => {
  const { repository, status } = step;
  const branches = await branchesOf(step);
  const before = await repository.findPullRequest(branches);
  if (before === null) return { ...status, message: 'the Git host no longer shows it' };
  if (before.state !== 'Open') return found(status, before);
  const { answer, message } = await step.holdsBadTemplate();
  if (answer !== 'No') return found(status, before);
  // Its own merge is the usual reason for that answer.
  const now = (await repository.findPullRequest(branches)) ?? before;
  if (now.state !== 'Open' || (await step.objection('close')) !== null) return found(status, now);
  await repository.closePullRequest(now.number);
  return {
    ...found(status, now),
    state: 'Closed',
    message: `no longer needed, because ${message}`,
  };
};

const afterFailure = (
  { status, nowMs }: PullRequestStep,
  error: GitHostError,
): PullRequestStatus => {
  const { waitMs, isFinal } = error;
  const message = error.message.slice(0, 960);
  if (status.state !== 'Pending') return { ...status, message };
  const attempts = (status.attempts ?? 0) + 1;
  const { branch } = status;
  if (isFinal) return { state: 'NotOpened', branch, attempts, message };
  if (attempts >= MAX_ATTEMPTS)
    return {
      state: 'NotOpened',
      branch,
      attempts,
      message: `after ${attempts} attempts, ${message}`,
    };
  const pauseMs = Math.max(backoffMs(BACKOFF, attempts), waitMs);
  return { ...status, attempts, message, retryAt: timeText(nowMs() + pauseMs) };
};

/** Takes the next step for a pull request that is Pending or Open, and returns its new status. */
export const advancePullRequest = async (step: PullRequestStep): Promise<PullRequestStatus> => {
  try {
    const next = await (step.status.state === 'Pending' ? open : follow)(step);
    return next.message === undefined ? next : { ...next, message: next.message.slice(0, 1024) };
  } catch (error) {
    if (error instanceof GitHostError) return afterFailure(step, error);
    throw error;
  }
};

type Earlier = NonNullable<IncidentSource['earlierPullRequests']>[number];

/** Follows a pull request from before a further bad commit. Returns none if it never was opened, or is the present one. */
export const followEarlier = async (
  step: Omit<PullRequestStep, 'status'>,
  earlier: Earlier,
): Promise<readonly Earlier[]> => {
  const { pullRequest, goodRevision } = step.source;
  if (earlier.branch === pullRequest?.branch) return [];
  const isReplaced = pullRequest?.state === 'Open' || pullRequest?.state === 'Merged';
  const holdsBadTemplate = async (): Promise<BadTemplateAnswer> => {
    if (!isSameCommit(earlier.goodRevision, goodRevision))
      return { answer: 'Unknown', message: '' };
    return isReplaced ? { answer: 'No', message: '' } : step.holdsBadTemplate();
  };
  try {
    const { state, url } = await follow({ ...step, status: earlier, holdsBadTemplate });
    return url === undefined ? [] : [{ ...earlier, state, url }];
  } catch (error) {
    if (error instanceof GitHostError) return [earlier];
    throw error;
  }
};
