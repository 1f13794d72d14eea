// SPDX-License-Identifier: Apache-2.0
// Upgrades through all released versions, on a real API server: their CRDs are replaced while their
// objects are there, and the files of their users are applied again.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { DEFAULTS } from '../../../src/analysis/leaks/params.ts';
import { detectorOf, type PolicyTrigger } from '../../../src/api/healing-policy.ts';
import {
  RELEASES,
  type Release,
  releasedCrds,
  releasedFiles,
  releasedObjects,
  releasedTexts,
  type StoredObject,
} from '../../fixtures/released/read-released.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';

const CRDS = join(import.meta.dirname, '../../../crds');
const PLURALS = new Map(
  RELEASES.flatMap(releasedCrds).map(({ spec: { names } }) => [names.kind, names.plural]),
);

type Answer = Omit<StoredObject, 'metadata'> & {
  readonly metadata: { readonly resourceVersion: string; readonly generation: number };
  readonly message?: string;
};

let cluster: ControlPlane;
const objects = RELEASES.flatMap((release) =>
  releasedObjects(release).map((object, index) => {
    // Snapshots of one namespace have objects of the same name.
    const name = `${object.metadata.name}-${release}-${index}`;
    return { ...object, release, metadata: { name } };
  }),
);
const stored = new Map<StoredObject, Answer>();
const EXAMPLES = ['memory-leak', 'observe-only'] as const;
const fileOf = (example: string): string =>
  releasedFiles('4ff5a61', `examples/${example}.yaml`)[0]!;
/** What each example gave before the upgrade. */
const applied = new Map<string, Answer>();

const listOf = ({ kind }: StoredObject): string =>
  `/apis/homeostat.dev/v1alpha1/${kind.startsWith('Cluster') ? '' : 'namespaces/shop/'}${PLURALS.get(kind)}`;
const pathOf = (object: StoredObject): string => `${listOf(object)}/${object.metadata.name}`;

const kubectl = async (args: readonly string[], input = ''): Promise<string> => {
  const { stdout, stderr, code } = await cluster.kubectl(args, { input });
  expect([code, stderr]).toEqual([0, '']);
  return stdout;
};
const read = async (file: string): Promise<Answer> =>
  JSON.parse(await kubectl(['get', '-f', file, '-ojson'])) as Answer;
const applyCrds = async (source: string, input = ''): Promise<void> => {
  await kubectl(['apply', '-f', source], input);
  await kubectl(['wait', '--for=condition=Established', '--timeout=60s', '-f', source], input);
};

/** A policy's spec with the values that its leak detectors use, whether or not the API server has stored them. */
const meaningOf = ({ spec }: Answer) => ({
  ...spec,
  triggers: (spec['triggers'] as PolicyTrigger[]).map((trigger) => {
    const { type, params } = detectorOf(trigger);
    const { minSlopeBytesPerHour = DEFAULTS.minSlopeBytesPerHour, ...times } = Object(params);
    return { name: trigger.name, type, minSlopeBytesPerHour, times };
  }),
});

/** Writes an object as a program does: the object, then its status. */
const write = async (object: StoredObject): Promise<Answer> => {
  const { apiVersion, kind, spec, status } = object;
  const metadata = { name: object.metadata.name };
  const created = await cluster.request('POST', listOf(object), {
    apiVersion,
    kind,
    metadata,
    spec,
  });
  expect([created.status, created.body]).toMatchObject([201, {}]);
  const patched = await cluster.request<Answer>('PATCH', `${pathOf(object)}/status`, { status });
  expect([patched.status, patched.body.message]).toEqual([200, undefined]);
  return patched.body;
};

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'released', components: ['etcd', 'kube-apiserver'] });
  await kubectl(['create', 'namespace', 'shop']);
  const install = async (release: Release): Promise<void> => {
    await applyCrds('-', releasedTexts(release, 'crds/*.yaml').join('\n---\n'));
    const own = objects.filter((each) => each.release === release);
    await Promise.all(own.map(async (object) => stored.set(object, await write(object))));
  };
  await install('4ff5a61');
  for (const example of EXAMPLES) {
    await kubectl(['apply', '-f', fileOf(example)]);
    applied.set(example, await read(fileOf(example)));
  }
  for (const release of RELEASES.slice(1)) await install(release);
  await applyCrds(CRDS);
}, 20 * 60_000);
afterAll(() => cluster?.stop());

describe('after an upgrade', () => {
  it.each(objects.map((each) => [`${each.kind} ${each.metadata.name}`, each] as const))(
    'an object is the same, and stays so when it is written back: %s',
    async (_, object) => {
      const { body } = await cluster.request<Answer>('GET', pathOf(object));
      // One without a status is read with the default for it, which the first write stores.
      const status = object.status ?? { observedGeneration: 0 };
      expect([body.spec, body.status]).toEqual([object.spec, status]);
      // The first write may also regroup `managedFields`, where an object has become atomic.
      const { body: first } = await cluster.request<Answer>('PUT', pathOf(object), body);
      const { generation } = stored.get(object)!.metadata;
      expect([first.spec, first.status, first.metadata?.generation]).toEqual([
        object.spec,
        status,
        generation,
      ]);
      for (const path of [pathOf(object), `${pathOf(object)}/status`]) {
        const written = await cluster.request<Answer>('PUT', path, first);
        expect([written.status, written.body.message]).toEqual([200, undefined]);
        expect(written.body.metadata.resourceVersion).toBe(first.metadata.resourceVersion);
      }
    },
  );

  it('the objects are valid for a server that never saw them', async () => {
    for (const object of objects) {
      const { apiVersion, kind, spec } = object;
      const again = { apiVersion, kind, metadata: { name: `new-${object.metadata.name}` }, spec };
      const { status, body } = await cluster.request<Answer>(
        'POST',
        `${listOf(object)}?dryRun=All`,
        again,
      );
      expect([status, body.message]).toEqual([201, undefined]);
      expect(body.spec).toEqual(spec);
    }
  });

  it('the examples of cabea28 are still accepted', async () => {
    const files = releasedFiles('cabea28', 'examples/**/*.yaml');
    const ours = files
      .flatMap((file) => parseAllDocuments(readFileSync(file, 'utf8')))
      .map((document) => document.toJS() as StoredObject)
      .filter(({ kind }) => PLURALS.has(kind));
    expect(ours.length).toBeGreaterThanOrEqual(files.length);
    for (const { metadata: _, ...object } of ours) {
      const example = { ...object, metadata: { name: 'example' } };
      const path = `${listOf(example)}?dryRun=All&fieldValidation=Strict`;
      const { status, body } = await cluster.request<Answer>('POST', path, example);
      expect([status, body.message]).toEqual([201, undefined]);
    }
  });

  it.each(EXAMPLES)('a file of its users gives what it gave: %s', async (example) => {
    const file = fileOf(example);
    const before = applied.get(example)!;
    await kubectl(['apply', '-f', file]);
    expect(meaningOf(await read(file))).toEqual(meaningOf(before));
    await kubectl(['delete', '-f', file]);
    await kubectl(['apply', '-f', file]);
    // Made anew it says nothing of limits that the file does not name: they go by the cost of an action.
    expect(meaningOf(before)).toMatchObject(meaningOf(await read(file)));
  });

  it.each([
    ['client', []],
    ['server', ['--server-side']],
  ])('a policy can change to the short form, applied by the %s', async (side, flags) => {
    const policy = (trigger: object) =>
      JSON.stringify({
        apiVersion: 'homeostat.dev/v1alpha1',
        kind: 'HealingPolicy',
        metadata: { name: `changes-${side}`, namespace: 'shop' },
        spec: {
          targets: [{ name: 'web', kind: 'Deployment', resourceName: 'web' }],
          triggers: [{ name: 'leak', ...trigger }],
          actions: [{ name: 'restart', restart: {} }],
        },
      });
    const apply = (trigger: object) =>
      kubectl(['apply', ...flags, '-f', '-', '-ojson'], policy(trigger));
    await apply({ detector: { type: 'MemoryLeak', params: { horizon: '20m' } } });
    const changed = JSON.parse(await apply({ memoryLeak: { horizon: '20m' } })) as Answer;
    expect(changed.spec['triggers']).toEqual([{ name: 'leak', memoryLeak: { horizon: '20m' } }]);
  });
});
