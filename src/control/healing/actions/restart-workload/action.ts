// SPDX-License-Identifier: Apache-2.0
/**
 * The action `restartWorkload` tries a restart when a workload fails and no cause is known. It is a trial (see
 * execute/trial): one pod is replaced, and the others follow only if the new pod does clearly better. The planner
 * calls `propose`, and the executor the rest.
 *
 * This file says when the trial needs approval and what the request says. remedy.ts replaces the pods, and store.ts
 * covers the restart of a backend whose client fails.
 */

import { z } from 'zod';
import { DEFAULT_MIN_HEALTHY } from '../../../../api/safety.ts';
import { because, type Clauses } from '../../../../base/domain/actions/approval-case.ts';
import { serves } from '../../../../base/domain/actions/healing.ts';
import {
  comparesAfterwards,
  FAILS_ALL,
  goesOnIfFewerFail,
  replacesOnePod,
  WORTH_A_RESTART,
} from '../../../../base/domain/actions/trial.ts';
import type { ErrorClass } from '../../../../base/domain/diagnosis/fault.ts';
import { UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import { ERROR_TRAITS } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import { IDLE_CONSUMER } from '../../../../base/domain/telemetry/queue.ts';
import { at, listAt } from '../../../../kubernetes/objects/raw-json.ts';
import { refusalOf } from '../../../safety/guard-table.ts';
import { minHealthy } from '../../../safety/guards/min-healthy.ts';
import { signalDoubts } from '../../../safety/signal-trust.ts';
import type { RestartSuspicion } from '../../diagnose/restart/proposal.ts';
import type { Action, ActionFacts } from '../../execute/action.ts';
import { isServer, unreadyActivity, workAtRisk } from '../../execute/shared/busy-worker.ts';
import { dataAtRisk } from '../../execute/shared/data-at-risk.ts';
import { jobsAtRisk } from '../../execute/shared/data-jobs.ts';
import { nodeAtRisk } from '../../execute/shared/node-at-risk.ts';
import { release } from '../../execute/shared/replacement/release.ts';
import { predictReplacement, replacesPods } from '../../execute/shared/replacement/replace.ts';
import { surgeBlocker } from '../../execute/shared/replacement/surge.ts';
import { evict } from '../../execute/shared/writes.ts';
import { trialGuards } from '../../execute/trial/guards.ts';
import { asTrial } from '../../execute/trial/trial.ts';
import { planTrial } from '../../plan/trials.ts';
import { isWorthAnOutage } from './only-pod.ts';
import { preconditions } from './preconditions.ts';
import { isReplacementFirst, restartRemedy } from './remedy.ts';
import { costOfRestart, storeReads } from './store.ts';

const params = z
  .object({
    automatic: z
      .enum(['Never', 'WhenNotReady'])
      .optional()
      .describe('No effect. To run a trial without approval, waive TrialRestart.'),
    onlyPod: z
      .enum(['RequireApproval', 'Refuse'])
      .optional()
      .describe('No effect. A trial that has to stop the only pod always asks.'),
  })
  .describe(
    'Replaces one pod of a workload whose pods all fail, and the others only if the new one does clearly better. With `triggers`, it replaces all pods one by one.',
  );

/** Why a restart may help, as a clause that follows the name of the workload. */
const SUSPICION_TEXTS: Readonly<Record<string, string>> = {
  StuckUpdate:
    'waits for a pod of an earlier revision that is not Ready, so its newest template does not take effect',
  NotReady: 'has pods that have stopped being Ready',
  LoginRefused: 'has its logins refused, and a new pod would read its Secrets again',
  StaleConnection: 'may be keeping the old address of a server, or its connections to it',
  CertificateExpired: 'reports an expired certificate, and a new pod would load a renewed one',
  LeftoverFiles:
    'keeps crashing, and may be finding a lock file or a socket of its last run in an emptyDir',
  PoolExhausted:
    'gets no connection from its pool although no statement is slow, so it may have leaked them',
  FailsProbe:
    'keeps failing its liveness probe, and a restarted container finds the files of its last run in an emptyDir',
  FailsCallers:
    'may be stuck, and a new pod would load its settings and certificates, and open its connections again',
  StuckStore: 'may be stuck, and a new pod would free its locks and sessions',
  StuckWorker: 'may have stopped taking work, and a new pod would connect to its broker again',
  OneReplica: 'fails while its other replicas work',
  OwnError: 'logs a new error about its own process or files',
  Failing: 'fails, and no change or dependency is known to explain it',
} satisfies Record<RestartSuspicion, string>;

/**
 * Describes the order of the replacements to an approver.
 * @param isSinglePod only the target is replaced, whatever the result
 */
const planText = (facts: ActionFacts, isSinglePod: boolean): string => {
  const pod = `pod ${facts.target.name}`;
  // Such a trial is judged only after its pods are replaced, so the text promises no comparison in between.
  if (facts.trial && comparesAfterwards(facts.trial)) {
    const when = isReplacementFirst(facts)
      ? 'once its replacement is Ready'
      : 'before its replacement starts';
    return isSinglePod || facts.workload.desiredReplicas === 1
      ? `${pod} is evicted ${when}`
      : `its pods are evicted one by one, each ${when}`;
  }
  if (isReplacementFirst(facts) && facts.evidence && goesOnIfFewerFail(facts.trial, facts.evidence))
    return 'one new pod starts first, and the old ones are replaced only if fewer requests fail then';
  if (isReplacementFirst(facts))
    return isSinglePod
      ? `one new pod starts first, and ${pod} is replaced only if the new one does clearly better`
      : 'one new pod starts first, and the old ones are replaced only if it does clearly better';
  return isSinglePod
    ? `${pod} is evicted before its replacement starts, and the other pods stay`
    : `${pod} is evicted before its replacement starts, and others follow only if that does clearly better`;
};

/** Says what the metrics of a queue cannot rule out. */
const consumerDoubt = (evidence: ActionFacts['evidence']): string => {
  const paused = 'a consumer that someone has paused on purpose looks the same';
  return evidence?.measures[IDLE_CONSUMER]
    ? paused
    : `its broker does not show that it is gone, and ${paused}, as may one that waits in a long job or for a rate limit`;
};

const downtimeText = (facts: ActionFacts): string | null =>
  facts.workload.desiredReplicas === 1 && facts.target.ready && !isReplacementFirst(facts)
    ? `${facts.workload.ref.name} is down until the new pod is Ready`
    : null;

const whyAsk = (facts: ActionFacts): Clauses => {
  const { trial, evidence, workload } = facts;
  // Only the first risk that applies is named.
  const risk =
    because('NodeAgent', nodeAtRisk(facts)) ??
    because('DataAtRisk', costOfRestart(facts) ?? dataAtRisk(facts) ?? workAtRisk(facts));
  const loggedError = ERROR_TRAITS[trial?.errorClass as ErrorClass]?.description;
  const isSinglePod = evidence !== undefined && replacesOnePod(trial, evidence);
  const clientClause = trial?.client
    ? `, on which the failing ${trial.client.name} seems to depend,`
    : '';
  const name = `${workload.ref.kind} ${workload.ref.name}`;
  const plan = planText(facts, isSinglePod);
  const suspicion = trial?.suspicion ?? 'Failing';
  // The usual text for `Failing` says that nothing explains the failures. With a logged error that would contradict the
  // Incident, which may name that error as the cause.
  const why =
    loggedError && suspicion === 'Failing'
      ? 'fails, and a new pod might work'
      : SUSPICION_TEXTS[suspicion];
  return [
    because(
      'TrialRestart',
      `${name}${clientClause} ${isSinglePod ? 'has one pod that ' : ''}${why}`,
    ),
    because(
      'LogEvidence',
      loggedError &&
        `but it logs ${loggedError}, which a restart ends only if a new session does not get it too`,
    ),
    because('OtherCause', trial?.warning && `but ${trial.warning}`),
    because('MayBeIntended', trial?.measure === 'Backlog' && consumerDoubt(evidence)),
    { text: plan, isPlan: true, effect: `tries a restart of ${name}: ${plan}` },
    because('ServiceGap', downtimeText(facts)),
    jobsAtRisk(facts),
    risk,
    because(
      'DataAtRisk',
      unreadyActivity(facts) === 'Idle' &&
        !isServer(facts) &&
        'the old pod uses little CPU, but a job that only waits for I/O would be cut off',
    ),
  ];
};

/**
 * The reasons that remain if the policy waives TrialRestart. A trial that does not help has still cost a pod, so it
 * runs without approval only if other replicas show that a new pod would work.
 */
const whyNotAlone = (facts: ActionFacts): Clauses => {
  const { trial, evidence = {}, workload, peers, target } = facts;
  const hasServingSibling = peers.some((pod) => pod.uid !== target.uid && serves(pod));
  const hasContrast = trial?.singledOutBy && hasServingSibling && workload.desiredReplicas > 1;
  return [
    because(
      'NoContrast',
      !hasContrast && 'no metric shows that this pod fails while other replicas work',
    ),
    because('ServiceGap', !isReplacementFirst(facts) && 'its replacement cannot start first'),
    because('ArgoRollout', workload.argo && 'the pod belongs to an Argo Rollout'),
    ...signalDoubts(evidence, facts),
  ];
};

/**
 * Returns whether the guard `minHealthy` is skipped. That is safe because a trial that stops a Ready pod first always
 * asks for approval. The first case holds under any `minHealthy`, and the later ones only under the default value.
 */
const mayStopReadyPod = (input: Parameters<typeof minHealthy.check>[0]): boolean => {
  const { plan, policy } = input;
  const { trial, target } = plan;
  const { evidence } = plan.diagnosis;
  const errorShare = evidence.measures['errorShare'] ?? 0;
  // A pod that fails nearly all requests can be stopped without loss. But if the share was measured at one caller, the
  // pod may still serve the others.
  const isShareOfAllCallers = trial?.callerUid === undefined;
  if (isShareOfAllCallers && errorShare >= FAILS_ALL) return true;
  // A value that the user has chosen, or may have chosen, is respected.
  if (policy.kind === 'unknown' || policy.value.spec.safety.minHealthy !== DEFAULT_MIN_HEALTHY)
    return false;
  if (isWorthAnOutage(input)) return true;
  // No pod of a stopped consumer takes messages. That one replica is bad does not count if only a model says so.
  if ((trial?.suspicion === 'OneReplica' && !plan.proposal) || trial?.measure === 'Backlog')
    return true;
  // A backend (`client` is set), or a pod that logs an error of its own, may be stopped if the harm is large enough.
  if (trial?.client || trial?.suspicion === 'OwnError')
    return evidence.detector === UNAVAILABLE || errorShare >= WORTH_A_RESTART;
  // Otherwise only the very pod that fails while the others serve may be stopped.
  return replacesOnePod(trial, evidence) && evidence.subject.pod.uid === target.pod.uid;
};

const MAX_PROBE_SECONDS = 600;

/** The longest time that a readiness probe needs to notice a recovery or a failure. */
const probeSeconds = (rawPod: unknown): number =>
  listAt(rawPod, 'spec', 'containers').reduce<number>((longest, container) => {
    const field = (name: string) => Number(at(container, 'readinessProbe', name) ?? 0);
    // A recovery takes `successThreshold` probes, and up to one more period until the first of them.
    const probes = Math.max(field('successThreshold') + 1, field('failureThreshold'));
    return Math.max(longest, Math.min(MAX_PROBE_SECONDS, field('periodSeconds') * probes));
  }, 0);

export const restartWorkload: Action<'restartWorkload', z.output<typeof params>> = {
  id: 'restartWorkload',
  title: 'Replaces one pod as a trial, and then the others if that helped.',
  fits: 'A workload whose pods once served and now fail, hang or stay unready, if no deploy, overload or failing dependency explains it. Also its one bad replica, its stuck backend, and the pod that keeps a corrected StatefulSet waiting.',
  propose: (problem, [step]) => {
    const proposal = problem.trial?.restart.proposal;
    return proposal ? planTrial(problem, step, proposal) : [];
  },
  params,
  ...replacesPods,
  ...asTrial(restartRemedy),
  guards: {
    ...trialGuards,
    minHealthy: {
      applies: `Unless ${100 * FAILS_ALL} % of the requests fail already. Under the default value also for the one bad replica, for a consumer that has stopped, and for a backend or a pod that logs an error of its own, if ${100 * WORTH_A_RESTART} % of the requests fail or the client is down. Also for an only pod, once about a fifth have failed for a minute.`,
      check: (input) => (mayStopReadyPod(input) ? null : refusalOf(minHealthy.check(input))),
    },
  },
  reads: () => ({}),
  dependencies: storeReads,
  preconditions,
  whyAsk,
  whyNotAlone,
  asRule: {
    effect: (facts) =>
      `replaces all pods of ${facts.workload.ref.name} one by one, each ${isReplacementFirst(facts) ? 'after its replacement is Ready' : 'before its replacement starts'}`,
    risks: (facts) => [
      jobsAtRisk(facts),
      because('NodeAgent', nodeAtRisk(facts)) ??
        because('DataAtRisk', dataAtRisk(facts) ?? workAtRisk(facts)),
    ],
  },
  // The order is not a parameter. A `fallbackReason` sets `facts.isFallback`, and the pod is then evicted first.
  resolve: (facts, denied) => {
    // A failed read must not decide that a pod is evicted first.
    if (facts.surroundings.kind === 'unknown')
      return { reason: 'FactMissing', message: facts.surroundings.missing };
    const blocker = surgeBlocker(facts) ?? denied;
    return {
      params: facts.params,
      fallbackReason: blocker && `the replacement cannot start first: ${blocker}`,
    };
  },
  predict: (facts) => predictReplacement(facts, [facts.target], isReplacementFirst(facts)),
  intents: (facts) => [isReplacementFirst(facts) ? release(facts) : evict(facts, 0)],
  // A trial that is judged by the new pod's readiness must last until its probe could have noticed a change. For a
  // backend the client's readiness counts, so this pod's probe does not matter.
  ownSpec: ({ trial, rawTarget }) =>
    trial?.measure === 'Readiness' && !trial.client
      ? { trial: { ...trial, minSeconds: Math.max(trial.minSeconds, probeSeconds(rawTarget)) } }
      : {},
  undo: {
    reason:
      'An eviction cannot be undone. A pod that is only detached is given back if its replacement does not help.',
  },
};
