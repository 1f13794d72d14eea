// SPDX-License-Identifier: Apache-2.0
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import type { Generator } from './generator.ts';

const SOURCE = 'examples/policies/recommended.yaml';
const FILE = 'recommended-policy-v2.yaml';
const HEADER = `# Generated from ${SOURCE} by \`npm run gen\`; do not edit.\n`;

/** Generates the chart's copy of the recommended policy: templates can read only files of the chart. */
export const chartRecommendedPolicy: Generator = {
  id: 'chart-recommended-policy',
  folder: 'charts/homeostat/files',
  suffix: FILE,
  files: () => {
    const { spec } = parse(readFileSync(join(import.meta.dirname, '../..', SOURCE), 'utf8'));
    return new Map([[FILE, HEADER + stringify(spec)]]);
  },
};
