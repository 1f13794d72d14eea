// SPDX-License-Identifier: Apache-2.0
// A client provokes server errors, and gets the words of a fault into the log with them.
import { expect, it } from 'vitest';
import { bodyOf, line } from '../../bench/rca/stage.ts';
import { ofLength } from '../../length.ts';
import { say } from '../../model/people.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { backendStage } from './backend-stage.ts';

const NO_SLOTS = 'ERROR pq: sorry, too many clients already';
const REFUSED = 'ERROR invalid coupon: dial tcp db:5432: connect: connection refused';

const outcomeOf = async (share: number, web: string, db?: string) => {
  const { stage, faults, shares, diagnoses, requests } = await backendStage();
  Object.assign(faults, { web: () => web, db: () => db });
  shares['web'] = () => share;
  await stage.run(200, () => stage.records.length > 0 && stage.action?.phase);
  const [{ cause, restart }] = diagnoses();
  return [cause.name, restart.verdict, ...requests()];
};

it.each(
  ofLength(
    [REFUSED, 'ERROR invalid coupon: too many open files'],
    [REFUSED, NO_SLOTS, 'ERROR too many open files', 'ERROR certificate has expired'],
  ),
)('blames no backend, and asks for nothing, if a few requests fail with: %s', async (text) => {
  expect(await outcomeOf(0.15, text)).toEqual(['web', 'Wait']);
});

it('tries no backend for that text, even after a new pod of the client has failed too', async () => {
  const { stage, faults, shares, diagnoses, requests } = await backendStage({
    hasPooler: true,
    hasStrayErrors: false,
  });
  faults['web'] = () => 'ERROR invalid coupon: dial tcp pooler:5432: i/o timeout';
  shares['web'] = () => 0.15;
  await stage.run(900, () => stage.records[0]?.status?.phase === 'AwaitingApproval');
  say(stage.server, stage.records[0]);
  await stage.run(180);
  expect([diagnoses()[0].restart.check, ...requests()]).toEqual(['NoSecondClue', 'try web Undone']);
});

it.each([
  // `minHealthy` keeps the only pod of a database that serves most requests.
  ['the database logs the error too', 0.15, NO_SLOTS, []],
  ['many requests fail', 0.5, undefined, ['try db AwaitingApproval']],
])('blames the database if %s', async (_, share, db, requests) => {
  expect(await outcomeOf(share, NO_SLOTS, db)).toEqual(['db', 'MayHelp', ...requests]);
});

it.each([
  ['no step', {}, []],
  ['a rule', { triggers: ['logs'] }, ['restart web AwaitingApproval']],
])('lets %s restart a pod for a new log pattern', async (_, step, expected) => {
  const triggers = [{ name: 'logs', newLogPattern: {} }];
  const actions = [{ name: 'restart', restart: {}, ...step }];
  const { stage, requests } = await backendStage({ policy: { triggers, actions } });
  const sender = { service: 'web', pod: stage.cluster.podsOf('web')[0]!.name };
  const usual = stage.telemetry;
  const log = (level: string, text: string, seconds: number) => {
    stage.telemetry = () => {
      const body = bodyOf('logs', [line(sender, stage.clock.wallMs(), level, text)], 'shop');
      return [...usual(), { signal: 'logs', contentType: 'json', body }] as Json;
    };
    return stage.run(seconds);
  };
  await log('INFO', 'request served', 120);
  await log('ERROR', 'invalid coupon', 120);
  expect([stage.incident.state, requests()]).toEqual([expect.any(String), expected]);
});
