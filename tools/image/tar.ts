// SPDX-License-Identifier: Apache-2.0
// Writes tar archives whose bytes depend on nothing but their content: no clock, no owner of this
// machine, members in the order of their paths.
import { createReadStream } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { type Pack, pack } from 'tar-stream';

/** Describes one member of a tar archive; paths are relative, with `/` between their parts. */
export type TarEntry =
  | {
      readonly path: string;
      /** File on this machine whose bytes become the content. */
      readonly from: string;
      /** Permission bits; 0o644 when absent. */
      readonly mode?: number | undefined;
      readonly uid?: number | undefined;
      readonly gid?: number | undefined;
    }
  | {
      readonly path: string;
      readonly content: string | Uint8Array;
      /** Permission bits; 0o644 when absent. */
      readonly mode?: number | undefined;
      readonly uid?: number | undefined;
      readonly gid?: number | undefined;
    }
  | { readonly path: string; readonly linkTo: string }
  | {
      readonly path: string;
      readonly directory: true;
      /** Permission bits; 0o755 when absent. */
      readonly mode?: number | undefined;
      readonly uid?: number | undefined;
      readonly gid?: number | undefined;
    };

/**
 * Returns the path without leading `./` or `/` and without a trailing `/`. Throws when it is empty
 * or has a part `..`, since such a member would be unpacked somewhere else.
 */
export const normalizePath = (path: string): string => {
  const parts = path.split('/').filter((part) => part !== '' && part !== '.');
  if (parts.length === 0 || parts.includes('..')) {
    throw new Error(`tar member path must name something inside the archive, not "${path}"`);
  }
  return parts.join('/');
};

const add = async (archive: Pack, entry: TarEntry): Promise<void> => {
  const head = { name: normalizePath(entry.path), mtime: new Date(0) };
  if ('linkTo' in entry) {
    archive.entry({ ...head, type: 'symlink', mode: 0o777, linkname: entry.linkTo });
    return;
  }
  const owned = { ...head, uid: entry.uid ?? 0, gid: entry.gid ?? 0 };
  if ('directory' in entry) {
    archive.entry({
      ...owned,
      name: `${head.name}/`,
      type: 'directory',
      mode: entry.mode ?? 0o755,
    });
    return;
  }
  const file = { ...owned, type: 'file', mode: entry.mode ?? 0o644 } as const;
  if ('content' in entry) archive.entry(file, Buffer.from(entry.content));
  else {
    const { size } = await stat(entry.from);
    await pipeline(createReadStream(entry.from), archive.entry({ ...file, size }));
  }
};

/**
 * Completes a file tree: paths normalised, every parent folder present (mode 0755 when nobody
 * named it), sorted by path so that a folder comes before what is in it. Throws when two entries
 * have the same path.
 */
export const completeTree = (entries: readonly TarEntry[]): readonly TarEntry[] => {
  const byPath = new Map<string, TarEntry>();
  for (const entry of entries) {
    const path = normalizePath(entry.path);
    if (byPath.has(path)) throw new Error(`tar member "${path}" must be named only once`);
    byPath.set(path, { ...entry, path });
  }
  for (const path of [...byPath.keys()]) {
    const parts = path.split('/');
    for (let length = 1; length < parts.length; length += 1) {
      const parent = parts.slice(0, length).join('/');
      const known = byPath.get(parent);
      if (known === undefined) byPath.set(parent, { path: parent, directory: true });
      else if (!('directory' in known)) {
        throw new Error(`tar member "${parent}" must be a folder, since "${path}" is inside it`);
      }
    }
  }
  return [...byPath.values()].sort((a, b) => Buffer.from(a.path).compare(Buffer.from(b.path)));
};

/** Yields the bytes of a tar archive with these members in the order given. */
export async function* tarChunks(entries: readonly TarEntry[]): AsyncGenerator<Uint8Array> {
  const archive = pack();
  const fill = async (): Promise<void> => {
    for (const entry of entries) await add(archive, entry);
    archive.finalize();
  };
  fill().catch((error: Error) => archive.destroy(error));
  yield* archive as AsyncIterable<Uint8Array>;
}

/** Compresses chunks with gzip; an error of the source ends the result with that error. */
export async function* gzipped(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  // The stream starts only when it is read: an error before that would have no listener.
  yield* Readable.from(chunks).compose(createGzip());
}

/** Writes the chunks to a file, waiting for each, and calls `onChunk` with each before that. */
export const writeChunks = async (
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  onChunk: (chunk: Uint8Array) => void = () => undefined,
): Promise<void> => {
  const file = await open(path, 'w');
  try {
    for await (const chunk of chunks) {
      onChunk(chunk);
      await file.writeFile(chunk);
    }
  } finally {
    await file.close();
  }
};
