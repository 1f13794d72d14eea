// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { parseReceivers } from '../../src/control/notifications/receivers.ts';
import { problemKinds } from '../../src/control/registered.ts';
import { codeBlocks, textOf } from './markdown.ts';

const blocks = ['docs/howto/get-notifications.md', 'docs/reference/notifications.md'].flatMap(
  (page) => codeBlocks(textOf(page)),
);

describe('the pages about notifications', () => {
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
