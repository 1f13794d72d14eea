// SPDX-License-Identifier: Apache-2.0
// Two real Alertmanagers behind one name, as behind a headless Service. Only the answer of DNS is made up.

import { expect, it, onTestFinished, vi } from 'vitest';
import { parse } from 'yaml';
import { post } from '../../../src/control/notifications/mail-room.ts';
import { codeBlocks, textOf } from '../../docs/markdown.ts';
import { MINUTE, Night, SECOND } from '../../model/night.ts';
import { DEADLINE } from '../../patience.ts';
import { Alertmanager } from '../../rig/alertmanager.ts';
import { NoticeReceiver } from '../../rig/notice-receiver.ts';
import { resolveTo } from '../../rig/resolve-to.ts';

const HOSTS = ['127.0.0.2', '127.0.0.3'] as const;
const NAME = 'alertmanager-operated.test';
const [PROBLEM, APPROVAL] = ['Problem', 'ApprovalNeeded'].map((name) => `Homeostat${name}`);

it('reaches every replica, pages once, and resolves only what fired', async () => {
  const pager = await NoticeReceiver.start();
  onTestFinished(() => pager.close());
  // The pager holds this port on 127.0.0.1, so nobody listens on it for all addresses.
  const { port } = new URL(pager.url);
  const start = async (host: string): Promise<Alertmanager> => {
    const replica = await Alertmanager.start(`${host}:${port}`, `${pager.url}/${host}`);
    onTestFinished(() => replica.stop());
    return replica;
  };
  const first = await start(HOSTS[0]);
  let second = await start(HOSTS[1]);
  resolveTo(HOSTS);

  // Alertmanager goes by the real clock, which this night must not overtake.
  const night = new Night(10 * SECOND, Date.now() - 30 * MINUTE);
  onTestFinished(() => night.stop());
  night.sendTo([{ name: 'am', alertmanager: { url: `http://${NAME}:${port}` } }], '1m');
  let underWay: Promise<unknown> = Promise.resolve();
  night.answer = (message) => {
    const reply = post(message);
    underWay = reply;
    return reply;
  };
  /** What the first replica has said to the pager about each alert, without repetitions. */
  const paged = () => {
    const state = new Map<string, string>();
    return pager.received
      .filter(({ path }) => path === `/${HOSTS[0]}`)
      .flatMap(({ body }) => body.alerts)
      .flatMap(({ labels: { alertname }, status }) => {
        const isNew = state.get(alertname) !== status;
        state.set(alertname, status);
        return isNew ? [`${alertname} ${status}`] : [];
      });
  };
  const expectAfter = async (seconds: number, firing: unknown[], pages: number): Promise<void> => {
    for (let passed = 0; passed < seconds; passed += 10) {
      await night.clock.advance(10 * SECOND);
      await underWay;
    }
    await vi.waitFor(async () => {
      expect([await first.firing(), await second.firing()]).toEqual([firing, firing]);
      expect(paged().length).toBeGreaterThanOrEqual(pages);
    }, DEADLINE);
  };

  night.open('a');
  night.close('e', 'Escalated');
  await expectAfter(50, [PROBLEM], 1);
  // Only a request that comes late pages again.
  await expectAfter(10 * 60, [PROBLEM], 1);
  night.ask('a');
  await expectAfter(20, [APPROVAL, PROBLEM], 2);
  // One replica is away, and comes back without its alerts.
  await second.stop();
  night.lead();
  await night.clock.advance(10 * SECOND);
  await underWay;
  second = await start(HOSTS[1]);
  await expectAfter(6 * 60, [APPROVAL, PROBLEM], 2);
  night.ask('a', 'Rejected');
  await expectAfter(40, [PROBLEM], 3);
  for (const name of ['a', 'e']) night.delete(name);
  await expectAfter(2 * 60, [], 4);

  expect(paged().toSorted()).toEqual(
    [APPROVAL, PROBLEM].flatMap((name) => [`${name} firing`, `${name} resolved`]),
  );
  expect(new Set(night.results)).toEqual(new Set(['taken']));
});

it('pages for failing requests, and then for their fix, with the documented receiver and the usual routes', async () => {
  const pager = await NoticeReceiver.start();
  onTestFinished(() => pager.close());
  const address = `${HOSTS[0]}:${new URL(pager.url).port}`;
  const replica = await Alertmanager.start(address, `${pager.url}/other`, `${pager.url}/urgent`);
  onTestFinished(() => replica.stop());
  const [secret] = codeBlocks(textOf('docs/howto/get-notifications.md'));
  const { receivers } = parse(parse(secret?.body ?? '').stringData['receivers.yaml']);
  const receiver = receivers.find((each: object) => 'alertmanager' in each);
  receiver.alertmanager.url = `http://${address}`;
  const night = new Night(10 * SECOND, Date.now() - 30 * MINUTE);
  onTestFinished(() => night.stop());
  night.sendTo([receiver]);
  let underWay: Promise<unknown> = Promise.resolve();
  night.answer = (message) => {
    const reply = post(message);
    underWay = reply;
    return reply;
  };
  const urgentAfter = async (count: number) => {
    for (let step = 0; step < 6; step += 1) {
      await night.clock.advance(10 * SECOND);
      await underWay;
    }
    await vi.waitFor(() => expect(pager.received).toHaveLength(count), DEADLINE);
    expect(pager.received.at(-1)?.path).toBe('/urgent');
    return pager.received.at(-1)?.body;
  };

  const since = new Date(night.clock.wallMs()).toISOString();
  const detector = 'ErrorRate';
  const problems = [
    { workload: 'web', workloadUid: 'web', detector, state: 'Firing', lastTransitionTime: since },
  ];
  night.say('web', { state: 'Open', reason: 'NoRemedy', problems, harm: {} }, 'web', {
    detector,
    since,
  });
  const { groupKey } = await urgentAfter(1);
  night.ask('web');
  expect(await urgentAfter(2)).toMatchObject({
    groupKey,
    commonAnnotations: { commands: expect.stringContaining('approve') },
  });
});
