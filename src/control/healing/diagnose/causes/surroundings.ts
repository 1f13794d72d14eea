// SPDX-License-Identifier: Apache-2.0
/** What the checks may look up besides the telemetry, and the helpers that they share. No I/O. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { CluesOf, Investigation } from '../../../../base/domain/diagnosis/clue.ts';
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
  for (const [uid, own] of Map.groupBy(symptoms, subjectKey)) {
    const workload = own[0]?.subject.workload;
    if (workload) investigations.set(uid, cluesOf(workload, Math.min(...own.map(beganAtMs))));
  }
  return investigations;
};

/** The nearest first, each once. */
export const backendsOf = (
  around: Surroundings,
  uid: string,
  counts = (_: Backend) => true,
): readonly Backend[] =>
  around
    .investigationOf(uid)
    .clues.filter(
      (each): each is Backend =>
        each.type === 'Dependency' && each.server !== undefined && each.server.uid !== uid,
    )
    .filter(counts)
    .filter(
      ({ server }, at, all) => at === all.findIndex((each) => each.server.uid === server.uid),
    );

/** The backends that objects link to a workload, at both hops. Anybody may put a host into a log, and a port is a guess. */
export const declaredBackendsOf = (around: Surroundings, uid: string): readonly Backend[] =>
  backendsOf(around, uid, ({ sources }) =>
    sources.some(({ type }) => type !== 'Error' && type !== 'Port'),
  ).filter(
    ({ hop, workload }, _, all) =>
      hop === 1 || all.some(({ server }) => server.uid === workload.uid),
  );

/** The workloads behind a Service that its settings name, and that has been deleted. */
const formerBackendsOf = ({ state, investigationOf }: Surroundings, uid: string) =>
  investigationOf(uid).clues.flatMap((clue) =>
    clue.type === 'Dependency' &&
    clue.state === 'Missing' &&
    clue.sources.some(({ type }) => type === 'Setting')
      ? state
          .workloads(clue.workload.namespace)
          .filter(({ ref }) =>
            state.changes
              .of(ref, 0)
              .some(({ object }) => object.kind === 'Service' && object.name === clue.host),
          )
      : [],
  );

/** Returns whether one workload depends on the other, or both on a third. */
export const areLinked = (around: Surroundings, one: string, other: string): boolean => {
  const reachOf = (uid: string): ReadonlySet<string> => {
    const reached = new Set([uid]);
    for (const each of reached) {
      for (const { server } of declaredBackendsOf(around, each)) reached.add(server.uid);
      for (const { ref } of formerBackendsOf(around, each)) reached.add(ref.uid);
      for (const { workload, name } of around.calleesOf(each)) reached.add(workload?.uid ?? name);
    }
    return reached;
  };
  const ofOne = reachOf(one);
  return [...reachOf(other)].some((uid) => ofOne.has(uid));
};

export const livingPods = ({ state }: Surroundings, uid: string): readonly ObservedPod[] =>
  state.podsOf(uid).filter(({ facts }) => !facts.deleting);

/** Returns whether it keeps files, or is named like a database. */
export const isStore = (around: Surroundings, { uid, name }: WorkloadRef): boolean =>
  livingPods(around, uid).some(
    ({ facts }) =>
      whyStateful(facts) ||
      [name, ...facts.containers.map((each) => each.name)].some((each) => STORE_NAME.test(each)),
  );

const STORE_NAME =
  /(?:^|-)(?:db|database|cache|postgres(?:ql)?|mysql|mariadb|redis|valkey|memcached|mongo(?:db)?)$/;

/** @param text a clause about the workload, without any quote of a log */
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

export const withFirst = (fault: Disturbance, fields: Partial<Suspect>): Disturbance => {
  const [first, ...others] = fault.suspects;
  return { ...fault, suspects: [{ ...first, ...fields }, ...others] };
};

export const onsetOf = ({ disturbance, symptoms }: Fault): UnixMs =>
  disturbance?.onsetMs ?? beganAtMs(symptoms[0]);

/** Makes a backend the cause, and its client the first victim. */
export const movedTo = (
  cause: Suspect,
  client: WorkloadRef,
  fault: Fault,
  doubt: string | null,
): Disturbance => {
  const { name, namespace } = client;
  const own = {
    party: { name, workload: client },
    through: cause.party.name,
    text: `it depends on ${cause.party.name}`,
    namespace,
  };
  const others = (fault.disturbance?.victims ?? []).filter(
    ({ party }) => party.name !== cause.party.name,
  );
  return { onsetMs: onsetOf(fault), suspects: [cause], doubt, victims: [own, ...others] };
};

/** Finds the workload in which a fault shows, unless the telemetry has traced it to another. */
export const clientOf = ({ disturbance, symptoms }: Fault): WorkloadRef | undefined =>
  symptoms.find((each) => disturbance === null || isRootOf(disturbance, subjectKey(each)))?.subject
    .workload ?? undefined;

/** These kinds say how a workload fails, but not why. */
export const isWithoutReason = (kind: FaultKind): boolean =>
  ['Code', 'Slow', 'Silent', 'Crash', 'Unavailable', 'Upstream', 'PoolExhausted'].includes(kind);
