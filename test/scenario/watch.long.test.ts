// SPDX-License-Identifier: Apache-2.0
// `watch` on a real node without Homeostat's CRDs. HOMEOSTAT_SCREENSHOTS names a folder for its screens.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type pg from 'pg';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CALM_MS, takeAllConnections } from '../../demo/scenarios/backend/index.ts';
import { installForge } from '../../demo/scenarios/backend/stage.ts';
import { realStage } from '../../demo/stage.ts';
import type { IncidentView } from '../../src/console/model/incident.ts';
import { programImages } from '../bench/heal/backends/images.ts';
import { show } from '../browser/drive.ts';
import { accessibilityViolations, openTab, startBrowser } from '../rig/browser.ts';
import { consoleClient } from '../rig/console-client.ts';
import { nodeAppImage } from '../rig/images/node-app-image.ts';
import type { RealNodeCluster } from '../rig/real-node/real-node-cluster.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { startRealNode } from '../rig/real-node/start-real-node.ts';
import { installPackage, startWatch } from '../rig/watch/packed.ts';

const SOURCES = ['file', 'git'] as const;
const OWNER = 'system:serviceaccount:default:owner';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const SERVER = `if (process.env.POOL_SIZE) throw new Error('POOL_SIZE must be a number');
require('http').createServer((_, response) => response.end()).listen(8080)`;
/** A Service with this API is enough to show the way through the API server. */
const EMPTY_STORE = `require('http').createServer({ maxHeaderSize: 2 ** 20 }, (request, response) => {
  console.log('query', 'authorization' in request.headers ? 'with' : 'without', 'credentials');
  response.end('{"status":"success","data":{"result":[]}}');
}).listen(9090)`;

describe.skipIf(skip !== undefined)('watch on a real node', () => {
  const sessions: pg.Client[] = [];
  const watches: Record<string, Awaited<ReturnType<typeof startWatch>>> = {};
  let cluster: RealNodeCluster;
  let folder: string;
  let calmAtMs: number;
  let owner: string;

  const kubectl = async (line: string, ...more: string[]): Promise<string> => {
    const { code, stdout, stderr } = await cluster.kubectl([...line.split(' '), ...more]);
    if (code !== 0) throw new Error(`kubectl ${line}: ${stderr}`);
    return stdout;
  };

  const runNode = async (namespace: string, name: string, script: string): Promise<void> => {
    await kubectl(`create namespace ${namespace}`);
    const create = `create deployment ${name} -n ${namespace} --image=node:26-slim`;
    await kubectl(`${create} -- /usr/local/bin/node -e`, script);
  };

  const incidentIn = (from: string, namespace: string, isReady: (view: IncidentView) => unknown) =>
    cluster.waitFor(`watch explains the fault in ${namespace}`, async () => {
      const client = consoleClient(watches[from]?.url ?? '');
      const [row] = (await client.view('overview', { namespace })).broken.value?.rows ?? [];
      const view = row && (await client.view('incident', { namespace, name: row.name }));
      return view && isReady(view) ? view : undefined;
    });

  const lookAt = async ({ incident }: IncidentView): Promise<void> => {
    const { namespace, name, workload } = incident.value ?? {};
    const [browser, to] = [await startBrowser(), process.env['HOMEOSTAT_SCREENSHOTS'] ?? folder];
    try {
      for (const width of [1280, 390]) {
        const viewport = { width, height: 800 };
        const { page, problems } = await openTab(browser, watches['file']?.url ?? '', { viewport });
        const routes = {
          overview: '#/',
          workload: `#/workloads/${namespace}/${workload?.kind}/${workload?.name}`,
          incident: `#/incidents/${namespace}/${name}`,
        };
        for (const [screen, route] of Object.entries(routes)) {
          await show(page, route);
          await page.screenshot({
            path: join(to, `${namespace}-${screen}-${width}.png`),
            fullPage: true,
          });
        }
        expect.soft([...problems, ...(await accessibilityViolations(page))]).toEqual([]);
      }
    } finally {
      await browser.close();
    }
  };

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'homeostat-watch-'));
    const commands = await Promise.all(SOURCES.map((from) => installPackage(folder, from)));
    const node = await nodeAppImage({ name: 'node:26-slim', files: [], entrypoint: [] });
    const images = [node, ...(await programImages('postgres', 'gitea'))];
    cluster = await startRealNode({ name: 'watch', images, weight: 20, onProgress: console.log });
    await installForge(cluster);
    await runNode('monitoring', 'prometheus', EMPTY_STORE);
    await kubectl('expose deployment prometheus -n monitoring --port=9090');
    await runNode('shop', 'web', SERVER);
    await kubectl('patch deployment web -n shop -p', '{"spec":{"minReadySeconds":10}}');
    await kubectl('rollout status deployment/gitea -n forge');
    calmAtMs = Date.now() + CALM_MS;
    await kubectl('rollout status deployment/web -n shop');
    await kubectl('rollout status deployment/prometheus -n monitoring');
    await kubectl('set env deployment/web -n shop POOL_SIZE=ten');
    // It may write everything, and has a token that Prometheus could get.
    await kubectl('create serviceaccount owner -n default');
    await kubectl(
      'create clusterrolebinding owner --clusterrole=cluster-admin --serviceaccount=default:owner',
    );
    owner = await cluster.kubeconfigFor({
      serviceAccount: { namespace: 'default', name: 'owner' },
    });
    for (const [index, from] of SOURCES.entries())
      watches[from] = await startWatch(commands[index] ?? '', owner, '--trust', 'monitoring');
  }, 25 * 60_000);

  afterAll(async () => {
    for (const each of sessions) void each.end().catch(() => undefined);
    await Promise.all(Object.values(watches).map((each) => each.stop()));
    await cluster?.stop();
    await rm(folder, { recursive: true, force: true });
  });

  const hasFix = ({ extras }: IncidentView) => extras?.fix;

  /** The terminal has what the console has. */
  const isPrinted = (from: string, { extras }: IncidentView) =>
    cluster.waitFor('the fix is printed', () =>
      [
        ...(extras?.fix?.steps ?? []).map(({ command }) => command),
        ...(extras?.fix?.fields ?? []).map(({ path }) => path),
      ].every((text) => watches[from]?.output().includes(text)),
    );

  it.each(SOURCES)(
    'names a bad deploy from before its start, and its fix: from %s',
    async (from) => {
      const view = await incidentIn(from, 'shop', hasFix);
      if (from === 'file') await lookAt(view);
      await isPrinted(from, view);
      expect(view.extras).toMatchObject({
        fix: {
          fields: [
            {
              path: 'containers[node].env[POOL_SIZE]',
              now: 'ten',
              after: null,
              explainsError: true,
            },
          ],
          steps: [{ command: 'kubectl rollout undo deployment/web -n shop --to-revision=1' }],
        },
        log: expect.stringContaining('POOL_SIZE'),
      });
    },
  );

  it("reaches Prometheus through the API server, without the user's token", async () => {
    const log = await kubectl('logs deployment/prometheus -n monitoring');
    expect(new Set(log.trim().split('\n'))).toEqual(new Set(['query without credentials']));
  });

  describe('once PostgreSQL has no free connection', () => {
    beforeAll(async () => {
      await cluster.waitFor('Gitea has run for a while', () => Date.now() > calmAtMs);
      await takeAllConnections(realStage(cluster), sessions);
    });

    it.each(SOURCES)('names the backend, and its fix: from %s', async (from) => {
      const view = await incidentIn(from, 'forge', hasFix);
      if (from === 'file') await lookAt(view);
      await isPrinted(from, view);
      expect(view.incident.value?.diagnosis?.root).toMatchObject({
        name: 'postgres',
        errorClass: 'TooManyConnections',
      });
      expect(view.extras).toMatchObject({
        investigation: { path: [{ from: 'gitea', to: 'postgres' }] },
        fix: { steps: [{ command: 'kubectl delete pod postgres-0 -n forge' }] },
      });
    });
  });

  it('needs no CRD, and has changed no object', async () => {
    for (const each of Object.values(watches)) expect(await each.stop()).toBe(0);
    expect(await kubectl('get crds -o name')).not.toContain('homeostat');
    // This write shows that the log has those of this user.
    await cluster.kubectl(['create', 'configmap', 'last', '-n', 'shop'], { kubeconfig: owner });
    const writes = (await cluster.audit.read()).filter(({ user }) => user.username === OWNER);
    expect(writes.map(({ objectRef }) => objectRef?.name)).toEqual(['last']);
  });
});
