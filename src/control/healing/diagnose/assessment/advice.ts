// SPDX-License-Identifier: Apache-2.0
/** What a user should do about a diagnosis, given what the API server says of the suspect's pods. Pure. */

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
import { usesOf } from '../../../../kubernetes/objects/configuration.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { failsSoundProbe, podOfLead } from '../causes/leads.ts';
import type { Decision } from '../model.ts';

/** What is known besides the diagnosis. */
export interface AdviceFacts {
  /** The pods of a workload; `null`: unknown, or in a namespace that the reader may not see. */
  readonly podsOf: (workload: WorkloadRef) => readonly ObservedPod[] | null;
  /** The symptoms that the reader may see. */
  readonly symptoms: readonly Evidence[];
  /** What to do about the reason that Kubernetes gives, if that comes first. */
  readonly ofOutage?: Advice | undefined;
  /** A sentence about what to check before. */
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

const REFUSED: Step = {
  check:
    'check the address and port that its callers use, its Service, and that its pods accept connections',
};

const CALLER: Step = { check: 'find out what it fails to call, and check that' };

/** Undoing a change helps, whatever it has done to the pods. */
const CHANGES: readonly FaultKind[] = ['Rollout', 'Configuration', 'Scaling'];
/** Faults about which the state of a single pod says more than telemetry does. */
const POD_STATE_FAULT_KINDS: readonly FaultKind[] = ['Crash', 'Silent', 'Unavailable', 'Upstream'];
/** More replicas are no remedy while those that exist do not run. */
const CAPACITY_FAULT_KINDS: readonly FaultKind[] = ['Cpu', 'Surge'];

const podStep = ({ facts, trouble }: ObservedPod): Step => {
  const pod = `pod/${facts.name}`;
  // A long message of the scheduler or kubelet is left out: the evidence has it.
  const state = `its pod ${facts.name} is ${trouble && trouble.text.length < 130 ? trouble.text : trouble?.state}`;
  if (trouble?.state === 'NodeLost')
    return { check: `${state}; check the node`, command: `describe node/${facts.nodeName}` };
  if (trouble?.state === 'Unschedulable')
    return {
      check: `${state}; add capacity, or change what the pod requests`,
      command: `describe ${pod}`,
    };
  // Only a container that has run has logs.
  const crashed = facts.containers.find(
    ({ restartCount, lastTermination }) => restartCount > 0 && lastTermination !== null,
  );
  if (trouble === undefined || (trouble.state === 'Waiting' && crashed !== undefined))
    return {
      check: `find out why container ${crashed?.name} terminated`,
      command: `logs --previous ${pod} -c ${crashed?.name}`,
    };
  return { check: `${state}; its Events say why`, command: `describe ${pod}` };
};

const isRunning = ({ facts, trouble }: ObservedPod): boolean =>
  trouble?.state !== 'NodeLost' && facts.containers.some(({ startedAtMs }) => startedAtMs !== null);

/** Picks the pod whose state should be looked at before anything else. */
const decisivePod = (
  { kind, podUid }: Suspect,
  pods: readonly ObservedPod[],
): ObservedPod | undefined => {
  const troubled = pods
    .filter(({ trouble }) => trouble !== undefined)
    .toSorted((a, b) => Number(b.facts.uid === podUid) - Number(a.facts.uid === podUid));
  const stuck = troubled.filter(({ trouble }) => trouble?.state !== 'Starting');
  if (CAPACITY_FAULT_KINDS.includes(kind) && pods.some(isRunning))
    return stuck.find((each) => !isRunning(each));
  if (!POD_STATE_FAULT_KINDS.includes(kind) && pods.some(isRunning)) return undefined;
  const restarted = pods.find(({ facts }) =>
    facts.containers.some((each) => each.restartCount > 0 && each.lastTermination !== null),
  );
  const starting = pods.some(({ facts }) => facts.ready) ? undefined : troubled[0];
  return stuck[0] ?? starting ?? (kind === 'Crash' ? restarted : undefined);
};

/** A statement is known to be among the evidence only if a `slowQuery` trigger has quoted it. */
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

const flagStep = ({ kind, flag }: Suspect): Step | undefined =>
  kind === 'Configuration' && flag !== undefined
    ? {
        check: `review the change of the flag ${flag.key}`,
        fix: `set the flag ${flag.key} back${flag.from === undefined ? '' : ` to ${flag.from}`}`,
      }
    : undefined;

const stepFor = (suspect: Suspect, { podsOf, symptoms }: AdviceFacts): Step => {
  const { kind, party } = suspect;
  const { command, ...step } =
    (kind === 'SlowQuery' ? statementStep(symptoms) : flagStep(suspect)) ?? STEPS[kind];
  const { workload } = party;
  if (workload === null) return step;
  const withVerb = (text: Step, verb: string | undefined): Step =>
    verb === undefined || workload.apiVersion !== 'apps/v1'
      ? text
      : { ...text, command: `${verb} ${workload.kind.toLowerCase()}/${workload.name}` };
  const pods = CHANGES.includes(kind) ? null : podsOf(workload);
  if (pods?.length === 0)
    return withVerb({ check: 'it has no pods; check its replicas and Events' }, 'describe');
  const pod = pods && decisivePod(suspect, pods);
  if (pod) return podStep(pod);
  const volume = pods?.[0]?.facts.writableVolume;
  if (kind === 'Code' && volume !== undefined)
    return withVerb(
      { check: `check that volume ${volume} is not full, and ${step.check}`, fix: step.check },
      command,
    );
  const isRefused = symptoms.some(
    (each) => isRefusedToCallers(each) && subjectKey(each) === workload.uid,
  );
  if (kind === 'Silent' && isRefused) return withVerb(REFUSED, command);
  const isCaller = symptoms.some(
    (each) =>
      each.detector === 'ErrorRate' &&
      subjectKey(each) === workload.uid &&
      !isReportedByCallers(each),
  );
  if (kind === 'Upstream' && isCaller) return withVerb(CALLER, 'logs');
  return withVerb(kind === 'Upstream' ? STEPS.Silent : step, command);
};

const secretsOf = ({ party: { workload } }: Suspect, { podsOf }: AdviceFacts): readonly string[] =>
  usesOf((workload && podsOf(workload)) ?? []).flatMap(({ kind, name }) =>
    kind === 'Secret' ? name : [],
  );

/** A rotated or revoked password changes nothing that is watched, and a count of errors does not say what they are. */
const loginHint = (first: Suspect, store: Suspect | undefined, facts: AdviceFacts): string => {
  if (
    first.kind !== 'Code' ||
    store?.kind !== 'Database' ||
    first.signs.some(({ errors }) => errors)
  )
    return '';
  const shared = secretsOf(first, facts).find((name) => secretsOf(store, facts).includes(name));
  return shared ? `, such as ${store.party.name} refusing the login from Secret ${shared}` : '';
};

/** True when the API server shows that a suspect cannot serve at all. */
const isDown = ({ party: { workload } }: Suspect, { podsOf }: AdviceFacts): boolean =>
  (workload && podsOf(workload))?.every(({ facts }) => !facts.ready) ?? false;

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
    : suspects.toSorted((a, b) => Number(isDown(b, facts)) - Number(isDown(a, facts)));
  if (first === undefined) {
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
  const hint =
    flag && kind !== 'Configuration'
      ? `check whether the flag ${flag.key} was changed; if not, `
      : '';
  const login = command?.startsWith('logs ') ? loginHint(first, second, facts) : '';
  const step = {
    ...firstCheck,
    command: command && `kubectl ${command} -n ${workload?.namespace}`,
  };
  return isConfirmed
    ? { ...step, subject: name, text: hint + fix }
    : { ...step, text: `start with ${order}: ${hint}${check}${login}` };
};

const stepOnLead = ({ check, fault }: Decision): string => {
  const { errorClass, kind } = fault?.suspects[0] ?? {};
  if (check === 'Frozen')
    return 'check whether its process is stopped or blocked on its disk, and restart it if that is safe';
  if (check === 'Maintenance')
    return 'check whether a setting or a flag file has put it into maintenance';
  if (errorClass !== undefined) return ERROR_TRAITS[errorClass].nextStep;
  if (kind === 'SlowQuery')
    return 'find the statements that run longest, and look at their query plans';
  return kind === 'Silent'
    ? ERROR_TRAITS.Timeout.nextStep
    : STEPS[kind === 'Unavailable' ? kind : 'Code'].check;
};

/** Returns `undefined` unless a log or a probe has decided the cause, or has shown that it is not known. */
export const adviceOnLead = (decision: Decision): Advice | undefined => {
  const [{ check, fault, leads }, pod] = [decision, podOfLead(decision)];
  const party = fault?.suspects[0].party;
  if (!leads || !party?.workload) return undefined;
  const { kind, name, namespace, apiVersion } = party.workload;
  const logs = (target: string) => `kubectl logs ${target} -n ${namespace}`;
  const command = apiVersion === 'apps/v1' ? logs(`${kind.toLowerCase()}/${name}`) : undefined;
  if (pod !== undefined) {
    return {
      subject: name,
      text: `read the log of pod ${pod}, and replace that pod unless it has data that you need`,
      command: logs(`pod/${pod}`),
    };
  }
  if (restsOnLead(check)) return { subject: name, text: stepOnLead(decision), command };
  if (check !== 'NotKnown' || !failsSoundProbe(leads)) return undefined;
  const backend = leads.backends[0]?.server.name ?? 'a database or a shared volume';
  return { subject: name, text: `check what its probe depends on, such as ${backend}`, command };
};
