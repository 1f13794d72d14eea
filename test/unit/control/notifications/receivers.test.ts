// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { parseReceivers } from '../../../../src/control/notifications/receivers.ts';

const SECRET = 'https://hooks.slack.test/T0/B0/secret';
const having = (receiver: object, file: object = {}) =>
  JSON.stringify({ ...file, receivers: [{ name: 'night', slack: { url: SECRET }, ...receiver }] });

describe('parseReceivers', () => {
  it('reads who is told, how, and of which namespaces', () => {
    expect(
      parseReceivers(having({ namespaces: ['shop'] }, { cluster: 'prod', quiet: '1h' })),
    ).toEqual({
      cluster: 'prod',
      quietMs: 3_600_000,
      receivers: [
        { name: 'night', format: 'slack', namespaces: ['shop'], address: { url: SECRET } },
      ],
    });
  });

  it.each([
    [
      'a field that does not exist',
      having({ [SECRET]: 1 }),
      /^receivers\.0 has an unknown field: expected one of name, namespaces, races, webhook, slack, alertmanager$/,
    ],
    [
      'a misspelt field of an address',
      having({ slack: { url: SECRET, chanel: 'secret' } }),
      /^receivers\.0\.slack has an unknown field: expected one of url, authorization, channel$/,
    ],
    [
      'the web API of Slack without a channel',
      having({
        slack: { url: 'https://slack.test/api/chat.postMessage', authorization: 'secret' },
      }),
      /^receivers\.0\.slack must have `channel` and `authorization`/,
    ],
    [
      'the web API of Slack without a token',
      having({ slack: { url: 'https://slack.test/api/chat.postMessage', channel: 'secret' } }),
      /^receivers\.0\.slack must have `channel` and `authorization`/,
    ],
    ['days', having({}, { quiet: '1d' }), /^quiet must be a duration from 0s to 24h/],
    ['one namespace', having({ namespaces: 'secret' }), /namespaces is required, .* array$/],
    [
      'two formats',
      having({ webhook: { url: SECRET } }),
      /^receivers\.0 must have exactly one of webhook, slack, alertmanager$/,
    ],
    ['no URL', having({ slack: { url: 'secret' } }), /^receivers\.0\.slack\.url must be a URL/],
    [
      'a password in the URL',
      having({ slack: { url: 'https://a:secret@x.test' } }),
      /without a user name and password$/,
    ],
    [
      'a name with a space',
      having({ name: 'secret name' }),
      /^receivers\.0\.name must be a DNS label/,
    ],
    [
      'a header of two lines',
      having({ slack: { url: SECRET, authorization: 'secret\nX: y' } }),
      /authorization is invalid$/,
    ],
    ['no YAML', `receivers: [${SECRET}`, /is not valid YAML at line 1/],
    ['a star without quotes', 'cluster: *secret', /must be quoted$/],
    ['nothing', '', /^the file is required/],
  ])('says what is wrong with %s, and repeats no secret', (_, text, message) => {
    expect(() => parseReceivers(text)).toThrow(message);
    expect(() => parseReceivers(text)).not.toThrow(/secret/);
  });
});
