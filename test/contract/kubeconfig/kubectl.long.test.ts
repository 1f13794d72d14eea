// SPDX-License-Identifier: Apache-2.0
// Real kubectl and the bundled plugin, as processes, on the same kubeconfigs. They must agree.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parse } from 'yaml';
import { shellQuoted } from '../../../src/base/domain/text/shell-quote.ts';
import { bundlePlugin } from '../../../tools/package/plugin.ts';
import { ensureBinaries } from '../../rig/toolchain/ensure-binaries.ts';
import { runCommand } from '../../rig/toolchain/run-command.ts';
import {
  CASES,
  type Case,
  oidc,
  plugin,
  prints,
  READING,
  type Setup,
  seenBy,
  write,
} from './cases.ts';
import { type Site, startSite } from './site.ts';

let site: Site;
let clients: readonly (readonly string[])[];

beforeAll(async () => {
  site = await startSite();
  const { kubectl } = await ensureBinaries(['kubectl'], { kubernetes: 'packaged' });
  const script = join(site.folder, 'plugin.cjs');
  await bundlePlugin(script);
  clients = [
    [kubectl, 'get', '--raw', '/api'],
    [process.execPath, script, ...READING],
  ];
});
afterAll(() => site.stop());

/** Runs kubectl, then the plugin. @param typed gives each a terminal, on which this is typed */
const runBoth = async (setup: Setup, typed?: string) => {
  const results = [];
  for (const client of clients) {
    const KUBECONFIG = await write(site, setup);
    const own = { PATH: process.env['PATH'], HOME: site.folder, NODE_COMPILE_CACHE: site.folder };
    const env = { ...own, KUBECONFIG, ...setup.environment };
    const words = [...client, ...(setup.flags ?? [])];
    const inTerminal = ['script', '-qec', words.map(shellQuoted).join(' '), '/dev/null'];
    const [file = '', ...args] = typed === undefined ? words : inTerminal;
    const { code, stderr } = await runCommand(file, args, { env, input: typed });
    const saved = parse(
      await readFile(KUBECONFIG, 'utf8').then((text) => text.split('\n---')[0] ?? ''),
      { uniqueKeys: false },
    );
    results.push({ isDone: code === 0, seen: seenBy(site), stderr, user: saved.users[0].user });
  }
  return results;
};

const WITHOUT_CA = { 'certificate-authority': undefined };

/** A process reads the system's CAs once. */
// biome-ignore format: one kubeconfig a line
const SYSTEM_CASES: readonly Case[] = [
  ['a CA of the system', 'Bearer t', (s) => ({ cluster: WITHOUT_CA, environment: { SSL_CERT_FILE: s.root } })],
  ['an intermediate CA of the system', 'Bearer t', (s) => ({ cluster: { ...WITHOUT_CA, server: s.belowMiddle }, environment: { SSL_CERT_FILE: s.middle } })],
  ["a folder of the system's CAs", 'Bearer t', (s) => ({ cluster: WITHOUT_CA, environment: { SSL_CERT_DIR: s.folder } })],
  ['a CA of the system, where the kubeconfig names another', /trusted CA/, (s) => ({ cluster: { 'certificate-authority': s.otherRoot }, environment: { SSL_CERT_FILE: s.root } })],
  ['an issuer with a CA of the system', 'Bearer refreshed', (s) => ({ ...oidc(s, { 'idp-certificate-authority': undefined }), environment: { SSL_CERT_FILE: s.root } })],
];

it.each([...CASES, ...SYSTEM_CASES])('%s', async (_, outcome, setupOf) => {
  const [theirs, ours] = await runBoth(setupOf(site));
  const isDone = typeof outcome === 'string';
  const expected = { isDone, seen: isDone ? outcome : '' };
  expect(theirs).toMatchObject(expected);
  const stderr = isDone ? '' : expect.stringMatching(outcome);
  expect(ours).toMatchObject({ ...expected, stderr });
  // The same tokens are saved. kubectl also rewrites paths.
  const tokensOf = ({ 'id-token': id, 'refresh-token': refresh }: Record<string, string> = {}) => [
    id,
    refresh,
  ];
  expect(tokensOf(ours?.user['auth-provider']?.config)).toEqual(
    tokensOf(theirs?.user['auth-provider']?.config),
  );
});

it('shows the device code of a login', async () => {
  const both = await runBoth(plugin(`echo enter ABCD >&2\n${prints({ token: 'p' })}`));
  expect(both).toMatchObject(Array(2).fill({ seen: 'Bearer p', stderr: 'enter ABCD\n' }));
});

it.each([
  ['Always', 'Bearer 1-secret'],
  ['IfAvailable', 'Bearer 1-secret'],
  ['Never', 'Bearer 0-'],
])('on a terminal, with interactiveMode %s', async (interactiveMode, seen) => {
  const told = `I=$(echo $KUBERNETES_EXEC_INFO | grep -c '"interactive":true')`;
  const setup = plugin(`${told}; read WORD\n${prints({ token: '$I-$WORD' })}`, { interactiveMode });
  expect(await runBoth(setup, 'secret\n')).toMatchObject(Array(2).fill({ isDone: true, seen }));
});
