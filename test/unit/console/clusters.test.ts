// SPDX-License-Identifier: Apache-2.0
import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type Open, severalClusters } from '../../../src/cli/ui/several-clusters.ts';
import { CONTEXT_HEADER } from '../../../src/console/model/clusters.ts';
import type { OverviewView } from '../../../src/console/model/overview.ts';
import type { Health, Missing, MissingReason } from '../../../src/console/model/parts.ts';
import { KEY_HEADER } from '../../../src/console/model/protocol.ts';
import { withContext } from '../../../src/console/model/with-context.ts';
import type { Reader } from '../../../src/console/reader.ts';
import { readView } from '../../../src/console/screens.ts';
import { startConsole } from '../../../src/console/server.ts';
import {
  clusterRow,
  staleCluster,
  worstClusterFirst,
} from '../../../src/console/views/clusters.ts';
import { fixedReader, SETTINGS } from '../../fixtures/console/fixed-reader.ts';
import { DEADLINE } from '../../patience.ts';

const never = () => new Promise<never>(() => undefined);
const missingFor = (reason: MissingReason): Missing => ({
  what: 'data',
  reason,
  message: reason,
  command: null,
});

const backendOf = (reader: () => Reader = () => fixedReader([])) => {
  const write = vi.fn(async () => ({ outcome: 'done', message: '', command: null }) as const);
  const writers = { decide: write, pause: write, resume: write };
  const close = vi.fn(async () => undefined);
  return { settings: SETTINGS, reader, writers, revision: () => 0, close, write };
};

const start = (contexts: readonly string[], open: Open) => {
  const time = { mono: 0, wall: 0 };
  const clusters = severalClusters(contexts, open, {
    monoMs: () => time.mono,
    wallMs: () => time.wall,
  });
  const rowOf = (name: string) =>
    clusters.overview().clusters.find(({ context }) => context === name);
  const isRead = (name: string) =>
    vi.waitFor(() => expect(rowOf(name)?.incidents).toBeTruthy(), DEADLINE);
  return { time, clusters, rowOf, isRead };
};

describe('the row of a cluster', async () => {
  const empty = await readView('overview', {}, { reader: fixedReader([]), settings: SETTINGS });
  const viewOf = (health: Health, more: Partial<OverviewView> = {}): OverviewView => ({
    ...empty,
    headline: { health, text: health },
    ...more,
  });

  it.each(['Unreachable', 'Unauthenticated'] as const)(
    'does not count objects that were watched before it became %s',
    (reason) => {
      expect(clusterRow('a', null, viewOf('ok', { missing: [missingFor(reason)] }))).toMatchObject({
        headline: { health: 'unknown' },
        problem: { reason },
        incidents: null,
        waiting: null,
      });
    },
  );

  it('keeps an old failure, but no old health', () => {
    const stale = (health: Health) => staleCluster(clusterRow('a', null, viewOf(health)), 1);
    expect([stale('ok'), stale('critical')]).toMatchObject([
      { headline: { health: 'unknown' }, staleSinceMs: 1 },
      { headline: { health: 'critical' }, staleSinceMs: 1 },
    ]);
  });

  it('is sorted worst first', () => {
    const some = { value: { rows: [], omitted: 2 } };
    const rows = Object.entries({
      z: viewOf('critical', { waiting: some }),
      y: viewOf('critical', { broken: some }),
      x: viewOf('warning'),
      w: viewOf('ok', { broken: { missing: missingFor('Forbidden') } }),
      v: viewOf('unknown'),
      u: viewOf('ok'),
    }).map(([context, view]) => clusterRow(context, null, view));
    expect(rows.toReversed().sort(worstClusterFirst)).toEqual(rows);
  });
});

describe('several clusters', () => {
  it('are shown and closed while others hang or fail', async () => {
    const good = backendOf();
    const opened: Record<string, () => ReturnType<Open>> = {
      connecting: never,
      reading: async () => ({ value: backendOf(() => fixedReader([], { list: never })) }),
      throwing: () => Promise.reject(new Error('a defect')),
      good: async () => ({ value: good }),
    };
    const { clusters, rowOf, isRead } = start(Object.keys(opened), (name) => opened[name]!());
    await isRead('good');
    const unknown = { headline: { health: 'unknown' }, incidents: null };
    expect(['connecting', 'reading', 'throwing'].map(rowOf)).toMatchObject([
      { ...unknown, problem: null },
      { ...unknown, problem: null },
      { ...unknown, problem: { reason: 'Unreachable' } },
    ]);
    await expect(clusters.backendOf('connecting')).rejects.toMatchObject({ status: 503 });
    await clusters.close();
    expect(good.close).toHaveBeenCalledOnce();
  });

  it('are connected to again after a failure, once at a time', async () => {
    const open = vi
      .fn<Open>()
      .mockResolvedValueOnce({ missing: missingFor('Unauthenticated') })
      .mockResolvedValue({ value: backendOf() });
    const { time, rowOf, isRead } = start(['a'], open);
    await vi.waitFor(() => expect(rowOf('a')?.problem?.reason).toBe('Unauthenticated'), DEADLINE);
    time.mono += 5_000;
    await Promise.all([isRead('a'), isRead('a')]);
    expect(open).toHaveBeenCalledTimes(2);
  });

  it.each(['mono', 'wall'] as const)('are stale after a while on the %s clock', async (clock) => {
    const reader = vi.fn(() => fixedReader([], { list: never }));
    reader.mockReturnValueOnce(fixedReader([]));
    const { time, rowOf, isRead } = start(['a'], async () => ({ value: backendOf(reader) }));
    await isRead('a');
    time[clock] += 14_999;
    expect(rowOf('a')?.staleSinceMs).toBeNull();
    time[clock] += 1;
    expect(rowOf('a')?.staleSinceMs).toBe(0);
    await vi.waitFor(() => expect(reader).toHaveBeenCalledTimes(2), DEADLINE);
  });
});

describe('a write', () => {
  const serve = async (shown: Parameters<typeof startConsole>[0]) => {
    const server = await startConsole(shown, new Map(), 0);
    onTestFinished(() => server.close());
    const { origin, hash } = new URL(server.url);
    const headers = { [KEY_HEADER]: hash.slice(5), 'content-type': 'application/json' };
    const pause = async (context?: string) => {
      const named = context === undefined ? {} : { [CONTEXT_HEADER]: encodeURIComponent(context) };
      const body = JSON.stringify({ target: { scope: 'everything' } });
      const init = { method: 'POST', headers: { ...headers, ...named }, body };
      return (await fetch(`${origin}/api/pause`, init)).status;
    };
    return { origin, pause };
  };

  it('goes to the context that it names, or to none', async () => {
    const names = ['prod', 'Prod', 'prod ', 'pr%6Fd', 'arn:aws:eks:eu/prod', '本番', '__proto__'];
    const backends = new Map(names.map((name) => [name, backendOf()]));
    const { clusters } = start([...names, 'down'], async (name) => {
      const value = backends.get(name);
      return value ? { value } : { missing: missingFor('Unreachable') };
    });
    const { origin, pause } = await serve(clusters);
    const written = () => names.filter((name) => backends.get(name)?.write.mock.calls.length);
    const refused = await Promise.all([undefined, '', 'other', 'constructor', 'down'].map(pause));
    expect([refused, written()]).toEqual([[404, 404, 404, 404, 503], []]);
    for (const [index, name] of names.entries())
      expect([await pause(name), written()]).toEqual([200, names.slice(0, index + 1)]);
    expect((await fetch(`${origin}/api/clusters`)).status).toBe(401);
  });

  it('of a tab that names a context is refused by a later console for one cluster', async () => {
    const backend = backendOf();
    const { pause } = await serve(backend);
    expect([await pause('prod'), backend.write.mock.calls]).toEqual([404, []]);
    expect(await pause()).toBe(200);
  });
});

describe('a command to copy', () => {
  it.each([
    'kubectl homeostat approve healingaction/web-1 @ -n shop',
    'kubectl argo rollouts retry rollout web @ -n shop',
    'kubectl create role a @ --verb=get && kubectl create rolebinding a @',
    'homeostat manifests collector @ | kubectl apply @ -f -',
    `echo '{"a":"; kubectl get pods"}' | kubectl create @ -f -`,
    'kubectl port-forward @ -n db etcd-0 2379 &\netcdctl snapshot save a.db',
    'kubectl @ -n db exec -it db-0 -- patronictl reload db db-0',
    'for pod in a b; do kubectl exec @ -n db "$pod" -- redis-cli PING; kubectl get pods @; done',
    'git commit -m "x; kubectl get pods " && git push kubectl main',
    "SELECT n FROM kubectl WHERE id = 'a'",
  ])('gets the context at each @ of %s', (line) => {
    expect(withContext(line.replaceAll(' @', ''), 'a')).toBe(line.replaceAll('@', '--context=a'));
  });

  it('passes any name of a context through a shell', async () => {
    const names = await fc.sample(fc.string({ minLength: 1 }), { numRuns: 200, seed: 1 });
    const lines = names.map((name) => withContext('helm list', name));
    const script = ['helm() { printf "%s\\n" "$2"; }', ...lines].join('\n');
    expect(String(execFileSync('sh', ['-c', script]))).toBe(
      names.map((name) => `--kube-context=${name}\n`).join(''),
    );
  });
});
