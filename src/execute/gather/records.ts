// SPDX-License-Identifier: Apache-2.0
import type { HealingAction } from '../../api/healing-action.ts';
import { type Fact, unknown } from '../../domain/fact.ts';
import { parseHealingAction } from '../../objects/parse-kinds.ts';
import { textAt } from '../../objects/raw-json.ts';
import { RECORDS, summarise } from '../protocol/record.ts';
import { type ReadPorts, readList } from './reads.ts';

type Parsed = ReadonlyMap<string, HealingAction | null>;

/** What each cluster listed last, by the whole text: after a restore of etcd a version may name another. */
const lastLists = new WeakMap<ReadPorts['cluster'], Parsed>();

/** Each action lists all records three times, and few differ: to check one takes ten times as long as to know it. */
const parseAll = (
  { cluster }: ReadPorts,
  items: readonly unknown[],
): readonly (HealingAction | null)[] => {
  const before = lastLists.get(cluster);
  const parsed = items.map((item) => {
    const text = JSON.stringify(item);
    return [text, before?.get(text) ?? parseHealingAction(item)] as const;
  });
  lastLists.set(cluster, new Map(parsed));
  return parsed.map(([, record]) => record);
};

/** Reads the records of a namespace; one that this version cannot read makes all of them unknown. */
export const gatherRecords = async (
  ports: ReadPorts,
  namespace: string,
): Promise<Fact<readonly HealingAction[]>> => {
  const fact = await readList(ports, { ...RECORDS, namespace });
  if (fact.kind === 'unknown') return fact;
  const records = parseAll(ports, fact.value);
  const unreadable = records.indexOf(null);
  if (unreadable >= 0) {
    const name = textAt(fact.value[unreadable], 'metadata', 'name');
    return unknown(`${fact.source}: HealingAction ${name} cannot be read by this version`);
  }
  return { ...fact, value: records.filter((record) => record !== null) };
};

/** Tells whether a limit would count the same of both. */
export const countTheSame = (
  before: readonly HealingAction[],
  now: readonly HealingAction[],
): boolean => JSON.stringify(before.map(summarise)) === JSON.stringify(now.map(summarise));
