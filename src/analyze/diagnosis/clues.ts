// SPDX-License-Identifier: Apache-2.0
/** From findings to the clues of the network: one vote for each family, and rules for who else may be behind it. */
import type { Party } from '../../domain/disturbance.ts';
import type { Clue, Links } from '../../theory/inference/network.ts';
import { changesBehind } from './blame.ts';
import {
  CHANCE,
  CHANNEL,
  FAMILIES,
  type Family,
  type Finding,
  isEstablished,
  isSymptom,
  weightOf,
} from './finding.ts';
import type { Situation } from './situation.ts';

/** A finding as the network takes it. */
export type Vote = Finding & Clue<Party>;

/** These happen without harm too: one that began so long before anybody suffered is not why. */
const HARMLESS = { families: ['form', 'logs', 'cpu'], beforeMs: 180_000 };
/** A delay that is a smaller part of a party's longest is beside the point. */
const LEAST_PART = 0.02;

type ByParty = ReadonlyMap<Party, readonly Finding[]>;

interface Context extends Situation {
  readonly links: Links<Party>;
  readonly established: ByParty;
}

type Rule = (finding: Finding, context: Context) => readonly (readonly [Party, number])[];

const shows = ({ established }: Context, party: Party, ...families: readonly Family[]): boolean =>
  established.get(party)?.some(({ family }) => families.includes(family)) ?? false;

/** What is seen of a call may be the caller's doing, the more so if that is busy or was changed. */
const byCaller: Rule = (finding, context) => {
  const { caller, database } = finding;
  if (caller === undefined) return [];
  if (database !== undefined && shows(context, caller, 'query', 'pool')) return [[caller, 1]];
  const isChanged = changesBehind([finding], context.changes.get(caller)).length > 0;
  const isBusy = shows(context, caller, 'cpu', 'selfTime', 'network');
  return [[caller, isChanged || isBusy ? CHANCE.often : CHANCE.seldom]];
};

/** A slow statement is its sender's, unless others find the same database slow. */
const bySharedDatabase: Rule = ({ at, database }, context) => {
  if (database === undefined) return [];
  const isShared = [...(context.links.get(database)?.keys() ?? [])].some(
    (other) =>
      other !== at && context.established.get(other)?.some((each) => each.database === database),
  );
  return isShared ? [[database, 1]] : [];
};

/** Who calls many times as often keeps its callee, or itself, busy. */
const byRepetition: Rule = ({ at, family }, context) =>
  [...(context.links.get(at) ?? [])].flatMap(([caller, chances]) => {
    const chance = chances[CHANNEL.time] ?? 0;
    const isOverrun = chance > CHANCE.often && shows(context, caller, 'repetition');
    return isOverrun && FAMILIES[family].channel === CHANNEL.time
      ? [[caller, chance] as const]
      : [];
  });

/** Requests stay away, or are retried, when those who send them are in trouble, or another of their callees is. */
const bySenders: Rule = ({ at, family }, context) => {
  if (family !== 'idle' && family !== 'surge') return [];
  const near = new Set([at]);
  for (const party of near)
    for (const caller of context.links.get(party)?.keys() ?? []) near.add(caller);
  for (const party of near) for (const callee of context.calls.get(party) ?? []) near.add(callee);
  return [...near]
    .filter((party) => context.established.has(party))
    .map((party) => [party, CHANCE.often]);
};

const RULES = [byCaller, bySharedDatabase, byRepetition, bySenders];

/** Ten series of one pod are one piece of evidence: the strongest, with a detector's words before ours. */
const strongest = (findings: readonly Finding[]): readonly Finding[] => {
  const longestMs = Math.max(
    0,
    ...findings.filter(isEstablished).map(({ excessMs = 0 }) => excessMs),
  );
  const telling = findings
    .filter(({ excessMs = longestMs }) => excessMs >= LEAST_PART * longestMs)
    .sort(
      (a, b) => Number(isEstablished(b)) - Number(isEstablished(a)) || weightOf(b) - weightOf(a),
    );
  const families = Map.groupBy(telling, ({ family, caller }) => `${family} ${caller?.name}`);
  return [...families.values()].flatMap((all) => {
    const told = all.find(({ isFiring }) => isFiring);
    const [best = told] = all.filter(({ isFiring }) => !isFiring);
    if (best === undefined || told === undefined) return best ?? [];
    const evidence = Math.max(best.evidence, told.evidence);
    const onsetMs = Math.min(best.onsetMs, told.onsetMs);
    return { ...best, text: told.text, isFiring: true, among: 1, evidence, onsetMs };
  });
};

/** Gives the clues of a situation. */
export const votesOf = (situation: Situation, links: Links<Party>): readonly Vote[] => {
  const sure = situation.findings.filter(isEstablished);
  const onsets = sure.filter(isSymptom).map(({ onsetMs }) => onsetMs);
  const oldestMs = onsets.length === 0 ? 0 : Math.min(...onsets) - HARMLESS.beforeMs;
  const findings = situation.findings.filter(
    ({ family, onsetMs, isFiring }) =>
      // More load is no fault: it only names the kind of one.
      isFiring ||
      (family !== 'surge' && (onsetMs >= oldestMs || !HARMLESS.families.includes(family))),
  );
  const failed = situation.shifts.filter(
    (each) => each.measure === 'failedCalls' && weightOf(each) > 0,
  );
  // Whose calls fail will log that, and leave out what would have come next.
  const isReaction = ({ at, family }: Finding): boolean =>
    (family === 'logs' || family === 'form') && failed.some(({ party }) => party === at);
  const context = { ...situation, links, established: Map.groupBy(sure, ({ at }) => at) };
  return [...Map.groupBy(findings, ({ at }) => at).values()].flatMap(strongest).map((finding) => ({
    ...finding,
    ...FAMILIES[finding.family],
    ...(isReaction(finding) && { ofVictim: CHANCE.usual }),
    weight: weightOf(finding),
    ofOthers: new Map(RULES.flatMap((rule) => rule(finding, context))),
  }));
};
