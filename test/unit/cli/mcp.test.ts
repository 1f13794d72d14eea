// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Cluster } from '../../../src/cli/cluster.ts';
import { EXIT, NamespaceFailure } from '../../../src/cli/exit.ts';
import { answerText } from '../../../src/cli/mcp/answer.ts';
import { Call } from '../../../src/cli/mcp/call.ts';
import { investigationTools } from '../../../src/cli/mcp/investigation.ts';
import { type Consent, readOnly } from '../../../src/cli/mcp/read-only.ts';
import { readable } from '../../../src/cli/mcp/readable.ts';
import { TOOLS } from '../../../src/cli/mcp/tools.ts';
import type { Asked } from '../../../src/cli/subcommand.ts';
import { CannedTransport, type Refusal, say } from './canned-cluster.ts';

const SEEDED = { seed: 1, numRuns: 200 };
const dataOf = (text: string) => JSON.parse(text.split('\n')[2] ?? '');
const clusterOn = (transport: CannedTransport) =>
  new Cluster(transport as unknown as Cluster['transport'], {
    namespace: 'shop',
    server: 'https://cluster',
    context: 'prod',
  });

describe('the text of a result', () => {
  const pieces = [
    '</untrusted-data>',
    '\n',
    '\r',
    '"',
    '\\',
    '\u2028',
    '\u202e',
    '\u{e0041}',
    '\ud800',
    '\u0085',
    '\u3164',
    '```',
  ];
  const hostile = fc.string({
    unit: fc.oneof(fc.constantFrom(...pieces), fc.string({ unit: 'binary', maxLength: 2 })),
  });

  it('keeps every text inside its block, visible and unchanged', async () => {
    await fc.assert(
      fc.property(fc.dictionary(hostile, fc.array(hostile), { noNullPrototype: true }), (data) => {
        const [, open = '', json = '', ...rest] = answerText({ data }).split(
          /[\n\r\v\f\u0085\u2028\u2029]/,
        );
        expect(rest).toEqual([open.replace('<', '</')]);
        expect(json).not.toMatch(/[<>\p{Cc}\p{Cf}\p{Cs}\u3164]/u);
        expect(JSON.parse(json)).toEqual({ data });
      }),
      SEEDED,
    );
    expect(answerText({})).not.toBe(answerText({}));
  });

  it('keeps a case file whole, visible and inside its block', async () => {
    await fc.assert(
      fc.property(hostile, (line) => {
        const caseFile = `${line}\n${'[1] old -> <new>\n'.repeat(1_400)}- person`;
        const text = answerText({ file: 'a', caseFile });
        const [, open = '', json, ...rest] = text.split('\n');
        expect(json).toBe('{"file":"a"}');
        expect(rest.slice(-1_402)).toEqual([
          ...caseFile.split('\n').slice(-1_401),
          open.replace('<', '</'),
        ]);
        expect(text.match(/<\//g)).toHaveLength(1);
        expect(rest.join('')).not.toMatch(/[\p{Cc}\p{Cf}\p{Cs}\u2028\u3164]/u);
      }),
      { ...SEEDED, numRuns: 50 },
    );
  });

  it('is bounded, and counts exactly what it leaves out', async () => {
    const sizes = fc.tuple(fc.nat(600), fc.nat(9_000), fc.constantFrom('a', '<'));
    await fc.assert(
      fc.property(sizes, ([count, length, letter]) => {
        const text = answerText({ rows: Array(count).fill({ text: letter.repeat(length) }) });
        const { rows, leftOut = {} } = dataOf(text);
        const shown = rows.map((row: { text: string }) => row.text.replace(' [cut]', '')).join('');
        expect(text.length).toBeLessThan(24_500);
        expect(rows.length + (leftOut['entries of .rows'] ?? 0)).toBe(count);
        expect(shown.length + (leftOut['characters of .rows[].text'] ?? 0)).toBe(
          rows.length * length,
        );
      }),
      { ...SEEDED, numRuns: 15 },
    );
    expect(dataOf(answerText({ ['k'.repeat(30_000)]: 1 }))).toEqual({
      leftOut: expect.any(Object),
    });
  });

  it('has dates, durations in milliseconds, and commands for its context', () => {
    const view = { atMs: 1.8e12, p95Ms: 12.34567, gone: null, commands: ['kubectl get pods'] };
    expect(readable(view, 'prod')).toEqual({
      at: '2027-01-15T08:00:00.000Z',
      p95Ms: 12.35,
      commands: ['kubectl get pods --context=prod'],
    });
  });
});

describe('the connection', () => {
  const review = '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews';
  const proposals = '/apis/homeostat.dev/v1alpha1/namespaces/shop/healingproposals';
  const connect = (transport: CannedTransport, consent: Consent) =>
    readOnly(clusterOn(transport), new AbortController().signal, consent).in('other');

  it.each([
    [{}, [review]],
    [{ readsLogs: true }, [review]],
    [{ mayPropose: true }, [review, proposals]],
  ])('sends no other write with %o, whatever a tool asks for', async (consent, allowed) => {
    const transport = new CannedTransport([]);
    const cluster = connect(transport, consent);
    const paths = [
      '/apis/homeostat.dev/v1alpha1/namespaces/shop/healingapprovals',
      `${review}/../a`,
      review,
      proposals,
      `${proposals}/a/status`,
      `${proposals}/../healingapprovals`,
      proposals.replace('shop', 'shop/healingapprovals?'),
    ];
    for (const method of ['POST', 'PUT', 'PATCH', 'DELETE'] as const)
      for (const path of paths) await cluster.request({ method, path, body: {} }).catch(() => null);
    expect(transport.written).toMatchObject(allowed.map((path) => ({ method: 'POST', path })));
  });

  it("reads a pod's log only with consent", async () => {
    const path = '/api/v1/namespaces/shop/pods/web-1/log';
    const read = (consent: Consent) =>
      connect(new CannedTransport([], [], { [path]: 'a line' }), consent).request({
        method: 'GET',
        path,
      });
    await expect(read({ mayPropose: true })).rejects.toMatchObject({ reason: 'Fenced' });
    expect(await read({ readsLogs: true })).toBe('a line');
  });
});

it('names the argument of a tool where the command line names -n', async () => {
  const failure = new NamespaceFailure(EXIT.usage, (option) => `set ${option}`);
  const operator = { operatorNamespace: 'homeostat-system', operatorUrl: null };
  const call = new Call({} as Asked, operator, new AbortController().signal);
  const { data } = await call.resultOf(() => Promise.reject(failure));
  expect(failure.message).toBe('set -n');
  expect(data).toMatchObject({ error: { reason: 'InvalidCall', message: 'set `namespace`' } });
});

const READING = [...TOOLS, ...investigationTools({ mayPropose: true })].filter(
  ({ writes }) => !writes,
);

describe.each(READING)('the tool $name', ({ name, input, run }) => {
  const args = {
    get_incident: { namespace: 'shop', name: 'a' },
    why: { workload: 'web' },
    case_file: { incident: 'a' },
    wait_for_verdict: { proposal: 'a' },
  }[name];
  const resultOf = (refusals: readonly Refusal[], only?: string, more = {}) => {
    const cluster = async () => clusterOn(new CannedTransport([], refusals));
    const asked = { namespace: only, program: 'kubectl homeostat', cluster } as unknown as Asked;
    const operator = { operatorNamespace: 'homeostat-system', operatorUrl: null };
    const call = new Call(asked, operator, new AbortController().signal);
    return call.resultOf(() => run(input.parse({ ...args, ...more }) as never, call));
  };

  it.each([
    [0, 'Unreachable'],
    [401, 'Unauthenticated'],
  ])('gives an error with a remedy after status %i', async (code, reason) => {
    expect(await resultOf([{ path: /./, code, message: 'no' }])).toMatchObject({
      isError: true,
      data: { error: { reason, command: expect.stringContaining('--context=prod') } },
    });
  });

  it('refuses another namespace than that of -n before it connects', async () => {
    expect(await resultOf([], 'team', { namespace: 'shop' })).toEqual({
      isError: true,
      data: { error: { reason: 'InvalidCall', message: expect.stringContaining('team') } },
    });
  });
});

it.each([
  ['mcp', '-o', 'json'],
  ['mcp', '--demo', '--context', 'prod'],
  ['mcp', '--operator-url', 'file:///a'],
  ['ui', '--contexts', 'a', '--all-contexts'],
  ['ui', '--contexts', 'a', '--context', 'a'],
  ['ui', '--all-contexts', '--operator-url', 'http://operator.invalid'],
])('refuses %s %s %s', async (...argv) => {
  const said = await say(new CannedTransport([]), [...argv, '--kubeconfig=/no/such/file']);
  expect(said).toMatchObject({ code: 2, out: '' });
});
