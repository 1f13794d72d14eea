// SPDX-License-Identifier: Apache-2.0
/**
 * Words what a user should do about a diagnosis. The advice starts from the kind of fault, and gets more specific
 * where the suspect's pods, the symptoms or a lead say more.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { Advice } from '../../../../base/domain/diagnosis/advice.ts';
import { restsOnLead } from '../../../../base/domain/diagnosis/cause.ts';
import type { Suspect } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { FaultKind } from '../../../../base/domain/diagnosis/fault.ts';
import {
  type Evidence,
  isRefusedToCallers,
  isReportedByCallers,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { ERROR_TRAITS } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import { hasQuote } from '../../../../base/domain/telemetry/quotation.ts';
import { usesOf } from '../../../../kubernetes/objects/configuration.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { originOf } from '../causes/error-meanings.ts';
import { failsSoundProbe, podOfLead } from '../causes/leads.ts';
import { blamedConsumer, stepOnConsumer } from '../causes/queues.ts';
import { isStore, livingPods } from '../causes/surroundings.ts';
import { blamedWorker, STEPS_ON_WORKER } from '../causes/workers.ts';
import type { Decision, Leads } from '../model.ts';

/** What is known besides the diagnosis. */
export interface AdviceFacts {
  /** The pods of a workload; `null`: unknown, or in a namespace that the reader may not see. */
  readonly podsOf: (workload: WorkloadRef) => readonly ObservedPod[] | null;
  /** The symptoms that the reader may see. */
  readonly symptoms: readonly Evidence[];
  /** The advice on an outage that Kubernetes reports. It replaces the advice on the suspects. */
  readonly ofOutage?: Advice | undefined;
  /** A sentence that precedes the advice, about a change or a Secret to check first. */
  readonly firstCheck?: Pick<Advice, 'first' | 'type'> | undefined;
}

interface Step {
  /** Safe to follow even if the suspect is innocent. */
  readonly check: string;
  /** For a confirmed cause; missing: the same as `check`. */
  readonly fix?: string;
  /** Arguments of kubectl, without the namespace. */
  readonly command?: string;
}

export const REVERT =
  'revert its last release at the source, or the next deploy will apply it again';

const STEPS: Readonly<Record<FaultKind, Step>> = {
  Rollout: {
    check: 'compare its last release with the previous one',
    fix: REVERT,
    command: 'rollout history',
  },
  Configuration: {
    check: 'review the last change to its configuration',
    fix: 'revert the last change to its configuration',
  },
  Scaling: {
    check: 'check whether it has enough replicas since it was scaled',
    fix: 'scale it back to its previous number of replicas',
  },
  Crash: { check: 'find out why its container terminated', command: 'describe' },
  Memory: {
    check: 'compare its memory usage with its limit',
    fix: 'look for a leak, or raise its memory limit',
  },
  Cpu: {
    check: 'compare its CPU usage with its limit',
    fix: 'give it more CPU or replicas, or find what consumes the CPU',
  },
  Volume: {
    check: 'check the free space of its volumes',
    fix: 'expand the volume, or delete what fills it',
  },
  SlowQuery: {
    check:
      'open one of the traces to find the slow statement, and check on the database whether it waits for a lock; if not, look for a missing index',
  },
  Database: {
    check: 'read the error of its statements, and check its log and its connection limit',
  },
  PoolExhausted: { check: 'find what holds its connections before you enlarge the pool' },
  Network: { check: 'check its node and the NetworkPolicies on the path to it' },
  Code: { check: 'read its logs for errors', command: 'logs' },
  Slow: { check: 'open one of the traces and see where it spends the time' },
  Silent: { check: 'check that it is running and reachable', command: 'describe' },
  Unavailable: { check: 'find out why it has no Ready pod', command: 'describe' },
  Upstream: {
    check: 'check its status and the network path to it, or contact its owner',
    command: 'describe',
  },
  Surge: {
    check: 'find out where its additional requests come from',
    fix: 'add replicas, because it receives more requests than usual',
  },
  Dns: {
    check:
      "check that the name in the evidence exists, that the cluster's DNS pods are Ready, and that no NetworkPolicy blocks port 53",
  },
  Node: {
    check:
      'check its conditions and Events; if it does not recover, drain it, but only if it is a worker and other nodes have room for its pods',
  },
  Zone: { check: "check your provider's status, and that the other zones have room for its pods" },
};

const REFUSED_CALLS_STEP: Step = {
  check:
    'check the address and port that its callers use, its Service, and that its pods accept connections',
};

const FAILING_CALLER_STEP: Step = { check: 'find out what it fails to call, and check that' };

/** Undoing a change helps whatever state the pods are in, so the advice on these faults ignores the pods. */
const CHANGE_FAULT_KINDS: readonly FaultKind[] = ['Rollout', 'Configuration', 'Scaling'];
/** Faults about which the state of a single pod says more than telemetry does. */
const POD_STATE_FAULT_KINDS: readonly FaultKind[] = ['Crash', 'Silent', 'Unavailable', 'Upstream'];
/** More replicas are no remedy while those that exist do not run. */
const CAPACITY_FAULT_KINDS: readonly FaultKind[] = ['Cpu', 'Surge'];

/** A longer message of the scheduler or the kubelet is left out, because the evidence shows it. */
const MAX_POD_MESSAGE = 130;

const crashedContainerOf = ({ facts }: ObservedPod) =>
  facts.containers.find(
    ({ restartCount, lastTermination }) => restartCount > 0 && lastTermination !== null,
  );

/** Returns the step for the pod that `decisivePod` has picked: one with a `trouble`, or else one that has crashed. */
const podStep = (observed: ObservedPod): Step => {
  const { facts, trouble } = observed;
  const pod = `pod/${facts.name}`;
  const detail = trouble && trouble.text.length < MAX_POD_MESSAGE ? trouble.text : trouble?.state;
  const state = `its pod ${facts.name} is ${detail}`;
  if (trouble?.state === 'NodeLost')
    return { check: `${state}; check the node`, command: `describe node/${facts.nodeName}` };
  if (trouble?.state === 'Unschedulable')
    return {
      check: `${state}; add capacity, or change what the pod requests`,
      command: `describe ${pod}`,
    };
  // A pod without a `trouble` was picked for a crash, and one that waits after a crash is in its back-off. In both
  // cases the log of the previous run says why. Any other pod may never have run, so only its Events can.
  const crashed = crashedContainerOf(observed);
  if (trouble === undefined || (trouble.state === 'Waiting' && crashed !== undefined))
    return {
      check: `find out why container ${crashed?.name} terminated`,
      command: `logs --previous ${pod} -c ${crashed?.name}`,
    };
  return { check: `${state}; its Events say why`, command: `describe ${pod}` };
};

const isRunning = ({ facts, trouble }: ObservedPod): boolean =>
  trouble?.state !== 'NodeLost' && facts.containers.some(({ startedAtMs }) => startedAtMs !== null);

/**
 * Picks the pod whose state should be looked at before anything else. Returns `undefined` if the general step for the
 * kind of fault is the better advice.
 */
const decisivePod = (
  { kind, podUid }: Suspect,
  pods: readonly ObservedPod[],
): ObservedPod | undefined => {
  // The pod that the suspect names comes first.
  const troubled = pods
    .filter(({ trouble }) => trouble !== undefined)
    .toSorted((a, b) => Number(b.facts.uid === podUid) - Number(a.facts.uid === podUid));
  const stuck = troubled.filter(({ trouble }) => trouble?.state !== 'Starting');
  // While some pod runs, the fault may lie in that pod, so the state of the others matters only for some kinds.
  if (pods.some(isRunning)) {
    if (CAPACITY_FAULT_KINDS.includes(kind)) return stuck.find((pod) => !isRunning(pod));
    if (!POD_STATE_FAULT_KINDS.includes(kind)) return undefined;
  }
  if (stuck[0]) return stuck[0];
  // Any troubled pod that is left is only starting, which matters only if no other pod serves.
  const hasReadyPod = pods.some(({ facts }) => facts.ready);
  if (!hasReadyPod && troubled[0]) return troubled[0];
  return kind === 'Crash' ? pods.find(crashedContainerOf) : undefined;
};

/**
 * Returns a step that refers to "the statement". That is known to be in the evidence only if a `slowQuery` trigger has
 * quoted it, so without such a symptom the result is `undefined`.
 */
const statementStep = (symptoms: readonly Evidence[]): Step | undefined => {
  const classes = symptoms.map(({ classification }) => classification);
  if (classes.includes('slow-query'))
    return {
      check:
        'check on the database whether the slow statement waits for a lock; if not, look at its query plan (EXPLAIN) for a missing index',
    };
  return classes.includes('n-plus-one')
    ? { check: 'replace the repeated statement with one that fetches all rows at once' }
    : undefined;
};

const flagStep = ({ kind, flag }: Suspect): Step | undefined => {
  if (kind !== 'Configuration' || flag === undefined) return undefined;
  const toPrevious = flag.from === undefined ? '' : ` to ${flag.from}`;
  return {
    check: `review the change of the flag ${flag.key}`,
    fix: `set the flag ${flag.key} back${toPrevious}`,
  };
};

/** Adds a kubectl command for the workload, if it is of a built-in kind. */
const withCommand = (step: Step, verb: string | undefined, workload: WorkloadRef): Step => {
  if (verb === undefined || workload.apiVersion !== 'apps/v1') return step;
  return { ...step, command: `${verb} ${workload.kind.toLowerCase()}/${workload.name}` };
};

/**
 * Picks the most specific step for a suspect. The state of its pods goes before the general step for its kind of
 * fault.
 */
const stepFor = (suspect: Suspect, { podsOf, symptoms }: AdviceFacts): Step => {
  const { kind, party } = suspect;
  const specificStep = kind === 'SlowQuery' ? statementStep(symptoms) : flagStep(suspect);
  const { command: verb, ...step } = specificStep ?? STEPS[kind];
  const { workload } = party;
  if (workload === null) return step;

  // `null` means that the pods are ignored or unknown, which is not the same as an empty list.
  const pods = CHANGE_FAULT_KINDS.includes(kind) ? null : podsOf(workload);
  if (pods?.length === 0)
    return withCommand(
      { check: 'it has no pods; check its replicas and Events' },
      'describe',
      workload,
    );
  const pod = pods && decisivePod(suspect, pods);
  if (pod) return podStep(pod);

  // A full volume shows only as errors of the program, so it is worth a look while the cause is not confirmed.
  const volume = pods?.[0]?.facts.writableVolume;
  if (kind === 'Code' && volume !== undefined) {
    const check = `check that volume ${volume} is not full, and ${step.check}`;
    return withCommand({ check, fix: step.check }, verb, workload);
  }

  const isAboutSuspect = (symptom: Evidence): boolean => subjectKey(symptom) === workload.uid;
  if (kind === 'Silent' && symptoms.filter(isRefusedToCallers).some(isAboutSuspect))
    return withCommand(REFUSED_CALLS_STEP, verb, workload);
  if (kind !== 'Upstream') return withCommand(step, verb, workload);
  // The fault is `Upstream`. A workload that counts the errors itself is running, and passes on those of a callee. If
  // only its callers count them, it may not be reachable at all.
  const reportsErrorsItself = symptoms.some(
    (each) => each.detector === 'ErrorRate' && isAboutSuspect(each) && !isReportedByCallers(each),
  );
  return reportsErrorsItself
    ? withCommand(FAILING_CALLER_STEP, 'logs', workload)
    : withCommand(STEPS.Silent, verb, workload);
};

const secretsOf = ({ party }: Suspect, { podsOf }: AdviceFacts): readonly string[] => {
  const pods = party.workload && podsOf(party.workload);
  return usesOf(pods ?? [])
    .filter(({ kind }) => kind === 'Secret')
    .map(({ name }) => name);
};

/**
 * Suggests a refused login if the errors have no known class, and the suspect shares a Secret with a database. Secrets
 * are not watched, so a rotated or revoked password shows nowhere else.
 */
const loginHint = (first: Suspect, store: Suspect | undefined, facts: AdviceFacts): string => {
  if (first.kind !== 'Code' || store?.kind !== 'Database') return '';
  if (first.signs.some(({ errors }) => errors)) return '';
  const shared = secretsOf(first, facts).find((name) => secretsOf(store, facts).includes(name));
  return shared ? `, such as ${store.party.name} refusing the login from Secret ${shared}` : '';
};

/** True when the API server shows that a suspect cannot serve at all. */
const hasNoReadyPod = ({ party }: Suspect, { podsOf }: AdviceFacts): boolean => {
  const pods = party.workload && podsOf(party.workload);
  return pods?.every(({ facts }) => !facts.ready) ?? false;
};

/**
 * Recommends what to do about a confirmed cause, or what to check first without one.
 * @param suspects the likeliest first
 */
export const adviceFor = (
  suspects: readonly Suspect[],
  isConfirmed: boolean,
  facts: AdviceFacts,
): Advice => {
  const { firstCheck, ofOutage } = facts;
  if (ofOutage !== undefined)
    return { subject: suspects[0]?.party.name, ...ofOutage, ...firstCheck };
  // A suspect without a Ready pod needs attention whether or not it is the root cause.
  const [first, second] = isConfirmed
    ? suspects
    : suspects.toSorted(
        (a, b) => Number(hasNoReadyPod(b, facts)) - Number(hasNoReadyPod(a, facts)),
      );
  if (first === undefined) {
    // `firstCheck` is a sentence that precedes this text, so the text then continues it.
    const start = firstCheck ? 'go on' : 'No suspect is known. Start';
    return {
      ...firstCheck,
      text: `${start} with the evidence, and with the last changes to the workload`,
    };
  }

  const { check, fix = check, command } = stepFor(first, facts);
  const { name, workload } = first.party;
  const order = second === undefined ? name : `${name} (then ${second.party.name})`;
  const { flag, kind } = first;
  const flagHint =
    flag && kind !== 'Configuration'
      ? `check whether the flag ${flag.key} was changed; if not, `
      : '';
  const login = command?.startsWith('logs ') ? loginHint(first, second, facts) : '';
  const step = {
    ...firstCheck,
    command: command && `kubectl ${command} -n ${workload?.namespace}`,
  };
  return isConfirmed
    ? { ...step, subject: name, text: flagHint + fix }
    : { ...step, text: `start with ${order}: ${flagHint}${check}${login}` };
};

/** Words the step for a cause that rests on a lead. The check says most, then the error class, then the kind. */
const stepOnLead = (decision: Decision): string => {
  const { check, fault } = decision;
  const worker = blamedWorker(decision);
  const { errorClass, kind } = fault?.suspects[0] ?? {};
  const consumer = blamedConsumer(decision);
  if (consumer) return stepOnConsumer(consumer);
  if (check === 'Frozen')
    return 'check whether its process is stopped or blocked on its disk, and restart it if that is safe';
  if (check === 'StaleState') return 'restart it, and find out why it does not recover by itself';
  if (check === 'Maintenance')
    return 'check whether a setting or a flag file has put it into maintenance';
  if (errorClass !== undefined) return ERROR_TRAITS[errorClass].nextStep;
  if (worker) return STEPS_ON_WORKER[worker.stall];
  if (kind === 'SlowQuery')
    return 'find the statements that run longest, and look at their query plans';
  if (kind === 'Silent') return ERROR_TRAITS.Timeout.nextStep;
  return kind === 'Unavailable' ? STEPS.Unavailable.check : STEPS.Code.check;
};

/** The server cannot be read, so the command shows the log of its client. */
const adviceOnOutside = ({ client, own }: Leads, subject: string): Advice => {
  const [errorClass] = own?.classes ?? [];
  const text =
    own && errorClass && originOf(own) === 'Server'
      ? ERROR_TRAITS[errorClass].nextStep
      : `check that it is up, that ${client.name} has its right address, and that DNS and NetworkPolicies let the calls through`;
  const { command } = withCommand({ check: text }, 'logs', client);
  return { subject, text, command: command && `kubectl ${command} -n ${client.namespace}` };
};

/** Two checks only guess at the reason, which the output of a probe may state. */
export const adviceOnProbe = ({ check, leads }: Decision): Advice | undefined => {
  if (check !== 'Maintenance' && check !== 'NotKnown') return undefined;
  const { outage, subject } =
    leads?.fault.symptoms
      .filter((each) => subjectKey(each) === leads.client.uid)
      .find((each) => hasQuote(each.outage?.advice.text ?? '')) ?? {};
  return outage && { subject: subject?.workload?.name, ...outage.advice };
};

/** Returns `undefined` unless a log or a probe has decided the cause, or has shown that it is not known. */
export const adviceOnLead = (decision: Decision): Advice | undefined => {
  const { check, fault, leads } = decision;
  const pod = podOfLead(decision);
  const party = fault?.suspects[0].party;
  if (leads && party && check === 'OutsideService') return adviceOnOutside(leads, party.name);
  if (!leads || !party?.workload) return undefined;
  const { kind, name, namespace, apiVersion } = party.workload;
  const logs = (target: string) => `kubectl logs ${target} -n ${namespace}`;
  const command = apiVersion === 'apps/v1' ? logs(`${kind.toLowerCase()}/${name}`) : undefined;
  // The lead has singled out one replica.
  if (pod !== undefined) {
    const pods = livingPods(leads.around, party.workload.uid).map(({ facts }) => facts);
    const out = pods.find((each) => !each.ready && each.name !== pod);
    const isNeeded =
      pods.some((each) => each.name === pod && each.ready) && isStore(leads.around, party.workload);
    const then =
      out && isNeeded
        ? `but do not stop that pod while pod ${out.name} is not Ready`
        : 'and replace that pod unless it has data that you need';
    return {
      subject: name,
      text: `read the log of pod ${pod}, ${then}`,
      command: logs(`pod/${pod}`),
    };
  }
  if (restsOnLead(check)) return { subject: name, text: stepOnLead(decision), command };
  // No lead names a cause. There is still advice if a probe that used to pass now fails in every replica.
  if (check !== 'NotKnown' || !failsSoundProbe(leads)) return undefined;
  const backend = leads.backends[0]?.server.name ?? 'a database or a shared volume';
  return { subject: name, text: `check what its probe depends on, such as ${backend}`, command };
};
