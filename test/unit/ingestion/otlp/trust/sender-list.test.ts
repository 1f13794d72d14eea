// SPDX-License-Identifier: Apache-2.0
import { hash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import {
  readSenderList,
  type SenderList,
} from '../../../../../src/ingestion/otlp/trust/sender-list.ts';

const TOKEN = 'a-token-of-some-length';
const OTHER = 'another-token-of-length';
const sha256 = (text: string) => hash('sha256', text);

const listOf = (text: string, files: Record<string, string> = {}): Promise<SenderList> =>
  readSenderList('/etc/senders/senders.yaml', async (path) => {
    const content = { '/etc/senders/senders.yaml': text, ...files }[path];
    if (content === undefined) throw new Error(`no such file ${path}`);
    return Buffer.from(content);
  });

describe('readSenderList', () => {
  it('reads every kind of proof and both kinds of namespaces', async () => {
    const list = await listOf(
      `
senders:
  - { name: a, namespaces: "*", tokenFile: a.token }
  - { name: b, namespaces: [shop, bank, shop], tokenSha256: ["${sha256('1')}", "${sha256('2').toUpperCase()}"] }
  - { name: c, namespaces: [], certificate: { uri: "spiffe://x/y" } }
spiffe: { trustDomain: cluster.local }
`,
      { '/etc/senders/a.token': `${TOKEN}\n\n${OTHER}  \n` },
    );
    expect(list).toEqual({
      trustDomain: 'cluster.local',
      senders: [
        {
          sender: { name: 'a', speaksFor: '*' },
          proofs: { tokens: [TOKEN, OTHER].map((token) => hash('sha256', token, 'buffer')) },
        },
        {
          sender: { name: 'b', speaksFor: ['bank', 'shop'] },
          proofs: { tokens: ['1', '2'].map((text) => hash('sha256', text, 'buffer')) },
        },
        { sender: { name: 'c', speaksFor: [] }, proofs: { tokens: [], uri: 'spiffe://x/y' } },
      ],
    });
  });

  it('reads which ServiceAccounts may send, and those on the list', async () => {
    const listed = '{ name: a, namespaces: "*", serviceAccount: telemetry/node-collector }';
    const list = await listOf(`{ serviceAccounts: { audience: homeostat }, senders: [${listed}] }`);
    expect(list).toMatchObject({
      serviceAccounts: { audience: 'homeostat' },
      senders: [
        {
          sender: { name: 'a', speaksFor: '*' },
          proofs: { serviceAccount: 'telemetry/node-collector' },
        },
      ],
    });
    const some = await listOf('serviceAccounts: { audience: "https://x/y", namespaces: [b, a] }');
    expect(some.serviceAccounts).toEqual({ audience: 'https://x/y', namespaces: ['a', 'b'] });
  });

  it('takes JSON, and a path that is absolute', async () => {
    const text = JSON.stringify({
      senders: [{ name: 'a', namespaces: ['shop'], tokenFile: '/run/token' }],
    });
    expect((await listOf(text, { '/run/token': TOKEN })).senders).toHaveLength(1);
  });

  it('reads what senders share by anchors and merged keys', async () => {
    const list = await listOf(`
common: &common
  namespaces: &shop [shop, shop-staging]
senders:
  - { <<: *common, name: a, tokenSha256: ${sha256('1')} }
  - { name: b, namespaces: *shop, certificate: { dnsName: gateway.shop.svc } }
`).catch(({ message }: Error) => message);
    expect(list).toContain('has common; the known fields are senders');
    const shared = await listOf(`
senders:
  - &first { name: a, namespaces: &shop [shop, shop-staging], tokenSha256: ${sha256('1')} }
  - { <<: *first, name: b, tokenSha256: ${sha256('2')} }
  - { name: c, namespaces: *shop, certificate: { dnsName: gateway.shop.svc } }
`);
    expect(shared.senders.map(({ sender }) => sender)).toEqual(
      ['a', 'b', 'c'].map((name) => ({ name, speaksFor: ['shop', 'shop-staging'] })),
    );
  });

  it('reads files as people save them: UTF-16, Windows line ends, blocks with nothing in them', async () => {
    const text = `senders:\r\n- name: a\r\n  namespaces: [shop]\r\n  tokenFile: t\r\n  certificate:\r\nspiffe:\r\n`;
    const save = (content: string) => Buffer.from(`\ufeff${content}`, 'utf16le');
    const list = await readSenderList('/s/senders.yaml', async (path) =>
      save(path === '/s/t' ? `${TOKEN}\r\n` : text),
    );
    expect(list).toEqual({
      trustDomain: '',
      senders: [
        {
          sender: { name: 'a', speaksFor: ['shop'] },
          proofs: { tokens: [hash('sha256', TOKEN, 'buffer')] },
        },
      ],
    });
  });

  it('refuses aliases that would grow without end', async () => {
    const levels = Array.from({ length: 9 }, (_, i) => {
      const each = i === 0 ? 'x' : `*a${i - 1}`;
      return `a${i}: &a${i} [${Array(10).fill(each).join(', ')}]`;
    });
    await expect(listOf(levels.join('\n'))).rejects.toThrow('more than 1000 aliases');
  });

  const proof = `tokenSha256: ${sha256(TOKEN)}`;
  it.each([
    ['what is no YAML', 'senders:\n  - name: [', 'is not valid YAML at line 2, column'],
    ['an alias of nothing', 'senders: *all', 'alias'],
    [
      'a tab',
      'senders:\n\t- name: a',
      'line 2, column 1: tabs are not allowed for indentation: use spaces',
    ],
    ['a star without quotes', `senders: [{ name: a, namespaces: * }]`, '* must be quoted'],
    [
      'a star in a list',
      `senders: [{ name: a, namespaces: ["*"], tokenSha256: ${sha256(TOKEN)} }]`,
      'for all of them write `namespaces: "*"`',
    ],
    ['a number as a name', 'senders: [{ name: 12, namespaces: "*" }]', 'must be quoted'],
    [
      'a list of namespaces that was emptied',
      'serviceAccounts: { audience: a, namespaces: }',
      'serviceAccounts.namespaces must be "*" or a list',
    ],
    ['a list instead of an object', '[]', 'must be an object'],
    [
      'a field that does not exist',
      `senders: []\nsender: []`,
      'has sender; the known fields are senders',
    ],
    ['a misspelt field', `senders: [{ name: a, namespace: [x], ${proof} }]`, 'has namespace;'],
    ['no namespaces', `senders: [{ name: a, ${proof} }]`, 'senders[0].namespaces must be "*"'],
    [
      'a namespace that cannot be',
      `senders: [{ name: a, namespaces: [A_B], ${proof} }]`,
      'namespaces',
    ],
    ['no name', `senders: [{ namespaces: "*", ${proof} }]`, 'senders[0].name'],
    ['no proof', 'senders: [{ name: a, namespaces: "*" }]', 'has no credentials'],
    [
      'an empty certificate',
      'senders: [{ name: a, namespaces: "*", certificate: {} }]',
      'no credentials',
    ],
    [
      'two fields of a certificate',
      'senders: [{ name: a, namespaces: "*", certificate: { uri: a, dnsName: b } }]',
      'must have one field',
    ],
    [
      'a hash that is none',
      'senders: [{ name: a, namespaces: "*", tokenSha256: abc }]',
      'tokenSha256',
    ],
    [
      'a file that is missing',
      'senders: [{ name: a, namespaces: "*", tokenFile: t }]',
      'no such file',
    ],
    [
      'two senders with one token',
      `senders: [{ name: a, namespaces: "*", ${proof} }, { name: b, namespaces: [x], ${proof} }]`,
      'the senders a and b have the same token',
    ],
    [
      'two senders with one name',
      `senders: [{ name: a, namespaces: "*", ${proof} }, { name: a, namespaces: [x], certificate: { uri: u } }]`,
      'have the same name',
    ],
    ['accounts without an audience', 'serviceAccounts: {}', 'serviceAccounts.audience'],
    [
      'an account while none is accepted',
      'senders: [{ name: a, namespaces: "*", serviceAccount: x/y }]',
      'the sender a has a serviceAccount, which needs serviceAccounts.audience',
    ],
    [
      'an account without its namespace',
      'senders: [{ name: a, namespaces: "*", serviceAccount: y }]',
      'senders[0].serviceAccount',
    ],
    [
      'two senders with one account',
      '{ serviceAccounts: { audience: z }, senders: [{ name: a, namespaces: "*", serviceAccount: x/y }, { name: b, namespaces: [x], serviceAccount: x/y }] }',
      'the senders a and b have the same serviceAccount',
    ],
    ['a trust domain that cannot be', 'spiffe: { trustDomain: "a/b" }', 'spiffe.trustDomain'],
  ])('refuses %s and says where', async (_, text, message) => {
    await expect(listOf(text)).rejects.toThrow(message);
  });

  it.each([
    ['empty', '\n \n'],
    ['short', 'secret'],
    ['with a space', 'a token with some spaces'],
  ])('refuses a token that is %s, and never repeats it', async (_, content) => {
    const text = 'senders: [{ name: a, namespaces: "*", tokenFile: t }]';
    const error = await listOf(text, { '/etc/senders/t': content }).catch((reason) => reason);
    expect(error.message).toMatch(/token/);
    if (content.trim() !== '') expect(error.message).not.toContain(content.trim());
  });

  it('never repeats a text of the list that may be a token in the wrong place', async () => {
    for (const text of [
      `senders: [{ name: a, namespaces: "*", tokenSha256: ${TOKEN} }]`,
      `senders: [{ name: a, namespaces: "*"\n tokenSha256: ${TOKEN}`,
    ]) {
      const error = await listOf(text).catch((reason) => reason);
      expect(error).toBeInstanceOf(Error);
      expect(error.message).not.toContain(TOKEN);
    }
  });
});
