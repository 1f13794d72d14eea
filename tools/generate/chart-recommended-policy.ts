// SPDX-License-Identifier: Apache-2.0
import { readFileSync } from 'node:fs';
import { parse, stringify } from 'yaml';
import type { Generator } from './generator.ts';
import { RECOMMENDED_POLICY } from './recommended-policy.ts';

const FILE = 'recommended-policy.yaml';
const HEADER = `# Generated from ${RECOMMENDED_POLICY.source} by \`npm run gen\`; do not edit.\n`;

/** Generates the chart's copy of the recommended policy: templates can read only files of the chart. */
export const chartRecommendedPolicy: Generator = {
  id: 'chart-recommended-policy',
  folder: 'charts/homeostat/files',
  suffix: FILE,
  files: () => {
    const { spec } = parse(readFileSync(RECOMMENDED_POLICY.path, 'utf8'));
    return new Map([[FILE, HEADER + stringify(spec)]]);
  },
};
