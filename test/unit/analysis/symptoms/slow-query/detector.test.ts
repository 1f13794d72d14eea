// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { BY_METRICS, Watched } from '../../watched.ts';

const ORDER = { text: 'SELECT * FROM orders WHERE id = #', ms: 3 };
const REPORT = { text: "SELECT sum(x) FROM sales WHERE who = 'user#'", ms: 80 };
const USUAL = { queries: [ORDER, REPORT] };
const settled = () => new Watched('SlowQuery').run(90, USUAL);
const waiting = (requests: number) => ({
  levels: { 'db.client.connection.pending_requests': requests },
});

describe('SlowQuery', () => {
  it('names the statement that got slow, without its values, before the pool that it exhausts', () => {
    const { evidence } = settled().run(30, {
      queries: [{ ...ORDER, ms: 80 }, REPORT],
      ...waiting(4),
    });
    expect(evidence).toMatchObject({ firing: true, classification: 'slow-query' });
    expect(evidence?.summary).toMatch(
      /`SELECT \* FROM orders WHERE id = \?` takes .*usually.*pool is exhausted/,
    );
  });

  it('names a statement that times out, though only a few runs end', () => {
    const locked = { perSecond: 0.2, errorShare: 1, queries: [{ ...ORDER, ms: 5_000 }] };
    expect(settled().run(45, locked).evidence).toMatchObject({
      firing: true,
      summary: expect.stringContaining('FROM orders'),
      measures: { errorShare: 1 },
    });
  });

  it('finds a new slow statement among hundreds, and lets it go when it is no longer sent', () => {
    const many = Array.from({ length: 200 }, (_, at) => ({ text: `SELECT 1 FROM t${at}`, ms: 1 }));
    const web = settled().run(30, {
      perSecond: 1,
      queries: [...many, { text: 'SELECT slow(#)', ms: 500 }],
    });
    expect(web.evidence).toMatchObject({
      firing: true,
      summary: expect.stringContaining('slow(?)'),
    });
    expect(web.run(30, USUAL).state).toBe('fine');
  });

  it('tells an N+1 from many requests', () => {
    expect(settled().run(30, { ...USUAL, perSecond: 60 }).hasFired).toBe(false);
    const web = settled().run(30, { queries: [{ ...ORDER, times: 25 }] });
    expect(web.evidence).toMatchObject({
      firing: true,
      classification: 'n-plus-one',
      measures: { repeats: 25 },
    });
    expect(web.run(30, USUAL).state).toBe('fine');
  });

  it.each([
    ['metrics', waiting(7)],
    ['spans', { queries: [{ name: 'pg-pool.connect', ms: 900 }, ORDER] }],
  ])('finds an exhausted pool by %s', (_, does) => {
    expect(settled().run(30, does).evidence).toMatchObject({
      firing: true,
      classification: 'pool-exhausted',
    });
  });

  it('keeps a slow statement in mind while only waits for a connection are told', () => {
    const web = settled().run(30, { queries: [{ ...ORDER, ms: 900 }] });
    web.run(60, { queries: [{ name: 'pg-pool.connect', ms: 900 }] });
    expect(web.sent.every(({ firing }) => firing)).toBe(true);
  });

  it('bears pools that wait for a moment in turn', () => {
    const web = settled().run(120, ({ ref }, s) =>
      waiting(Number((ref.pod.uid === 'a') === (s % 10 === 0))),
    );
    expect(web.hasFired).toBe(false);
  });

  it('reads histograms where no spans come', () => {
    const web = new Watched('SlowQuery', BY_METRICS).run(300, { queries: [ORDER] });
    web.run(180, { queries: [{ ...ORDER, ms: 300 }] });
    expect(web.evidence).toMatchObject({
      firing: true,
      summary: expect.stringContaining('SELECT orders'),
    });
  });

  it.each([
    ['BRPOP', false],
    ['bzpopmin', false],
    ['XREADGROUP', false],
    ['mongodb.getMore', false],
    ['getMore orders', false],
    ['HGETALL', true],
    ['find blpop', true],
  ])('a %s of two seconds is slow: %s', (name, isSlow) => {
    expect(settled().run(40, { queries: [{ name, ms: 2_000 }] }).hasFired).toBe(isSlow);
  });
});
