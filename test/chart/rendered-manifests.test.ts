// SPDX-License-Identifier: Apache-2.0
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { MANIFESTS_FOLDER, renderManifests } from '../../tools/manifests/render.ts';

describe('manifests/', () => {
  it('is what the chart renders: else run `make manifests`', async () => {
    const fresh = await renderManifests();
    const lying = await Promise.all(
      (await readdir(MANIFESTS_FOLDER))
        .filter((name) => name.endsWith('.yaml'))
        .map(async (name) => [name, await readFile(join(MANIFESTS_FOLDER, name), 'utf8')] as const),
    );
    expect(new Map(lying.toSorted())).toEqual(new Map([...fresh].toSorted()));
  });
});
