// SPDX-License-Identifier: Apache-2.0
/** What the pages say of the project must be there: links, commands, paths, tests. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, normalize } from 'node:path';
import { describe, expect, it } from 'vitest';
import { codeBlocks, type Page, pages, projectFiles, prose, ROOT, textOf } from './markdown.ts';

const LINK = /\]\(([^)\s]+)\)/g;

/** Anchor of a heading as code hosts make it. */
const anchor = (heading: string): string =>
  heading
    .toLowerCase()
    .replaceAll(/[^\w\- ]/g, '')
    .replaceAll(' ', '-');

const anchors = (text: string): readonly string[] =>
  [...prose(text).matchAll(/^#+ (.*)$/gm)].map(([, heading]) => anchor(heading ?? ''));

/** Links of a page that lead nowhere. */
const brokenLinks = ({ path, text }: Page): readonly string[] =>
  [...prose(text).matchAll(LINK)]
    .map(([, target]) => target ?? '')
    .filter((target) => !/^[a-z]+:/.test(target))
    .filter((target) => {
      const [file = '', fragment] = target.split('#');
      const found = file === '' ? path : normalize(join(dirname(path), file));
      if (!existsSync(join(ROOT, found))) return true;
      return fragment !== undefined && !anchors(textOf(found)).includes(fragment);
    });

/** Code of a page: blocks and spans. */
const codeOf = ({ text }: Page): readonly string[] => [
  ...codeBlocks(text).flatMap(({ body }) => body.split('\n')),
  ...[...prose(text).matchAll(/`([^`\n]+)`/g)].map(([, span]) => span ?? ''),
];

const scripts = Object.keys(
  (JSON.parse(textOf('package.json')) as { scripts: Record<string, string> }).scripts,
);
const targets = [...textOf('Makefile').matchAll(/^([a-z-]+):/gm)].map(([, name]) => name ?? '');

/** Commands of a line that do not exist. */
const unknownCommands = (line: string): readonly string[] => [
  ...[...line.matchAll(/\bnpm run (?:-s )?([\w:-]+)/g)]
    .filter(([, name]) => !scripts.includes(name ?? ''))
    .map(([command]) => command),
  ...[...line.matchAll(/(?:^|[;&|] *)make ([a-z][\w-]*)/g)]
    .filter(([, name]) => !targets.includes(name ?? ''))
    .map(([command]) => command),
];

const all = pages().map((page) => [page.path, page] as const);

describe('the checks themselves', () => {
  it('see pages, scripts and targets, and find what is wrong', () => {
    expect(all.length).toBeGreaterThan(20);
    expect(scripts).toContain('check');
    expect(targets).toContain('demo');
    expect(unknownCommands('npm run nothing && make nowhere')).toEqual([
      'npm run nothing',
      '& make nowhere',
    ]);
    const page = { path: 'README.md', text: '[a](nowhere.md) [b](LICENSE) [c](#no-such-heading)' };
    expect(brokenLinks(page)).toEqual(['nowhere.md', '#no-such-heading']);
  });
});

describe.each(all)('%s', (_, page) => {
  it('has no link that leads nowhere', () => {
    expect(brokenLinks(page)).toEqual([]);
  });

  it('names only commands that exist', () => {
    expect(codeOf(page).flatMap(unknownCommands)).toEqual([]);
  });
});

describe('README.md', () => {
  it('has less than 200 lines', () => {
    expect(textOf('README.md').split('\n').length).toBeLessThan(200);
  });

  it('opens with one command that runs it and one that tests it, which CI runs too', () => {
    const [first] = codeBlocks(textOf('README.md'));
    expect(first?.body.replaceAll(/ +#.*/g, '')).toBe(
      'npm install && npx homeostat demo\nmake test\n',
    );
    expect(textOf('.ci/run')).toMatch(/^exec make test test-live$/m);
  });
});

describe('docs/README.md', () => {
  it('links every page below docs/', () => {
    const index = textOf('docs/README.md');
    const missing = projectFiles(/^docs\/.+\.md$/)
      .map((path) => path.replace(/^docs\//, ''))
      .filter((path) => path !== 'README.md' && !index.includes(`(${path})`));
    expect(missing).toEqual([]);
  });
});

interface DirectionRule {
  readonly name: string;
  readonly to: { readonly pathNot: readonly string[] };
}

/** What each folder of `src` may import besides itself, by the rules that `npm run check:imports` checks. */
const mayImport = (): Readonly<Record<string, readonly string[]>> => {
  const { forbidden } = createRequire(import.meta.url)('../../.dependency-cruiser.cjs') as {
    readonly forbidden: readonly DirectionRule[];
  };
  return Object.fromEntries(
    forbidden
      .filter(({ name }) => name.startsWith('direction:'))
      .map(({ name, to }) => [
        name.slice('direction:'.length),
        to.pathNot.slice(1).map((pattern) => pattern.replaceAll(/^\^src\/|\/$|\$$|\\/g, '')),
      ]),
  );
};

describe('the folders of src', () => {
  const topOf = (path: string): string => path.split('/')[0] ?? '';
  const entries = new Set(projectFiles(/^src\//).map((path) => topOf(path.slice('src/'.length))));
  const folders = [...entries].filter((name) => name !== 'main.ts');

  it.each(folders)(
    '%s is on the map, and its README says what the rules let it import',
    (folder) => {
      expect(textOf('docs/architecture.md')).toContain(`(../src/${folder}/README.md)`);
      const allowed = Object.entries(mayImport())
        .flatMap(([from, to]) => (topOf(from) === folder ? to.map(topOf) : []))
        .filter((each) => each !== folder);
      const [sentence = ''] = /^May import[^.]*/m.exec(textOf(`src/${folder}/README.md`)) ?? [];
      expect(sentence).not.toBe('');
      expect(new Set(sentence.match(/(?<=`)\w+(?=`)/g))).toEqual(new Set(allowed));
    },
  );
});

describe('docs/failure-modes.md', () => {
  const rows = textOf('docs/failure-modes.md')
    .split('\n')
    .filter((line) => /^\| (?!What happens|---)/.test(line));

  it.each(rows.map((row) => [row.split('|')[1]?.trim() ?? '', row] as const))(
    '"%s" links a test',
    (_, row) => {
      expect(row).toMatch(/\]\(\.\.\/test\/[^)]+\.test\.ts\)/);
    },
  );

  it('has many rows', () => {
    expect(rows.length).toBeGreaterThan(25);
  });
});
