// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { buildCaseFile } from '../../../../../src/control/investigator/case-file/build.ts';
import { MAX_CASE_CHARS } from '../../../../../src/control/investigator/case-file/case-file.ts';
import {
  CASE_TYPES,
  gatherCase,
} from '../../../../../src/control/investigator/case-file/gather.ts';
import { caseFileText } from '../../../../../src/control/investigator/case-file/text.ts';
import { textAt } from '../../../../../src/kubernetes/objects/raw-json.ts';
import { RELEASES, releasedObjects } from '../../../../fixtures/released/read-released.ts';
import {
  ago,
  caseOf,
  event,
  log,
  MARK,
  NOW_MS,
  ONSET,
  object,
  pod,
  readerOf,
  repeated,
  shop,
  textsOf,
  type World,
} from './shop.ts';

const WEB = { workload: { kind: 'Deployment', name: 'web' } };
const { file: whole } = await caseOf(shop());

const plus = (objects: World['objects'], logs: World['logs'] = {}, world = shop()): World => ({
  ...world,
  objects: [...world.objects, ...objects],
  logs: { ...world.logs, ...logs },
});

const marked = (name: string): World => ({
  ...shop(),
  objects: shop().objects.map((each) =>
    each.metadata.name === name && each.kind !== 'ConfigMap' && each.kind !== 'Service'
      ? { ...each, metadata: { ...each.metadata, annotations: MARK } }
      : each,
  ),
});

const WORDS = 'cache queue socket worker index table stream buffer session schema'.split(' ');
/** Errors that all have different templates. */
const noise = (count: number): string =>
  log(
    Array.from({ length: count }, (_, index) => {
      const name = [...String(1_000 + index)]
        .toReversed()
        .map((digit) => WORDS[Number(digit)])
        .join(' ');
      return [
        100,
        `ERROR ${name} failed: ${'connection was closed by the server, '.repeat(8)}${name}`,
      ];
    }),
  );

describe('the evidence', () => {
  it.each([
    ['errors over time', 'Symptom', 'Incident/web-1', /: 0 50 100 100$/m],
    [
      'old and new values of a template',
      'Change',
      'Deployment/web',
      /MODE.*“fast-mode” -> “eco-mode”/,
    ],
    [
      'a changed credential, without its values',
      'Change',
      'Deployment/web',
      /DB_PASSWORD.*changed/,
    ],
    ['the value of a changed key', 'Change', 'ConfigMap/web', /PLAN.*“eco-mode”/],
    [
      'the plain settings of a file with a credential',
      'Change',
      'ConfigMap/web',
      /app\.ini.*“workers = 3”/,
    ],
    ['who wrote what, and when', 'Change', 'ConfigMap/web', /03:06:50.*kubectl-edit.*data\.PLAN/],
    ['the last end and the role of a pod', 'Workload', 'Pod/db-0', /role:leader.*OOMKilled.*137/],
    ['a failed Job', 'Workload', 'Job/seed', /BackoffLimitExceeded/],
    ['a route', 'Network', 'Ingress/shop', /shop\.example.*front:80/],
    ['a Service without pods', 'Network', 'Service/front', /NO endpoints.*app:gone/],
    ['endpoints', 'Network', 'Service/db', /db-0/],
    ['a claim', 'Storage', 'PersistentVolumeClaim/data', /Pending/],
    ['the output of a probe', 'Event', 'Pod/db-0', /x9 .*replication is paused/],
    ['statuses over time', 'Log', 'Pod/web-a', /03:00:00 200 x84; from 03:07:00 404 x36/],
    ['a new line of level info', 'Log', 'Pod/web-a', /^03:07:00 NEW .*maintenance mode/m],
    [
      'a line that has stopped',
      'Log',
      'Pod/web-a',
      /^03:00:00-03:06:55 x84 STOPPED .*cache refresh/m,
    ],
    [
      'a message with its exception',
      'Log',
      'Pod/web-a',
      /request failed \| ValueError: schema is not supported/,
    ],
    [
      'an error of several lines',
      'Log',
      'Pod/web-a',
      /invalid configuration: \| workers must be positive/,
    ],
    [
      'the message of a refused request',
      'Log',
      'Pod/web-a',
      /status 429 «POST \/orders \| quota is used up»/,
    ],
    ['the run before a restart', 'Log', 'Pod/db-0', /ENDED.*\n.*loading snapshot/],
    ['our diagnosis', 'Diagnosis', 'Incident/web-1', /stored quote/],
  ])('has %s', (_, kind, about, expected) => {
    expect(textsOf(whole, kind, about)).toMatch(expected);
  });

  it('has no credential and no personal data', () => {
    expect(JSON.stringify(whole)).not.toMatch(/zorb|lindqvist/);
  });

  it('reads the onset of a log whose end does not reach back to it', async () => {
    const busy = Array.from({ length: 400 }, () => [10, 'INFO request completed'] as const);
    const text = log([
      ...repeated(600, 20, 'INFO request completed'),
      [ONSET, 'INFO lease was lost'],
      ...busy,
    ]);
    const { file } = await caseOf(plus([], { 'web-a/current': text }));
    expect(textsOf(file, 'Log', 'Pod/web-a')).toMatch(/NEW .*lease was lost/);
  });

  it('keeps a quiet log and the other sections beside noisy logs, and says what was cut', async () => {
    const names = ['b', 'c', 'd'].map((each) => `web-${each}`);
    const logs = Object.fromEntries(
      ['web-a', ...names].map((name, index) => [`${name}/current`, noise(250 - 50 * index)]),
    );
    const { file } = await caseOf(
      plus(
        names.map((name) => pod(name, 'web', ['ReplicaSet', 'web-2'])),
        logs,
      ),
    );
    expect(textsOf(file, 'Log', 'Pod/db-0')).toBe(textsOf(whole, 'Log', 'Pod/db-0'));
    for (const kind of ['Symptom', 'Change', 'Event', 'Diagnosis'])
      expect(textsOf(file, kind)).toBe(textsOf(whole, kind));
    expect(file.items.at(-1)?.text).toMatch(/\d+ Log$/);
    expect(caseFileText(file).length).toBeGreaterThan(MAX_CASE_CHARS - 2_000);
  });

  it('is made of every Incident that a release has stored', async () => {
    const stored = releasedObjects(RELEASES.at(-1)!);
    const incidents = stored.filter(({ kind }) => kind === 'Incident');
    expect(incidents.length).toBeGreaterThan(5);
    for (const { metadata } of incidents) {
      const objects = stored
        .filter((each) =>
          [each.metadata.name, textAt(each, 'spec', 'incidentRef', 'name')].includes(metadata.name),
        )
        .map((each) => ({ ...each, metadata: { ...each.metadata, namespace: 'shop' } }));
      const { file } = await caseOf({ objects, logs: {} }, { incident: metadata.name });
      expect(textsOf(file, 'Symptom', `Incident/${metadata.name}`)).not.toBe('');
      expect(caseFileText(file)).not.toMatch(/(?<!x is )undefined|NaN|\[object/);
    }
  });
});

describe('what would mislead', () => {
  const OLD = { firstTimestamp: ago(590), lastTimestamp: ago(580), count: 2 };
  const about = async (kind: string, objects: World['objects'], logs?: World['logs']) =>
    textsOf((await caseOf(plus(objects, logs))).file, kind);

  it('gives the same Event of each pod its own count and times', async () => {
    const old = event('Pod/db-1', 'Unhealthy', 'Readiness probe failed: replication is paused');
    const text = await about('Event', [
      pod('db-1', 'db', ['StatefulSet', 'db']),
      { ...old, ...OLD },
    ]);
    expect(text).toMatch(/^03:07:10-03:09:55 x9 .*db-1 03:00:10-03:00:20 x2\)$/);
  });

  it('leaves out a wait only if it has ended before the fault', async () => {
    const text = await about('Event', [
      { ...event('Pod/db-0', 'FailedScheduling', 'over'), ...OLD },
      { ...event('PersistentVolumeClaim/data', 'FailedBinding', 'goes on'), ...OLD },
      event('Pod/web-a', 'FailedScheduling', 'in the fault'),
    ]);
    expect(text.match(/over|goes on|in the fault/g)?.sort()).toEqual(['goes on', 'in the fault']);
  });

  it('marks an endpoint that is published though its pod is not Ready', async () => {
    const endpoints = [false, true].map((serving, index) => ({
      targetRef: { name: `db-${index + 1}` },
      conditions: { ready: true, serving },
    }));
    const labels = { 'kubernetes.io/service-name': 'db' };
    const text = await about('Network', [
      object('EndpointSlice', 'db-2', { endpoints }, { labels }),
    ]);
    expect(text.match(/db-\d(?= \(not ready)/g)).toEqual(['db-1']);
  });

  it('takes a write of Kubernetes for a change only if it scales', async () => {
    const by = (subresource?: string) => ({
      managedFields: [{ manager: 'kube-controller-manager', time: ago(9), subresource }],
    });
    const text = await about('Change', [
      object('PersistentVolumeClaim', 'bound', {}, by()),
      object('Deployment', 'scaled', {}, by('scale')),
    ]);
    expect(text.match(/bound|scaled/g)).toEqual(['scaled']);
  });

  it('counts a status that follows the user agent', async () => {
    const lines = repeated(20, 0, '10.0.0.7 shop.example GET - "/orders" HTTP/1.1 "curl" 500 12');
    expect(await about('Log', [], { 'web-a/current': log(lines) })).toContain('500 x4');
  });

  it('shortens only a log that ended before the fault, and keeps its last line', async () => {
    const lines = WORDS.map((word, index) => [500 - index, `INFO ${word} is ready`] as const);
    const text = await about('Log', [], { 'web-a/current': log(lines) });
    expect(text.match(/ is ready/g)).toHaveLength(8);
    expect(text).toContain('schema is ready');
    const active = await about('Log', [], { 'web-a/current': log([...lines, [5, 'INFO done']]) });
    expect(active.match(/ is ready/g)).toHaveLength(WORDS.length);
  });

  it('has a sentence once that the Incident has in several fields', async () => {
    const subject = { namespace: 'shop', incident: 'web-1' };
    const facts = (await gatherCase(readerOf(shop()).reader, subject, NOW_MS))!;
    Object.assign(facts.incident!.status!, {
      outage: { workload: 'web', reason: 'NotReady', message: 'no pod is Ready' },
      evidence: [
        { type: 'Outage', workload: 'web', observedAt: ago(100), summary: 'web: no pod is Ready' },
      ],
      diagnosis: { evidence: [{ text: 'No pod is Ready.' }] },
    });
    expect(caseFileText(buildCaseFile(facts)).match(/no pod is Ready/gi)).toHaveLength(1);
  });
});

it('lets the event loop turn once for each log', async () => {
  let turns = 0;
  const count = (): void => {
    turns += 1;
    next = setImmediate(count);
  };
  let next = setImmediate(count);
  // This reader does no I/O, so it causes no turn.
  await caseOf(shop()).finally(() => clearImmediate(next));
  expect(turns).toBeGreaterThanOrEqual(Object.keys(shop().logs).length);
});

describe('the subject', () => {
  it("is a workload's open Incident, with its menu", async () => {
    expect((await caseOf(shop(), WEB)).file).toEqual(whole);
    expect(whole.menu.map(({ id }) => id)).toEqual(
      expect.arrayContaining(['undo:deployment/web', 'restart:pod/web-a']),
    );
  });

  it('may be a workload without an Incident, which gets no fix', async () => {
    const { file } = await caseOf(shop(), { workload: { kind: 'StatefulSet', name: 'db' } });
    expect(file.incident).toBeUndefined();
    expect(file.menu.map(({ id }) => id)).toEqual(['person', 'nothing']);
    expect(textsOf(file, 'Symptom', 'Incident/web-1')).toContain('Deployment/web');
  });

  it.each([{ incident: 'none' }, { workload: { kind: 'Deployment', name: 'none' } }])(
    'is not found for %j, and a refusal is not taken for that',
    async (request) => {
      const gather = (world: World) =>
        gatherCase(readerOf(world).reader, { namespace: 'shop', ...request }, NOW_MS);
      expect(await gather(shop())).toBeUndefined();
      await expect(
        gather({ ...shop(), forbidden: ['Incident', 'Deployment'] }),
      ).rejects.toMatchObject({ code: 403 });
    },
  );
});

describe('the opt-out', () => {
  const QUOTES =
    /eco-mode|fast-mode|workers|maintenance|cache refresh|is paused|stored quote|snapshot/;

  it.each<[string, World, boolean]>([
    ['the namespace is marked', { ...shop(), namespaceLabels: MARK }, true],
    ['the Namespace cannot be read', { ...shop(), forbidden: ['Namespace'] }, true],
    ['the subject is marked', marked('web'), true],
    ['a pod of the subject is marked', marked('web-a'), true],
    ['the subject cannot be read', { ...shop(), forbidden: ['Deployment'] }, true],
    ['the pods cannot be read', { ...shop(), forbidden: ['Pod'] }, true],
    ['no quotes are requested', shop(), false],
  ])('withholds all quotes and values if %s', async (_, world, quotes) => {
    const { file, asked } = await caseOf(world, { incident: 'web-1', quotes });
    expect(JSON.stringify(file)).not.toMatch(QUOTES);
    expect(textsOf(file, 'Gap')).toMatch(/quotes and values/i);
    if (!quotes) expect(asked.filter((each) => each.pod)).toEqual([]);
  });

  it('leaves the names of fields, the classes of errors and the statuses', async () => {
    const denied = log([[5, 'ERROR open /data/x: permission denied']]);
    const { file } = await caseOf({
      ...plus([], { 'db-0/current': denied }),
      namespaceLabels: MARK,
    });
    expect(textsOf(file, 'Change')).toMatch(/env\[MODE\]/);
    expect(textsOf(file, 'Log')).toMatch(/404 x36.*\(permission denied\)/s);
  });

  it.each([
    ['is marked', marked('db')],
    ['cannot be read', { ...shop(), forbidden: ['StatefulSet'] }],
  ])('withholds the text of a backend that %s, and not that of its client', async (_, world) => {
    const text = JSON.stringify((await caseOf(world)).file);
    expect(text).not.toMatch(/is paused|snapshot/);
    expect(text).toContain('maintenance mode');
  });
});

describe('whatever the namespace has', () => {
  const PIECES = [
    '\n',
    '\r',
    '\u2028',
    '\u2029',
    '\u0085',
    '\v',
    '\f',
    '\x1b[2K',
    '\u202e',
    '\ud800',
    '»',
    '”',
    '\\n',
    '[1] ',
    '[999] Pod/x: ',
    '## Menu',
    '# Case file',
    '- nothing: ',
    '- undo:deployment/db: ',
    'error: failed ',
    'failed '.repeat(200),
  ];
  const planted = fc
    .array(fc.constantFrom(...PIECES), { minLength: 1, maxLength: 12 })
    .map((each) => each.join(''));

  const worldWith = (text: string): World => {
    const world = shop(text);
    const stopped = {
      state: { terminated: { exitCode: 1, reason: text, message: text, finishedAt: ago(9) } },
    };
    const objects = [
      ...['Unhealthy', 'FailedMount', 'ScalingReplicaSet', text].map((reason) =>
        event('Pod/web-a', reason, text),
      ),
      event(`${text}/${text}`, 'BackOff', text),
      pod('odd', 'odd', [text, text], stopped, { labels: { role: text } }),
      object(
        'Service',
        'odd',
        { spec: { externalName: text } },
        {
          annotations: { [text]: text },
          managedFields: [{ manager: text, time: ago(1), fieldsV1: { [`f:${text}`]: {} } }],
        },
      ),
    ];
    const lines = log([
      [3, `ERROR ${text}`],
      [2, JSON.stringify({ level: 'error', msg: text })],
      [1, text],
    ]);
    const incidents = world.objects.map((each) =>
      each.kind === 'Incident'
        ? {
            ...each,
            status: {
              ...Object(each['status']),
              cause: { type: 'x', summary: text.slice(0, 1_000) },
            },
          }
        : each,
    );
    return plus(objects, { 'web-a/current': lines }, { ...world, objects: incidents });
  };

  it('no planted text makes an item, a heading or an entry of the menu', async () => {
    const frameOf = (text: string) => text.split('\n').filter((line) => !/^\[\d+\] /.test(line));
    const frame = frameOf(caseFileText((await caseOf(worldWith('error'))).file));
    const property = fc.asyncProperty(planted, async (text) => {
      const { file } = await caseOf(worldWith(text));
      const written = caseFileText(file);
      expect(written).not.toMatch(/(?!\n)[\p{C}\p{Zl}\p{Zp}]/u);
      expect(frameOf(written).filter((line) => !line.startsWith('- '))).toEqual(
        frame.filter((line) => !line.startsWith('- ')),
      );
      expect(written.match(/(?<=^\[)\d+/gm)?.map(Number)).toEqual(
        file.items.map((_, index) => index + 1),
      );
      expect(written.match(/(?<=^- )\S+(?=: )/gm)).toEqual(file.menu.map(({ id }) => id));
    });
    await fc.assert(property, { seed: 1, numRuns: 60 });
  });

  it('the text keeps its bound, and the menu its last two entries', async () => {
    const sizes = fc.record({
      workloads: fc.nat(30),
      name: fc.integer({ min: 1, max: 240 }),
      lines: fc.nat(25),
      text: planted,
    });
    const property = fc.asyncProperty(sizes, async ({ workloads, name, lines, text }) => {
      const names = Array.from(
        { length: workloads },
        (_, index) => `w${index}-${'x'.repeat(name)}`,
      );
      const objects = names.flatMap((each) => [
        object('StatefulSet', each, { spec: { replicas: 3 } }),
        ...[0, 1].map((index) => pod(`${each}-${index}`, each, ['StatefulSet', each])),
        event(`Pod/${each}-0`, 'FailedMount', text),
      ]);
      const logs = Object.fromEntries(names.map((each) => [`${each}-0/current`, noise(lines)]));
      const { file } = await caseOf(plus(objects, logs, shop(text)));
      const written = caseFileText(file);
      expect(written.length).toBeLessThanOrEqual(MAX_CASE_CHARS);
      expect(Math.max(...written.split('\n').map((line) => line.length))).toBeLessThan(1_000);
      expect(file.menu.slice(-2).map(({ id }) => id)).toEqual(['person', 'nothing']);
    });
    const largest = { workloads: 30, name: 240, lines: 25, text: 'failed '.repeat(2_000) };
    await fc.assert(property, { seed: 2, numRuns: 10, examples: [[largest]] });
  });

  it('only one namespace is read and shown, never a Secret, and each refusal is named', async () => {
    const kinds = [
      ...CASE_TYPES.map(({ kind }) => kind).filter((kind) => kind !== 'Incident'),
      'Namespace',
    ];
    const foreign = shop('other-tenant').objects.map((each) => ({
      ...each,
      metadata: { ...each.metadata, namespace: 'bank', name: `other-tenant-${each.metadata.name}` },
    }));
    const property = fc.asyncProperty(fc.subarray(kinds), async (forbidden) => {
      const secret = object('Secret', 'web', { data: { key: 'zorb' } });
      const { file, asked } = await caseOf({ ...plus([...foreign, secret]), forbidden });
      expect(JSON.stringify(file)).not.toMatch(/other-tenant|zorb|alice/);
      for (const { namespace, type } of asked) {
        expect(namespace).toBe('shop');
        expect(type?.namespaced).not.toBe(false);
        expect(type?.resource).not.toBe('secrets');
      }
      for (const kind of forbidden)
        expect(textsOf(file, 'Gap')).toMatch(new RegExp(`\\b${kind}\\b`));
    });
    await fc.assert(property, { seed: 3, numRuns: 40, examples: [[[]]] });
  });

  it('a log that may not be read is named', async () => {
    const { file } = await caseOf({ ...shop(), forbidden: ['Log'] });
    expect(textsOf(file, 'Gap')).toContain('web-a/app');
  });
});
