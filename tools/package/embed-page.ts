// SPDX-License-Identifier: Apache-2.0
import type { Metafile, Plugin } from 'esbuild';
import { buildPage } from '../../src/console/page-build.ts';

/** Puts the console's page into a bundle, in place of the module that builds it from the checkout. */
export const embedPage: Plugin = {
  name: 'embed-page',
  setup: (build) => {
    let outputs: Metafile['outputs'] = {};
    build.onLoad({ filter: /console[\\/]page-assets\.ts$/ }, async () => {
      const { assets, metafile } = await buildPage();
      outputs = metafile.outputs;
      return {
        contents: `export const pageAssets = async () => new Map(${JSON.stringify([...assets])});`,
      };
    });
    // A release takes its license files and its SBOM from the metafile, which must list the page's libraries too.
    build.onEnd(({ metafile }) => {
      if (metafile) Object.assign(metafile.outputs, outputs);
    });
  },
};
