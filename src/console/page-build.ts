// SPDX-License-Identifier: Apache-2.0
import { readFile } from 'node:fs/promises';
import { basename, extname, join } from 'node:path';
import type { Metafile } from 'esbuild';

/** One file of the page. */
export interface PageAsset {
  readonly contentType: string;
  readonly body: string;
}

/** The files of the page by URL path; `/` is the document. */
export type PageAssets = ReadonlyMap<string, PageAsset>;

const root = join(import.meta.dirname, '../..');

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
};

/** The licenses of the bundled libraries require that every copy carries their text. */
const licenseComment = async ({ inputs }: Metafile): Promise<string> => {
  const folders = Object.keys(inputs).flatMap(
    (path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? [],
  );
  const texts = [...new Set(folders)].map(
    async (folder) => `${basename(folder)}\n\n${await readFile(join(root, folder, 'LICENSE'))}`,
  );
  return `/*!\n${(await Promise.all(texts)).join('\n')}*/\n`;
};

/** Bundles src/console/page. Works only in a checkout, where esbuild and the libraries are installed. */
export const buildPage = async (): Promise<{ assets: PageAssets; metafile: Metafile }> => {
  const { build } = await import('esbuild');
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: ['index.html', 'icon.svg', 'main.tsx', 'styles/main.css'].map((name) =>
      join('src/console/page', name),
    ),
    entryNames: '[name]',
    loader: { '.html': 'copy', '.svg': 'copy' },
    outdir: 'dist/page',
    bundle: true,
    minify: true,
    format: 'esm',
    target: ['chrome123', 'firefox120', 'safari17.5'],
    legalComments: 'none',
    metafile: true,
    logLevel: 'error',
    write: false,
  });
  const licenses = await licenseComment(metafile);
  const assets = outputFiles.map(({ path, text }): [string, PageAsset] => [
    extname(path) === '.html' ? '/' : `/${basename(path)}`,
    {
      contentType: `${CONTENT_TYPES[extname(path)]}; charset=utf-8`,
      body: extname(path) === '.js' ? text + licenses : text,
    },
  ]);
  return { assets: new Map(assets), metafile };
};
