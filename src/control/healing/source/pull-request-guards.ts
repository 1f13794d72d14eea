// SPDX-License-Identifier: Apache-2.0
/**
 * Says for each guard how it applies to a pull request, or why it does not. The guards are evaluated right before
 * each write to the Git host.
 */
import type { IncidentSource } from '../../../api/incident-source.ts';
import { isMarked, type Marks, NO_ROLLBACK } from '../../../base/domain/cluster/marks.ts';
import { sharedFilesText } from '../../gitops/source-text.ts';
import type { ChangeFacts } from '../../safety/change-facts.ts';
import type { GuardedAction, Refusal } from '../../safety/guard-table.ts';
import { workloadText } from '../../safety/object-names.ts';

/** What the guards of a pull request read. */
export interface PullRequestFacts extends ChangeFacts {
  readonly source: IncidentSource;
  /** The workload as it was just read: its UID, and the annotations of it and of its template. */
  readonly live: { readonly uid: string; readonly annotations: readonly Marks[] };
  /** Name of the Incident's rollback that an approver has rejected. */
  readonly rejected: string | undefined;
}

const FOLLOWS = {
  exempt: 'because it follows a rollback or a revert that has passed this guard',
} as const;
const NO_CHANGE = {
  exempt: 'because nothing in the cluster changes until a user merges it',
} as const;

/** Refuses with the message, or passes if there is none. */
const refuse = (reason: Refusal['reason'], message: string | false): Refusal | null =>
  message === false ? null : { reason, message };

/** The pull request of a `rollback` or `revert` step. */
export const pullRequestAction: GuardedAction<PullRequestFacts> = {
  id: 'pullRequest',
  title:
    'Proposes to revert a bad release in Git, for a `rollback` or `revert` step that asks for it. Its review is the approval.',
  guards: {
    leader: 'applies',
    notPaused: 'applies',
    notRejected: {
      applies: "No approver has rejected the Incident's rollback or revert.",
      check: ({ rejected, plan }) =>
        refuse(
          'Rejected',
          rejected !== undefined &&
            `an approver has rejected the ${plan.step.action}, see HealingAction ${rejected}`,
        ),
    },
    protected: 'applies',
    othersWishes: {
      applies: `Neither the workload nor its template has the annotation \`${NO_ROLLBACK}\`.`,
      check: ({ live, plan }) =>
        refuse(
          'Protected',
          live.annotations.some((each) => isMarked(each, NO_ROLLBACK)) &&
            `${workloadText(plan.target.workload)} has the annotation \`${NO_ROLLBACK}\``,
        ),
    },
    maintenanceWindow: 'applies',
    sameTarget: {
      applies: 'The workload is still the same object.',
      check: ({ live, plan: { target } }) =>
        refuse(
          'TargetChanged',
          live.uid !== target.workload.uid && `${workloadText(target.workload)} was deleted`,
        ),
    },
    fresh: FOLLOWS,
    warmedUp: FOLLOWS,
    corroborated: FOLLOWS,
    notInhibited: FOLLOWS,
    confident: FOLLOWS,
    noStorm: FOLLOWS,
    minHealthy: NO_CHANGE,
    breaker: FOLLOWS,
    recurrence: FOLLOWS,
    cooldown: FOLLOWS,
    budget: {
      exempt:
        'because a release gets at most one, and its rollback or revert has passed the budgets',
    },
    ownership: {
      applies:
        'No file that it would restore is [shared with others](gitops.md#what-a-revert-takes-back).',
      check: ({ source }) => refuse('OwnedByGit', sharedFilesText(source) ?? false),
    },
    conflict: 'applies',
    invariants: NO_CHANGE,
    quorum: {
      exempt: `${NO_CHANGE.exempt}. If the rollout would restart a primary, its description warns of that`,
    },
    rehearsalAccepted: { exempt: 'because Git hosts have no dry run' },
  },
};
