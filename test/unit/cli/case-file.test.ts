// SPDX-License-Identifier: Apache-2.0
import { expect, it, onTestFinished } from 'vitest';
import { Cluster } from '../../../src/cli/cluster.ts';
import { liveBackend } from '../../../src/cli/ui/live.ts';
import { readView } from '../../../src/console/screens.ts';
import { CASE_TYPES } from '../../../src/control/investigator/case-file/gather.ts';
import { caseFileText } from '../../../src/control/investigator/case-file/text.ts';
import { SETTINGS } from '../../fixtures/console/fixed-reader.ts';
import { object, shop } from '../control/investigator/case-file/shop.ts';
import { CannedTransport, type Refusal, say } from './canned-cluster.ts';

const { objects, logs } = shop();

const transportOf = (refusals: readonly Refusal[] = []) =>
  new CannedTransport(
    objects.map((each) => ({
      in: CASE_TYPES.find(({ kind }) => kind === each.kind)?.resource ?? '',
      object: each,
    })),
    [{ path: /metrics\.k8s\.io/, code: 404, message: 'no such API' }, ...refusals],
    {
      '/api/v1/namespaces/shop': object('Namespace', 'shop'),
      '/api/v1/namespaces/shop/pods/web-a/log': logs['web-a/current'],
      '/apis/authentication.k8s.io/v1/selfsubjectreviews': {
        status: { userInfo: { username: 'alice' } },
      },
    },
  );

const run = (...args: readonly string[]) =>
  say(transportOf(), ['case-file', ...args, '-n', 'shop']);

it('prints the same file for an Incident, its workload and its pod, as text and as JSON', async () => {
  const text = caseFileText(JSON.parse((await run('incident/web-1', '-o', 'json')).out));
  expect(text).toContain('maintenance mode');
  expect(text).not.toContain('PodMetrics');
  for (const args of [['incident', 'web-1'], ['web'], ['pod/web-a']])
    expect(await run(...args)).toEqual({ code: 0, out: `${text}\n`, complaint: '' });
});

it('leaves out logs and values with --no-quotes', async () => {
  const { code, out } = await run('web', '--no-quotes');
  expect(code).toBe(0);
  expect(out).not.toMatch(/maintenance mode|eco-mode/);
});

it('names an Incident that does not exist', async () => {
  expect(await run('incident/none')).toMatchObject({
    code: 1,
    out: '',
    complaint: expect.stringContaining('none'),
  });
});

it.each([
  ['exports it', 'web-1', {}, [], { value: expect.stringContaining('eco-mode') }],
  ['says that its Incident is gone', 'none', {}, [], { missing: { reason: 'NotFound' } }],
  ['says that the user may not', 'web-1', {}, [/incidents/], { missing: { reason: 'Forbidden' } }],
  [
    'keeps it from who gets no values',
    'web-1',
    { hidesValues: true },
    [],
    { missing: { reason: 'NotRecorded' } },
  ],
])('the console %s', async (_, name, more, paths, text) => {
  const transport: unknown = transportOf(paths.map((path) => ({ path, code: 403, message: 'no' })));
  const cluster = new Cluster(transport as Cluster['transport'], {
    namespace: 'default',
    server: '',
  });
  const backend = liveBackend(cluster, { ...SETTINGS, operatorUrl: null, isWatching: false });
  onTestFinished(() => backend.close());
  const source = { reader: backend.reader({}), settings: { ...backend.settings, ...more } };
  expect(await readView('case-file', { namespace: 'shop', name }, source)).toMatchObject({ text });
});
