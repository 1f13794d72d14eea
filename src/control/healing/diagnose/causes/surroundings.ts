// SPDX-License-Identifier: Apache-2.0
/**
 * The helpers that the checks share. Some look up a workload's backends and pods in the `Surroundings`, and the others
 * build or change the suspects of a fault. None does I/O.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { Clue, CluesOf, Investigation } from '../../../../base/domain/diagnosis/clue.ts';
import {
  type Disturbance,
  isRootOf,
  type Suspect,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import type { FaultKind } from '../../../../base/domain/diagnosis/fault.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { stated } from '../../../../base/domain/evidence/observation.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import type { Backend, Fault, Surroundings } from '../model.ts';

export const NO_CLUES: Investigation = { clues: [], checked: [], isPending: false };

/** Collects the clues that are known so far about each workload with a symptom, by the uid of the workload. */
export const investigationsOf = (
  symptoms: readonly Evidence[],
  cluesOf: CluesOf,
): ReadonlyMap<string, Investigation> => {
  const investigations = new Map<string, Investigation>();
  for (const [uid, ownSymptoms] of Map.groupBy(symptoms, subjectKey)) {
    const workload = ownSymptoms[0]?.subject.workload;
    if (workload)
      investigations.set(uid, cluesOf(workload, Math.min(...ownSymptoms.map(beganAtMs))));
  }
  return investigations;
};

/** Returns the backends that a workload may call, without duplicates, the nearest first. */
export const backendsOf = (
  around: Surroundings,
  uid: string,
  isWanted = (_: Backend) => true,
): readonly Backend[] => {
  const isBackend = (clue: Clue): clue is Backend =>
    clue.type === 'Dependency' && clue.server !== undefined && clue.server.uid !== uid;
  const links = around.investigationOf(uid).clues.filter(isBackend).filter(isWanted);
  return links.filter(
    ({ server }, index) => index === links.findIndex((link) => link.server.uid === server.uid),
  );
};

/**
 * Returns only the backends that Kubernetes objects link to a workload, directly or through another such backend. A
 * host in a log is not trusted, and a matching port is a guess.
 */
export const declaredBackendsOf = (around: Surroundings, uid: string): readonly Backend[] => {
  const declared = backendsOf(around, uid, ({ sources }) =>
    sources.some(({ type }) => type !== 'Error' && type !== 'Port'),
  );
  return declared.filter(
    ({ hop, workload: caller }) =>
      hop === 1 || declared.some(({ server }) => server.uid === caller.uid),
  );
};

/** Returns the workloads that were behind a deleted Service which the settings of a workload still name. */
const backendsOfDeletedServices = ({ state, investigationOf }: Surroundings, uid: string) => {
  const hadService = (workload: WorkloadRef, name: string): boolean =>
    state.changes
      .of(workload, 0)
      .some(({ object }) => object.kind === 'Service' && object.name === name);
  return investigationOf(uid)
    .clues.filter((clue) => clue.type === 'Dependency')
    .filter(
      (clue) => clue.state === 'Missing' && clue.sources.some(({ type }) => type === 'Setting'),
    )
    .flatMap(({ workload, host }) =>
      state.workloads(workload.namespace).filter(({ ref }) => hadService(ref, host)),
    );
};

/** Returns whether one workload depends on the other, or both on a third, directly or through others. */
export const areLinked = (around: Surroundings, one: string, other: string): boolean => {
  const reachOf = (uid: string): ReadonlySet<string> => {
    const reached = new Set([uid]);
    // The loop also visits the uids that it adds. A callee that is no workload is added by its name.
    for (const each of reached) {
      for (const { server } of declaredBackendsOf(around, each)) reached.add(server.uid);
      for (const { ref } of backendsOfDeletedServices(around, each)) reached.add(ref.uid);
      for (const { workload, name } of around.calleesOf(each)) reached.add(workload?.uid ?? name);
    }
    return reached;
  };
  const reachedByOne = reachOf(one);
  return [...reachOf(other)].some((uid) => reachedByOne.has(uid));
};

export const livingPods = ({ state }: Surroundings, uid: string): readonly ObservedPod[] =>
  state.podsOf(uid).filter(({ facts }) => !facts.deleting);

/**
 * Matches a name that is one of these words, or ends with one after a hyphen: `redis`, `orders-db`, but not `db-proxy`.
 */
const STORE_NAME =
  /(?:^|-)(?:db|database|cache|postgres(?:ql)?|mysql|mariadb|redis|valkey|memcached|mongo(?:db)?)$/;

/** Returns whether a workload is a *store*: its pods keep files, or it is named like a database or a cache. */
export const isStore = (around: Surroundings, { uid, name }: WorkloadRef): boolean =>
  livingPods(around, uid).some(({ facts }) => {
    if (whyStateful(facts)) return true;
    const names = [name, ...facts.containers.map((container) => container.name)];
    return names.some((each) => STORE_NAME.test(each));
  });

/**
 * Builds a suspect with one sign.
 * @param text a clause about the workload, without any quote of a log
 */
export const suspectAt = (
  workload: WorkloadRef,
  kind: FaultKind,
  probability: number,
  text: string,
): Suspect => ({
  party: { name: workload.name, workload },
  podUid: null,
  kind,
  probability,
  signs: [
    {
      ...stated(workload.name, text, { topic: `check ${kind}` }),
      namespace: workload.namespace,
      traceIds: [],
    },
  ],
});

/** Changes some fields of a fault's first suspect. */
export const withFirst = (fault: Disturbance, fields: Partial<Suspect>): Disturbance => {
  const [first, ...others] = fault.suspects;
  return { ...fault, suspects: [{ ...first, ...fields }, ...others] };
};

export const onsetOf = ({ disturbance, symptoms }: Fault): UnixMs =>
  disturbance?.onsetMs ?? beganAtMs(symptoms[0]);

/** Makes a backend the cause, and its client the first victim. */
export const blameBackend = (
  cause: Suspect,
  client: WorkloadRef,
  fault: Fault,
  doubt: string | null,
): Disturbance => {
  const { name, namespace } = client;
  const clientAsVictim = {
    party: { name, workload: client },
    through: cause.party.name,
    text: `it depends on ${cause.party.name}`,
    namespace,
  };
  const others = (fault.disturbance?.victims ?? []).filter(
    ({ party }) => party.name !== cause.party.name,
  );
  return {
    onsetMs: onsetOf(fault),
    suspects: [cause],
    doubt,
    victims: [clientAsVictim, ...others],
  };
};

/** Finds the workload in which a fault shows, unless the telemetry has traced it to another. */
export const clientOf = ({ disturbance, symptoms }: Fault): WorkloadRef | undefined => {
  const symptom = symptoms.find(
    (each) => disturbance === null || isRootOf(disturbance, subjectKey(each)),
  );
  return symptom?.subject.workload ?? undefined;
};

/** These kinds say how a workload fails, but not why. */
export const isWithoutReason = (kind: FaultKind): boolean =>
  ['Code', 'Slow', 'Silent', 'Crash', 'Unavailable', 'Upstream', 'PoolExhausted'].includes(kind);
