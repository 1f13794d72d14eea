// SPDX-License-Identifier: Apache-2.0
/**
 * The traits of each healing action, for the code that reads a plan or a HealingAction. That code tests a trait and
 * never the name of an action, so a new action needs only a row in this table.
 */

interface Traits {
  /**
   * What the action changes.
   * - `Pod`: the target pod.
   * - `Pods`: the target pod first, and then the other pods of the workload.
   * - `Template`: the workload's pod template.
   * - `Objects`: any objects of a deploy, so the action needs no target pod.
   * - `Job`: it creates a Job for the whole workload.
   */
  readonly writes: 'Pod' | 'Pods' | 'Template' | 'Objects' | 'Job';
  /**
   * Guards make exceptions for these roles, and none for `Other`.
   * - `Stopgap`: a temporary mitigation. It runs beside the real fix, is counted separately, and ends no Incident.
   * - `Replacement`: ends a fault that was found in one process.
   * - `Undo`: takes back a change that the API server shows.
   * - `Trial`: can be tried without a known cause.
   */
  readonly role: 'Stopgap' | 'Replacement' | 'Undo' | 'Trial' | 'Other';
  /** What a completed action has done. Incidents count actions by this, and compare it with what users did. */
  readonly effect: 'Replaced' | 'LimitRaised' | 'Restored' | 'Other' | 'Unknown';
  readonly words: {
    /** As in "the restart of pod web-1". */
    readonly noun: string;
    /** As in "Homeostat replaced pod web-1". */
    readonly did: string;
    /** What follows an approval, as in "Homeostat replaces pod web-1". Omitted if the approval request lists that. */
    readonly will?: (object: string) => string;
    /** Describes each API request of the action to an approver. The key is the verb of the request's intent. */
    readonly steps?: Readonly<Record<string, string>>;
  };
  /** Replaces some of `words` when a rule takes the action. */
  readonly ruleWords?: Partial<Traits['words']>;
}

// The descriptions of steps that several actions share.
const release =
  'take the pod out of its ReplicaSet, so that a replacement starts while it still serves';
const evict = 'evict the old pod';
const handBack = 'let your next deploy change these fields again';

const TRAITS = {
  raiseLimit: {
    writes: 'Pods',
    role: 'Trial',
    effect: 'LimitRaised',
    words: {
      noun: 'limit increase',
      did: 'raised a limit of',
      will: (object) => `raises the memory or CPU limit of ${object}`,
      steps: { handBack },
    },
  },
  resize: {
    writes: 'Pod',
    role: 'Stopgap',
    effect: 'LimitRaised',
    words: {
      noun: 'resize',
      did: 'raised the memory limit of',
      will: (object) => `raises the memory limit of ${object}`,
      steps: { resize: 'raise the memory limit in place' },
    },
  },
  restart: {
    writes: 'Pod',
    role: 'Replacement',
    effect: 'Replaced',
    words: {
      noun: 'restart',
      did: 'replaced',
      will: (object) => `replaces ${object}`,
      steps: { release, evict },
    },
  },
  restartWorkload: {
    writes: 'Pods',
    role: 'Trial',
    effect: 'Replaced',
    words: {
      noun: 'trial restart',
      did: 'restarted pods of',
      will: (object) => `replaces one pod of ${object}, and the others if that helps`,
      steps: { release, evict },
    },
    ruleWords: { noun: 'restart', will: (object) => `replaces all pods of ${object}, one by one` },
  },
  revert: {
    writes: 'Objects',
    role: 'Undo',
    effect: 'Restored',
    words: { noun: 'revert', did: 'reverted the change to', steps: { handBack } },
  },
  rollback: {
    writes: 'Template',
    role: 'Undo',
    effect: 'Restored',
    words: {
      noun: 'rollback',
      did: 'rolled back',
      will: (object) => `rolls ${object} back to an earlier revision`,
      steps: {
        suspend: 'suspend Flux or Argo CD, so that it does not apply the bad release again',
        revert: 'restore the previous pod template',
        abort: 'abort the Rollout',
        promote: 'promote that template fully, without the steps and analyses of the Rollout',
        evict,
        handBack,
      },
    },
  },
  runbook: {
    writes: 'Job',
    role: 'Other',
    effect: 'Other',
    words: {
      noun: 'runbook',
      did: 'ran a runbook for',
      will: (object) => `starts a Job for ${object}, which cannot be predicted or undone`,
      steps: { createJob: 'create a Job from the CronJob' },
    },
  },
} satisfies Readonly<Record<string, Traits>>;

export type ActionId = keyof typeof TRAITS;

const BY_ID = new Map<string, Traits>(Object.entries(TRAITS));

/** Returns the traits of an action. An unknown name, such as a step of another controller, gets defaults. */
export const traitsOf = (action: string): Traits =>
  BY_ID.get(action) ?? {
    writes: 'Pod',
    role: 'Other',
    effect: 'Unknown',
    words: { noun: action, did: `applied ${action} to` },
  };

export const isStopgap = (action: string): boolean => traitsOf(action).role === 'Stopgap';

export const isReplacement = (action: string): boolean => traitsOf(action).role === 'Replacement';

export const isUndo = (action: string): boolean => traitsOf(action).role === 'Undo';

export const isTrialRestart = (action: string): boolean =>
  traitsOf(action).role === 'Trial' && traitsOf(action).effect === 'Replaced';

export const runsJob = (action: string): boolean => traitsOf(action).writes === 'Job';

export const restoresTemplate = (action: string): boolean =>
  isUndo(action) && traitsOf(action).writes === 'Template';

export const restoresObjects = (action: string): boolean =>
  isUndo(action) && traitsOf(action).writes === 'Objects';

/** Returns whether an action changes a whole workload at once. The pod in its plan then only shows the failure. */
export const changesWorkload = (action: string): boolean =>
  !['Pod', 'Pods'].includes(traitsOf(action).writes);

/** The action that undoes each kind of write. Its step in the policy has the settings for Git. */
export const UNDO_OF = { Template: 'rollback', Objects: 'revert' } as const;
