// SPDX-License-Identifier: Apache-2.0
// From a case file to a verdict over MCP, on the simulated shop with the operator's own loop.
import { join } from 'node:path';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import { PROPOSALS } from '../../src/api/healing-proposal.ts';
import { NO_LOG_QUOTES } from '../../src/base/domain/cluster/marks.ts';
import { KINDS } from '../../src/cli/kinds.ts';
import { Call } from '../../src/cli/mcp/call.ts';
import { simulationOf } from '../../src/cli/mcp/demo.ts';
import { investigationTools } from '../../src/cli/mcp/investigation.ts';
import type { Consent } from '../../src/cli/mcp/read-only.ts';
import type { Asked } from '../../src/cli/subcommand.ts';
import { BUILT_IN } from '../../src/kubernetes/client/resource.ts';
import { ModelledCluster } from '../../src/offline/demo/modelled-cluster.ts';
import { DEPLOYMENTS } from '../../src/offline/demo/shop.ts';
import { ROOT } from '../docs/markdown.ts';
import { mcpClient } from '../rig/mcp-client.ts';

const UNDO = 'undo:deployment/web';
const ANSWER = { cause: 'Deployment/web', items: [1], sentence: 'A bad release.', entry: UNDO };
/** A line of the pods' logs, and a value that the deploy has changed. */
const QUOTES = ['listening on port', 'cents'];

it('takes the official client from the status to a verified fix, with --demo', async () => {
  const { client, call } = await mcpClient([join(ROOT, 'src/cli/main.ts'), 'mcp', '--demo']);
  const { tools } = await client.listTools();
  expect(tools.filter((each) => !each.annotations?.readOnlyHint)).toMatchObject([
    { name: 'propose' },
  ]);
  // Some clients drop a tool whose schema has a union, and some models send null for what they omit.
  expect(JSON.stringify(tools.map((each) => each.inputSchema))).not.toMatch(/"anyOf"|"null"/);
  expect(tools.find((each) => each.name === 'propose')?.inputSchema).toMatchObject({
    required: ['file', 'items', 'sentence', 'entry'],
    additionalProperties: false,
  });
  const status = await call('status');
  const { name } = status.openIncidents.rows[0];
  const reads = [
    await call('get_incident', { namespace: 'shop', name }),
    await call('why', { workload: 'web' }),
    ...(await Promise.all(['service_graph', 'verify', 'scan'].map((each) => call(each)))),
  ];
  const file = await call('case_file', { incident: name, workload: null });
  for (const text of [...QUOTES, `- ${UNDO}:`]) expect(file.caseFile).toContain(text);

  const proposed = await call('propose', {
    file: file.file,
    ...ANSWER,
    advice: 'Look. '.repeat(200),
    model: null,
  });
  expect(proposed).toMatchObject({
    isFinal: false,
    action: { phase: 'AwaitingApproval' },
    approval: { command: expect.stringMatching(/approve .*--context=simulated-shop/) },
  });
  const { proposal } = proposed;
  expect(await call('wait_for_verdict', { proposal, seconds: 0 })).toEqual(proposed);
  const follow = async () => {
    for (let calls = 1; ; calls += 1) {
      const state = await call('wait_for_verdict', { proposal });
      if (state.isFinal !== false || calls === 20) return state;
    }
  };
  const verdicts = await Promise.all([follow(), follow()]);
  for (const each of verdicts) expect(each).toMatchObject({ isFinal: true, verdict: 'Effective' });
  for (const each of [status, ...reads, file, proposed, ...verdicts])
    expect(each).toMatchObject({ isError: false, simulated: expect.any(String) });
});

describe('a server', () => {
  let shop: ModelledCluster;
  beforeAll(async () => {
    shop = await ModelledCluster.afterBadDeploy(Date.parse('2026-03-01T00:03:21Z'), vi.fn());
  });

  const serverWith = (consent: Consent) => {
    const simulation = simulationOf(shop, 'homeostat');
    const options = { ...consent, simulation, operatorNamespace: '', operatorUrl: null };
    const tools = investigationTools(consent);
    // biome-ignore lint/suspicious/noExplicitAny: results of several tools, as JSON
    const call = async (name: string, args: object): Promise<any> => {
      const { input, run } = tools.find((each) => each.name === name)!;
      const one = new Call({} as Asked, options, new AbortController().signal);
      return (await one.resultOf(() => run(input.parse(args) as never, one))).data;
    };
    return { tools, call, read: () => call('case_file', { workload: 'web' }) };
  };
  const quotesWith = async (consent: Consent) => {
    const { caseFile } = await serverWith(consent).read();
    expect(caseFile).toContain(UNDO);
    return QUOTES.filter((each) => caseFile.includes(each));
  };
  const refusal = (text: string) => ({ error: { message: expect.stringContaining(text) } });

  it('has only the case file without --propose', () => {
    expect(serverWith({ readsLogs: true }).tools).toMatchObject([{ name: 'case_file' }]);
  });

  it('quotes only with --read-logs, and never a namespace that has opted out', async () => {
    const mark = (value: string) =>
      shop.server.update(BUILT_IN.namespaces, { name: 'shop' }, ({ metadata }) => {
        metadata.annotations = { [NO_LOG_QUOTES]: value };
      });
    expect(await quotesWith({ mayPropose: true })).toEqual([]);
    mark('true');
    expect(await quotesWith({ readsLogs: true })).toEqual([]);
    mark('false');
    expect(await quotesWith({ readsLogs: true })).toEqual(QUOTES);
  });

  it('writes nothing for an answer that does not fit its file, and says what would', async () => {
    const { call, read } = serverWith({ mayPropose: true });
    const { file } = await read();
    const propose = (change: object) => call('propose', { ...ANSWER, file, ...change });
    expect([
      await propose({ entry: 'undo:deployment/other' }),
      await propose({ items: [1, 999] }),
      await propose({ cause: 'Deployment/other' }),
      await propose({ file: 'none' }),
      await call('wait_for_verdict', { proposal: 'none' }),
      await call('case_file', {}),
      await call('case_file', { incident: 'a', workload: 'web' }),
    ]).toMatchObject(
      [UNDO, '999', '`cause`', 'case_file', '`proposal`', '`incident`', '`incident`'].map(refusal),
    );
    await Promise.all(Array.from({ length: 32 }, read));
    expect(await propose({})).toMatchObject(refusal('case_file'));
    expect(shop.server.all(PROPOSALS)).toEqual([]);
  });

  it('refuses a stale file, and takes the same answer to a new one once', async () => {
    const { call, read } = serverWith({ mayPropose: true });
    const propose = (file: string) => call('propose', { ...ANSWER, entry: 'person', file });
    const old = await read();
    shop.server.update(DEPLOYMENTS, { namespace: 'shop', name: 'web' }, ({ metadata, spec }) => {
      metadata.generation += 1;
      spec.template.metadata.annotations.restarted = 'now';
    });
    await shop.pass(5_000);
    expect(await propose(old.file)).toMatchObject(refusal('Stale'));
    const { file } = await read();
    const noted = await propose(file);
    expect(noted).toMatchObject({ isFinal: true, result: 'Noted' });
    expect(await propose(file)).toEqual(noted);
    expect(shop.server.all(PROPOSALS).map(({ status }) => status.result)).toEqual([
      'Refused',
      'Noted',
    ]);
    expect(shop.server.all(KINDS.approvals)).toEqual([]);
  });
});
