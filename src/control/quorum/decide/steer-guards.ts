// SPDX-License-Identifier: Apache-2.0
/** The guard table of `steer`. */

import { steer } from '../../../api/quorum.ts';
import type { Withdrawal } from '../../../api/quorum-group.ts';
import type { Fact } from '../../../base/domain/actions/fact.ts';
import type { PodFacts } from '../../../base/domain/actions/healing.ts';
import { SERVING, WITHDRAWN } from '../../../base/domain/cluster/marks.ts';
import type { Why } from '../../../base/domain/reasons/controllers.ts';
import { quorumOf, votersIn } from '../../../theory/quorum/classify.ts';
import type { InvariantInputs } from '../../safety/gathered-facts.ts';
import type { GuardedAction } from '../../safety/guard-table.ts';
import { dryRunRefusedAs, explicitBudgets } from '../../safety/shared-rules.ts';
import { GROUP_EXEMPTIONS } from './exemptions.ts';
import type { GroupChangeFacts } from './facts.ts';
import { brokenInvariant, databaseBusy } from './group-rules.ts';
import { isRejoining } from './view.ts';

/** How long a pod is not withdrawn again after a withdrawal with this outcome. */
const COOLDOWN_MS: Partial<Record<Withdrawal['outcome'], number>> = {
  NotDone: 20_000,
  Overruled: 900_000,
};

/** A Service that selects by the serving label. */
export interface ClientService {
  readonly name: string;
  readonly selector: Readonly<Record<string, string>>;
}

/** What is read live about the pod to withdraw. */
export interface SteerReads {
  readonly invariantInputs: Fact<InvariantInputs>;
  /** Why changing its serving label would do harm or nothing; `null`: it would not. */
  readonly misuse: string | null;
  readonly services: readonly ClientService[];
}

/** The facts of `steer`. */
export interface SteerFacts extends GroupChangeFacts, SteerReads {
  readonly pod: PodFacts;
  /** The earlier withdrawals, and those that last. */
  readonly steered: readonly Withdrawal[];
}

/** Names the members that are withdrawn now. */
export const withdrawnIn = (steered: readonly Withdrawal[]): readonly string[] =>
  steered.flatMap(({ member, endedAt }) => (endedAt === undefined ? member : []));

/** Returns whether a pod is an endpoint of the client Service. */
export const takesClients = ({ ready, deleting, labels }: PodFacts): boolean =>
  ready && !deleting && labels[SERVING] === 'true';

/** Returns whether a Service selects a pod with these labels. */
export const selects = ({ selector }: ClientService, labels: PodFacts['labels']): boolean =>
  Object.entries(selector).every(([key, value]) => labels[key] === value);

/** Names a Service that has no endpoint while this pod is withdrawn, and would have one otherwise. */
export const emptiedService = (
  services: readonly ClientService[],
  pod: PodFacts,
  pods: readonly PodFacts[],
): string | undefined =>
  services.find(
    (service) =>
      pod.ready &&
      selects(service, { ...pod.labels, [SERVING]: 'true' }) &&
      !pods.some(
        (each) => each.uid !== pod.uid && takesClients(each) && selects(service, each.labels),
      ),
  )?.name;

/** Services select primaries and replicas apart, so each one is checked. The watch may not show a withdrawal yet. */
const lastEndpoint = ({ services, pod, group: { pods }, steered }: SteerFacts): Why | null => {
  const open = withdrawnIn(steered);
  const emptied = emptiedService(
    services,
    pod,
    pods.filter(({ name }) => !open.includes(name)),
  );
  return emptied === undefined
    ? null
    : { reason: 'MinHealthy', message: `${pod.name} is the last endpoint of Service ${emptied}` };
};

const tooFewLeft = ({ view: { sight }, group: { pods }, steered }: SteerFacts): Why | null => {
  const open = withdrawnIn(steered);
  const { length } = sight.voters;
  if (length - open.length <= quorumOf(length))
    return {
      reason: 'MinHealthy',
      message: `already withdrawn: ${open.join(', ')}; a majority must stay in the Service`,
    };
  const serving = votersIn(sight, 'Serving').filter((name) => !open.includes(name));
  return pods.some((each) => takesClients(each) && serving.includes(each.name))
    ? null
    : { reason: 'MinHealthy', message: 'no member that serves would be left in the Service' };
};

const inCooldown = ({ pod: { uid, name }, nowMs, steered }: SteerFacts): Why | null => {
  const last = steered.findLast(({ podUid }) => podUid === uid);
  if (last?.endedAt === undefined) return null;
  const untilMs = Date.parse(last.endedAt) + (COOLDOWN_MS[last.outcome] ?? 0);
  return nowMs < untilMs
    ? {
        reason: 'Cooldown',
        message: `${name} is not withdrawn again until ${new Date(untilMs).toISOString()}: ${last.message}`,
      }
    : null;
};

const rejoining = ({ pod: { name }, view }: SteerFacts): Why | null =>
  isRejoining(view)
    ? { reason: 'Unsettled', message: `the majority has just come back, and ${name} may follow` }
    : null;

const unlabelled = ({ pod: { name, labels } }: SteerFacts): Why | null =>
  labels[SERVING] === undefined
    ? {
        reason: 'NotSteerable',
        message: `pod ${name} lacks the label \`${SERVING}: "true"\`: add it to the pod template`,
      }
    : null;

/** The pod stays Ready: only its label changes. */
const brokenByLabel = (facts: SteerFacts): Why | null =>
  brokenInvariant(facts, (pod) =>
    pod.uid === facts.pod.uid ? { ...pod, labels: { ...pod.labels, [SERVING]: WITHDRAWN } } : pod,
  );

/** `steer`, as the pipeline knows it. */
export const steerAction: GuardedAction<SteerFacts, Why> = {
  id: steer.id,
  title: 'Takes a member that is cut off out of the Service of its clients, until it serves again.',
  guards: {
    ...GROUP_EXEMPTIONS,
    leader: 'applies',
    notPaused: 'applies',
    protected: 'applies',
    othersWishes: { exempt: 'because it evicts no pod' },
    maintenanceWindow: 'applies',
    corroborated: {
      exempt:
        'because it is proposed only when probes and the metrics or positions of the members agree',
    },
    noStorm: {
      exempt:
        'because it only keeps clients off a member that cannot serve them, and is undone at once',
    },
    minHealthy: {
      applies:
        'A majority of the voters, and one that serves, stay in the Service. Where there is a primary, each Service keeps an endpoint.',
      check: (facts) => (facts.view.sight.replication ? lastEndpoint(facts) : tooFewLeft(facts)),
    },
    breaker: { exempt: 'because it has no verification that could fail' },
    recurrence: { exempt: 'because a member must be withdrawn as often as it is cut off' },
    cooldown: {
      applies:
        'Waits for the database’s own failover, after a withdrawal failed or was overruled, and while members rejoin. It does not wait for a HealingAction, since it stops no pod.',
      check: (facts) => databaseBusy(facts) ?? inCooldown(facts) ?? rejoining(facts),
    },
    budget: {
      applies:
        'Budgets that the policy sets. `maxConcurrent` is not used: `minHealthy` limits the withdrawals.',
      check: explicitBudgets,
    },
    ownership: {
      applies: 'The pod has the serving label, and only Services for clients select by it.',
      check: (facts) =>
        unlabelled(facts) ??
        (facts.misuse === null ? null : { reason: 'NotSteerable', message: facts.misuse }),
    },
    conflict: 'applies',
    invariants: {
      applies: 'Evaluated on the pods with the label changed.',
      check: brokenByLabel,
    },
    quorum: {
      exempt: 'because it is for a group that is not Healthy, and the member keeps its vote',
    },
    rehearsalAccepted: {
      applies: 'A refusal has the reason `NotSteerable`.',
      check: dryRunRefusedAs('NotSteerable'),
    },
  },
};
