// SPDX-License-Identifier: Apache-2.0
/** Reads what every action needs: the target, its workload and pods, the policies, the records and the diagnosis. */

import type { HealingAction } from '../../../../api/healing-action.ts';
import type { HealingPolicy } from '../../../../api/healing-policy.ts';
import { rivalPolicies } from '../../../../api/policy-target.ts';
import { isUndo, restoresObjects, runsJob } from '../../../../base/domain/actions/action-traits.ts';
import { type Fact, known, unknown } from '../../../../base/domain/actions/fact.ts';
import type { Plan, RivalPolicy, WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { isOnlyWatched } from '../../../../base/domain/cluster/workload-kinds.ts';
import { isBatch } from '../../../../base/domain/cluster/workloads/batch.ts';
import type { Cause } from '../../../../base/domain/diagnosis/cause.ts';
import { blockingWorkloads, isLasting } from '../../../../base/domain/evidence/deadlock.ts';
import type { Livelock } from '../../../../base/domain/evidence/livelock.ts';
import { parseHealingPolicy } from '../../../../kubernetes/objects/parse-kinds.ts';
import { observedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import {
  clusterPolicyAmong,
  POLICIES,
  readNamespace,
  readOperatorAnnotations,
  readPolicy,
} from '../../../change/controls.ts';
import { gatherClusterPolicies } from '../../../gather/cluster-policies.ts';
import { gatherInvariantInputs } from '../../../gather/invariants.ts';
import { listParser } from '../../../gather/list-parser.ts';
import { type OwnedFacts, population } from '../../../gather/population.ts';
import { bothFacts, mapFact, readAround, readObject, sharingReads } from '../../../gather/reads.ts';
import { gatherRecords } from '../../../gather/records.ts';
import {
  readBatchWorkload,
  readInferredWorkload,
  readPods,
  readSelected,
  readTemplatePod,
  readWorkload,
  walkOwners,
} from '../../../gather/workloads.ts';
import type { GatheredFacts } from '../../../safety/gathered-facts.ts';
import { causeFor } from '../../diagnose/causes/ranking.ts';
import type { ExecutionOptions, ExecutionPorts } from '../executor-ports.ts';
import type { GatherRequest } from './action-facts.ts';
import { gatherCorroboration } from './corroboration.ts';
import { gatherSurroundings } from './surroundings.ts';

/**
 * Reads the target pod, and follows its owners up to its workload. Without a pod, it reads the plan's workload. The
 * action that runs a Job also applies to workloads that no other action does, and these have readers of their own.
 */
const gatherTarget = async (
  ports: ExecutionPorts,
  plan: Plan,
): Promise<Pick<GatheredFacts, 'target' | 'workload'> & { readonly rawTarget?: unknown }> => {
  if (runsJob(plan.step.action) && isBatch(plan.target.workload))
    return readBatchWorkload(ports, plan.target.workload);
  const { namespace, name } = plan.target.pod;
  const place = { group: '', version: 'v1', resource: 'pods', namespace, name };
  // A workload without pods is its own target, so there is no pod to read.
  const isWorkloadItself = plan.target.pod.uid === plan.target.workload.uid;
  const raw = isWorkloadItself
    ? known(null, ports.clock.wallMs(), 'the plan')
    : await readObject(ports, place);
  if (raw.kind === 'unknown') {
    return { target: raw, workload: unknown(`the owner of ${namespace}/${name}: ${raw.missing}`) };
  }
  if (raw.value === null) {
    const workload = await readWorkload(ports, plan.target.workload);
    if (!restoresObjects(plan.step.action)) return { target: { ...raw, value: null }, workload };
    // A revert is about no pod in particular, and its request must outlast a rollout. So any pod of the workload will
    // do, and if it has none, the pod that its template would create.
    const owned = await gatherOwned(ports, plan, workload);
    if (owned.kind === 'known' && owned.value.length === 0)
      return { target: await readTemplatePod(ports, plan.target.workload), workload };
    return { target: mapFact(owned, ([first]) => first?.facts ?? null), workload };
  }
  const pod = observedPod(raw.value);
  if (pod === null) {
    const target = unknown(`${raw.source}: the object has no identity`);
    return { target, workload: target };
  }
  if (runsJob(plan.step.action) && isOnlyWatched(plan.target.workload)) {
    const workload = await readInferredWorkload(ports, plan.target.workload);
    return { target: { ...raw, value: pod.facts }, workload, rawTarget: raw.value };
  }
  // If the workload of a revert has no pods, the target is a caller's pod, whose owner is another workload.
  const workload = await (restoresObjects(plan.step.action)
    ? readWorkload(ports, plan.target.workload)
    : walkOwners(ports, pod));
  return { target: { ...raw, value: pod.facts }, workload, rawTarget: raw.value };
};

/** Reads the pods that belong to the plan's workload. */
const gatherOwned = async (
  ports: ExecutionPorts,
  plan: Plan,
  workload: Fact<WorkloadFacts | null>,
): Promise<Fact<readonly OwnedFacts[]>> => {
  if (workload.kind === 'unknown') return workload;
  const { namespace, uid } = plan.target.workload;
  const pods = await readPods(ports, namespace, workload.value?.podLabels);
  return mapFact(pods, ({ pods: all }) => all.filter(({ workloadUid }) => workloadUid === uid));
};

/**
 * Reads the pods of all workloads that the policy selects. The pods of other workloads may come from a cache that is
 * known to be only seconds old, because listing a namespace of ten thousand pods takes longer than that.
 */
const gatherSelected = async (
  ports: ExecutionPorts,
  { namespace, uid }: Pick<WorkloadRef, 'namespace' | 'uid'>,
  reads: {
    readonly selected: readonly WorkloadFacts[];
    readonly owned: Fact<readonly OwnedFacts[]>;
  },
): Promise<Fact<readonly OwnedFacts[]>> => {
  const { selected, owned } = reads;
  const others = selected.map(({ ref }) => ref.uid).filter((each) => each !== uid);
  if (others.length === 0 || owned.kind === 'unknown') return owned;
  const neighbours = (await ports.neighbours?.(namespace)) ?? null;
  if (neighbours === null) return mapFact(await readPods(ports, namespace), ({ pods }) => pods);
  const cachedPods = others.flatMap((workloadUid) =>
    neighbours.podsOf(workloadUid).map((pod) => ({ ...pod, workloadUid })),
  );
  const cached = known(cachedPods, neighbours.observedAtMs, `watch pods in ${namespace}`);
  return bothFacts(owned, cached, (targetPods, otherPods) => [...targetPods, ...otherPods]);
};

/**
 * Returns whether the plan is expected to fix a workload, which then does not count towards a storm (so many pods down
 * that healing pauses). A bad release or a deadlock takes down its callers too, and waiting would not end that.
 */
const isFixedByPlan = (
  { failingIn }: ExecutionPorts,
  { step, target, diagnosis, trial, rule, incident, together = [] }: Plan,
  cause: GatheredFacts['cause'],
  { ref }: WorkloadFacts,
): boolean => {
  const { deadlock } = diagnosis.evidence;
  if (isLasting(deadlock))
    return [...blockingWorkloads(deadlock), ...deadlock.witnesses].includes(ref.uid);
  // A trial, or a rule that undoes nothing, fixes only its target. Of the rest, only an undo fixes any workload.
  if (trial !== undefined || (rule && !isUndo(step.action))) return ref.uid === target.workload.uid;
  if (!isUndo(step.action) || cause.kind === 'unknown') return false;
  const victims = cause.value?.victimUids ?? [];
  // Without traces, the clients of a changed backend are not among the victims. So a revert takes them from the
  // Incident.
  const clients = [
    diagnosis.evidence.subject.workload?.uid,
    ...(failingIn?.(ref.namespace, incident) ?? []),
  ];
  if (restoresObjects(step.action) && clients.includes(ref.uid)) return true;
  const isTarget = [{ target }, ...together].some((each) => each.target.workload.uid === ref.uid);
  return isTarget || victims.includes(ref.uid);
};

/** Counts the replicas of the workloads that the policy selects, except those that the plan is expected to fix. */
const gatherPopulation = async (
  ports: ExecutionPorts,
  plan: Plan,
  reads: {
    readonly selected: Fact<readonly WorkloadFacts[]>;
    readonly cause: GatheredFacts['cause'];
    readonly records: Fact<readonly HealingAction[]>;
    readonly owned: Fact<readonly OwnedFacts[]>;
  },
): Promise<GatheredFacts['population']> => {
  const { selected, records, owned } = reads;
  if (selected.kind === 'unknown') return selected;
  const pods = await gatherSelected(ports, plan.target.workload, {
    selected: selected.value,
    owned,
  });
  const inScope = bothFacts(selected, records, (workloads, actions) => ({ workloads, actions }));
  return bothFacts(pods, inScope, (allPods, { workloads, actions }) =>
    population(
      workloads.filter((workload) => !isFixedByPlan(ports, plan, reads.cause, workload)),
      allPods,
      actions,
      ports.clock.wallMs(),
    ),
  );
};

const parsePolicies = listParser(parseHealingPolicy);

/** Lists the policies of the namespace, except invalid ones, which never act. */
const gatherPolicies = async (
  ports: ExecutionPorts,
  namespace: string,
): Promise<Fact<readonly HealingPolicy[]>> =>
  mapFact(await readAround(ports, { ...POLICIES, namespace }), (items) =>
    parsePolicies(ports, items).filter((policy) => policy !== null),
  );

/** Lists other policies that target the workload and may act on it. */
const gatherConflictingPolicies = async (
  policiesRead: Promise<Fact<readonly HealingPolicy[]>>,
  plan: Plan,
  workload: Fact<WorkloadFacts | null>,
): Promise<Fact<readonly RivalPolicy[]>> =>
  bothFacts(await policiesRead, workload, (policies, facts) => {
    const rivals = rivalPolicies(policies, plan.policyUid, facts === null ? [] : [facts]);
    return rivals.map(({ metadata: { name, uid }, spec: { priority } }) => ({
      name,
      uid,
      priority,
    }));
  });

/**
 * Starts to read the plan's workload and its pods, and returns ports that reuse those replies. The walk up the owners
 * of the pod nearly always ends there, so this halves the round trips. The walk still decides which replies are used.
 */
const startOwnerReads = (ports: ExecutionPorts, plan: Plan): ExecutionPorts => {
  const shared = sharingReads(ports);
  const read = async (): Promise<void> => {
    const workload = await readWorkload(shared, plan.target.workload);
    if (workload.kind === 'known' && workload.value !== null)
      await gatherOwned(shared, plan, workload);
  };
  // Nothing waits for this read. A failure shows when the real read asks for the same reply.
  read().catch(() => undefined);
  return shared;
};

/** Diagnoses the plan's problem again, on the newest telemetry. */
const gatherCause = async (
  { analysis, clock, causeOf = causeFor }: Pick<ExecutionPorts, 'analysis' | 'clock' | 'causeOf'>,
  plan: Plan,
): Promise<Fact<Cause | null>> => {
  const nowMs = clock.wallMs();
  try {
    const ranking = await analysis.query({ kind: 'disturbances', nowMs });
    return known(causeOf(ranking, plan), nowMs, 'the diagnosis');
  } catch (error) {
    return unknown(`the diagnosis: ${error instanceof Error ? error.message : 'lost'}`);
  }
};

/** Finds the livelocks of the plan's workload, whichever policy's trigger sees them. */
const gatherLivelocks = async (
  { analysis, clock }: Pick<ExecutionPorts, 'analysis' | 'clock'>,
  { target: { workload } }: Plan,
): Promise<Fact<readonly Livelock[]>> => {
  try {
    const { livelocks } = await analysis.query({
      kind: 'livelocks',
      namespace: workload.namespace,
    });
    const inWorkload = livelocks.filter(({ workloadUid }) => workloadUid === workload.uid);
    return known(inWorkload, clock.wallMs(), 'the analysis');
  } catch (error) {
    return unknown(`the livelocks: ${error instanceof Error ? error.message : 'lost'}`);
  }
};

/** The guards of a rule also need to know in which other workloads its trigger fires. */
const gatherTrigger = (
  { evidenceOf, clock }: ExecutionPorts,
  { rule, diagnosis }: Plan,
): Pick<GatheredFacts, 'triggerEvidence'> => {
  if (!rule || !evidenceOf) return {};
  const evidence = evidenceOf(diagnosis.evidence.trigger);
  return { triggerEvidence: known(evidence, clock.wallMs(), 'the triggers') };
};

/** Reads what every action needs. Each `…Read` is a promise that starts as soon as the reads it needs are done. */
export const readAll = async (
  { plan, isPreliminary }: GatherRequest,
  ports: ExecutionPorts,
  options: ExecutionOptions,
) => {
  const causeRead = gatherCause(ports, plan);
  const shared = startOwnerReads(ports, plan);
  const { namespace } = plan.target.pod;
  const namespaceRead = readNamespace(ports, namespace);
  // Namespaced and cluster policies never compete: the namespaced ones take precedence.
  const { ofCluster = false, policyName } = plan.diagnosis.evidence.trigger;
  const identity = { namespace, name: policyName, uid: plan.policyUid };
  const policiesRead = ofCluster
    ? gatherClusterPolicies(ports, namespaceRead, options.operatorNamespace)
    : gatherPolicies(ports, namespace);
  const policyRead = ofCluster
    ? policiesRead.then((policies) => clusterPolicyAmong(policies, identity))
    : readPolicy(ports, identity);
  const selectedRead = policyRead.then((fact) =>
    fact.kind === 'unknown' ? fact : readSelected(shared, fact.value),
  );
  const targetRead = gatherTarget(shared, plan);
  const recordsRead = gatherRecords(ports, namespace, isPreliminary ? 'readRecent' : 'readLive');
  const ownedRead = targetRead.then(({ workload }) => gatherOwned(shared, plan, workload));
  const [
    policy,
    namespaceFacts,
    { target, workload, rawTarget },
    owned,
    replicaCounts,
    records,
    rivals,
    surroundings,
    invariantInputs,
    operatorAnnotations,
  ] = await Promise.all([
    policyRead,
    namespaceRead,
    targetRead,
    ownedRead,
    Promise.all([selectedRead, recordsRead, ownedRead, causeRead]).then(
      ([selected, recordsFact, ownedFact, cause]) =>
        gatherPopulation(ports, plan, {
          cause,
          selected,
          records: recordsFact,
          owned: ownedFact,
        }),
    ),
    recordsRead,
    targetRead.then((read) => gatherConflictingPolicies(policiesRead, plan, read.workload)),
    targetRead.then((read) =>
      read.target.kind === 'known' && read.target.value !== null
        ? gatherSurroundings(ports, read.target.value)
        : unknown('the objects that select the pod: the pod was not found'),
    ),
    gatherInvariantInputs(ports, namespace, {
      podUid: plan.target.pod.uid,
      workload: targetRead.then((read) => read.workload),
      owned: ownedRead,
    }),
    readOperatorAnnotations(ports, options.operatorNamespace),
  ]);
  const peers = mapFact(owned, (all) => all.map(({ facts }) => facts));
  return {
    policy,
    target,
    rawTarget,
    workload,
    peers,
    records,
    surroundings,
    namespace: namespaceFacts,
    population: replicaCounts,
    rivals,
    invariantInputs,
    operatorAnnotations,
    corroboration: await gatherCorroboration(plan, peers, ports),
    cause: await causeRead,
    livelocks: await gatherLivelocks(ports, plan),
    ...gatherTrigger(ports, plan),
  };
};
