// SPDX-License-Identifier: Apache-2.0
/** The Collector that `kubectl homeostat manifests collector` prints, from the example that a test runs. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Generator } from './generator.ts';

const examples = join(import.meta.dirname, '../../examples/collector');

const withoutHead = (name: string): string =>
  readFileSync(join(examples, name), 'utf8').replace(/^(#.*\n)+/, '');

const indented = (text: string): string => text.replaceAll(/^(?=.)/gm, '    ');

const manifests = (): string => `${withoutHead('kubeletstats-daemonset.yaml')}---
apiVersion: v1
kind: ConfigMap
metadata:
  name: node-collector
  namespace: homeostat-system
data:
  config.yaml: |
${indented(withoutHead('kubeletstats.yaml'))}`;

const literal = (text: string): string => text.replaceAll(/[\\`]|\$\{/g, '\\$&');

export const cliCollector: Generator = {
  id: 'cli-collector',
  folder: 'src/cli/manifests',
  suffix: 'collector.ts',
  files: () =>
    new Map([
      [
        'collector.ts',
        `// SPDX-License-Identifier: Apache-2.0
// Generated from examples/collector by \`npm run gen\`; do not edit.

/** Runs a Collector on every node, which sends the memory and cpu of each container. */
export const COLLECTOR = \`${literal(manifests())}\`;
`,
      ],
    ]),
};
