// SPDX-License-Identifier: Apache-2.0
/** What the example of the recommended policy has beyond version 1, for `doctor`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isNode, parse, parseDocument, stringify } from 'yaml';
import { isRecord } from '../../src/base/domain/runtime/json.ts';
import { at, listAt, textAt } from '../../src/kubernetes/objects/raw-json.ts';
import type { Generator } from './generator.ts';
import { NEWEST_POLICY } from './newest-policy.ts';

const SOURCE = NEWEST_POLICY.source;
const FILE = 'recommended-changes.ts';

const read = (path: string): string =>
  readFileSync(join(import.meta.dirname, '../..', path), 'utf8');

/** A path names the items of lists, whereas a position counts them. */
const changes = () => {
  const example = parseDocument(read(SOURCE));
  const commentAt = (position: readonly unknown[]): string => {
    if (position.length === 0) return '';
    const node = example.getIn(['spec', ...position], true);
    return (isNode(node) && node.comment?.trim()) || commentAt(position.slice(0, -1));
  };
  const compare = (
    before: unknown,
    value: unknown,
    path: string[],
    position: unknown[],
  ): object[] => {
    if (JSON.stringify(before) === JSON.stringify(value)) return [];
    if (Array.isArray(before) && Array.isArray(value))
      return value.flatMap((item, index) => {
        const name = textAt(item, 'name');
        const same = listAt(before).find((each) => textAt(each, 'name') === name);
        return compare(same, item, [...path, name], [...position, index]);
      });
    if (isRecord(before) && isRecord(value))
      return Object.entries(value).flatMap(([key, each]) =>
        compare(at(before, key), each, [...path, key], [...position, key]),
      );
    return [{ path, value, comment: commentAt(position) }];
  };
  const released = parse(read('charts/homeostat/files/recommended-policy-v1.yaml'));
  return compare(released, example.toJS().spec, [], []);
};

export const cliRecommendedChanges: Generator = {
  id: 'cli-recommended-changes',
  folder: 'src/cli/doctor',
  suffix: FILE,
  files: () =>
    new Map([
      [
        FILE,
        `// SPDX-License-Identifier: Apache-2.0
// Generated from ${SOURCE} by \`npm run gen\`; do not edit.

export const RECOMMENDED_VERSION = ${NEWEST_POLICY.version};
export const RECOMMENDED_EXAMPLE = '${SOURCE}';

/** The fields that it has beyond version 1, in YAML, each with its comment in the example. */
export const RECOMMENDED_CHANGES = \`
${stringify(changes()).replaceAll(/[\\`]|\$\{/g, '\\$&')}\`;
`,
      ],
    ]),
};
