// SPDX-License-Identifier: Apache-2.0
// What PagerDuty and Teams get over time, and what routing lets through.
import * as fc from 'fast-check';
import { afterEach, describe, expect, it } from 'vitest';
import type { PostReply } from '../../../../src/control/notifications/notification.ts';
import { ofLength } from '../../../length.ts';
import { HOUR, INCIDENTS, MINUTE, Night, SECOND, TAKEN } from '../../../model/night.ts';

const url = 'http://receiver.test';
const PAGER = { name: 'pager', pagerduty: { url, routingKey: 'k'.repeat(32) } };
const refusal = (status: number): PostReply => ({
  kind: 'failed',
  message: `HTTP ${status}`,
  retryAfterMs: null,
  status,
});

let night: Night;
afterEach(() => night.stop());

const begin = (receiver: object = PAGER, everyMs?: number): void => {
  night = new Night(everyMs);
  night.sendTo([receiver]);
};
const actions = (): readonly string[] => night.bodies().map((each) => each.event_action);
const keyOf = (name: string): string =>
  `homeostat-${night.server.find(INCIDENTS, { namespace: 'shop', name })?.metadata.uid}`;

const NAMES = ['a', 'b', 'bank/c'];
const exists = (name: string): boolean =>
  night.server.peek(INCIDENTS).some(({ metadata }) => name.endsWith(metadata.name));

/** The open alerts of a PagerDuty service, whose answers may be lost. */
class Service {
  readonly open = new Set<unknown>();
  trouble = '';
  #hasDeleted = false;

  constructor() {
    night.answer = ({ body }) => {
      if (this.trouble === 'refused') return refusal(429);
      const { event_action: action, dedup_key: key } = body as Record<string, string>;
      this.open[action === 'trigger' ? 'add' : 'delete'](key);
      if (this.trouble === 'crash') return new Promise(() => undefined);
      return this.trouble === 'lost'
        ? { kind: 'failed', message: 'ECONNRESET', retryAfterMs: null }
        : TAKEN;
    };
  }

  async pass({
    name,
    change,
    trouble,
    routing,
  }: Record<'name' | 'change' | 'trouble', string> & { routing: object }): Promise<void> {
    // Only a running operator knows of a deleted Incident, so none restarts after a deletion.
    this.#hasDeleted ||= change === 'delete';
    const restarts = /restart|crash/.test(trouble);
    this.trouble = restarts && this.#hasDeleted ? '' : trouble;
    night.sendTo([{ ...PAGER, ...routing }]);
    if (change === 'open') night.open(name);
    if (change === 'close') night.close(name);
    if (change === 'escalate') night.close(name, 'Escalated');
    if (change === 'delete' && exists(name)) night.delete(name);
    await night.clock.advance(50 * SECOND);
    if (!restarts || this.#hasDeleted) return;
    this.trouble = '';
    night.lead();
    await night.clock.advance(10 * SECOND);
  }
}

describe('PagerDuty', () => {
  it('has one alert for each Incident, pages when it is no longer a warning, and resolves it without waiting for quiet', async () => {
    begin();
    for (const name of ['a', 'b', 'c']) {
      night.open(name);
      await night.clock.advance(MINUTE);
      night.ask(name);
      await night.clock.advance(MINUTE);
      night.lead();
      night.ask(name, 'Rejected', {
        approval: { deadline: '2030-01-01T00:00:00Z', approver: 'alice' },
      });
      await night.clock.advance(MINUTE);
      night.close(name, 'Escalated');
      await night.clock.advance(MINUTE);
      night.close(name);
      await night.clock.advance(30 * SECOND);
      expect(
        night
          .bodies()
          .slice(-5)
          .map((each) => [each.dedup_key, each.payload?.severity ?? each.event_action]),
      ).toEqual([
        [keyOf(name), 'warning'],
        [keyOf(name), 'warning'],
        [`${keyOf(name)}.2`, 'error'],
        [keyOf(name), 'resolve'],
        [`${keyOf(name)}.2`, 'resolve'],
      ]);
    }
    expect(night.posts).toHaveLength(15);
  });

  it('leaves no alert open, whatever is deleted, rerouted, lost or restarted', async () => {
    const step = fc.record({
      name: fc.constantFrom(...NAMES),
      change: fc.constantFrom('open', 'open', 'escalate', 'close', 'delete'),
      trouble: fc.constantFrom('', '', 'restart', 'crash', 'lost', 'refused'),
      routing: fc.constantFrom(
        {},
        {},
        { namespaces: ['other'] },
        { minSeverity: 'critical' },
        { kinds: ['Latency'] },
        { minImpact: 'Outage' },
      ),
    });
    await fc.assert(
      fc.property(fc.array(step, { minLength: 4, maxLength: 10 }), async (steps) => {
        begin();
        const service = new Service();
        for (const each of steps) await service.pass(each);
        for (const each of NAMES.filter(exists)) night.close(each);
        service.trouble = '';
        await night.clock.advance(7 * MINUTE);
        expect([...service.open]).toEqual([]);
        night.stop();
      }),
      { numRuns: ofLength(15, 1_000), seed: ofLength(1, Date.now()) },
    );
  });

  it('resolves an alert whose trigger was the last thing that an operator did', async () => {
    begin();
    night.answer = () => new Promise(() => undefined);
    night.open('a');
    await night.clock.advance(MINUTE);
    night.stop();
    night.close('a');
    night.answer = () => TAKEN;
    await night.clock.advance(HOUR);
    night.lead();
    await night.clock.advance(MINUTE);
    expect(night.bodies()).toMatchObject(
      ['trigger', 'resolve'].map((each) => ({ event_action: each, dedup_key: keyOf('a') })),
    );
  });

  it('does not give up a resolve', async () => {
    begin(PAGER, 10 * MINUTE);
    night.open('a');
    await night.clock.advance(HOUR);
    night.answer = () => refusal(503);
    night.close('a');
    await night.clock.advance(26 * HOUR);
    night.answer = () => TAKEN;
    await night.clock.advance(HOUR);
    expect([actions().at(-1), night.results.at(-1)]).toEqual(['resolve', 'taken']);
  });

  it('does not repeat an event that got 400 until the file changes', async () => {
    begin();
    night.answer = () => refusal(400);
    night.open('a');
    await night.clock.advance(HOUR);
    expect(night.results).toEqual(['givenUp']);
    night.answer = () => TAKEN;
    night.sendTo([PAGER]);
    await night.clock.advance(MINUTE);
    expect([actions(), night.results.at(-1)]).toEqual([['trigger', 'trigger'], 'taken']);
  });

  it('sends nothing for 30 seconds after a 429, from any namespace', async () => {
    begin(PAGER, 2 * SECOND);
    night.answer = () => (night.posts.length === 1 ? refusal(429) : TAKEN);
    night.close('a', 'Escalated');
    await night.clock.advance(5 * SECOND);
    night.close('bank/b', 'Escalated');
    await night.clock.advance(MINUTE);
    const [first = 0, ...rest] = night.posts.map(({ atMs }) => atMs);
    expect(rest.map((atMs) => atMs - first >= 30 * SECOND)).toEqual([true, true]);
  });
});

describe.each([
  ['PagerDuty', PAGER, 120, MINUTE, ofLength(0, 200)],
  ['Teams', { name: 'teams', teams: { url } }, 25, 5 * MINUTE, 40],
])('a flood to %s', (_, receiver, limit, windowMs, count) => {
  const indexOf = (text: string) =>
    night.posts.findIndex(({ post }) => JSON.stringify(post.body).includes(text));

  it('delays no page of another namespace, and lets an escalation of its own go first', async () => {
    begin(receiver, 2 * SECOND);
    for (let i = 0; i < 36; i += 1) night.open(`a${i}`, `web-${i}`);
    await night.clock.advance(36 * SECOND);
    const before = night.posts.length;
    night.close('bank/b', 'Escalated');
    night.say('late', { state: 'Escalated' }, 'urgent');
    await night.clock.advance(3 * SECOND);
    expect(indexOf('bank/')).toBeGreaterThanOrEqual(before);
    await night.clock.advance(25 * SECOND);
    expect([before, before + 1, before + 2]).toContain(indexOf('shop/urgent'));
  });

  it.skipIf(count === 0)('stays within the documented rate', async () => {
    begin(receiver, windowMs / 30);
    for (let i = 0; i < count; i += 1)
      night.say(`team-${i % 4}/a${i}`, { state: 'Escalated' }, `web-${i}`);
    await night.clock.advance(2.5 * windowMs);
    const times = night.posts.map(({ atMs }) => atMs);
    expect(times).toHaveLength(count);
    expect(times.filter((atMs, i) => (times[i + limit] ?? Infinity) - atMs < windowMs)).toEqual([]);
  });
});

describe('routing', () => {
  const play = async (receiver: object): Promise<void> => {
    begin(receiver);
    night.open('a');
    night.say('race', { state: 'Open' }, 'api', { detector: 'Race' });
    await night.clock.advance(MINUTE);
    night.ask('a');
    await night.clock.advance(MINUTE);
    night.ask('a', 'Expired');
    night.close('a', 'Escalated');
    await night.clock.advance(MINUTE);
    night.close('a');
    await night.clock.advance(11 * MINUTE);
  };

  it.each([
    [{}, 'Found Asked Escalated Resolved'],
    [{ minSeverity: 'error' }, 'Escalated Resolved'],
    [{ minSeverity: 'critical' }, ''],
    [{ minSeverity: 'warning', races: true }, 'Found Asked Escalated Resolved'],
    [{ types: ['Asked'] }, 'Asked Resolved'],
    [{ types: ['Found'] }, 'Found Resolved'],
    [{ kinds: ['MemoryLeak'], types: ['Escalated'] }, 'Escalated Resolved'],
    [{ kinds: ['Race'] }, 'Found'],
    [{ kinds: ['Race'], races: false }, ''],
    [{ kinds: ['Latency'] }, ''],
    [{ namespaces: ['bank'], minSeverity: 'error' }, ''],
  ])('%j lets through: %s', async (routing, news) => {
    await play({ name: 'chat', webhook: { url }, ...routing });
    expect(night.news().join(' ')).toBe(news);
  });

  it('applies to Alertmanager', async () => {
    await play({ name: 'am', alertmanager: { url }, minSeverity: 'error' });
    const severities = night
      .bodies()
      .flat()
      .map(({ labels }) => labels.severity);
    expect(new Set(severities)).toEqual(new Set(['error']));
  });

  it.each([{ namespaces: ['bank'] }, { minSeverity: 'error' }])(
    'sends a pager nothing that %j excludes',
    async (routing) => {
      begin({ ...PAGER, ...routing });
      night.open('a');
      await night.clock.advance(MINUTE);
      night.close('a');
      await night.clock.advance(MINUTE);
      expect(night.posts).toEqual([]);
    },
  );
});

describe('a channel', () => {
  const approval = { deadline: '2030-01-01T00:00:00Z', approver: 'alice' };
  const waiting = { approval: { deadline: approval.deadline, approvedBy: 'alice' } };

  it.each<[readonly string[], readonly string[]]>([
    [['Rejected'], ['Decided Rejected']],
    [
      ['Verifying', 'Succeeded'],
      ['Decided Applied', 'Resolved Succeeded'],
    ],
    [
      ['Verifying', 'Failed'],
      ['Decided Applied', 'Decided Failed'],
    ],
    [
      ['AwaitingApproval', 'Settling', 'Verifying', 'Succeeded'],
      ['Decided Pending', 'Decided Succeeded'],
    ],
  ])('hears once who decided, and what came of it: %j', async (phases, heard) => {
    begin({ name: 'chat', webhook: { url } });
    night.consoleUrl = 'https://console.test';
    night.lead();
    night.open('a');
    night.ask('a');
    await night.clock.advance(MINUTE);
    for (const phase of phases) {
      night.ask('a', phase, phase === 'AwaitingApproval' ? waiting : { approval });
      await night.clock.advance(MINUTE);
      night.lead();
    }
    night.close('a');
    await night.clock.advance(11 * MINUTE);
    const [asked, ...later] = night.bodies();
    const said = later.flatMap(({ news, decisions = [] }) =>
      decisions.map(
        (each: Record<string, string>) => `${each['approver']}: ${news} ${each['result']}`,
      ),
    );
    expect(said).toEqual(heard.map((each) => `alice: ${each}`));
    const link = 'https://console.test/#/incidents/shop/a';
    expect(asked.link).toMatch(`${link}?request=`);
    for (const each of later) expect(each).toMatchObject({ link, questions: [] });
  });
});
