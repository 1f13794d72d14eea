// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { afterEach, describe, expect, it } from 'vitest';
import type { Post } from '../../../../src/control/notifications/notification.ts';
import { parseReceivers } from '../../../../src/control/notifications/receivers.ts';
import { releasedObjects } from '../../../fixtures/released/read-released.ts';
import { ofLength } from '../../../length.ts';
import {
  HOUR,
  INCIDENTS,
  MINUTE,
  Night,
  POLICIES,
  POLICY,
  SECOND,
  TAKEN,
} from '../../../model/night.ts';

const FAILED = { kind: 'failed', message: 'HTTP 500', retryAfterMs: null } as const;

describe('Notices', () => {
  let night: Night;
  afterEach(() => night.stop());

  it('tells each problem once to a receiver that takes longer than a look', async () => {
    night = new Night(SECOND);
    night.answerMs = 3 * SECOND;
    for (const name of ['a', 'b', 'c']) night.open(name, name);
    await night.clock.advance(MINUTE);
    expect(night.bodies().map(({ workload }) => workload.name)).toEqual(['a', 'b', 'c']);
  });

  it('tells of a problem and of its end once the workload has been quiet', async () => {
    night = new Night();
    for (const name of ['a', 'b', 'c']) night.open(name);
    await night.clock.advance(MINUTE);
    expect(night.news()).toEqual(['Found']);
    expect(night.bodies()[0].pods).toEqual(['pod-a', 'pod-b', 'pod-c']);
    for (const name of ['a', 'b', 'c']) night.close(name);
    await night.clock.advance(9 * MINUTE);
    expect(night.news()).toEqual(['Found']);
    await night.clock.advance(2 * MINUTE);
    expect(night.news()).toEqual(['Found', 'Resolved']);
    await night.clock.advance(2 * HOUR);
    expect(night.news()).toHaveLength(2);
  });

  it.each([
    [true, ['Found', 'Resolved']],
    [false, ['Found']],
  ])(
    'resolves a vanished Incident only if the shard still owns its namespace: %s',
    async (isOwned, news) => {
      night = new Night();
      night.owned = new Set(['shop']);
      night.lead();
      night.open('a');
      await night.clock.advance(MINUTE);
      night.delete('a');
      if (!isOwned) night.owned.clear();
      await night.clock.advance(20 * MINUTE);
      expect(night.news()).toEqual(news);
    },
  );

  it('never sends ten messages of one leak, whatever comes and goes and whoever leads', async () => {
    const step = fc.record({
      minutes: fc.integer({ min: 1, max: 90 }),
      opens: fc.boolean(),
      changesLeader: fc.boolean(),
    });
    await fc.assert(
      fc.property(fc.array(step, { minLength: 5, maxLength: 10 }), async (steps) => {
        night = new Night(MINUTE);
        for (const each of steps) await night.pass(each);
        night.closeAll();
        await night.clock.advance(13 * HOUR);
        const news = night.news();
        expect(news.length).toBeLessThanOrEqual(4);
        expect(news.at(-1)).toBe(steps.some(({ opens }) => opens) ? 'Resolved' : undefined);
        expect(news.some((each, i) => each === news[i + 1])).toBe(false);
        night.stop();
      }),
      { numRuns: ofLength(10, 300) },
    );
  });

  it('says that a person is needed, at once, and resolves that only when the problem has ended', async () => {
    night = new Night();
    night.open('a');
    await night.clock.advance(MINUTE);
    night.close('a', 'Escalated');
    await night.clock.advance(MINUTE);
    expect(night.news()).toEqual(['Found', 'Escalated']);
    night.lead();
    night.open('b');
    night.close('b', 'Escalated');
    await night.clock.advance(13 * HOUR);
    expect(night.news()).toEqual(['Found', 'Escalated']);
    night.closeAll();
    await night.clock.advance(0.2 * HOUR);
    expect(night.news()).toEqual(['Found', 'Escalated', 'Resolved']);
    night.open('c');
    await night.clock.advance(MINUTE);
    expect(night.news()).toEqual(['Found', 'Escalated', 'Resolved', 'Found']);
  });

  it('sends nothing more before it is written down, and the next leader repeats only what is not', async () => {
    night = new Night();
    night.unwritable = 'shop';
    night.open('a');
    night.open('b', 'api');
    await night.clock.advance(10 * MINUTE);
    expect(night.news()).toEqual(['Found']);
    night.unwritable = '';
    await night.clock.advance(MINUTE);
    expect(night.news()).toEqual(['Found', 'Found']);
    night.lead();
    await night.clock.advance(10 * MINUTE);
    expect(night.news()).toHaveLength(2);
  });

  it('tries again ever more rarely, tells others meanwhile, and gives up after a day', async () => {
    night = new Night();
    const refused = (post: Post): boolean => JSON.stringify(post.body).includes('shop/web');
    night.answer = (post) =>
      refused(post) ? { kind: 'failed', message: 'HTTP 400', retryAfterMs: null } : TAKEN;
    night.open('a');
    await night.clock.advance(MINUTE);
    night.open('b', 'api');
    await night.clock.advance(26 * HOUR);
    const tried = night.posts.filter(({ post }) => refused(post)).map(({ atMs }) => atMs);
    const pauses = tried.slice(1).map((atMs, i) => atMs - (tried[i] ?? 0));
    expect(pauses[0]).toBe(10 * SECOND);
    expect(Math.max(...pauses)).toBe(5 * MINUTE);
    expect(night.results.filter((result) => result === 'givenUp')).toHaveLength(1);
    expect(tried.at(-1)).toBeLessThan(24.2 * HOUR);
    expect(night.posts.length - tried.length).toBe(1);
    expect(
      night.server.find(INCIDENTS, { namespace: 'shop', name: 'a' })?.status.notices.all,
    ).toMatchObject({ news: 'Found', failure: { message: 'given up: HTTP 400' } });
  });

  it('tells each receiver of its namespaces only, and not of what was over before it came', async () => {
    night = new Night();
    const url = 'http://receiver.test';
    night.file = parseReceivers(
      JSON.stringify({ receivers: [{ name: 'other', namespaces: ['bank'], webhook: { url } }] }),
    );
    night.open('a');
    await night.clock.advance(HOUR);
    night.close('a');
    await night.clock.advance(HOUR);
    night.file = parseReceivers(JSON.stringify({ receivers: [{ name: 'new', webhook: { url } }] }));
    await night.clock.advance(HOUR);
    expect(night.posts).toEqual([]);
  });

  it('sends a race only to a receiver that asks for races', async () => {
    night = new Night();
    const url = 'http://receiver.test';
    night.sendTo([
      { name: 'on-call', webhook: { url: `${url}/on-call` } },
      { name: 'team', races: true, webhook: { url: `${url}/team` } },
    ]);
    night.say('a', { state: 'Open', reason: 'NoRemedy' }, 'web', { detector: 'Race' });
    await night.clock.advance(HOUR);
    expect(night.posts.map(({ post }) => post.url)).toEqual([`${url}/team`]);
  });

  it('resolves what is deleted, without waiting for quiet', async () => {
    night = new Night();
    night.open('a');
    night.open('b', 'api');
    await night.clock.advance(MINUTE);
    night.close('b', 'Escalated');
    night.open('unheard', 'cart');
    await night.clock.advance(10 * SECOND);
    for (const name of ['a', 'b', 'unheard']) night.delete(name);
    await night.clock.advance(40 * SECOND);
    expect(night.news()).toEqual(['Found', 'Found', 'Escalated', 'Resolved', 'Resolved']);
    await night.clock.advance(HOUR);
    expect(night.bodies().slice(5)).toEqual([]);
  });

  it('resolves what is deleted while nobody leads, or while the receiver is away', async () => {
    night = new Night();
    night.standBy();
    night.open('a');
    await night.clock.advance(MINUTE);
    night.stop();
    night.delete('a');
    await night.clock.advance(30 * SECOND);
    night.answer = () => FAILED;
    night.lead();
    await night.clock.advance(HOUR);
    night.answer = () => TAKEN;
    await night.clock.advance(6 * MINUTE);
    expect(night.results.filter((each) => each === 'taken')).toHaveLength(2);
    expect(night.bodies().at(-1)).toMatchObject({ news: 'Resolved', id: night.bodies()[0].id });
  });

  it('takes an Incident that is deleted and created again for the same problem', async () => {
    night = new Night(2 * SECOND);
    night.open('a');
    await night.clock.advance(MINUTE);
    night.delete('a');
    await night.clock.advance(6 * SECOND);
    night.open('a');
    await night.clock.advance(10 * SECOND);
    expect(night.server.peek(INCIDENTS)[0]?.status.notices.all.news).toBe('Found');
    night.delete('a');
    await night.clock.advance(15 * MINUTE);
    expect(night.news()).toEqual(['Found', 'Resolved']);
  });

  it('does not wait for a problem to come back whose policy is deleted', async () => {
    night = new Night();
    night.close('a', 'Escalated');
    await night.clock.advance(MINUTE);
    night.server.remove(POLICIES, POLICY);
    night.close('a');
    await night.clock.advance(30 * SECOND);
    expect(night.news()).toEqual(['Escalated', 'Resolved']);
  });

  it('tells of kills ever more rarely, and once that the code needs a fix, whoever leads', async () => {
    night = new Night(MINUTE);
    const now = () => new Date(night.clock.wallMs()).toISOString();
    const needsCodeFixSince = now();
    const counts = { count: 1, pods: 1, crashes: 0, replacements: 0, replacementsAfterKill: 0 };
    const leak = (oomKills: number) => {
      const occurrences = { ...counts, oomKills, lastSeenAt: now(), lastOccurredAt: now() };
      night.say('a', { state: 'Open', occurrences, ...(oomKills > 20 && { needsCodeFixSince }) });
    };
    for (let kills = 0; kills < 50; kills += 1) {
      leak(kills);
      if (kills % 7 === 0) night.lead();
      await night.clock.advance(10 * MINUTE);
    }
    night.close('a');
    await night.clock.advance(20 * MINUTE);
    leak(50);
    await night.clock.advance(20 * MINUTE);
    expect(night.news().join()).toBe('Found,Killed,Killed,Killed,Recurring,Killed,Resolved,Found');
  });

  it('says once that deploys are held while the problem lasts', async () => {
    night = new Night();
    night.open('a');
    await night.clock.advance(MINUTE);
    const { suspension } = releasedObjects('ec66517').find(
      ({ kind, status }) => kind === 'Incident' && status['suspension'],
    )!.status;
    night.say('a', { suspension });
    await night.clock.advance(HOUR);
    expect(night.news()).toEqual(['Found', 'Suspended']);
  });

  describe('between namespaces', () => {
    const url = 'http://receiver.test';
    const isOfShop = (post: Post): boolean => JSON.stringify(post.body).includes('shop/');

    it('sends to Slack once a second, and lets no flood go first', async () => {
      night = new Night(2 * SECOND);
      night.sendTo([{ name: 'chat', slack: { url } }]);
      for (let i = 0; i < 80; i += 1) night.open(`a${i}`, `web-${i}`);
      await night.clock.advance(35 * SECOND);
      const before = night.posts.length;
      night.close('bank/b', 'Escalated');
      await night.clock.advance(100 * SECOND);
      expect(night.posts.findIndex(({ post }) => !isOfShop(post)) - before).toBeLessThan(4);
      const gaps = night.posts.slice(1).map(({ atMs }, i) => atMs - (night.posts[i]?.atMs ?? 0));
      expect([night.posts.length, Math.min(...gaps)]).toEqual([81, SECOND]);
    });

    it.each<[string, Night['answer'], string]>([
      ['are refused', (post) => (isOfShop(post) ? FAILED : TAKEN), ''],
      ['get no answer', (post) => (isOfShop(post) ? new Promise(() => undefined) : TAKEN), ''],
      ['cannot be recorded', () => TAKEN, 'shop'],
    ])('sends at once while the messages of another %s', async (_, answer, unwritable) => {
      night = Object.assign(new Night(), { answer, unwritable });
      night.open('a');
      await night.clock.advance(7 * MINUTE);
      night.close('bank/b', 'Escalated');
      await night.clock.advance(11 * SECOND);
      expect(night.posts.filter(({ post }) => !isOfShop(post))).toHaveLength(1);
    });

    it('gives a receiver nothing of another namespace, and is not silenced by a cause there', async () => {
      night = new Night();
      night.sendTo([
        { name: 'shop', namespaces: ['shop'], webhook: { url: `${url}/shop` } },
        { name: 'all', webhook: { url: `${url}/all` } },
      ]);
      const diagnosis = {
        since: new Date(night.clock.wallMs()).toISOString(),
        others: [],
        evidence: [],
        advice: '',
        chain: [{ name: 'bank/teller', workloadUid: 'teller', through: 'api', suffers: '' }],
        symptoms: [{ workload: 'bank/teller', detector: 'ErrorRate' }],
      };
      night.say('a', { state: 'Open', foldedInto: 'bank/b', message: 'affected by bank/db' });
      night.say('b', { state: 'Open', diagnosis }, 'api');
      night.open('bank/b', 'db');
      night.ask('bank/b');
      await night.clock.advance(MINUTE);
      const got = (name: string) =>
        night.bodies().filter((_, i) => night.posts[i]?.post.url.endsWith(name));
      const workloads = (name: string) => got(name).map(({ workload }) => workload.name);
      expect([workloads('shop'), workloads('all')]).toEqual([
        ['web', 'api'],
        ['db', 'api'],
      ]);
      expect(JSON.stringify(got('shop'))).not.toContain('bank');
    });
  });
});
