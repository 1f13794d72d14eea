// SPDX-License-Identifier: Apache-2.0
/** Describes a candidate: its kind of fault, its pod, and the evidence. */
import type { Sign, Suspect } from '../../base/domain/diagnosis/disturbance.ts';
import type { Party } from '../../base/domain/diagnosis/fault.ts';
import { stated } from '../../base/domain/evidence/observation.ts';
import type { ServiceInGraph } from './affected-service.ts';
import type { Candidate } from './candidates.ts';
import { describeChanges } from './change-signs.ts';
import {
  FAMILIES,
  type Family,
  type Finding,
  impactOf,
  isAfter,
  isCause,
  isConclusive,
  isEstablished,
  isSymptom,
  type Nature,
  natureOf,
  SIGNIFICANT_PART,
  strengthOf,
  TIMEOUT_MS,
} from './finding.ts';
import { kindOf } from './kind.ts';
import { changesBehind, GOOD_START, isAccumulating } from './pod-contrast.ts';
import { releaseEvidence } from './release/evidence.ts';
import { isClear, type Rise } from './rises.ts';

const MAX_SIGNS = 4;
/** What the API server reports. */
const POD_STATE_FAMILIES: readonly Family[] = ['unavailable', 'crash', 'unready'];
/** Symptoms that merely restate evidence of the given nature. */
const RESTATES: Partial<Record<Family, Nature>> = {
  failing: 'failure',
  failedCalls: 'failure',
  slow: 'delay',
};

/** One finding of each family, the clearest first. One from traces names the route, which a trigger's does not. */
export const clearest = (findings: readonly Finding[]): readonly Finding[] => {
  const detail = ({ isFiring, isCounted }: Finding): number => Number(!isFiring && !isCounted);
  const sorted = findings.toSorted(
    (a, b) =>
      Number(isEstablished(b)) - Number(isEstablished(a)) ||
      detail(b) - detail(a) ||
      strengthOf(b) - strengthOf(a) ||
      impactOf(b) - impactOf(a),
  );
  return [...Map.groupBy(sorted, ({ family }) => family).values()].flatMap((same) =>
    same.slice(0, 1),
  );
};

/** The pod with 90 % of the observations, if any. Callers' findings name their own pods, except for transit time. */
const onlyPod = (findings: readonly Finding[]): string | null => {
  const pods = findings.flatMap(({ podUids, call, at, family }) =>
    call?.callee === at && family !== 'network' ? [] : podUids,
  );
  const [found] =
    [...Map.groupBy(pods, (uid) => uid)].find(([, { length }]) => length >= 0.9 * pods.length) ??
    [];
  return found ?? null;
};

/** What a bad node does to the pods on it. */
const BAD_NODE_FAMILIES: readonly Family[] = ['ownErrors', 'selfTime', 'network', 'unready'];
const MAX_OBSERVATIONS = 64;

/** A finding that a callee explains is not the node's doing. */
const faultyPods = ({ leading, left }: Candidate): Suspect['pods'] => {
  const found = leading.filter(
    (each) =>
      isEstablished(each) &&
      each.podUids.length > 0 &&
      (BAD_NODE_FAMILIES.includes(each.family)
        ? (left.get(each) ?? 0) >= SIGNIFICANT_PART
        : each.isCounted && each.call === undefined),
  );
  if (found.length === 0) return undefined;
  return {
    uids: found.flatMap(({ podUids }) => podUids.slice(-MAX_OBSERVATIONS / found.length)),
    sinceMs: Math.min(...found.map(({ onsetMs }) => onsetMs)),
    isOwn: found.some(({ isCounted }) => !isCounted),
  };
};

const signOf = ({
  family,
  at,
  text,
  namespace,
  traceIds,
  errors,
  hosts,
  wording,
}: Sign & Pick<Finding, 'at' | 'family' | 'wording'>): Sign => ({
  ...stated(at.name, text, { topic: family, ...wording }),
  ...(namespace !== undefined && { namespace }),
  ...(errors && { errors }),
  ...(errors && family === 'logs' && { isLogged: true }),
  ...(hosts && { hosts }),
  traceIds,
});

/** Strips the fields that are internal to the analysis. */
export const plain = ({ name, workload, namespace, standsFor }: Party): Party => ({
  name,
  workload,
  ...(namespace !== undefined && { namespace }),
  ...(standsFor && { standsFor }),
});

/** A release remains a suspect even if the fault is attributed to a configuration change or a surge. */
const suspectedRelease = (
  { party, leading, situation }: ServiceInGraph,
  { kind, surge }: ReturnType<typeof kindOf>,
): Suspect['release'] => {
  const facts = situation.releases?.get(party);
  const isBehind =
    (kind === 'Configuration' || kind === 'Surge') &&
    changesBehind(leading, situation.changes.get(party)).some((each) => each.kind === 'Rollout');
  if (facts === undefined || (kind !== 'Rollout' && !isBehind)) return undefined;
  const evidence = releaseEvidence(facts, leading, situation.findings);
  return surge === undefined || evidence.alternatives.length > 0
    ? evidence
    : { ...evidence, alternatives: [surge.text], hasOtherFault: true };
};

/**
 * Where no finding is conclusive, the clear rises say most about a suspect, and one of its own the kind of fault. But
 * requests fail for a limit and not for a rise, and a rise that is older than the fault does not explain it.
 */
const tellingRises = (candidate: Candidate): readonly Rise[] => {
  const {
    leading,
    rises: { own },
  } = candidate;
  if (leading.some(isConclusive)) return [];
  const fails = leading.some((each) => each.family === 'failing' && each.isFiring);
  const shown = own
    .filter((each) => isClear(each) && isCause(each) && isAfter(each, candidate))
    .filter((each) => !fails || natureOf(each) !== 'usage');
  return shown.filter((each, at) => at === shown.findIndex(({ family }) => family === each.family));
};

/** Metrics show a growth of memory up to one export after the fault. */
const EXPORT_MS = 60_000;

/**
 * Allocation, garbage collection and reclaim all use CPU, whereas computing needs little memory. Requests that queue
 * for the CPU do need memory, but only after a while.
 */
const memoryBehindCpu = ({ findings, onsetMs }: Candidate): Finding | undefined =>
  findings.find(
    (each) => each.family === 'memory' && !each.isFading && each.onsetMs <= onsetMs + EXPORT_MS,
  );

const contrastsOf = ({ leading }: Candidate): Pick<Suspect, 'isOnlyDifferent' | 'startedWell'> => {
  const uids = leading
    .filter(({ goodStart = 0 }) => goodStart >= GOOD_START)
    .flatMap(({ call, at }) => (call?.caller ?? at).workload?.uid ?? []);
  return {
    ...(uids.length > 0 && !isAccumulating(leading) && { startedWell: [...new Set(uids)] }),
    ...(leading.every((each) => natureOf(each) === 'form') && { isOnlyDifferent: true }),
  };
};

const isSlightDelay = (finding: Finding): boolean =>
  natureOf(finding) === 'delay' && (finding.excessMs ?? Infinity) < SIGNIFICANT_PART * TIMEOUT_MS;

const ofLogs = (leading: readonly Finding[]): Pick<Suspect, 'isOnlyLogged'> => {
  const reasons = leading.filter((each) => !isSymptom(each));
  const isOnlyLogged = reasons.length > 0 && reasons.every(({ family }) => family === 'logs');
  return isOnlyLogged ? { isOnlyLogged } : {};
};

export const suspectOf = (candidate: Candidate): Omit<Suspect, 'probability'> => {
  const { party, findings, leading } = candidate;
  const fault = kindOf(candidate);
  const { surge, changes } = fault;
  const rises = tellingRises(candidate);
  const isVague = fault.kind === 'Slow' || fault.kind === 'Code';
  const shown = isVague && rises[0] ? FAMILIES[rises[0].family].kind : fault.kind;
  const memory = shown === 'Cpu' ? memoryBehindCpu(candidate) : undefined;
  const kind = memory === undefined ? shown : 'Memory';
  const { signs: changed, flag } = describeChanges(candidate, changes);
  const families = [...new Set(leading.map(({ family }) => family))];
  const first = families.flatMap((family) =>
    clearest(leading.filter((each) => each.family === family)),
  );
  const rest = clearest(
    findings.filter((each) => isEstablished(each) || each.family === 'throttled'),
  ).filter(
    ({ family, call }) =>
      !families.includes(family) &&
      call === undefined &&
      !first.some((each) => natureOf(each) === RESTATES[family]),
  );
  const signs = [...new Set([...[surge ?? memory ?? []].flat(), ...rises, ...first, ...rest])].map(
    signOf,
  );
  const release = suspectedRelease(candidate, fault);
  const pods = faultyPods(candidate);
  const family = (surge ?? rises[0] ?? first[0])?.family;
  const isFact =
    family === 'regression'
      ? release?.fault === 'crashes' || release?.fault === 'readiness'
      : POD_STATE_FAMILIES.some((each) => each === family);
  return {
    ...(isFact && { isFact }),
    ...(leading.every(isSlightDelay) && { isSlightDelay: true }),
    ...ofLogs(leading),
    ...(pods && { pods }),
    ...(release && { release }),
    ...(flag && { flag }),
    ...(changes.length > 0 && { ownKind: fault.ownKind }),
    ...contrastsOf(candidate),
    party: plain(party),
    podUid: onlyPod(leading),
    kind,
    signs: signs.toSpliced(1, 0, ...changed).slice(0, MAX_SIGNS),
  };
};
