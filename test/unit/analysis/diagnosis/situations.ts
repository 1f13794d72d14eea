// SPDX-License-Identifier: Apache-2.0
// Situations made by hand: `web` calls `search` and `cart`, and `search` calls `index`.
import { disturbancesOf } from '../../../../src/analysis/diagnosis/disturbances.ts';
import type { Family, Finding } from '../../../../src/analysis/diagnosis/finding.ts';
import type { Rise } from '../../../../src/analysis/diagnosis/rises.ts';
import type { Situation } from '../../../../src/analysis/diagnosis/situation.ts';
import { isSure } from '../../../../src/base/domain/diagnosis/disturbance.ts';
import type { Party } from '../../../../src/base/domain/diagnosis/fault.ts';

export const party = (name: string, namespace = 'shop'): Party => ({
  name,
  workload: {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    namespace,
    name,
    uid: `${namespace}/${name}`,
  },
});
export const [web, search, cart, index] = [
  party('web'),
  party('search'),
  party('cart'),
  party('index'),
];

/** What a trigger, the API server or a log shows. */
export const seen = (at: Party, family: Family, more: Partial<Finding> = {}): Finding => ({
  at,
  family,
  evidence: 14,
  among: 1,
  onsetMs: 0,
  text: family,
  traceIds: [],
  podUids: [],
  namespace: at.workload?.namespace,
  ...more,
});

/** What traces have shown of five requests a second for a minute. */
export const traced = (at: Party, family: Family, more: Partial<Finding> = {}): Finding =>
  seen(at, family, { evidence: 48, perSecond: 5, goodStart: 0, ...more });

/** A metric that has certainly risen by a factor. */
export const rose = (
  at: Party,
  family: Family,
  factor: number,
  more: Partial<Rise> = {},
): Rise => ({
  ...seen(at, family, { evidence: 0 }),
  height: Math.log(factor),
  certainty: 0.95,
  ...more,
});

/** A callee fails the calls of a caller without answering. */
export const unanswered = (
  caller: Party,
  callee: Party,
  more: Partial<Finding> = {},
): Finding[] => [
  traced(caller, 'failing', more),
  traced(caller, 'failedCalls', { call: { caller, callee }, ...more }),
  traced(callee, 'silence', { call: { caller, callee }, ...more }),
];

/** A caller waits for a callee. */
export const waits = (caller: Party, callee: Party, excessMs: number): Finding[] => [
  traced(caller, 'slow', { excessMs }),
  traced(caller, 'waiting', { call: { caller, callee }, excessMs }),
];

export const situationWith = (
  findings: readonly Finding[],
  more: Partial<Situation> = {},
): Situation => ({
  nowMs: 120_000,
  findings,
  aliveMs: new Map(),
  changes: new Map(),
  calls: new Map([
    [web, new Set([search, cart])],
    [search, new Set([index])],
  ]),
  ...more,
});

/** The causes that are sure, each as `name Kind`. */
export const named = (findings: readonly Finding[], more: Partial<Situation> = {}): string[] =>
  disturbancesOf(situationWith(findings, more))
    .filter(isSure)
    .map(({ suspects: [{ party, kind }] }) => `${party.name} ${kind}`);
