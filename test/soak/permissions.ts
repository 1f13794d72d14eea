// SPDX-License-Identifier: Apache-2.0
/** Refuses the requests that the chart's roles do not allow. Watches are not affected. */
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import type { ApiRequest } from '../../src/base/domain/cluster/cluster.ts';
import { refuse } from '../../src/offline/simulate/answers.ts';
import type { Episode } from './episode.ts';

type Rule = Record<'apiGroups' | 'resources' | 'verbs', readonly string[]>;

const rulesOf = (role: string): Rule[] =>
  parse(
    readFileSync(
      new URL(`../../charts/homeostat/files/${role}-rules.yaml`, import.meta.url),
      'utf8',
    ),
  );

const DEFAULT = ['cluster', 'everywhere', 'watched', 'own-namespace'].flatMap(rulesOf);
const RULES = { default: DEFAULT, rollback: [...DEFAULT, ...rulesOf('rollback')] };

export const refusalOf = ({ permissions }: Episode, request: ApiRequest) => {
  if (permissions === undefined) return undefined;
  const { verb, group, subresource } = request;
  const resource = subresource ? `${request.resource}/${subresource}` : request.resource;
  const isAllowed = RULES[permissions].some(
    ({ apiGroups, resources, verbs }) =>
      apiGroups.includes(group) && resources.includes(resource) && verbs.includes(verb),
  );
  return isAllowed ? undefined : refuse(403, 'Forbidden', `cannot ${verb} resource "${resource}"`);
};
