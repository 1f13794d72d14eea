// SPDX-License-Identifier: Apache-2.0
// What an Alertmanager gets over time. The real one reads the same messages in test/contract/notices.
import { afterEach, expect, it } from 'vitest';
import { HOUR, MINUTE, Night, SECOND } from '../../../model/night.ts';

const PROBLEM = 'Problem';

let night: Night;
afterEach(() => night.stop());

const begin = async (): Promise<void> => {
  night = new Night();
  night.sendTo([{ name: 'am', alertmanager: { url: 'http://alertmanager.test' } }], '1m');
  await night.clock.advance(SECOND);
};

/** Each alert of each message, in order. */
const sent = (): readonly { name: string; atMs: number; endMs: number }[] =>
  night.posts.flatMap(({ atMs: monoMs }, i) =>
    night.bodies()[i].map((alert: { labels: { alertname: string }; endsAt: string }) => ({
      name: alert.labels.alertname.replace('Homeostat', ''),
      atMs: night.clock.wallMs() - night.clock.monoMs() + monoMs,
      endMs: Date.parse(alert.endsAt),
    })),
  );

/** `+name` when an alert begins to fire, `-name` when it is resolved, and `!name` if it had never fired then. */
const changes = (): readonly string[] => {
  const state = new Map<string, string>();
  return sent().flatMap(({ name, atMs, endMs }) => {
    const [was, now] = [state.get(name), endMs > atMs ? '+' : '-'];
    state.set(name, now);
    if (was === undefined && now === '-') return [`!${name}`];
    return was === now ? [] : [now + name];
  });
};

const STEPS = {
  open: () => night.open('a'),
  close: () => night.close('a'),
  lead: () => night.lead(),
};

it('renews what fires, and repeats its end for five minutes, also by the next leader', async () => {
  await begin();
  STEPS.open();
  await night.clock.advance(5 * MINUTE);
  expect(sent()).toHaveLength(5);
  STEPS.close();
  await night.clock.advance(2 * MINUTE + 10 * SECOND);
  STEPS.lead();
  await night.clock.advance(HOUR);
  const ends = sent().filter(({ atMs, endMs }) => endMs <= atMs);
  const spanMs = (ends.at(-1)?.atMs ?? 0) - (ends[0]?.atMs ?? 0);
  expect([spanMs >= 4 * MINUTE, spanMs <= 5 * MINUTE]).toEqual([true, true]);
  expect(new Set(ends.map(({ endMs }) => endMs)).size).toBe(1);
});

it('sends nothing of a problem that was over before it fired', async () => {
  await begin();
  STEPS.close();
  await night.clock.advance(5 * MINUTE);
  expect(night.posts).toEqual([]);
});

it('does not resolve an alert that another problem with the same labels has firing', async () => {
  await begin();
  STEPS.open();
  night.say('b', { state: 'Open' }, 'web', { trigger: 'other' });
  await night.clock.advance(MINUTE);
  STEPS.close();
  await night.clock.advance(10 * MINUTE);
  expect(changes()).toEqual([`+${PROBLEM}`]);
  night.close('b');
  await night.clock.advance(2 * MINUTE);
  expect(changes()).toEqual([`+${PROBLEM}`, `-${PROBLEM}`]);
});

it('resolves a symptom each time that it ends: only a leak is expected back', async () => {
  await begin();
  const symptom = { detector: 'ErrorRate', since: new Date(night.clock.wallMs()).toISOString() };
  for (const name of ['a', 'b', 'c']) {
    night.say(name, { state: 'Open' }, 'web', symptom);
    await night.clock.advance(MINUTE);
    night.close(name);
    await night.clock.advance(2 * MINUTE);
  }
  expect(changes()).toEqual([1, 2, 3].flatMap(() => [`+${PROBLEM}`, `-${PROBLEM}`]));
});

it('resolves the alert of each cause when a trigger keeps its name and gets another detector', async () => {
  await begin();
  STEPS.open();
  await night.clock.advance(MINUTE);
  STEPS.close();
  night.say('b', { state: 'Open' }, 'web', { detector: 'ErrorRate' });
  await night.clock.advance(3 * MINUTE);
  const alerts = night.bodies().flat();
  const fires = new Map(
    alerts.map(({ labels, endsAt }) => [labels.cause, Date.parse(endsAt) > night.clock.wallMs()]),
  );
  expect(Object.fromEntries(fires)).toEqual({ MemoryLeak: false, ErrorRate: true });
});
