// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { disturbancesOf } from '../../../../src/analysis/diagnosis/disturbances.ts';
import type { Change } from '../../../../src/analysis/signals/changes.ts';
import { isSure, visibleIn } from '../../../../src/base/domain/diagnosis/disturbance.ts';
import { adviceFor } from '../../../../src/control/healing/diagnose/assessment/advice.ts';
import { Scripted } from './scripted.ts';
import {
  cart,
  index,
  named,
  party,
  search,
  seen,
  situationWith,
  traced,
  web,
} from './situations.ts';

const flag = { key: 'pricing', from: 'off' };
const flip = (more: Partial<Change> = {}): Change => ({
  kind: 'Configuration',
  atMs: -5_000,
  text: 'its flag pricing changed',
  flag,
  ...more,
});
const failing = [traced(cart, 'ownErrors'), traced(cart, 'failing')];

describe('a flag', () => {
  it('is the cause though an older change of the service lasts', () => {
    const findings = [...failing, traced(cart, 'form', { onsetMs: -170_000 })];
    const [found] = disturbancesOf(
      situationWith(findings, { changes: new Map([[cart, [flip()]]]) }),
    );
    expect(found?.suspects[0]).toMatchObject({ kind: 'Configuration', flag });
    expect(adviceFor(found!.suspects, true, { podsOf: () => null, symptoms: [] }).text).toContain(
      'pricing back to off',
    );
    expect(JSON.stringify(visibleIn('other', found!))).not.toContain('pricing');
  });

  it('is the cause if sampling shows it late, but not if it was seen unchanged after the onset', () => {
    const causesWith = (earliestMs: number) =>
      named(failing, { changes: new Map([[cart, [flip({ atMs: 25_000, earliestMs })]]]) });
    expect([causesWith(-5_000), causesWith(20_000)]).toEqual([
      ['cart Configuration'],
      ['cart Code'],
    ]);
  });

  it('that only a flag server reports is mentioned, not blamed, and only in its namespace and near the onset', () => {
    const suspectWith = (namespace: string, atMs: number) =>
      disturbancesOf(
        situationWith(failing, { flags: new Map([[party('flagd', namespace), [flip({ atMs })]]]) }),
      )[0]?.suspects[0];
    expect(suspectWith('shop', -2_000)).toMatchObject({ kind: 'Code', flag });
    expect(suspectWith('shop', -2_000)?.signs[1]?.text).toMatch(/^flagd: .*pricing/);
    for (const each of [
      suspectWith('other', -2_000),
      suspectWith('shop', -120_000),
      suspectWith('shop', 30_000),
    ])
      expect(JSON.stringify(each)).not.toContain('pricing');
  });
});

describe('a caller that fails after an answer such as 404', () => {
  const rejected = [traced(web, 'ownErrors', { rejectedBy: search }), traced(web, 'failing')];
  const call = { caller: search, callee: index };

  it('is a victim if the calls of the callee fail, or lead to no pod', () => {
    const refused = [traced(search, 'failedCalls', { call }), traced(index, 'refused', { call })];
    expect(named([...rejected, ...refused])).toEqual(['index Database']);
    expect(
      named([...rejected, traced(search, 'form', { call }), seen(index, 'unavailable')]),
    ).toEqual(['index Unavailable']);
  });

  it('is not named while the callee works differently too', () => {
    expect(named(rejected)).toEqual(['web Code']);
    const found = disturbancesOf(
      situationWith([...rejected, traced(search, 'form', { evidence: 16, size: 5 })]),
    );
    expect(found.filter(isSure)).toEqual([]);
  });
});

it('a callee without pods is found by the calls that requests lack, where a failed connection has no span', async () => {
  const shop = new Scripted({ web: 1, search: 1, index: 1 });
  const lookUp = shop.service('index');
  const entry = (isUp: boolean) => {
    const callee = shop.service('search', (request) =>
      isUp ? request.call('index', lookUp) : undefined,
    );
    return shop.service('web', (request) => {
      request.call('search', (...args) => ({ ...callee(...args), code: isUp ? '200' : '404' }));
      return isUp ? undefined : 'no such product';
    });
  };
  await shop.run(130, entry(true));
  shop.stage.engine.apply([{ kind: 'delete', podUid: 'index-0' }]);
  await shop.run(60, entry(false));
  expect([...shop.named]).toEqual(['index Scaling']);
});
