// SPDX-License-Identifier: Apache-2.0
/** The guard table of the eviction that `steer.evictIsolated` allows. */
import type { MemberChangeRecord } from '../../../api/replication.ts';
import type { Fact } from '../../../base/domain/actions/fact.ts';
import { type PodFacts, REVISION_LABEL } from '../../../base/domain/actions/healing.ts';
import type { Why } from '../../../base/domain/reasons/controllers.ts';
import type { InvariantInputs } from '../../safety/gathered-facts.ts';
import type { GuardedAction } from '../../safety/guard-table.ts';
import { blockingAnnotation } from '../../safety/guards/others-wishes.ts';
import {
  dryRunRefusedAs,
  explicitBudgets,
  runningHealingAction,
} from '../../safety/shared-rules.ts';
import { GROUP_EXEMPTIONS } from './exemptions.ts';
import type { GroupChangeFacts } from './facts.ts';
import { brokenInvariant, widespread } from './group-rules.ts';

/** From the end of the last partition, so that a link that flaps restarts no member again and again. */
const COOLDOWN_MS = 300_000;
/** After the API server or a guard has refused the request. */
const RETRY_MS = 20_000;

/** What is read live about the pod to evict. */
export interface EvictionReads {
  readonly invariantInputs: Fact<InvariantInputs>;
  /** Why its data or membership might end with it; `null`: they would not. */
  readonly survival: Why | null;
}

/** The facts of an eviction. */
export interface EvictionFacts extends GroupChangeFacts, EvictionReads {
  readonly pod: PodFacts;
  /** The earlier changes, and those that last. */
  readonly entries: readonly MemberChangeRecord[];
  /** The controller that a policy names as the manager of the members. */
  readonly managedBy: string | undefined;
}

const annotated = ({ pod, nowMs }: EvictionFacts): Why | null => {
  const annotation = blockingAnnotation(pod, nowMs);
  return annotation === null
    ? null
    : {
        reason: 'Protected',
        message: `pod ${pod.name} is not evicted, because it has the annotation \`${annotation}\``,
      };
};

const inCooldown = ({ pod: { name }, entries, nowMs }: EvictionFacts): Why | null => {
  const last = entries.findLast(
    ({ action, member, outcome }) =>
      action === 'Evict' && member === name && outcome !== 'Simulated',
  );
  if (last?.endedAt === undefined) return null;
  const untilMs =
    Date.parse(last.endedAt) + (last.outcome === 'Cancelled' ? RETRY_MS : COOLDOWN_MS);
  return nowMs < untilMs
    ? {
        reason: 'Cooldown',
        message: `the last eviction of ${name} was ${last.outcome} (${last.message}); the next waits until ${new Date(untilMs).toISOString()}`,
      }
    : null;
};

/** A pod that is leaving may still count as serving. One of an older template would come back as another program. */
const podsChanging = ({ pod, group: { pods, workload } }: EvictionFacts): Why | null => {
  const leaving = pods.find(({ deleting }) => deleting);
  if (leaving !== undefined)
    return { reason: 'TargetBusy', message: `pod ${leaving.name} is being deleted` };
  return [pod.labels[REVISION_LABEL], ''].includes(workload.update.revision)
    ? null
    : {
        reason: 'TargetBusy',
        message: `${pod.name} is not evicted, because it would come back with another pod template`,
      };
};

const managed = ({ pod, managedBy }: EvictionFacts): Why | null =>
  managedBy === undefined
    ? null
    : {
        reason: 'NotEvictable',
        message: `${pod.name} is not evicted, because ${managedBy} manages the members`,
      };

const brokenWithoutPod = (facts: EvictionFacts): Why | null =>
  brokenInvariant(facts, (pod) => (pod.uid === facts.pod.uid ? { ...pod, ready: false } : pod));

/** The eviction, as the pipeline knows it. */
export const evictIsolatedAction: GuardedAction<EvictionFacts, Why> = {
  id: 'evictIsolated',
  title:
    'An option of `steer`: evicts an etcd member that the majority does without, so that its clients reconnect to the others.',
  guards: {
    ...GROUP_EXEMPTIONS,
    leader: 'applies',
    notPaused: 'applies',
    protected: 'applies',
    othersWishes: {
      applies: 'The annotations of the pod must allow an eviction.',
      check: annotated,
    },
    maintenanceWindow: 'applies',
    corroborated: {
      exempt: 'because it is proposed only when probes and the metrics of the members agree',
    },
    noStorm: {
      applies: 'Not while other groups of the namespace are partitioned.',
      check: widespread,
    },
    minHealthy: {
      exempt: 'because it is proposed only while a majority serves without the member',
    },
    breaker: { exempt: 'because it is sent at most once for each partition' },
    recurrence: { exempt: 'because its cooldown limits how often a member is evicted' },
    cooldown: {
      applies:
        'Waits for a HealingAction, a rollout and a pod that is being deleted, and for five minutes after the partition of its last eviction.',
      check: (facts) => runningHealingAction(facts) ?? podsChanging(facts) ?? inCooldown(facts),
    },
    budget: {
      applies: 'Budgets that the policy sets. `maxConcurrent` is not used.',
      check: explicitBudgets,
    },
    ownership: {
      applies:
        'No other controller manages the members, the pod starts etcd without a script, and the data and membership outlast the pod.',
      check: (facts) => managed(facts) ?? facts.survival,
    },
    conflict: 'applies',
    invariants: { applies: 'Evaluated with the pod not Ready.', check: brokenWithoutPod },
    quorum: {
      exempt:
        'because it is for a group that is not Healthy, and the member has no part in its majority',
    },
    rehearsalAccepted: {
      applies: 'Covers PodDisruptionBudgets; a refusal has the reason `NotEvictable`.',
      check: dryRunRefusedAs('NotEvictable'),
    },
  },
};
