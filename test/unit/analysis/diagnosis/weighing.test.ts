// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { disturbancesOf } from '../../../../src/analysis/diagnosis/disturbances.ts';
import { FAMILIES, type Family, type Finding } from '../../../../src/analysis/diagnosis/finding.ts';
import type { Situation } from '../../../../src/analysis/diagnosis/situation.ts';
import { isSure } from '../../../../src/base/domain/diagnosis/disturbance.ts';
import {
  cart,
  index,
  named,
  party,
  rose,
  search,
  seen,
  situationWith,
  traced,
  unanswered,
  waits,
  web,
} from './situations.ts';

const firstOf = (findings: readonly Finding[], more: Partial<Situation> = {}) =>
  disturbancesOf(situationWith(findings, more))[0];
const released = (at = search) => ({
  changes: new Map([[at, [{ kind: 'Rollout', atMs: -40_000, text: '' } as const]]]),
});

describe('a caller whose calls fail', () => {
  it.each<[Family, Partial<Finding>]>([
    ['selfTime', { excessMs: 700, perSecond: 5 }],
    ['ownErrors', { perSecond: 5 }],
    ['logs', {}],
    ['form', { perSecond: 5 }],
    ['regression', { isFiring: true }],
    ['unready', {}],
    ['crash', { isFiring: true }],
  ])('is a victim, though it shows %s', (family, more) => {
    const findings = [
      ...unanswered(search, index),
      seen(search, family, { evidence: 90, ...more }),
    ];
    expect(named(findings)).toEqual(['index Silent']);
    expect(firstOf(findings)?.victims).toMatchObject([{ party: search }]);
  });

  it('is the cause of what begins long after them', () => {
    const old = unanswered(search, index, { onsetMs: -3_600_000 });
    expect(
      named([...old, traced(search, 'ownErrors'), seen(search, 'failing', { isFiring: true })]),
    ).toContain('search Code');
  });

  it('keeps a leak of its own', () => {
    const leak = seen(search, 'leak', { isFiring: true, onsetMs: -3_600_000 });
    expect(named([...unanswered(search, index), leak]).sort()).toEqual([
      'index Silent',
      'search Memory',
    ]);
  });

  it('is the cause if they have failed ever since its release, and the callee runs', () => {
    expect(named(unanswered(search, index), released())).toEqual(['search Rollout']);
    expect(named(unanswered(search, index, { goodStart: 3 }), released())).toEqual([
      'index Silent',
    ]);
    expect(named([...unanswered(search, index), seen(index, 'unavailable')], released())).toEqual([
      'index Unavailable',
    ]);
  });

  it('is cut off if it reaches none of its callees', () => {
    expect(named([...unanswered(web, search), ...unanswered(web, cart)])).toEqual(['web Network']);
  });
});

describe('the state of pods', () => {
  const ownErrors = [traced(search, 'failing'), traced(search, 'ownErrors')];

  it('explains errors whose calls have no span', () => {
    expect(named(ownErrors)).toEqual(['search Code']);
    expect(named([...ownErrors, seen(index, 'unavailable')])).toEqual(['index Unavailable']);
  });

  it('does not if the pods have been down for long', () => {
    const findings = [...ownErrors, seen(index, 'unavailable', { onsetMs: -3_600_000 })];
    expect(named(findings)).toContain('search Code');
  });

  it('names no service that is not Ready but still runs, because it may wait for a callee', () => {
    const findings = [...unanswered(web, search), seen(search, 'unready')];
    expect(named(findings, { aliveMs: new Map([[search, 0]]) })).toEqual(['search Silent']);
    const found = firstOf(findings, { aliveMs: new Map([[search, 100_000]]) });
    expect(
      found?.suspects.slice(0, 2).map(({ party, probability }) => [party, probability.toFixed(1)]),
    ).toEqual([
      [search, '0.5'],
      [index, '0.5'],
    ]);
  });
});

describe('a delay', () => {
  const inTransit = (callee = search, excessMs = 100) =>
    traced(callee, 'network', { call: { caller: web, callee }, excessMs });

  it('on the way to a callee is not blamed on the release of the caller', () => {
    expect(named([...waits(web, search, 100), inTransit()], released(web))).toEqual([
      'search Network',
    ]);
  });

  it("on the way to every callee is the caller's", () => {
    const findings = [
      ...waits(web, search, 100),
      inTransit(search),
      inTransit(cart),
      seen(web, 'throttled'),
    ];
    expect(named(findings)).toEqual(['web Cpu']);
  });

  it('in a queue behind a slow callee is no fault', () => {
    const findings = [
      ...waits(search, index, 800),
      traced(search, 'selfTime', { excessMs: 900 }),
      traced(search, 'ownErrors', { perSecond: 1 }),
      traced(index, 'selfTime', { excessMs: 800 }),
    ];
    expect(named(findings)).toEqual(['index Slow']);
  });

  it('that is a tiny part of what the users wait is not named', () => {
    const [large, tiny] = [
      traced(cart, 'selfTime', { excessMs: 2_000 }),
      traced(search, 'selfTime', { excessMs: 15 }),
    ];
    expect(named([...waits(web, cart, 2_000), ...waits(web, search, 15), large, tiny])).toEqual([
      'cart Slow',
    ]);
  });

  it('that is old does not hide a new fault', () => {
    const old = [...waits(web, cart, 500), traced(cart, 'selfTime', { excessMs: 500 })];
    const recent = [
      ...waits(web, search, 300),
      traced(search, 'selfTime', { excessMs: 300 }),
      seen(search, 'throttled'),
    ];
    expect(named([...old.map((each) => ({ ...each, onsetMs: -1_200_000 })), ...recent])[0]).toBe(
      'search Cpu',
    );
  });
});

describe('changed steps', () => {
  const alert = seen(web, 'failing', { isFiring: true });
  const skipped = (caller = web, callee = cart) =>
    traced(caller, 'form', { call: { caller, callee }, usualShare: 0.2 });
  const stopped = (caller = web, callee = search) =>
    traced(callee, 'lastCall', { call: { caller, callee } });

  it("that come with another mix of requests are not the callee's", () => {
    expect(named([alert, skipped(), traced(cart, 'form', { usualShare: 0.2 })])).toEqual([
      'web Code',
    ]);
  });

  it('point to the callee after which two callers stop, and else to the caller, with a doubt', () => {
    const calls = new Map([
      [web, new Set([search, cart])],
      [cart, new Set([search])],
    ]);
    const unsure = firstOf([alert, skipped(), stopped()], { calls });
    expect([unsure?.suspects[0].party, unsure && isSure(unsure)]).toEqual([web, false]);
    expect(named([alert, skipped(), stopped(), stopped(cart)], { calls })).toEqual(['search Code']);
  });
});

describe('with metrics and logs alone', () => {
  it.each([
    [3, 'search'],
    [1_000, 'cart'],
  ])('and %i of 1,000 requests going to a callee that always fails, suspects %s', (count, name) => {
    const rises = [
      rose(web, 'failing', 5, { perSecond: 100 + count }),
      rose(search, 'failing', 10, { perSecond: 100 }),
      rose(cart, 'failing', 100, { perSecond: count, certainty: count / (count + 30) }),
    ];
    const found = firstOf([seen(web, 'failing', { isFiring: true })], { rises });
    expect([found?.suspects[0].party.name, found && isSure(found)]).toEqual([name, false]);
  });

  it('names a service that is slow since its CPU use rose, if nothing else can explain that', () => {
    const slow = seen(search, 'slow', { isFiring: true });
    const usage = (family: Family) => seen(search, family, { evidence: 70, size: 4 });
    expect(named([slow, usage('cpu')])).toEqual(['search Cpu']);
    expect(named([slow, usage('cpu'), seen(search, 'surge')])).toEqual(['search Surge']);
    expect(named([slow, usage('cpu'), traced(index, 'slow', { excessMs: 50 })])).toEqual([]);
    expect(named([slow, usage('cpu')], { calls: new Map() })).toEqual([]);
    expect(named([slow, usage('memory')])).toEqual([]);
    expect(named([seen(web, 'slow', { isFiring: true }), usage('cpu')])).toEqual([]);
  });

  it('names a release that does worse, unless a callee fails', () => {
    const worse = seen(search, 'regression', { isFiring: true });
    expect(named([worse], released())).toEqual(['search Rollout']);
    expect(named([worse, seen(index, 'failing', { isFiring: true })], released())).toEqual([]);
  });

  it.each<Family>(['surge', 'failing'])(
    'names nobody for error lines that come with %s',
    (family) => {
      const lines = seen(search, 'logs', { isFiring: true, evidence: 40 });
      expect(named([lines])).toEqual(['search Code']);
      expect(named([lines, seen(search, family)])).toEqual([]);
    },
  );
});

describe('tenants', () => {
  it('names the cause in one namespace beside an outage of another, unless it calls into that', () => {
    const outage = Array.from({ length: 60 }, (_, at) => party(`other-${at}`, 'other'));
    const findings = [...outage, web, search].map((at) => seen(at, 'crash', { isFiring: true }));
    const sure = named(findings, { calls: new Map([[search, new Set(outage.slice(-1))]]) });
    expect(sure.filter((each) => !each.startsWith('other'))).toEqual(['web Crash']);
    expect(sure).toHaveLength(16 + 1);
  });

  it('names a slow service though another namespace behind the same gateway is slower', () => {
    const other = party('other', 'other');
    const findings = [cart, other].flatMap((at) => [
      ...waits(web, at, 500),
      traced(at, 'selfTime', { excessMs: at === other ? 900 : 500 }),
    ]);
    expect(named(findings, { calls: new Map([[web, new Set([cart, other])]]) })).toContain(
      'cart Slow',
    );
  });

  it('does not take the databases of two namespaces for one because they have the same name', () => {
    const findings = ['other', 'shop'].map((namespace) =>
      seen({ name: 'postgres', workload: null, namespace }, 'query', {
        namespace,
        isFiring: true,
        evidence: 40,
      }),
    );
    expect(named(findings)).toHaveLength(2);
  });
});

describe('any findings on any graph', () => {
  const all = [web, search, cart, index];
  const anyParty = fc.constantFrom(...all);
  const anyFinding = fc
    .record({
      at: anyParty,
      other: fc.option(anyParty),
      family: fc.constantFrom(...(Object.keys(FAMILIES) as Family[])),
      evidence: fc.integer({ min: 4, max: 100 }),
      onsetMs: fc.integer({ min: -600_000, max: 100_000 }),
      isFiring: fc.boolean(),
      isCounted: fc.boolean(),
      measured: fc.option(
        fc.record({
          perSecond: fc.integer({ min: 1, max: 99 }),
          excessMs: fc.integer({ min: 1, max: 5_000 }),
        }),
      ),
    })
    .map(({ at, other, family, measured, ...more }) =>
      seen(at, family, {
        ...more,
        ...measured,
        ...(other && other !== at && { call: { caller: other, callee: at } }),
      }),
    );
  const anySituation = fc
    .tuple(fc.array(anyFinding, { maxLength: 12 }), fc.tuple(...all.map(() => fc.subarray(all))))
    .map(([findings, callees]) =>
      situationWith(findings, {
        calls: new Map(
          all.map((each, at) => [each, new Set(callees[at]?.filter((callee) => callee !== each))]),
        ),
      }),
    );

  it('give probabilities that add up to at most 1, and no party two roles', async () => {
    await fc.assert(
      fc.property(anySituation, (situation) => {
        const found = disturbancesOf(situation);
        for (const { suspects, victims } of found) {
          const sum = suspects.reduce((all, { probability }) => all + probability, 0);
          expect(sum).toBeGreaterThan(0);
          expect(sum).toBeLessThanOrEqual(1 + 1e-9);
          expect(victims.map(({ party }) => party.name)).not.toContain(suspects[0].party.name);
        }
        const roots = found.map(({ suspects }) => suspects[0].party.name);
        expect(new Set(roots).size).toBe(roots.length);
      }),
      { seed: 1, numRuns: 500 },
    );
  });

  it('name no cause as sure because of rises, nor another kind of fault or more victims', async () => {
    const anyRise = fc
      .tuple(
        anyParty,
        fc.constantFrom<Family>('slow', 'failing', 'cpu', 'network'),
        fc.integer({ min: 2, max: 200 }),
        fc.integer({ min: -300_000, max: 100_000 }),
      )
      .map(([at, family, factor, onsetMs]) => rose(at, family, factor, { onsetMs, perSecond: 5 }));
    const sureIn = (situation: Situation): string[] =>
      disturbancesOf(situation)
        .filter(isSure)
        .flatMap(({ suspects: [{ party, kind }], victims }) => [
          `${party.name} ${kind}`,
          ...victims.map((each) => `${party.name} harms ${each.party.name}`),
        ]);
    await fc.assert(
      fc.property(anySituation, fc.array(anyRise, { maxLength: 6 }), (situation, rises) => {
        expect(sureIn(situation)).toEqual(expect.arrayContaining(sureIn({ ...situation, rises })));
      }),
      { seed: 1, numRuns: 500 },
    );
  });

  it('give the same answer beside the trouble of an unconnected namespace', async () => {
    const far = party('far', 'other');
    await fc.assert(
      fc.property(anySituation, anyFinding, (situation, { call: _, ...finding }) => {
        fc.pre(disturbancesOf(situation).length > 0);
        const findings = [...situation.findings, { ...finding, at: far, namespace: 'other' }];
        const beside = disturbancesOf({ ...situation, findings });
        expect(beside.filter(({ suspects }) => suspects[0].party.name !== 'far')).toEqual(
          disturbancesOf(situation),
        );
      }),
      { seed: 1, numRuns: 300 },
    );
  });
});

describe('a stuck workload', () => {
  it('is not said to recover because timeouts let some requests finish', () => {
    const findings = [traced(search, 'selfTime', { excessMs: 700, isFading: true })];
    const doubts = [[], [search]].map(
      (stuck) =>
        firstOf([...findings, ...waits(web, search, 700)], { waiting: new Set(stuck) })?.doubt,
    );
    expect(doubts).toEqual([expect.stringMatching(/recovering/), expect.stringMatching(/stuck/)]);
  });
});
