// SPDX-License-Identifier: Apache-2.0
import { copyFile, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { connect } from '../../../src/cli/cluster.ts';
import { commands } from '../../../src/cli/commands/index.ts';
import { runCommandLine } from '../../../src/cli/program.ts';
import { explainFailure } from '../../../src/cli/ui/remedies.ts';
import type { Endpoint } from '../../../src/kubernetes/client/transport/credentials.ts';
import {
  inClusterEndpoint,
  kubeconfigEndpoint,
} from '../../../src/kubernetes/client/transport/kubeconfig.ts';
import { createTransport } from '../../../src/kubernetes/client/transport/transport.ts';
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import { IS_LONG } from '../../length.ts';
import { CASES, oidc, plugin, prints, READING, type Setup, seenBy, write } from './cases.ts';
import { type Site, startSite } from './site.ts';

let site: Site;
beforeAll(async () => {
  site = await startSite();
});
afterAll(() => site.stop());

const SHORT = /intermediate CA|^another CA|plain HTTP|^a plugin$|expired ID token|outlasts/;

it.each(CASES.filter(([name]) => IS_LONG || SHORT.test(name)))(
  'the command line with %s',
  async (_, outcome, setupOf) => {
    const setup = setupOf(site);
    let complaint = '';
    const code = await runCommandLine({
      argv: [...READING, ...(setup.flags ?? [])],
      program: 'homeostat',
      commands,
      environment: { KUBECONFIG: await write(site, setup) },
      out: () => undefined,
      complain: (text) => {
        complaint += text;
      },
      columns: null,
      isColoured: false,
      now: Date.now,
    });
    expect({ seen: seenBy(site), complaint, isDone: code === 0 }).toEqual(
      typeof outcome === 'string'
        ? { seen: outcome, complaint: '', isDone: true }
        : { seen: '', complaint: expect.stringMatching(outcome), isDone: false },
    );
  },
);

describe('a process that keeps running', () => {
  const GET = { method: 'GET', path: '/api', deadlineMs: 15_000 } as const;
  const transportTo = (endpoint: Endpoint, waitsForLogin = false) => {
    const clock = new VirtualClock();
    const transport = createTransport({ endpoint, clock, waitsForLogin, userAgent: () => 'test' });
    onTestFinished(() => transport.close());
    /** @returns who the server sees */
    const call = async (): Promise<string> => {
      site.callers.clear();
      await transport.request(GET);
      return seenBy(site);
    };
    return { clock, transport, call };
  };
  const start = async (setup: Setup, waitsForLogin = false) => {
    await writeFile(join(site.folder, 'runs'), '');
    return transportTo(await kubeconfigEndpoint({ path: await write(site, setup) }), waitsForLogin);
  };
  const COUNT = 'cd $(dirname $0); echo >> runs; N=$(grep -c "" runs)\n';
  const runs = async () => (await readFile(join(site.folder, 'runs'))).length;

  it('trusts an intermediate CA inside a pod', async () => {
    const directory = site.folder;
    const root = await readFile(site.root);
    onTestFinished(() => writeFile(site.root, root));
    await copyFile(site.middle, join(directory, 'ca.crt'));
    for (const name of ['token', 'namespace']) await writeFile(join(directory, name), 'own');
    const { hostname: host, port } = new URL(site.belowMiddle);
    const { call } = transportTo(await inClusterEndpoint({ host, port, directory }));
    expect(await call()).toBe('Bearer own');
  });

  it('keeps a login until it expires, or for good if it names no time', async () => {
    const expirationTimestamp = new Date(new VirtualClock().wallMs() + 600_000).toISOString();
    const [first, later] = [prints({ token: '$N', expirationTimestamp }), prints({ token: '$N' })];
    const { clock, call } = await start(
      plugin(`${COUNT}if [ $N = 1 ]; then ${first}\nelse ${later}\nfi`),
    );
    const seen = [await call()];
    for (const ms of [599_000, 2_000, 86_400_000]) {
      await clock.advance(ms);
      seen.push(await call());
    }
    expect(seen).toEqual(['Bearer 1', 'Bearer 1', 'Bearer 2', 'Bearer 2']);
  });

  it('logs in once more for all requests that the server refuses', async () => {
    const script = `${COUNT}[ $N = 1 ] && N=revoked\n${prints({ token: '$N' })}`;
    const { transport } = await start(plugin(script));
    await Promise.all(Array.from({ length: 8 }, () => transport.request(GET)));
    expect([seenBy(site), await runs()]).toEqual(['Bearer 2', 2]);
  });

  it('pauses after a failed login, says so in the console, and recovers', async () => {
    const { clock, call } = await start(
      plugin(`${COUNT}[ $N = 1 ] && exit 1\n${prints({ token: 'p' })}`),
    );
    await expect(call()).rejects.toMatchObject({ reason: 'LoginFailed', sent: 'no' });
    const shown = await call().catch((error) =>
      explainFailure(error, '', { program: '', server: '' }),
    );
    expect([shown, await runs()]).toMatchObject([{ reason: 'Unauthenticated' }, 1]);
    await clock.advance(10_000);
    expect(await call()).toBe('Bearer p');
  });

  it.each([
    ['waits for a person beyond the deadline', true, 'Bearer p'],
    ["keeps the operator's deadline during a login", false, 'LoginFailed'],
  ])('%s', async (_, waitsForLogin, outcome) => {
    const answered = join(site.folder, 'answered');
    await rm(answered, { force: true });
    const script = `until [ -e ${answered} ]; do sleep 0.02; done\n${prints({ token: 'p' })}`;
    const { clock, call } = await start(plugin(script), waitsForLogin);
    const result = call().catch(({ reason }) => reason);
    await clock.advance(1);
    await clock.advance(60_000);
    await writeFile(answered, '');
    expect(await result).toBe(outcome);
  });

  it('sees a new token in the kubeconfig, but never sends that of another server', async () => {
    const { clock, call } = await start({ user: { token: 'revoked' } });
    await expect(call()).rejects.toMatchObject({ code: 401 });
    await write(site, { user: { token: 'new' } });
    expect(await call()).toBe('Bearer new');
    await write(site, { cluster: { server: site.strict }, user: { token: 'foreign' } });
    await clock.advance(60_000);
    expect(await call()).toBe('Bearer new');
  });

  it('saves refreshed tokens, and changes nothing else', async () => {
    const { call } = await start({ ...oidc(site), edit: (text) => `# mine\n${text}` });
    const read = async () =>
      String(await readFile(join(site.folder, 'config'))).replace(/eyJ[^.]*\..*/, 'ID');
    const before = await read();
    await call();
    expect(await read()).toBe(before.replace('first', 'second'));
  });
});

it("does not fall back from a broken kubeconfig to the pod's own cluster", async () => {
  const KUBECONFIG = await write(site, { context: { cluster: 'none' } });
  const { hostname, port } = new URL(site.usual);
  const pod = { KUBERNETES_SERVICE_HOST: hostname, KUBERNETES_SERVICE_PORT: port };
  await expect(connect({}, { KUBECONFIG, ...pod })).rejects.toThrow('"none", which does not exist');
});
