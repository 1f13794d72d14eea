// SPDX-License-Identifier: Apache-2.0
/**
 * Applies what the recent changes suggest, the `Conclusion`, to a ranked fault. A conclusion either names another cause,
 * or adds a doubt to the ranked one. `blameChange` is the check `Change` of the table, and `doubtByChanges` and
 * `overruleRanking` are steps of pass.ts.
 */

import { changeText } from '../../../../base/domain/diagnosis/change.ts';
import type { FaultFacts } from '../../../../base/domain/diagnosis/changes/facts.ts';
import {
  isRefuted,
  isUndone,
  type WeighedChange,
} from '../../../../base/domain/diagnosis/changes/verdict.ts';
import type { Disturbance, Sign, Suspect } from '../../../../base/domain/diagnosis/disturbance.ts';
import { stated } from '../../../../base/domain/evidence/observation.ts';
import { type Conclusion, type Doubt, objectsOf } from './conclusion.ts';
import type { Weighing } from './weighing.ts';

/** The probability of a doubtful cause that the ranking did not put first. */
const UNRANKED_PROBABILITY = 0.5;
/** The evidence says how many seconds before the fault a change came, up to this many. */
const MAX_RECENT_SECONDS = 300;
const DOUBTS: Readonly<Record<Doubt, (objects: string, place?: string) => string>> = {
  OnlyTime: (objects) => `only the time and the kind of failure point to ${objects}`,
  CalleeChanged: (objects, place) =>
    `no traced call of ${place} fails, and only the time suggests that the change to ${objects} altered the responses`,
  OneOfReleases: () =>
    'the fault began with a release, but another rollout has followed, so no healthy pods are left to compare',
  CalleeMayHaveFailed: () => 'the service that it cannot reach may have failed by itself',
  ChangeCompetes: (objects) => `the change to ${objects} could explain it too`,
  LoginRefused: () =>
    'Homeostat does not read Secrets, and the password may as well have changed on the server',
  Reloaded: (objects) =>
    `the pods were restarted for ${objects}, and Homeostat does not read Secrets`,
  Migrated: (job) =>
    `the database rejects statements since Job ${job} ran, which may have changed the schema`,
  ReleaseMigrated: (job) =>
    `Job ${job} may have migrated the data for this release, so the previous version may fail too, and a rollback is not safe`,
  OneCaller: () =>
    'its pods are Ready and only one caller fails, so DNS or the network could explain it too',
  SomeRequests: () =>
    'its pod serves most requests, so the others may be waiting for a lock or for something that it calls',
  OnlyDifferent: () =>
    'its requests only take other steps than before, as they also do once a cache is warm',
};

/** Says when a change came. An old change that has a `loadedMs` became a suspect when a container started with it. */
const timingText = ({ atMs, loadedMs }: WeighedChange['change'], onsetMs: number): string => {
  const seconds = Math.round((onsetMs - atMs) / 1_000);
  if (seconds > MAX_RECENT_SECONDS)
    return loadedMs === undefined
      ? 'before the fault'
      : 'earlier, and its containers first read that just before the fault';
  return seconds > 0 ? `${seconds} s before the fault` : 'as the fault began';
};

const signOf = ({ change, workload }: WeighedChange, { onsetMs }: FaultFacts): Sign => {
  const topic = changeText(change);
  const fact = `${topic} ${timingText(change, onsetMs)}`;
  return {
    ...stated(workload.name, fact, { type: 'Change', topic }),
    namespace: workload.namespace,
    traceIds: [],
  };
};

/**
 * Puts the suspect change first among the signs. The analysis mentions edits without their fields or verdicts, so its
 * signs are dropped for the suspect edit, and for those that are cleared or undone.
 */
const signsOf = (
  { conclusion: { suspect }, weighed, fault }: Weighing,
  signs: readonly Sign[] = [],
): readonly Sign[] => {
  const replaced = weighed.filter((each) => each === suspect || isRefuted(each) || isUndone(each));
  const kept = signs.filter(({ configMap }) =>
    replaced.every(({ change }) => change.kind !== 'ConfigMap' || change.object.name !== configMap),
  );
  return suspect ? [signOf(suspect, fault), ...kept] : kept;
};

/** Builds the suspect for the cause that a conclusion names. `ranked` is the first suspect of the analysis. */
const causeOf = (
  { workload, kind }: NonNullable<Conclusion['cause']>,
  weighing: Weighing,
  ranked: Suspect | undefined,
): Suspect => {
  const { suspect, doubt } = weighing.conclusion;
  // A cause in doubt keeps the probability that the ranking gave it, if it was ranked first there.
  const probabilityInDoubt =
    ranked && ranked.party.workload?.uid === workload.uid
      ? ranked.probability
      : UNRANKED_PROBABILITY;
  return {
    // A deleted workload has no uid, so only its name is kept.
    party: { name: workload.name, workload: workload.uid === undefined ? null : workload },
    podUid: null,
    kind,
    probability: suspect && doubt === undefined ? 1 : probabilityInDoubt,
    isFact: suspect?.verdict === 'Certain',
    signs: signsOf(weighing, ranked?.signs),
  };
};

/** Keeps the victims of the ranking, and links those of its first suspect to the new cause, `causeName`. */
const victimsOf = (
  ranked: Disturbance | null,
  causeName: string,
  { doubt }: Conclusion,
): Disturbance['victims'] => {
  if (ranked === null) return [];
  const [{ party }] = ranked.suspects;
  const victims = ranked.victims.filter((each) => each.party.name !== causeName);
  // The blame moves from the workload that fails to a callee that was changed, so the former becomes the first victim.
  if (doubt === 'CalleeChanged')
    return [
      {
        party,
        through: causeName,
        text: 'the errors begin here',
        namespace: party.workload?.namespace,
      },
      ...victims,
    ];
  return victims.map((each) =>
    each.through === party.name ? { ...each, through: causeName } : each,
  );
};

const doubtText = ({ conclusion, place }: Weighing): string | undefined =>
  conclusion.doubt &&
  DOUBTS[conclusion.doubt](conclusion.migration ?? objectsOf(conclusion), place);

/** Makes the cause that the conclusion names the first suspect. Returns `undefined` if it names none. */
export const blameChange = (
  ranked: Disturbance | null,
  weighing: Weighing,
): Disturbance | undefined => {
  const { conclusion, fault } = weighing;
  if (conclusion.cause === undefined) return undefined;
  const [first, ...others] = ranked?.suspects ?? [];
  const cause = causeOf(conclusion.cause, weighing, first);
  const { name } = cause.party;
  // A suspect change ends the doubt of the ranking. Without one, the cause is no better known than before.
  const rankedDoubt = conclusion.suspect ? null : (ranked?.doubt ?? null);
  const doubt = doubtText(weighing) ?? rankedDoubt;
  const isConfirmed = doubt === null;
  const otherSuspects = isConfirmed ? [] : others.filter(({ party }) => party.name !== name);
  return {
    onsetMs: fault.onsetMs,
    suspects: [cause, ...otherSuspects],
    doubt,
    victims: victimsOf(ranked, name, conclusion),
  };
};

/** Adds the doubt of a conclusion that names no cause of its own, such as a change that could explain the fault too. */
export const doubtByChanges = (
  ranked: Disturbance | null,
  weighing: Weighing | undefined,
): Disturbance | null => {
  if (ranked === null || weighing === undefined || weighing.conclusion.cause) return ranked;
  return { ...ranked, doubt: doubtText(weighing) ?? ranked.doubt };
};

/**
 * Applies a conclusion to the ranking from which the actionable cause comes. Most conclusions change only the reported
 * cause, and leave this ranking as it is. The exception is one with `overrules`, which shows that restarting or rolling
 * back the ranked suspect would be wrong.
 */
export const overruleRanking = (
  ranked: Disturbance | null,
  weighing: Weighing | undefined,
): Disturbance | null => {
  if (!weighing?.conclusion.overrules) return ranked;
  return blameChange(ranked, weighing) ?? doubtByChanges(ranked, weighing);
};
