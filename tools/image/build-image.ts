// SPDX-License-Identifier: Apache-2.0
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { debianLibraries } from '../release/debian-libraries.ts';
import { type Architecture, fetchNode } from '../release/node-binary.ts';
import { NODE_PATH } from './node-runtime.ts';
import { type PackedArchive, packOciArchive } from './oci-archive.ts';
import { operatorImage, operatorTree } from './operator-image.ts';
import { readTree, writeTree } from './tree.ts';

const root = join(import.meta.dirname, '../..');

/** Is where the file tree of the image is assembled, and what the Dockerfile copies. */
export const IMAGE_FOLDER = join(root, 'dist/image');

/**
 * Assembles the file tree of the image and returns its folder.
 * @param architecture fetches Node and its libraries as a release does, instead of copying this machine's
 */
export const assembleTree = async (
  folder = IMAGE_FOLDER,
  architecture?: Architecture,
): Promise<string> => {
  if (architecture === undefined) {
    await writeTree(folder, await operatorTree());
    return folder;
  }
  const scratch = await mkdtemp(join(tmpdir(), 'homeostat-image-'));
  try {
    const node = await fetchNode(architecture, join(scratch, 'node'));
    const libraries = await debianLibraries(node.path, architecture, join(scratch, 'debian'));
    const runtime = [{ path: NODE_PATH, from: node.path, mode: 0o755 }, ...libraries];
    await writeTree(folder, await operatorTree(runtime));
    return folder;
  } finally {
    await rm(scratch, { recursive: true, force: true });
  }
};

/** Assembles the tree and packs what lies there as an OCI archive beside it. */
export const packImageArchive = async (
  folder = IMAGE_FOLDER,
  architecture?: Architecture,
): Promise<PackedArchive> => {
  await assembleTree(folder, architecture);
  const image = operatorImage(await readTree(folder));
  return packOciArchive(
    { ...image, architecture: architecture ?? image.architecture },
    `${folder}.oci.tar`,
  );
};
