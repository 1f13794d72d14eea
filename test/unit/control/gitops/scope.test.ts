// SPDX-License-Identifier: Apache-2.0
// Whose files the commits of a release change.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { stringify } from 'yaml';
import { readRange } from '../../../../src/control/gitops/commit-range.ts';
import type { GitRepository } from '../../../../src/control/gitops/git-host.ts';
import type { ObjectName } from '../../../../src/control/gitops/scope/neighbours.ts';
import { readSuspects } from '../../../../src/control/gitops/scope/release-scope.ts';
import { ofLength } from '../../../length.ts';
import { type Files, GitHistory, hashOf } from '../../../model/git-history.ts';

const named = (text: string, kind = 'Deployment'): ObjectName => {
  const [namespace = '', name = ''] = text.split('/');
  return { kind, namespace, name };
};
const STOCK = named('shop/stock');

/** Returns the owners of the suspects' files. The first of `commits` is the good revision. */
const ownersOf = async (
  commits: readonly Files[],
  others: readonly ObjectName[],
  own = [STOCK],
) => {
  const git = new GitHistory();
  const shas: string[] = [];
  for (const files of commits) shas.push(git.add(shas.slice(-1), '', files));
  const repository = {
    commit: async (sha) => {
      const commit = git.find(sha)!;
      const author = { name: '', email: '' };
      return {
        sha,
        parent: commit.parents[0] ?? null,
        author,
        subject: '',
        files: Object.keys(git.changeOf(commit)),
      };
    },
    file: async (sha, path) => {
      const text = git.find(sha)!.files[path];
      return text === undefined ? null : { blob: hashOf(text), base64: btoa(text) };
    },
  } satisfies Partial<GitRepository> as unknown as GitRepository;
  const release = {
    repository: 'url',
    path: 'apps',
    goodRevision: shas[0]!,
    badRevision: shas.at(-1)!,
    templateHash: '',
    changes: [
      {
        field: 'spec.containers[app].image',
        good: 'example.com/stock:1.9',
        bad: 'example.com/stock:1.10',
      },
    ],
  };
  const suspects = await readSuspects(repository, release, await readRange(repository, release), {
    own,
    others,
  });
  return Object.fromEntries(
    suspects!.flatMap(({ files }) => files.map(({ path, owner }) => [path, owner])),
  );
};

const deployment = (name: string, tag: string, namespace?: string): string =>
  stringify({
    kind: 'Deployment',
    metadata: { name, namespace },
    spec: { template: { image: `example.com/stock:${tag}` } },
  });

const partOf = ({ name, namespace, form }: ObjectName & { form: string }, tag: string): string => {
  if (form === 'values') return `${name}:\n  image:\n    tag: ${tag}\n`;
  if (form === 'kustomization') return `- name: example.com/${name}\n  newTag: ${tag}\n`;
  return `---\n${deployment(name, tag, form === 'object' ? namespace : undefined)}`;
};

it("never restores a neighbour's change, and never loses the workload's, in any layout", () => {
  const place = fc.record({
    form: fc.constantFrom('object', 'object without namespace', 'kustomization', 'values'),
    directory: fc.constantFrom('namespace', 'workload', 'common'),
    commit: fc.nat(1),
  });
  const neighbours = fc.subarray(
    ['shop/web', 'shop/stock-worker', 'billing/ledger', 'billing/stock'],
    { minLength: 1 },
  );
  return fc.assert(
    fc.property(
      neighbours,
      fc.array(place, { minLength: 5, maxLength: 5 }),
      fc.boolean(),
      async (names, places, isSameTag) => {
        const all = [STOCK, ...names.map((each) => named(each))].map((each, index) => {
          const { form, commit, directory } = places[index]!;
          // Two workloads of one name are told apart by their directories or their namespaces.
          const isTwin =
            each.name === 'stock' && names.includes('billing/stock') && form !== 'object';
          const folder = {
            namespace: each.namespace,
            workload: `${each.namespace}/${each.name}`,
            common: isTwin ? each.namespace : 'all',
          }[directory];
          const bad = isSameTag || index === 0 ? '1.10' : '7';
          return { ...each, form, commit, bad, path: `apps/${folder}/${form.split(' ')[0]}.yaml` };
        });
        const filesAfter = (last: number): Files =>
          Object.fromEntries(
            [...Map.groupBy(all, ({ path }) => path)].map(([path, members]) => {
              const parts = members.map((each) =>
                partOf(each, each.commit <= last ? each.bad : '1.9'),
              );
              return [
                path,
                `${path.includes('kustomization') ? 'images:\n' : ''}${parts.join('')}`,
              ];
            }),
          );
        const owners = await ownersOf([-1, 0, 1].map(filesAfter), all.slice(1));
        const [own, ...others] = all;
        const isMixed = others.some(
          ({ path, commit }) => path === own!.path && commit === own!.commit,
        );
        if (isMixed) expect(owners[own!.path]).toBe('Shared');
        else if (own!.path.includes('/all/'))
          expect(['Workload', 'Shared']).toContain(owners[own!.path]);
        else expect(owners[own!.path]).toBe('Workload');
        for (const { path } of others.filter((each) => each.path !== own!.path))
          expect(owners[path] ?? 'Other').toBe('Other');
      },
    ),
    { numRuns: ofLength(60, 3_000) },
  );
});

it("does not restore a file that has a neighbour's change from another suspect commit", async () => {
  const both = (own: string, other: string) =>
    `${deployment('stock', own)}---\n${deployment('web', other)}`;
  const map = (level: string) =>
    stringify({ kind: 'ConfigMap', metadata: { name: 'stock' }, data: { level } });
  const commits = [
    { 'apps/all.yaml': both('1.9', '1'), 'apps/map.yaml': map('a') },
    { 'apps/all.yaml': both('1.10', '1') },
    { 'apps/all.yaml': both('1.10', '2'), 'apps/map.yaml': map('b') },
  ];
  expect(await ownersOf(commits, [named('shop/web')])).toMatchObject({ 'apps/all.yaml': 'Shared' });
});

const helmRelease = (name: string, version: string): string =>
  stringify({
    kind: 'HelmRelease',
    metadata: { name, namespace: 'flux-system' },
    spec: { chart: { spec: { version } } },
  });

it.each<[string, (tag: string) => Files, readonly string[], readonly string[]]>([
  [
    'a base outside the directory',
    (tag) => ({ 'base/a.yaml': deployment('stock', tag) }),
    [],
    ['Shared'],
  ],
  [
    'a base of two namespaces',
    (tag) => ({ 'apps/base/a.yaml': deployment('stock', tag) }),
    ['billing/stock'],
    ['Shared'],
  ],
  [
    'another environment',
    (tag) => ({
      'apps/a.yaml': deployment('stock', tag),
      'staging/a.yaml': deployment('stock', tag),
    }),
    [],
    ['Workload', 'Other'],
  ],
  [
    'a name that Kustomize extends',
    (tag) => ({ 'apps/a.yaml': deployment('sto', tag) }),
    [],
    ['Workload'],
  ],
  ['a generated name', (tag) => ({ 'apps/settings.env': `LEVEL=${tag}0` }), [], ['Workload']],
  [
    'the same among teams',
    (tag) => ({ 'apps/settings.env': `LEVEL=${tag}0` }),
    ['billing/ledger'],
    [],
  ],
  [
    'a template of Helm',
    (tag) => ({ 'apps/templates/a.yaml': `{{- if .Values.a }}\nimage: {{ .Values.b${tag} }}` }),
    [],
    ['Workload'],
  ],
  [
    'a file between two releases',
    (tag) => ({
      'apps/a.yaml': deployment('stock', tag),
      'apps/b.yaml': deployment('web', tag),
      'apps/c.sh': `${tag}0`,
    }),
    ['shop/web'],
    ['Workload', 'Other', 'Shared'],
  ],
  [
    'the parameters of Image Updater',
    (tag) => ({
      'apps/.argocd-source-shop.yaml': `kustomize:\n  images:\n  - a=example.com/stock:${tag}\n  - example.com/web:${tag}\n`,
    }),
    [],
    ['Shared'],
  ],
  [
    'a new file that a neighbour may include',
    (tag) => ({
      'apps/a.yaml': tag === '1.9' ? null : deployment('stock', tag),
      'apps/b.yaml': deployment('web', tag),
    }),
    [],
    ['Other', 'Shared'],
  ],
  [
    'an alias that refers to itself',
    (tag) => ({ 'apps/a.yaml': `a: &a [*a, *a]\ntag: ${tag}` }),
    [],
    ['Workload'],
  ],
  [
    'more than can be compared',
    (tag) => ({ 'apps/a.yaml': `${'#'.repeat(40_000)}\n${deployment('stock', tag)}` }),
    [],
    ['Shared'],
  ],
])('%s', async (_, files, others, expected) => {
  const owners = await ownersOf(
    [files('1.9'), files('1.10')],
    others.map((each) => named(each)),
  );
  expect(Object.values(owners)).toEqual(expected);
});

it("takes a HelmRelease for its workload, and leaves its parent's other releases", async () => {
  const files = (version: string) => ({
    'apps/a.yaml': helmRelease('shop', version),
    'apps/b.yaml': helmRelease('redis', version),
  });
  const [own, other] = ['shop', 'redis'].map((name) => named(`flux-system/${name}`, 'HelmRelease'));
  expect(await ownersOf([files('1'), files('2')], [other!], [STOCK, own!])).toEqual({
    'apps/a.yaml': 'Workload',
    'apps/b.yaml': 'Other',
  });
});
