// SPDX-License-Identifier: Apache-2.0
// tree: assembles the file tree of the image below dist/image.
// archive: packs it as the OCI archive dist/image.oci.tar, for `ctr images import`, `podman load`,
// `docker load` (25 and later) and skopeo.
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { type Architecture, NODE_PACKAGES } from '../release/node-binary.ts';
import { assembleTree, IMAGE_FOLDER, packImageArchive } from './build-image.ts';

const fromHere = (path: string): string => relative(process.cwd(), path) || path;

const mebibytes = (bytes: number): string => `${Math.round(bytes / 2 ** 20)} MiB`;

const refuse = (message: string): never => {
  console.error(message);
  process.exit(2);
};

const USE_DOCKER = 'Build the Dockerfile instead, as "Install" in README.md shows.';

/** Returns the architecture that was asked for, if any. Exits if this machine cannot build the image. */
const architecture = (): Architecture | undefined => {
  if (process.platform !== 'linux') refuse(`make image needs Linux. ${USE_DOCKER}`);
  const wanted = process.env['IMAGE_ARCH'];
  if (!wanted) return undefined;
  const known = Object.keys(NODE_PACKAGES);
  if (!known.includes(wanted))
    refuse(`Unknown IMAGE_ARCH "${wanted}". Choose one of: ${known.join(', ')}.`);
  if (!/^ID=debian$/m.test(readFileSync('/etc/os-release', 'utf8')))
    refuse(`IMAGE_ARCH needs Debian, whose packages supply the libraries. ${USE_DOCKER}`);
  return wanted as Architecture;
};

const commands: Readonly<Record<string, () => Promise<void>>> = {
  tree: async () => {
    console.log(
      `the file tree of the image is in ${fromHere(await assembleTree(IMAGE_FOLDER, architecture()))}`,
    );
  },
  archive: async () => {
    const { path, image, digest, bytes } = await packImageArchive(IMAGE_FOLDER, architecture());
    console.log(`${image} is in ${fromHere(path)} (${mebibytes(bytes)})\n${digest}`);
  },
};

const command = commands[process.argv[2] ?? ''];
if (command === undefined) {
  console.error(`usage: tools/image/main.ts ${Object.keys(commands).join('|')}`);
  process.exit(2);
}
await command();
