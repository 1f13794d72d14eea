// SPDX-License-Identifier: Apache-2.0
/** What is said of a candidate: in which way it has failed, in which pod, and what shows it. */
import {
  type FaultKind,
  FROM_OUTSIDE,
  type Party,
  type Sign,
  type Suspect,
} from '../../domain/disturbance.ts';
import type { Change } from '../../knowledge/flows/changes.ts';
import { changesBehind } from './blame.ts';
import {
  FAMILIES,
  type Family,
  type Finding,
  impactOf,
  isEstablished,
  strengthOf,
} from './finding.ts';
import type { Surroundings } from './troubled.ts';

const MAX_SIGNS = 4;
/** What more load, or fewer pods, bring about. */
const OF_LOAD: readonly FaultKind[] = [
  'Slow',
  'Cpu',
  'PoolExhausted',
  'SlowQuery',
  'Network',
  'Silent',
];
/** Families that are a callee's unless the attribution has handed them to the caller. */
const OF_CALLEES: readonly Family[] = ['silence', 'refused', 'query', 'remote'];
/** A rise of the load must be large to show, so its onset seems later by this. */
const LOAD_LAG_MS = 45_000;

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

/** Metrics come too seldom to be established as soon as traces, so any of them may explain a delay. */
const kindOfDelay = (kind: 'Slow' | 'Network', findings: readonly Finding[]): FaultKind => {
  const shows = (family: Family): boolean =>
    findings.some((each) => each.family === family && !each.isFading);
  if (shows('throttled')) return 'Cpu';
  if (kind === 'Network') return kind;
  return shows('cpu') ? 'Cpu' : shows('memory') ? 'Memory' : kind;
};

const ownKind = ({ party, leading: [first], findings, situation }: Surroundings): FaultKind => {
  const { kind } = FAMILIES[first?.family ?? 'failing'];
  if (kind === 'Slow' || kind === 'Network') return kindOfDelay(kind, findings);
  if (first?.call === undefined) return kind;
  if (first.call.caller === party && OF_CALLEES.includes(first.family)) {
    // The calls of a changed caller fail by its code; those of another, because it is cut off.
    return changesBehind([first], situation.changes.get(party)).length > 0
      ? 'Code'
      : kindOfDelay('Network', findings);
  }
  const isOutside = party.workload === null && !situation.calls.has(party);
  if (isOutside) return kind === 'Silent' ? 'Upstream' : kind;
  return kind === 'Upstream' ? kindOfDelay('Slow', findings) : kind;
};

const mayCause = ({ kind: change }: Change, kind: FaultKind): boolean =>
  change === 'Scaling'
    ? kind === 'Unavailable' || OF_LOAD.includes(kind)
    : !FROM_OUTSIDE.includes(kind);

/** Except for the transit time, what a caller reports comes with the caller's pods. */
const onlyPod = (findings: readonly Finding[]): string | null => {
  const pods = findings.flatMap(({ podUids, call, at, family }) =>
    call?.callee === at && family !== 'network' ? [] : podUids,
  );
  const [found] =
    [...Map.groupBy(pods, (uid) => uid)].find(([, { length }]) => length >= 0.9 * pods.length) ??
    [];
  return found ?? null;
};

const signOf = ({ at, text, namespace, traceIds }: Sign & Pick<Finding, 'at'>): Sign => ({
  text: `${at.name}: ${text}.`,
  ...(namespace !== undefined && { namespace }),
  traceIds,
});

/** Leaves behind all that only the knowledge needs. */
export const plain = ({ name, workload, namespace }: Party): Party => ({
  name,
  workload,
  ...(namespace !== undefined && { namespace }),
});

/** Describes a candidate. */
export const suspectOf = (candidate: Surroundings): Omit<Suspect, 'probability'> => {
  const { party, findings, leading, onsetMs, situation } = candidate;
  const shown = ownKind(candidate);
  const surge = findings.find(
    (each) =>
      each.family === 'surge' &&
      !each.isFiring &&
      each.onsetMs <= onsetMs + LOAD_LAG_MS &&
      OF_LOAD.includes(shown),
  );
  const kind = surge === undefined ? shown : 'Surge';
  const [change, ...earlier] = changesBehind(leading, situation.changes.get(party)).filter((each) =>
    mayCause(each, kind),
  );
  // A release often brings its configuration along, and a person should hear of both.
  const changed = [change, earlier.find((each) => each.kind !== change?.kind)]
    .filter((each) => each !== undefined)
    .map(({ text, atMs }) => {
      const seconds = Math.max(0, Math.round((onsetMs - atMs) / 1_000));
      const namespace = party.workload?.namespace;
      return signOf({
        at: party,
        namespace,
        text: `${text} ${seconds} s before the fault`,
        traceIds: [],
      });
    });
  const families = [...new Set(leading.map(({ family }) => family))];
  const first = families.flatMap((family) =>
    clearest(leading.filter((each) => each.family === family)),
  );
  const rest = clearest(
    findings.filter((each) => isEstablished(each) || each.family === 'throttled'),
  ).filter(({ family, call }) => !families.includes(family) && call === undefined);
  const signs = [...new Set([...(surge === undefined ? [] : [surge]), ...first, ...rest])].map(
    signOf,
  );
  const isRegression =
    findings.some(({ family }) => family === 'regression') && !FROM_OUTSIDE.includes(kind);
  return {
    party: plain(party),
    podUid: onlyPod(leading),
    kind: change?.kind ?? (isRegression ? 'Rollout' : kind),
    signs: signs.toSpliced(1, 0, ...changed).slice(0, MAX_SIGNS),
  };
};
