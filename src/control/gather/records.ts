// SPDX-License-Identifier: Apache-2.0
import type { HealingAction } from '../../api/healing-action.ts';
import { type Fact, unknown } from '../../base/domain/actions/fact.ts';
import { RECORDS, summarise } from '../../kubernetes/objects/healing-action.ts';
import { parseHealingAction } from '../../kubernetes/objects/parse-kinds.ts';
import { textAt } from '../../kubernetes/objects/raw-json.ts';
import { listParser } from './list-parser.ts';
import { type ReadPorts, readList } from './reads.ts';

const parseAll = listParser(parseHealingAction);

/** Reads the records of a namespace; one that this version cannot read makes all of them unknown. */
export const gatherRecords = async (
  ports: ReadPorts,
  namespace: string,
  how: 'readLive' | 'readRecent' = 'readLive',
): Promise<Fact<readonly HealingAction[]>> => {
  const place = { ...RECORDS, namespace };
  const fact = await (ports.longLists?.[how](place) ?? readList(ports, place));
  if (fact.kind === 'unknown') return fact;
  const records = parseAll(ports, fact.value);
  const unreadable = records.indexOf(null);
  if (unreadable >= 0) {
    const name = textAt(fact.value[unreadable], 'metadata', 'name');
    return unknown(`${fact.source}: HealingAction ${name} cannot be read by this version`);
  }
  return { ...fact, value: records.filter((record) => record !== null) };
};

/** Returns whether a limit would count the same of both. */
export const countTheSame = (
  before: readonly HealingAction[],
  now: readonly HealingAction[],
): boolean => JSON.stringify(before.map(summarise)) === JSON.stringify(now.map(summarise));
