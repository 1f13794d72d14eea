// SPDX-License-Identifier: Apache-2.0
import { readFile } from 'node:fs/promises';
import { parse } from 'yaml';
import type { Declaration } from '../../ingestion/declared/declaration.ts';
import { readDeclarations } from '../../ingestion/declared/setting.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Asked } from '../subcommand.ts';

/** Reads `--declared-metrics`. @throws Failure */
export const declaredMetricsOf = async ({ options }: Asked): Promise<readonly Declaration[]> => {
  const path = options['declaredMetrics'];
  if (path === undefined) return [];
  const values = await readFile(String(path), 'utf8')
    .then((text) => parse(text))
    .catch(({ message }: Error) => {
      throw new Failure(EXIT.usage, `cannot read ${path}: ${message.split(/:?\n/)[0]}`);
    });
  const { declarations, problems } = readDeclarations(values?.declaredMetrics);
  if (problems.length === 0) return declarations;
  throw new Failure(EXIT.usage, `${path}: declaredMetrics: ${problems.join('; ')}`);
};
