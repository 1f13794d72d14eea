// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import type { Notification } from '../../src/control/notifications/notification.ts';
import { parseReceivers } from '../../src/control/notifications/receivers.ts';
import { problemKinds } from '../../src/control/registered.ts';
import { MINUTE, Night } from '../model/night.ts';
import { codeBlocks, textOf } from './markdown.ts';

type OptionalField = {
  [Field in keyof Notification]-?: undefined extends Notification[Field] ? Field : never;
}[keyof Notification];

const blocks = ['docs/howto/get-notifications.md', 'docs/reference/notifications.md'].flatMap(
  (page) => codeBlocks(textOf(page)),
);

describe('the pages about notifications', () => {
  it('name every field of the webhook', async () => {
    const night = new Night();
    onTestFinished(() => night.stop());
    night.consoleUrl = 'https://console.test';
    night.lead();
    const approval = { deadline: '2030-01-01T00:00:00Z', approver: 'alice' };
    for (const step of [
      () => night.open('a'),
      () => night.ask('a'),
      () => night.ask('a', 'Failed', { approval }),
      () => night.close('a', 'Escalated'),
      () => night.close('a'),
    ]) {
      step();
      await night.clock.advance(11 * MINUTE);
    }
    const sent = night.bodies().flatMap((body) => [body, ...body.questions].flatMap(Object.keys));
    expect(sent).toEqual(expect.arrayContaining(['approve', 'decisions', 'escalation', 'endedAt']));
    const page = textOf('docs/reference/notifications.md');
    // A message has only some of these. The compiler keeps the list complete.
    const optional: Record<Exclude<OptionalField, 'alerts'>, true> = {
      affected: true,
      affectedWorkloads: true,
      concurrency: true,
      crashes: true,
      decisions: true,
      diagnosis: true,
      error: true,
      escalation: true,
      isTest: true,
      link: true,
      logged: true,
      oomKills: true,
      proposal: true,
      outcome: true,
      outcomeDoubt: true,
      runbookLink: true,
      source: true,
    };
    const fields = new Set([...sent, ...Object.keys(optional)]);
    expect([...fields].filter((field) => !page.includes(`\`${field}\``))).toEqual([]);
  });

  it('list every kind of problem', () => {
    const page = textOf('docs/reference/notifications.md');
    expect(problemKinds.filter((kind) => !page.includes(`\`${kind}\``))).toEqual([]);
  });

  it('show a Secret with receivers that are understood', () => {
    const block = blocks.find(({ body }) => body.includes('kind: Secret'));
    const { stringData } = parse(block?.body ?? '') as { stringData: Record<string, string> };
    const { receivers } = parseReceivers(stringData['receivers.yaml'] ?? '', problemKinds);
    expect(receivers.map(({ format }) => format)).toEqual([
      'slack',
      'slack',
      'teams',
      'pagerduty',
      'alertmanager',
      'webhook',
    ]);
  });
});
