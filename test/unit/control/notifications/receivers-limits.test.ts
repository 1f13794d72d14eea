// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { parseReceivers } from '../../../../src/control/notifications/receivers.ts';

const webhook = { url: 'https://hooks.example/a' };
const names = (length: number) => Array.from({ length }, (_, at) => `n${at}`);
const one = (fields: object) => ({ receivers: [{ name: 'a', webhook, ...fields }] });

it.each([
  [/^receivers .* 16 entries/, { receivers: names(17).map((name) => ({ name, webhook })) }],
  [/^cluster .* 63 characters/, { cluster: 'a'.repeat(64), receivers: [] }],
  [/^receivers.0.namespaces .* 256 entries/, one({ namespaces: names(257) })],
  [/url .* 2048 characters/, one({ webhook: { url: webhook.url + 'a'.repeat(2048) } })],
  [/authorization .* no-break/, one({ webhook: { ...webhook, authorization: 'Bearer\u00a0a' } })],
])('names the limit: %s', (message, file) => {
  expect(() => parseReceivers(JSON.stringify(file))).toThrow(message);
});

it.each(['', '# later\n'])('says that %j is empty', (text) => {
  expect(() => parseReceivers(text)).toThrow(/empty/);
});

it('trims the line break that a block scalar leaves after an authorization', () => {
  const file = one({ webhook: { ...webhook, authorization: 'Bearer a\n' } });
  expect(parseReceivers(JSON.stringify(file)).receivers[0]?.address.authorization).toBe('Bearer a');
});
